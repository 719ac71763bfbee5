"""geo_shape on shapes and points, and geo_distance and geo_bounding_box on shapes, around the prime meridian and the dateline."""
import math

INDEX = {"mappings": {"properties": {
    "n": {"type": "long"}, "area": {"type": "geo_shape"}, "left": {"type": "geo_shape", "orientation": "left"}, "at": {"type": "geo_point"},
}}}
AREAS = ["polygon", "envelope", "multipolygon"]
KINDS = AREAS + ["point", "multipoint", "linestring", "multilinestring", "geometrycollection"]


def place(rng):
    return [rng.choice([0, 180]) + rng.uniform(-15, 15), rng.uniform(20, 50)]


def wrapped(point):
    return [(point[0] + 180) % 360 - 180, point[1]]


def star(rng, center, radius, count):
    """Points around a center, counterclockwise."""
    polar = [(radius * rng.uniform(0.6, 1), math.tau * (step + rng.random() / 2) / count) for step in range(count)]
    return [[center[0] + length * math.cos(angle), center[1] + length * math.sin(angle)] for length, angle in polar]


def polygon(rng, center, radius):
    rings = [star(rng, center, radius, rng.randint(7, 30))] + [star(rng, center, radius / 3, 5)[::-1]] * rng.randint(0, 1)
    return [ring + ring[:1] for ring in rings]


def shape(rng, kinds, center):
    kind, radius, (x, y) = rng.choice(kinds), rng.choice([0.5, 3, 12]), center
    if kind == "geometrycollection":
        return {"type": kind, "geometries": [shape(rng, ["point", "polygon", "envelope"], at) for at in (center, [x, y - 30])]}
    if kind == "circle":
        return {"type": kind, "coordinates": wrapped(center), "radius": f"{radius * 100}km"}
    return {"type": kind, "coordinates": {
        "point": wrapped(center),
        "multipoint": [wrapped(point) for point in star(rng, center, radius, 3)],
        "linestring": star(rng, center, radius, 4),
        "multilinestring": [star(rng, center, radius, 2), star(rng, center, radius / 2, 3)],
        "polygon": polygon(rng, center, radius),
        "multipolygon": [polygon(rng, center, radius), polygon(rng, [x, y - 2 * radius], radius)],
        "envelope": [wrapped([x - radius, y + radius]), wrapped([x + radius, y - radius])],
    }[kind]}


def rectangle(rng):
    """A polygon in either orientation, which decides whether it crosses the dateline."""
    x, y = place(rng)
    ring = [wrapped(point) for point in ([x - 5, y], [x + 5, y], [x + 5, y + 5], [x - 5, y + 5], [x - 5, y])][::rng.choice([1, -1])]
    geojson = {"type": "polygon", "coordinates": [ring]}
    return rng.choice([geojson, {**geojson, "orientation": rng.choice(["cw", "ccw"])}, f"POLYGON (({', '.join(f'{x} {y}' for x, y in ring)}))"])


def documents(rng):
    for n in range(300):
        area = rectangle(rng) if n % 10 == 0 else shape(rng, KINDS, place(rng))
        yield {"n": n, "area": area, "left": rectangle(rng), "at": [wrapped(place(rng)) for _ in range(rng.randint(0, 2))]}


def request(rng):
    center, relation = place(rng), rng.choice(["intersects", "disjoint", "within", "contains"])
    corners = dict(zip(["top_left", "bottom_right"], shape(rng, ["envelope"], center)["coordinates"]))
    query = rng.choice([{"geo_shape": {"area": {"shape": shape(rng, KINDS + AREAS + ["circle"], center), "relation": relation}}}] * 8 + [
        {"geo_shape": {"at": {"shape": shape(rng, AREAS + ["circle"], center)}}},
        {"geo_shape": {"area": {"shape": rectangle(rng)}}},
        {"geo_distance": {"area": wrapped(center), "distance": "300km"}},
        {"geo_bounding_box": {"left": corners}},
    ])
    return {"query": query, "sort": "n", "track_scores": True, "size": 300, "_source": False}

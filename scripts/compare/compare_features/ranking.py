"""`collapse`, `rescore` and `indices_boost`, with `fields` on the hits."""

WORDS = ["red", "green", "blue", "cyan", "pink", "grey"]
TYPES = {"text": "text", "rank": "long", "common": "keyword", "skewed": "keyword", "number": "integer", "share": "float", "day": "date"}
INDEX = {"settings": {"number_of_shards": 2}, "mappings": {"properties": {name: {"type": kind} for name, kind in TYPES.items()}}}
GROUPS = ["common", "skewed", "number", "share"]


def documents(rng):
    def document():
        optional = {
            "common": rng.choice(WORDS),
            "skewed": "usual" if rng.random() < 0.95 else f"rare{rng.randrange(12)}",
            "number": rng.choice([int, str])(rng.randrange(-40, 40)),
            "share": rng.randrange(20) / 10,
            "day": rng.randrange(10**11, 10**12),
        }
        present = {name: value for name, value in optional.items() if rng.random() < 0.9}
        return {"text": " ".join(rng.choices(WORDS, k=rng.randint(1, 9))), "rank": rng.randrange(10**9), **present}

    return [document() for _ in range(500)]


def query(rng):
    return rng.choice([{"match_all": {}}, {"match": {"text": rng.choice(WORDS)}}, {"range": {"number": {"gte": rng.randrange(40)}}}])


def sort(rng):
    return rng.choice([["_score"], ["rank"], [{"common": "desc"}, "rank"], ["_score", {"rank": "desc"}]])


def collapse(rng):
    inner = {"name": "group", "size": rng.randrange(3), "sort": sort(rng), "_source": False}
    if rng.random() < 0.3:
        inner["collapse"] = {"field": rng.choice(GROUPS)}
    return {"field": rng.choice(GROUPS), "inner_hits": [inner] * rng.randrange(2)}


def rescorer(rng):
    mode = rng.choice(["total", "multiply", "avg", "max", "min"])
    weights = {"query_weight": rng.choice([0.5, 1, 2]), "rescore_query_weight": rng.choice([0.5, 1, 3])}
    return {"window_size": rng.choice([1, 5, 50]), "query": {"rescore_query": query(rng), "score_mode": mode, **weights}}


def request(rng):
    options = {
        "from": rng.randrange(4),
        "post_filter": query(rng),
        "indices_boost": [{"*": 2}],
        "fields": ["*", {"field": "day", "format": "yyyy-MM"}],
        "docvalue_fields": [{"field": "rank", "format": "#,###.0"}],
        "aggs": {"best": {"top_hits": {"size": 2, "_source": False, "fields": ["number"]}}},
    }
    body = {"query": query(rng), "size": rng.randint(1, 8), "_source": False, **dict(rng.sample(list(options.items()), rng.randrange(3)))}
    if rng.random() < 0.5:
        return {**body, "collapse": collapse(rng), "sort": sort(rng)}
    return {**body, "rescore": [rescorer(rng) for _ in range(rng.randint(1, 2))]}

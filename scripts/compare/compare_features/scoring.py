"""Scoring queries, scripts on documents and computed sorts."""

TYPES = {
    "text": "text",
    "tag": "keyword",
    "n": "integer",
    "sizes": "long",
    "price": "float",
    "day": "date",
    "place": "geo_point",
    "rank": "rank_feature",
    "topics": "rank_features",
}
INDEX = {
    "settings": {"number_of_shards": 2, "number_of_replicas": 0},
    "mappings": {"properties": {name: {"type": kind} for name, kind in TYPES.items()}},
}
WORDS = "red green blue black white grey pink brown".split()
COUNT = 60
ALLOWED = [(r"^error$", r'"must_not": {"script"', "OpenSearch may run an excluding script on documents that a filter rules out")]


def point(rng):
    return [round(rng.uniform(0, 20), 3), round(rng.uniform(40, 60), 3)]


def day(rng):
    return f"2024-01-{rng.randint(1, 28):02}"


def some(rng, options, chance=0.5):
    return {key: value for key, value in options.items() if rng.random() < chance}


def documents(rng):
    def document(n):
        optional = {
            "tag": rng.sample(WORDS, rng.randint(1, 2)),
            "sizes": [rng.randint(1, 30) for _ in range(rng.randint(1, 3))],
            "price": round(rng.uniform(1, 50), 2),
            "day": day(rng),
            "place": [point(rng) for _ in range(rng.randint(1, 2))],
            "rank": round(rng.uniform(1, 99), 1),
            "topics": {word: rng.randint(1, 40) for word in rng.sample(WORDS[:3], 2)},
        }
        return {"n": n, "text": " ".join(rng.choices(WORDS, k=rng.randint(1, 7))), **some(rng, optional, 0.8)}

    return [document(n) for n in range(COUNT)]


def score_script(rng):
    sources = [
        "_score * params.k + doc['n'].value",
        "doc['price'].size() == 0 ? params.k : Math.log(2 + doc['price'].value)",
        "double sum = 1; for (size in doc['sizes']) sum += size; return sum",
        "doc['tag'].contains('red') ? params.k : 0.5",
        "randomScore(params.k, 'n') + termFreq('text', 'red')",
    ]
    return {"source": rng.choice(sources), "params": {"k": rng.randint(1, 5)}}


def plain(rng):
    return rng.choice(
        [
            {"match_all": {}},
            {"match": {"text": " ".join(rng.sample(WORDS, rng.randint(1, 3)))}},
            {"match_phrase": {"text": " ".join(rng.sample(WORDS, 2))}},
            {"term": {"tag": rng.choice(WORDS)}},
            {"range": {"n": {"gte": rng.randrange(COUNT)}}},
            {"script": {"script": {"source": "doc['n'].value % params.k == 0", "params": {"k": rng.randint(2, 4)}}}},
        ]
    )


def function(rng):
    field, origin, scale, offset = rng.choice(
        [("sizes", 10, 25, 2), ("price", 20.5, 30, 1.5), ("day", day(rng), "15d", "36h"), ("place", point(rng), "1500km", "20mi")]
    )
    decay = {
        field: {"origin": origin, "scale": scale, **some(rng, {"offset": offset, "decay": 0.3})},
        **some(rng, {"multi_value_mode": rng.choice(["min", "max", "avg", "sum", "median"])}),
    }
    modifier = rng.choice("none log log1p log2p ln ln1p ln2p square sqrt reciprocal".split())
    factor = {"field": rng.choice(["sizes", "price"]), "missing": 2, "modifier": modifier, **some(rng, {"factor": 1.2})}
    kinds = [
        {"weight": 2.5},
        {"field_value_factor": factor},
        {"random_score": {"seed": rng.choice([7, -3, "seven", 2**40]), **some(rng, {"field": rng.choice(["n", "tag", "price"])}, 0.8)}},
        {"script_score": {"script": score_script(rng)}},
        *({shape: decay} for shape in ["gauss", "exp", "linear"]),
    ]
    return {**rng.choice(kinds), **some(rng, {"filter": plain(rng), "weight": rng.choice([0, 0.5, 3])})}


def query(rng, depth, is_root=False):
    if depth == 0:
        return plain(rng)
    inner, modes = query(rng, depth - 1), ["multiply", "sum", "avg", "max", "min"]
    options = {"score_mode": rng.choice([*modes, "first"]), "boost_mode": rng.choice([*modes, "replace"]), "max_boost": 4}
    minimum = some(rng, {"min_score": 0.77}, 0.2)
    functions = {"query": inner, "functions": [function(rng) for _ in range(rng.randint(0, 3))], **some(rng, options), **minimum}
    curves = [{}, {"saturation": {"pivot": 8}}, {"log": {"scaling_factor": 2}}, {"sigmoid": {"pivot": 7, "exponent": 0.6}}, {"linear": {}}]
    needs_price = {"script": {"script": "doc['price'].value > 20"}}
    counted = {"terms": rng.sample(WORDS, 4), "minimum_should_match_script": {"source": "doc['n'].value % params.num_terms"}}
    name, body = rng.choice(
        [
            *[("function_score", functions)] * 5,
            # Inside another query, OpenSearch fails where a segment has no match for it.
            *[("script_score", {"query": inner, "script": score_script(rng), **minimum})] * (2 if is_root else 0),
            ("boosting", {"positive": inner, "negative": plain(rng), "negative_boost": 0.3}),
            ("distance_feature", {"field": "day", "origin": day(rng), "pivot": "3d"}),
            ("distance_feature", {"field": "place", "origin": point(rng), "pivot": "300km"}),
            ("rank_feature", {"field": rng.choice(["rank", "topics.red"]), **rng.choice(curves)}),
            ("bool", {"filter": {"exists": {"field": "price"}}, "should": inner, rng.choice(["must", "must_not"]): needs_price}),
            ("bool", {"should": [inner, {"terms_set": {"text": counted}}]}),
            ("dis_max", {"queries": [inner, query(rng, depth - 1)], "tie_breaker": 0.2}),
        ]
    )
    return {name: {**body, **some(rng, {"boost": 1.5}, 0.3)}}


def sort(rng):
    """A sort key, and a value to search after."""
    geo = {"unit": "km", "distance_type": "plane", "mode": rng.choice(["min", "max", "avg", "median"])}
    name, options, after = rng.choice(
        [
            ("_geo_distance", {"place": [point(rng) for _ in range(rng.randint(1, 2))], **some(rng, geo)}, 700),
            ("_script", {"type": "number", "script": "doc['n'].value % 7 - doc['sizes'].size()"}, 2),
            ("_script", {"type": "string", "script": "'tags: ' + String.join(' ', doc['tag'])"}, "tags: green"),
            ("price", {"numeric_type": "long"}, 20),
            ("sizes", {"numeric_type": "double", "mode": "avg"}, 12.5),
            ("day", {"numeric_type": "date_nanos", "missing": 0}, day(rng)),
        ]
    )
    return {name: {**options, "order": rng.choice(["asc", "desc"])}}, after


def request(rng):
    body = {"query": query(rng, rng.randint(1, 2), is_root=True), "size": COUNT, "_source": False}
    if rng.random() < 0.3:
        key, after = sort(rng)
        body |= {"sort": [key, "n"], "size": 8, "track_scores": True, **some(rng, {"search_after": [after, COUNT // 2]})}
    if rng.random() < 0.2:
        values = {"source": "doc[params.field]", "params": {"field": rng.choice(["tag", "sizes", "price", "day"])}}
        body["script_fields"] = {"values": {"script": values}, "length": {"script": "params._source.text.length()"}}
    return body

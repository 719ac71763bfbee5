"""Scripts in aggregations, with generated arithmetic in both languages."""

FIELDS = {"n": "long", "f": "double", "many": "integer", "k": "keyword", "d": "date"}
INDEX = {
    # With concurrent segment search, OpenSearch reports `terminated_early` for searches that were not.
    "settings": {"number_of_shards": 2, "number_of_replicas": 0, "search.concurrent_segment_search.mode": "none"},
    "mappings": {"properties": {name: {"type": kind} for name, kind in FIELDS.items()}},
}
LEAVES = {
    "painless": ["params.p", "doc['many'].size()", "doc['d'].value.dayOfMonth", "doc['k'].value.length()", "1.5f", "7L",
                 "((double) _score.doubleValue())"],
    "expression": ["p", "doc['many']", "doc['many'].median()", "doc['many'].empty", "doc['d'].date.monthOfYear", "(doc['n'] & 3)",
                   "_score"],
}


def documents(rng):
    return [
        {
            "n": rng.randint(-9, 30),
            "f": rng.randint(-20, 20) / 4,
            "many": [rng.randint(0, 5) for _ in range(rng.randint(0, 3))],
            "k": rng.choice(["a", "bb", "ccc"]),
            "d": f"2024-0{rng.randint(1, 9)}-{rng.randint(10, 28)}",
        }
        for _ in range(40)
    ]


def formula(rng, leaves, depth=2):
    if depth == 0:
        return rng.choice(leaves)
    a, b = formula(rng, leaves, depth - 1), formula(rng, leaves, depth - 1)
    return rng.choice([f"({a} + {b})", f"({a} - {b})", f"({a} * {b})", f"({a} / 2)", f"({a} % 5)", f"({a} > {b} ? {a} : 2)"])


def request(rng):
    lang = rng.choice(["painless", "painless", "expression"])
    source = formula(rng, LEAVES[lang] + ["doc['n'].value", "doc['f'].value"])
    script = {"source": source, "lang": lang, "params": {"p": rng.choice([3, 0.5])}}
    # In an expression, OpenSearch has the same `_value` for all values of a document.
    field = "many" if lang == "painless" else "n"
    of_value = {"source": formula(rng, ["_value"]), "lang": lang}
    on_bucket = formula(rng, ["params.s", "params.c"])
    paths = {"s": "s", "c": "_count"}
    function = rng.choice(["min(values)", "linearWeightedAvg(values)", "ewma(values, 0.3)", "holt(values, 0.3, 0.1)"])
    scripted_metric = {
        "init_script": "state.counts = [:]",
        "map_script": "for (x in doc['many']) { state.counts['k' + x] = (state.counts['k' + x] ?: 0) + 1 }",
        "combine_script": "state.counts",
        "reduce_script": "states.sum(s -> s == null ? 0 : s.getOrDefault('k2', 0))",
    }
    inner = [
        {rng.choice(["stats", "value_count"]): {"script": script}},
        {"terms": {"script": script, "size": 50, "value_type": rng.choice(["long", "string"])}},
        {"range": {"script": script, "ranges": [{"to": 3}, {"from": 3}]}},
        {"stats": {"field": field, "script": of_value, "missing": 1}},
        {"scripted_metric": scripted_metric},
        {"bucket_script": {"buckets_path": paths, "script": on_bucket}},
        {"bucket_selector": {"buckets_path": paths, "script": f"{on_bucket} > 3"}},
        {"moving_fn": {"buckets_path": "s", "window": 3, "shift": rng.randint(-1, 2), "script": f"MovingFunctions.{function}"}},
    ]
    aggs = {"s": {"sum": {"script": script}}, "x": rng.choice(inner)}
    return {"size": 0, "query": {"match_all": {"boost": 2}}, "aggs": {"h": {"histogram": {"field": "n", "interval": 8}, "aggs": aggs}}}

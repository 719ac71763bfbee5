"""Nested span and intervals queries on texts with few different words."""

INDEX = {"settings": {"number_of_replicas": 0}, "mappings": {"properties": {"t": {"type": "text"}, "u": {"type": "text"}}}}
WORDS = ["ant", "ape", "bee", "bat", "cat", "cow", "the"]
RELATIONS = ["containing", "contained_by", "not_containing", "not_contained_by", "overlapping", "not_overlapping", "before", "after"]
SCRIPTS = ["interval.start > 2", "interval.end < 9 && interval.gaps < 2"]


def text(rng, most):
    return " ".join(rng.choices(WORDS, k=rng.randint(1, most)))


def documents(rng):
    return [{"t": text(rng, 16), "u": text(rng, 8)} for _ in range(60)]


def span(rng, depth):
    if depth == 0:
        multi = rng.choice([{"prefix": {"t": "a"}}, {"wildcard": {"t": "?at"}}, {"regexp": {"t": "c.*"}}, {"fuzzy": {"t": "rat"}}])
        masked = {"field_masking_span": {"query": {"span_term": {"u": rng.choice(WORDS)}}, "field": "t"}}
        return rng.choice([{"span_multi": {"match": multi}}, masked] + [{"span_term": {"t": word}} for word in WORDS])
    one, other, *_ = clauses = [span(rng, rng.randrange(depth)) for _ in range(rng.randint(2, 3))]
    return rng.choice(
        [
            {"span_near": {"clauses": clauses, "slop": rng.randint(0, 5), "in_order": True}},
            {"span_near": {"clauses": clauses, "slop": rng.randint(0, 5), "in_order": False}},
            {"span_near": {"clauses": rng.sample([one, other, {"span_gap": {"t": 2}}], 3), "slop": rng.randint(0, 2)}},
            {"span_or": {"clauses": clauses}},
            {"span_not": {"include": one, "exclude": other, "pre": rng.randint(0, 2), "post": rng.randint(0, 2)}},
            {"span_first": {"match": one, "end": rng.randint(1, 8)}},
            {rng.choice(["span_containing", "span_within"]): {"big": one, "little": other}},
        ]
    )


def rule(rng, depth):
    if depth == 0 and rng.random() < 0.2:
        fuzzy = {"fuzzy": {"term": "rat", "use_field": rng.choice("tu")}}
        return rng.choice([{"prefix": {"prefix": "A"}}, {"wildcard": {"pattern": "?at"}}, {"regexp": {"pattern": "c.*"}}, fuzzy])
    kind = rng.choice(["all_of", "any_of", "match"]) if depth else "match"
    if kind == "match":
        words = text(rng, 3)
        # OpenSearch fails on a conjunction with a rule that has no terms.
        options = {"query": words, "analyzer": "stop" if set(words.split()) != {"the"} and rng.random() < 0.3 else "standard"}
    else:
        options = {"intervals": [rule(rng, rng.randrange(depth)) for _ in range(rng.randint(2, 3))]}
    if kind != "any_of":
        options.update(mode=rng.choice(["ordered", "unordered", "unordered_no_overlap"]), max_gaps=rng.choice([-1, -1, 0, 1, 4]))
    if depth and rng.random() < 0.4:
        options["filter"] = {"script": {"source": rng.choice(SCRIPTS)}} if rng.random() < 0.1 else {rng.choice(RELATIONS): rule(rng, depth - 1)}
    return {kind: options}


def request(rng):
    depth = rng.randint(0, 2)
    return {"size": 60, "query": span(rng, depth + 1) if rng.random() < 0.5 else {"intervals": {"t": rule(rng, depth)}}}

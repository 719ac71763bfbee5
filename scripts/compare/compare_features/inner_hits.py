"""Nested and parent-child queries, with and without inner hits."""

WORDS = ["red", "green", "blue", "cyan", "pink"]
VALUES = {"text": {"type": "text"}, "rank": {"type": "long"}, "tag": {"type": "keyword"}}
INDEX = {
    "settings": {"number_of_shards": 2},
    "mappings": {
        "properties": {
            **VALUES,
            "family": {"type": "join", "relations": {"question": ["answer", "comment"], "answer": "vote"}},
            "a": {"type": "nested", "properties": {**VALUES, "b": {"type": "nested", "properties": VALUES}}},
        }
    },
}
ALLOWED = [
    (r"inner_hits\.\w+\.hits\.max_score", r'"sort": \[.*"track_scores".*"track_scores"', "OpenSearch may report 0 for sorted inner hits"),
    (r"inner_hits\.question\.hits", r'"should": {"has_parent"', "OpenSearch shows a hit that is a parent as its own parent"),
]
PARENTS = {"answer": "question", "comment": "question", "vote": "answer"}


def values(rng):
    return {"text": " ".join(rng.choices(WORDS, k=rng.randint(1, 6))), "rank": rng.randrange(10**9), "tag": rng.choice(WORDS)}


def documents(rng):
    sources = []
    for number in range(150):
        name = "question" if number < 20 else "answer" if number < 50 else rng.choice(list(PARENTS))
        objects = [{**values(rng), "b": [values(rng) for _ in range(rng.randrange(3))]} for _ in range(rng.randrange(4))]
        source = {**values(rng), "a": objects, "family": {"name": name}, "_routing": str(number)}
        if name in PARENTS:
            parent = rng.choice([at for at, other in enumerate(sources) if other["family"]["name"] == PARENTS[name]])
            source["family"]["parent"], source["_routing"] = str(parent), sources[parent]["_routing"]
        sources.append(source)
    return sources


def leaf(rng, prefix):
    return rng.choice([
        {"match_all": {}},
        {"match": {prefix + "text": {"query": rng.choice(WORDS), "_name": "words"}}},
        {"range": {prefix + "rank": {"gte": rng.randrange(10**9)}}},
    ])


def inner_hits(rng, prefix):
    options = {
        "name": "named",
        "from": rng.randrange(3),
        "size": rng.randrange(4),
        "sort": ["_score"] * rng.randrange(2) + [{prefix + "rank": rng.choice(["asc", "desc"])}],
        "track_scores": True,
        "version": True,
        "_source": rng.choice([False, prefix + "tag", {"excludes": ["*.text"]}]),
        "fields": [prefix + "t*"],
        "docvalue_fields": [prefix + "rank"],
        "highlight": {"fields": {prefix + "text": {}}},
    }
    return dict(rng.sample(list(options.items()), rng.randrange(4)))


def joining(rng, depth=0, path=None):
    kind = "nested" if path else rng.choice(["nested", "has_child", "has_parent"])
    mode = rng.choice(["none", "avg", "sum", "min", "max"])
    goes_on = depth < 2 and rng.random() < 0.4
    if kind == "nested":
        path = path or rng.choice(["a", "a", "a.b"])
        prefix = path + "."
        body = {"path": path, "score_mode": mode, "query": joining(rng, depth + 1, "a.b") if goes_on and path == "a" else leaf(rng, prefix)}
    else:
        prefix, child = "", rng.choice(list(PARENTS))
        body = {"query": joining(rng, depth + 1) if goes_on else leaf(rng, "")}
        if kind == "has_child":
            body.update(type=child, score_mode=mode, min_children=rng.choice([1, 1, 2]), max_children=rng.choice([2, 100]))
        else:
            body.update(parent_type=PARENTS[child], score=rng.random() < 0.5)
    # OpenSearch 3.1 fails on the inner hits of a has_parent around match_all.
    if rng.random() < 0.8 and not (kind == "has_parent" and "match_all" in body["query"]):
        body["inner_hits"] = inner_hits(rng, prefix)
    return {kind: body}


def request(rng):
    query = joining(rng) if rng.random() < 0.9 else {"parent_id": {"type": rng.choice(list(PARENTS)), "id": str(rng.randrange(30))}}
    if rng.random() < 0.3:
        query = {"bool": {rng.choice(["must", "should", "must_not"]): query, "filter": {"term": {"tag": rng.choice(WORDS)}}}}
    body = {"query": query, "_source": False, "sort": "rank", "track_scores": True, "size": 5}
    if rng.random() < 0.3:
        relatives = {rng.choice(["children", "parent"]): {"type": rng.choice(list(PARENTS))}, "aggs": {"top": {"max": {"field": "rank"}}}}
        body["aggs"] = {"tags": {"terms": {"field": "tag"}, "aggs": {"relatives": relatives}}}
    return body

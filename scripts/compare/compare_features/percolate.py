"""percolate with one and several documents, on stored queries that can and cannot be preselected."""
WORDS = "apple apply banana cherry date elder fig grape guava lemon lime mango melon olive peach pear plum".split()
INDEX = {"mappings": {"properties": {
    "query": {"type": "percolator"}, "text": {"type": "text"}, "title": {"type": "text"}, "tag": {"type": "keyword"}, "n": {"type": "long"},
    "price": {"type": "float"}, "parts": {"type": "nested", "properties": {"name": {"type": "keyword"}}},
}}}


def words(rng, most):
    return " ".join(rng.sample(WORDS, rng.randint(1, most)))


def stored_query(rng, depth):
    if depth and rng.random() < 0.4:
        occurs = rng.sample(["must", "should", "filter", "must_not"], rng.randint(1, 2))
        return {"bool": {occur: [stored_query(rng, depth - 1) for _ in range(rng.randint(1, 2))] for occur in occurs}}
    (word, other), number = rng.sample(WORDS, 2), rng.randint(-5, 5)
    return rng.choice([
        {"match": {"text": {"query": words(rng, 3), "operator": rng.choice(["and", "or"])}}},
        {"match": {"text": {"query": word + "s", "fuzziness": 1}}},
        {"match_phrase": {"text": {"query": f"{word} {other}", "slop": rng.choice([0, 3])}}},
        {"multi_match": {"query": words(rng, 2), "fields": ["text", "title^2"]}},
        {"query_string": {"query": rng.choice([f"text:{word} OR tag:{other}", f"text:({word} OR {other[:2]}*)", f"-text:{word}"])}},
        {"term": {"tag": word}},
        {"term": {"n": number}},
        {"terms": {"tag": words(rng, len(WORDS)).split()}},
        {"range": {rng.choice(["n", "price"]): {rng.choice(["gt", "gte", "lt", "lte"]): number}}},
        {"prefix": {"text": word[:2]}},
        # Never a single word: OpenSearch preselects by it as if it were a whole term, and misses matches.
        {"match_phrase_prefix": {"text": f"{word} {other[:1]}"}},
        {"multi_match": {"query": f"{word} {other}", "fields": ["text", "title"], "type": rng.choice(["phrase", "most_fields"])}},
        {"simple_query_string": {"query": f"{word} {rng.choice('+-')}{other}", "fields": ["text"]}},
        {"exists": {"field": "title"}},
        {"nested": {"path": "parts", "query": {"term": {"parts.name": word}}}},
    ])


def documents(rng):
    return [{"query": stored_query(rng, 2)} for _ in range(200)]


def percolated(rng):
    fields = {"text": words(rng, 8), "title": words(rng, 2), "tag": words(rng, 2).split(), "n": rng.randint(-5, 5),
              "price": rng.randint(-10, 10) / 2, "parts": [{"name": name} for name in words(rng, 2).split()]}
    return {name: value for name, value in fields.items() if rng.random() < 0.7}


def request(rng):
    given = rng.choice([{"document": percolated(rng)}, {"documents": [percolated(rng) for _ in range(3)]}])
    highlight = {"highlight": {"fields": {"text": {}}}} if rng.random() < 0.3 else {}
    return {"query": {"percolate": {"field": "query", **given}}, "size": 200, "_source": False, **highlight}

"""Phrase prefixes, cross_fields and common terms on two shards, with and without a dfs phase."""

FIELDS = {
    "t": {"type": "text"},
    "u": {"type": "text"},
    "english": {"type": "text", "analyzer": "english"},
    "only": {"type": "match_only_text"},
    "dirichlet": {"type": "text", "similarity": "lm"},
}
SETTINGS = {"number_of_shards": 2, "number_of_replicas": 0, "similarity": {"lm": {"type": "LMDirichlet", "mu": 10}}}
INDEX = {"settings": SETTINGS, "mappings": {"properties": FIELDS}}
WORDS = ["the", "ant", "bee", "cat", "bat", "ants", "beet", "cow", "ape", "dog"]


def text(rng, most):
    return " ".join(rng.choices(WORDS, weights=range(len(WORDS), 0, -1), k=rng.randint(1, most)))


def documents(rng):
    sources = [{field: text(rng, 3 if field == "u" else 9) for field in FIELDS if rng.random() < 0.8} for _ in range(60)]
    # Tandem counts a text of only stop words among the documents that have the field, and OpenSearch does not.
    return [source for source in sources if set(source.get("english", "").split()) != {"the"}]


def request(rng):
    field, words, operator = rng.choice(list(FIELDS)), text(rng, 3), rng.choice(["or", "or", "and"])
    fields = [name + rng.choice(["", "^2"]) for name in rng.sample(["t", "u", "english", "only"], rng.randint(1, 3))]
    several = {"query": words, "fields": fields, "type": rng.choice(["cross_fields", "cross_fields", "phrase_prefix"])}
    several["tie_breaker"] = rng.choice([0, 0.3])
    cutoff = {"query": words, "cutoff_frequency": rng.choice([0.2, 0.4, 9]), "minimum_should_match": rng.choice([1, "70%"])}
    query = rng.choice(
        [
            {"match_phrase_prefix": {field: {"query": words[: -rng.randint(1, 2)], "slop": rng.choice([0, 0, 2])}}},
            {"match_phrase": {field: {"query": words, "slop": rng.randint(0, 3)}}},
            {"multi_match": {**several, "operator": operator}},
            {"multi_match": {**several, "minimum_should_match": 2}},
            {"query_string": {**several, "default_operator": operator}},
            {"common": {rng.choice(["t", "english"]): {**cutoff, "low_freq_operator": operator}}},
            {"match": {field: {**cutoff, "operator": operator}}},
            {"match": {field: words}},
            {"fuzzy": {rng.choice("tu"): text(rng, 1)}},
        ]
    )
    return {"?": "search_type=" + rng.choice(["query_then_fetch", "dfs_query_then_fetch"]), "size": 60, "query": query}

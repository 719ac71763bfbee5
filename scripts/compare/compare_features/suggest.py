"""The term, phrase and completion suggesters, on words that are close to each other."""

CONTEXTS = [{"name": "kind", "type": "category", "path": "kind"}, {"name": "near", "type": "geo", "precision": 3, "path": "place"}]
INDEX = {
    "settings": {
        "number_of_shards": 2,
        "number_of_replicas": 0,
        "refresh_interval": -1,
        "analysis": {
            "filter": {"shingles": {"type": "shingle", "max_shingle_size": 3}},
            "analyzer": {"shingles": {"tokenizer": "standard", "filter": ["lowercase", "shingles"]}},
        },
    },
    "mappings": {"properties": {
        "body": {"type": "text", "fields": {"shingles": {"type": "text", "analyzer": "shingles"}}},
        "kind": {"type": "keyword"},
        "place": {"type": "geo_point"},
        "name": {"type": "completion"},
        "local": {"type": "completion", "contexts": CONTEXTS},
    }},
}
WORDS = "stone store story stare start smart spare noble nobel novel prize price pride prime garden warden harden café cafe cave".split()
KINDS = ["bar", "barber", "cafe", "shop"]
SPELLING = {
    "suggest_mode": ["popular", "always"], "max_edits": [1], "prefix_length": [0, 2], "min_word_length": [2, 6], "size": [1, 3, 8],
    "sort": ["frequency"], "accuracy": [0.2, 0.7], "max_term_freq": [0.5, 20], "min_doc_freq": [0.1, 5], "max_inspections": [1],
    "string_distance": ["damerau_levenshtein", "levenshtein", "jaro_winkler", "ngram"],
}


def words(rng, most):
    return rng.choices(WORDS, range(1, len(WORDS) + 1), k=rng.randint(1, most))


def place(rng):
    return {"lat": rng.uniform(45, 55), "lon": rng.uniform(-5, 5)}


def documents(rng):
    def document(weight):
        name = {"input": " ".join(words(rng, 2)), "weight": weight}
        return {"body": " ".join(words(rng, 8)), "kind": rng.choice(KINDS), "place": place(rng), "name": name, "local": name}

    return [document(weight) for weight in rng.sample(range(1, 100_000), 100)]


def mistyped(rng, word):
    at = rng.randrange(len(word) - 1)
    head, a, b, tail = word[:at], word[at], word[at + 1], word[at + 2:]
    return head + rng.choice([a + b, b + a, a, a + "e", a + "r" + b]) + tail


def some(rng, choices):
    return {name: rng.choice(values) for name, values in choices.items() if rng.random() < 0.3}


def phrase(rng):
    linear = {"trigram_lambda": 0.6, "bigram_lambda": 0.3, "unigram_lambda": 0.1}
    return {"field": rng.choice(["body", "body.shingles"])} | some(rng, {
        "gram_size": [1, 2, 3], "confidence": [0, 0.5, 2], "max_errors": [0.5, 2, 3], "real_word_error_likelihood": [0.5], "size": [1, 8],
        "smoothing": [{"laplace": {"alpha": 0.7}}, {"stupid_backoff": {"discount": 0.2}}, {"linear": linear}],
        "highlight": [{"pre_tag": "<", "post_tag": ">"}],
        "direct_generator": [[{"field": "body"} | some(rng, SPELLING) for _ in range(rng.randint(1, 2))]],
        "collate": [{"query": {"source": {"match_phrase": {"body": "{{suggestion}}"}}}, "prune": rng.random() < 0.5}],
    })


def completion(rng):
    kind = rng.choice([rng.sample(KINDS, 2), {"context": "ba", "prefix": True, "boost": 3}])
    near = {"context": place(rng)} | some(rng, {"precision": [1, 2], "boost": [2], "neighbours": [[2]]})
    field = rng.choice([{"field": "name"}, {"field": "local", "contexts": rng.choice([{"kind": kind}, {"near": near}])}])
    return field | some(rng, {"size": [1, 20], "skip_duplicates": [True]})


def request(rng):
    text = " ".join(mistyped(rng, word) for word in words(rng, 4))
    fuzzy = some(rng, {"fuzziness": [0, 2], "transpositions": [False], "min_length": [5], "prefix_length": [0, 2]})
    entry = rng.choice([
        {"text": text, "term": {"field": "body"} | some(rng, SPELLING)},
        {"text": text, "phrase": phrase(rng)},
        {"prefix": text[:rng.randint(1, 3)], "completion": completion(rng)},
        # OpenSearch stops after `size` documents in the order of their weights, and may then miss one with a higher boost.
        {"prefix": text[:rng.randint(3, 8)], "completion": completion(rng) | {"fuzzy": fuzzy, "size": 100}},
        {"regex": rng.choice(["st[ao]r", ".a", "(no|pri).+e", "[a-h]+r"]), "completion": completion(rng)},
    ])
    return {"_source": False, "suggest": {"it": entry}}

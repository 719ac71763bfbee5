"""more_like_this with texts, stored and artificial documents. `max_query_terms` never cuts, as OpenSearch breaks ties by hash order."""
WORDS = "a an ox cat dog bird horse mouse rabbit turtle giraffe elephant crocodile running runs jumped quickly the of".split()
INDEX = {"mappings": {"properties": {"text": {"type": "text"}, "title": {"type": "text", "analyzer": "english"}, "tag": {"type": "keyword"}}}}
COUNT = 80

ALLOWED = [(r"hits", r'"like": \[("[^"]*"(, )?)+\].*"unlike": {', "OpenSearch ignores an unlike document beside texts alone")]


def words(rng, most):
    return " ".join(rng.choices(WORDS, range(1, len(WORDS) + 1), k=rng.randint(1, most)))


def document(rng):
    return {"text": words(rng, 20), "title": "zebra " + words(rng, 4), "tag": rng.sample(WORDS, rng.randint(0, 2))}


def documents(rng):
    return [document(rng) for _ in range(COUNT)]


def example(rng):
    stored = {"_id": str(rng.randrange(COUNT + 5))}
    return rng.choice([words(rng, 12), words(rng, 2), stored, {**stored, "fields": ["title"]}, {"doc": document(rng)}])


def request(rng):
    optional = {
        "unlike": example(rng), "min_doc_freq": rng.randint(0, 20), "max_doc_freq": rng.randint(10, 60), "min_word_length": 4,
        "max_word_length": 6, "stop_words": rng.sample(WORDS, 3), "analyzer": "whitespace", "boost_terms": 1.5, "include": True, "boost": 2,
        "minimum_should_match": rng.choice([0, 2, "60%", "-1"]),
    }
    return {"query": {"more_like_this": {
        "like": [example(rng) for _ in range(rng.randint(1, 3))], "fields": rng.sample(["text", "title", "tag"], rng.randint(1, 3)),
        "min_term_freq": rng.randint(1, 2), **{key: value for key, value in optional.items() if rng.random() < 0.2},
    }}, "_source": False}

"""Highlighting: the three highlighters with their options, on prose with awkward punctuation."""

VECTORS = {"type": "text", "term_vector": "with_positions_offsets"}
INDEX = {
    "settings": {"number_of_shards": 1, "number_of_replicas": 0},
    "mappings": {"properties": {
        "n": {"type": "integer"},
        "body": {"type": "text", "fields": {"vectors": VECTORS, "english": {**VECTORS, "analyzer": "english"}}},
    }},
}
ALLOWED = [
    (r"highlight", r'(?=.*"intervals")(?=.*(phrase|span_near)).*"unified"', "OpenSearch loses the terms of intervals beside a phrase or span"),
    (r"highlight", r', \{"intervals".*"plain"', "OpenSearch loses the terms of intervals behind another query"),
    (r"highlight", r'phrase_prefix.*"plain"', "OpenSearch marks the first words of a phrase prefix in a value that lacks the prefix"),
    (r"highlight\.", r'"fvh".*"order"', "OpenSearch lets a fragment run into the next value once that has had a fragment"),
]
WORDS = "the quick brown fox foxes jumps over lazy dog and river stone garden gardens window café naïve".split()
ODDITIES = ["3.14", "e.g.", "it's", "well-known", "<b>", "R&D", "(so)", '"yes"', "$5", "日本", "a😀b", "a/b", "42", "-", "x_y"]


def sentence(rng):
    words = [rng.choice(ODDITIES if rng.random() < 0.1 else WORDS) + rng.choice([""] * 12 + [","]) for _ in range(rng.randint(2, 22))]
    # Before a symbol, Java finds another sentence boundary going backwards than going forwards.
    text = " ".join(words).lstrip("$- ")
    return (text.capitalize() if rng.random() < 0.8 else text) + rng.choice([". ", ". ", ". ", "! ", "? ", ".\n", ".  ", "... ", "\n"])


def documents(rng):
    def value():
        return "".join(sentence(rng) for _ in range(rng.randint(1, 6))).strip()

    return [{"n": n, "body": value() if n % 3 else [value(), value()]} for n in range(60)]


def leaf(rng, field):
    a, b, c = rng.sample(WORDS, 3)
    return rng.choice([
        {"match": {field: a}},
        {"match": {field: {"query": f"{a} {b} {c}", "boost": rng.randint(1, 3)}}},
        {"match_phrase": {field: f"{a} {b}"}},
        {"match_phrase": {field: {"query": f"{a} {b}", "slop": rng.randint(1, 3)}}},
        {"match_phrase_prefix": {field: f"{a} {b[:2]}"}},
        {"prefix": {field: a[:2]}},
        {"wildcard": {field: f"*{a[-2:]}"}},
        {"regexp": {field: f"{a}|{b}.*"}},
        {"fuzzy": {field: a + "x"}},
        {"query_string": {"default_field": field, "query": f'{a} -"{b} {c}"'}},
        {"multi_match": {"query": f"{a} {b}", "fields": ["body", "body.vectors"]}},
        {"span_near": {"clauses": [{"span_term": {field: a}}, {"span_term": {field: b}}], "slop": 1, "in_order": rng.random() < 0.5}},
        {"intervals": {field: {"match": {"query": f"{a} {b}", "max_gaps": 2}}}},
    ])


def request(rng):
    kind = rng.choice(["unified", "unified", "plain", "fvh"])
    field = rng.choice(["body.vectors", "body.english"] + ["body"] * (kind != "fvh"))
    choices = {"fragment_size": [30, 50, 80, 200], "number_of_fragments": [0, 1, 2, 10], "order": ["score"], "no_match_size": [10, 60]}
    choices |= {
        "unified": {"boundary_scanner": ["sentence", "word"]},
        "plain": {"fragmenter": ["simple", "span"]},
        "fvh": {"boundary_scanner": ["chars", "sentence", "word"], "boundary_max_scan": [5, 40], "fragment_offset": [0, 10], "phrase_limit": [2]},
    }[kind]
    options = {name: rng.choice(values) for name, values in choices.items() if rng.random() < 0.35}
    query = {"bool": {"should": [leaf(rng, field) for _ in range(rng.choice([1, 1, 2]))] + [{"term": {"n": rng.randrange(60)}}]}}
    highlight = {"type": kind, "encoder": rng.choice(["default", "html"]), "fields": {field: options}}
    body = {"query": query, "sort": ["n"], "from": rng.randrange(10), "size": 4, "_source": False, "highlight": highlight}
    if kind == "plain" and options.get("fragmenter") != "simple":
        # OpenSearch's span fragmenter carries its state from one value to the next, so it gets only one.
        body |= {"size": 1, "post_filter": {"terms": {"n": [n for n in range(60) if n % 3]}}}
    return body

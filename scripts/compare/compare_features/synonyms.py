"""Full-text queries whose search analyzer stacks tokens or makes a graph of them, with and without a dfs phase."""

RULES = ["ny, new york", "tv, television, telly", "usa, united states, united states of america", "auto => car, motor car"]
FILTERS = {
    "graph": {"type": "synonym_graph", "synonyms": RULES},
    "flat": {"type": "synonym", "synonyms": RULES},
    "parts": {"type": "word_delimiter_graph", "catenate_all": True, "preserve_original": True},
    "grams": {"type": "edge_ngram", "min_gram": 2, "max_gram": 3},
}
CHAINS = {
    "graph": ["graph"],
    "flat": ["flat"],
    "stopped": ["graph", "stop"],
    "parts": ["parts"],
    "stems": ["keyword_repeat", "porter_stem"],
    "grams": ["grams"],
    "shingles": ["shingle"],
}
ANALYSIS = {"filter": FILTERS, "analyzer": {name: {"tokenizer": "whitespace", "filter": chain} for name, chain in CHAINS.items()}}
FIELDS = {name: {"type": "text", "analyzer": "standard", "search_analyzer": name} for name in CHAINS}
FIELDS |= {"twin": FIELDS["graph"], "dirichlet": {**FIELDS["graph"], "similarity": "lm"}}
SETTINGS = {"number_of_shards": 2, "number_of_replicas": 0, "analysis": ANALYSIS, "similarity": {"lm": {"type": "LMDirichlet", "mu": 10}}}
INDEX = {"settings": SETTINGS, "mappings": {"properties": FIELDS}}
WORDS = ["ny", "new york", "new", "york", "tv", "television", "telly", "times", "time", "usa", "united states", "united states of america"]
WORDS += ["auto", "car", "motor car", "wi-fi", "wifi", "of"]
ALLOWED = [(r"hits", r'(?=.*"stopped")(?=.*(phrase|\\"))(?=.*(usa|united states|\bof\b))', "OpenSearch misplaces the gaps of stop words in a graph")]


def text(rng, most):
    return " ".join(rng.choices(WORDS, k=rng.randint(1, most)))


def documents(rng):
    return [{field: text(rng, 7) for field in FIELDS if rng.random() < 0.9} for _ in range(80)]


def request(rng):
    field, words, operator = rng.choice(list(FIELDS)), text(rng, 3), rng.choice(["or", "or", "and"])
    phrases = {"auto_generate_synonyms_phrase_query": rng.random() < 0.6}
    minimum = rng.choice([{}, {}, {"minimum_should_match": rng.choice([2, "70%"])}])
    joined = {"query": words, "operator": operator, **(minimum if operator == "or" else {})}
    fields = [name + rng.choice(["", "^2"]) for name in rng.sample(["graph", "twin", "flat", "parts"], rng.randint(1, 3))]
    syntax = rng.choice([words, f'"{words}"', f'"{words}"~2', f"{words} {text(rng, 1)}*"])
    string = {"query": syntax, "fields": [field], "default_operator": operator, "analyze_wildcard": True, **phrases}
    kind = rng.choice(["best_fields", "most_fields", "cross_fields", "phrase", "phrase_prefix", "bool_prefix"])
    query = rng.choice(
        [
            {"match": {field: {**joined, **phrases}}},
            {"match": {field: {**joined, **phrases, "fuzziness": "AUTO"}}},
            {"match_phrase": {field: {"query": words, "slop": rng.choice([0, 0, 1, 3])}}},
            {"match_phrase_prefix": {field: {"query": words + rng.choice(["", " ti"]), "slop": rng.choice([0, 0, 2])}}},
            {"match_bool_prefix": {field: joined}},
            {"multi_match": {**joined, **phrases, "fields": fields, "type": kind, "tie_breaker": rng.choice([0, 0.3])}},
            {"query_string": string},
            {"simple_query_string": string},
        ]
    )
    return {"?": "search_type=" + rng.choice(["query_then_fetch", "dfs_query_then_fetch"]), "size": 80, "query": query}

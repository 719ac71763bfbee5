"""regexp, wildcard, prefix and fuzzy on short terms over a small alphabet."""

FIELDS = {
    "keyword": {"type": "keyword"},
    "lower": {"type": "keyword", "normalizer": "lowercase"},
    "column": {"type": "keyword", "index": False},
    "text": {"type": "text", "analyzer": "whitespace"},
    "only": {"type": "match_only_text"},
}
INDEX = {"settings": {"number_of_replicas": 0}, "mappings": {"properties": FIELDS}}
ATOMS = [*"aabbA1ä..@", "[ab]", "[^a]", "[0-b]", r"\d", r"\W", '"ab"', "<1-11>", "<01-10>", "(a|#)", "(b())"]
REWRITES = ["constant_score", "scoring_boolean", "top_terms_3", "top_terms_boost_3", "top_terms_blended_freqs_3"]


def word(rng, letters="aaabbAB01äÄ"):
    return "".join(rng.choices(letters, k=rng.randint(1, 5)))


def documents(rng):
    return [dict.fromkeys(FIELDS, word(rng)) for _ in range(100)]


def regexp(rng, depth):
    if depth == 0:
        return rng.choice(ATOMS)
    form = rng.choice(["%s", "%s%s", "%s%s", "%s.*", "(%s|%s)", "(%s@&@%s)", "(%s)*", "(%s)+", "%s?", "(%s){1,2}", "%s{2,}"])
    return form % tuple(regexp(rng, depth - 1) for _ in range(form.count("%s")))


def request(rng):
    field = rng.choice(list(FIELDS))
    kind = rng.choice(["regexp", "regexp", "fuzzy", "wildcard", "prefix", "query_string"])
    if kind == "query_string":
        text = rng.choice([f"/{regexp(rng, 2)}/", word(rng)[:2] + "*", word(rng, "aAb") + "?", word(rng) + "~1"])
        return {"size": 100, "query": {kind: {"query": text, "default_field": rng.choice(["keyword", "lower", "text", "only"])}}}
    if kind == "fuzzy":
        options = {"value": word(rng), "fuzziness": rng.choice([0, 1, 2, "AUTO", "AUTO:2,4"]), "prefix_length": rng.randint(0, 2)}
        options.update(transpositions=rng.random() < 0.5, max_expansions=rng.choice([3, 50]))
    else:
        value = {"regexp": regexp(rng, rng.randint(1, 3)), "wildcard": word(rng, "abAä**?"), "prefix": word(rng)[:2]}[kind]
        # A case-insensitive wildcard on doc values finds nothing in OpenSearch.
        options = {"value": value, "case_insensitive": rng.random() < 0.3 and (kind, field) != ("wildcard", "column")}
    if kind == "regexp" and rng.random() < 0.3:
        options["flags"] = rng.choice(["NONE", "INTERVAL|EMPTY", "ANYSTRING|INTERSECTION"])
    if field == "text" and rng.random() < 0.5:
        # With scoring_boolean, a fuzzy term shorter than its edit distance gets a negative boost in OpenSearch, which fails.
        options["rewrite"] = rng.choice(REWRITES[2:] if kind == "fuzzy" else REWRITES)
    return {"size": 100, "query": {kind: {field: options}}}

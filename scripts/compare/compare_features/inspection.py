"""_explain, _validate/query, _termvectors, _field_caps, _rank_eval, _msearch and search templates. Explanations are compared only by
score."""
import base64
import json

import ranking
from ranking import INDEX, WORDS, documents  # noqa: F401 - this module has the same index


def query(rng, depth=2):
    if depth and rng.random() < 0.6:
        one, other = query(rng, depth - 1), query(rng, depth - 1)
        return rng.choice([
            {"bool": {"should": one, rng.choice(["must", "filter", "must_not"]): other}},
            {"dis_max": {"queries": [one, other], "tie_breaker": 0.3}},
            {"boosting": {"positive": one, "negative": other, "negative_boost": 0.5}},
            {"function_score": {"query": one, "field_value_factor": {"field": "share", "missing": 1}}},
            {"wrapper": {"query": base64.b64encode(json.dumps(one).encode()).decode()}},
        ])
    return rng.choice([ranking.query(rng), {"match_phrase": {"text": " ".join(rng.sample(WORDS, 2))}}])


def request(rng):
    document, field = rng.randrange(500), rng.choice([*ranking.TYPES, "absent"])
    search = {"query": query(rng), "sort": ["_score", "rank"], "_source": False}
    rated = {"id": "q", "request": {"query": query(rng), "sort": ["rank"]}, "ratings": [rng.randrange(4) for _ in range(500)]}
    metric = rng.choice(["precision", "recall", "mean_reciprocal_rank", "dcg"])
    path, body = rng.choice([
        (f"_explain/{document}?filter_path=matched,explanation.value", {"query": query(rng)}),
        ("_search?explain=true&filter_path=hits.hits._id,hits.hits._explanation.value", search),
        ("_validate/query", {"query": {rng.choice(["term", "prefix", "match_phrase", "fuzzy"]): {field: rng.choice(["1", "red"])}}}),
        (f"_termvectors/{document}?fields=text,common&term_statistics={rng.choice(['true', 'false'])}", None),
        (f"_field_caps?fields={field[:rng.randint(1, 6)]}*,day", None),
        ("_rank_eval?filter_path=metric_score", {"requests": [rated], "metric": {metric: {"k": rng.randint(1, 20)}}}),
        ("_msearch", [{}, search, {}, {**search, "from": 3}]),
        ("_search/template", {"source": "{{#toJson}}search{{/toJson}}", "params": {"search": search}}),
    ])
    return {"path": path, "body": body}


def send(call, index, request):
    body = request["body"]
    if isinstance(body, list):
        body = "".join(json.dumps(line) + "\n" for line in body).encode()
    elif body and "requests" in body:
        for rated in body["requests"]:
            rated["ratings"] = [{"_index": index[1:], "_id": str(at), "rating": rating} for at, rating in enumerate(rated["ratings"])]
    return call("POST", f"{index}/{request['path']}", body)

"""What counts as a difference between two answers to one search.

The status and type of errors, the number of failed shards, totals with their relation, ids and their order, sort values and aggregations
must be equal. The tolerance is 1e-9 for numbers and 1e-4 for scores. In addition:

- Ties: OpenSearch breaks them by shard and then by doc id, which is the write order as long as nothing was merged. The indices have too
  few segments to trigger a merge, so this order is compared too, as a separate kind of difference. Documents may swap places only if
  their scores differ by no more than rounding.
- Terms with a non-zero error bound: buckets may be missing, and their counts may differ within that bound.
- `cardinality` beyond its precision threshold may differ by 15%, percentiles and the median absolute deviation by 5% of the largest
  value, and percentile ranks by 2 points.
- With a sort by `_doc`, only the total is compared.
- `took` and error messages are not compared.
"""
import collections
import json
import math
import re

SCORE_TOLERANCE = 1e-4
NUMBER_TOLERANCE = 1e-9
CARDINALITY_TOLERANCE = 0.15
PERCENTILE_TOLERANCE = 0.05
RANK_POINTS = 2
PRECISION_THRESHOLD = 3_000
NOT_AN_AGGREGATION = ("aggs", "aggregations", "meta")

# The kind of difference, which is the same text for the same cause, and the values from the two servers.
Difference = collections.namedtuple("Difference", "kind a b")


def is_number(value):
    return isinstance(value, (int, float)) and not isinstance(value, bool)


def close(one, other, tolerance=NUMBER_TOLERANCE):
    if is_number(one) and is_number(other):
        return one == other or math.isclose(one, other, rel_tol=tolerance, abs_tol=tolerance)
    if isinstance(one, dict) and isinstance(other, dict):
        return one.keys() == other.keys() and all(close(one[key], other[key], tolerance) for key in one)
    if isinstance(one, list) and isinstance(other, list):
        return len(one) == len(other) and all(close(*pair, tolerance) for pair in zip(one, other))
    return one == other and type(one) is type(other)


def differences(body, a, b):
    """Returns the differences between two responses, each a (status, body) pair."""
    if a[0] != 200 or b[0] != 200:
        if said(a) == said(b):
            return []
        return [Difference(f"A answers {said(a)}{why(a, b)}, B answers {said(b)}{why(b, a)}", a[1], b[1])]
    a, b = a[1], b[1]
    failed = [(answer["_shards"]["failed"], sorted({failure["reason"]["type"] for failure in answer["_shards"].get("failures", [])})) for answer in (a, b)]
    if failed[0] != failed[1]:
        return [Difference(f"failed shards: A {failed[0]}, B {failed[1]}", a["_shards"], b["_shards"])]
    found = compare_hits(body.get("sort"), a["hits"], b["hits"])
    found += compare_aggregations(aggregations_of(body), a.get("aggregations", {}), b.get("aggregations", {}))
    others = [{key: value for key, value in answer.items() if key not in ("took", "_shards", "hits", "aggregations")} for answer in (a, b)]
    return found if others[0] == others[1] else [*found, Difference("parts of the answer", *others)]


def said(answer):
    error = answer[1].get("error") if isinstance(answer[1], dict) else None
    if not isinstance(error, dict):
        return f"{answer[0]}"
    causes = sorted({cause["type"] for cause in error.get("root_cause", [])} - {error["type"]})
    return " ".join([str(answer[0]), error["type"], *causes])


def why(answer, other):
    """Returns the error reason with its values removed, if only one of the two servers failed."""
    if answer[0] == 200 or other[0] != 200:
        return ""
    error = answer[1]["error"]
    while isinstance(error, dict) and (error.get("root_cause") or error.get("caused_by")) and error["type"] in ("search_phase_execution_exception", "x_content_parse_exception"):
        error = error.get("caused_by") or error["root_cause"][0]
        if "root_cause" not in error and "caused_by" not in error:
            break
    reason = error["reason"] if isinstance(error, dict) else str(error)
    return f" ({re.sub(r'[0-9]+', '0', re.sub(r'searches-[a-z]+', '', reason or ''))[:160]})"


# ---- hits ---------------------------------------------------------------------------------------


def compare_hits(sort, a, b):
    found = []
    if a.get("total") != b.get("total"):
        found.append(Difference("hits: total", a.get("total"), b.get("total")))
    if not close(a["max_score"], b["max_score"], SCORE_TOLERANCE):
        found.append(Difference("hits: max_score", a["max_score"], b["max_score"]))
    return found + compare_page(sort, a["hits"], b["hits"])


def compare_page(sort, a, b):
    """Compares the hits of one page. They are ordered by score unless there is a sort."""
    sort = sort if isinstance(sort, list) else [sort or "_score"]
    if any(is_doc_order(key) for key in sort):
        # Doc ids are internal to each server.
        return []
    if len(a) != len(b):
        return [Difference("hits: how many on the page", len(a), len(b))]
    scores = [key == "_score" or isinstance(key, dict) and "_score" in key for key in sort]
    keys = [[hit.get("sort", [hit.get("_score")]) for hit in hits] for hits in (a, b)]
    ids = [[(hit["_index"], hit["_id"]) for hit in hits] for hits in (a, b)]
    for place, (one, other) in enumerate(zip(*keys)):
        if len(one) != len(other) or not all(close(x, y, SCORE_TOLERANCE if score else NUMBER_TOLERANCE) for x, y, score in zip(one, other, scores)):
            what = "sort value" if ids[0][place] == ids[1][place] else "order"
            if not any("sort" in hit for hit in a):
                what = "score" if what == "sort value" else "order by score"
            return [Difference(f"hits: {what}", shown(a, place), shown(b, place))]
    for place, (one, other) in enumerate(zip(*ids)):
        if one != other and are_equal(ids, keys, place, one, other):
            return [Difference("hits: order of equal documents", shown(a, place), shown(b, place))]
    for one, other in zip(a, b):
        if one["_id"] == other["_id"] and not close(one["_score"], other["_score"], SCORE_TOLERANCE):
            return [Difference("hits: score", one, other)]
        if one["_id"] == other["_id"] and {**one, "_score": 0, "sort": 0} != {**other, "_score": 0, "sort": 0}:
            return [Difference("hits: parts of a hit", one, other)]
    return []


def is_doc_order(key):
    return key == "_doc" or isinstance(key, dict) and "_doc" in key


def are_equal(ids, keys, place, one, other):
    """Whether two documents at the same position tie exactly on both servers."""
    if keys[0][place] != keys[1][place]:
        return False
    return all(one not in ids[side] or other not in ids[side] or keys[side][ids[side].index(one)] == keys[side][ids[side].index(other)] for side in (0, 1))


def shown(hits, place):
    return [[hit["_index"], hit["_id"], hit.get("sort", hit.get("_score"))] for hit in hits[max(0, place - 1):place + 2]]


# ---- aggregations -------------------------------------------------------------------------------


def aggregations_of(body):
    return {**body.get("aggs", {}), **body.get("aggregations", {})}


def kind_of(aggregation):
    return next((key for key in aggregation if key not in NOT_AN_AGGREGATION), "none")


def compare_aggregations(wanted, a, b):
    found = []
    for name, aggregation in wanted.items():
        if name in a or name in b:
            kind = kind_of(aggregation)
            if name not in a or name not in b:
                found.append(Difference(f"{kind}: only {'A' if name in a else 'B'} answers it", a.get(name), b.get(name)))
            else:
                found += compare_aggregation(kind, aggregation, a[name], b[name])
    return found


def compare_aggregation(kind, aggregation, a, b):
    body, inner = aggregation.get(kind, {}), aggregations_of(aggregation)
    if kind == "top_hits":
        return [Difference(f"top_hits: {found.kind}", found.a, found.b) for found in compare_hits(body.get("sort"), a["hits"], b["hits"])]
    if kind in APPROXIMATE and APPROXIMATE[kind](body, a, b):
        return []
    found = []
    inexact = a.get("doc_count_error_upper_bound", 0) or b.get("doc_count_error_upper_bound", 0)
    if "buckets" in a and "buckets" in b:
        buckets = [listed(answer["buckets"]) for answer in (a, b)]
        if inexact:
            return compare_within(kind, inner, inexact, *buckets)
        found += compare_buckets(kind, inner, *buckets)
    return found + compare_parts(kind, inner, a, b) + compare_aggregations(inner, a, b)


def compare_parts(kind, inner, a, b):
    """Compares the fields of a response or bucket other than its buckets and aggregations."""
    parts = [{key: value for key, value in answer.items() if key not in inner and key != "buckets"} for answer in (a, b)]
    for key in {**parts[0], **parts[1]}:
        if key not in parts[0] or key not in parts[1]:
            return [Difference(f"{kind}: only {'A' if key in parts[0] else 'B'} has {key}", a, b)]
        one, other = parts[0][key], parts[1][key]
        if not close(one, other):
            return [Difference(f"{kind}: {key}", one, other)]
        if is_number(one) and type(one) is not type(other):
            return [Difference(f"{kind}: {key} with a decimal point in one of them", one, other)]
    return []


def listed(buckets):
    return [{"key": key, **bucket} for key, bucket in sorted(buckets.items())] if isinstance(buckets, dict) else buckets


def compare_buckets(kind, inner, a, b):
    keys = [[bucket.get("key") for bucket in buckets] for buckets in (a, b)]
    if not close(*keys):
        texts = [[json.dumps(key) for key in side] for side in keys]
        what = "order of the buckets" if sorted(texts[0]) == sorted(texts[1]) else "which buckets"
        counted = [[[bucket.get("key"), bucket["doc_count"]] for bucket in buckets] for buckets in (a, b)]
        return [Difference(f"{kind}: {what}", *counted)]
    found = []
    for one, other in zip(a, b):
        found += compare_parts(f"{kind} bucket", inner, one, other) + compare_aggregations(inner, one, other)
        if found:
            break
    return found


def compare_within(kind, inner, bound, a, b):
    """Compares document counts that may be too low by up to `bound`; -1 means that the bound is unknown."""
    sides = [{json.dumps(bucket["key"]): bucket for bucket in buckets} for buckets in (a, b)]
    fewest = [min((bucket["doc_count"] for bucket in buckets), default=0) for buckets in (a, b)]
    for key in {**sides[0], **sides[1]}:
        one, other = (side.get(key) for side in sides)
        if one and other and one["doc_count"] == other["doc_count"]:
            found = compare_parts(f"{kind} bucket", inner, one, other) + compare_aggregations(inner, one, other)
            if found:
                return found
            continue
        # A bucket that one side lacks has at most the count of that side's last bucket, plus the bound.
        counts = one["doc_count"] if one else fewest[0], other["doc_count"] if other else fewest[1]
        too_many = abs(counts[0] - counts[1]) if one and other else (counts[1] - counts[0]) * (1 if other else -1)
        if bound > 0 and too_many > bound:
            return [Difference(f"{kind}: number of documents beyond the error bound", a, b)]
    return []


def numbers_in(answer):
    if isinstance(answer, dict):
        return [number for value in answer.values() for number in numbers_in(value)]
    if isinstance(answer, list):
        return [number for value in answer for number in numbers_in(value)]
    return [answer] if is_number(answer) else []


def cardinality(body, a, b):
    counts = [a["value"], b["value"]]
    return max(counts) > body.get("precision_threshold", PRECISION_THRESHOLD) and math.isclose(*counts, rel_tol=CARDINALITY_TOLERANCE)


def percentiles(_, a, b):
    pair = numbers_in(a), numbers_in(b)
    most = max(map(abs, pair[0] + pair[1]), default=0)
    return len(pair[0]) == len(pair[1]) and all(abs(one - other) <= PERCENTILE_TOLERANCE * most for one, other in zip(*pair))


def ranks(_, a, b):
    pair = numbers_in(a), numbers_in(b)
    return len(pair[0]) == len(pair[1]) and all(abs(one - other) <= RANK_POINTS for one, other in zip(*pair))


APPROXIMATE = {"cardinality": cardinality, "percentiles": percentiles, "percentile_ranks": ranks, "median_absolute_deviation": percentiles}

"""The comparisons of scripts/compare/compare-searches.sh. Run that script, which starts the servers."""
import argparse
import collections
import concurrent.futures
import json
import pathlib
import random
import re
import sys

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from compare_searches_aggregations import Aggregations
from compare_searches_answers import differences
from compare_searches_causes import Causes
from compare_searches_data import ALIAS, EMPTY, FILTERED, MANY, NEW, OLD, ONE, PREFIX, load, remove
from compare_searches_queries import Queries, Values
from compare_searches_sorts import Sorts
from lib import Failure
from lib.client import Connection

PARTS = ["queries", "sorts", "aggregations"]
TARGETS = {ONE: 10, MANY: 10, ALIAS: 2, FILTERED: 1, EMPTY: 1, f"{OLD},{NEW}": 4, f"{PREFIX}o*": 1, f"{PREFIX}*": 1, NEW: 1, OLD: 1}
PAGES_MAX = 40
REPEATS = 2
ANSWER_LENGTH = 600

# Intended differences, each as (kind of difference, text in the request, reason).
ALLOWED = [
    ("", "auto_date_histogram",
     "where small intervals become large ones, OpenSearch adds up what it found in each, and counts a document of two twice"),
    ("", "variable_width_histogram", "the clusters depend on which documents come first, and OpenSearch goes through segments in another order"),
    ("hits: order of equal documents", '"sort"', "OpenSearch orders shards by the ends of a field, in which deleted documents count"),
    ("composite", '"histogram"', "OpenSearch knows two zeros"),
    ("top_hits: hits: order of equal", "", "OpenSearch takes equal hits of several shards in the order in which the shards answered"),
    ("doc_count_error_upper_bound", "", "OpenSearch takes an error of exactly one for an unknown one"),
    ("hits: order$", '"scaled_float"', "OpenSearch skips the highest numbers of scaled floats"),
    ("which buckets", '"hard_bounds"', "OpenSearch keeps or drops the interval that a hard bound lies in, depending on how it counts"),
    ("Unsupported sort mode", '"size": 0', "OpenSearch notices it only when there is something to sort"),
    ("hits: (order|how many on the page|max_score)$", '"track_total_hits": ([0-9]|false)|"search_after": [^]]*(9223372036854775|null)',
     "OpenSearch leaves documents out where it need not count, and documents without a value where pages go on"),
    ("hits: total$", '"size": 0.*"track_total_hits": [0-9]', "OpenSearch says [gte] of exactly as many as it may count"),
    ("multi_terms|bucket: doc_count$", '"agg[^{]*{.*"agg[^{]*{', "OpenSearch leaves out documents of indices that lack the field of an aggregation below their bucket"),
    ("", '"(rare_terms|adjacency_matrix).*"agg', "below other buckets OpenSearch shows what it found in one of these buckets for another"),
    ("", '"unsigned_long": {"lt": 18446744073709551615|"unsigned_long", "include"', "OpenSearch finds nothing at the upper end of these numbers"),
    ("date_histogram: which buckets", '"(week|1w)", "offset"|"offset".*"(week|1w)"', "OpenSearch moves the empty weeks twice"),
    ("^significant_terms: ", "", "terms with equal scores come in any order"),
    ("_bucket: keys", '"significant', "terms with equal scores come in any order"),
    ("ip_range: which buckets|_bucket: value", '"ip_range"', "OpenSearch shows no ranges of addresses in empty buckets"),
    ("only B has meta", "", "OpenSearch shows an empty [meta] where nothing is mapped"),
    ("^matrix_stats: doc_count", "", "in an index that lacks one of the fields OpenSearch counts documents that have the others"),
    ("failed shards|query_shard_exception", '"bool"|"geo_|"terms_set"|"match_none"', "what cannot match anyway may hide what does not fit the mapping, for each server in other cases"),
    ("encoded bytes are of incorrect length", "", "OpenSearch fails where an address stands for missing ones"),
    ("median_absolute_deviation|Unsupported sort mode", "", "a shard without the field around it does not notice"),
    ("only A has value_as_string", '"unsigned_long"', "OpenSearch takes the format of an index that lacks the field"),
    ("failed shards", '"composite".*"after"', "OpenSearch takes a number for a text in an index that lacks the field"),
    ("failed shards", '"mode": "median"', "a shard without the field around it does not notice"),
    ("extended_stats: std_deviation", "", "rounding leaves OpenSearch a deviation of equal numbers"),
    ("too_many_buckets|too many buckets", "", "OpenSearch counts buckets that are left out later, too"),
    ("^percentiles: values", "", "between two neighbours the estimates depend on the order in which they were merged"),
    ("hits: order$", '"doubles".*"mode": "(sum|avg)"', "OpenSearch leaves documents out by single values although their sum decides"),
    ("hits: (score|max_score|order by score)$", '"fuzz|~[0-9]', "a keyword that a document has twice counts twice in the average length"),
    ("hits: (how many on the page|order$)", '"_score": .*"search_after"', "a page begins elsewhere where scores differ in their last digit"),
    ("hits: how many on the page", '"unmapped_type": "long".*"-Infinity"', "OpenSearch repeats the hits of an index that sorts as integers"),
    ("hits: max_score", r'"match_none"|": \[\]', "OpenSearch says 0 for null where a sorted search can match on no shard"),
    ("^terms: ", '"field": "ips?", "missing"', "with an index that lacks the field, OpenSearch prints addresses as raw bytes"),
    ("^avg(_bucket)?: value_as_string", '"(wide|unsigned_long)"', "the digits beyond the fifteenth differ"),
    (r"B answers 500|array_index_out_of_bounds|B \(.*(index_out_of_bounds|null_pointer|unsupported_operation)", "", "OpenSearch fails"),
]
# The differences that depend on index statistics. Deleted documents count until a merge removes them, and the two servers merge at
# different times. So these are compared only in indices without deletions.
BY_STATISTICS = re.compile("score|^significant|_bucket: keys")
STATISTICS = re.compile('"_score"|"min_doc_count": 0|"significant')


class Requests:
    """Generates requests, each as the index, the body, and whether to fetch all pages."""

    def __init__(self, rng, documents, parts):
        values = Values(rng, documents)
        self.rng, self.parts = rng, parts
        self.queries = Queries(rng, values)
        self.sorts = Sorts(rng, values, self.queries)
        self.aggregations = Aggregations(rng, values, self.queries)

    def next(self):
        part = self.rng.choice(self.parts)
        target = self.rng.choices(list(TARGETS), TARGETS.values())[0]
        body, walk = {"_source": False}, False
        if part == "queries" or self.rng.random() < 0.4:
            body["query"] = self.queries.any() if part == "queries" else self.queries.light()
        if part == "sorts" or part == "queries" and "sorts" in self.parts and self.rng.random() < 0.15:
            body["sort"] = self.sorts.any()
            walk = self.rng.random() < 0.2
        if part == "aggregations":
            body["aggs"] = self.aggregations.any()
        if part == "aggregations" and self.rng.random() < 0.85:
            body["size"] = 0
        else:
            body.update(self.sorts.page("sort" in body))
        if walk:
            body.pop("from", None)
            body["size"] = self.rng.choice([7, 20, 100])
        return part, target, body, walk


def next_page(body, answer, walk):
    """Returns the request for the next page, or None."""
    if walk and answer["hits"]["hits"] and "sort" in answer["hits"]["hits"][-1]:
        return {**body, "search_after": answer["hits"]["hits"][-1]["sort"]}
    for name, aggregation in body.get("aggs", {}).items():
        after = answer.get("aggregations", {}).get(name, {}).get("after_key")
        if "composite" in aggregation and after:
            return {**body, "aggs": {**body["aggs"], name: {**aggregation, "composite": {**aggregation["composite"], "after": after}}}}
    return None


class Pair:
    """Queries both servers concurrently."""

    def __init__(self, servers):
        self.servers = servers
        self.is_one = servers[0].url == servers[1].url
        self.threads = concurrent.futures.ThreadPoolExecutor(len(servers))

    def ask(self, target, body):
        text = json.dumps(body).encode()
        return [(status, json.loads(answer)) for status, answer in self.threads.map(lambda server: server.raw("POST", f"/{target}/_search", text), self.servers)]

    def differences(self, target, body):
        return differences(body, *self.ask(target, body))

    def is_unsteady(self, target, body, a, b):
        """Whether B agrees with A when asked again. Some OpenSearch responses depend on which shard answers first."""
        again = [self.ask(target, body) for _ in range(REPEATS)]
        return any(not differences(body, a, later) or self.is_one and not differences(body, later, b) for _, later in again)


def compare(pair, requests, count, causes, has_deletions):
    tried, fine, differing, unsteady = (collections.Counter() for _ in range(4))
    for _ in range(count):
        part, target, body, walk = requests.next()
        tried[part] += 1
        for _ in range(PAGES_MAX):
            a, b = pair.ask(target, body)
            found = [difference for difference in differences(body, a, b) if not (has_deletions and (BY_STATISTICS.search(difference.kind) or STATISTICS.search(json.dumps(body))))]
            if found and pair.is_unsteady(target, body, a, b):
                unsteady[part] += 1
                found = []
            for difference in found:
                causes.add(difference, target, body, lambda less: pair.differences(target, less))
            following = next_page(body, b[1], walk) if b[0] == 200 and not found else None
            if following is None:
                break
            body = following
        fine[part] += b[0] == 200
        differing[part] += bool(found)
    state = "with deletions" if has_deletions else "without deletions"
    summary = [f"{part:13} {tried[part]:6} requests, B answers {100 * fine[part] / tried[part]:.0f} % with 200, {differing[part]} differ, "
               f"{unsteady[part]} only at times, {state}" for part in tried]
    return summary


def report(causes, show):
    """Prints a line per cause, most frequent first, with both servers' values. Returns whether any difference is not allowed."""
    refused = []
    for cause in causes.by_count():
        body = json.dumps(cause.body)
        reason = next((reason for kind, part, reason in ALLOWED if re.search(kind, cause.difference.kind) and re.search(part, body)), None)
        if reason:
            print(f"{cause.count:5} allowed: {cause.difference.kind}: {reason}")
        else:
            refused.append(cause)
    for cause in refused[:show]:
        print(f"{cause.count:5} {cause.difference.kind}    POST /{cause.target}/_search {json.dumps(cause.body, ensure_ascii=False)}")
        for name, answer in (("A", cause.difference.a), ("B", cause.difference.b)):
            print(f"        {name}: {json.dumps(answer)[:ANSWER_LENGTH]}")
        if len(cause.fields) > 1:
            print(f"        fields: {', '.join(sorted(cause.fields))}")
    if len(refused) > show:
        print(f"      and {len(refused) - show} more causes")
    return bool(refused)


def main():
    parser = argparse.ArgumentParser(description="Sends the same generated searches to two servers and reports every difference.")
    parser.add_argument("url_a")
    parser.add_argument("url_b")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--requests", type=int, default=5_000)
    parser.add_argument("--only", default=",".join(PARTS), help="which of %(default)s")
    parser.add_argument("--show", type=int, default=20, help="how many causes are shown (%(default)s)")
    parser.add_argument("--keep", action="store_true", help="leave the indices behind")
    options = parser.parse_args()
    parts = options.only.split(",")
    if set(parts) - set(PARTS):
        parser.error(f"--only takes {', '.join(PARTS)}")

    pair = Pair([Connection(options.url_a), Connection(options.url_b)])
    different = pair.servers[:1 if options.url_a == options.url_b else 2]
    rng = random.Random(options.seed)
    causes, summary = Causes(), []
    for has_deletions in (True, False):
        documents = load(different, rng, has_deletions)
        summary += compare(pair, Requests(rng, documents, parts), options.requests // 2, causes, has_deletions)
    if not options.keep:
        remove(different)
    refused = report(causes, options.show)
    print("\n".join(summary))
    return 1 if refused else 0


if __name__ == "__main__":
    try:
        sys.exit(main())
    except (Failure, OSError) as problem:
        print(problem, file=sys.stderr)
        sys.exit(2)

"""The part `features` of scripts/bench/bench.sh: the expensive search features, each compared with the rival server."""
import json
import random
import re
import statistics
import time

LOGS, PACKAGES, RELATED, ALERTS = "bench-httplogs", "bench-packages", "bench-related", "bench-alerts"
ROUNDS = 3
ROUND_SECONDS = 0.4
WARM_UP_SECONDS = {"tandem": 0.3, "rival": 3}
STORED_QUERIES = 10_000

TEXT = {"match": {"body": "network monitoring daemon"}}
FORMULA = {"source": "doc['status'].value * params.f + Math.log(2 + doc['size'].value)", "params": {"f": 0.01}}
SPANS = [{"span_term": {"request": word}} for word in ("english", "images")]
POLYGON = {"type": "polygon", "coordinates": [[[0, 0], [40, 5], [30, 40], [5, 30], [0, 0]]]}
SEARCHES = {
    LOGS: {
        "collapse": {"query": {"match": {"request": "images"}}, "collapse": {"field": "request.raw"}, "sort": {"size": "desc"}},
        "function_score": {"query": {"function_score": {"functions": [
            {"field_value_factor": {"field": "size", "modifier": "log1p"}}, {"gauss": {"status": {"origin": 200, "scale": 100}}}]}}},
        "distance_feature": {"query": {"distance_feature": {"field": "@timestamp", "origin": "1998-05-02T00:00:00Z", "pivot": "1h"}}},
        "regexp": {"query": {"regexp": {"request.raw": "GET /english/.*[0-9]{2}\\.gif.*"}}},
        "intervals": {"query": {"intervals": {"request": {"match": {"query": "english images", "max_gaps": 2, "ordered": True}}}}},
        "span_near": {"query": {"span_near": {"clauses": SPANS, "slop": 2, "in_order": True}}},
        "script: sort": {"sort": {"_script": {"type": "number", "script": FORMULA, "order": "desc"}}},
        "script: score": {"query": {"script_score": {"query": {"match_all": {}}, "script": FORMULA}}},
        "script: filter": {"query": {"script": {"script": "doc['size'].value % 7 == 0"}}, "track_total_hits": True},
        "script: aggregation": {"size": 0, "aggs": {"a": {"avg": {"script": FORMULA}}}},
    },
    PACKAGES: {
        "fields": {"query": TEXT, "size": 100, "_source": False, "fields": ["name", "size", "tags"]},
        "script: fields": {"query": TEXT, "size": 100, "script_fields": {"kb": {"script": "doc['size'].value / 1024"}}},
        "explain": {"query": TEXT, "explain": True},
        "rescore": {"query": TEXT, "rescore": {"window_size": 500, "query": {"rescore_query": {"match_phrase": {"body": "network monitoring"}}}}},
        "collapse with inner_hits": {"query": TEXT, "collapse": {"field": "section", "inner_hits": {"name": "best"}}},
        "highlight: unified": {"query": TEXT, "highlight": {"fields": {"body": {}}}},
        "highlight: plain": {"query": TEXT, "highlight": {"type": "plain", "fields": {"body": {}}}},
        "suggest: term": {"suggest": {"s": {"text": "netwrok monitorng", "term": {"field": "body"}}}},
        "suggest: phrase": {"suggest": {"s": {"text": "comand line interfase", "phrase": {"field": "body"}}}},
        "fuzzy": {"query": {"fuzzy": {"body": "libary"}}},
        "match_phrase_prefix": {"query": {"match_phrase_prefix": {"body": "command line in"}}},
        "cross_fields": {"query": {"multi_match": {"query": "python web framework", "type": "cross_fields", "fields": ["description", "body"]}}},
        "combined_fields": {"query": {"combined_fields": {"query": "python web framework", "fields": ["description^2", "body"]}}},
        "more_like_this": {"query": {"more_like_this": {"fields": ["body"], "like": [{"_id": "0ad"}], "min_term_freq": 1}}},
    },
    RELATED: {
        "highlight: fvh": {"query": {"match": {"text": "network monitoring"}}, "highlight": {"type": "fvh", "fields": {"text": {}}}},
        "suggest: completion": {"suggest": {"s": {"prefix": "lib", "completion": {"field": "name", "contexts": {"section": "libs"}}}}},
        "nested with inner_hits": {"query": {"nested": {"path": "needs", "query": {"term": {"needs.name": "libc6"}}, "inner_hits": {}}}},
        "has_child": {"query": {"has_child": {"type": "binary", "score_mode": "max", "query": {"match": {"text": "library"}}}}},
        "has_parent": {"query": {"has_parent": {"parent_type": "source", "query": {"term": {"section": "libs"}}}}},
        "rank_feature": {"query": {"rank_feature": {"field": "rank"}}},
        "geo_shape": {"query": {"geo_shape": {"area": {"shape": POLYGON}}}},
    },
    ALERTS: {
        "percolate": {"query": {"percolate": {"field": "query", "document": {"text": "development files for a network monitoring library"}}}},
        "percolate, 20 documents": {"query": {"percolate": {"field": "query", "documents": [
            {"text": f"{what} for a {topic} library"} for what in ("development files", "documentation", "Python bindings", "command line tools")
            for topic in ("network monitoring", "font rendering", "image processing", "unit testing", "linear algebra")]}}},
    },
}
MAPPINGS = {
    RELATED: {
        "text": {"type": "text", "term_vector": "with_positions_offsets"},
        "section": {"type": "keyword"},
        "name": {"type": "completion", "contexts": [{"name": "section", "type": "category", "path": "section"}]},
        "needs": {"type": "nested", "properties": {"name": {"type": "keyword"}}},
        "family": {"type": "join", "relations": {"source": "binary"}},
        "rank": {"type": "rank_feature"},
        "area": {"type": "geo_shape"},
    },
    ALERTS: {"text": {"type": "text"}, "query": {"type": "percolator"}},
}


def related(packages):
    """Packages as children of their source packages, each with a random triangle."""
    rng, sources = random.Random(1), set()
    for package in packages:
        source, section = f"source/{package['source']}", package.get("section", "none")
        if source not in sources:
            sources.add(source)
            yield {"id": source, "family": "source", "section": section}
        x, y = rng.uniform(-170, 170), rng.uniform(-80, 80)
        yield {"id": package["id"], "family": {"name": "binary", "parent": source}, "section": section, "text": package["description"],
               "name": {"input": package["name"], "weight": package["size"] % 10_000}, "rank": package["size"],
               "needs": [{"name": name} for name in package.get("depends", [])[:5]],
               "area": {"type": "polygon", "coordinates": [[[x, y], [x + 1, y], [x, y + 1], [x, y]]]}}


def alerts(packages):
    for package in packages[:STORED_QUERIES]:
        yield {"id": package["id"], "query": {"match": {"text": {"query": " ".join(package["description"].split()[:2]), "operator": "and"}}}}


def indices(corpora, folder):
    """The name, definition and file of each index."""
    for index, name in ((LOGS, "httplogs"), (PACKAGES, "packages")):
        yield index, json.loads((corpora / f"{name}.index.json").read_text()), corpora / f"{name}.ndjson"
    packages = [json.loads(line) for line in (corpora / "packages.ndjson").read_bytes().splitlines()]
    for index, documents in ((RELATED, related(packages)), (ALERTS, alerts(packages))):
        (folder / index).write_text("".join(json.dumps(document) + "\n" for document in documents))
        yield index, {"settings": {"number_of_replicas": 0}, "mappings": {"dynamic": False, "properties": MAPPINGS[index]}}, folder / index


def work_items(failure):
    """The name of each feature, and a function that runs it once and returns the last answer."""
    def post(connection, path, body):
        status, text = connection.raw("POST", path, json.dumps(body).encode())
        if status != 200:
            raise failure(f"{connection.url}: {path} answered {status} {text[:400]}")
        return text

    def scroll(connection):
        page = post(connection, f"/{LOGS}/_search?scroll=1m", {"size": 1000, "sort": "_doc"})
        for _ in range(49):
            cursor = {"scroll_id": re.search(rb'"_scroll_id":"([^"]+)', page)[1].decode()}
            page = post(connection, "/_search/scroll", {"scroll": "1m", **cursor})
        connection.call("DELETE", "/_search/scroll", cursor)
        return page

    yield "scroll, 50 pages of 1,000", scroll
    for index, searches in SEARCHES.items():
        for name, body in searches.items():
            yield name, lambda connection, index=index, body=body: post(connection, f"/{index}/_search?request_cache=false", body)


def repeat(work, connection, seconds):
    times, end = [], time.perf_counter() + seconds
    while (began := time.perf_counter()) < end:
        work(connection)
        times.append(time.perf_counter() - began)
    return times


def measure(servers, connect, table, failure):
    connections = [connect(url) for _, url, _ in servers]
    for name, work in work_items(failure):
        totals = [json.loads(work(connection))["hits"]["total"] for connection in connections]
        if totals[0] != totals[-1]:
            print(f"  {name}: the totals differ: {totals}")
        for (server, *_), connection in zip(servers, connections):
            repeat(work, connection, WARM_UP_SECONDS[server])
        times, cpu = [[] for _ in servers], [0 for _ in servers]
        for _ in range(ROUNDS):
            for at, (*_, process) in enumerate(servers):
                before = process.cpu_seconds() if process else 0
                times[at] += repeat(work, connections[at], ROUND_SECONDS)
                cpu[at] += process.cpu_seconds() - before if process else 0
        medians = [statistics.median(column) * 1000 for column in times]
        shown = [f"{median:.2f} ms" + (f" ({spent * 1000 / len(column):.2f} ms cpu)" if spent else "") for median, spent, column in zip(medians, cpu, times)]
        print(f"  {name}: {' / '.join(shown)}" + (f", {medians[0] / medians[1]:.2f} of it" if len(servers) > 1 else ""), flush=True)
        table.add(name, *shown)

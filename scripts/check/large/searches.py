"""Ordinary searches of logs, of the kinds that the workload big5 has."""

import json
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from bench_archive.documents import FIRST_SECOND, INDEX
from lib import Failure
from lib.client import PROBLEMS
from lib.clusters import Cluster

CLIENTS, ROUNDS = 4, 3
STREAM = "aws.cloudwatch.log_stream"


def searches(documents: int) -> dict[str, dict[str, object]]:
    """Two documents have each second, so the range has a tenth of them at any size."""
    tenth = {"range": {"@timestamp": {"gte": FIRST_SECOND, "lt": FIRST_SECOND + documents // 20, "format": "epoch_second"}}}
    kernel = {"term": {"process.name": "kernel"}}
    hours = {"date_histogram": {"field": "@timestamp", "calendar_interval": "hour"}}
    sizes = {"sizes": {"stats": {"field": "metrics.size"}}}
    sources = [{field: {"terms": {"field": field}}} for field in ("process.name", "cloud.region", STREAM)]
    aggregations: dict[str, object] = {
        "hours": hours,
        "hours with statistics": {"date_histogram": hours["date_histogram"], "aggs": sizes},
        "top streams": {"terms": {"field": STREAM, "size": 500}},
        "top events": {"terms": {"field": "event.id"}},
        "regions and processes": {"multi_terms": {"terms": [{"field": "process.name"}, {"field": "cloud.region"}]}},
        "composite": {"composite": {"sources": sources}},
        "distinct shippers": {"cardinality": {"field": "agent.name"}},
        "distinct events": {"cardinality": {"field": "event.id"}},
        "percentiles": {"percentiles": {"field": "metrics.size"}},
    }
    return {
        "all": {"track_total_hits": True},
        "term": {"query": kernel},
        "words": {"query": {"match": {"message": "kernel sshd"}}},
        "phrase": {"query": {"match_phrase": {"message": "Nov 14"}}},
        "query string": {"query": {"query_string": {"query": "message:(cron OR journal) AND cloud.region:eu-*"}}},
        "newest": {"query": kernel, "sort": {"@timestamp": "desc"}, "size": 500},
        "oldest in a range": {"query": tenth, "sort": {"@timestamp": "asc"}},
        "sorted by a keyword": {"sort": {STREAM: "asc"}},
        "hours in a range": {"query": tenth, "size": 0, "aggs": {"it": hours}},
        **{name: {"size": 0, "aggs": {"it": aggregation}} for name, aggregation in aggregations.items()},
    }


def lookups(cluster: Cluster, sources: tuple[str, str]) -> dict[str, tuple[Callable[[str], object], tuple[str, str]]]:
    """Returns searches for a rare value, each in a field of its own, with the value that each of two documents has there."""

    def find(query: object, **more: object) -> None:
        if not cluster.call("POST", f"/{INDEX}/_search", {"query": query, **more})["hits"]["hits"]:
            raise Failure(f"{query} has found nothing")

    def values(pick: Callable[[dict[str, Any]], str]) -> tuple[str, str]:
        return pick(json.loads(sources[0])), pick(json.loads(sources[1]))

    return {
        "term query": (lambda value: find({"term": {"event.id": value}}), values(lambda source: source["event"]["id"])),
        "match query": (lambda value: find({"match": {"message": value}}), values(lambda source: source["message"].split()[-1])),
        "sorted term query": (
            lambda value: find({"term": {"agent.id": value}}, sort={"aws.cloudwatch.ingestion_time": "desc"}),
            values(lambda source: source["agent"]["id"]),
        ),
    }


def search(cluster: Cluster, documents: int) -> list[str]:
    """Sends them from several clients at once, and returns the problems. Any refusal is one, also that of a single shard."""

    def send(name: str, body: object) -> str | None:
        try:
            answer = cluster.call("POST", f"/{INDEX}/_search?request_cache=false&allow_partial_search_results=false", body)
        except PROBLEMS as problem:
            return f"{name}: {problem}"
        return None if answer["hits"]["total"]["value"] else f"{name}: nothing was found"

    with ThreadPoolExecutor(CLIENTS) as clients:
        outcomes = clients.map(lambda named: send(*named), list(searches(documents).items()) * ROUNDS)
        return [f"a search in {cluster.name} has failed: {problem}" for problem in outcomes if problem]

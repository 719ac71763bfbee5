"""The measurements. Each returns its figures by name."""

import itertools
import os
import pathlib
import random
import statistics
import time
from collections.abc import Sequence

from lib import Failure
from lib.cgroups import memory_cgroup_of, reclaim

from .documents import BULK_LOGS, FIRST_MILLIS, Logs
from .shard import Shard, repeated

Figures = dict[str, float]

MB = 1 << 20
GB = 1 << 30
CLIENTS = 2
# Beside a force merge: bulks of this many documents, each with a refresh, and searches.
STEADY_LOGS = 200
WRITE_SECONDS = 0.2
SEARCH_SECONDS = 0.1
BEFORE_SECONDS = 20


def load(shard: Shard, logs: Logs, documents: int) -> Figures:
    shard.recreate("logs")
    with shard.measured() as cost:
        shard.load(logs.bulks(documents), CLIENTS)
        segments = shard.segments()
        shard.settle()
    after = shard.statistics()
    if after["docs"]["count"] != documents:
        raise Failure(f"{shard.server.name} has {after['docs']['count']:,} of {documents:,} documents")
    return {
        "load: documents a CPU second": documents / cost.cpu,
        "load: documents a second": documents / cost.wall,
        "load: MB of the index": after["store"]["size_in_bytes"] / MB,
        "load: MB read": cost.read / MB,
        "load: merges of a document": after["merges"]["total_docs"] / documents,
        "load: segments at the last bulk": segments,
        "load: most segments": cost.segments_max,
    }


def cold_searches(shard: Shard, documents: int) -> Figures:
    """Empties the page cache once, before all twelve."""
    tenth = {"range": {"@timestamp": {"gte": FIRST_MILLIS, "lt": FIRST_MILLIS + documents}}}
    errors = {"term": {"level": "error"}}
    hours = {"date_histogram": {"field": "@timestamp", "calendar_interval": "hour"}}
    queries = [
        {"term": {"trace_id": f"{random.Random(0).getrandbits(128):032x}"}},
        {"term": {"client_ip": "10.1.2.3"}},
        {"term": {"client_ip": "10.1.0.0/16"}},
        {"match": {"message": "river bank"}},
        {"match_phrase": {"message": "a kind of"}},
        {"bool": {"filter": [errors, tenth, {"term": {"service": "service-7"}}]}},
    ]
    aggregations = [hours, {"terms": {"field": "host"}}, {"percentiles": {"field": "duration_ms"}}]
    searches: list[object] = [{"query": query} for query in queries]
    searches += [{"size": 0, "query": tenth, "aggs": {"it": aggregation}} for aggregation in aggregations]
    searches += [{"query": errors, "sort": {"@timestamp": "desc"}}, {"sort": {"bytes": "desc"}}]
    searches += [{"size": 0, "query": errors, "aggs": {"it": {"terms": {"field": "service"}}}}]

    os.sync()
    reclaim(memory_cgroup_of(shard.server.pid))
    with shard.measured() as cost:
        for search in searches:
            shard.search(search)
    return {"cold: MB read by twelve searches": cost.read / MB}


def idle_merge(shard: Shard) -> Figures:
    before = shard.statistics()
    with shard.measured() as cost:
        shard.force_merge()
    return {"merge: CPU s for a million documents": cost.cpu / before["docs"]["count"] * 1e6}


def busy_merge(shard: Shard, logs: Logs, documents: int) -> Figures:
    """Writes and searches begin before the force merge, and keep their rates during it."""
    numbers = itertools.count(documents // BULK_LOGS)
    chance = random.Random(1)

    def write() -> None:
        shard.send(logs.bulk(next(numbers), STEADY_LOGS))

    def search() -> None:
        terms = [{"term": {"service": f"service-{chance.randrange(40)}"}}, {"term": {"host": f"host-{chance.randrange(500)}.eu-west.example.com"}}]
        shard.search({"query": {"bool": {"filter": terms}}})

    def refresh() -> None:
        shard.call("POST", "/_refresh")

    with repeated(write, WRITE_SECONDS) as writes, repeated(refresh, WRITE_SECONDS), repeated(search, SEARCH_SECONDS) as searches:
        time.sleep(BEFORE_SECONDS)
        writes_before, searches_before = len(writes), len(searches)
        with shard.measured() as cost:
            shard.force_merge()
    if len(writes) == writes_before or len(searches) == searches_before:
        raise Failure("the force merge has ended before the next write or search: load more documents")
    return {
        "busy: s of the force merge": cost.wall,
        "busy: most segments": cost.segments_max,
        "busy: ms of a search before": statistics.median(searches[searches_before // 2 : searches_before]) * 1e3,
        "busy: ms of a search meanwhile": statistics.median(searches[searches_before:]) * 1e3,
        "busy: bulks a second meanwhile": (len(writes) - writes_before) / cost.wall,
        "busy: ms of the longest bulk": max(writes[writes_before:]) * 1e3,
    }


def random_ids(shard: Shard, logs: Logs, documents: int) -> Figures:
    shard.recreate("logs")
    bulks = logs.bulks(documents, with_ids=True)
    last = documents // BULK_LOGS // 10
    shard.load(itertools.islice(bulks, documents // BULK_LOGS - last), CLIENTS)
    with shard.measured() as cost:
        shard.load(bulks, CLIENTS)
    shard.settle()
    return {
        "ids: MB of the index": shard.statistics()["store"]["size_in_bytes"] / MB,
        "ids: bytes read for an item of the last tenth": cost.read / last / BULK_LOGS,
        "ids: items a second in the last tenth": last * BULK_LOGS / cost.wall,
    }


def on_cores(shard: Shard, shape: str, bulks: Sequence[bytes]) -> Figures:
    """Binds the threads of the server to one processor, and then to two."""
    figures, allowed = {}, sorted(os.sched_getaffinity(shard.server.pid))
    for cores in (allowed[:1], allowed[:2]):
        for thread in pathlib.Path(f"/proc/{shard.server.pid}/task").iterdir():
            os.sched_setaffinity(int(thread.name), cores)
        shard.recreate(shape)
        with shard.measured() as cost:
            shard.load(bulks, 2 * CLIENTS)
        figures[f"cores: s for {shape} on {len(cores)}"] = cost.wall
    return figures

"""What the archive costs while nothing goes wrong: CPU time, latency, and objects."""

import argparse
import collections
import contextlib
import itertools
import json
import statistics
import time
from collections.abc import Iterator

from lib.archive import ARCHIVE, OBJECTS, Site, caught_up, kind_of
from lib.client import Connection
from lib.clusters import Cluster, awaited

from .documents import INDEX, bulks, create, send, sources
from .figure import Figure

# A node that uses less CPU time in a second has finished its merges.
QUIET_CPU_SECONDS = 0.05
QUIET_LIMIT_SECONDS = 600
# The nodes take turns with this many single writes.
TURN_WRITES = 100
# What "no slower" allows for the noise between two nodes.
NOISE_PERCENT = 5
NODES = 3


def wait_until_quiet(cluster: Cluster) -> None:
    def is_quiet() -> bool:
        before = cluster.cpu_seconds()
        time.sleep(1)
        return cluster.cpu_seconds() - before < QUIET_CPU_SECONDS

    awaited("the end of the merges", is_quiet, QUIET_LIMIT_SECONDS)


@contextlib.contextmanager
def node_with_index(site: Site, *, is_archived: bool) -> Iterator[Cluster]:
    """The repository may hold the archives of earlier nodes."""
    with site.cluster("archived" if is_archived else "plain") as cluster:
        create(cluster, 1, 0)
        if is_archived:
            site.start_archive(cluster, interval="1s")
        yield cluster


def percent_more(value: float, than: float) -> float:
    return 100 * value / than - 100


def cpu(site: Site, options: argparse.Namespace) -> Iterator[Figure]:
    """Merges, bases and the last flush count."""
    requests = list(bulks(itertools.islice(sources(options.corpus), options.bulk_documents)))
    seconds = collections.defaultdict[bool, list[float]](list)
    for turn in range(options.rounds):
        for is_archived in (False, True) if turn % 2 else (True, False):
            with node_with_index(site, is_archived=is_archived) as cluster:
                before = cluster.cpu_seconds()
                for bulk in requests:
                    send(cluster, bulk)
                if is_archived:
                    caught_up(cluster)
                cluster.call("POST", f"/{INDEX}/_flush")
                wait_until_quiet(cluster)
                seconds[is_archived].append(cluster.cpu_seconds() - before)
    plain, archived = statistics.median(seconds[False]), statistics.median(seconds[True])
    yield Figure(f"CPU seconds for {options.bulk_documents:,} documents without the archive, median", plain)
    yield Figure("  between the cheapest and the dearest round, %", percent_more(max(seconds[False]), min(seconds[False])))
    yield Figure("  more with the archive, %", percent_more(archived, plain), 10)


def encryption(site: Site, options: argparse.Namespace) -> Iterator[Figure]:
    """Two nodes take each request in turn, so that a change in the machine's speed hits both. Closing the index stores a base."""
    requests = list(bulks(itertools.islice(sources(options.corpus), options.bulk_documents)))
    seconds = []
    percents = []
    for _ in range(options.rounds):
        with site.cluster("plain") as plain, site.cluster("encrypted") as encrypted:
            clusters = [plain, encrypted]
            for cluster in clusters:
                create(cluster, 1, 0)
                site.start_archive(cluster, interval="1s", encrypt=cluster is encrypted)
            before = {cluster: cluster.cpu_seconds() for cluster in clusters}
            for bulk in requests:
                clusters.reverse()
                for cluster in clusters:
                    send(cluster, bulk)
            for cluster in clusters:
                cluster.call("POST", f"/{INDEX}/_flush")
            for cluster in clusters:
                store_base(cluster)
            seconds.append(plain.cpu_seconds() - before[plain])
            percents.append(percent_more(encrypted.cpu_seconds() - before[encrypted], seconds[-1]))
    yield Figure(f"CPU seconds for {options.bulk_documents:,} documents with a plain archive, median", statistics.median(seconds))
    yield Figure("  more with an encrypted one, median, %", statistics.median(percents), 3)
    yield Figure("  in the best round", min(percents))
    yield Figure("  in the worst round", max(percents))


def store_base(cluster: Cluster) -> None:
    wait_until_quiet(cluster)
    cluster.call("POST", f"/{INDEX}/_close")
    caught_up(cluster)
    awaited("a base", lambda: not cluster.call("GET", ARCHIVE)["bases"]["replay_operations"], pause=1)


def latency(site: Site, options: argparse.Namespace) -> Iterator[Figure]:
    millis: tuple[list[float], list[float]] = ([], [])
    with contextlib.ExitStack() as stack:
        clusters = [stack.enter_context(node_with_index(site, is_archived=is_archived)) for is_archived in (False, True)]
        connections = [stack.enter_context(contextlib.closing(Connection(cluster.nodes[0].url))) for cluster in clusters]
        for number, source in enumerate(itertools.islice(sources(options.corpus), 2 * options.writes)):
            side, document, began = number // TURN_WRITES % 2, json.loads(source), time.perf_counter()
            connections[side].call("POST", f"/{INDEX}/_doc", document, (201,))
            millis[side].append((time.perf_counter() - began) * 1000)
    (plain, plain_tail), (archived, archived_tail) = ((statistics.median(side), statistics.quantiles(side, n=100)[-1]) for side in millis)
    yield Figure("milliseconds of a single write without the archive, median", plain)
    yield Figure("  more with the archive, %", percent_more(archived, plain), NOISE_PERCENT)
    yield Figure("the 99th percentile without the archive", plain_tail)
    yield Figure("  with it", archived_tail)


def objects(site: Site, options: argparse.Namespace) -> Iterator[Figure]:
    """A window of N intervals may touch N + 1 of them."""

    @contextlib.contextmanager
    def counted() -> Iterator[collections.Counter[str]]:
        new = collections.Counter[str]()
        began, before = time.monotonic(), site.store.objects(OBJECTS)
        yield new
        new.update(kind_of(key) for key in site.store.objects(OBJECTS) if key not in before)
        windows.append(time.monotonic() - began)

    windows: list[float] = []
    names = [f"{INDEX}-{number}" for number in range(options.busy_shards)]
    bulk = "".join(f'{{"index":{{"_index":"{name}"}}}}\n{{"n":1}}\n' for name in names).encode()
    with site.cluster("busy", NODES) as cluster:
        for name in names:
            cluster.call("PUT", f"/{name}", {"settings": {"number_of_replicas": 0}})
        send(cluster, bulk)
        site.start_archive(cluster, interval="1s")
        with counted() as busy:
            end = time.monotonic() + options.seconds
            while time.monotonic() < end:
                send(cluster, bulk)
        intervals, marks = int(windows[0]) + 1, busy["mark"] + busy["full mark"]
        yield Figure(f"marks in {windows[0]:.0f} s, with {len(names)} busy shards on {NODES} nodes", marks, intervals)
        yield Figure("  other objects", busy.total() - marks, NODES * intervals)
        caught_up(cluster)
        with counted() as idle:
            time.sleep(options.idle)
        yield Figure(f"objects in {windows[1]:.0f} idle seconds", idle.total(), int(windows[1] / 60) + 1)

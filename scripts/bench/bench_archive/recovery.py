"""What is lost when every node is lost, and how long it takes to serve again."""

import argparse
import itertools
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor

from lib import Failure
from lib.archive import ARCHIVE, KEY, OBJECTS, Site, caught_up, kind_of, restore
from lib.client import PROBLEMS
from lib.clusters import Cluster

from .documents import INDEX, bulks, create, send, sources
from .figure import Figure

BULKS_A_SECOND = 10
# A bulk request updates a tenth as many documents as it has operations, and deletes as many. They are from this many requests earlier.
CHANGED_AFTER = 15
DISTINCT_SOURCES = 20_000
# Below this share of the rate, the figure is not the one that was asked for.
RATE_SHARE = 0.95
RESTORE_SECONDS = 1800
PAGE = 10_000

# The id of a document, and the number of the request that writes it, or None to delete it.
Operation = tuple[str, int | None]


def operations(number: int, size: int) -> list[Operation]:
    changed = size // 10 if number >= CHANGED_AFTER else 0
    earlier = [f"{number - CHANGED_AFTER}-{at}" for at in range(2 * changed)]
    new: list[Operation] = [(f"{number}-{at}", number) for at in range(size - 2 * changed)]
    return [*new, *((id, number) for id in earlier[:changed]), *((id, None) for id in earlier[changed:])]


def write_until_killed(cluster: Cluster, size: int, pool: list[str], acknowledged: list[float]) -> None:
    began, rest = time.monotonic(), itertools.cycle(pool)

    def lines(id: str, number: int | None) -> str:
        if number is None:
            return f'{{"delete":{{"_id":"{id}"}}}}\n'
        if id.startswith(f"{number}-"):
            return f'{{"index":{{"_id":"{id}"}}}}\n{{"request":{number},{next(rest)[1:]}\n'
        return f'{{"update":{{"_id":"{id}"}}}}\n{{"doc":{{"request":{number}}}}}\n'

    for number in itertools.count():
        bulk = "".join(itertools.starmap(lines, operations(number, size))).encode()
        time.sleep(max(0, began + number / BULKS_A_SECOND - time.monotonic()))
        send(cluster, bulk)
        acknowledged.append(time.monotonic())


def requests_of_documents(cluster: Cluster) -> dict[str, int]:
    found: dict[str, int] = {}
    page = cluster.call("POST", f"/{INDEX}/_search?scroll=5m", {"size": PAGE, "_source": ["request"], "sort": ["_doc"]})
    while hits := page["hits"]["hits"]:
        found |= {hit["_id"]: hit["_source"]["request"] for hit in hits}
        page = cluster.call("POST", "/_search/scroll", {"scroll": "5m", "scroll_id": page["_scroll_id"]})
    return found


def first_incomplete(found: dict[str, int], requests: int, size: int) -> int:
    """Returns the number of the first request that has an operation which the restored cluster lacks."""
    deleted = {id: number for number in range(requests + 1) for id, value in operations(number, size) if value is None}

    def lacks(number: int, id: str, value: int | None) -> bool:
        if value is None:
            return id in found
        # An absent document is no loss if the request that deletes it has also arrived.
        return found[id] < number if id in found else not (id in deleted and deleted[id] <= newest)

    newest = max(found.values(), default=-1)
    return next((number for number in range(requests) if any(lacks(number, *one) for one in operations(number, size))), requests)


def restore_latest(cluster: Cluster) -> float:
    """Returns the seconds that the plan has estimated."""
    if (outcome := restore(cluster, {"at": "latest", "key": KEY}, RESTORE_SECONDS)).error:
        raise Failure(outcome.reason)
    return float(outcome.plan["estimated_millis"]) / 1000


def loss(site: Site, options: argparse.Namespace) -> Iterator[Figure]:
    size, pool = options.rate // BULKS_A_SECOND, list(itertools.islice(sources(options.corpus), DISTINCT_SOURCES))
    acknowledged: list[float] = []
    with ThreadPoolExecutor(1) as writer, site.cluster("lost", 3) as cluster:
        create(cluster, 3, 1)
        site.start_archive(cluster, interval="1s")
        began, writing = time.monotonic(), writer.submit(write_until_killed, cluster, size, pool, acknowledged)
        time.sleep(options.seconds)
        if writing.done():
            writing.result()
        killed = time.monotonic()
        cluster.kill()
    if not isinstance(writing.exception(), PROBLEMS):
        writing.result()
    rate = len(acknowledged) * size / (killed - began)
    with site.empty(3) as cluster:
        restore_latest(cluster)
        first = first_incomplete(requests_of_documents(cluster), len(acknowledged), size)
    yield Figure("operations a second", rate)
    yield Figure("  short of the rate that was asked for, %", max(0, 100 - 100 * rate / options.rate), round(100 - 100 * RATE_SHARE))
    yield Figure("seconds of acknowledged writes that are missing", max(0, killed - min(acknowledged[first:], default=killed)), 3)


def serve(site: Site, options: argparse.Namespace) -> Iterator[Figure]:
    documents = source_bytes = 0

    def counted() -> Iterator[str]:
        nonlocal documents, source_bytes
        for source in itertools.islice(sources(options.corpus), options.documents):
            documents, source_bytes = documents + 1, source_bytes + len(source.encode())
            yield source

    with site.cluster("lost") as cluster:
        create(cluster, options.shards, 0)
        site.start_archive(cluster, interval="1s")
        for bulk in bulks(counted()):
            send(cluster, bulk)
        caught_up(cluster)
        replayed = cluster.call("GET", ARCHIVE)["bases"]["replay_operations"]
    sizes = [(kind_of(key), size) for key, (size, _) in site.store.objects(OBJECTS).items()]
    log, bases = (sum(size for kind, size in sizes if (kind in ("base", "file")) == is_base) for is_base in (False, True))
    yield Figure("bytes of packs and marks, as a share of the sources", log / source_bytes, 0.2)
    yield Figure("bytes of bases, as a share of the sources", bases / source_bytes)
    began = time.monotonic()
    with site.empty() as cluster:
        estimate = restore_latest(cluster)
        count, took = cluster.call("GET", f"/{INDEX}/_count")["count"], time.monotonic() - began
    if count != documents:
        raise Failure(f"the restored cluster has {count} documents, not {documents}")
    yield Figure(f"seconds from the start of an empty node until it serves {documents:,} documents", took, 90)
    yield Figure("  as the plan has estimated", estimate)
    yield Figure("  operations replayed", replayed)

"""What switchovers add to the repository, and whether every second across them restores."""

import argparse
import base64
import bisect
import random
import time
from collections.abc import Iterator

from lib import Failure
from lib.archive import (
    KEY,
    OBJECTS,
    OF_REPOSITORY,
    Site,
    caught_up,
    now_millis,
    require_restored,
)
from lib.client import Refused
from lib.clusters import Cluster, awaited
from lib.pair import Pair
from lib.repeated import Repeated

from .cost import percent_more
from .figure import Figure

# The archive has one half of the data as bases, and the other as operations.
BASED = "based"
LOGGED = "logged"
# A tiny index that changes all the time, and so shows which time was restored.
CLOCK = "clock"
TICK_SECONDS = 0.25
SLACK_MILLIS = 3000
DOCUMENTS_PER_MEGABYTE = 4
BULK_DOCUMENTS = 16
COMPARED_EVERY = 16
TIMEOUT_SECONDS = 600


def payload(index: str, number: int) -> str:
    return base64.b64encode(random.Random(f"{index} {number}").randbytes((3 << 18) // DOCUMENTS_PER_MEGABYTE)).decode()


def load(cluster: Cluster, index: str, final_name: str, documents: int) -> None:
    """The sources are random and not indexed, so they cost little CPU time and hardly compress."""
    cluster.call("PUT", f"/{index}", {"settings": {"number_of_shards": 2, "number_of_replicas": 0}, "mappings": {"dynamic": False}})
    for first in range(0, documents, BULK_DOCUMENTS):
        numbers = range(first, min(first + BULK_DOCUMENTS, documents))
        bulk = "".join(f'{{"index":{{"_id":"{number}"}}}}\n{{"payload":"{payload(final_name, number)}"}}\n' for number in numbers)
        if (answer := cluster.call("POST", f"/{index}/_bulk", bulk.encode()))["errors"]:
            raise Failure(f"a bulk request has failed: {str(answer)[:500]}")


def require_data(cluster: Cluster, documents: int) -> None:
    for index in (BASED, LOGGED):
        if (count := cluster.call("GET", f"/{index}/_count")["count"]) != documents:
            raise Failure(f"{index} is restored with {count} documents, not {documents}")
        for number in range(0, documents, COMPARED_EVERY):
            if cluster.call("GET", f"/{index}/_source/{number}") != {"payload": payload(index, number)}:
                raise Failure(f"document {number} of {index} is restored with another source")


class Clock:
    def __init__(self, pair: Pair) -> None:
        self.pair = pair
        self.sent: list[float] = []
        self.acknowledged: list[float] = []

    def tick(self) -> None:
        self.sent.append(now_millis())
        awaited("a write", lambda: self.pair.leader.call("PUT", f"/{CLOCK}/_doc/{len(self.sent)}", {}))
        self.acknowledged.append(now_millis())

    def require_time(self, cluster: Cluster, at: int) -> None:
        count = cluster.call("GET", f"/{CLOCK}/_count")["count"]
        fewest = bisect.bisect(self.acknowledged, at - SLACK_MILLIS)
        most = bisect.bisect(self.sent, at + 1)
        if not fewest <= count <= most:
            raise Failure(f"the restore to {at} has {count} writes, not {fewest} to {most}")


def count_refused(site: Site, clock: Clock, times: range) -> int:
    """For each time, plans the whole cluster, which checks every object, and restores the clock."""
    refused = 0
    with site.empty() as cluster:
        for at in times:
            try:
                plan = cluster.call("POST", f"{OF_REPOSITORY}/_restore?dry_run=true", {"at": at, "key": KEY})["plan"]
            except Refused as refusal:
                print(f"  second {times.index(at)}: {refusal}", flush=True)
                refused += 1
                continue
            if not {BASED, LOGGED} <= {index["name"] for index in plan["indices"]}:
                raise Failure(f"the plan for {at} lacks an index: {plan}")
            require_restored(cluster, {"at": at, "indices": [CLOCK]})
            clock.require_time(cluster, at)
            cluster.call("DELETE", f"/{CLOCK}")
    return refused


def stored_bytes(site: Site) -> int:
    return sum(size for size, _ in site.store.objects(OBJECTS).values())


def switchovers(site: Site, options: argparse.Namespace) -> Iterator[Figure]:
    site.secured = True
    documents = options.megabytes * DOCUMENTS_PER_MEGABYTE // 2
    with site.cluster("east") as east, site.cluster("west") as west, site.cluster("witness") as witness:
        pair = Pair(east, west, witness, TIMEOUT_SECONDS)
        clock = Clock(pair)
        clock.tick()
        load(east, "source", BASED, documents)
        east.call("PUT", "/source/_block/write")
        east.call("POST", f"/source/_clone/{BASED}", {"settings": {"index.blocks.write": False}})
        east.settle()
        east.call("DELETE", "/source")
        site.start_archive(east, interval="1s", check_every="-1", encrypt=True)
        load(east, LOGGED, LOGGED, documents)
        caught_up(east)
        pair.protect()
        caught_up(east)
        before = stored_bytes(site)
        began = int(now_millis())
        with Repeated(clock.tick, TICK_SECONDS):
            for _ in range(options.switchovers):
                pair.await_standby()
                pair.switch_over()
                caught_up(pair.leader)
                # Time for a new leader to begin bases that it should not need.
                time.sleep(1)
        times = range(began, int(now_millis()), 1000)
        awaited("the last bases", lambda: not caught_up(pair.leader)["bases"]["running"], TIMEOUT_SECONDS)
    yield Figure(f"megabytes in the repository, for {options.megabytes:,} of sources", before / 2**20)
    yield Figure(f"  more after {options.switchovers} switchovers, %", percent_more(stored_bytes(site), before), 1)
    yield Figure(f"seconds that cannot be restored, of {len(times)}", count_refused(site, clock, times), 0)
    with site.empty() as cluster:
        require_restored(cluster, {"at": "latest"}, TIMEOUT_SECONDS)
        require_data(cluster, documents)
        clock.require_time(cluster, int(now_millis()) + SLACK_MILLIS)

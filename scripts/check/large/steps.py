"""The steps of one size, and what each costs."""

import contextlib
import dataclasses
import functools
import pathlib
import re
import resource
import time
from collections.abc import Iterator

from bench_archive.documents import INDEX, create
from lib import Failure
from lib.client import Connection
from lib.clusters import LIMIT_SECONDS, Cluster
from lib.pair import Pair
from lib.repeated import Repeated

from .data import Data
from .searches import search

WRITE_PAUSE_SECONDS = 0.2
READS = 2000
PROBLEMS_SHOWN = 10
REPLAY = "restart after a crash"
MERGES = "merges after"


@dataclasses.dataclass
class Cost:
    """In seconds. The CPU time is that of all nodes."""

    cpu: float
    wall: float


class Steps:
    def __init__(self, east: Cluster, west: Cluster, witness: Cluster, documents: int) -> None:
        self.pair = Pair(east, west, witness, LIMIT_SECONDS + documents / 10_000)
        self.clusters, self.documents = (east, west, witness), documents
        self.costs: dict[str, Cost] = {}
        self.problems: list[str] = []

    def cpu_seconds(self) -> float:
        ended = resource.getrusage(resource.RUSAGE_CHILDREN)
        return ended.ru_utime + ended.ru_stime + sum(cluster.cpu_seconds() for cluster in self.clusters)

    @contextlib.contextmanager
    def step(self, name: str, remark: str = "") -> Iterator[None]:
        cpu, began = self.cpu_seconds(), time.monotonic()
        try:
            yield
        finally:
            # A death is the better reason for a request that has failed.
            for node in (node for cluster in self.clusters for node in cluster.serving):
                if node.running and (code := node.running.poll()) is not None:
                    raise Failure(f"{node.data.name} has died in the step '{name}', with {code}:\n{node.last_output()}")
        cost = self.costs[name] = Cost(self.cpu_seconds() - cpu, time.monotonic() - began)
        peak = max(peak_megabytes(node.pid) for cluster in self.clusters for node in cluster.serving)
        print(f"  {name + remark:<34}{cost.cpu:9.2f} s of CPU {cost.wall:9.2f} s   most resident so far: {peak} MB", flush=True)

    def await_merges(self, data: Data, after: str) -> None:
        """A step of its own, so that the merges that one step has left count for no later one. Nothing else may write meanwhile."""
        with self.step(f"{MERGES} {after}"):
            # Merges that a delta resync has abandoned start again with the refresh of a write.
            data.write(self.pair.leader)
            for cluster in (self.pair.east, self.pair.west):
                if cluster.serving:
                    data.verify(cluster)
                    data.await_merges(cluster)

    def run(self, shards: int, memory: int, *, must_exceed_memory: bool) -> None:
        pair, data, east, west = self.pair, Data(), self.pair.east, self.pair.west
        for cluster in self.clusters:
            require_limit(cluster, memory)
        create(east, shards, replicas=0)
        with self.step("load"):
            data.load(east, self.documents)
        with self.step(REPLAY):
            east.kill()
            east.start()
            data.verify(east)
            # The merges since the last flush are made again.
            data.await_merges(east)
        # Otherwise the next steps would cost whatever the translog happens to hold.
        east.call("POST", f"/{INDEX}/_flush")
        stored = east.call("GET", f"/{INDEX}/_stats/store")["_all"]["total"]["store"]["size_in_bytes"]
        print(f"  the index has {stored >> 20:,} MB, {stored / memory:.2f} times the memory of a node", flush=True)
        if must_exceed_memory and stored <= memory:
            raise Failure("the index fits into memory; raise --documents, lower --memory-mb, or add --small to only try the steps")
        with self.step("bootstrap under writes"), Repeated(lambda: data.write(east), WRITE_PAUSE_SECONDS):
            data.await_write()
            pair.protect()
            pair.await_standby()
        self.await_merges(data, "the bootstrap")
        with self.step("search both clusters"):
            self.problems = search(east, self.documents) + search(west, self.documents)
        # The load has taken too long to give up the other steps.
        for problem in self.problems[:PROBLEMS_SHOWN]:
            print(f"FAILS {problem}", flush=True)
        writes = functools.partial(Repeated, lambda: data.try_to_write(pair.leader), WRITE_PAUSE_SECONDS)
        with self.step("fail over"), writes():
            east.kill()
            pair.await_takeover()
            data.await_write()
        self.await_merges(data, "the failover")
        with self.step("rejoin under writes"), writes():
            data.await_write()
            east.start()
            pair.await_standby()
        self.await_merges(data, "the rejoin")
        with self.step("fail back under writes"), writes():
            data.await_write()
            pair.switch_over()
            data.await_write()
            pair.await_standby()
        self.await_merges(data, "the failback")
        with self.step("restart both clusters"):
            for cluster in (west, east):
                cluster.nodes[0].stop()
                cluster.serving = []
            for cluster in (east, west):
                cluster.start()
            pair.await_standby()
        got, fetched = data.scattered(READS)
        with self.step("gets", f" of {len(got):,} blocks"):
            data.get(pair.leader, got)
        with self.step("fetches", f" of {len(fetched):,} blocks"):
            data.fetch(pair.leader, fetched)
        with self.step("write and count"):
            data.write(pair.leader)
            data.verify(east)
            data.verify(west)


def peak_megabytes(pid: int) -> int:
    status = pathlib.Path(f"/proc/{pid}/status").read_text()
    return int(status.partition("VmHWM:")[2].split()[0]) >> 10


def require_limit(cluster: Cluster, memory: int) -> None:
    """Fails unless the node itself says that it is capped."""
    with contextlib.closing(Connection(cluster.nodes[0].url, LIMIT_SECONDS, user=cluster.user)) as connection:
        metrics = connection.raw("GET", "/_prometheus/metrics")[1].decode()
    limits = re.findall(r"^tandem_node_memory_limit_bytes\S* (\S+)", metrics, re.MULTILINE)
    if [float(limit) for limit in limits] != [memory]:
        raise Failure(f"{cluster.name} says that it may use {limits} bytes, not {memory}")

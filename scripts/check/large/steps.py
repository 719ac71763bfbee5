"""The steps of one size."""

import contextlib
import itertools
import pathlib
import re
import shutil
from collections.abc import Callable
from typing import Any

from bench_archive.documents import INDEX, create
from lib import Failure
from lib.archive import ARCHIVE, KEY, REPOSITORY, require_restored
from lib.client import Connection
from lib.clusters import LIMIT_SECONDS, Cluster, awaited
from lib.disks import Disk
from lib.pair import GROUP, PAUSE_SECONDS, Pair
from lib.repeated import Repeated

from .data import Data
from .meter import MB, Meter
from .searches import lookups, search

WRITE_PAUSE_SECONDS = 0.2
READS = 2000
PROBLEMS_SHOWN = 10
# The index must be this many times as large as the memory of a node.
TIMES_THE_MEMORY = 4
SLOW_DISK = 10 * MB
# The backlog of a standby that was away is this part of the documents.
BACKLOG_SHARE = 20
# Opening a shard reads the newest files of its translog, up to this size.
REREAD_BYTES_MAX = 64 * MB
REPOSITORIES = "repositories"

REPLAY = "restart after a crash"
MERGES = "merges after"
BOOTSTRAP = "bootstrap under writes"
REJOIN = "rejoin under writes"
SWITCHOVER = "switchover at 10 MB/s"
FIRST, LATER = "first", "later"
BACKLOG, CATCH_UP = "write a backlog", "catch up after a restart"
SNAPSHOT, SECOND_SNAPSHOT = "snapshot", "snapshot without a change"
BASE, RESTORE = "base of the archive", "restore from the archive"
VERIFY = "verify"


class Steps:
    def __init__(self, disk: Disk, regions: tuple[Cluster, Cluster, Cluster], spare: Cluster, documents: int) -> None:
        """`regions` are east, west and the witness, which run. `spare` does not, and is for the restore."""
        self.pair = Pair(*regions, LIMIT_SECONDS + documents / 10_000)
        self.spare, self.documents = spare, documents
        self.meter, self.data = Meter(disk, [*regions, spare]), Data()
        self.problems: list[str] = []
        # The bytes of the index after the load, of the writes that the old leader missed, and of the backlog.
        self.stored = self.missed = self.backlog = 0
        # For the steps that start a node: the bytes of its translogs that opening may read.
        self.reread: dict[str, int] = {}

    def run(self, shards: int, memory: int, *, must_exceed_memory: bool) -> None:
        for cluster in (self.pair.east, self.pair.west, self.pair.witness):
            require_limit(cluster, memory)
        self.load(shards)
        print(f"  the index has {self.stored // MB:,} MB, {self.stored / memory:.2f} times the memory of a node", flush=True)
        if must_exceed_memory and self.stored < TIMES_THE_MEMORY * memory:
            raise Failure(f"that is not {TIMES_THE_MEMORY} times; raise --documents, lower --memory-mb, or add --small to try the steps")
        self.protect()
        self.change_leaders()
        self.read_after_a_restart()
        self.catch_up()
        self.take_snapshots()
        self.archive_and_restore()
        self.verify()

    def writes(self) -> Repeated:
        return Repeated(lambda: self.data.try_to_write(self.pair.leader), WRITE_PAUSE_SECONDS)

    def await_merges(self, after: str) -> None:
        """A step of its own, so that the merges that one step has left count for no later one. Nothing else may write meanwhile."""
        with self.meter.step(f"{MERGES} {after}"):
            # Merges that a delta resync has abandoned start again with the refresh of a write.
            self.data.write(self.pair.leader)
            for cluster in (self.pair.east, self.pair.west):
                if cluster.serving:
                    self.data.verify(cluster)
                    self.data.await_merges(cluster)
                    # Otherwise the next step would cost whatever the translog happens to hold.
                    cluster.call("POST", f"/{INDEX}/_flush")

    def load(self, shards: int) -> None:
        east = self.pair.east
        create(east, shards, replicas=0)
        with self.meter.step("load"):
            self.data.load(east, self.documents)
        with self.meter.step(REPLAY):
            east.kill()
            east.start()
            self.data.verify(east)
            # The merges since the last flush are made again.
            self.data.await_merges(east)
        east.call("POST", f"/{INDEX}/_flush")
        self.stored = east.call("GET", f"/{INDEX}/_stats/store")["_all"]["total"]["store"]["size_in_bytes"]

    def protect(self) -> None:
        pair = self.pair
        with self.meter.cold_step(BOOTSTRAP), Repeated(lambda: self.data.write(pair.east), WRITE_PAUSE_SECONDS):
            self.data.await_write()
            pair.protect()
            pair.await_standby()
        self.await_merges("the bootstrap")
        with self.meter.cold_step("search both clusters"):
            self.problems = search(pair.east, self.documents) + search(pair.west, self.documents)
        # The load has taken too long to give up the other steps.
        for problem in self.problems[:PROBLEMS_SHOWN]:
            print(f"FAILS {problem}", flush=True)

    def change_leaders(self) -> None:
        pair, data, sent_before = self.pair, self.data, self.data.sent_bytes
        with self.meter.cold_step("fail over"), self.writes():
            pair.east.kill()
            pair.await_takeover()
            data.await_write()
        self.await_merges("the failover")

        self.reread[REJOIN] = recent_translog_bytes(pair.east)
        with self.meter.cold_step(REJOIN), self.writes():
            data.await_write()
            pair.east.start()
            pair.await_standby()
        self.missed = data.sent_bytes - sent_before
        self.await_merges("the rejoin")

        with self.meter.cold_step("fail back under writes"), self.writes():
            data.await_write()
            pair.switch_over()
            data.await_write()
            pair.await_standby()
        self.await_merges("the failback")

        disk = self.meter.disk
        with disk.slowed(pair.east.nodes[0], SLOW_DISK), disk.slowed(pair.west.nodes[0], SLOW_DISK), self.meter.cold_step(SWITCHOVER):
            pair.switch_over()
            pair.await_standby()

    def read_after_a_restart(self) -> None:
        """After a restart no block is verified yet. A later request finds the page cache as empty, and asks for something else."""
        pair, data = self.pair, self.data
        with self.meter.cold_step("restart both clusters"):
            for cluster in (pair.standby, pair.leader):
                stop(cluster)
            for cluster in (pair.leader, pair.standby):
                cluster.start()
            pair.await_standby()

        def write(key: str) -> None:
            data.overwrite(pair.leader, key)
            data.verify_overwritten(pair.standby, key)

        keys = data.scattered(1)
        requests: dict[str, tuple[Callable[[str], object], tuple[str, str]]] = {
            "write by id": (write, (keys[0][0], keys[1][0])),
            **lookups(pair.leader, (data.first_source, data.last_source)),
        }
        for name, (request, values) in requests.items():
            for turn, value in zip((FIRST, LATER), values, strict=True):
                with self.meter.cold_step(f"{turn} {name}"):
                    request(value)

        got, fetched = data.scattered(READS)
        with self.meter.cold_step("gets"):
            data.get(pair.leader, got)
        with self.meter.cold_step("fetches"):
            data.fetch(pair.leader, fetched)

    def catch_up(self) -> None:
        """The leader's restart makes it forget where in its translog the operations are."""
        leader, standby, sent_before = self.pair.leader, self.pair.standby, self.data.sent_bytes
        stop(standby)
        with self.writes():
            self.data.await_write()
        with self.meter.step(BACKLOG):
            self.data.load(leader, self.documents // BACKLOG_SHARE)
        self.backlog = self.data.sent_bytes - sent_before
        stop(leader)
        leader.start()
        self.reread[CATCH_UP] = recent_translog_bytes(standby)
        with self.meter.cold_step(CATCH_UP):
            standby.start()
            self.pair.await_standby()
            self.data.verify(standby)
        self.await_merges("catching up")

    def take_snapshots(self) -> None:
        leader = self.pair.leader
        folder = self.register(leader, "snapshots", readonly=False)
        for step, name in ((SNAPSHOT, "first"), (SECOND_SNAPSHOT, "second")):
            path = f"/_snapshot/snapshots/{name}"
            with self.meter.cold_step(step):
                leader.call("PUT", path, {"indices": INDEX, "include_global_state": False})
                state = self.await_end(leader, path, lambda found: found["snapshots"][0]["state"].replace("IN_PROGRESS", ""))
            if state != "SUCCESS":
                raise Failure(f"the {name} snapshot has ended as {state}")
        leader.call("DELETE", "/_snapshot/snapshots")
        shutil.rmtree(folder)

    def archive_and_restore(self) -> None:
        leader = self.pair.leader
        folder = self.register(leader, REPOSITORY, readonly=False)
        with self.meter.cold_step(BASE):
            leader.call("PUT", ARCHIVE, {"repository": REPOSITORY, "key": KEY, "check_every": "-1"})
            self.await_end(leader, ARCHIVE, lambda status: status["state"] == "running" and "restorable_to_millis" in status)

        with self.spare as spare:
            self.register(spare, REPOSITORY, readonly=True)
            with self.meter.cold_step(RESTORE):
                require_restored(spare, {"indices": INDEX, "at": "latest"}, self.pair.limit)
            self.data.verify(spare)
            self.data.get(spare, self.data.scattered(READS)[0])
        leader.call("DELETE", ARCHIVE)
        shutil.rmtree(folder)

    def verify(self) -> None:
        standby = self.pair.standby
        self.data.write(self.pair.leader)
        for cluster in (self.pair.leader, standby):
            self.data.verify(cluster)
        with self.meter.cold_step(VERIFY):
            task = standby.call("GET", f"{GROUP}/_verify?wait_for_completion=false")["task"]
            ended = self.await_end(standby, f"/_tasks/{task}", lambda found: found["completed"] and found)
        if not ended.get("response", {}).get("equal"):
            raise Failure(f"the regions do not verify as equal: {ended}")

    def register(self, cluster: Cluster, name: str, *, readonly: bool) -> pathlib.Path:
        cluster.call("PUT", f"/_snapshot/{name}", {"type": "fs", "settings": {"location": name, "readonly": readonly}})
        return self.meter.disk.folder / REPOSITORIES / name

    def await_end(self, cluster: Cluster, path: str, result: Callable[[Any], Any]) -> Any:
        return awaited(f"the end of {path}", lambda: result(cluster.call("GET", path)), self.pair.limit, PAUSE_SECONDS)


def stop(cluster: Cluster) -> None:
    cluster.nodes[0].stop()
    cluster.serving = []


def recent_translog_bytes(stopped: Cluster) -> int:
    total = 0
    for folder in stopped.nodes[0].data.glob("indices/*/*/translog"):
        newest_first = sorted(folder.glob("*.tlog"), key=lambda file: int(file.stem.removeprefix("translog-")), reverse=True)
        sums = itertools.accumulate(file.stat().st_size for file in newest_first)
        total += max((size for size in sums if size <= REREAD_BYTES_MAX), default=REREAD_BYTES_MAX)
    return total


def require_limit(cluster: Cluster, memory: int) -> None:
    """Fails unless the node itself says that it is capped."""
    with contextlib.closing(Connection(cluster.nodes[0].url, LIMIT_SECONDS, user=cluster.user)) as connection:
        metrics = connection.raw("GET", "/_prometheus/metrics")[1].decode()
    limits = re.findall(r"^tandem_node_memory_limit_bytes\S* (\S+)", metrics, re.MULTILINE)
    if [float(limit) for limit in limits] != [memory]:
        raise Failure(f"{cluster.name} says that it may use {limits} bytes, not {memory}")

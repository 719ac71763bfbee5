"""Follows an index: the figures, and the rounds of faults."""

import concurrent.futures
import contextlib
import dataclasses
import itertools
import random
import shlex
import statistics
import subprocess
import threading
import time
from collections.abc import Callable, Sequence

from lib import Failure
from lib.client import call
from lib.processes import Node

from .documents import MAPPINGS, Writer, bulk_path, require_equal, source, wait_for
from .link import Link

INDEX = "rest-leader-check"
REPLICATION = f"/_plugins/_replication/{INDEX}"
IDLE_INDICES = 10
IDLE_SECONDS = 20
FAULT_SECONDS = 3
PROBES_AT_ONCE = 8
# A probe that began when the last one ended would always meet the same moment between two sweeps.
PROBE_PAUSE_SECONDS_MAX = 5


@dataclasses.dataclass
class Pair:
    """The nodes of the leader, a link to each, and the follower."""

    leaders: Sequence[str]
    links: Sequence[Link]
    follower: Node

    def has_caught_up(self) -> bool:
        """Compares with the leader's own `max_seq_no`, since the follower may not have seen the last one yet."""
        status = call(self.follower.url, "GET", f"{REPLICATION}/_status")
        if status["status"] == "PAUSED":
            raise SystemExit(f"the follower has paused itself: {status}")
        shards = call(self.leaders[0], "GET", f"/{INDEX}/_stats/docs?level=shards")["indices"][INDEX]["shards"].values()
        newest = sum(copy["seq_no"]["max_seq_no"] for copies in shards for copy in copies if copy["routing"]["primary"])
        return bool(status.get("syncing_details", {}).get("follower_checkpoint") == newest)

    def leader_cpu_seconds(self) -> float:
        nodes = call(self.leaders[0], "GET", "/_nodes/stats/process")["nodes"].values()
        return float(sum(node["process"]["cpu"]["total_in_millis"] for node in nodes) / 1000)

    def start(self, index: str) -> None:
        call(self.follower.url, "PUT", f"/_plugins/_replication/{index}/_start", {"leader_alias": "old", "leader_index": index})


def time_first_copy(pair: Pair) -> None:
    """Each way is taken twice, since the first warms the leader. The last copy goes on following."""
    url = pair.follower.url
    for _ in range(2):
        call(url, "POST", f"{REPLICATION}/_stop", {}, fine=(200, 400, 404))
        call(url, "DELETE", f"/{INDEX}?ignore_unavailable=true")
        call(url, "PUT", f"/{INDEX}", {"settings": {"number_of_shards": 3, "number_of_replicas": 0}, "mappings": MAPPINGS})
        print("copy: _reindex from remote", flush=True)
        began = time.monotonic()
        remote = {"remote": {"host": pair.links[0].url}, "index": INDEX}
        call(url, "POST", "/_reindex?refresh", {"source": remote, "dest": {"index": INDEX}})
        reindexed = time.monotonic() - began
        call(url, "DELETE", f"/{INDEX}")
        print("copy: following", flush=True)
        began = time.monotonic()
        pair.start(INDEX)
        wait_for("the first copy", pair.has_caught_up, 3600, 0.25)
        print(f"first copy {time.monotonic() - began:.1f} s, _reindex from remote {reindexed:.1f} s", flush=True)


def count_idle_requests(pair: Pair) -> None:
    names = [f"{INDEX}-idle-{number}" for number in range(IDLE_INDICES)]
    for name in names:
        call(pair.leaders[0], "PUT", f"/{name}", {"settings": {"number_of_replicas": 0}})
        pair.start(name)
    time.sleep(5)
    before = sum(link.requests for link in pair.links)
    time.sleep(IDLE_SECONDS)
    print(f"idle, {IDLE_INDICES + 1} indices: {(sum(link.requests for link in pair.links) - before) / IDLE_SECONDS:.2f} requests a second")
    for name in names:
        call(pair.follower.url, "POST", f"/_plugins/_replication/{name}/_stop", {})
        for url in (pair.follower.url, pair.leaders[0]):
            call(url, "DELETE", f"/{name}")


def probe(pair: Pair, name: str, until: float, is_over: threading.Event) -> list[tuple[float, float]]:
    """Writes and deletes documents of its own, and returns how long the follower took for each write and its delete."""
    lags: list[tuple[float, float]] = []
    chance = random.Random(name)
    while time.monotonic() < until and not is_over.wait(chance.uniform(0, PROBE_PAUSE_SECONDS_MAX)):
        path = f"/{INDEX}/_doc/{name}-{len(lags)}"

        def is_found(path: str = path) -> bool:
            return bool(call(pair.follower.url, "GET", path, fine=(200, 404))["found"])

        body = f'{{"index":{{"_id":"{name}-{len(lags)}"}}}}\n{source(0)}\n'
        call(pair.leaders[0], "POST", bulk_path(pair.leaders[0], INDEX), body.encode())
        written = wait_for("a write", lambda: is_over.is_set() or is_found())
        call(pair.leaders[0], "DELETE", path)
        lags.append((written, wait_for("a delete", lambda: is_over.is_set() or not is_found())))
    return lags


def measure_lag(pair: Pair, writer: Writer, seconds: float) -> None:
    """Alternates between following and a pause. A search in each second keeps the leader refreshing in both, as one with readers does."""

    def cost() -> int:
        began, cpu, sent = time.monotonic(), pair.leader_cpu_seconds(), writer.sent
        while time.monotonic() < began + seconds:
            call(pair.leaders[0], "GET", f"/{INDEX}/_search?size=0&q=note:absent&request_cache=false")
            time.sleep(1)
        return round((pair.leader_cpu_seconds() - cpu) / (writer.sent - sent) * 1e6)

    lags, followed, paused = [], [], []
    is_over = threading.Event()
    with writer.writing(), concurrent.futures.ThreadPoolExecutor(PROBES_AT_ONCE) as pool, contextlib.ExitStack() as stack:
        # The pool waits for its probes, also after a signal or a failure.
        stack.callback(is_over.set)
        print(f"lag: warming up for {seconds:g} s", flush=True)
        cost()
        for turn in range(3):
            until = time.monotonic() + seconds
            probes = [pool.submit(probe, pair, f"probe-{turn}-{number}", until, is_over) for number in range(PROBES_AT_ONCE)]
            followed.append(cost())
            lags += [lag for each in probes for lag in each.result()]
            call(pair.follower.url, "POST", f"{REPLICATION}/_pause", {})
            paused.append(cost())
            call(pair.follower.url, "POST", f"{REPLICATION}/_resume", {})
            probe(pair, f"resumed-{turn}", time.monotonic() + 1, is_over)
            print(f"lag: turn {turn + 1} of 3, leader CPU µs followed {followed[-1]}, paused {paused[-1]}", flush=True)
    for kind, each in zip(("writes", "deletes"), zip(*lags, strict=True), strict=True):
        print(f"lag of {kind}: median {statistics.median(each):.1f} s, at most {max(each):.1f} s, of {len(each)}")
    print(f"leader CPU µs for an operation: followed {followed}, paused {paused}", flush=True)


def kill_primary(pair: Pair, restart: str, shard: int) -> None:
    copies = call(pair.leaders[0], "GET", f"/_cat/shards/{INDEX}?format=json")
    name = next(copy["node"] for copy in copies if copy["prirep"] == "p" and int(copy["shard"]) == shard)
    number = [call(url, "GET", "/")["name"] for url in pair.leaders].index(name)
    subprocess.run(shlex.split(restart.replace("{node}", str(number))), check=True, stdout=subprocess.DEVNULL)


def kill_follower(pair: Pair) -> None:
    pair.follower.kill()
    time.sleep(FAULT_SECONDS)
    pair.follower.start_and_wait()


def cut_links(pair: Pair) -> None:
    for is_cut in (True, False):
        for link in pair.links:
            link.is_cut = is_cut
        time.sleep(FAULT_SECONDS)


def run_faults(pair: Pair, writer: Writer, rounds: int, restart: str | None) -> None:
    if not restart:
        raise Failure("the faults need --restart")
    shards = itertools.cycle(range(3))
    faults: dict[str, Callable[[], None]] = {
        "a primary is killed": lambda: kill_primary(pair, restart, next(shards)),
        "the follower is killed": lambda: kill_follower(pair),
        "the link is cut": lambda: cut_links(pair),
    }
    for number, (name, fault) in zip(range(rounds), itertools.cycle(faults.items()), strict=False):
        with writer.writing():
            time.sleep(FAULT_SECONDS)
            fault()
            time.sleep(FAULT_SECONDS)
        wait_for("a green leader", lambda: call(pair.leaders[0], "GET", f"/_cluster/health/{INDEX}")["status"] == "green", pause=0.5)
        took = wait_for("the follower", pair.has_caught_up, pause=0.5)
        count = require_equal(pair.leaders[0], pair.follower.url, INDEX)
        print(f"round {number + 1}, {name}: {count} equal documents after {took:.1f} s", flush=True)

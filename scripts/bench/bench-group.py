#!/usr/bin/env python3
"""Measures a synchronous group of many indices with automatic failover: two clusters and a witness, of one node each.

    scripts/bench/bench-group.py target/release/tandem 1000

East leads at first, and west follows. East is killed and comes back, and then takes the lead again by a planned switch. Each step is timed
until its end is seen through the REST API, and every index is written to after each change of the lead.
"""

import argparse
import contextlib
import json
import pathlib
import signal
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from bench import Node
from lib import Failure
from lib.client import NDJSON, Connection, call

GROUP = "/_plugins/_replication/_group/many"
CLIENTS = 8
DOCUMENTS = 3
POLL_SECONDS = 0.25
SAMPLE_SECONDS = 0.005


def request(node: Any, method: str, path: str, body: object = None, fine: tuple[int, ...] = (200,)) -> Any:
    return call(node.url, method, path, body, fine)


def report(what: str, figure: str) -> None:
    print(f"{what:<60}{figure:>28}", flush=True)


class Threads:
    """Samples the threads of the nodes, and keeps the highest number of each."""

    def __init__(self, nodes: list[Any]) -> None:
        self.nodes = nodes
        self.most = [0] * len(nodes)
        threading.Thread(target=self.sample, daemon=True).start()

    def sample(self) -> None:
        while True:
            for number, node in enumerate(self.nodes):
                # A node may be down.
                with contextlib.suppress(OSError):
                    status = pathlib.Path(f"/proc/{node.pid}/status").read_text()
                    self.most[number] = max(self.most[number], int(status.partition("Threads:")[2].split()[0]))
            time.sleep(SAMPLE_SECONDS)

    def take(self) -> list[int]:
        """Returns the highest numbers since the last call."""
        most, self.most = self.most, [0] * len(self.nodes)
        return most


class Bench:
    """The two clusters with data, and the steps that are measured on them."""

    def __init__(self, east: Any, west: Any, indices: int, limit: float) -> None:
        self.east, self.west, self.limit = east, west, limit
        self.indices = [f"many-{number:05}" for number in range(indices)]
        self.threads = Threads([east, west])
        self.most_threads = 0
        self.documents = 0

    @contextlib.contextmanager
    def timed(self, step: str) -> Iterator[None]:
        began = time.monotonic()
        yield
        east, west = self.threads.take()
        self.most_threads = max(self.most_threads, east, west)
        report(f"{step}; threads of east, west", f"{time.monotonic() - began:.1f} s; {east}, {west}")

    def wait(self, what: str, holds: Callable[[], bool]) -> None:
        deadline = time.monotonic() + self.limit
        while not holds():
            if time.monotonic() > deadline:
                raise Failure(f"not within {self.limit} s: {what}")
            time.sleep(POLL_SECONDS)

    def create(self) -> None:
        body = {"settings": {"number_of_shards": 1, "number_of_replicas": 0}, "mappings": {"properties": {"n": {"type": "long"}}}}
        with ThreadPoolExecutor(CLIENTS) as clients:
            list(clients.map(lambda index: request(self.east, "PUT", f"/{index}", body), self.indices))
        for _ in range(DOCUMENTS):
            self.write(self.east)

    def write(self, leader: Any) -> None:
        """Writes one more document to every index, and repeats that where it is not acknowledged."""
        left = self.indices
        self.documents += 1

        def is_written() -> bool:
            nonlocal left
            lines = "".join(f'{{"index":{{"_index":"{index}","_id":"{self.documents}"}}}}\n{{"n":1}}\n' for index in left)
            with contextlib.closing(Connection(leader.url)) as connection:
                status, text = connection.raw("POST", "/_bulk", lines.encode(), NDJSON)
            if status == 200:
                left = [index for index, item in zip(left, json.loads(text)["items"], strict=True) if item["index"]["status"] >= 300]
            return not left

        self.wait("every index takes a write", is_written)

    def wait_for_heir(self, leader: Any, follower: Any) -> None:
        def is_heir() -> bool:
            leading, following = (request(node, "GET", f"{GROUP}/_failover", fine=(200, 404, 503)) for node in (leader, follower))
            has_heir = leading.get("state") == "leading" and len(leading["heirs"]) == 2
            return has_heir and following.get("takeover", {}).get("eligible") is True

        self.wait("the follower is an heir", is_heir)

    def wait_for_lead(self, node: Any) -> None:
        self.wait("the cluster leads", lambda: bool(request(node, "GET", f"{GROUP}/_leader", fine=(200, 503))["leads"]))

    def check_documents(self, node: Any) -> None:
        wanted, found = self.documents * len(self.indices), request(node, "GET", "/many-*/_count")["count"]
        if found != wanted:
            raise Failure(f"{node.url} has {found} documents, not {wanted}")

    def idle(self, settle: float, seconds: float) -> None:
        time.sleep(settle)
        nodes = (self.east, self.west)
        before, began = [node.process.cpu_seconds() for node in nodes], time.monotonic()
        time.sleep(seconds)
        took = time.monotonic() - began
        east, west = ((node.process.cpu_seconds() - then) / took * 1000 for node, then in zip(nodes, before, strict=True))
        report("CPU of an idle second on leader, follower", f"{east:.1f} ms, {west:.1f} ms")

    def run(self, options: argparse.Namespace) -> None:
        east, west = self.east, self.west
        with self.timed(f"create and write {len(self.indices):,} indices"):
            self.create()
        with self.timed("start, until west is an heir"):
            failover = {"mode": "automatic", "witnesses": ["witness"], "lease": options.lease}
            request(west, "PUT", GROUP, {"leader_alias": "east", "pattern": "many-*", "synchronous": True, "failover": failover})
            self.wait_for_heir(east, west)
        with self.timed("a synchronous write to every index"):
            self.write(east)
        if options.idle:
            self.idle(options.settle, options.idle)
        with self.timed("takeover, until west leads"):
            east.kill()
            self.wait_for_lead(west)
        with self.timed("  then until every index has taken a write"):
            self.write(west)
        with self.timed("rejoin, from east's start until it is an heir"):
            east.start_and_wait()
            self.wait_for_heir(west, east)
        with self.timed("failback, until east has answered _promote"):
            request(east, "POST", f"{GROUP}/_promote")
        with self.timed("  then until every index has taken a write"):
            self.write(east)
        with self.timed("  then until west is an heir"):
            self.wait_for_heir(east, west)
        with self.timed("refresh and count on both sides"):
            for node in (east, west):
                request(node, "POST", "/many-*/_refresh")
                self.check_documents(node)
        report("most threads of a node", str(self.most_threads))


def connect(node: Any, other: Any, alias: str, witness: Any, indices: int) -> None:
    settings = {
        f"cluster.remote.{alias}.seeds": [f"127.0.0.1:{other.transport_port}"],
        "cluster.remote.witness.seeds": [f"127.0.0.1:{witness.transport_port}"],
        "plugins.replication.leader.may_hold_writes": [alias],
        "cluster.max_shards_per_node": max(indices, 1000),
    }
    request(node, "PUT", "/_cluster/settings", {"persistent": settings})


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tandem", help="the binary")
    parser.add_argument("indices", type=int, help="how many indices the group has")
    parser.add_argument("--settle", type=float, default=120, help="seconds before the idle time, in which shards flush and trim (120)")
    parser.add_argument("--idle", type=float, default=600, help="idle seconds, 0 for none; 600 include all lease renewals (600)")
    parser.add_argument("--lease", default="6s", help="the lease of the group (6s)")
    parser.add_argument("--limit", type=float, default=900, help="seconds that one wait may take (900)")
    parser.add_argument("--logs", help="a folder for the nodes' data and logs; the logs stay there")
    options = parser.parse_args()
    # Exit normally on SIGTERM, so that the nodes are stopped too.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with contextlib.ExitStack() as stack:
        folder = options.logs or stack.enter_context(tempfile.TemporaryDirectory(prefix="tandem-bench-"))
        pathlib.Path(folder).mkdir(parents=True, exist_ok=True)
        east, west = (Node(options.tandem, folder, name) for name in ("east", "west"))
        witness = Node(options.tandem, folder, "witness", ["node.roles=cluster_manager"])
        try:
            for node in (east, west, witness):
                stack.enter_context(node)
            connect(east, west, "west", witness, options.indices)
            connect(west, east, "east", witness, options.indices)
            Bench(east, west, options.indices, options.limit).run(options)
        except Failure as failure:
            print(f"bench-group: {failure}", file=sys.stderr)
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())

"""Measures the link between a leader and its follower, with and without compression, and fails if a figure misses its limit.

    PYTHONPATH=scripts:scripts/bench python3 -m bench_link target/release/tandem
    PYTHONPATH=scripts:scripts/bench python3 -m bench_link target/debug/tandem --small

Each round loads documents into a new leader, whose follower reaches it through a proxy that counts the bytes of both directions. The CPU
time is that of both nodes, until their merges have ended. The lag is the time from the acknowledgement of a single write during the load
until the follower returns it. Then a second index is bootstrapped from the leader's files. Figures are the medians of the rounds.
"""

import argparse
import concurrent.futures
import contextlib
import dataclasses
import itertools
import pathlib
import signal
import socket
import statistics
import sys
import tempfile
import threading
import time
from collections.abc import Iterator, Sequence

from bench_archive.cost import percent_more, wait_until_quiet
from bench_archive.documents import INDEX, bulks, create, send, sources
from bench_archive.figure import Figure
from lib import Failure
from lib.client import PROBLEMS
from lib.clusters import LIMIT_SECONDS, Cluster, awaited

# The pause between two single writes, and between two looks for one.
PROBE_SECONDS = 0.1
LOOK_SECONDS = 0.002
# What "no more lag" allows for the noise between rounds, besides one look.
NOISE_PERCENT = 10


class CountingProxy:
    """Passes the connections of a listener on to a port of loopback."""

    def __init__(self, listener: socket.socket, port: int) -> None:
        self.address, self.carried, self.lock = f"127.0.0.1:{listener.getsockname()[1]}", 0, threading.Lock()
        threading.Thread(target=self.accept, args=(listener, port), daemon=True).start()

    def accept(self, listener: socket.socket, port: int) -> None:
        with contextlib.suppress(OSError):
            while True:
                ends = [listener.accept()[0], socket.create_connection(("127.0.0.1", port))]
                for source, target in (ends, ends[::-1]):
                    source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    threading.Thread(target=self.carry, args=(source, target), daemon=True).start()

    def carry(self, source: socket.socket, target: socket.socket) -> None:
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 20):
                with self.lock:
                    self.carried += len(data)
                target.sendall(data)
            target.shutdown(socket.SHUT_RDWR)


@dataclasses.dataclass
class Round:
    load_bytes: float
    cpu_seconds: float
    lag_millis: float
    longest_lag_millis: float
    bootstrap_bytes: float


def follow(follower: Cluster, index: str) -> None:
    path = f"/_plugins/_replication/{index}"
    follower.call("PUT", f"{path}/_start", {"leader_alias": "leader", "leader_index": INDEX})
    awaited(f"{index} to follow", lambda: follower.call("GET", f"{path}/_status")["status"] == "SYNCING")


def probe(leader: Cluster, follower: Cluster) -> float:
    """Writes a document, and returns the milliseconds until the follower has it, and so all before it."""
    name = leader.call("POST", f"/{INDEX}/_doc", {})["_id"]
    began = time.monotonic()
    while not follower.call("GET", f"/{INDEX}/_doc/{name}", fine=(200, 404)).get("found"):
        if time.monotonic() - began > LIMIT_SECONDS:
            raise Failure(f"the follower lacks a document after {LIMIT_SECONDS:.0f} s")
        time.sleep(LOOK_SECONDS)
    return (time.monotonic() - began) * 1000


def lags_under_load(leader: Cluster, follower: Cluster, requests: Sequence[bytes]) -> list[float]:
    """Returns when the follower has all."""
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        sent, lags = [pool.submit(send, leader, bulk) for bulk in requests], []
        while concurrent.futures.wait(sent[-1:], PROBE_SECONDS).not_done:
            lags.append(probe(leader, follower))
    for request in sent:
        request.result()
    return [*lags, probe(leader, follower)]


def one_round(binary: str, requests: Sequence[bytes], *, is_compressed: bool) -> Round:
    with contextlib.ExitStack() as stack:
        folder = pathlib.Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="tandem-bench-")))
        clusters = [stack.enter_context(Cluster(binary, folder, name, 1, (), {}, secured=False)) for name in ("leader", "follower")]
        leader, follower = clusters
        proxy = CountingProxy(stack.enter_context(socket.create_server(("127.0.0.1", 0))), leader.nodes[0].transport_port)
        remote = {"mode": "proxy", "proxy_address": proxy.address, **({} if is_compressed else {"transport.compress": "false"})}
        follower.call("PUT", "/_cluster/settings", {"persistent": {"cluster.remote.leader": remote}})
        create(leader, 1, 0)
        follow(follower, INDEX)

        bytes_before, cpu_before = proxy.carried, sum(cluster.cpu_seconds() for cluster in clusters)
        lags = lags_under_load(leader, follower, requests)
        load_bytes = proxy.carried - bytes_before
        for cluster in clusters:
            cluster.call("POST", f"/{INDEX}/_flush")
            wait_until_quiet(cluster)
        cpu_seconds = sum(cluster.cpu_seconds() for cluster in clusters) - cpu_before

        bytes_before = proxy.carried
        follow(follower, "bootstrapped")
        return Round(load_bytes, cpu_seconds, statistics.median(lags), max(lags), proxy.carried - bytes_before)


def figures(options: argparse.Namespace) -> Iterator[Figure]:
    documents = list(itertools.islice(sources(options.corpus), options.documents))
    source_bytes, requests = sum(len(source.encode()) for source in documents), list(bulks(documents))
    rounds: dict[bool, list[Round]] = {False: [], True: []}
    for turn in range(options.rounds):
        for is_compressed in (False, True) if turn % 2 else (True, False):
            rounds[is_compressed].append(one_round(options.tandem, requests, is_compressed=is_compressed))
    plain, packed = (Round(*map(statistics.median, zip(*map(dataclasses.astuple, side), strict=True))) for side in rounds.values())
    # The times of a small run are noise.
    cpu_most, lag_most = (None, None) if options.small else (10, plain.lag_millis * (1 + NOISE_PERCENT / 100) + LOOK_SECONDS * 1000)
    yield Figure(f"bytes of a source, mean of {len(documents):,}", source_bytes / len(documents))
    yield Figure("bytes on the link for each without compression", plain.load_bytes / len(documents))
    yield Figure("  with it", packed.load_bytes / len(documents))
    yield Figure("  as a share of the source, %", 100 * packed.load_bytes / source_bytes, 20)
    yield Figure("CPU seconds of both nodes without compression", plain.cpu_seconds)
    yield Figure("  more with it, %", percent_more(packed.cpu_seconds, plain.cpu_seconds), cpu_most)
    yield Figure("milliseconds of lag without compression, median", plain.lag_millis)
    yield Figure("  with it", packed.lag_millis, lag_most)
    yield Figure("the longest lag without compression", plain.longest_lag_millis)
    yield Figure("  with it", packed.longest_lag_millis)
    yield Figure("megabytes of a bootstrap without compression", plain.bootstrap_bytes / 1e6)
    yield Figure("  with it", packed.bootstrap_bytes / 1e6)


def main() -> int:
    is_small = "--small" in sys.argv
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False)
    parser.add_argument("tandem", help="the binary")
    parser.add_argument("--corpus", type=pathlib.Path, help="a folder of bulk files, *.ndjson, in place of generated documents")
    parser.add_argument("--small", action="store_true", help="small sizes, to try the script; only the bytes then have a limit")
    parser.add_argument("--documents", type=int, default=10_000 if is_small else 400_000, help="of one round (%(default)s)")
    parser.add_argument("--rounds", type=int, default=1 if is_small else 3, help="with and without compression (%(default)s)")
    options = parser.parse_args()
    # Exit normally on SIGTERM, so that the nodes are stopped too.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    try:
        measured = list(figures(options))
    except PROBLEMS as problem:
        print(f"bench_link: {problem}", file=sys.stderr)
        return 1
    print(*measured, sep="\n")
    return 1 if any(figure.is_missed() for figure in measured) else 0


if __name__ == "__main__":
    sys.exit(main())

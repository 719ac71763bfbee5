"""One small node protects three: through a bootstrap, steady writes, an alter, a failover, and its growth to three nodes.

    scripts/check/small-standby.sh [--memory-mb N] [--documents N] [--rate N] [BINARY]

It fails if the node dies, is not green, falls behind, or lacks an acknowledged document.
"""

import argparse
import contextlib
import pathlib
import re
import subprocess
import sys
import time
from collections.abc import Iterator

from bench_archive.documents import INDEX, create, send
from lib import Failure
from lib.cgroups import capped, require_cgroups, throttled
from lib.client import PROBLEMS
from lib.clusters import ADMIN, LIMIT_SECONDS, Cluster, awaited
from lib.pair import PAUSE_SECONDS, Pair
from lib.processes import Node, begin_run, built_release
from lib.repeated import Repeated

from .data import Data

PROCESSORS = 0.5
BULK_DOCUMENTS = 1000
SAMPLE_SECONDS = 0.02
# The writes must reach this part of the wanted rate.
RATE_SHARE = 0.95


class GrowingCluster(Cluster):
    """A cluster that its first node founds alone. `grow` starts the others."""

    def start(self) -> None:
        first = self.nodes[0]
        founders = "cluster.initial_cluster_manager_nodes="
        for node in self.nodes:
            node.command = [founders + first.data.name if str(word).startswith(founders) else word for word in node.command]
        first.start()
        self.serving = [first]
        self.settle()

    def grow(self) -> None:
        super().start()


@contextlib.contextmanager
def step(name: str, node: Node) -> Iterator[None]:
    """Prints what the node has used meanwhile. Mapped files do not count as memory, because the kernel can drop them."""
    peak_kb = 0

    def sample() -> None:
        nonlocal peak_kb
        found = re.findall(r"RssAnon:\s*(\d+)", pathlib.Path(f"/proc/{node.pid}/status").read_text())
        peak_kb = max([peak_kb, *map(int, found)])

    began, cpu_before = time.monotonic(), node.cpu_seconds()
    try:
        with Repeated(sample, SAMPLE_SECONDS):
            yield
    finally:
        if node.has_exited():
            raise Failure(f"the standby has died during [{name}], with {peak_kb >> 10} MB")
    seconds = time.monotonic() - began
    print(f"{name:24}{seconds:6.0f} s {(node.cpu_seconds() - cpu_before) / seconds:6.2f} processors {peak_kb >> 10:6} MB at most", flush=True)


class SteadyWrites:
    """As a context it writes `rate` documents a second, and catches up after a slow request."""

    def __init__(self, data: Data, leader: Cluster, rate: int) -> None:
        self.data, self.leader, self.rate = data, leader, rate
        self.began, self.written = time.monotonic(), 0
        self.repeated = Repeated(self.write, 0)

    def write(self) -> None:
        time.sleep(max(0, self.began + self.written / self.rate - time.monotonic()))
        send(self.leader, self.data.bulk(BULK_DOCUMENTS))
        self.written += BULK_DOCUMENTS
        self.data.acknowledged += BULK_DOCUMENTS

    def require_rate(self, seconds: float) -> None:
        self.began, self.written = time.monotonic(), 0
        time.sleep(seconds)
        if (reached := self.written / seconds) < RATE_SHARE * self.rate:
            raise Failure(f"the pair has taken {reached:,.0f} documents a second, not {self.rate:,}")


def require_green(cluster: Cluster) -> None:
    awaited(f"{cluster.name} to be green", lambda: cluster.call("GET", "/_cluster/health")["status"] == "green")


def alter(cluster: Cluster, limit: float) -> None:
    password = cluster.nodes[0].data.parent / "password"
    command = [cluster.binary, "alter", INDEX, "--shards", "2", "--yes", "--no-wait", "--url", cluster.nodes[0].url]
    command += ["--user", ADMIN[0], "--password-file", str(password)]
    ended = subprocess.run(command, env=cluster.environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
    if ended.returncode:
        raise Failure(f"tandem alter has ended with {ended.returncode}:\n{ended.stdout}{ended.stderr}")
    awaited("the alter", lambda: cluster.call("GET", f"/{INDEX}/_count")["_shards"]["total"] == 2, limit, PAUSE_SECONDS)


def run(pair: Pair, west: GrowingCluster, options: argparse.Namespace) -> None:
    east, small, data = pair.east, west.nodes[0], Data()
    create(east, shards=3, replicas=1)
    data.load(east, options.documents)

    writes = SteadyWrites(data, east, options.rate)
    with writes.repeated:
        with step("bootstrap under writes", small):
            pair.protect()
            pair.await_standby()
        require_green(west)
        with step(f"{options.rate:,} documents/s", small):
            writes.require_rate(options.seconds)
            pair.await_standby()

    with step("alter, as the leader", small):
        pair.switch_over()
        pair.await_standby()
        alter(west, pair.limit)
        pair.await_standby()
        pair.switch_over()
        pair.await_standby()
    with step("fail over", small):
        east.kill()
        pair.await_takeover()
        data.write(west)
        data.verify(west)
    with step("grow to three nodes", small):
        west.grow()
        require_green(west)
        data.verify(west)
    if west.call("GET", f"/_cluster/health/{INDEX}")["active_shards"] != 4:
        raise Failure("the index has not got the replicas that it had on the leader")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False)
    parser.add_argument("tandem", nargs="?", help="the binary; without it, the release is built")
    parser.add_argument("--memory-mb", type=int, default=512, help="of the standby, with its page cache (%(default)s)")
    parser.add_argument("--documents", type=int, default=1_000_000, help="that the leader has before (%(default)s)")
    parser.add_argument("--rate", type=int, default=5000, help="documents a second (%(default)s)")
    parser.add_argument("--seconds", type=int, default=60, help="of steady writes (%(default)s)")
    options = parser.parse_args()
    folder = begin_run("small-standby")
    print(f"the logs are in {folder}", flush=True)
    try:
        require_cgroups()
        binary = options.tandem or built_release()
        east, witness = (Cluster(binary, folder, name, size, [], {}, secured=True) for name, size in (("east", 3), ("witness", 1)))
        west = GrowingCluster(binary, folder, "west", 3, [], {}, secured=True)
        with capped(west.nodes[0], options.memory_mb << 20), throttled(west.nodes[0], PROCESSORS), east, west, witness:
            run(Pair(east, west, witness, LIMIT_SECONDS + options.documents / 1000), west, options)
    except PROBLEMS as problem:
        print(f"FAILS {problem}")
        return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())

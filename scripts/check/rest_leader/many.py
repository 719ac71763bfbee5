"""Measures for how long the cut-over of many indices refuses writes, and how many requests it sends the old cluster meanwhile.

    cd scripts
    python3 -m check.rest_leader.many ../target/release/tandem URL

The URL is that of a cluster that answers without credentials. The check touches only indices named rest-leader-check*, and removes them.
It fails if writes are refused for 10 s, or if there are more than 58 requests for each index.
"""

import argparse
import contextlib
import signal
import sys
import tempfile
import threading
import time

from lib import Failure
from lib.client import PROBLEMS, call
from lib.processes import Node

from .documents import bulk_path, running, wait_for
from .following import INDEX
from .link import Link
from .migration import REFUSAL_SECONDS_MAX, migrate
from .tidy import tidied

DOCUMENTS = 10
REQUESTS_PER_INDEX_MAX = 58
WRITE_PAUSE_SECONDS = 0.02


class Probe:
    """Writes to one index until Tandem takes a write. Each moment is a time, and the count of the link's requests by then."""

    def __init__(self, index: str, old: str, tandem: str, link: Link) -> None:
        self.path, self.old, self.tandem, self.link = f"/{index}/_doc/probe", old, tandem, link
        self.last_there: tuple[float, int] | None = None
        self.first_here: tuple[float, int] | None = None

    def is_taken(self, url: str) -> bool:
        with contextlib.suppress(*PROBLEMS):
            return "result" in call(url, "PUT", self.path, {"n": 0}, timeout=60)
        return False

    def write(self, is_over: threading.Event) -> None:
        while not self.first_here and not is_over.wait(WRITE_PAUSE_SECONDS):
            if self.is_taken(self.old):
                self.last_there = time.monotonic(), self.link.requests
            elif self.is_taken(self.tandem):
                self.first_here = time.monotonic(), self.link.requests


def measure(old: str, tandem: Node, link: Link, count: int, busy: int) -> tuple[float, int]:
    """Returns the seconds and the requests from the first index's last write there to the last index's first write here."""
    names = [f"{INDEX}-many-{number:04}" for number in range(count)]
    for name in names:
        call(old, "PUT", f"/{name}", {"settings": {"number_of_shards": 1, "number_of_replicas": 0}})
        call(old, "POST", bulk_path(old, name), b'{"index":{}}\n{"n":1}\n' * DOCUMENTS)
    migrate(tandem, "start", f"{INDEX}-many-*", "--definitions", f"{INDEX}*", "--wait")
    # Indices are blocked and promoted in the order of their names, so the first and the last are among those written to.
    spread = {round(turn * (count - 1) / max(1, busy - 1)) for turn in range(busy)}
    probes = [Probe(names[number], old, tandem.url, link) for number in spread]
    with contextlib.ExitStack() as stack:
        for probe in probes:
            stack.enter_context(running(probe.write))
        wait_for("writes to the old cluster", lambda: all(probe.last_there for probe in probes))
        migrate(tandem, "cutover", "--yes")
        wait_for("writes to Tandem", lambda: all(probe.first_here for probe in probes))
    began = min(probe.last_there for probe in probes if probe.last_there)
    ended = max(probe.first_here for probe in probes if probe.first_here)
    call(tandem.url, "POST", "/_refresh")
    if call(tandem.url, "GET", f"/{INDEX}-many-*/_count")["count"] != count * DOCUMENTS + len(probes):
        raise Failure("documents are missing after the cut-over")
    return ended[0] - began[0], ended[1] - began[1]


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tandem", help="the binary")
    parser.add_argument("url", help="the old cluster")
    parser.add_argument("--indices", type=int, nargs="+", default=[12, 300], help="one cut-over for each number (12 300)")
    parser.add_argument("--busy", type=int, default=3, help="how many of them are written to (3)")
    options = parser.parse_args()
    # Exit normally on SIGTERM, so that the node is stopped too.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    link, is_good = Link(options.url), True
    for count in options.indices:
        with (
            tidied(options.url),
            tempfile.TemporaryDirectory(prefix="tandem-check-") as folder,
            Node(options.tandem, folder, "new", [f"cluster.remote.old.url={link.url}"]) as node,
        ):
            try:
                seconds, requests = measure(options.url, node, link, count, options.busy)
            except Failure as failure:
                print(f"many: {failure}\n{node.last_output()}", file=sys.stderr)
                return 1
        print(f"{count} indices: writes refused for {seconds:.1f} s, with {requests} requests, {requests / count:.1f} for each", flush=True)
        is_good &= seconds < REFUSAL_SECONDS_MAX and requests <= count * REQUESTS_PER_INDEX_MAX
    return 0 if is_good else 1


if __name__ == "__main__":
    sys.exit(main())

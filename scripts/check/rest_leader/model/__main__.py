"""Moves a cluster to Tandem and back under seeded writes, administration and faults, and compares it with one that never moves.

    cd scripts
    python3 -m check.rest_leader.model ../target/debug/node URL --seeds 0-199 --restart 'COMMAND'

The URL is that of one node of OpenSearch 2.9 or later that answers without credentials; without it, a Tandem node stands in. That server
holds both the indices that move and, under another prefix, the plain ones. The command kills it and starts it again, which one seed in 25
does. The check touches only what is named rest-leader-check*, and removes it.

A seed decides what is done, but not how it interleaves with the work of the servers.
"""

import argparse
import collections
import contextlib
import os
import shlex
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable

from lib.client import PROBLEMS
from lib.processes import Node

from ..following import INDEX
from ..link import Link
from ..tidy import tidied
from .client import Client
from .faults import Faults
from .moves import Operator
from .night import Night, has_filter_processor
from .sides import Side

BUGS = ("MigrationKeepsDeleted", "RollbackUnchecked", "SearchPipelineApplied")
RESTART_ONE_IN = 25


class Model:
    """What the seeds share. Each has a Tandem node of its own, which starts much faster than OpenSearch."""

    def __init__(self, binary: str, url: str, restart: Callable[[], object] | None, bug: str) -> None:
        self.binary, self.url, self.restart, self.bug = binary, url, restart, bug
        self.link, self.has_filter = Link(url), has_filter_processor(Side("the old cluster", url, f"{INDEX}-"))
        self.counts: collections.Counter[str] = collections.Counter()

    def passes(self, seed: int) -> bool:
        began, moved = time.monotonic(), f"{INDEX}-{seed}-moved-"
        with tidied(self.url), tempfile.TemporaryDirectory(prefix="tandem-check-") as folder:
            node = Node(self.binary, folder, "new", [f"cluster.remote.old.url={self.link.url}", "cluster.remote.old.poll_interval=100ms"])
            node.environment = {**os.environ, "PLANTED_BUG": self.bug}
            plain = Side("the plain cluster", self.url, f"{INDEX}-{seed}-plain-")
            client = Client(seed, plain, Side("the old cluster", self.url, moved), Side("Tandem", node.url, moved), self.counts)
            restart = self.restart if seed % RESTART_ONE_IN == RESTART_ONE_IN - 1 else None
            try:
                with node, contextlib.closing(Faults(seed, client, node, self.link, restart)) as faults:
                    Operator(seed, client, Night(seed, client, self.has_filter), faults).run()
            except PROBLEMS as problem:
                print(*client.journal, node.last_output(), f"seed {seed} FAILS: {problem}", sep="\n", flush=True)
                return False
        print(f"seed {seed} passes in {time.monotonic() - began:.1f} s", flush=True)
        return True


def seeds(text: str) -> range:
    first, _, last = text.partition("-")
    return range(int(first), int(last or first) + 1)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tandem", help="the binary")
    parser.add_argument("url", nargs="?", help="the old cluster")
    parser.add_argument("--seeds", type=seeds, default=range(1), metavar="FIRST[-LAST]", help="(0)")
    parser.add_argument("--restart", help="kills the old cluster and starts it again")
    parser.add_argument("--plant", choices=BUGS, default="", help="a bug that some seed must fail on; only the tests' `node` takes one")
    parser.add_argument("--keep-going", action="store_true", help="go on after a seed that fails")
    options = parser.parse_args()
    # Exit normally on SIGTERM, so that the nodes are stopped too.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with contextlib.ExitStack() as stack:
        stand_in = None
        if not options.url:
            print("model: OPENSEARCH IS LEFT OUT, because no URL is given; a Tandem node stands in")
            folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="tandem-check-"))
            stand_in = stack.enter_context(Node(options.tandem, folder, "old"))

        def restart() -> None:
            if stand_in:
                stand_in.kill()
                stand_in.start_and_wait()
            else:
                subprocess.run(shlex.split(options.restart), check=True, stdout=subprocess.DEVNULL)

        url = stand_in.url if stand_in else options.url
        model = Model(options.tandem, url, restart if stand_in or options.restart else None, options.plant)
        if not model.has_filter:
            print("model: SEARCH PIPELINES ARE LEFT OUT, because the server lacks the processor filter_query")
        failed = []
        for seed in options.seeds:
            if not model.passes(seed):
                failed.append(seed)
                if not options.keep_going:
                    break
    print(*(f"{count:6} {what}" for what, count in sorted(model.counts.items())), sep="\n")
    print(f"failed: {failed}" if failed else "all seeds pass")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())

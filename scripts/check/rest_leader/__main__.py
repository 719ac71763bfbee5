"""Follows a real OpenSearch through faults, measures that, and migrates an application from it and back.

    cd scripts
    python3 -m check.rest_leader ../target/release/tandem URL... --restart 'COMMAND {node}'

The URLs are those of all nodes of a cluster that answers without credentials. The command kills a node, which is given by the position of
its URL from 0, and starts it again. The check touches only indices named rest-leader-check*, and removes them.
"""

import argparse
import io
import signal
import sys
import tempfile

from lib import Failure
from lib.processes import Node

from . import following
from .documents import Writer, fill, wait_for
from .following import INDEX, Pair
from .link import Link
from .migration import migrate_and_return
from .tidy import tidied

PARTS = ("copy", "idle", "lag", "faults", "migration")


def check(pair: Pair, options: argparse.Namespace) -> None:
    replicas = min(1, len(pair.leaders) - 1)
    print(f"writing {options.documents} documents to the leader", flush=True)
    fill(pair.leaders[0], INDEX, options.documents, replicas)
    if "copy" in options.only:
        following.time_first_copy(pair)
    else:
        pair.start(INDEX)
    wait_for("the first copy", pair.has_caught_up, 3600, 0.5)
    writer = Writer(pair.leaders, INDEX, options.documents, options.rate)
    if "idle" in options.only:
        following.count_idle_requests(pair)
    if "lag" in options.only:
        following.measure_lag(pair, writer, options.seconds)
    if "faults" in options.only:
        following.run_faults(pair, writer, options.rounds, options.restart)
    if "migration" in options.only:
        migrate_and_return(pair.leaders[0], pair.follower, replicas)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tandem", help="the binary")
    parser.add_argument("urls", nargs="+", help="the nodes of the leader")
    parser.add_argument("--restart", help="kills the leader's node {node} and starts it again")
    parser.add_argument("--only", nargs="+", choices=PARTS, default=PARTS)
    parser.add_argument("--documents", type=int, default=1_000_000)
    parser.add_argument("--rate", type=int, default=1000, help="operations a second (1000)")
    parser.add_argument("--seconds", type=float, default=20, help="the length of each of the seven phases of `lag` (20)")
    parser.add_argument("--rounds", type=int, default=30)
    options = parser.parse_args()
    if isinstance(sys.stdout, io.TextIOWrapper):
        sys.stdout.reconfigure(line_buffering=True)
    # Exit normally on SIGTERM, so that the node is stopped too.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    links = [Link(url) for url in options.urls]
    settings = [f"cluster.remote.old.url={','.join(link.url for link in links)}", "reindex.remote.allowlist=127.0.0.1:*"]
    with (
        tidied(options.urls[0]),
        tempfile.TemporaryDirectory(prefix="tandem-check-") as folder,
        Node(options.tandem, folder, "follower", settings) as node,
    ):
        try:
            check(Pair(options.urls, links, node), options)
        except Failure as failure:
            print(f"rest_leader: {failure}\n{node.last_output()}", file=sys.stderr)
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())

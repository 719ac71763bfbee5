"""Runs a protected pair on more data than its nodes have memory, first with a tenth of the documents and then with all.

    scripts/check/large.sh [--documents N] [--small] [BINARY]

It fails if a node dies, a search is refused, a document is lost, or the CPU time of a step grows faster than the data.
"""

import argparse
import contextlib
import pathlib
import re
import shutil
import subprocess
import sys

from lib import Failure
from lib.cgroups import capped, require_cgroups
from lib.client import PROBLEMS
from lib.clusters import Cluster
from lib.processes import begin_run, built_release

from .steps import MERGES, REPLAY, Cost, Steps

GROWTH = 10
# For the noise of a measurement: a factor, and CPU seconds.
TOLERANCE, SLACK_SECONDS = 1.2, 1.0
# Two copies, each with room for its merges and its translog.
DISK_BYTES_OF_DOCUMENT = 1000
DOCUMENTS_MIN = 10_000
# An empty node takes most of this.
MEMORY_MB_MIN = 64
CLUSTER_SETTINGS = pathlib.Path(__file__).resolve().parents[3] / "server/crates/common/src/settings/catalogue/cluster.rs"


def shards_max() -> int:
    (default,) = re.findall(r'"cluster\.max_shards_per_node", "(\d+)"', CLUSTER_SETTINGS.read_text())
    return int(default)


def require_disk(folder: pathlib.Path, documents: int) -> None:
    if subprocess.check_output(["stat", "--file-system", "--format=%T", folder], text=True).strip() == "tmpfs":
        raise Failure(f"{folder} is in memory; let TMPDIR name a folder on a disk")
    if (free := shutil.disk_usage(folder).free) < (needed := documents * DISK_BYTES_OF_DOCUMENT):
        raise Failure(f"{folder} has {free >> 20:,} MB free, and needs {needed >> 20:,}; let TMPDIR name another folder")


def measure(binary: str, folder: pathlib.Path, documents: int, options: argparse.Namespace) -> Steps:
    print(f"{documents:,} documents", flush=True)
    folder.mkdir()
    memory = options.memory_mb << 20
    with contextlib.ExitStack() as stack:
        east, west, witness = (Cluster(binary, folder, name, 1, [], {}, secured=True) for name in ("east", "west", "witness"))
        for cluster in (east, west, witness):
            stack.enter_context(capped(cluster.nodes[0], memory))
            stack.enter_context(cluster)
        steps = Steps(east, west, witness, documents)
        steps.run(options.shards, memory, must_exceed_memory=documents == options.documents and not options.small)
    return steps


def compare(small: dict[str, Cost], full: dict[str, Cost]) -> bool:
    """Wall times are shown and not judged: they depend on the disk, and on what else the machine does."""
    print(f"with {GROWTH} times the documents")
    # A replay costs what was written since the last flush, which is anything up to the threshold at either size.
    # Whether a few more writes make a large merge due is chance at either size, too.
    judged = [name for name in full if not name.startswith((REPLAY, MERGES))]
    too_dear = [name for name in judged if full[name].cpu > small[name].cpu * GROWTH * TOLERANCE + SLACK_SECONDS]
    for name, cost in full.items():
        cpu, wall = cost.cpu / max(small[name].cpu, 0.01), cost.wall / small[name].wall
        verdict = "FAILS" if name in too_dear else "ok" if name in judged else ""
        print(f"{verdict:<6}{name:<30}{cpu:6.1f} times the CPU {wall:6.1f} times the wall time")
    return not too_dear


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False)
    parser.add_argument("tandem", nargs="?", help="the binary; without it, the release is built")
    parser.add_argument("--small", action="store_true", help="100,000 documents, which fit into memory, to try the steps")
    parser.add_argument("--documents", type=int, default=100_000 if "--small" in sys.argv else 30_000_000, help="(%(default)s)")
    parser.add_argument("--memory-mb", type=int, default=1024, help="of each node, with its page cache (%(default)s)")
    parser.add_argument("--shards", type=int, default=1, help="(%(default)s)")
    options = parser.parse_args()
    if options.documents < DOCUMENTS_MIN:
        parser.error(f"--documents must be at least {DOCUMENTS_MIN}")
    if options.memory_mb < MEMORY_MB_MIN:
        parser.error(f"--memory-mb must be at least {MEMORY_MB_MIN}, or not even an empty node can work")
    if not options.small and options.documents * DISK_BYTES_OF_DOCUMENT <= options.memory_mb << 20:
        parser.error("the index would fit into memory; raise --documents, lower --memory-mb, or add --small to only try the steps")
    if not 1 <= options.shards <= shards_max():
        parser.error(f"--shards must be from 1 to {shards_max()}, which is what one node may hold")
    folder = begin_run("large")
    print(f"the logs are in {folder}", flush=True)
    try:
        require_disk(folder, options.documents)
        require_cgroups()
        binary, sizes = options.tandem or built_release(), (options.documents // GROWTH, options.documents)
        small, full = (measure(binary, folder / str(documents), documents, options) for documents in sizes)
    except PROBLEMS as problem:
        print(f"FAILS {problem}")
        return 1
    is_linear, failed = compare(small.costs, full.costs), len(small.problems + full.problems)
    if failed:
        print(f"FAILS {failed} searches, see above")
    return 0 if is_linear and not failed else 1


if __name__ == "__main__":
    sys.exit(main())

"""Runs a protected pair on more data than its nodes have memory, first with a tenth of the documents and then with all.

    scripts/check/large.sh [--documents N] [--small] [BINARY]

It fails if a node dies, a search is refused, a document is lost, or a step takes more CPU time or reads more than limits.py allows.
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
from lib.disks import own_disk
from lib.processes import begin_run, built_release
from lib.table import Table

from .limits import GROWTH, judge
from .meter import MB
from .steps import MERGES, REPOSITORIES, Steps

# Two regions with room for their merges and their translogs, a repository, and a restored copy.
DISK_BYTES_OF_DOCUMENT = 1000
# A node stops taking writes long before its disk is full. The image is sparse, so this costs nothing.
DISK_BYTES_SPARE = 100 << 30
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
        disk = stack.enter_context(own_disk(folder / "disk", documents * DISK_BYTES_OF_DOCUMENT + DISK_BYTES_SPARE))
        (disk.folder / REPOSITORIES).mkdir()
        settings = [f"path.repo={disk.folder / REPOSITORIES}"]
        east, west, witness, spare = (
            Cluster(binary, disk.folder, name, 1, settings, {}, secured=True) for name in ("east", "west", "witness", "spare")
        )
        for cluster in (east, west, witness, spare):
            cluster.nodes[0].log = folder / f"{cluster.name}.log"
            stack.enter_context(capped(cluster.nodes[0], memory))
        for cluster in (east, west, witness):
            stack.enter_context(cluster)
            # Its reads would count for whichever step is running.
            cluster.call("PUT", "/_cluster/settings", {"persistent": {"indices.scrub.interval": "-1"}})

        steps = Steps(disk, (east, west, witness), spare, documents)
        steps.run(options.shards, memory, must_exceed_memory=documents == options.documents and not options.small)
    return steps


def print_table(small: Steps, full: Steps) -> None:
    names = [name for name in full.meter.costs if not name.startswith(MERGES)]
    table = Table(f"index of {small.stored // MB:,} / {full.stored // MB:,} MB", names, ["CPU s", "wall s", "MB read", "MB written"])
    for name in names:
        figures = [(cost.cpu, cost.wall, cost.read / MB, cost.written / MB) for cost in (small.meter.costs[name], full.meter.costs[name])]
        table.print_cells(name, [" / ".join(f"{figure:,.{1 if figure < 100 else 0}f}" for figure in both) for both in zip(*figures, strict=True)])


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
    print_table(small, full)
    limits_hold, failed = judge(small, full, fits_into_memory=options.small), len(small.problems + full.problems)
    if failed:
        print(f"FAILS {failed} searches, see above")
    return 0 if limits_hold and not failed else 1


if __name__ == "__main__":
    sys.exit(main())

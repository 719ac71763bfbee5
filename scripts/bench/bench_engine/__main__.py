"""Measures loads and merges of one shard on a node with capped memory, beside OpenSearch or another build of Tandem. It needs root.

    apt-get install dict-gcide
    export PYTHONPATH=scripts:scripts/bench
    python3 -m bench_engine --tandem target/release/tandem --rival http://127.0.0.1:9400 --rival-pid 4711

Start the rival in a memory cgroup of its own with the same limit. Its index bench-engine is replaced. CPU time leaves out a JVM's JIT compiler.

load     log documents, with all their merges. It precedes each of the next three.
cold     twelve searches after the page cache was emptied.
merge    a force merge on an idle node.
busy     a force merge beside writes, refreshes and searches.
ids      a load with random ids, which must each be looked up.
cores    logs, long texts and vectors from prebuilt bulks, on one processor and on two. Not for the rival.
"""

import argparse
import contextlib
import pathlib
import shutil
import sys

from bench_application.server import Server
from bench_english import add_text_option, read_paragraphs
from lib.cgroups import capped, require_cgroups
from lib.client import PROBLEMS
from lib.disks import own_disk
from lib.processes import Node, begin_run
from lib.table import Table

from . import documents, parts
from .documents import BULK_LOGS, Logs
from .parts import GB, MB, Figures
from .shard import INDEX, Shard

PARTS = ["load", "cold", "merge", "busy", "ids", "cores"]
WARM_UP_LOGS = 500_000
CORES_LOGS, CORES_TEXTS, CORES_VECTORS = 600_000, 40_000, 15_000


class Run:
    def __init__(self, options: argparse.Namespace) -> None:
        self.options = options
        self.paragraphs = read_paragraphs(options.text)
        self.logs = Logs(self.paragraphs)

    def on_tandem(self, name: str, binary: str, folder: pathlib.Path) -> Figures:
        with contextlib.ExitStack() as stack:
            disk = stack.enter_context(own_disk(folder / "disk", 100 * GB)) if self.options.disk_rate else None
            node = Node(binary, disk.folder if disk else folder, name, self.options.settings)
            stack.enter_context(capped(node, self.options.memory * MB))
            stack.enter_context(node)
            shard = Shard(Server(name, node.url, node.pid))
            slowed = disk.slowed(node, self.options.disk_rate * MB) if disk else contextlib.nullcontext()
            figures = self.measure(shard, slowed)
            if "cores" in self.options.parts:
                figures |= parts.on_cores(shard, "logs", list(self.logs.bulks(CORES_LOGS)))
                figures |= parts.on_cores(shard, "texts", list(documents.texts(self.paragraphs, CORES_TEXTS)))
                figures |= parts.on_cores(shard, "vectors", list(documents.vectors(CORES_VECTORS)))
            shard.server.delete(INDEX)
            return figures

    def on_rival(self) -> Figures:
        shard = Shard(Server("rival", self.options.rival, self.options.rival_pid))
        try:
            parts.load(shard, self.logs, WARM_UP_LOGS)
            return self.measure(shard, contextlib.nullcontext())
        finally:
            shard.server.delete(INDEX)

    def measure(self, shard: Shard, slowed: contextlib.AbstractContextManager[None]) -> Figures:
        wanted, count = set(self.options.parts), self.options.documents
        figures: Figures = {}
        if wanted & {"load", "cold", "merge", "busy"}:
            figures |= parts.load(shard, self.logs, count)
        if "cold" in wanted:
            figures |= parts.cold_searches(shard, count)
        if "merge" in wanted:
            figures |= parts.idle_merge(shard)
        if "busy" in wanted:
            if "merge" in wanted:
                parts.load(shard, self.logs, count)
            with slowed:
                figures |= parts.busy_merge(shard, self.logs, count)
        if "ids" in wanted:
            figures |= parts.random_ids(shard, self.logs, count)
        return figures


def parsed() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--tandem", required=True, help="the binary")
    parser.add_argument("--other-tandem", help="a binary to compare it with")
    parser.add_argument("--rival", help="the URL of a server on this machine to compare it with")
    parser.add_argument("--rival-pid", type=int, help="its process id")
    add_text_option(parser)
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=PARTS, help="(all)")
    parser.add_argument("--documents", type=int, default=10_000_000, help="logs of a load (%(default)s)")
    parser.add_argument("--memory", type=int, default=1024, help="MiB of a Tandem node, page cache included (%(default)s)")
    parser.add_argument("--disk-rate", type=int, help="MiB a second that Tandem reads, and writes, during the part busy")
    parser.add_argument("-E", dest="settings", action="append", default=[], metavar="KEY=VALUE", help="a setting of Tandem")
    options = parser.parse_args()
    if options.documents < 10 * BULK_LOGS or options.documents % BULK_LOGS:
        parser.error(f"--documents must be a multiple of {BULK_LOGS}, and at least ten times that")
    if bool(options.rival) != bool(options.rival_pid):
        parser.error("--rival and --rival-pid go together")
    return options


def main() -> int:
    options = parsed()
    folder = begin_run("engine")
    try:
        require_cgroups()
        run = Run(options)
        binaries = {"Tandem": options.tandem, "other": options.other_tandem}
        columns = {name: run.on_tandem(name, binary, folder) for name, binary in binaries.items() if binary}
        if options.rival:
            columns["rival"] = run.on_rival()
    except PROBLEMS as problem:
        print(f"bench_engine: {problem}", file=sys.stderr)
        return 1
    finally:
        shutil.rmtree(folder)

    table = Table(f"{options.documents:,} documents, {options.memory} MiB", columns["Tandem"], list(columns))
    for name in columns["Tandem"]:
        table.print_cells(name, [f"{figures[name]:,.2f}" if name in figures else "" for figures in columns.values()])
    return 0


if __name__ == "__main__":
    sys.exit(main())

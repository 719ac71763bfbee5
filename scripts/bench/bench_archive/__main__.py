"""Measures the archive, and fails if a figure misses its limit.

    PYTHONPATH=scripts:scripts/bench python3 -m bench_archive target/release/tandem --store s3
    PYTHONPATH=scripts:scripts/bench python3 -m bench_archive target/debug/tandem --small

| part        | figure |
|-------------|--------|
| loss        | The acknowledged writes that are missing after three busy nodes are killed and wiped. |
| serve       | The time until an empty node serves the documents again, and the size of the log. |
| first_write | The time until today's index takes a write in a restore, with 3 and with 30 older indices. |
| cpu         | The CPU time of bulk requests, with and without the archive. |
| encryption  | The same, with a plain and an encrypted archive. |
| latency     | The time of a single write, with and without the archive. |
| objects     | The objects that are written for many busy shards, and for idle ones. |
| switchovers | What switchovers add to the repository, and the seconds across them that cannot be restored. |
| history     | The time and memory for restoring ten documents from hours of 100 busy shards, also in the format of 0.11. It needs cc. |
"""

import argparse
import pathlib
import signal
import sys
import tempfile

from lib.archive import Site
from lib.client import PROBLEMS
from lib.stores import KINDS, KINDS_HELP, stores

from .cost import cpu, encryption, latency, objects
from .first_write import first_write
from .history import history
from .recovery import loss, serve
from .switchovers import switchovers

PARTS = {part.__name__: part for part in (loss, serve, first_write, cpu, encryption, latency, objects, switchovers, history)}
# The name of an option, its default, its default with --small, and its meaning.
SIZES = (
    ("rate", 5000, 500, "operations a second before the kill"),
    ("seconds", 30, 5, "of writes before the kill, and to the busy shards"),
    ("documents", 2_000_000, 20_000, "that are restored"),
    ("shards", 1, 1, "that those are in"),
    ("index-documents", 200_000, 10_000, "of each index for the first write"),
    ("bulk-documents", 400_000, 10_000, "of one round of bulk requests"),
    ("rounds", 5, 1, "of bulk requests, with and without the archive"),
    ("writes", 10_000, 500, "single writes to each node"),
    ("busy-shards", 300, 20, "that are written to at once"),
    ("idle", 179, 10, "seconds without writes"),
    ("megabytes", 1024, 64, "of sources that stay unchanged across the switchovers"),
    ("switchovers", 10, 2, "of that pair"),
    ("hours", 12, 1, "of synthesized restore points"),
)


def parsed() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False)
    parser.add_argument("tandem", help="the binary")
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=list(PARTS), help="(all)")
    parser.add_argument("--store", choices=KINDS, default="folder", help=KINDS_HELP)
    parser.add_argument("--corpus", type=pathlib.Path, help="a folder of bulk files, *.ndjson, in place of generated documents")
    parser.add_argument("--small", action="store_true", help="small sizes, to try the script; the figures then mean little")
    for name, full, small, meaning in SIZES:
        parser.add_argument(f"--{name}", type=int, default=small if "--small" in sys.argv else full, help=f"{meaning} (%(default)s)")
    return parser.parse_args()


def main() -> int:
    options, missed = parsed(), []
    # Exit normally on SIGTERM, so that the nodes are stopped too.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    with tempfile.TemporaryDirectory(prefix="tandem-bench-") as scratch, stores(options.store, pathlib.Path(scratch)) as new_store:
        for name in options.parts:
            try:
                for figure in PARTS[name](Site(options.tandem, pathlib.Path(scratch), new_store(name), secured=False), options):
                    print(figure, flush=True)
                    missed += [name] * figure.is_missed()
            except PROBLEMS as problem:
                print(f"{name} FAILS: {problem}", *getattr(problem, "__notes__", ()), sep="\n", flush=True)
                missed.append(name)
    print(f"missed: {missed}" if missed else "all limits are met")
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())

"""What it costs to restore ten documents from a long history of many busy shards."""

import argparse
import dataclasses
import pathlib
import subprocess
import time
from collections.abc import Iterator

from lib import Failure
from lib.archive import Site, require_restored
from lib.stores import Folder

from .figure import Figure
from .synthesis import HOUR_SECONDS, QUIET, Synthesizer

BUSY_INDICES = 20
SHARDS_PER_INDEX = 5
TIMEOUT_SECONDS = 600
# What "constant memory" allows for the allocator, between a quarter of the history and all of it.
NOISE_MEGABYTES = 20


@dataclasses.dataclass
class RestoreCost:
    seconds: float
    cpu_seconds: float
    # The peak of the node's resident memory, and how far that is above the idle node.
    peak_megabytes: float
    added_megabytes: float


def megabytes(pid: int, field: str) -> float:
    return int(pathlib.Path(f"/proc/{pid}/status").read_text().partition(f"{field}:")[2].split()[0]) * 1024 / 1e6


def measure(site: Site, archive: Synthesizer, mark: int) -> RestoreCost:
    """Restores the quiet index on a new node."""
    with site.empty() as cluster:
        node = cluster.nodes[0]
        if "LD_PRELOAD" in site.variables and "slow_stat" not in pathlib.Path(f"/proc/{node.pid}/maps").read_text():
            raise Failure("a static binary cannot be given a slow stat; use that of `cargo build --release`")
        idle = megabytes(node.pid, "VmRSS")
        cpu_before = node.cpu_seconds()
        began = time.monotonic()
        require_restored(cluster, {"at": archive.millis(mark), "indices": [QUIET]}, TIMEOUT_SECONDS)
        peak = megabytes(node.pid, "VmHWM")
        cost = RestoreCost(time.monotonic() - began, node.cpu_seconds() - cpu_before, peak, peak - idle)
        found = {hit["_id"]: hit["_source"] for hit in cluster.call("GET", f"/{QUIET}/_search?size=100")["hits"]["hits"]}
    if found != {str(number): {"n": number} for number in range(archive.quiet_documents(mark))}:
        raise Failure(f"the restore to mark {mark} gives {found}")
    return cost


def with_slow_stat(site: Site) -> Site:
    shim = site.folder / "slow_stat.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-O2", "-o", shim, pathlib.Path(__file__).with_name("slow_stat.c")], check=True)
    return dataclasses.replace(site, variables={"LD_PRELOAD": str(shim)})


def history(site: Site, options: argparse.Namespace) -> Iterator[Figure]:
    """It always uses a folder, because filling a bucket would take far longer than the restores."""
    site.store = Folder(site.folder / "synthesized" / "repository")
    with site.cluster("busy") as cluster:
        cluster.call("PUT", f"/{QUIET}", {"mappings": {"properties": {"n": {"type": "long"}}}})
        for number in range(BUSY_INDICES):
            cluster.call("PUT", f"/busy-{number}", {"settings": {"number_of_shards": SHARDS_PER_INDEX}})
        cluster.settle()
        site.start_archive(cluster, interval="1s")
    marks = options.hours * HOUR_SECONDS
    archive = Synthesizer(site.store, marks)
    archive.write_marks()
    slow = with_slow_stat(site)
    new = measure(site, archive, marks)
    yield Figure(f"seconds for a restore from {options.hours} h of {BUSY_INDICES * SHARDS_PER_INDEX} busy shards", new.seconds, 5)
    yield Figure("  CPU seconds", new.cpu_seconds, 5)
    yield Figure("  megabytes of the node at its peak", new.peak_megabytes)
    yield Figure("  of those, more than the idle node", new.added_megabytes, 100)
    yield Figure("  seconds at 2 ms for a stat", measure(slow, archive, marks).seconds, 5)
    archive.downgrade()
    quarter = measure(site, archive, marks // 4)
    old = measure(slow, archive, marks)
    yield Figure("seconds in the format of 0.11, at 2 ms for a stat", old.seconds)
    yield Figure("  CPU seconds", old.cpu_seconds)
    yield Figure("  megabytes more than the idle node", old.added_megabytes)
    yield Figure("  more than for a quarter of the history", old.added_megabytes - quarter.added_megabytes, NOISE_MEGABYTES)

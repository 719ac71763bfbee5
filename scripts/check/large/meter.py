"""Measures what a step costs all nodes together."""

import contextlib
import dataclasses
import pathlib
import resource
import time
from collections.abc import Iterator

from lib import Failure
from lib.clusters import Cluster
from lib.disks import Disk

MB = 1 << 20


@dataclasses.dataclass
class Cost:
    """In seconds, and in bytes of the disk."""

    cpu: float
    wall: float
    read: int
    written: int


class Meter:
    def __init__(self, disk: Disk, clusters: list[Cluster]) -> None:
        self.disk, self.clusters = disk, clusters
        self.costs: dict[str, Cost] = {}

    def cpu_seconds(self) -> float:
        ended = resource.getrusage(resource.RUSAGE_CHILDREN)
        return ended.ru_utime + ended.ru_stime + sum(cluster.cpu_seconds() for cluster in self.clusters)

    @contextlib.contextmanager
    def step(self, name: str) -> Iterator[None]:
        (read, written), cpu, began = self.disk.traffic(), self.cpu_seconds(), time.monotonic()
        try:
            yield
        finally:
            # A death is the better reason for a request that has failed.
            for node in (node for cluster in self.clusters for node in cluster.serving):
                if node.running and (code := node.running.poll()) is not None:
                    raise Failure(f"{node.data.name} has died in the step '{name}', with {code}:\n{node.last_output()}")

        wall, cpu = time.monotonic() - began, self.cpu_seconds() - cpu
        read_after, written_after = self.disk.traffic()
        cost = self.costs[name] = Cost(cpu, wall, read_after - read, written_after - written)
        peak = max(peak_megabytes(node.pid) for cluster in self.clusters for node in cluster.serving)
        traffic = f"{cost.read / MB:9.1f} MB read {cost.written / MB:9.1f} MB written"
        print(f"  {name:<34}{cpu:8.2f} s of CPU {wall:8.2f} s {traffic}   most resident so far: {peak} MB", flush=True)

    @contextlib.contextmanager
    def cold_step(self, name: str) -> Iterator[None]:
        """A step that begins with an empty page cache, so that every byte that it needs counts."""
        self.disk.empty_cache([node for cluster in self.clusters for node in cluster.nodes])
        with self.step(name):
            yield


def peak_megabytes(pid: int) -> int:
    status = pathlib.Path(f"/proc/{pid}/status").read_text()
    return int(status.partition("VmHWM:")[2].split()[0]) >> 10

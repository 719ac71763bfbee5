"""A disk of a run's own, so that its read-ahead is fixed and all its traffic is the run's. It needs root."""

import contextlib
import dataclasses
import os
import pathlib
import subprocess
from collections.abc import Iterator, Sequence

from . import Failure
from .cgroups import MOUNT, parent_and_limits, reclaim
from .processes import Node

SECTOR_BYTES = 512
# The default of Linux.
READ_AHEAD_BYTES = 128 << 10


def run(*command: object) -> str:
    try:
        return subprocess.run([str(word) for word in command], capture_output=True, text=True, check=True).stdout.strip()
    except (OSError, subprocess.CalledProcessError) as problem:
        raise Failure(f"cannot make or use a loop device: {problem} {getattr(problem, 'stderr', '')}") from problem


def memory_cgroup(node: Node) -> pathlib.Path:
    """Returns the cgroup that `capped` has made."""
    return parent_and_limits(0)[0] / f"tandem-{os.getpid()}-{node.data.name}"


@dataclasses.dataclass
class Disk:
    folder: pathlib.Path
    # Its folder in /sys/block.
    device: pathlib.Path

    def traffic(self) -> tuple[int, int]:
        """Returns the bytes read and written so far. Those that still wait in the page cache are written first."""
        run("sync", "--file-system", self.folder)
        counters = (self.device / "stat").read_text().split()
        return int(counters[2]) * SECTOR_BYTES, int(counters[6]) * SECTOR_BYTES

    def empty_cache(self, nodes: Sequence[Node]) -> None:
        """Drops the files of the disk from the page cache, also those that these capped nodes have mapped."""
        run("sync", "--file-system", self.folder)
        for node in nodes:
            reclaim(memory_cgroup(node))
        for parent, _, names in os.walk(self.folder):
            for name in names:
                with contextlib.suppress(FileNotFoundError), pathlib.Path(parent, name).open("rb") as file:
                    os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)

    @contextlib.contextmanager
    def slowed(self, node: Node, rate: int) -> Iterator[None]:
        """Limits the bytes a second that a running, capped node reads, and those that it writes."""
        number = (self.device / "dev").read_text().strip()
        if not (MOUNT / "blkio").is_dir():
            limit = memory_cgroup(node) / "io.max"
            limit.write_text(f"{number} rbps={rate} wbps={rate}")
            try:
                yield
            finally:
                limit.write_text(f"{number} rbps=max wbps=max")
            return

        cgroup = MOUNT / "blkio" / memory_cgroup(node).name
        cgroup.mkdir()
        try:
            for direction in ("read", "write"):
                (cgroup / f"blkio.throttle.{direction}_bps_device").write_text(f"{number} {rate}")
            (cgroup / "cgroup.procs").write_text(str(node.pid))
            yield
        finally:
            with contextlib.suppress(ProcessLookupError):
                (MOUNT / "blkio" / "cgroup.procs").write_text(str(node.pid))
            cgroup.rmdir()


@contextlib.contextmanager
def own_disk(folder: pathlib.Path, size: int) -> Iterator[Disk]:
    """Mounts a new file system at `folder`. Its image is a sparse file beside it, which bypasses the page cache."""
    image = folder.with_suffix(".image")
    with contextlib.ExitStack() as stack:
        folder.mkdir()
        stack.callback(folder.rmdir)
        run("truncate", "--size", size, image)
        stack.callback(image.unlink)
        run("mkfs.ext4", "-q", "-m", "0", "-E", "lazy_itable_init=0,lazy_journal_init=0", image)

        device = run("losetup", "--direct-io=on", "--find", "--show", image)
        stack.callback(run, "losetup", "--detach", device)
        run("blockdev", "--setra", READ_AHEAD_BYTES // SECTOR_BYTES, device)
        run("mount", "-o", "discard", device, folder)
        stack.callback(run, "umount", folder)
        yield Disk(folder, pathlib.Path("/sys/block", pathlib.Path(device).name))

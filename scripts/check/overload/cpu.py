"""Confines this process and its future children to a share of the machine's processors."""

import contextlib
import math
import os
from collections.abc import Iterator
from pathlib import Path

MOUNT = Path("/sys/fs/cgroup")
# The kernel's default.
PERIOD_MICROSECONDS = 100_000


def enter_cgroup(cpus: float, undo: contextlib.ExitStack) -> None:
    """Makes the cgroup below the present one, whose limits therefore still apply."""
    rows = (line.split(":", 2) for line in Path("/proc/self/cgroup").read_text().splitlines())
    own = {controller: path.lstrip("/") for _, controllers, path in rows for controller in controllers.split(",")}
    is_version_1 = "cpu" in own
    parent = MOUNT / "cpu" / own["cpu"] if is_version_1 else MOUNT / own.get("", "")
    cgroup = parent / f"tandem-overload-{os.getpid()}"
    cgroup.mkdir()
    undo.callback(cgroup.rmdir)
    with (cgroup / ("cpu.cfs_quota_us" if is_version_1 else "cpu.max")).open("r+") as quota:
        quota.write(str(round(cpus * PERIOD_MICROSECONDS)))
    # With the default weight, all nodes together get as much as one thread of any other work.
    (cgroup / ("cpu.shares" if is_version_1 else "cpu.weight")).write_text("102400" if is_version_1 else "10000")
    (cgroup / "cgroup.procs").write_text(str(os.getpid()))
    undo.callback((parent / "cgroup.procs").write_text, str(os.getpid()))


@contextlib.contextmanager
def confined(cpus: float) -> Iterator[None]:
    """The children must have ended before the context does."""
    with contextlib.ExitStack() as undo:
        try:
            enter_cgroup(cpus, undo)
        except OSError as problem:
            processors = sorted(os.sched_getaffinity(0))[-math.ceil(cpus) :]
            os.sched_setaffinity(0, processors)
            print(f"No cgroup ({problem}), so everything is pinned to the processors {processors}.", flush=True)
        yield

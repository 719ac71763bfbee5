"""Caps the memory of a node, page cache included, or its CPU time, with a cgroup of version 1 or 2."""

import contextlib
import os
import pathlib
from collections.abc import Iterator

from . import Failure
from .processes import Node

MOUNT = pathlib.Path("/sys/fs/cgroup")
CPU_PERIOD_MICROS = 100_000


def cgroups_of(pid: int) -> dict[str, str]:
    """Returns the path for each controller. That of version 2 has the empty name."""
    rows = (line.split(":", 2) for line in pathlib.Path(f"/proc/{pid}/cgroup").read_text().splitlines())
    return {controller: path.lstrip("/") for _, controllers, path in rows for controller in controllers.split(",")}


def memory_cgroup_of(pid: int) -> pathlib.Path:
    paths = cgroups_of(pid)
    return MOUNT / "memory" / paths["memory"] if "memory" in paths else MOUNT / paths[""]


def reclaim(cgroup: pathlib.Path) -> None:
    """Drops the page cache of a cgroup, also the files that its processes have mapped."""
    if (cgroup / "memory.force_empty").exists():
        (cgroup / "memory.force_empty").write_text("1")
    else:
        # It fails when only memory without a file is left.
        with contextlib.suppress(BlockingIOError):
            (cgroup / "memory.reclaim").write_text((cgroup / "memory.current").read_text())


def parent_and_limits(limit: int) -> tuple[pathlib.Path, dict[str, int]]:
    """Returns the cgroup below which to make one, and its settings. The first is the limit, and the second forbids swapping."""
    own = cgroups_of(os.getpid())
    if "memory" in own:
        # A container may see its own cgroup at the root of the mount.
        below = MOUNT / "memory" / own["memory"]
        return below if below.is_dir() else MOUNT / "memory", {"memory.limit_in_bytes": limit, "memory.swappiness": 0}
    # In version 2, a cgroup that has processes cannot hand the controller down.
    below = MOUNT / own.get("", "")
    for parent in (below, *below.parents):
        if (handed_down := parent / "cgroup.subtree_control").exists() and "memory" in handed_down.read_text().split():
            return parent, {"memory.max": limit, "memory.swap.max": 0}
    raise OSError(f"no cgroup from {below} upwards hands down the memory controller")


def cannot_cap(problem: OSError) -> Failure:
    return Failure(f"cannot cap the memory of a node: {problem}. That needs root, and {MOUNT} mounted for writing.")


def require_cgroups() -> None:
    try:
        parent, _ = parent_and_limits(0)
        if not os.access(parent, os.W_OK):
            raise OSError(f"{parent} is not writable")
    except OSError as problem:
        raise cannot_cap(problem) from problem


@contextlib.contextmanager
def capped(node: Node, limit: int) -> Iterator[None]:
    """Makes a node start in a cgroup of its own. It must have ended before the context does."""
    with contextlib.ExitStack() as stack:
        try:
            parent, limits = parent_and_limits(limit)
            cgroup = parent / f"tandem-{os.getpid()}-{node.data.name}"
            cgroup.mkdir()
            stack.callback(cgroup.rmdir)
            for name, value in limits.items():
                # A kernel without swap lacks its file.
                if "swap" not in name or (cgroup / name).exists():
                    (cgroup / name).write_text(str(value))
        except OSError as problem:
            raise cannot_cap(problem) from problem
        node.command = ["sh", "-c", 'echo $$ > "$0" && exec "$@"', cgroup / "cgroup.procs", *node.command]
        yield


@contextlib.contextmanager
def throttled(node: Node, processors: float) -> Iterator[None]:
    """Limits the CPU time of a node. In version 2 this uses the cgroup of `capped`, which must have been entered before."""
    quota = round(processors * CPU_PERIOD_MICROS)
    with contextlib.ExitStack() as stack:
        try:
            if (MOUNT / "cpu").is_dir():
                cgroup = MOUNT / "cpu" / f"tandem-{os.getpid()}-{node.data.name}"
                cgroup.mkdir()
                stack.callback(cgroup.rmdir)
                (cgroup / "cpu.cfs_period_us").write_text(str(CPU_PERIOD_MICROS))
                (cgroup / "cpu.cfs_quota_us").write_text(str(quota))
                node.command = ["sh", "-c", 'echo $$ > "$0" && exec "$@"', cgroup / "cgroup.procs", *node.command]
            else:
                cgroup = parent_and_limits(0)[0] / f"tandem-{os.getpid()}-{node.data.name}"
                (cgroup / "cpu.max").write_text(f"{quota} {CPU_PERIOD_MICROS}")
        except OSError as problem:
            raise Failure(f"cannot limit the CPU time of a node: {problem}") from problem
        yield

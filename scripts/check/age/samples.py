"""Samples what the clusters hold, and computes how much that grows in the second half of a run."""

import contextlib
import json
import os
import pathlib
import re
import time
from collections.abc import Iterable, Iterator, Mapping, Sequence

from lib import Failure
from lib.client import PROBLEMS
from lib.clusters import Cluster
from lib.processes import Node
from lib.stores import Store

from .timers import Times

# The number of segments swings by more than the allowed growth, and these counts with it. A leak shows in LASTING instead.
FILES, OBJECTS = "files on disk", "objects"
# The paused follower, which is the oldest of what comes and goes, lives for about three.
LASTING = "most files older than five periods"
# These last without a leak: the markers that a copy has once it was resynced, and lost writes, which wait for an operator. A store that is
# left behind still shows by its other files.
MEANT_TO_LAST = re.compile(r"/indices/[^/]+/\d+/(generation|generation-\d+/(prepared|tombstones)\.json)$|/dropped/")


def files_of(cluster: Cluster) -> list[str]:
    return [os.path.join(parent, name) for node in cluster.nodes for parent, _, names in os.walk(node.data) for name in names]


def sizes_below(folder: pathlib.Path) -> Iterator[int]:
    for parent, _, names in os.walk(folder):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                yield pathlib.Path(parent, name).stat().st_size


def of_node(node: Node) -> dict[str, int]:
    if not node.running or node.running.poll() is not None:
        raise Failure(f"{node.data.name} has died:\n{node.last_output()}")
    process = pathlib.Path(f"/proc/{node.pid}")
    status = {name: value.split() for name, _, value in (line.partition(":") for line in (process / "status").read_text().splitlines())}
    return {
        # Without mapped files, which the kernel takes back when it likes.
        "memory bytes": int(status["RssAnon"][0]) * 1024,
        "open files": len(list((process / "fd").iterdir())),
        "threads": int(status["Threads"][0]),
        "maps": (process / "maps").read_bytes().count(b"\n"),
        FILES: len(list(sizes_below(node.data))),
        "bytes of indices": sum(sizes_below(node.data / "indices")),
    }


def stored_state(cluster: Cluster) -> str:
    """Returns Raft's snapshot, which alone has all of the state. Its ring of the last thousand commands would only dilute growth."""
    for path in cluster.nodes[0].data.glob("raft/snapshot.json"):
        snapshot = json.loads(path.read_bytes().rpartition(b"#crc32=")[0])
        del snapshot["recent"]
        return json.dumps(snapshot, separators=(",", ":"))
    return ""


def of_cluster(cluster: Cluster) -> dict[str, int | None]:
    """What cannot be read now is None, so that a series that is never sampled gets a verdict too."""
    nodes = [of_node(node) for node in cluster.nodes]
    shown = None
    with contextlib.suppress(*PROBLEMS):
        shown = len(json.dumps(cluster.call("GET", "/_cluster/state")))
    return {
        **{name: sum(node[name] for node in nodes) for name in nodes[0]},
        "cluster state bytes, as shown": shown,
        "cluster state bytes, as stored": len(stored_state(cluster)) or None,
    }


class Lasting:
    """Counts the names that have been present for longer than `age` seconds."""

    def __init__(self, age: float) -> None:
        self.age, self.most = age, 0
        self.since: dict[str, float] = {}

    def count(self, names: Iterable[str], second: float) -> int:
        """Returns the highest count so far, because a shard that moves lowers it for a while."""
        self.since = {name: self.since.get(name, second) for name in names if not MEANT_TO_LAST.search(name)}
        self.most = max(self.most, sum(second - since > self.age for since in self.since.values()))
        return self.most


class Sampler:
    """Appends each sample to `path`, as a line of JSON."""

    def __init__(self, clusters: Sequence[Cluster], stores: Mapping[str, Store], times: Times, path: pathlib.Path) -> None:
        self.clusters, self.stores, self.times, self.path = clusters, stores, times, path
        self.began = time.monotonic()
        self.samples: list[tuple[float, dict[str, int | None]]] = []
        self.lasting = {name: Lasting(5 * times.period) for name in [*(cluster.name for cluster in clusters), *stores]}

    def take(self) -> None:
        sample = {f"{cluster.name}: {name}": value for cluster in self.clusters for name, value in of_cluster(cluster).items()}
        files = {cluster.name: files_of(cluster) for cluster in self.clusters}
        for name, store in self.stores.items():
            objects = store.objects("")
            files[name] = list(objects)
            sample |= {f"{name}: {OBJECTS}": len(objects), f"{name}: bytes": sum(size for size, _ in objects.values())}
        second = time.monotonic() - self.began
        sample |= {f"{name}: {LASTING}": self.lasting[name].count(names, second) for name, names in files.items()}
        self.samples.append((second, sample))
        cpu_seconds = sum(cluster.cpu_seconds() for cluster in self.clusters)
        with self.path.open("a") as file:
            print(json.dumps({"second": round(second), "cpu seconds": round(cpu_seconds, 1), **sample}), file=file)
        self.keep_inventory(int(second / self.times.period))

    def keep_inventory(self, period: int) -> None:
        """Once in a period, stores the states and the names of all files. They show what has grown, after the nodes are wiped."""
        if (folder := self.path.with_name("inventories") / f"{period:02}").exists():
            return
        folder.mkdir(parents=True)
        for cluster in self.clusters:
            (folder / f"{cluster.name}.json").write_text(stored_state(cluster))
        files = [file for cluster in self.clusters for file in files_of(cluster)]
        files += [f"{name}/{key} {size}" for name, store in self.stores.items() for key, (size, _) in store.objects("").items()]
        (folder / "files.txt").write_text("\n".join(sorted(files)))

    def levels(self) -> Iterator[tuple[str, list[int], list[int]]]:
        """Yields the samples of each series before the middle of the run, and before its end. Both span whole periods and turns."""
        span = 4 * max(self.times.period, self.times.turn)
        for name in dict.fromkeys(name for _, sample in self.samples for name in sample):
            middle, end = (
                [value for second, sample in self.samples if (value := sample[name]) is not None and until - span < second <= until]
                for until in (self.times.whole / 2, self.times.whole)
            )
            yield name, middle, end

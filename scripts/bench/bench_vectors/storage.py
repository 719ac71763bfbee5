"""What writing vectors costs: the time of loading and merging, and the bytes on disk and on the link to a follower."""

import contextlib
import pathlib
import socket
import time
from collections.abc import Callable, Iterator

from bench_link import CountingProxy
from bench_shapes import ONE_COPY
from lib import Failure
from lib.client import call
from lib.clusters import awaited
from lib.processes import Node, wait_until_quiet

from .data import Floats, to_json

INDEX = "vectors"
M = 16
EF_CONSTRUCTION = 100
THRESHOLD = "index.knn.advanced.approximate_threshold"
BULK_VECTORS = 250
ADDITIONS = 20
LINK_VECTORS = 2000
TRIM_TIMEOUT_SECONDS = 300


@contextlib.contextmanager
def timed(name: str, cpu_seconds: Callable[[], float]) -> Iterator[None]:
    began = time.perf_counter()
    cpu_before = cpu_seconds()
    yield
    print(f"{name}: {time.perf_counter() - began:.1f} s, {cpu_seconds() - cpu_before:.1f} CPU s", flush=True)


def create(node: Node, dimension: int, space: str, compression: str) -> None:
    """The index builds no graphs yet."""
    method = {"name": "hnsw", "parameters": {"m": M, "ef_construction": EF_CONSTRUCTION}}
    field = {"type": "knn_vector", "dimension": dimension, "space_type": space, "method": method}
    if compression != "1x":
        field |= {"mode": "on_disk", "compression_level": compression}
    settings = {**ONE_COPY, "index.knn": True, THRESHOLD: -1}
    call(node.url, "PUT", f"/{INDEX}", {"settings": settings, "mappings": {"properties": {"v": field}}})


def write(node: Node, vectors: Floats, first_id: int) -> None:
    for start in range(0, len(vectors), BULK_VECTORS):
        numbered = enumerate(vectors[start : start + BULK_VECTORS], first_id + start)
        lines = b"".join(b'{"index":{"_id":"%d"}}\n{"v": %b}\n' % (number, to_json(vector)) for number, vector in numbered)
        response = call(node.url, "POST", f"/{INDEX}/_bulk?filter_path=errors,items.*.error", lines)
        if response["errors"]:
            raise Failure(f"Tandem has refused vectors: {str(response)[:500]}")
    call(node.url, "POST", f"/{INDEX}/_refresh")


def force_merge(node: Node) -> None:
    for step in ("_forcemerge?max_num_segments=1", "_refresh", "_flush"):
        call(node.url, "POST", f"/{INDEX}/{step}", timeout=6 * 3600)
    wait_until_quiet(node.pid)


def load(node: Node, vectors: Floats) -> None:
    """Builds one graph in one segment, as faiss does. The last vector comes late, so that there is something to merge."""
    with timed("loading without graphs", node.cpu_seconds):
        write(node, vectors[:-1], 0)
        wait_until_quiet(node.pid)
    with timed("force merge that builds the graph", node.cpu_seconds):
        call(node.url, "PUT", f"/{INDEX}/_settings", {THRESHOLD: 0})
        write(node, vectors[-1:], len(vectors) - 1)
        force_merge(node)
    stats = call(node.url, "GET", f"/{INDEX}/_stats")["_all"]["primaries"]
    if stats["docs"]["count"] != len(vectors):
        raise Failure(f"the index has {stats['docs']['count']:,} of {len(vectors):,} vectors")
    if call(node.url, "GET", f"/{INDEX}/_source/0")["v"] != vectors[0].tolist():
        raise Failure("_source differs from what was sent")


def measure_disk(node: Node, count: int) -> None:
    """Waits until the node has trimmed its translog, about 90 s after the last write. What remains of the translog is counted."""

    def settled_bytes() -> int | None:
        copy = call(node.url, "GET", f"/{INDEX}/_stats?level=shards")["indices"][INDEX]["shards"]["0"][0]
        return None if copy["tandem"]["history"]["operations"] else int(copy["store"]["size_in_bytes"])

    size = awaited("the translog to be trimmed", settled_bytes, TRIM_TIMEOUT_SECONDS, pause=1)
    print(f"bytes of a vector on disk, once the translog is trimmed: {size / count:,.0f}", flush=True)


def measure_merges(node: Node, vectors: Floats) -> None:
    """Leaves the index with the vectors that it had."""
    with timed(f"force merge after {ADDITIONS} additions", node.cpu_seconds):
        write(node, -vectors[:ADDITIONS], len(vectors))
        force_merge(node)
    with timed("force merge after one delete", node.cpu_seconds):
        call(node.url, "DELETE", f"/{INDEX}/_doc/0?refresh=true")
        force_merge(node)
    with timed("force merge after a tenth is written again", node.cpu_seconds):
        for number in range(len(vectors), len(vectors) + ADDITIONS):
            call(node.url, "DELETE", f"/{INDEX}/_doc/{number}")
        write(node, vectors[: len(vectors) // 10], 0)
        force_merge(node)


def measure_link(binary: str, folder: pathlib.Path, vectors: Floats, space: str) -> None:
    """Counts both directions, while a follower receives the vectors as operations."""
    sample = vectors[:LINK_VECTORS]
    with contextlib.ExitStack() as stack:
        leader, follower = (stack.enter_context(Node(binary, folder, name, [f"cluster.name={name}"])) for name in ("leader", "follower"))
        proxy = CountingProxy(stack.enter_context(socket.create_server(("127.0.0.1", 0))), leader.transport_port)
        remote = {"mode": "proxy", "proxy_address": proxy.address}
        call(follower.url, "PUT", "/_cluster/settings", {"persistent": {"cluster.remote.leader": remote}})
        create(leader, sample.shape[1], space, "1x")
        replication = f"/_plugins/_replication/{INDEX}"
        call(follower.url, "PUT", f"{replication}/_start", {"leader_alias": "leader", "leader_index": INDEX})
        awaited("the follower to start", lambda: call(follower.url, "GET", f"{replication}/_status")["status"] == "SYNCING")
        before = proxy.carried
        write(leader, sample, 0)
        last = awaited("the follower to catch up", lambda: call(follower.url, "GET", f"/{INDEX}/_source/{len(sample) - 1}"))
        print(f"bytes of a vector on the link: {(proxy.carried - before) / len(sample):,.0f}", flush=True)
        if last["v"] != sample[-1].tolist():
            raise Failure("the follower's _source differs from what was sent")

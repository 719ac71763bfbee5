"""Measures vector search beside faiss's HNSW at the same recall, and what vectors cost on disk, in merges and on the link.

    pip install numpy orjson faiss-cpu
    export PYTHONPATH=scripts:scripts/bench
    python3 -m bench_vectors target/release/tandem
    python3 -m bench_vectors target/release/tandem --vectors 300000 --compression 32x --memory 400 --only search

Vectors are generated from a seed, or come from --embeddings, a file that `python3 -m bench_vectors.embed` can make with a model. They are
sent as Python prints 32-bit floats. Both engines have one graph with m 16 and ef_construction 100, and return the ids of the 10 nearest.
Times are the medians of the rounds' means, and each round has new queries. "search" is the query phase within the node.
The part "disk" waits until the translog is trimmed, about 90 s after loading.

It fails if an engine cannot reach the recall, or if _source differs from what was sent.
"""

import argparse
import contextlib
import os
import pathlib
import re
import shutil
import sys
from collections.abc import Iterator

import numpy
from lib.cgroups import capped, require_cgroups
from lib.client import PROBLEMS, Connection, call
from lib.processes import Node, begin_run

from . import data, storage
from .search import Faiss, Tandem, compare

PARTS = ("search", "faiss", "disk", "merge", "link")
# A smaller segment has no graph.
VECTORS_MIN = 1000


def evict_from_page_cache(folder: pathlib.Path) -> None:
    for path in folder.rglob("*"):
        if path.is_file():
            with path.open("rb") as file:
                os.fsync(file.fileno())
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


@contextlib.contextmanager
def running(binary: str, folder: pathlib.Path, name: str, megabytes: int | None) -> Iterator[Node]:
    node = Node(binary, folder, name)
    with contextlib.ExitStack() as stack:
        if megabytes:
            # Pages that are cached already would not count against the cap.
            evict_from_page_cache(node.data)
            stack.enter_context(capped(node, megabytes * 1_000_000))
        stack.enter_context(node)
        call(node.url, "GET", "/_cluster/health?wait_for_status=green&timeout=120s")
        try:
            yield node
        finally:
            if node.has_exited():
                print(f"the node has exited:\n{node.last_output()}", file=sys.stderr)


def memory_limit(node: Node) -> float:
    """Returns the bytes that the node says it may use."""
    with contextlib.closing(Connection(node.url)) as connection:
        metrics = connection.raw("GET", "/_prometheus/metrics")[1].decode()
    return float(re.findall(r"^tandem_node_memory_limit_bytes\S* (\S+)", metrics, re.MULTILINE)[0])


def measure_indices(options: argparse.Namespace, folder: pathlib.Path, vectors: data.Floats, queries: data.Floats) -> None:
    batches = numpy.split(queries, 1 + options.rounds)
    exact = data.exact_neighbours(vectors, batches[0])
    rivals: list[Faiss] = []

    def print_default_recall(tandem: Tandem) -> None:
        print(f"recall with the default parameters: {data.recall(tandem.search(batches[0], None)[1], exact):.3f}", flush=True)

    for position, compression in enumerate(options.compression):
        print(f"\ncompression {compression}", flush=True)
        with running(options.tandem, folder, compression, None) as node:
            storage.create(node, vectors.shape[1], options.space, compression)
            storage.load(node, vectors)
        with running(options.tandem, folder, compression, options.memory) as node:
            print(f"restarted as process {node.pid}, with {memory_limit(node) / 1e6:,.0f} MB", flush=True)
            # All that does not write to this node runs while its translog ages.
            if position == 0 and "link" in options.only:
                storage.measure_link(options.tandem, folder, vectors, options.space)
            if position == 0 and "faiss" in options.only:
                rivals.append(Faiss(vectors, options.space))
            tandem = Tandem(node)
            print_default_recall(tandem)
            if "search" in options.only or rivals:
                compare([tandem, *rivals], batches, exact, options.recall)
            if "disk" in options.only:
                storage.measure_disk(node, len(vectors))
            if "merge" in options.only:
                storage.measure_merges(node, vectors)
                print_default_recall(tandem)
        shutil.rmtree(node.data)


def run(options: argparse.Namespace, folder: pathlib.Path) -> None:
    if options.memory:
        require_cgroups()
    count = options.vectors + options.queries * (1 + options.rounds)
    rows = data.read(options.embeddings, count) if options.embeddings else data.generate(count, options.dimension)
    vectors, queries = numpy.split(rows, [options.vectors])
    print(f"{len(vectors):,} vectors of {vectors.shape[1]} dimensions, {options.space}", flush=True)
    if options.only == ["link"]:
        storage.measure_link(options.tandem, folder, vectors, options.space)
    else:
        measure_indices(options, folder, vectors, queries)


def parsed() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tandem", help="the binary")
    parser.add_argument("--only", nargs="+", choices=PARTS, default=PARTS, help="(all)")
    parser.add_argument("--vectors", type=int, default=25_000, help="(%(default)s)")
    parser.add_argument("--dimension", type=int, default=768, help="of generated vectors (%(default)s)")
    parser.add_argument("--embeddings", type=pathlib.Path, help="a .npy file with a row for each vector and query")
    parser.add_argument("--space", choices=("l2", "innerproduct", "cosinesimil"), default="l2", help="(%(default)s)")
    parser.add_argument("--compression", nargs="+", choices=("1x", "2x", "4x", "8x", "16x", "32x"), default=["1x"], help="(1x)")
    parser.add_argument("--memory", type=int, help="megabytes for the node once it is loaded, page cache included; needs root")
    parser.add_argument("--recall", type=float, default=0.95, help="(%(default)s)")
    parser.add_argument("--queries", type=int, default=250, help="of a round (%(default)s)")
    parser.add_argument("--rounds", type=int, default=3, help="(%(default)s)")
    options = parser.parse_args()
    if min(options.dimension, options.queries, options.rounds) <= 0 or options.vectors < VECTORS_MIN:
        parser.error(f"--dimension, --queries and --rounds must be positive, and --vectors at least {VECTORS_MIN}")
    return options


def main() -> int:
    options = parsed()
    folder = begin_run("vectors")
    try:
        run(options, folder)
    except PROBLEMS as problem:
        print(f"bench_vectors: {problem}", file=sys.stderr)
        return 1
    finally:
        shutil.rmtree(folder)
    return 0


if __name__ == "__main__":
    sys.exit(main())

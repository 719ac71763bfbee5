#!/usr/bin/env python3
"""Measures how long the branch of a rehearsal takes to open, and how much disk it adds: two clusters of one node each.

    scripts/bench/bench-rehearsal.py target/release/tandem 10 100

The leader indexes one shard and clones it by hard links, so only the follower needs the whole size on its disk. Both figures are taken for
an idle group, and then while a client writes to every shard; the disk then includes what the followers have received meanwhile.
"""

import argparse
import base64
import contextlib
import os
import pathlib
import signal
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from bench import Node
from lib import Failure
from lib.client import NDJSON, Connection, call

GROUP = "/_plugins/_replication/_group/bench"
DOCUMENT_BYTES = 6_000
BATCH_DOCUMENTS = 500
POLL_SECONDS = 0.25


def bulk(node: Any, lines: str) -> None:
    with contextlib.closing(Connection(node.url)) as connection:
        status, text = connection.raw("POST", "/_bulk?filter_path=errors", lines.encode(), NDJSON)
    if status != 200 or "true" in str(text):
        raise Failure(f"a bulk request has failed: {status} {text!r}")


def fill(leader: Any, shard_bytes: float, indices: list[str]) -> None:
    """Makes one shard of random bytes, which do not compress, and clones it."""
    mappings = {"properties": {"blob": {"type": "binary"}, "n": {"type": "long"}}}
    call(leader.url, "PUT", "/seed", {"settings": {"number_of_replicas": 0}, "mappings": mappings})
    documents = max(1, round(shard_bytes / DOCUMENT_BYTES))
    for first in range(0, documents, BATCH_DOCUMENTS):
        blobs = (base64.b64encode(os.urandom(DOCUMENT_BYTES)).decode() for _ in range(min(BATCH_DOCUMENTS, documents - first)))
        bulk(leader, "".join(f'{{"index":{{"_index":"seed"}}}}\n{{"blob":"{blob}"}}\n' for blob in blobs))
    call(leader.url, "POST", "/seed/_forcemerge?max_num_segments=1")
    call(leader.url, "PUT", "/seed/_block/write")
    for index in indices:
        call(leader.url, "POST", f"/seed/_clone/{index}", {"settings": {"index.number_of_replicas": 0, "index.blocks.write": False}})


def follow(leader: Any, follower: Any, indices: int, limit: float) -> None:
    settings = {"cluster.remote.east.seeds": [f"127.0.0.1:{leader.transport_port}"]}
    call(follower.url, "PUT", "/_cluster/settings", {"persistent": settings})
    call(follower.url, "PUT", GROUP, {"leader_alias": "east", "pattern": "data-*"})
    deadline = time.monotonic() + limit
    while (status := call(follower.url, "GET", f"{GROUP}/_status"))["status"] != "SYNCING" or len(status["indices"]) < indices:
        if time.monotonic() > deadline:
            raise Failure(f"the follower has not copied the group within {limit} s")
        time.sleep(POLL_SECONDS)


def disk_bytes(folder: str) -> int:
    """Returns the space that a folder takes. A file with several links counts once."""
    blocks: dict[int, int] = {}
    for parent, folders, files in os.walk(folder):
        for name in folders + files:
            # A running node deletes files.
            with contextlib.suppress(FileNotFoundError):
                found = pathlib.Path(parent, name).stat()
                blocks[found.st_ino] = found.st_blocks
    return sum(blocks.values()) * 512


@contextlib.contextmanager
def writing(leader: Any, indices: list[str]) -> Iterator[None]:
    lines, done = "".join(f'{{"index":{{"_index":"{index}"}}}}\n{{"n":1}}\n' for index in indices), threading.Event()

    def write() -> None:
        while not done.wait(POLL_SECONDS):
            bulk(leader, lines)

    bulk(leader, lines)
    writer = threading.Thread(target=write)
    writer.start()
    try:
        yield
    finally:
        done.set()
        writer.join()


def rehearse(follower: Any, what: str) -> None:
    before, began = disk_bytes(follower.data), time.monotonic()
    branch = call(follower.url, "POST", f"{GROUP}/_rehearsal", {})["branch"]
    took, added = time.monotonic() - began, disk_bytes(follower.data) - before
    if branch["left_out_count"]:
        raise Failure(f"the branch lacks indices: {branch['left_out']}")
    size, extra = f"{before / 1e9:.2f} GB in {branch['shards']} shards", f"{added / 1e6:.1f} MB ({added / before:.3%})"
    print(f"{what}: {size} opened in {took:.2f} s, with {extra} more disk", flush=True)
    call(follower.url, "DELETE", f"{GROUP}/_rehearsal")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tandem", help="the binary")
    parser.add_argument("gigabytes", type=float, help="the size of the group")
    parser.add_argument("shards", type=int, help="how many shards it has, each in an index of its own")
    parser.add_argument("--limit", type=float, default=1800, help="seconds that the follower's first copy may take (1800)")
    parser.add_argument("--logs", help="a folder for the nodes' data and logs; the logs stay there")
    options = parser.parse_args()
    # Exit normally on SIGTERM, so that the nodes are stopped too.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    indices = [f"data-{number:05}" for number in range(options.shards)]
    settings = [f"cluster.max_shards_per_node={max(2 * options.shards + 1, 1000)}"]
    with contextlib.ExitStack() as stack:
        folder = options.logs or stack.enter_context(tempfile.TemporaryDirectory(prefix="tandem-bench-"))
        pathlib.Path(folder).mkdir(parents=True, exist_ok=True)
        try:
            east, west = (stack.enter_context(Node(options.tandem, folder, name, settings)) for name in ("east", "west"))
            fill(east, options.gigabytes * 1e9 / options.shards, indices)
            follow(east, west, options.shards, options.limit)
            rehearse(west, "idle")
            with writing(east, indices):
                rehearse(west, "under writes")
        except Failure as failure:
            print(f"bench-rehearsal: {failure}", file=sys.stderr)
            return 1
    return 0


if __name__ == "__main__":
    sys.exit(main())

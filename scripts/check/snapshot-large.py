#!/usr/bin/env python3
"""Takes a snapshot of a large index on three nodes while a client writes, wipes the cluster, restores, and compares digests.

    scripts/check/snapshot-large.py target/release/tandem [--megabytes 1024] [--port 25700]

It needs about three times the index's size in the temporary folder. Exit status 1 if the digests differ.
"""

import argparse
import base64
import hashlib
import os
import pathlib
import shutil
import sys
import tempfile
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from lib.client import call
from lib.processes import cluster_of

SHARDS = 3
# The random bytes of one document. As Base64 they take a third more in the index.
DOCUMENT_BYTES = 48 << 10
BATCH = 100


class Cluster:
    """Three nodes on the loopback address, with their data below `folder`."""

    def __init__(self, binary, folder, port):
        ports = [(port + node, port + 10 + node) for node in range(3)]
        self.nodes = cluster_of(binary, folder, "large", ports, [f"path.repo={folder}/repo"])

    def start(self):
        for node in self.nodes:
            node.start()
        self.nodes[0].wait_until(lambda: self.call("GET", "/_cluster/health?wait_for_nodes=3&timeout=1s"))
        self.call("PUT", "/_snapshot/r", {"type": "fs", "settings": {"location": "r", "max_snapshot_bytes_per_sec": "0"}})

    def wipe(self):
        for node in self.nodes:
            node.kill()
            shutil.rmtree(node.data, ignore_errors=True)

    def call(self, method, path, body=None):
        return call(self.nodes[0].url, method, path, body)


def write(cluster, first, count, size):
    lines = (b'{"index":{"_id":"%d"}}\n{"noise":"%s"}\n' % (n, base64.b64encode(os.urandom(size))) for n in range(first, first + count))
    for item in cluster.call("POST", "/large/_bulk", b"".join(lines))["items"]:
        if "error" in item["index"]:
            raise RuntimeError(f"a write failed: {item['index']['error']}")


def documents(cluster, shard):
    """Returns (sequence number, id, hash of the value) of each document of a shard, sorted."""
    found = []
    page = cluster.call("POST", f"/large/_search?scroll=5m&preference=_shards:{shard}", {"size": 200, "seq_no_primary_term": True})
    while page["hits"]["hits"]:
        found += [(hit["_seq_no"], hit["_id"], hashlib.sha256(hit["_source"]["noise"].encode()).hexdigest()) for hit in page["hits"]["hits"]]
        page = cluster.call("POST", "/_search/scroll", {"scroll": "5m", "scroll_id": page["_scroll_id"]})
    return sorted(found)


def snapshot(cluster, name):
    cluster.call("PUT", f"/_snapshot/r/{name}?wait_for_completion=true")
    stats = cluster.call("GET", f"/_snapshot/r/{name}/_status")["snapshots"][0]["stats"]
    copied, total = (stats[part]["size_in_bytes"] / 1e6 for part in ("incremental", "total"))
    print(f"snapshot {name}: {copied:.1f} of {total:.0f} MB in {stats['time_in_millis'] / 1e3:.1f} s, {stats['bytes_per_second'] / 1e6:.0f} MB/s")
    return total


def run(cluster, megabytes):
    cluster.start()
    mappings = {"enabled": False}
    cluster.call("PUT", "/large", {"settings": {"number_of_shards": SHARDS, "number_of_replicas": 0}, "mappings": mappings})
    written = 0
    while written * DOCUMENT_BYTES * 4 // 3 < megabytes << 20:
        write(cluster, written, BATCH, DOCUMENT_BYTES)
        written += BATCH
    acknowledged, stop = [written], threading.Event()

    def load():
        while not stop.wait(0.01):
            write(cluster, acknowledged[0], 10, 256)
            acknowledged[0] += 10

    writer = threading.Thread(target=load, daemon=True)
    writer.start()
    snapshot(cluster, "first")
    required = acknowledged[0]
    total = snapshot(cluster, "second")
    if not writer.is_alive():
        raise RuntimeError("the load has failed")
    stop.set()
    writer.join()
    print(f"written meanwhile: {acknowledged[0] - written} documents")
    cluster.call("DELETE", "/_snapshot/r/first")
    cluster.call("POST", "/large/_refresh")
    before = [documents(cluster, shard) for shard in range(SHARDS)]

    cluster.wipe()
    cluster.start()
    began = time.monotonic()
    cluster.call("POST", "/_snapshot/r/second/_restore?wait_for_completion=true")
    seconds = time.monotonic() - began
    print(f"restore into a new cluster: {total:.0f} MB in {seconds:.1f} s, {total / seconds:.0f} MB/s")
    after = [documents(cluster, shard) for shard in range(SHARDS)]
    # Each restored shard must be a prefix of the original, and hold every write that was acknowledged before the snapshot was requested.
    expected = [original[: len(restored)] for original, restored in zip(before, after)]
    digests = [hashlib.sha256(repr(shards).encode()).hexdigest() for shards in (expected, after)]
    lost = set(range(required)) - {int(document[1]) for shard in after for document in shard}
    print(f"{sum(map(len, after))} documents, {len(lost)} acknowledged ones missing\noriginal {digests[0]}\nrestored {digests[1]}")
    return digests[0] == digests[1] and not lost


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("binary")
    parser.add_argument("--megabytes", type=int, default=1024)
    parser.add_argument("--port", type=int, default=25700, help="the first of 13 ports")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="tandem-snapshot-") as folder:
        cluster = Cluster(options.binary, folder, options.port)
        try:
            return 0 if run(cluster, options.megabytes) else 1
        finally:
            cluster.wipe()


if __name__ == "__main__":
    sys.exit(main())

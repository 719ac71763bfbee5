"""Writes the documents, and reads them back."""

import contextlib
import itertools
import json
import random
import threading
import zlib
from concurrent.futures import ThreadPoolExecutor

from bench_archive.documents import BULK_DOCUMENTS, INDEX, generated, send
from lib import Failure
from lib.client import PROBLEMS, Connection, Refused
from lib.clusters import LIMIT_SECONDS, Cluster, awaited

LOADERS = 2
# One document of this many gets an id of ours. That is more than a compressed block holds, so no two of them share one.
NAMED_EVERY = 200
STEADY_DOCUMENTS = 100
HITS = 10


class Data:
    def __init__(self) -> None:
        self.documents, self.drawing = generated(), threading.Lock()
        self.sent = self.sent_bytes = self.acknowledged = 0
        self.first_source = self.last_source = ""
        # Of the sources of the loaded documents that have an id of ours.
        self.checksums: dict[str, int] = {}
        # The last id of each acknowledged write after the load. In a count, a write that failed but was made would hide a lost one.
        self.last_ids: list[str] = []

    def bulk(self, count: int, *, last_id: str = "") -> bytes:
        with self.drawing:
            sources, actions = list(itertools.islice(self.documents, count)), ['{"index":{}}'] * count
            for place in range(0, 0 if last_id else count, NAMED_EVERY):
                key = str(self.sent + place)
                actions[place], self.checksums[key] = json.dumps({"index": {"_id": key}}), zlib.crc32(sources[place].encode())
            if last_id:
                actions[-1] = json.dumps({"index": {"_id": last_id}})
            self.sent, self.sent_bytes = self.sent + count, self.sent_bytes + sum(map(len, sources))
            if not last_id:
                self.first_source, self.last_source = self.first_source or sources[0], sources[-1]
        return "\n".join([*itertools.chain.from_iterable(zip(actions, sources, strict=True)), ""]).encode()

    def load(self, cluster: Cluster, documents: int) -> None:
        """Returns when the merges have ended too, so that they count for no later step."""
        counts = [min(BULK_DOCUMENTS, documents - first) for first in range(0, documents, BULK_DOCUMENTS)]
        with ThreadPoolExecutor(LOADERS) as loaders:
            list(loaders.map(lambda count: send(cluster, self.bulk(count)), counts))
        self.acknowledged += documents
        cluster.call("POST", f"/{INDEX}/_refresh")
        self.await_merges(cluster)

    def await_merges(self, cluster: Cluster) -> None:
        """Looks twice, because no merge runs for a moment between one and the next."""
        seen: list[dict[str, int]] = []

        def is_merged() -> bool:
            seen.append(cluster.call("GET", f"/{INDEX}/_stats/merge")["_all"]["total"]["merges"])
            return seen[-2:-1] == seen[-1:] and not seen[-1]["current"]

        awaited("the merges to end", is_merged, LIMIT_SECONDS + self.acknowledged / 10_000, pause=0.25)

    def write(self, cluster: Cluster) -> None:
        last_id = f"steady-{self.sent}"
        send(cluster, self.bulk(STEADY_DOCUMENTS, last_id=last_id))
        self.last_ids.append(last_id)
        self.acknowledged += STEADY_DOCUMENTS

    def overwrite(self, cluster: Cluster, key: str) -> None:
        """Replaces a loaded document, for which the shard must look its id up."""
        del self.checksums[key]
        if (answer := cluster.call("PUT", f"/{INDEX}/_doc/{key}?refresh=true", json.loads(self.first_source)))["result"] != "updated":
            raise Failure(f"the document {key} was not replaced: {answer}")

    def verify_overwritten(self, cluster: Cluster, key: str) -> None:
        awaited(f"{cluster.name} to have the new {key}", lambda: cluster.call("GET", f"/{INDEX}/_doc/{key}?_source=false")["_version"] > 1)

    def await_write(self) -> None:
        before = self.acknowledged
        awaited("a write to be acknowledged", lambda: self.acknowledged > before)

    def try_to_write(self, cluster: Cluster) -> None:
        with contextlib.suppress(*PROBLEMS):
            self.write(cluster)

    def verify(self, cluster: Cluster) -> None:
        """Waits until the cluster counts every acknowledged document, which a standby does a moment after it has them."""

        def has_all() -> bool:
            cluster.call("POST", f"/{INDEX}/_refresh")
            if not self.acknowledged <= (count := cluster.call("GET", f"/{INDEX}/_count")["count"]) <= self.sent:
                raise Failure(f"it has {count:,}; {self.acknowledged:,} of {self.sent:,} were acknowledged")
            found = cluster.call("POST", f"/{INDEX}/_count", {"query": {"ids": {"values": self.last_ids}}})["count"]
            if found != len(self.last_ids):
                raise Failure(f"it has {found:,} of the {len(self.last_ids):,} writes that were acknowledged after the load")
            return True

        awaited(f"{cluster.name} to have the documents", has_all, pause=0.25)

    def scattered(self, count: int) -> tuple[list[str], list[str]]:
        """Returns ids for gets and for fetches. Each is in a block of its own, so after a restart every read misses the cache."""
        ids = random.Random(0).sample(list(self.checksums), min(2 * count, len(self.checksums)))
        return ids[::2], ids[1::2]

    def get(self, cluster: Cluster, ids: list[str]) -> None:
        with contextlib.closing(Connection(cluster.nodes[0].url, LIMIT_SECONDS, user=cluster.user)) as connection:
            for key in ids:
                status, source = connection.raw("GET", f"/{INDEX}/_source/{key}")
                if status != 200:
                    raise Refused(f"the get of {key}", status, source)
                self.compare(key, source)

    def fetch(self, cluster: Cluster, ids: list[str]) -> None:
        for first in range(0, len(ids), HITS):
            wanted = ids[first : first + HITS]
            hits = cluster.call("POST", f"/{INDEX}/_search", {"query": {"ids": {"values": wanted}}, "size": HITS})["hits"]["hits"]
            if sorted(hit["_id"] for hit in hits) != sorted(wanted):
                raise Failure(f"a search for {wanted} has found {len(hits)} hits")
            for hit in hits:
                self.compare(hit["_id"], json.dumps(hit["_source"], separators=(",", ":")).encode())

    def compare(self, key: str, source: bytes) -> None:
        if zlib.crc32(source) != self.checksums[key]:
            raise Failure(f"the document {key} is not as it was written: {source!r}")

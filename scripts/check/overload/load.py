"""More bulk requests and searches than a pair can serve, with a record of the acknowledged writes."""

import itertools
import json
import random
import threading
from collections import Counter
from typing import Any

from lib.client import PROBLEMS, Refused
from lib.clusters import Cluster

INDICES = ("load-0", "load-1")
DEFINITION = {
    "settings": {"number_of_shards": 3, "number_of_replicas": 1, "translog.flush_threshold_size": "4mb"},
    "mappings": {"properties": {"words": {"type": "text", "fields": {"exact": {"type": "keyword"}}}}},
}
SEARCH = {"size": 0, "aggs": {"words": {"terms": {"field": "words.exact", "size": 100}}}}
# A node admits only a few bulk requests at once, so the writers offer more than the six nodes take.
NODE_SETTINGS = ("indexing_pressure.memory.limit=64kb",)
WRITERS = 24
SEARCHERS = 2
BULK_DOCUMENTS = 25
DOCUMENT_WORDS = 15
VERIFY_BATCH = 500


class Load:
    def __init__(self, regions: list[Cluster]) -> None:
        self.regions = regions
        self.sources = [json.dumps({"words": [f"w{random.randrange(10_000)}" for _ in range(DOCUMENT_WORDS)]}) for _ in range(200)]
        self.versions = itertools.count(1)
        # Set while the disk budget is nearly used.
        self.writes_paused = False
        self.lock = threading.Lock()
        self.counts: Counter[str] = Counter()
        # The highest acknowledged version for each index and id.
        self.acknowledged: dict[tuple[str, str], int] = {}

    def count(self, outcome: str) -> None:
        with self.lock:
            self.counts[outcome] += 1

    def totals(self) -> Counter[str]:
        with self.lock:
            return self.counts.copy()

    def send(self, path: str, body: object) -> Any:
        """Returns None if the request fails."""
        try:
            return random.choice(self.regions).call("POST", path, body)
        except Refused as refusal:
            self.count(f"status {refusal.status}")
        except PROBLEMS:
            self.count("no response")
        return None

    def write(self, writer: int) -> None:
        """Overwrites the writer's documents, which bounds the data, and adds a tiny one whose loss no later write can hide."""
        if self.writes_paused:
            return
        index = INDICES[writer % len(INDICES)]
        version = next(self.versions)
        documents = {f"{writer}-{number}": random.choice(self.sources) for number in range(BULK_DOCUMENTS)}
        documents[f"once-{version}"] = "{}"
        # With external versions, a request that has timed out cannot overwrite a later one.
        body = "".join(
            f'{{"index":{{"_id":"{key}","version":{version},"version_type":"external"}}}}\n{source}\n' for key, source in documents.items()
        )
        if response := self.send(f"/{index}/_bulk", body.encode()):
            for key, item in zip(documents, response["items"], strict=True):
                status = item["index"]["status"]
                if status in (200, 201):
                    self.acknowledged[index, key] = version
                    self.count("writes")
                else:
                    self.count(f"status {status}")

    def search(self) -> None:
        if self.send(f"/{random.choice(INDICES)}/_search?request_cache=false", SEARCH):
            self.count("searches")

    def missing_at(self, region: Cluster) -> list[tuple[str, str]]:
        """Returns the documents that are absent or older than acknowledged. The load must have ended."""
        recorded = list(self.acknowledged)
        missing = []
        for start in range(0, len(recorded), VERIFY_BATCH):
            batch = recorded[start : start + VERIFY_BATCH]
            found = region.call("POST", "/_mget?_source=false&preference=_local", {"docs": [{"_index": index, "_id": key} for index, key in batch]})["docs"]
            missing += [key for key, document in zip(batch, found, strict=True) if document.get("_version", 0) < self.acknowledged[key]]
        return missing

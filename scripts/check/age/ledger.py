"""Steady writes, and the ledger of those that were acknowledged."""

import collections
import dataclasses
import itertools
import json
import random
import threading
import time
from typing import Any

from bench_archive.documents import generated
from lib import Failure
from lib.client import PROBLEMS
from lib.clusters import Cluster, awaited
from lib.pair import Pair

from .evidence import Evidence
from .timers import ACCOUNTS, STREAM, Times

PAUSE_SECONDS = 1.0
# Of one bulk request.
LOG_DOCUMENTS, ACCOUNT_WRITES = 20, 10


@dataclasses.dataclass
class Batch:
    """The log documents of one bulk request."""

    sent_at: float
    acknowledged: int


class Ledger:
    def __init__(self, pair: Pair, times: Times, evidence: Evidence) -> None:
        self.pair, self.times, self.evidence = pair, times, evidence
        self.chance, self.documents, self.serials = random.Random(0), generated(), itertools.count()
        # An account is written about twice in a period, so that some come back before their tombstone has expired, and some after.
        self.ids = [str(number) for number in range(min(round(times.period * 5), 5000))]
        # What each account may hold: the last acknowledged serial, and those that were sent since. None stands for no document.
        self.possible: dict[str, set[int | None]] = collections.defaultdict(lambda: {None})
        self.deleted: set[str] = set()
        self.batches: dict[int, Batch] = {}
        self.acknowledged = self.failed = 0
        self.writing = threading.Lock()

    def write(self) -> None:
        """Sends one bulk request to the leader. What fails is not repeated, and may or may not have been written."""
        with self.writing:
            serial, sent_at = next(self.serials), time.time()
            writes = [(self.chance.choice(("index", "update", "delete")), key) for key in self.chance.sample(self.ids, ACCOUNT_WRITES)]
            bodies = {"index": {"serial": serial}, "update": {"doc": {"serial": serial}, "doc_as_upsert": True}}
            parts = (part for verb, key in writes for part in ({verb: {"_index": ACCOUNTS, "_id": key}}, bodies.get(verb)))
            lines = [json.dumps(part) for part in parts if part]
            for source in itertools.islice(self.documents, LOG_DOCUMENTS):
                lines += [json.dumps({"create": {"_index": STREAM}}), f'{{"serial":{serial},{source[1:]}']
            try:
                items = self.pair.leader.call("POST", "/_bulk", "\n".join([*lines, ""]).encode())["items"]
                results = [result for item in items for result in item.values()]
            except PROBLEMS as problem:
                results = [{"error": problem}] * (ACCOUNT_WRITES + LOG_DOCUMENTS)
            for (verb, key), result in zip(writes, results, strict=False):
                self.record(key, None if verb == "delete" else serial, result)
            self.batches[serial] = Batch(sent_at, sum("error" not in result for result in results[ACCOUNT_WRITES:]))
            failed = sum("error" in result for result in results)
            self.failed, self.acknowledged = self.failed + failed, self.acknowledged + len(results) - failed

    def await_write(self) -> None:
        """A cluster that takes no writes loses none and does not grow, so it would pass."""
        before = self.acknowledged
        awaited(f"{self.pair.leader.name} to acknowledge a write", lambda: self.acknowledged > before)

    def record(self, key: str, serial: int | None, result: Any) -> None:
        if "error" in result:
            self.possible[key].add(serial)
            return
        self.possible[key] = {serial}
        if key in self.deleted and result["result"] == "created":
            self.evidence.note("tombstone expired" if result["_version"] == 1 else "tombstone continued a version")
        (self.deleted.add if serial is None else self.deleted.discard)(key)

    def verify(self, cluster: Cluster) -> None:
        """Fails unless the cluster has every acknowledged write that its policy must still keep, and no document twice."""
        with self.writing:
            cluster.call("POST", f"/{ACCOUNTS},{STREAM}/_refresh")
            strictly = "_search?allow_partial_search_results=false"
            hits = cluster.call("POST", f"/{ACCOUNTS}/{strictly}", {"size": len(self.ids)})["hits"]["hits"]
            serials = {hit["_id"]: hit["_source"]["serial"] for hit in hits}
            wrong = [(key, serials.get(key), self.possible[key]) for key in self.ids if serials.get(key) not in self.possible[key]]
            if wrong:
                raise Failure(f"{cluster.name} has {len(wrong)} wrong accounts; id, found, acknowledged: {wrong[:5]}")
            request = {"size": 0, "aggs": {"batches": {"terms": {"field": "serial", "size": 60_000}}}}
            buckets = cluster.call("POST", f"/{STREAM}/{strictly}", request)["aggregations"]["batches"]["buckets"]
            counts = collections.Counter({bucket["key"]: bucket["doc_count"] for bucket in buckets})
            # By the wall clock, as the policy counts. That goes on while a machine is suspended.
            kept_from = time.time() - self.times.period
            self.batches = {serial: batch for serial, batch in self.batches.items() if batch.sent_at > kept_from}
            for serial, batch in self.batches.items():
                if not batch.acknowledged <= counts[serial] <= LOG_DOCUMENTS:
                    raise Failure(f"{cluster.name} has {counts[serial]} logs of request {serial}; {batch.acknowledged} were acknowledged")
            if any(batch.acknowledged for batch in self.batches.values()):
                self.evidence.note("acknowledged writes found")

"""Sends seeded writes and acts of administration one at a time, and records the state after each."""

import collections
import random
import time
from typing import Any

from lib import Failure
from lib.archive import now_millis
from lib.client import PROBLEMS, Refused
from lib.clusters import Cluster, awaited

from .acts import PLAIN, Act, Acts, blocking, cloning
from .facts import document, indices, names, read_metadata
from .record import Record, State

# The share of the steps that are not writes.
ADMINISTRATION = 0.15
# So that a fast build does not do everything within one interval of the archive.
PAUSE_SECONDS = 0.01
IDS = 25
WORDS = ("anchor", "Zürich", "東京", "quay", 'a "quoted" word', "ferry")
WRITES = {"index": 8, "routed": 2, "update": 3, "delete": 4, "piped": 1, "new field": 1}


class Client:
    """Documents are recorded from the answers to their writes. Metadata is read back after each request that may change it."""

    def __init__(self, seed: int, cluster: Cluster, counts: collections.Counter[str]) -> None:
        self.chance, self.cluster, self.counts = random.Random(f"client {seed}"), cluster, counts
        self.record = Record(State(read_metadata(cluster), {}))
        self.acts, self.journal = Acts(self.chance), list[str]()
        self.number = 0
        for act in self.acts.first():
            self.administer(act)

    def note(self, what: str) -> None:
        self.journal.append(f"{now_millis():.0f} {what}")

    def begin(self, writes: int) -> None:
        """Gives the cluster documents, and a clone. No log has the documents of that, so an archive must store a base."""
        self.steps(writes, administration=0)
        for act in (blocking(PLAIN[0], is_blocked=True), cloning(*PLAIN[:2]), blocking(PLAIN[0], is_blocked=False)):
            self.administer(act)

    def steps(self, count: int, administration: float = ADMINISTRATION) -> None:
        for _ in range(count):
            if self.chance.random() < administration:
                self.administer(self.acts.draw(self.record.last.metadata))
            else:
                self.write()
            time.sleep(PAUSE_SECONDS)

    def administer(self, act: Act) -> None:
        """Under a fault the act may fail, and have its effect all the same. A refusal of the request itself is a failure."""
        self.cluster.settle()
        self.note(f"{act.method} {act.path} {act.body or ''}")
        sent = now_millis()
        try:
            self.cluster.call(act.method, act.path, act.body)
            answered = now_millis()
            self.counts[act.kind] += 1
        except PROBLEMS as problem:
            if isinstance(problem, Refused) and problem.status < 500:
                raise
            self.note(f"  failed: {problem}")
            self.cluster.settle()
            answered = now_millis()
        metadata = awaited("the metadata", lambda: read_metadata(self.cluster))
        documents, present = self.record.last.documents, set(indices(metadata))
        if act.copies:
            source, target = act.copies
            documents = documents | {(target, id): value for (index, id), value in documents.items() if index == source}
        self.record.add(metadata, {key: value for key, value in documents.items() if key[0] in present}, act.path, sent, answered)

    def write(self) -> None:
        self.number += 1
        metadata = self.record.last.metadata
        target = self.chance.choice(self.acts.writable(metadata))
        kind = self.chance.choices(list(WRITES), list(WRITES.values()))[0]
        id = str(self.chance.randrange(IDS))
        source = {"@timestamp": "2026-01-01T00:00:00Z", "n": self.number, "text": " ".join(self.chance.choices(WORDS, k=4))}
        is_index = target in indices(metadata)
        if target in names(metadata, "stream"):
            self.send("append", "PUT", f"/{target}/_create/{self.number}", source)
        elif kind == "delete" and is_index:
            self.send(kind, "DELETE", f"/{target}/_doc/{id}", None)
        elif kind == "update" and is_index:
            self.send(kind, "POST", f"/{target}/_update/{id}", {"doc": {"n": self.number}, "doc_as_upsert": True}, reads_back=True)
        elif kind == "piped" and (pipelines := names(metadata, "pipeline")):
            self.send(kind, "PUT", f"/{target}/_doc/{id}?pipeline={self.chance.choice(pipelines)}", source, reads_back=True)
        elif kind == "new field" and is_index:
            self.send(kind, "PUT", f"/{target}/_doc/{id}", {**source, f"field{self.number}": 1})
        elif kind == "routed" and is_index:
            routing = f"customer{id}"
            self.send(kind, "PUT", f"/{target}/_doc/routed{id}?routing={routing}", source, routing=routing)
        else:
            self.send("index", "PUT", f"/{target}/_doc/{id}", source)

    def append(self, target: str, count: int) -> list[str]:
        """Writes new documents, and returns their ids."""
        ids = []
        for _ in range(count):
            self.number += 1
            ids.append(f"appended{self.number}")
            self.send("append", "PUT", f"/{target}/_create/{ids[-1]}", {"@timestamp": "2026-01-01T00:00:00Z", "n": self.number})
        return ids

    def change_by_query(self, target: str, endpoint: str, ids: list[str], text: str | None = None) -> None:
        """Deletes documents that `append` has written, or gives them a text. It is not repeated, so there must be no fault."""
        path = f"/{target}/{endpoint}"
        body: dict[str, object] = {"query": {"ids": {"values": ids}}}
        before = self.record.last.documents
        after = {key: value for key, value in before.items() if key[1] not in ids}
        if text:
            body["script"] = {"source": "ctx._source.text = params.text", "params": {"text": text}}
            after |= {key: [source | {"text": text}, routing] for key, (source, routing) in before.items() if key not in after}
        self.cluster.call("POST", f"/{target}/_refresh")
        self.note(f"POST {path} {ids}")
        sent = now_millis()
        answer = self.cluster.call("POST", path, body)
        if answer["updated" if text else "deleted"] != len(ids):
            raise Failure(f"{path} has not changed {len(ids)} documents: {answer}")
        self.record.add_gradual(after, path, sent, now_millis())

    def send(self, kind: str, method: str, path: str, body: object, *, routing: str | None = None, reads_back: bool = False) -> None:
        """Repeats a write until it is acknowledged. None of them changes anything the second time."""
        self.note(f"{method} {path} n={self.number}")
        self.counts[f"write: {kind}"] += 1
        # A repeated delete finds nothing, and a repeated create finds its own document.
        fine = {"delete": (200, 404), "append": (201, 409)}.get(kind, (200, 201))
        sent = now_millis()
        answer = awaited(f"{method} {path}", lambda: self.cluster.call(method, path, body, fine))
        answered, last = now_millis(), self.record.last
        index, id = answer.get("_index") or answer["error"]["index"], path.partition("?")[0].rpartition("/")[2]
        metadata = last.metadata
        if kind == "new field" or index not in indices(metadata):
            # The mapping, or the index, is there a moment before the document.
            metadata = awaited("the metadata", lambda: read_metadata(self.cluster))
            self.record.add(metadata, last.documents, f"the first half of {path}", sent, answered)
        documents = {key: value for key, value in last.documents.items() if key != (index, id)}
        if reads_back:
            documents[index, id] = document(awaited("the document", lambda: self.read(index, id)))
        elif method != "DELETE":
            documents[index, id] = [body, routing]
        self.record.add(metadata, documents, f"{method} {path}", sent, answered)

    def read(self, index: str, id: str) -> Any:
        return self.cluster.call("GET", f"/{index}/_doc/{id}")

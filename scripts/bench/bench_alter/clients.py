"""The application: writers at a fixed rate, and a reader. None of them repeats a request."""

import contextlib
import dataclasses
import math
import random
import threading
import time
from collections.abc import Iterator

from lib import Failure
from lib.client import Connection

from .record import DELETED, INDEX, Record, index_lines, send_bulk

WRITERS = 4
INTERVAL_SECONDS = 0.1
TIMEOUT_SECONDS = 120.0


@dataclasses.dataclass
class Bulk:
    """The times are those of `time.monotonic`."""

    sent: float
    answered: float
    operations: int


class Clients:
    def __init__(self, url: str, record: Record, rate: int) -> None:
        self.url = url
        self.record = record
        self.rate = rate
        self.stopped = threading.Event()
        self.bulks: list[Bulk] = []
        # The switch lies between the last search of one shard and the first of more.
        self.last_old_search = 0.0
        self.first_new_search: float | None = None

    def ticks(self, delay: float) -> Iterator[float]:
        """Yields the seconds since the start at each interval, or at once after a slower request."""
        start = last = time.monotonic() + delay
        while not self.stopped.wait(last + INTERVAL_SECONDS - time.monotonic()):
            last = time.monotonic()
            yield last - start

    def write(self, writer: int) -> None:
        """Each writer has documents of its own, so their order is known. Document 0 is the reader's."""
        draws = random.Random(writer)
        written = 0
        own = range(1 + writer, len(self.record.revisions), WRITERS)
        with contextlib.closing(Connection(self.url, TIMEOUT_SECONDS)) as server:
            for seconds in self.ticks(INTERVAL_SECONDS * writer / WRITERS):
                # A writer that was held up sends more, so that the rate holds.
                if not (size := math.ceil(seconds * self.rate / WRITERS) - written):
                    continue
                lines = [self.change(draws.choice(own), 1 + written + place, draws.random()) for place in range(size)]
                written += size
                sent = time.monotonic()
                send_bulk(server, lines)
                self.bulks.append(Bulk(sent, time.monotonic(), size))

    def change(self, number: int, revision: int, draw: float) -> str:
        """Records a write, an update or a delete, and returns its lines."""
        exists = self.record.revisions[number] != DELETED
        self.record.revisions[number] = revision
        if not exists or draw < 0.4:
            return index_lines(number, revision)
        if draw < 0.8:
            return f'{{"update":{{"_id":"{number}"}}}}\n{{"doc":{{"revision":{revision}}}}}\n'
        self.record.revisions[number] = DELETED
        return f'{{"delete":{{"_id":"{number}"}}}}\n'

    def search(self) -> None:
        """A search of all indices must always find a document once, under the name that it was written to."""
        with contextlib.closing(Connection(self.url, TIMEOUT_SECONDS)) as server:
            for _ in self.ticks(0):
                sent = time.monotonic()
                found = server.call("POST", "/*/_search", {"query": {"ids": {"values": ["0"]}}})
                if found["_shards"]["failed"] or [hit["_index"] for hit in found["hits"]["hits"]] != [INDEX]:
                    raise Failure(f"a search does not find its document once: {found}")
                if found["_shards"]["total"] == 1:
                    self.last_old_search = sent
                elif self.first_new_search is None:
                    self.first_new_search = time.monotonic()

"""The one shard of a server: loads and merges it, and counts what that costs."""

import contextlib
import dataclasses
import pathlib
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from bench_application.server import Server
from lib import Failure
from lib.client import NDJSON, Connection, call
from lib.processes import wait_until_quiet

from .documents import definition

INDEX = "bench-engine"
LOOK_SECONDS = 0.5


@dataclasses.dataclass
class Cost:
    cpu: float = 0
    wall: float = 0
    # Bytes from the disk.
    read: int = 0
    segments_max: int = 0


@contextlib.contextmanager
def repeated(work: Callable[[], object], every: float) -> Iterator[list[float]]:
    """Repeats `work` meanwhile, at a fixed rate as long as it keeps up. The list gets the seconds that each time took."""
    seconds: list[float] = []
    ended = threading.Event()

    def repeat() -> None:
        due = time.monotonic()
        while not ended.wait(max(0, due - time.monotonic())):
            began = time.monotonic()
            work()
            seconds.append(time.monotonic() - began)
            due += every

    with ThreadPoolExecutor(1) as thread:
        running = thread.submit(repeat)
        try:
            yield seconds
        finally:
            ended.set()
        running.result()


class Shard:
    def __init__(self, server: Server) -> None:
        self.server = server

    def call(self, method: str, path: str, body: object = None) -> Any:
        return call(self.server.url, method, f"/{INDEX}{path}", body)

    def recreate(self, shape: str) -> None:
        self.server.delete(INDEX)
        self.call("PUT", "", definition(shape))

    def statistics(self) -> Any:
        return self.call("GET", "/_stats/docs,store,segments,merge")["_all"]["primaries"]

    def segments(self) -> int:
        return int(self.statistics()["segments"]["count"])

    def read_bytes(self) -> int:
        return int(pathlib.Path(f"/proc/{self.server.pid}/io").read_text().partition("read_bytes:")[2].split()[0])

    @contextlib.contextmanager
    def measured(self) -> Iterator[Cost]:
        """The cost is filled in at the end."""
        cost, counts = Cost(), [0]
        cpu, read, began = self.server.cpu_seconds(), self.read_bytes(), time.monotonic()
        with repeated(lambda: counts.append(self.segments()), LOOK_SECONDS):
            yield cost
        cost.cpu, cost.read, cost.wall = self.server.cpu_seconds() - cpu, self.read_bytes() - read, time.monotonic() - began
        cost.segments_max = max(counts)

    def send(self, bulk: bytes) -> None:
        with contextlib.closing(Connection(self.server.url)) as connection:
            status, text = connection.raw("POST", f"/{INDEX}/_bulk", bulk, NDJSON)
        if status != 200 or b'"errors":false' not in text[:100]:
            raise Failure(f"a bulk to {self.server.name} answered {status} {text[:500].decode(errors='replace')}")

    def load(self, bulks: Iterable[bytes], clients: int) -> None:
        """Returns when the documents are searchable."""
        rest, drawing = iter(bulks), threading.Lock()

        def send_all() -> None:
            while True:
                with drawing:
                    bulk = next(rest, None)
                if bulk is None:
                    return
                self.send(bulk)

        with ThreadPoolExecutor(clients) as threads:
            for client in [threads.submit(send_all) for _ in range(clients)]:
                client.result()
        self.call("POST", "/_refresh")

    def settle(self) -> None:
        """Waits for the end of the merges, and commits their results."""
        self.call("POST", "/_flush")
        while True:
            wait_until_quiet(self.server.pid, clock=self.server.cpu_seconds)
            if not self.statistics()["merges"]["current"]:
                break
        self.call("POST", "/_refresh")
        self.call("POST", "/_flush")

    def force_merge(self) -> None:
        if (answer := self.call("POST", "/_forcemerge?max_num_segments=1"))["_shards"]["failed"]:
            raise Failure(f"the force merge of {self.server.name} has failed: {answer}")

    def search(self, body: object) -> None:
        self.call("POST", "/_search?request_cache=false&allow_partial_search_results=false", body)

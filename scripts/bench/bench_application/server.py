"""One of the servers that are compared: sends it requests, and times them."""

import contextlib
import json
import pathlib
import time
from collections.abc import Iterable, Sequence
from typing import NamedTuple

from lib import Failure
from lib.client import JSON, NDJSON, Connection, Refused, call
from lib.processes import cpu_seconds, wait_until_quiet

from .catalogue import Body, definition

REQUEST_TIMEOUT_SECONDS = 300.0
QUIET_SECONDS = 0.2


class Request(NamedTuple):
    path: str
    body: bytes
    content_type: str = JSON


class Millis(NamedTuple):
    """The mean cost of a request."""

    wall: float
    cpu: float


def bulk_request(index: str, lines: bytes) -> Request:
    return Request(f"/{index}/_bulk", lines, NDJSON)


class Server:
    def __init__(self, name: str, url: str, pid: int) -> None:
        self.name = name
        self.url = url
        self.pid = pid
        # By thread, so that the time of one that has ended is kept.
        self.compiler_nanos: dict[str, int] = {}

    def cpu_seconds(self) -> float:
        """Leaves out the JIT compiler of a JVM, which would be idle after a longer warm-up."""
        for thread in pathlib.Path(f"/proc/{self.pid}/task").iterdir():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                if "CompilerThre" in (thread / "comm").read_text():
                    self.compiler_nanos[thread.name] = int((thread / "schedstat").read_text().split()[0])
        return cpu_seconds(self.pid) - sum(self.compiler_nanos.values()) / 1e9

    def count(self, index: str) -> int:
        return int(call(self.url, "GET", f"/{index}/_count", fine=(200, 404)).get("count", 0))

    def delete(self, index: str) -> None:
        call(self.url, "DELETE", f"/{index}", fine=(200, 404))

    def recreate(self, index: str) -> None:
        self.delete(index)
        call(self.url, "PUT", f"/{index}", definition(index))

    def send(self, requests: Iterable[Request]) -> list[bytes]:
        texts = []
        with contextlib.closing(Connection(self.url, REQUEST_TIMEOUT_SECONDS)) as connection:
            for request in requests:
                status, text = connection.raw("POST", *request)
                if status != 200:
                    raise Refused(f"{self.name}: {request.path} {request.body[:500].decode()}", status, text)
                texts.append(text)
        return texts

    def parse(self, text: bytes) -> Body:
        response: Body = json.loads(text)
        if response.get("errors") or response.get("failures") or response.get("timed_out") or response.get("_shards", {}).get("failed"):
            raise Failure(f"a request to {self.name} has failed in part: {text[:500].decode(errors='replace')}")
        return response

    def time_requests(self, requests: Sequence[Request]) -> tuple[Millis, list[Body]]:
        cpu_before = self.cpu_seconds()
        began = time.perf_counter()
        texts = self.send(requests)
        wall = time.perf_counter() - began
        cpu = self.cpu_seconds() - cpu_before
        if cpu <= 0:
            raise Failure(f"process {self.pid} has not run during the requests, so it is not {self.name}")
        return Millis(wall * 1000 / len(texts), cpu * 1000 / len(texts)), [self.parse(text) for text in texts]

    def time_writes(self, index: str, requests: Sequence[Request]) -> Millis:
        """The wall time ends when the writes are visible, and the CPU time when their merges have ended."""
        cpu_before = self.cpu_seconds()
        began = time.perf_counter()
        texts = self.send(requests)
        call(self.url, "POST", f"/{index}/_refresh")
        wall = time.perf_counter() - began
        wait_until_quiet(self.pid, QUIET_SECONDS, clock=self.cpu_seconds)
        cpu = self.cpu_seconds() - cpu_before
        for text in texts:
            self.parse(text)
        return Millis(wall * 1000 / len(texts), cpu * 1000 / len(texts))

    def settle(self, index: str) -> None:
        """Commits the index, and makes its merged segments the ones that are searched."""
        call(self.url, "POST", f"/{index}/_flush")
        wait_until_quiet(self.pid, QUIET_SECONDS, clock=self.cpu_seconds)
        call(self.url, "POST", f"/{index}/_refresh")

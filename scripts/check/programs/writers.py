"""Writers of numbered lines, each to its own index. A writer's record of what it has sent is the measure of what must be stored."""

import json
import time
from abc import ABC, abstractmethod
from collections import Counter
from dataclasses import dataclass

from lib.client import NDJSON, PROBLEMS, Connection

from .sites import PASSWORD, Site

USER = "shipper"
# Above the longest that a balancer may keep a request, so that the balancer is measured and not this timeout.
CLIENT_TIMEOUT_SECONDS = 90.0
MAX_LINES = 100_000
AT_ONCE_SECONDS = 0.5
STORED = "stored"


def create_index(site: Site, name: str) -> None:
    settings = {"number_of_replicas": 0, "max_result_window": MAX_LINES}
    site.call("PUT", f"/{name}", {"settings": settings, "mappings": {"properties": {"message": {"type": "keyword"}}}})


@dataclass(frozen=True)
class Tally:
    lost: int
    doubled: int


class Writer(ABC):
    def __init__(self, name: str) -> None:
        self.name = name
        self.index = f"logs-{name}"
        self.sent: list[str] = []

    @abstractmethod
    def send(self) -> None: ...

    def tally(self, site: Site, count: int) -> Tally:
        """Compares the first `count` lines of the record with the site's own copy of the index."""
        site.call("POST", f"/{self.index}/_refresh")
        hits = site.call("GET", f"/{self.index}/_search?size={MAX_LINES}&preference=_local&filter_path=hits.hits._source.message")
        stored = Counter(hit["_source"]["message"] for hit in hits.get("hits", {}).get("hits", []))
        return Tally(lost=sum(line not in stored for line in self.sent[:count]), doubled=stored.total() - len(stored))


@dataclass(frozen=True)
class Attempt:
    seconds: float
    outcome: str

    @property
    def is_turned_away(self) -> bool:
        """Whether the balancer has given up at once, instead of finding a node that holds the write."""
        return self.outcome != STORED and "Tandem" not in self.outcome and self.seconds < AT_ONCE_SECONDS


class Application(Writer):
    """Sends each line until it is acknowledged, and notes what became of each request, which a shipper does not tell."""

    def __init__(self, name: str, url: str, ca_file: str) -> None:
        super().__init__(name)
        self.url = url
        self.ca_file = ca_file
        self.connection: Connection | None = None
        self.attempts: list[Attempt] = []

    def send(self) -> None:
        line = f"line {len(self.sent)}"
        began = time.monotonic()
        outcome = self.request(line)
        self.attempts.append(Attempt(time.monotonic() - began, outcome))
        if outcome == STORED:
            self.sent.append(line)

    def request(self, line: str) -> str:
        """Returns the outcome of one attempt."""
        body = f'{json.dumps({"index": {"_id": line}})}\n{json.dumps({"message": line})}\n'
        try:
            self.connection = self.connection or Connection(self.url, CLIENT_TIMEOUT_SECONDS, self.ca_file, (USER, PASSWORD))
            status, text = self.connection.raw("POST", f"/{self.index}/_bulk", body, NDJSON)
        except PROBLEMS:
            if self.connection:
                self.connection.close()
            return "no response"
        if not text.startswith(b"{"):
            return f"{status} of the balancer"
        if status != 200:
            return f"{status} of Tandem"
        return "failed item of Tandem" if json.loads(text)["errors"] else STORED

    def take_attempts(self) -> list[Attempt]:
        """Returns the attempts that have ended since the last call."""
        attempts = self.attempts[:]
        del self.attempts[: len(attempts)]
        return attempts

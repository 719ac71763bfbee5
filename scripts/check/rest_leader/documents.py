"""The documents of the check: how they are written, and how two servers' are compared."""

import contextlib
import functools
import itertools
import json
import random
import re
import threading
import time
from collections.abc import Callable, Iterator, Sequence

from lib import Failure
from lib.client import PROBLEMS, Connection, Refused, call

PARTS = {"type": "nested", "properties": {"sku": {"type": "keyword"}, "count": {"type": "integer"}}}
MAPPINGS = {"properties": {"n": {"type": "long"}, "price": {"type": "double"}, "note": {"type": "text"}, "parts": PARTS}}
FILL_BULK = 5000
WRITER_BULK = 50
# Parsing a hit would lose the bytes of its source, which ends with the field `end`.
HIT = re.compile(rb'"_id":"([^"]*)"(.*?)"_source":(\{.*?"end": ?0\})')
VERSION, ROUTING = re.compile(rb'"_version":(\d+)'), re.compile(rb'"_routing":"([^"]*)"')
SCROLL_ID = re.compile(rb'"_scroll_id":"([^"]*)"')


def routing(number: int) -> str | None:
    return f"customer-{number % 97}" if number % 3 == 0 else None


def source(value: int) -> str:
    """Returns a document with what a careless copy would change: a trailing zero, white space and an escape."""
    parts = ",".join(f'{{"sku":"s{(value + part) % 5000}","count":{part}}}' for part in range(value % 3))
    return f'{{"n":{value},"price":1.10, "note":"order {value} from Z\\u00fcrich","parts":[{parts}],"end":0}}'


def line(action: str, number: int) -> str:
    route = routing(number)
    return f'{{"{action}":{{"_id":"{number}"' + (f',"routing":"{route}"' if route else "") + "}}\n"


@functools.cache
def has_types(url: str) -> bool:
    """Whether the server is Elasticsearch 6, whose mappings and writes name a type."""
    return bool(call(url, "GET", "/")["version"]["number"].startswith("6."))


def bulk_path(url: str, index: str) -> str:
    return f"/{index}{'/_doc' if has_types(url) else ''}/_bulk?filter_path=errors"


def fill(url: str, index: str, count: int, replicas: int) -> None:
    mappings = {"_doc": MAPPINGS} if has_types(url) else MAPPINGS
    call(url, "PUT", f"/{index}", {"settings": {"number_of_shards": 3, "number_of_replicas": replicas}, "mappings": mappings})
    for first in range(0, count, FILL_BULK):
        body = "".join(f"{line('index', number)}{source(number)}\n" for number in range(first, min(first + FILL_BULK, count)))
        if call(url, "POST", bulk_path(url, index), body.encode())["errors"]:
            raise Failure(f"{index} has refused a document")
    call(url, "POST", f"/{index}/_refresh")


class Writer:
    """Sends 40 % inserts, 40 % updates and 20 % deletes of random documents. It ignores failures: the leader's result is what counts."""

    def __init__(self, urls: Sequence[str], index: str, count: int, rate: int) -> None:
        self.urls, self.index, self.count, self.rate = itertools.cycle(urls), index, count, rate
        self.chance, self.sent = random.Random(1), 0

    def operation(self) -> str:
        self.sent += 1
        draw, number = self.chance.random(), self.chance.randrange(self.count)
        if draw < 0.2:
            return line("delete", number)
        if draw < 0.4:
            return f'{line("update", number)}{{"doc":{{"n":{self.sent}}}}}\n'
        if draw >= 0.6:
            number, self.count = self.count, self.count + 1
        return f"{line('index', number)}{source(self.sent)}\n"

    def write(self, is_over: threading.Event) -> None:
        due = time.monotonic()
        while not is_over.is_set():
            with contextlib.suppress(*PROBLEMS), contextlib.closing(Connection(next(self.urls), timeout=120)) as server:
                while not is_over.wait(max(0, due - time.monotonic())):
                    due = max(due, time.monotonic() - 1) + WRITER_BULK / self.rate
                    body = "".join(self.operation() for _ in range(WRITER_BULK))
                    server.call("POST", bulk_path(server.url, self.index), body.encode())

    @contextlib.contextmanager
    def writing(self) -> Iterator[None]:
        with running(self.write):
            yield


@contextlib.contextmanager
def running(work: Callable[[threading.Event], None]) -> Iterator[None]:
    """Runs work on a thread, which must end once its event is set."""
    is_over = threading.Event()
    thread = threading.Thread(target=work, args=(is_over,))
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()


def read_all(url: str, index: str) -> dict[bytes, tuple[bytes, bytes, bytes]]:
    """Returns the version, the routing and the source of each document, by id."""
    call(url, "POST", f"/{index}/_refresh")
    found = {}
    with contextlib.closing(Connection(url)) as server:
        path, body = f"/{index}/_search?scroll=5m", json.dumps({"size": 10000, "sort": ["_doc"], "version": True})
        while True:
            status, page = server.raw("POST", path, body)
            scroll_id = SCROLL_ID.search(page)
            if status != 200 or not scroll_id:
                raise Refused(f"{url}: POST {path}", status, page)
            hits = HIT.findall(page)
            for name, fields, text in hits:
                found[name] = (b"".join(VERSION.findall(fields)), b"".join(ROUTING.findall(fields)), text)
            path, body = "/_search/scroll", json.dumps({"scroll": "5m", "scroll_id": scroll_id[1].decode()})
            if not hits:
                break
        server.call("DELETE", "/_search/scroll", {"scroll_id": scroll_id[1].decode()})
    if len(found) != call(url, "GET", f"/{index}/_count")["count"]:
        raise Failure(f"{url}: the scroll of {index} and its count disagree")
    return found


def require_equal(leader: str, follower: str, index: str) -> int:
    """Returns the number of documents."""
    theirs, ours = read_all(leader, index), read_all(follower, index)
    if theirs != ours:
        differing = [name for name in theirs.keys() | ours.keys() if theirs.get(name) != ours.get(name)]
        raise Failure(f"{len(differing)} documents differ, such as {differing[0]!r}: {theirs.get(differing[0])} {ours.get(differing[0])}")
    return len(ours)


def wait_for(what: str, is_true: Callable[[], object], seconds: float = 300, pause: float = 0.1) -> float:
    """Returns how long it has taken. A request that fails counts as not yet."""
    began = time.monotonic()
    while time.monotonic() < began + seconds:
        with contextlib.suppress(*PROBLEMS):
            if is_true():
                return time.monotonic() - began
        time.sleep(pause)
    raise Failure(f"waited in vain for {what}")

"""Moves an application to Tandem, back, and over again, while it writes."""

import contextlib
import json
import random
import subprocess
import threading
import time

from lib import Failure
from lib.client import PROBLEMS, call
from lib.processes import Node

from .documents import fill, has_types, read_all, routing, running, source, wait_for

INDEX = "rest-leader-check-orders"
DOCUMENTS = 20_000
REFUSAL_SECONDS_MAX = 10
WRITES_PER_STEP = 300


class Application:
    """Writes one operation at a time, and on a refusal repeats it at the other cluster's address."""

    def __init__(self, urls: list[str]) -> None:
        self.urls, self.chance, self.lock = urls, random.Random(2), threading.Lock()
        self.acknowledged = {number: number for number in range(DOCUMENTS)}
        self.written, self.longest = 0, 0.0

    def is_taken(self, method: str, number: int, body: object) -> bool:
        """A POST is an update."""
        with contextlib.suppress(*PROBLEMS):
            update = f"_doc/{number}/_update" if has_types(self.urls[0]) else f"_update/{number}"
            path = f"/{INDEX}/" + (update if method == "POST" else f"_doc/{number}")
            query = f"?routing={routing(number)}" if routing(number) else ""
            return "result" in call(self.urls[0], method, path + query, body, fine=(200, 201, 404))
        return False

    def write_one(self, is_over: threading.Event) -> None:
        draw, number, value = self.chance.random(), self.chance.randrange(DOCUMENTS + 5000), DOCUMENTS + self.written
        if draw < 0.25:
            request: tuple[str, int, object] = ("DELETE", number, None)
        elif draw < 0.55 and number in self.acknowledged:
            request = ("POST", number, {"doc": {"n": value}})
        else:
            request = ("PUT", number, json.loads(source(value)))
        began = time.monotonic()
        while not self.is_taken(*request):
            self.urls.reverse()
            if is_over.wait(0.02):
                return
        self.written, self.longest = self.written + 1, max(self.longest, time.monotonic() - began)
        self.acknowledged[number] = value
        if draw < 0.25:
            del self.acknowledged[number]

    def write(self, is_over: threading.Event) -> None:
        while not is_over.wait(0.005):
            with self.lock:
                self.write_one(is_over)

    def require_whole(self, step: str, url: str) -> None:
        """Checks that the application has turned to a cluster, and that this has exactly what was acknowledged."""
        before = self.written
        wait_for("the application", lambda: self.written > before + WRITES_PER_STEP, 120)
        with self.lock:
            found = {int(name): json.loads(text)["n"] for name, (_, _, text) in read_all(url, INDEX).items()}
            if self.urls[0] != url or found != self.acknowledged:
                raise Failure(f"{step}: at {self.urls[0]}, with {len(found.items() ^ self.acknowledged.items())} differences")
            print(f"{step}: nothing is lost; the longest write took {self.longest:.1f} s", flush=True)
            if self.longest >= REFUSAL_SECONDS_MAX:
                raise Failure(f"{step}: writes were refused for too long")
            self.longest = 0


def migrate(tandem: Node, *words: str) -> None:
    ended = subprocess.run([tandem.command[0], "migrate", *words, "--url", tandem.url], capture_output=True, text=True, check=False)
    if ended.returncode:
        raise Failure(f"migrate {words[0]}: {ended.stdout}{ended.stderr}")


def migrate_and_return(leader: str, tandem: Node, replicas: int) -> None:
    fill(leader, INDEX, DOCUMENTS, replicas)
    call(leader, "PUT", f"/{INDEX}-empty")
    application = Application([leader, tandem.url])
    with running(application.write):
        migrate(tandem, "start", f"{INDEX}*", "--wait")
        migrate(tandem, "cutover", "--yes")
        application.require_whole("over", tandem.url)
        migrate(tandem, "rollback", "--yes")
        application.require_whole("back", leader)
        migrate(tandem, "start", f"{INDEX}*", "--wait")
        migrate(tandem, "cutover", "--yes")
        application.require_whole("over again", tandem.url)
    migrate(tandem, "finish", "--yes")

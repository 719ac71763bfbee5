"""A release as its client sees it, whatever runs its pods."""

import abc
import concurrent.futures
import contextlib
import itertools
import pathlib
import threading
from collections.abc import Iterator
from typing import Any

from lib.client import call
from lib.clusters import ADMIN, LIMIT_SECONDS

from .api_server import run
from .objects import expect

NEXT_TAG = "99.0.0"
NEXT_VERSION = f"--set=image.tag={NEXT_TAG}"


class Release(abc.ABC):
    """A release with the two secrets that the manual asks for, and an authority of its own."""

    def __init__(self, folder: pathlib.Path, name: str) -> None:
        self.name = name
        self.authority, authority_key, certificate, key = (f"{folder}/{name}-{file}" for file in ("ca.crt", "ca.key", "tls.crt", "tls.key"))
        hosts = [name, f"{name}-transport", *(f"{name}-{number}.{name}-nodes" for number in range(4))]
        request = ("openssl", "req", "-x509", "-newkey", "rsa:2048", "-noenc")
        run(*request, "-subj", f"/CN={name}-authority", "-addext", "keyUsage=keyCertSign", "-keyout", authority_key, "-out", self.authority)
        run(
            *(*request, "-subj", f"/CN={name}", "-keyout", key, "-out", certificate, "-CA", self.authority, "-CAkey", authority_key),
            *("-addext", "basicConstraints=CA:FALSE", "-addext", "subjectAltName=" + ",".join(f"DNS:{host}" for host in hosts)),
        )
        files = (f"--from-file=tls.crt={certificate}", f"--from-file=tls.key={key}", f"--from-file=ca.crt={self.authority}")
        run("kubectl", "create", "secret", "generic", f"{name}-tls", *files)
        run("kubectl", "create", "secret", "generic", f"{name}-admin", f"--from-literal=password={ADMIN[1]}")

    @abc.abstractmethod
    def size(self) -> int:
        """Returns the number of pods that there should be."""

    @abc.abstractmethod
    def url(self, turn: int) -> str:
        """Returns where the request with this number goes."""

    def call(self, method: str, path: str, body: object = None, turn: int = 0) -> Any:
        """Sends a request, and does not repeat it."""
        return call(self.url(turn), method, path, body, timeout=LIMIT_SECONDS, authority=self.authority, user=ADMIN)

    def await_green(self) -> None:
        self.call("GET", f"/_cluster/health?wait_for_status=green&wait_for_nodes={self.size()}&timeout=100s")

    def count(self) -> int:
        self.await_green()
        self.call("POST", "/orders/_refresh")
        return int(self.call("GET", "/orders/_count")["count"])

    def node_ids(self) -> set[str]:
        return set(self.call("GET", "/_nodes?filter_path=nodes.*.name")["nodes"])


@contextlib.contextmanager
def writes(release: Release) -> Iterator[None]:
    """Writes documents while the block runs. No write may fail, and none may be missing afterwards."""
    release.call("PUT", "/orders", {"settings": {"number_of_shards": 3, "number_of_replicas": 1}})
    release.await_green()
    done = threading.Event()

    def write() -> int:
        numbers = itertools.count()
        while not done.wait(0.02):
            number = next(numbers)
            release.call("PUT", f"/orders/_doc/{number}", {"number": number}, turn=number)
        return next(numbers)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        writer = pool.submit(write)
        try:
            yield
        finally:
            done.set()
        written = writer.result()
    expect(f"the documents of {release.name}", release.count(), max(written, 1))
    print(f"kubernetes: {release.name} has all {written} writes, and refused none", flush=True)

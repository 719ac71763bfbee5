"""Sends HTTP requests. It uses no proxy, follows no redirect and repeats nothing."""

import base64
import http.client
import json
import ssl
import urllib.parse
from collections.abc import Container
from typing import Any

from . import Failure

JSON = "application/json"
NDJSON = "application/x-ndjson"
TIMEOUT_SECONDS = 1800.0
# Every way in which a request fails.
PROBLEMS = (Failure, OSError, http.client.HTTPException)


class Refused(Failure):
    """A response has an unexpected status."""

    def __init__(self, request: str, status: int, text: bytes) -> None:
        super().__init__(f"{request} answered {status} {text[:500].decode(errors='replace')}")
        self.status, self.text = status, text


class Connection:
    """A persistent connection. It connects at once, so that a benchmark does not time that, and again after `close`."""

    def __init__(
        self, url: str, timeout: float = TIMEOUT_SECONDS, authority: str | None = None, user: tuple[str, str] | None = None
    ) -> None:
        self.url = url.rstrip("/")
        parts = urllib.parse.urlsplit(self.url)
        self.headers = {"Authorization": "Basic " + base64.b64encode(":".join(user).encode()).decode()} if user else {}
        self.http = (
            http.client.HTTPSConnection(parts.netloc, timeout=timeout, context=ssl.create_default_context(cafile=authority))
            if parts.scheme == "https"
            else http.client.HTTPConnection(parts.netloc, timeout=timeout)
        )
        self.http.connect()

    def close(self) -> None:
        self.http.close()

    def raw(self, method: str, path: str, body: bytes | str | None = None, kind: str = JSON) -> tuple[int, bytes]:
        """Returns the status and the body of the response, whatever they are."""
        self.http.request(method, path, body, self.headers if body is None else {**self.headers, "Content-Type": kind})
        response = self.http.getresponse()
        return response.status, response.read()

    def call(self, method: str, path: str, body: object = None, fine: Container[int] = (200,)) -> Any:
        """Sends JSON, or bytes as its lines, and returns the parsed response. Raises `Refused` unless the status is fine."""
        if isinstance(body, bytes):
            status, text = self.raw(method, path, body, NDJSON)
        else:
            status, text = self.raw(method, path, None if body is None else json.dumps(body).encode())
        if status not in fine:
            raise Refused(f"{self.url}: {method} {path}", status, text)
        return json.loads(text) if text else None


def call(
    url: str,
    method: str,
    path: str,
    body: object = None,
    fine: Container[int] = range(200, 300),
    *,
    timeout: float = TIMEOUT_SECONDS,
    authority: str | None = None,
    user: tuple[str, str] | None = None,
) -> Any:
    """Sends one request on a connection of its own, so the server may have been restarted since the last."""
    connection = Connection(url, timeout, authority, user)
    try:
        return connection.call(method, path, body, fine)
    finally:
        connection.close()

"""Places for a repository, with direct access to their objects: a folder, or a bucket of SeaweedFS or MinIO on loopback."""

import abc
import base64
import contextlib
import hashlib
import hmac
import os
import pathlib
import shutil
import time
import urllib.parse
from collections.abc import Callable, Iterator, Mapping
from typing import Any
from xml.etree import ElementTree

from . import Failure
from .client import Connection, Refused
from .processes import Child, free_port

KINDS = ("folder", "s3", "minio")
KINDS_HELP = "s3 starts SeaweedFS, and needs its program weed; minio needs the program minio (folder)"
BUCKET, REGION = "tandem", "us-east-1"
# Of the server that is started here. They guard nothing else.
S3_KEYS = {"AWS_ACCESS_KEY_ID": "test", "AWS_SECRET_ACCESS_KEY": "secret-of-the-test-bucket"}
WEED_PORTS = ("s3.port.grpc", "master.port", "master.port.grpc", "volume.port", "volume.port.grpc", "filer.port", "filer.port.grpc")
WEED_OPTIONS = ("-s3.port.iceberg=0", "-master.peers=none", "-master.telemetry=false", "-master.volumeSizeLimitMB=1024", "-volume.max=32")
S3_SECONDS = 60
# In the name of a file that is still being written.
UNFINISHED = ".part-"


class Store(abc.ABC):
    """The place of one repository."""

    @abc.abstractmethod
    def node_settings(self) -> list[str]:
        """Returns what a node needs to reach it."""

    @abc.abstractmethod
    def repository(self, *, readonly: bool) -> dict[str, Any]:
        """Returns the body that registers it."""

    @abc.abstractmethod
    def objects(self, prefix: str) -> dict[str, tuple[int, str]]:
        """Returns the keys in a folder and below, each with its size and a stamp that changes with its bytes."""

    @abc.abstractmethod
    def read(self, key: str) -> bytes: ...

    @abc.abstractmethod
    def write(self, key: str, content: bytes) -> None: ...

    @abc.abstractmethod
    def remove(self, key: str) -> None: ...


class Folder(Store):
    def __init__(self, path: pathlib.Path) -> None:
        self.path = path
        path.mkdir(parents=True)

    def node_settings(self) -> list[str]:
        return [f"path.repo={self.path.parent}"]

    def repository(self, *, readonly: bool) -> dict[str, object]:
        return {"type": "fs", "settings": {"location": self.path.name, "readonly": readonly}}

    def objects(self, prefix: str) -> dict[str, tuple[int, str]]:
        found = {}
        for parent, _, names in os.walk(self.path / prefix):
            for path in (pathlib.Path(parent, name) for name in names if UNFINISHED not in name):
                # A running node removes objects.
                with contextlib.suppress(FileNotFoundError):
                    stat = path.stat()
                    found[str(path.relative_to(self.path))] = (stat.st_size, str(stat.st_mtime_ns))
        return found

    def read(self, key: str) -> bytes:
        return (self.path / key).read_bytes()

    def write(self, key: str, content: bytes) -> None:
        (self.path / key).parent.mkdir(parents=True, exist_ok=True)
        (self.path / key).write_bytes(content)

    def remove(self, key: str) -> None:
        (self.path / key).unlink()


class Bucket(Store):
    """A base path in the server's bucket. Nodes reach it at `endpoint`, which may be changed to a proxy before they start."""

    def __init__(self, server: Child, url: str, name: str) -> None:
        self.server, self.url, self.endpoint, self.name = server, url, url, name

    def node_settings(self) -> list[str]:
        return [f"s3.client.default.endpoint={self.endpoint}", f"s3.client.default.region={REGION}"]

    def repository(self, *, readonly: bool) -> dict[str, object]:
        return {"type": "s3", "settings": {"bucket": BUCKET, "base_path": self.name, "readonly": readonly}}

    def objects(self, prefix: str) -> dict[str, tuple[int, str]]:
        found, query = {}, {"list-type": "2", "prefix": f"{self.name}/{prefix}"}
        while True:
            page = ElementTree.fromstring(send_signed(self.url, "GET", "", query))
            for item in page.iterfind("{*}Contents"):
                key, size, tag = (item.findtext(f"{{*}}{field}", "") for field in ("Key", "Size", "ETag"))
                found[key.removeprefix(f"{self.name}/")] = (int(size), tag)
            if page.findtext("{*}IsTruncated") != "true":
                return found
            query["continuation-token"] = page.findtext("{*}NextContinuationToken", "")

    def read(self, key: str) -> bytes:
        return send_signed(self.url, "GET", f"/{self.name}/{key}")

    def write(self, key: str, content: bytes) -> None:
        # Object Lock requires a checksum.
        checksum = base64.b64encode(hashlib.md5(content).digest()).decode()
        send_signed(self.url, "PUT", f"/{self.name}/{key}", body=content, extra={"content-md5": checksum})

    def remove(self, key: str) -> None:
        send_signed(self.url, "DELETE", f"/{self.name}/{key}")


def send_signed(
    url: str, method: str, path: str, query: Mapping[str, str] | None = None, body: bytes = b"", extra: Mapping[str, str] | None = None
) -> bytes:
    """Sends a request about the bucket with Signature Version 4, and returns the body of the response."""
    now, digest = time.strftime("%Y%m%dT%H%M%SZ", time.gmtime()), hashlib.sha256(body).hexdigest()
    own = {"host": urllib.parse.urlsplit(url).netloc, "x-amz-content-sha256": digest, "x-amz-date": now}
    headers = dict(sorted({**own, **(extra or {})}.items()))
    path = urllib.parse.quote(f"/{BUCKET}{path}")
    parameters = urllib.parse.urlencode(sorted((query or {}).items()), quote_via=urllib.parse.quote)
    names, scope = ";".join(headers), f"{now[:8]}/{REGION}/s3/aws4_request"
    request = "\n".join([method, path, parameters, *(f"{name}:{value}" for name, value in headers.items()), "", names, digest])
    signature = f"AWS4{S3_KEYS['AWS_SECRET_ACCESS_KEY']}".encode()
    for part in [*scope.split("/"), f"AWS4-HMAC-SHA256\n{now}\n{scope}\n{hashlib.sha256(request.encode()).hexdigest()}"]:
        signature = hmac.digest(signature, part.encode(), "sha256")
    credential = f"Credential={S3_KEYS['AWS_ACCESS_KEY_ID']}/{scope}, SignedHeaders={names}, Signature={signature.hex()}"
    with contextlib.closing(Connection(url, S3_SECONDS)) as connection:
        connection.headers = {**headers, "Authorization": f"AWS4-HMAC-SHA256 {credential}"}
        status, text = connection.raw(method, f"{path}?{parameters}", body or None, "application/octet-stream")
    if status >= 300:
        raise Refused(f"{url}: {method} {path}", status, text)
    return text


def seaweedfs(data: pathlib.Path, port: int) -> Child:
    if not shutil.which("weed"):
        raise Failure("weed is missing; install the package seaweedfs of conda-forge")
    ports = [f"-{service}={free_port()}" for service in WEED_PORTS]
    command = ["weed", "server", "-s3", f"-dir={data}", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", f"-s3.port={port}", *ports, *WEED_OPTIONS]
    return Child(command, data.parent / "weed.log", {"PATH": os.environ["PATH"], **S3_KEYS})


def minio(data: pathlib.Path, port: int) -> Child:
    """It has no console and looks for no update, so it uses loopback only."""
    if not shutil.which("minio"):
        raise Failure("minio is missing; install the package minio-server of conda-forge")
    environment = {
        "PATH": os.environ["PATH"],
        "HOME": str(data.parent),
        "MINIO_ROOT_USER": S3_KEYS["AWS_ACCESS_KEY_ID"],
        "MINIO_ROOT_PASSWORD": S3_KEYS["AWS_SECRET_ACCESS_KEY"],
        "MINIO_BROWSER": "off",
        "MINIO_UPDATE": "off",
    }
    return Child(["minio", "server", "--quiet", "--address", f"127.0.0.1:{port}", data], data.parent / "minio.log", environment)


@contextlib.contextmanager
def stores(kind: str, folder: pathlib.Path) -> Iterator[Callable[[str], Store]]:
    """Yields a function that makes an empty store with a name. Their data is below `folder`."""
    data = folder / kind
    data.mkdir()
    if kind == "folder":
        yield lambda name: Folder(data / name)
        return
    port = free_port()
    url = f"http://127.0.0.1:{port}"
    server = minio(data, port) if kind == "minio" else seaweedfs(data, port)
    server.start()
    try:
        # With Object Lock, as the manual advises.
        server.wait_until(lambda: send_signed(url, "PUT", "", extra={"x-amz-bucket-object-lock-enabled": "true"}) is not None)
        yield lambda name: Bucket(server, url, name)
    finally:
        server.kill()

"""Clusters that write an archive to a store, and empty ones that are restored from it."""

import contextlib
import dataclasses
import itertools
import pathlib
import time
from collections.abc import Iterator, Mapping
from typing import Any

from . import Failure
from .clusters import LIMIT_SECONDS, Cluster, awaited
from .stores import S3_KEYS, Store

ARCHIVE = "/_plugins/_archive"
REPOSITORY = "vault"
OF_REPOSITORY = f"{ARCHIVE}/_repository/{REPOSITORY}"
# The folder of the archive's objects.
OBJECTS = "tandem/archive/"
# 32 bytes in base64.
KEY = "dGhlIGtleSBvZiB0aGUgYXJjaGl2ZSdzIGNoZWNrcyE="
# The kinds of object, by a part of their keys. The first that fits counts.
KINDS = {"timeline": "/timelines/", "full mark": "/full/", "mark": "/marks/", "pack": "/packs/", "file": "/file-", "base": "/bases/"}
# A short archive has none of these.
OPTIONAL_KINDS = {"pack index": ".index", "end of a timeline": ".ended", "tombstone": ".removed"}

NUMBERS = itertools.count()


def now_millis() -> float:
    """Returns the time by the clock that the nodes use."""
    return time.time() * 1000


def kind_of(key: str) -> str:
    return next((kind for kind, part in (OPTIONAL_KINDS | KINDS).items() if part in key), "other")


@dataclasses.dataclass
class Site:
    """Makes clusters that can reach one store. Their data and logs are in `folder`."""

    binary: str
    folder: pathlib.Path
    store: Store
    secured: bool
    bug: str = ""
    # More variables for the nodes.
    variables: Mapping[str, str] = dataclasses.field(default_factory=dict)

    def cluster(self, name: str, size: int = 1) -> Cluster:
        """Returns a cluster that is not started yet. Its name gets a number, because a copy runs beside its original."""
        variables = {**S3_KEYS, "PLANTED_BUG": self.bug, **self.variables}
        name = f"{name}{next(NUMBERS)}"
        return Cluster(self.binary, self.folder, name, size, self.store.node_settings(), variables, secured=self.secured)

    def register(self, cluster: Cluster, *, readonly: bool, append_only: bool = False) -> None:
        repository: dict[str, Any] = self.store.repository(readonly=readonly)
        if append_only:
            repository["settings"]["append_only"] = True
        cluster.call("PUT", f"/_snapshot/{REPOSITORY}", repository)

    def start_archive(self, cluster: Cluster, *, append_only: bool = False, **settings: object) -> None:
        """Returns when the archive has all that the cluster has."""
        self.register(cluster, readonly=False, append_only=append_only)
        cluster.call("PUT", ARCHIVE, {"repository": REPOSITORY, "key": KEY, **settings})
        caught_up(cluster)

    @contextlib.contextmanager
    def empty(self, size: int = 1, *, readonly: bool = True) -> Iterator[Cluster]:
        """Yields a new cluster that has nothing but the repository."""
        with self.cluster("restored", size) as cluster:
            self.register(cluster, readonly=readonly)
            yield cluster


def caught_up(cluster: Cluster) -> Any:
    """Waits until the archive says that it has every index as it is now, and returns its status."""
    now, status = now_millis(), {}

    def has_all() -> bool:
        nonlocal status
        status = cluster.call("GET", ARCHIVE)
        return bool(status["state"] == "running" and status.get("restorable_to_millis", 0) >= now)

    try:
        awaited(f"the archive of {cluster.name} to catch up", has_all)
    except Exception as problem:
        problem.add_note(f"its status: {status}")
        raise
    return status


@dataclasses.dataclass
class Outcome:
    """How a restore has ended."""

    # None if it was refused.
    plan: Any = None
    # The type of the error if it was refused, and `failed` if it has failed after its start.
    error: str = ""
    reason: str = ""


def restore(cluster: Cluster, request: Mapping[str, object], seconds: float = LIMIT_SECONDS) -> Outcome:
    """Starts a restore, and waits for the end."""
    answer = cluster.call("POST", f"{OF_REPOSITORY}/_restore", request, range(200, 600))
    if "error" in answer:
        return Outcome(error=answer["error"]["type"], reason=str(answer["error"]))

    def ended() -> Any:
        progress = cluster.call("GET", f"{ARCHIVE}/_restores/{answer['id']}")
        return progress["state"] != "running" and progress

    progress = awaited("the end of the restore", ended, seconds)
    return Outcome(answer["plan"]) if progress["state"] == "done" else Outcome(answer["plan"], "failed", str(progress["failures"]))


def require_restored(cluster: Cluster, request: Mapping[str, object], seconds: float = LIMIT_SECONDS) -> None:
    """Restores with the key, and fails unless that succeeds."""
    if (outcome := restore(cluster, {"key": KEY, **request}, seconds)).error:
        raise Failure(f"the restore of {request}: {outcome.reason}")

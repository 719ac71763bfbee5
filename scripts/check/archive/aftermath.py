"""What may happen to a repository after its cluster is lost. Each event ends with a restore that is compared with the record."""

import contextlib
import datetime
import re
import time
from collections.abc import Iterator

from lib import Failure
from lib.archive import (
    KEY,
    OBJECTS,
    OF_REPOSITORY,
    Site,
    kind_of,
    now_millis,
    require_restored,
    restore,
)
from lib.stores import Bucket

from .record import Record, read_restored

LAST_WHOLE_TIME = re.compile(r"the last time that can be restored whole is \[([^\]]+)\]")
# A store may cut the time of an object to whole seconds.
STORE_CLOCK_SECONDS = 1.1


class Aftermath:
    """`timelines` has the oldest first. `latest` is the request that restores the last state."""

    def __init__(self, site: Site, record: Record, timelines: list[str], latest: dict[str, object]) -> None:
        self.site = site
        self.record = record
        self.timelines = timelines
        self.latest = latest

    @contextlib.contextmanager
    def without(self, key: str) -> Iterator[None]:
        content = self.site.store.read(key)
        self.site.store.remove(key)
        yield
        self.site.store.write(key, content)

    def keys(self, kind: str) -> list[str]:
        """Returns those of the newest timeline, oldest first."""
        return sorted(key for key in self.site.store.objects(f"{OBJECTS}{self.timelines[-1]}/") if kind_of(key) == kind)

    def require_latest(self, what: str, **request: object) -> None:
        with self.site.empty() as cluster:
            require_restored(cluster, self.latest | request)
            self.record.require_last(read_restored(cluster), what)

    def record_lost(self) -> None:
        present = self.site.store.objects(f"{OBJECTS}timelines/")
        oldest = next(key for timeline in self.timelines if (key := f"{OBJECTS}timelines/{timeline}") in present)
        with self.without(oldest):
            self.require_latest(f"a restore without {oldest}")

    def replica_lags(self) -> None:
        """The newest marks have arrived before their pack."""
        with self.without(self.keys("pack")[-1]), self.site.empty() as cluster:
            outcome = restore(cluster, {**self.latest, "key": KEY})
            if not outcome.error:
                # A base has superseded the pack.
                self.record.require_last(read_restored(cluster), "a restore without the newest pack")
                return
            if not (named := LAST_WHOLE_TIME.search(outcome.reason)):
                raise Failure(f"the refusal names no time that can be restored: {outcome.reason}")
            require_restored(cluster, self.latest | {"at": named[1]})
            at = datetime.datetime.fromisoformat(named[1]).timestamp() * 1000
            self.record.require_about(read_restored(cluster), at, self.record.states[-2].since)

    def timeline_removed(self) -> None:
        """Its successors may still need its bases and its packs."""
        before = self.site.store.objects(OBJECTS)
        with self.site.empty(readonly=False) as cluster:
            cluster.call("DELETE", f"{OF_REPOSITORY}/_timeline/{self.timelines[0]}")
        if others := [key for key in before.keys() - self.site.store.objects(OBJECTS).keys() if self.timelines[0] not in key]:
            raise Failure(f"the removal of {self.timelines[0]} has also removed {others}")
        self.require_latest("a restore after the removal of the first timeline")

    def later_writes_ignored(self) -> None:
        """A false newest mark is added. In a bucket, which keeps versions, every object is also deleted or overwritten."""
        store = self.site.store
        time.sleep(STORE_CLOCK_SECONDS)
        intact_at = int(now_millis())
        time.sleep(STORE_CLOCK_SECONDS)
        if isinstance(store, Bucket):
            for number, key in enumerate(store.objects(OBJECTS)):
                if number % 2:
                    store.remove(key)
                else:
                    store.write(key, b"overwritten")
        store.write(f"{OBJECTS}{self.timelines[-1]}/full/{10**9:012}-{intact_at - 1}-00000000", b"no mark")
        with self.site.empty() as cluster:
            if not restore(cluster, {**self.latest, "key": KEY}).error:
                raise Failure("a restore does not notice the later writes")
        self.require_latest("a restore that ignores the later writes", ignore_after=intact_at)

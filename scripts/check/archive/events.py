"""Events in the life of a cluster that come with a promise of their own. Each happens once in a seed, between its faults."""

import functools
import random
import time
from collections.abc import Callable

from lib import Failure
from lib.archive import (
    ARCHIVE,
    KEY,
    OF_REPOSITORY,
    REPOSITORY,
    caught_up,
    now_millis,
    require_restored,
)
from lib.clusters import ADMIN, awaited
from lib.pair import Pair

from .acts import ROLLED, STREAM
from .facts import differences, indices, read_documents, read_metadata, shown
from .faults import Faults
from .variants import Variant

# So short that bases are renewed and objects expire within a run.
SHORT_RETENTION = "6s"
SHORTENED = "archive_retention_shortened"
# Longer than the slack of a restore, so that the restore point before the outage cannot stand for all of it.
LONG_OUTAGE_SECONDS = 5
# An upload is repeated after 2 s. One that waits for its timeout takes far longer than this.
STALL_SECONDS_MAX = 10
WRITE_PAUSE_SECONDS = 0.05
# Far too few to be taken for a mass deletion.
VICTIMS = 6
# Spreads them over several restore points.
THROTTLE = "scroll_size=2&requests_per_second=4"

Event = Callable[[], None]


class Events:
    """`settings` are those of the archive, and change with it."""

    def __init__(self, seed: int, faults: Faults, pair: Pair | None, settings: dict[str, object]) -> None:
        self.chance = random.Random(f"events {seed}")
        self.faults = faults
        self.client = faults.client
        self.pair = pair
        self.settings = settings
        # The periods in which no time may be refused, each with its cause.
        self.gapless: list[tuple[str, float, float]] = []

    def plan(self, variant: Variant) -> list[Event]:
        events: list[Event] = [self.deletion_by_query, self.update_by_query, self.long_outage]
        if self.faults.link:
            events.append(self.stalled_upload)
        if variant.expiry == "none":
            events.append(self.retention_shortened)
        if variant.encryption == "later":
            events.append(self.encryption_switched_on)
        if self.pair:
            events += [self.switchover, self.switchover, self.failover_and_rejoin]
        self.chance.shuffle(events)
        return events

    def deletion_by_query(self) -> None:
        """A routine purge comes first, and must not be taken for the mistake."""
        target = self.chance.choice([STREAM, ROLLED])
        purged = self.client.append(target, VICTIMS)
        mistaken = self.client.append(target, VICTIMS)
        self.client.change_by_query(target, "_delete_by_query", purged)
        before = {key: value for key, value in self.client.record.last.documents.items() if target in key[0]}
        began = now_millis()
        self.client.change_by_query(target, f"_delete_by_query?{THROTTLE}", mistaken)
        self.require_listed("documents", target, began)
        if self.settings["retention"] == SHORT_RETENTION and not self.is_shortening_reported():
            # The time before the deletion may expire before a new node has started.
            return
        with self.faults.site.empty() as cluster:
            timeline = self.client.cluster.call("GET", ARCHIVE)["timeline"]
            require_restored(cluster, {"at": "before_deletion", "indices": [target], "timeline": timeline})
            restored = indices(read_metadata(cluster))
            changed = {index for index, _ in before.keys() - self.client.record.last.documents.keys()}
            expected = {key: value for key, value in before.items() if key[0] in changed.union(restored)}
            if lines := differences(read_documents(cluster, restored), expected):
                raise Failure(f"a restore of {target} does not give the state before its deletion by query:{shown(lines)}")

    def update_by_query(self) -> None:
        ids = self.client.append(ROLLED, VICTIMS)
        began = now_millis()
        self.client.change_by_query(ROLLED, f"_update_by_query?{THROTTLE}", ids, text="overwritten")
        self.require_listed("updated_documents", ROLLED, began)

    def require_listed(self, kind: str, target: str, since: float) -> None:
        expected = {"type": kind, "user": ADMIN[0], "target": target, "documents": VICTIMS}

        def is_listed() -> bool:
            events = self.client.cluster.call("GET", f"{OF_REPOSITORY}/_events")["events"]
            if not any(expected.items() <= event.items() and event["started_millis"] >= int(since) for event in events):
                raise Failure(f"the events are {events}")
            return True

        awaited(f"the event {expected}", is_listed, pause=WRITE_PAUSE_SECONDS)

    def long_outage(self) -> None:
        with self.faults.repository_away():
            began = now_millis()
            self.write_until("the end of the outage", lambda: now_millis() > began + LONG_OUTAGE_SECONDS * 1000)
            self.gapless.append(("an outage", began, now_millis()))

    def stalled_upload(self) -> None:
        link = self.faults.link
        assert link
        began = now_millis()
        link.stall_next_upload()
        self.write_until("an upload to stall", lambda: link.stalled > 0)
        self.write_until("the archive to pass a stalled upload", functools.partial(self.has_reached, now_millis()), STALL_SECONDS_MAX)
        self.gapless.append(("a stalled upload", began, now_millis()))

    def has_reached(self, millis: float) -> bool:
        return bool(self.client.cluster.call("GET", ARCHIVE).get("restorable_to_millis", 0) > millis)

    def write_until(self, what: str, is_over: Callable[[], bool], seconds: float = 60) -> None:
        """Creates no index, because a restore point may lack one whose primaries are starting."""
        deadline = time.monotonic() + seconds
        while not is_over():
            if time.monotonic() > deadline:
                raise Failure(f"waited {seconds:.0f} s in vain for {what}")
            self.client.append(self.chance.choice([STREAM, ROLLED]), 1)
            time.sleep(WRITE_PAUSE_SECONDS)

    def retention_shortened(self) -> None:
        """It stays shortened, and must erase nothing in this run, whoever leads."""
        self.configure(retention=SHORT_RETENTION)
        awaited("the finding of a shortened retention", self.is_shortening_reported)

    def is_shortening_reported(self) -> bool:
        return SHORTENED in str(self.client.cluster.call("GET", ARCHIVE)["problems"])

    def encryption_switched_on(self) -> None:
        self.configure(encrypt=True)
        if not caught_up(self.client.cluster)["encrypted"]:
            raise Failure("the archive is not encrypted")

    def configure(self, **changes: object) -> None:
        self.settings.update(changes)
        self.client.cluster.call("PUT", ARCHIVE, {"repository": REPOSITORY, "key": KEY, **self.settings})

    def switchover(self) -> None:
        assert self.pair
        self.pair.await_standby()
        began = now_millis()
        self.client.append(ROLLED, 1)
        self.pair.switch_over()
        self.client.cluster = self.pair.leader
        self.write_until("the new leader's archive", functools.partial(self.has_reached, now_millis()))
        self.gapless.append(("a switchover", began, now_millis()))

    def failover_and_rejoin(self) -> None:
        """The last write before the kill is on the standby, but hardly in the archive."""
        assert self.pair
        self.pair.await_standby()
        self.client.append(ROLLED, 1)
        self.pair.leader.kill()
        self.pair.await_takeover()
        self.client.cluster = self.pair.leader
        self.client.record.require_present(self.pair.leader)
        self.write_until("the new leader's archive", functools.partial(self.has_reached, now_millis()))
        self.pair.standby.start()
        self.pair.await_standby()

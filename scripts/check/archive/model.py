"""One seed of the model: a cluster lives through its faults and is wiped, and then random times of its life are restored."""

import argparse
import collections
import contextlib
import random
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from lib import Failure
from lib.archive import (
    ARCHIVE,
    KEY,
    OBJECTS,
    OF_REPOSITORY,
    Outcome,
    Site,
    caught_up,
    kind_of,
    now_millis,
    restore,
)
from lib.client import PROBLEMS
from lib.clusters import Cluster, awaited
from lib.pair import Pair
from lib.stores import Bucket

from .acts import ROLLED
from .aftermath import Aftermath
from .client import Client
from .events import SHORT_RETENTION, Event, Events
from .faults import Fault, Faults, protect
from .gateway import Gateway
from .record import read_restored
from .variants import VARIANTS

INTERVAL = "200ms"
EXPIRY_PAUSE_SECONDS = 0.05
RESTORES_AT_ONCE = 2
# Nothing is damaged here, so a restore may be refused only because the archive lacks that time.
REFUSED, ASKS = "archive_restore_exception", "archive_timeline_exception"
RANDOM, DURING, OLDEST = "random times", "times during a fault", "oldest times"
# Of each period that must have no gap.
GAPLESS_TIMES_MAX = 3


class Run:
    def __init__(self, seed: int, site: Site, options: argparse.Namespace, counts: collections.Counter[str]) -> None:
        self.seed, self.site, self.options, self.counts = seed, site, options, counts
        self.chance = random.Random(f"times {seed}")
        self.variant = VARIANTS[seed % len(VARIANTS)]
        self.expires = self.variant.expiry != "none"
        self.events: Events
        self.client: Client
        self.journal: list[str] = []
        # When each fault began and ended.
        self.troubles: list[tuple[float, float]] = []
        # Each timeline, and when it became the current one.
        self.leads: list[tuple[float, str]] = []
        self.stamps: dict[str, tuple[int, str]] = {}
        self.first = self.end = 0.0

    def set_up(self, stack: contextlib.ExitStack) -> Faults:
        """Starts the clusters, the client and the archive."""
        site = self.site
        variant = self.variant
        link = standby = pair = None
        if isinstance(site.store, Bucket):
            link = Gateway(site.store.url)
            site.store.endpoint = link.url
        east = stack.enter_context(site.cluster("east", 1 if variant.standby == "protected" else self.options.nodes))
        if variant.standby == "manual":
            standby = stack.enter_context(site.cluster("west"))
            protect(east, standby)
        elif variant.standby == "protected":
            pair = Pair(east, stack.enter_context(site.cluster("west")), stack.enter_context(site.cluster("witness")))
            pair.protect()
        self.client = Client(self.seed, east, self.counts)
        self.journal = self.client.journal
        self.client.begin(self.options.steps // 2)
        retention = SHORT_RETENTION if self.expires else "7d"
        settings: dict[str, Any] = {"interval": INTERVAL, "retention": retention, "encrypt": variant.encryption == "always"}
        site.start_archive(east, append_only=variant.expiry == "elsewhere", **settings)
        self.first = now_millis()
        self.note_timeline(0)
        faults = Faults(self.seed, site, self.client, standby, link)
        self.events = Events(self.seed, faults, pair, settings)
        return faults

    def live(self) -> None:
        count = self.options.faults
        with contextlib.ExitStack() as stack:
            faults = self.set_up(stack)
            client = self.client
            events = self.events.plan(self.variant)
            # With a witness, a kill would change the leader behind the client's back.
            planned: list[Fault] = [faults.repository_away] * count if self.events.pair else faults.plan(count)
            for number, fault in enumerate(planned):
                for event in events[number::count]:
                    self.run_event(event)
                self.run_fault(fault)
            # The archive closes its gaps by itself.
            caught_up(client.cluster)
            client.steps(self.options.steps)
            self.check_expiry(faults.link)
            if self.variant.expiry != "elsewhere":
                faults.sweep()
            client.record.require_present(client.cluster)
            # The newest pack has only the last write.
            caught_up(client.cluster)
            client.append(ROLLED, 1)
            self.end = now_millis()
            caught_up(client.cluster)
        self.require_unchanged_objects()

    def run_fault(self, fault: Fault) -> None:
        client = self.client
        client.steps(self.options.steps)
        leader = client.cluster
        began = now_millis()
        client.note(f"FAULT {fault.__name__}")
        self.counts[f"fault: {fault.__name__}"] += 1
        with fault():
            client.steps(self.options.steps // 2)
        client.note("the fault is over")
        self.troubles.append((began, now_millis()))
        if client.cluster is not leader:
            self.note_timeline(began)
        self.require_unchanged_objects()

    def run_event(self, event: Event) -> None:
        self.client.steps(self.options.steps // 4)
        self.client.cluster.settle()
        caught_up(self.client.cluster)
        began = now_millis()
        self.announce(event)
        event()
        caught_up(self.client.cluster)
        self.note_timeline(began)
        self.require_unchanged_objects()

    def announce(self, event: Event) -> None:
        self.client.note(f"EVENT {event.__name__}")
        self.counts[f"event: {event.__name__}"] += 1

    def note_timeline(self, since: float) -> None:
        timeline = awaited("a timeline", lambda: self.client.cluster.call("GET", ARCHIVE).get("timeline"))
        if not self.leads or timeline != self.leads[-1][1]:
            self.leads.append((since, timeline))

    def check_expiry(self, link: Gateway | None) -> None:
        if self.variant.expiry == "writer":
            awaited("a pack to expire", self.has_pack_expired)
        elif self.has_pack_expired():
            raise Failure("the writer has removed a pack")
        elif self.variant.expiry == "none":
            awaited("the finding of a shortened retention", self.events.is_shortening_reported)
        elif link and link.deletions:
            raise Failure(f"a writer that may not delete has tried it {link.deletions} times")
        else:
            path = f"{OF_REPOSITORY}/_expire?retention={SHORT_RETENTION}"
            with self.site.empty(readonly=False) as other:
                awaited("another cluster to expire a pack", lambda: other.call("POST", path) and self.has_pack_expired())

    def has_pack_expired(self) -> bool:
        """The client goes on meanwhile, because only a new mark lets older ones expire."""
        self.client.write()
        time.sleep(EXPIRY_PAUSE_SECONDS)
        self.require_unchanged_objects()
        return any(kind_of(key) == "pack" for key in self.stamps.keys() - self.site.store.objects(OBJECTS).keys())

    def require_unchanged_objects(self) -> None:
        """In a folder, a file of a base grows under its own name. It is complete once the base has its record."""
        objects = self.site.store.objects(OBJECTS)
        for key, stamp in objects.items():
            if kind_of(key) == "file" and f"{key.rpartition('/')[0]}/record" not in objects:
                continue
            if self.stamps.setdefault(key, stamp) != stamp:
                raise Failure(f"{key} was overwritten")

    def times(self, count: int) -> list[float]:
        """Draws a state from each of `count` equal parts of the record, and a time at which it may have held.

        By states and not by the clock, so that the share of refusals does not depend on how long a restart takes.
        """
        states = [state for state in self.client.record.states if state.until > self.first]
        drawn = (states[int((part + self.chance.random()) * len(states) / count)] for part in range(count))
        return [self.chance.uniform(max(state.since, self.first), max(self.first, min(state.until, self.end))) for state in drawn]

    def restore_all(self, count: int) -> None:
        with self.site.empty() as cluster:
            outcome = self.restored(cluster, "latest")
            if outcome.error:
                raise Failure(f"the latest state cannot be restored: {outcome.reason}")
            self.client.record.require_last(read_restored(cluster), "a restore of the latest state")
        if self.expires:
            self.first = max(self.first, outcome.plan["from_millis"])
        times = [(OLDEST, self.first), *((RANDOM, at) for at in self.times(count))]
        times += [(DURING, self.chance.uniform(began, ended)) for began, ended in self.troubles if began >= self.first]
        parts = min(count, GAPLESS_TIMES_MAX)
        for cause, began, ended in self.events.gapless:
            shares = ((part + self.chance.random()) / parts for part in range(parts))
            times += [(f"times during {cause}", began + share * (ended - began)) for share in shares if began >= self.first]
        may_be_refused = (RANDOM, DURING, OLDEST) if self.expires else (RANDOM, DURING)
        pool = ThreadPoolExecutor(RESTORES_AT_ONCE)
        try:
            for (kind, at), refusal in zip(times, pool.map(self.try_time, [int(at) for _, at in times]), strict=True):
                self.counts[f"{kind} {'refused' if refusal else 'restored'}"] += 1
                if refusal and kind not in may_be_refused:
                    raise Failure(f"{at:.0f}, one of the {kind}, is refused: {refusal}")
                if refusal:
                    print(f"  {at - self.first:+.0f} ms, one of the {kind}, is refused: {refusal}", flush=True)
        finally:
            pool.shutdown(cancel_futures=True)

    def run_aftermath(self) -> None:
        timelines = [timeline for _, timeline in self.leads]
        latest: dict[str, object] = {"at": "latest"}
        if self.variant.standby == "manual":
            latest["timeline"] = timelines[-1]
        aftermath = Aftermath(self.site, self.client.record, timelines, latest)
        events = [aftermath.record_lost]
        # With a retention of seconds, a base may have replaced even the newest pack before the cluster has stopped.
        if aftermath.keys("pack"):
            events.append(aftermath.replica_lags)
        elif not self.expires:
            raise Failure(f"the timeline {timelines[-1]} has no pack, although nothing expires")
        # A timeline is dead at once only if its own cluster has begun another.
        if len(timelines) > 1 and self.variant.standby != "manual":
            events.append(aftermath.timeline_removed)
        for event in [*events, aftermath.later_writes_ignored]:
            self.announce(event)
            event()

    def restored(self, cluster: Cluster, at: int | str) -> Outcome:
        """It may be asked for the timeline only if an old leader has not rejoined. It then names that of the leader at the time."""
        outcome = restore(cluster, {"at": at, "key": KEY})
        if outcome.error == ASKS and self.variant.standby == "manual":
            timeline = [timeline for since, timeline in self.leads if isinstance(at, str) or since <= at][-1]
            outcome = restore(cluster, {"at": at, "key": KEY, "timeline": timeline})
        return outcome

    def try_time(self, at: int) -> str:
        """Returns the reason if the time is refused."""
        try:
            with self.site.empty() as cluster:
                outcome = self.restored(cluster, at)
                if outcome.error == REFUSED and OBJECTS not in outcome.reason:
                    return outcome.reason
                if outcome.error:
                    raise Failure(outcome.reason)
                # After the last mark of a leader that was lost, the plan warns that it knows no more.
                known = min(at, outcome.plan["to_millis"]) if outcome.plan["timeline"] != self.leads[-1][1] else at
                self.client.record.require_about(read_restored(cluster), at, known - self.options.slack * 1000)
        except PROBLEMS as problem:
            raise Failure(f"the restore to {at}: {problem}") from problem
        return ""


def run(seed: int, site: Site, options: argparse.Namespace, times: int, counts: collections.Counter[str]) -> None:
    one = Run(seed, site, options, counts)
    try:
        one.live()
        one.restore_all(times)
        one.run_aftermath()
    finally:
        (site.folder / "journal.log").write_text("".join(f"{line}\n" for line in one.journal))

"""One seed of the model: a cluster lives through its faults and is wiped, and then random times of its life are restored."""

import argparse
import collections
import contextlib
import random
import time
from concurrent.futures import ThreadPoolExecutor

from lib import Failure
from lib.archive import (
    ARCHIVE,
    KEY,
    OBJECTS,
    Outcome,
    Site,
    caught_up,
    kind_of,
    now_millis,
    restore,
)
from lib.client import PROBLEMS
from lib.clusters import Cluster, awaited
from lib.stores import Bucket
from rest_leader.link import Link

from .client import Client
from .faults import Faults, protect
from .record import read_restored

INTERVAL = "200ms"
# So short that bases are renewed and objects expire within a run.
SHORT_RETENTION = "6s"
EXPIRY_PAUSE_SECONDS = 0.05
RESTORES_AT_ONCE = 2
# Nothing is damaged here, so a restore may be refused only because the archive lacks that time.
REFUSED, ASKS = "archive_restore_exception", "archive_timeline_exception"
RANDOM, DURING, OLDEST = "random times", "times during a fault", "oldest times"


class Run:
    def __init__(self, seed: int, site: Site, options: argparse.Namespace, counts: collections.Counter[str]) -> None:
        self.seed, self.site, self.options, self.counts = seed, site, options, counts
        self.chance = random.Random(f"times {seed}")
        self.has_standby, self.expires = seed % 2 == 0, seed % 4 == 3
        self.client: Client
        self.journal: list[str] = []
        # When each fault began and ended.
        self.troubles: list[tuple[float, float]] = []
        # The timeline of each leader, and when it got the lead.
        self.leads: list[tuple[float, str]] = []
        self.stamps: dict[str, tuple[int, str]] = {}
        self.first = self.end = 0.0

    def live(self) -> None:
        site, options, link = self.site, self.options, None
        if isinstance(site.store, Bucket):
            link = Link(site.store.url)
            site.store.endpoint = link.url
        with contextlib.ExitStack() as stack:
            east = stack.enter_context(site.cluster("east", options.nodes))
            west = stack.enter_context(site.cluster("west")) if self.has_standby else None
            if west:
                protect(east, west)
            self.client = client = Client(self.seed, east, self.counts)
            self.journal = client.journal
            client.begin(options.steps // 2)
            site.start_archive(east, interval=INTERVAL, retention=SHORT_RETENTION if self.expires else "7d")
            self.first = now_millis()
            self.note_lead(east, 0)
            faults = Faults(self.seed, site, client, west, link)
            for fault in faults.plan(options.faults):
                client.steps(options.steps)
                leader, began = client.cluster, now_millis()
                client.note(f"FAULT {fault.__name__}")
                self.counts[f"fault: {fault.__name__}"] += 1
                with fault():
                    client.steps(options.steps // 2)
                client.note("the fault is over")
                self.troubles.append((began, now_millis()))
                if client.cluster is not leader:
                    self.note_lead(client.cluster, began)
                self.require_unchanged_objects()
            # The archive closes its gaps by itself.
            caught_up(client.cluster)
            client.steps(options.steps)
            if self.expires:
                awaited("a pack to expire", self.has_pack_expired)
            faults.sweep()
            client.record.require_present(client.cluster)
            self.end = now_millis()
            caught_up(client.cluster)
        self.require_unchanged_objects()

    def note_lead(self, leader: Cluster, since: float) -> None:
        self.leads.append((since, awaited("a timeline", lambda: leader.call("GET", ARCHIVE).get("timeline"))))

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
        pool = ThreadPoolExecutor(RESTORES_AT_ONCE)
        try:
            for (kind, at), refusal in zip(times, pool.map(self.try_time, [int(at) for _, at in times]), strict=True):
                self.counts[f"{kind} {'refused' if refusal else 'restored'}"] += 1
                if refusal:
                    print(f"  {at - self.first:+.0f} ms, one of the {kind}, is refused: {refusal}", flush=True)
        finally:
            pool.shutdown(cancel_futures=True)

    def restored(self, cluster: Cluster, at: int | str) -> Outcome:
        """If it is asked which timeline, it names that of the cluster that had the lead."""
        outcome = restore(cluster, {"at": at, "key": KEY})
        if outcome.error == ASKS and len(self.leads) > 1:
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
    finally:
        (site.folder / "journal.log").write_text("".join(f"{line}\n" for line in one.journal))

"""Sends each request to the plain cluster and to the moving one, and compares the two."""

import collections
import random
import time
from typing import Any

from lib import Failure

from .sides import LIMIT_SECONDS, POLL_SECONDS, Side

MIGRATION = "/_plugins/_replication/_migration/old"
# The share of writes that try the other address first, as a client does that has not heard of the last move.
ASTRAY = 0.15
DIFFERENCES_SHOWN = 10


class Client:
    """Writes go to whichever address takes them. Administration goes to the leader, because the old cluster cannot refuse it."""

    def __init__(self, seed: int, plain: Side, old: Side, tandem: Side, counts: collections.Counter[str]) -> None:
        self.plain, self.old, self.tandem, self.counts = plain, old, tandem, counts
        self.chance, self.began = random.Random(f"client {seed}"), time.monotonic()
        self.journal: list[str] = []
        # `None` during a cut-over or a rollback.
        self.leader: Side | None = old
        self.address = old
        # Until then Tandem is a cluster like any other, and takes every write.
        self.has_migration = False
        # Whether each index of the plain cluster is open.
        self.indices: dict[str, bool] = {}
        # The old cluster keeps these, closed.
        self.deleted_in_tandem: set[str] = set()

    def note(self, what: str, detail: object = "") -> None:
        self.counts[what] += 1
        self.journal.append(f"{time.monotonic() - self.began:7.2f} {what} {detail}")

    def status(self) -> Any:
        """Returns the status of the migration, which is empty while Tandem does not answer."""
        status, answer = self.tandem.send("GET", MIGRATION)
        return answer if status == 200 else {}

    def leading(self) -> Side:
        if not self.leader:
            raise Failure("no cluster is known to lead")
        return self.leader

    def turn(self) -> None:
        self.address = self.tandem if self.address is self.old else self.old

    def administer(self, what: str, method: str, path: str, body: object = None) -> None:
        leader, before = self.leading(), self.indices
        self.note(what, f"at {leader.name}: {method} {path} {body or ''}")
        leader.wait_until_up()
        for side in (self.plain, leader):
            side.must(method, path, body)
        self.indices = self.plain.indices()
        if leader is self.tandem:
            self.deleted_in_tandem |= before.keys() - self.indices.keys()

    def write(self, method: str, path: str, body: object = None) -> None:
        """The request must bear being repeated. If the plain cluster refuses it, so must both addresses."""
        # The short timeout is for the fence. OpenSearch also applies it to the update of a mapping, and then answers 500.
        status, expected = self.plain.send(method, path.partition("?timeout=")[0], body)
        if "result" not in expected:
            if status not in (400, 404):
                raise Failure(f"{self.plain.name} answers {method} {path} with {status} {expected}")
            self.note("write, refused", f"{method} {path}")
            for side in (self.old, self.tandem):
                if "result" in side.send(method, path, body)[1]:
                    raise Failure(f"{side.name} takes {method} {path}, and {self.plain.name} does not: {expected}")
            return
        is_new = expected["_index"] not in self.indices
        if is_new:
            self.indices = self.plain.indices()
        if self.has_migration and self.chance.random() < ASTRAY:
            self.turn()
        taken = self.send_until_taken(method, path, body, expected["_index"] if is_new else None)
        self.note("write", f"at {self.address.name}: {method} {path} {body or ''}")
        if self.leader and self.address is not self.leader:
            raise Failure(f"{self.address.name} takes a write while {self.leader.name} leads")
        if taken["_index"] != expected["_index"]:
            raise Failure(f"{method} {path} reaches {taken['_index']} in {self.address.name}, and not {expected['_index']}")

    def send_until_taken(self, method: str, path: str, body: object, created: str | None) -> Any:
        deadline, refusals = time.monotonic() + LIMIT_SECONDS, {}
        while "result" not in (answer := self.address.send(method, path, body)[1]):
            refusals[self.address.name] = answer
            if time.monotonic() > deadline:
                raise Failure(f"no cluster takes {method} {path}: {refusals}; {self.status()}")
            if len(refusals) > 1:
                time.sleep(POLL_SECONDS)
                if created in self.deleted_in_tandem:
                    self.free_name(created)
            self.turn()
        return answer

    def free_name(self, name: str) -> None:
        """Does what the manual asks before the old cluster can use the name of an index that was deleted in Tandem."""
        old_leads = self.leader is self.old or self.status().get("phase") in ("rolled_back", "following")
        if old_leads and self.old.indices().get(name) is False:
            self.note("by hand: delete a closed index whose name is needed", name)
            self.old.must("DELETE", f"/{name}")

    def compare(self) -> None:
        """The leader must answer as the plain cluster does."""
        leader = self.leading()
        expected, found = self.plain.facts(), leader.facts()
        if leader is self.old:
            kept = {name for name in self.deleted_in_tandem - self.indices.keys() if found.get((name, "is open")) is False}
            found = {key: value for key, value in found.items() if key[0] not in kept or key[1].startswith("alias ")}
        self.note("comparison", f"of {leader.name}")
        differing = [key for key in sorted(expected.keys() | found.keys()) if expected.get(key) != found.get(key)]
        if differing:
            lines = [f"{', '.join(key)}: {found.get(key)} instead of {expected.get(key)}" for key in differing[:DIFFERENCES_SHOWN]]
            raise Failure("\n  ".join([f"{leader.name} differs from {self.plain.name} in {len(differing)} ways", *lines]))

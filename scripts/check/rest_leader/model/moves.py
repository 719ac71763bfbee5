"""The person who moves the cluster over and back, between the events of the night."""

import json
import random
import time
from typing import Any

from lib import Failure

from ..documents import wait_for
from .client import MIGRATION, Client
from .faults import Faults
from .night import Night
from .sides import LIMIT_SECONDS, POLL_SECONDS

SELECTION = {"indices": ["@*"], "definitions": ["@*"]}
# The least and the most moves of a seed, and events between two.
MOVES = (2, 3)
EVENTS = (2, 5)
ATTEMPTS = 4
# The longest from the request for a move to a fault.
FAULT_DELAY_SECONDS = 0.5
# Of each request of a push, in half of the rollbacks. That is longer than the rest of a rollback takes.
BULK_DELAY_SECONDS = 2.0


class Operator:
    def __init__(self, seed: int, client: Client, night: Night, faults: Faults) -> None:
        self.client, self.night, self.faults = client, night, faults
        self.chance, self.phase = random.Random(f"moves {seed}"), ""
        self.delays = random.Random(f"delays {seed}")

    def happens(self, probability: float) -> bool:
        return self.chance.random() < probability

    def run(self) -> None:
        self.night.set_up()
        self.start()
        for _ in range(self.chance.randint(*MOVES)):
            self.let_night_pass()
            if self.phase == "rolled_back":
                self.start()
                self.let_night_pass()
            if self.phase == "following" and self.happens(0.1):
                self.call_off()
            elif self.phase == "following":
                self.move("_cutover", "moved")
            else:
                self.roll_back()
            self.client.compare()
        if self.phase == "moved":
            self.let_night_pass()
            self.move("_finish", "finished")
            self.client.compare()

    def let_night_pass(self) -> None:
        """The last writes may come during a fault, so that the other side lacks them when the move begins."""
        for _ in range(self.chance.randint(*EVENTS)):
            if self.happens(0.05):
                self.faults.cause()
            self.night.administer()
            self.night.write()
        if self.happens(0.25):
            self.faults.cause()
        for _ in range(3):
            self.night.write()

    def ask(self, step: str, body: object = None) -> None:
        """A rollback is asked for during a cut too. The requests of the other steps read the old cluster."""
        if step == "_rollback":
            self.client.tandem.wait_until_up()
        else:
            self.faults.wait_until_healed()
        if step in ("_start", "_cutover"):
            self.open_closed_indices(step)
        if step == "_finish":
            for name in [name for name, is_open in self.client.indices.items() if not is_open]:
                self.client.administer("by hand: open an index, so that its writes can be counted", "POST", f"/{name}/_open")
        self.client.note(step)
        self.client.tandem.must("POST", f"{MIGRATION}/{step}", body)

    def open_closed_indices(self, step: str) -> None:
        """A closed index cannot be read, so it cannot move. The plan must say so."""
        closed = [name for name, is_open in self.client.indices.items() if not is_open]
        plan = self.client.tandem.must("POST", f"{MIGRATION}/_plan", SELECTION) if closed else {}
        for name in closed:
            if f'"{name}"' not in json.dumps(plan):
                raise Failure(f"the plan does not name the closed index {name}: {plan}")
            if step == "_cutover" or plan["refused"]:
                self.client.administer("by hand: open an index that the plan names", "POST", f"/{name}/_open")

    def start(self) -> None:
        def is_copied() -> bool:
            return all(index["state"] not in ("waiting", "copying") for index in self.client.tandem.must("GET", MIGRATION)["indices"])

        self.ask("_start", SELECTION)
        self.phase, self.client.has_migration = "following", True
        if self.happens(0.7):
            wait_for("the first copy", is_copied, LIMIT_SECONDS, POLL_SECONDS)

    def move(self, step: str, goal: str) -> None:
        """A move may be given up, and is then repeated, only if it has met a fault or a new index."""
        is_disturbed = self.happens(0.35) or self.faults.restart is not None
        for _ in range(ATTEMPTS):
            before, has_met_fault = len(self.client.indices), is_disturbed or not self.faults.is_healed()
            self.ask(step)
            status = self.write_until_settled(self.chance.uniform(0, FAULT_DELAY_SECONDS) if is_disturbed else None)
            if self.phase == goal:
                return
            self.client.note(f"{step}, given up", status.get("failure"))
            if not has_met_fault and len(self.client.indices) == before:
                break
            is_disturbed = False
        raise Failure(f"{step} is given up: {status}")

    def roll_back(self) -> None:
        """With a slow push, the old cluster lacks the last writes until the rollback has waited for them."""
        if self.delays.random() < 0.5:
            self.client.note("the push is slow")
            self.faults.link.bulk_delay_seconds = BULK_DELAY_SECONDS
        try:
            self.move("_rollback", "rolled_back")
        finally:
            self.faults.link.bulk_delay_seconds = 0

    def call_off(self) -> None:
        """Depending on how far the cut-over has come, the request calls it off, is refused, or rolls it back."""
        self.ask("_cutover")
        time.sleep(self.chance.uniform(0, FAULT_DELAY_SECONDS))
        status, answer = self.client.tandem.send("POST", f"{MIGRATION}/_rollback")
        self.client.note("_rollback during the cut-over", status)
        if status not in (200, 409):
            raise Failure(f"the cut-over cannot be called off: {answer}")
        self.write_until_settled(None)

    def write_until_settled(self, fault_after_seconds: float | None) -> Any:
        client, began, hurries = self.client, time.monotonic(), self.happens(0.9)
        client.leader = None
        while True:
            # A node that has just started may not have applied its last commands yet.
            is_healed, status = self.faults.is_healed(), client.status()
            if is_healed and status.get("settled"):
                break
            if time.monotonic() > began + 2 * LIMIT_SECONDS:
                raise Failure(f"the migration does not settle: {status}")
            if fault_after_seconds is not None and time.monotonic() >= began + fault_after_seconds:
                fault_after_seconds = None
                self.faults.cause()
            if hurries and status.get("phase") == "starting_push":
                # The phase waits three seconds for an index that takes no write.
                hurries = False
                for name in list(client.indices):
                    self.night.index(name)
            self.night.write()
            time.sleep(POLL_SECONDS)
        self.faults.wait_until_healed()
        self.phase = status["phase"]
        client.leader = client.old if self.phase in ("following", "rolled_back") else client.tandem
        client.note(f"phase {self.phase}")
        return status

"""Two clusters that `tandem protect` has made leader and standby, and the changes of their lead."""

import subprocess
from typing import Any

from . import Failure
from .client import PROBLEMS
from .clusters import ADMIN, LIMIT_SECONDS, Cluster, awaited

REPLICATION = "/_plugins/_replication"
GROUP = f"{REPLICATION}/_group/standby"
STATUS = f"{REPLICATION}/_protection/_status"
# A pause before each look, where looking costs the clusters something.
PAUSE_SECONDS = 0.25


def is_protected_but_for_lost_writes(status: dict[str, Any]) -> bool:
    """Lost writes degrade a pair until a person has dealt with them, although its standby has the leader's data."""
    serious = {problem["kind"] for problem in status.get("problems", []) if problem["severity"] != "note"}
    return status.get("state") == "protected" or (status.get("state") == "degraded" and serious == {"lost_writes"})


class Pair:
    """`limit` is the longest that one wait may take, in seconds."""

    def __init__(self, east: Cluster, west: Cluster, witness: Cluster, limit: float = LIMIT_SECONDS) -> None:
        self.east, self.west, self.witness, self.limit = east, west, witness, limit
        self.leader = east

    @property
    def standby(self) -> Cluster:
        return self.west if self.leader is self.east else self.east

    def protect(self) -> None:
        """Returns when west is ready."""
        folder = self.east.nodes[0].data.parent
        (folder / "password").write_text(ADMIN[1])
        east, west, witness = (cluster.nodes[0].url for cluster in (self.east, self.west, self.witness))
        command = [self.east.binary, "protect", east, west, "--witness", witness, "--without-standby", "continue", "--yes"]
        command += ["--user", ADMIN[0], "--password-file", str(folder / "password"), "--ca-out", str(folder / "ca.pem")]
        command += ["--timeout", f"{self.limit:.0f}s"]
        ended = subprocess.run(command, env=self.east.environment, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)
        if ended.returncode:
            raise Failure(f"tandem protect has ended with {ended.returncode}:\n{ended.stdout}{ended.stderr}")

    def await_standby(self) -> None:
        """Waits until one cluster leads, whichever that is, and the other could take over without loss."""

        def is_ready() -> bool:
            if leads(self.standby):
                self.leader = self.standby
            if not (failover := self.standby.call("GET", f"{GROUP}/_failover")).get("takeover", {}).get("eligible"):
                raise Failure(str(failover))
            if not (readiness := self.standby.call("GET", f"{GROUP}/_readiness"))["ready"]:
                raise Failure(str(readiness))
            return leads(self.leader)

        awaited("a standby that is ready", is_ready, self.limit, PAUSE_SECONDS)

    def await_takeover(self) -> None:
        """Waits until the standby has taken the place of a leader that is away."""
        awaited(f"{self.standby.name} to take over", lambda: leads(self.standby), self.limit, PAUSE_SECONDS)
        self.leader = self.standby

    def switch_over(self) -> None:
        heir = self.standby
        path = f"{REPLICATION}/_operations/{heir.call('POST', f'{GROUP}/_switchover')['id']}"

        def has_ended() -> bool:
            return heir.call("GET", path)["state"] not in ("planned", "running", "cancelling")

        awaited(f"the switchover to {heir.name}", has_ended, self.limit, PAUSE_SECONDS)
        if (operation := heir.call("GET", path))["state"] != "done":
            raise Failure(f"the switchover to {heir.name} has failed: {operation}")
        self.leader = heir


def leads(cluster: Cluster) -> bool:
    try:
        return bool(cluster.call("GET", f"{GROUP}/_leader")["leads"])
    except PROBLEMS:
        return False

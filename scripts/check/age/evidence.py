"""Counts how often each timer has come due. Only what a cluster shows counts, never that the time has passed."""

import collections
import contextlib
import json
import time
from collections.abc import Iterable, Mapping

from lib import Failure
from lib.archive import OBJECTS, kind_of, now_millis
from lib.client import PROBLEMS
from lib.clusters import Cluster
from lib.pair import REPLICATION, Pair
from lib.stores import Store

from .timers import ABANDONED, ACCOUNTS, SNAPSHOTS, STREAM, VAULT, Times

TIMES_MIN = 3
SNAPSHOT_TOMBSTONE = "tombstone of a snapshot expired"
OF_PAIR = (
    "acknowledged writes found",
    "switchover",
    "takeover after the lease of the lead",
    "retention lease renewed",
    "retention lease expired",
    "tombstone continued a version",
    "tombstone expired",
    "rollover",
    "index deleted by its policy",
    "deleted index purged",
    "snapshot taken",
    "snapshot deleted by its policy",
    SNAPSHOT_TOMBSTONE,
    "archive checked",
    "archived operations expired",
    "timeline expired",
)
# What every node of the two clusters must log, by the message.
OF_NODE = {"scrub completed": "scrub", "a new certificate is in use": "certificate renewed"}


class Evidence:
    """One timer comes due for many shards at once, so each kind counts at most once in a period."""

    def __init__(self, pair: Pair, times: Times) -> None:
        self.times, self.began = times, time.monotonic()
        self.nodes = [*pair.east.nodes, *pair.west.nodes]
        self.periods: dict[str, set[int]] = collections.defaultdict(set)

    def note(self, kind: str) -> None:
        self.periods[kind].add(int((time.monotonic() - self.began) / self.times.period))

    def counts(self) -> dict[str, int]:
        counts = {kind: len(self.periods[kind]) for kind in OF_PAIR}
        for kind in OF_NODE.values():
            counts[f"{kind}, on the node with the fewest"] = min(len(self.periods[f"{kind} {node.data.name}"]) for node in self.nodes)
        return counts


class Observer:
    """Looks for evidence in the logs, the repositories and the responses."""

    def __init__(self, pair: Pair, times: Times, evidence: Evidence, stores: Mapping[str, Store]) -> None:
        self.pair, self.times, self.evidence, self.stores = pair, times, evidence, stores
        self.read_bytes: collections.Counter[str] = collections.Counter()
        self.errors: list[str] = []
        self.listed: dict[str, set[str]] = {}
        self.renewals: dict[str, float] = {}
        # When the abandoned lease was last renewed, in milliseconds, if it has been seen.
        self.abandoned_at: float | None = None

    def look(self) -> None:
        self.read_logs()
        self.compare("tombstones", (key for key in self.stores[SNAPSHOTS].objects("") if ".deleted-" in key), gone=SNAPSHOT_TOMBSTONE)
        objects = self.stores[VAULT].objects(OBJECTS)
        self.compare("packs", (key for key in objects if kind_of(key) == "pack"), gone="archived operations expired")
        self.compare("timelines", (key for key in objects if kind_of(key) == "timeline"), gone="timeline expired")
        for look in (self.list_names, self.find_renewed_lease, self.abandon_follower):
            # Requests fail while the lead changes. If they always do, the evidence is missing.
            with contextlib.suppress(*PROBLEMS):
                look()

    def read_logs(self) -> None:
        for node in (*self.evidence.nodes, *self.pair.witness.nodes):
            name = node.data.name
            with node.log.open("rb") as log:
                log.seek(self.read_bytes[name])
                lines = [line for line in log if line.endswith(b"\n")]
            self.read_bytes[name] += sum(map(len, lines))
            for entry in (json.loads(line) for line in lines if line.startswith(b"{")):
                if kind := OF_NODE.get(entry.get("fields", {}).get("message")):
                    self.evidence.note(f"{kind} {name}")
                if entry.get("level") == "ERROR":
                    self.errors.append(f"{name}: {entry}")

    def compare(self, listing: str, names: Iterable[str], *, new: str = "", gone: str = "") -> None:
        """Notes what has come and gone since the last listing of that name."""
        now = set(names)
        before, self.listed[listing] = self.listed.get(listing, now), now
        for kind, difference in ((new, now - before), (gone, before - now)):
            if kind and difference:
                self.evidence.note(kind)

    def list_names(self) -> None:
        leader = self.pair.leader
        indices = leader.call("GET", f"/_data_stream/{STREAM}")["data_streams"][0]["indices"]
        self.compare("indices", (index["index_name"] for index in indices), new="rollover", gone="index deleted by its policy")
        snapshots = leader.call("GET", f"/_cat/snapshots/{SNAPSHOTS}?format=json")
        complete = (snapshot["id"] for snapshot in snapshots if snapshot["status"] == "SUCCESS")
        self.compare("snapshots", complete, new="snapshot taken", gone="snapshot deleted by its policy")
        for cluster in (self.pair.east, self.pair.west):
            deleted = cluster.call("GET", f"{REPLICATION}/_deleted")["deleted"]
            self.compare(f"deleted in {cluster.name}", (item["id"] for item in deleted), gone="deleted index purged")

    def find_renewed_lease(self) -> None:
        now = {lease: at for lease, at in leases(self.pair.leader, ACCOUNTS).items() if self.pair.standby.name in lease}
        if any(at > self.renewals.get(lease, at) for lease, at in now.items()):
            self.evidence.note("retention lease renewed")
        self.renewals = now

    def abandon_follower(self) -> None:
        """Lets the witness follow an index of east and pause, sees its lease expire, and begins again."""
        witness, path = self.pair.witness, f"{REPLICATION}/{ABANDONED}"
        status = witness.call("GET", f"{path}/_status")["status"]
        renewals = [at for lease, at in leases(self.pair.east, ABANDONED).items() if witness.name in lease]
        if status == "REPLICATION NOT IN PROGRESS":
            witness.call("DELETE", f"/{ABANDONED}", fine=(200, 404))
            roles = {f"{side}_cluster_role": f"cross_cluster_replication_{side}_full_access" for side in ("leader", "follower")}
            witness.call("PUT", f"{path}/_start", {"leader_alias": "east", "leader_index": ABANDONED, "use_roles": roles})
        elif renewals:
            self.abandoned_at = max(renewals)
            if status == "SYNCING":
                witness.call("POST", f"{path}/_pause", {})
        elif status in ("PAUSED", "FAILED"):
            if self.abandoned_at and now_millis() - self.abandoned_at >= self.times.period * 1000:
                self.evidence.note("retention lease expired")
            self.abandoned_at = None
            witness.call("POST", f"{path}/_stop", {})


def leases(cluster: Cluster, index: str) -> dict[str, float]:
    """Returns the retention leases on the primary of the first shard, each with the time of its last renewal."""
    shards = cluster.call("GET", f"/{index}/_stats?level=shards")["indices"].get(index, {}).get("shards", {})
    for copy in shards.get("0", []):
        if copy["routing"]["primary"]:
            return {lease["id"]: lease["timestamp"] for lease in copy["retention_leases"]["leases"]}
    raise Failure(f"the primary of {index} in {cluster.name} has not answered")

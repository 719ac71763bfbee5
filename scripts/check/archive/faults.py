"""Kills, a region failover, and outages of the repository. Each is a context, in which the client goes on."""

import contextlib
import ctypes
import os
import pathlib
import random
import signal
import time
from collections.abc import Callable, Iterator

from lib.archive import REPOSITORY, Site, now_millis
from lib.client import PROBLEMS, call
from lib.clusters import ADMIN, Cluster, awaited
from lib.stores import Bucket, Folder

from .client import Client
from .facts import OURS, SECURITY, indices
from .gateway import Gateway

GROUP = "/_plugins/_replication/_group/all"
ROLES = {
    "leader_cluster_role": "cross_cluster_replication_leader_full_access",
    "follower_cluster_role": "cross_cluster_replication_follower_full_access",
}
# Of renameat2(2).
AT_FDCWD, RENAME_EXCHANGE = -100, 2
# An outage lasts at least this long, so that it spans several intervals.
OUTAGE_SECONDS = 1.0

Fault = Callable[[], contextlib.AbstractContextManager[None]]


def exchange(one: pathlib.Path, other: pathlib.Path) -> None:
    """Swaps two names in one step, so that a writer never finds the name free."""
    if ctypes.CDLL(None, use_errno=True).renameat2(AT_FDCWD, bytes(one), AT_FDCWD, bytes(other), RENAME_EXCHANGE):
        raise OSError(ctypes.get_errno(), f"cannot swap {one} and {other}")


def protect(leader: Cluster, standby: Cluster) -> None:
    """Makes a synchronous standby, so that a failover loses nothing and the record goes on."""
    code = leader.call("POST", f"{SECURITY}/remote_clusters/_invite")["code"]
    standby.call("POST", "/_remote/_add", {"alias": "east", "seeds": leader.seeds(), "code": code})
    for here, other in ((leader, standby), (standby, leader)):
        consents = {f"plugins.replication.{key}": [other.name] for key in ("standby.allowed_clusters", "leader.may_hold_writes")}
        here.call("PUT", "/_cluster/settings", {"persistent": consents})
    group = {"leader_alias": "east", "pattern": "*", "standby": True, "synchronous": True, "use_roles": ROLES}
    standby.call("PUT", GROUP, {**group, "settings": {"index.number_of_replicas": 0}})


class Faults:
    """`link` is the proxy before a bucket."""

    def __init__(self, seed: int, site: Site, client: Client, standby: Cluster | None, link: Gateway | None) -> None:
        self.chance, self.site, self.client, self.standby, self.link = random.Random(f"faults {seed}"), site, client, standby, link

    def plan(self, count: int) -> list[Fault]:
        """Returns each kind once before any comes again. The failover is in the second half, because the standby has one node."""
        kinds: list[Fault] = [self.node_killed, self.manager_killed, self.all_killed, self.repository_away, self.killed_while_away]
        drawn = [fault for _ in range(count) for fault in self.chance.sample(kinds, len(kinds))][:count]
        if self.standby:
            drawn[self.chance.randrange(count // 2, count)] = self.failover
        return drawn

    @contextlib.contextmanager
    def node_killed(self, is_manager: bool = False) -> Iterator[None]:
        cluster = self.client.cluster
        # With every replica started, no shard is lost.
        cluster.settle()
        cluster.kill([cluster.manager() if is_manager else self.chance.choice(cluster.nodes)])
        if not cluster.serving:
            cluster.start()
        yield
        cluster.start()

    def manager_killed(self) -> contextlib.AbstractContextManager[None]:
        return self.node_killed(is_manager=True)

    @contextlib.contextmanager
    def all_killed(self) -> Iterator[None]:
        self.client.cluster.kill()
        self.client.cluster.start()
        yield

    @contextlib.contextmanager
    def repository_away(self) -> Iterator[None]:
        """A folder is replaced by a file. A bucket hangs, or its connections break, also after it has stored an object."""
        store, end = self.site.store, time.monotonic() + OUTAGE_SECONDS
        with contextlib.ExitStack() as mend:
            if isinstance(store, Folder):
                away = store.path.with_suffix(".away")
                away.touch()
                exchange(store.path, away)
                mend.callback(exchange, store.path, away)
            elif isinstance(store, Bucket) and self.chance.randrange(2):
                os.kill(store.server.pid, signal.SIGSTOP)
                mend.callback(os.kill, store.server.pid, signal.SIGCONT)
            elif self.link:
                self.link.is_cut = True
                mend.callback(setattr, self.link, "is_cut", False)
            yield
            while time.monotonic() < end:
                self.client.steps(1)

    @contextlib.contextmanager
    def killed_while_away(self) -> Iterator[None]:
        """What the archive lacks must survive the node that has held it."""
        with contextlib.ExitStack() as back:
            with self.repository_away():
                yield
                back.enter_context(self.manager_killed())
            self.client.write()

    @contextlib.contextmanager
    def failover(self) -> Iterator[None]:
        """In half of them the old leader comes back as a leader, and is sent a write that no restore may give."""
        old, new = self.client.cluster, self.standby
        assert new
        awaited("the standby to be complete", lambda: self.is_protected(old, new))
        old.kill()
        new.call("POST", f"{GROUP}/_promote?drain_timeout=0s")
        self.client.cluster = new
        self.client.record.require_present(new)
        if self.chance.randrange(2):
            self.client.note("the old leader is back")
            old.start()
            with contextlib.suppress(*PROBLEMS):
                stray = {"@timestamp": "2026-01-01T00:00:00Z", "text": "of the old leader"}
                call(old.nodes[0].url, "PUT", "/m-rolled/_doc/stray?timeout=1s", stray, timeout=2, user=ADMIN)
        yield
        old.kill()

    def is_protected(self, leader: Cluster, standby: Cluster) -> bool:
        there, here = (cluster.call("GET", f"{GROUP}/_status") for cluster in (leader, standby))
        members = sorted(name for name in here["indices"] if name.startswith(OURS))
        is_complete = here["status"] == "SYNCING" and there["tandem"]["synchronous"]["state"] == "complete"
        return bool(is_complete and members == indices(self.client.record.last.metadata))

    def sweep(self) -> None:
        """Takes and deletes a snapshot in the same repository, and cleans it up. That must leave the archive alone."""
        cluster, snapshot = self.client.cluster, f"/_snapshot/{REPOSITORY}/s{now_millis():.0f}"
        cluster.call("PUT", f"{snapshot}?wait_for_completion=true", {"indices": "m-rolled-*"})
        cluster.call("DELETE", snapshot)
        cluster.call("POST", f"/_snapshot/{REPOSITORY}/_cleanup")

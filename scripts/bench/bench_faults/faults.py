"""The catalogue of faults. Each is a context: entering starts the fault, and leaving ends it."""

import base64
import contextlib
import errno
import os
import re
import shutil
import signal
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from lib import Failure
from lib.client import PROBLEMS
from lib.clusters import awaited
from lib.repeated import Repeated

from .application import INDICES
from .network import LINK, dropping, link_bytes_to, silenced, throttled_link
from .sites import SHIM, Node, Sites

MEGABYTE = 1 << 20
# Random bytes, which take 17 s at 20 Mbit/s however they are compressed.
BOOTSTRAP_MEGABYTES = 40
DAMAGED_INDEX = INDICES[0]


@dataclass(frozen=True)
class Fault:
    title: str
    inject: Callable[[Sites], contextlib.AbstractContextManager[None]]
    # Longer than the allowed pause, so that the end of the fault cannot hide a missing failover. 0 for damage that nobody undoes.
    seconds: float = 20
    settings: Sequence[str] = ()
    # Runs before the application starts.
    prepare: Callable[[Sites], None] | None = None
    # With more than one, every shard has a replica, and the pair must stay protected during the fault.
    nodes_per_region: int = 1


@contextlib.contextmanager
def killed(node: Node) -> Iterator[None]:
    node.kill()
    yield
    node.start()


@contextlib.contextmanager
def shut_down(node: Node) -> Iterator[None]:
    node.stop()
    yield
    node.start()


@contextlib.contextmanager
def frozen(node: Node) -> Iterator[None]:
    """Its connections stay open, and nothing answers on them."""
    os.kill(node.pid, signal.SIGSTOP)
    yield
    os.kill(node.pid, signal.SIGCONT)


@contextlib.contextmanager
def flooded(node: Node) -> Iterator[None]:
    usage = shutil.disk_usage(node.disk)
    with (node.disk / "filler").open("wb") as filler:
        os.posix_fallocate(filler.fileno(), 0, usage.free - usage.total * 3 // 100)
    yield
    (node.disk / "filler").unlink()


@contextlib.contextmanager
def full(node: Node) -> Iterator[None]:
    """Also takes the space that the node frees, as a runaway log would."""
    block = bytes(MEGABYTE)

    def fill() -> None:
        try:
            with (node.disk / "filler").open("ab", buffering=0) as filler:
                while True:
                    filler.write(block)
        except OSError as error:
            if error.errno != errno.ENOSPC:
                raise

    fill()
    with Repeated(fill, 0.1):
        yield
    (node.disk / "filler").unlink()


@contextlib.contextmanager
def syncs(node: Node, behaviour: str) -> Iterator[None]:
    if SHIM not in Path(f"/proc/{node.pid}/maps").read_text():
        raise Failure(f"{node.name} has not loaded {SHIM}; use a binary that is linked dynamically")
    (node.sync_faults / behaviour).touch()
    yield
    (node.sync_faults / behaviour).unlink()


def shard_folder(node: Node) -> Path:
    uuid: str = node.call("GET", f"/_cat/indices/{DAMAGED_INDEX}?format=json")[0]["uuid"]
    return node.data / "indices" / uuid / "0"


@contextlib.contextmanager
def lost_shard(sites: Sites) -> Iterator[None]:
    """Restarts the leader at once, because its open files would outlive their deletion."""
    folder = shard_folder(sites.east)
    with killed(sites.east):
        shutil.rmtree(folder)
    yield


@contextlib.contextmanager
def corrupt_shard(sites: Sites) -> Iterator[None]:
    """Flips a byte in each segment of the running leader, and lets a merge find that."""
    leader = sites.east
    for number in range(2):
        # The node keeps small files in memory, where the damage would not reach them.
        leader.call("PUT", f"/{DAMAGED_INDEX}/_doc/segment-{number}?refresh=true", {"padding": os.urandom(MEGABYTE // 4).hex()})
        leader.call("POST", f"/{DAMAGED_INDEX}/_flush")
    logged_bytes = leader.log.stat().st_size
    for path in shard_folder(leader).rglob("*.store"):
        # A merge may have removed the file.
        with contextlib.suppress(FileNotFoundError), path.open("r+b") as file:
            if first := file.read(1):
                os.pwrite(file.fileno(), bytes([first[0] ^ 0xFF]), 0)
    with contextlib.suppress(*PROBLEMS):
        leader.call("POST", f"/{DAMAGED_INDEX}/_forcemerge?max_num_segments=1", timeout=5)
    # The name of this fault is in the paths that the node logs.
    report = re.compile(rb"(?<!-)corrupt|damaged|checksum", re.IGNORECASE)
    # At the latest the scrub finds it, a minute after the shard has opened.
    awaited("the leader to find the damage", lambda: report.search(leader.log.read_bytes(), logged_bytes), 75)
    yield


def load_hidden_index(sites: Sites) -> None:
    """A hidden index is not replicated, so unhiding it starts a bootstrap."""
    mappings = {"properties": {"bytes": {"type": "binary"}}}
    sites.east.call("PUT", "/large", {"settings": {"index.hidden": True, "index.number_of_replicas": 0}, "mappings": mappings})
    for _ in range(BOOTSTRAP_MEGABYTES):
        body = b"".join(b'{"index":{}}\n{"bytes":"%s"}\n' % base64.b64encode(os.urandom(MEGABYTE // 64)) for _ in range(64))
        if sites.east.call("POST", "/large/_bulk", body)["errors"]:
            raise Failure("the index for the bootstrap could not be loaded")
    sites.east.call("POST", "/large/_flush")


@contextlib.contextmanager
def bootstrap_over_thin_link(sites: Sites) -> Iterator[None]:
    with throttled_link():
        before = link_bytes_to("west")
        sites.east.call("PUT", "/large/_settings", {"index.hidden": False})
        awaited("the bootstrap to start", lambda: link_bytes_to("west") - before > 2 * MEGABYTE, 45, 0.5)
        yield


def node_with_primary(nodes: Sequence[Node]) -> Node:
    """Returns a node other than the first that holds a primary of the application."""
    shards = nodes[0].call("GET", f"/_cat/shards/{','.join(INDICES)}?format=json")
    holders = {shard["node"] for shard in shards if shard["prirep"] == "p"}
    for node in nodes[1:]:
        if node.name in holders:
            return node
    raise Failure(f"every primary is on {nodes[0].name}")


def of_one_node(title: str, at_leader: bool, inject: Callable[[Node], contextlib.AbstractContextManager[None]]) -> Fault:
    def inject_at_node(sites: Sites) -> contextlib.AbstractContextManager[None]:
        return inject(node_with_primary(sites.east_nodes if at_leader else sites.west_nodes))

    return Fault(title, inject_at_node, 30, nodes_per_region=3)


def stalled(node: Node) -> contextlib.AbstractContextManager[None]:
    return syncs(node, "stalled")


FAULTS = {
    "leader-killed": Fault("Leader killed", lambda sites: killed(sites.east)),
    "leader-shutdown": Fault("Leader shut down", lambda sites: shut_down(sites.east)),
    "leader-silent": Fault("Leader's region silent", lambda _: silenced("east")),
    # Writes go on until the next check of the disk, so a shorter interval only shortens the trial.
    "leader-flood": Fault("Leader at the flood stage", lambda sites: flooded(sites.east), 30, ["cluster.info.update.interval=10s"]),
    # Writes go on until they need a new page.
    "leader-full": Fault("Leader's disk full", lambda sites: full(sites.east), 30),
    "leader-stalled": Fault("Leader's disk stalled", lambda sites: stalled(sites.east)),
    "leader-failing": Fault("Leader's syncs fail", lambda sites: syncs(sites.east, "failing")),
    "shard-lost": Fault("Leader restarts without a shard", lost_shard, 0),
    "shard-corrupt": Fault("Leader's shard corrupt", corrupt_shard, 0),
    "standby-shutdown": Fault("Standby shut down", lambda sites: shut_down(sites.west)),
    "standby-silent": Fault("Standby's region silent", lambda _: silenced("west")),
    "standby-slow": Fault("Standby's syncs take 1 s", lambda sites: syncs(sites.west, "slow")),
    "standby-full": Fault("Standby's disk full", lambda sites: full(sites.west), 30),
    "standby-stalled": Fault("Standby's disk stalled", lambda sites: stalled(sites.west)),
    "link-silent": Fault("Link silent", lambda _: dropping(LINK, "FORWARD")),
    "link-to-standby": Fault("Link silent towards the standby", lambda _: dropping(LINK, "FORWARD -o to-west")),
    "link-to-leader": Fault("Link silent towards the leader", lambda _: dropping(LINK, "FORWARD -o to-east")),
    "link-lossy": Fault("Link loses 10 % of packets", lambda _: dropping(LINK, "FORWARD -m statistic --mode random --probability 0.1")),
    "link-thin": Fault("Bootstrap at 20 Mbit/s", bootstrap_over_thin_link, prepare=load_hidden_index),
    "witness-lost": Fault("Witness lost", lambda _: silenced("witness")),
    "leader-node-killed": of_one_node("Leader: one node of three killed", True, killed),
    "leader-node-frozen": of_one_node("Leader: one node of three frozen", True, frozen),
    "leader-node-stalled": of_one_node("Leader: one disk of three stalled", True, stalled),
    "standby-node-killed": of_one_node("Standby: one node of three killed", False, killed),
    "standby-node-stalled": of_one_node("Standby: one disk of three stalled", False, stalled),
}

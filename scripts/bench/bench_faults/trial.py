"""Takes a fresh pair through one fault. It runs as the first process of private namespaces, and leaves its result in a file."""

import json
import logging
import sys
import time
from dataclasses import asdict, dataclass
from pathlib import Path

from lib import Failure
from lib.clusters import awaited
from lib.pair import PAUSE_SECONDS, STATUS
from lib.repeated import Repeated

from . import network
from .application import INDICES, Application
from .faults import FAULTS, Fault
from .sites import Sites

RESULT_FILE = "result.json"
PACE_SECONDS = 0.05
WARM_UP_WRITES = 30
RECOVERY_TIMEOUT_SECONDS = 60
# A status may rest on evidence from before the fault, so it counts only if it lasts.
STABLE_SECONDS = 3
STATUS_INTERVAL_SECONDS = 1
# A standby confirms a write when it is durable there, a moment before a get finds it.
VISIBLE_SECONDS = 1
log = logging.getLogger(__name__)


@dataclass(frozen=True)
class Result:
    writes: int
    lost_writes: int
    pauses: list[float]
    reads: int
    stale_reads: int
    leader_changed: bool
    # None if protection has not returned.
    recovery_seconds: float | None
    # The nodes that exited by itself.
    exited: list[str]


def seconds_until_protected(sites: Sites, application: Application) -> float | None:
    start = time.monotonic()
    protected_since = None
    while time.monotonic() - start < RECOVERY_TIMEOUT_SECONDS:
        if not sites.is_protected():
            protected_since = None
        elif protected_since is None:
            protected_since = time.monotonic()
        elif time.monotonic() - protected_since > STABLE_SECONDS and application.wrote_every_index_since(protected_since):
            return protected_since - start
        time.sleep(STATUS_INTERVAL_SECONDS)
    return None


def set_up(sites: Sites) -> None:
    sites.start()
    for site in sites.regions:
        site.call("GET", f"/_cluster/health?wait_for_nodes={sites.size}")
    for index in INDICES:
        sites.east.call("PUT", f"/{index}", {"settings": {"number_of_shards": 1, "number_of_replicas": min(1, sites.size - 1)}})
    sites.protect()
    awaited("the pair to be protected", sites.is_protected, RECOVERY_TIMEOUT_SECONDS, PAUSE_SECONDS)
    for site in sites.regions:
        site.call("GET", f"/_cluster/health/{','.join(INDICES)}?wait_for_status=green")


def measure(sites: Sites, fault: Fault) -> Result:
    application = Application(sites)
    lost: set[str] = set()
    with Repeated(application.write, PACE_SECONDS), Repeated(application.read, PACE_SECONDS):
        awaited("the first writes and reads", lambda: len(application.writes) >= WARM_UP_WRITES and application.reads, 60)
        if sites.leader() is not sites.east:
            raise Failure("east has stopped leading before the fault")
        earlier_changes = len(sites.east.call("GET", STATUS)["events"])
        log.info("the fault starts")
        start = time.monotonic()
        with fault.inject(sites):
            time.sleep(fault.seconds)
            if fault.nodes_per_region > 1:
                # What the standby lacks now would be lost with the leader's region.
                lost = application.missing_at(sites.west, time.monotonic() - VISIBLE_SECONDS)
                log.info("during the fault the standby lacks the writes %s", sorted(lost, key=int))
        log.info("the fault has ended")
        exited = [node for node in sites.all if node.has_exited()]
        # As a service manager would.
        for node in exited:
            node.start()
        recovery_seconds = seconds_until_protected(sites, application)
        pauses = application.pauses(start, time.monotonic())
    log.info("the longest pause was %.1f s", max(pauses))
    leader = awaited("a leader", sites.leader, 15, PAUSE_SECONDS)
    # A standby that is called protected must have every write too.
    judged = [leader] if recovery_seconds is None else sites.regions
    for site in judged:
        missing = application.missing_at(site)
        log.info("%s lacks the writes %s", site.name, sorted(missing, key=int))
        lost |= missing
    return Result(
        writes=len(application.writes),
        lost_writes=len(lost),
        pauses=pauses,
        reads=application.reads,
        stale_reads=application.stale_reads,
        leader_changed=leader is not sites.east or len(leader.call("GET", STATUS)["events"]) > earlier_changes,
        recovery_seconds=recovery_seconds,
        exited=[node.name for node in exited],
    )


def main(binary: str, fault: Fault, folder: Path) -> None:
    logging.basicConfig(level=logging.INFO, format="%(asctime)s %(message)s")
    network.create()
    sites = Sites(binary, folder, fault.settings, fault.nodes_per_region)
    try:
        set_up(sites)
        if fault.prepare:
            fault.prepare(sites)
        (folder / RESULT_FILE).write_text(json.dumps(asdict(measure(sites, fault))))
    finally:
        for site in sites.regions:
            (folder / f"{site.name}-status.json").write_text(json.dumps(site.poll(STATUS), indent=2))


if __name__ == "__main__":
    main(sys.argv[1], FAULTS[sys.argv[2]], Path(sys.argv[3]))

"""Ages a protected pair of clusters, and fails if a write is lost, a timer never comes due, or anything keeps growing.

    scripts/check/soak.sh --age [--minutes N] [--small] [BINARY]

No node is restarted, so what leaks adds up. Of three changes of the lead, two are switchovers. For the third the leader's processes are
stopped until the standby has taken over.
"""

import argparse
import contextlib
import itertools
import math
import pathlib
import signal
import statistics
import sys
import time
from collections.abc import Iterator

from lib import Failure
from lib.archive import ARCHIVE, caught_up
from lib.client import PROBLEMS
from lib.clusters import Cluster
from lib.pair import Pair
from lib.processes import begin_run, built_release
from lib.repeated import Repeated
from lib.stores import Folder

from . import timers
from .evidence import TIMES_MIN, Evidence, Observer
from .ledger import PAUSE_SECONDS, Ledger
from .samples import FILES, OBJECTS, Sampler
from .timers import SNAPSHOTS, VAULT, Times

GROWTH_MAX = 0.05
# In a shorter run, caches and bounded histories are still filling.
JUDGED_FROM_MINUTES = 60
MINUTES_MIN = 4
TAKEOVER_EVERY = 3


@contextlib.contextmanager
def stopped(cluster: Cluster) -> Iterator[None]:
    processes = [node.running for node in cluster.nodes if node.running]
    try:
        for process in processes:
            process.send_signal(signal.SIGSTOP)
        yield
    finally:
        for process in processes:
            process.send_signal(signal.SIGCONT)


def change_lead(pair: Pair, number: int) -> str:
    """Returns the kind of the change."""
    pair.await_standby()
    if number % TAKEOVER_EVERY:
        pair.switch_over()
        return "switchover"
    with stopped(pair.leader):
        pair.await_takeover()
    return "takeover after the lease of the lead"


def age(pair: Pair, times: Times, ledger: Ledger, beside: list[Repeated]) -> None:
    began, evidence = time.monotonic(), ledger.evidence
    for number in itertools.count(1):
        time.sleep(max(began + min(number * times.turn, times.whole) - time.monotonic(), 0))
        for work in beside:
            work.check()
        pair.await_standby()
        caught_up(pair.leader)
        if not (check := pair.leader.call("POST", f"{ARCHIVE}/_check", {}))["passed"]:
            raise Failure(f"the check of the archive has failed: {check['problem']}")
        evidence.note("archive checked")
        if time.monotonic() - began >= times.whole and number > TAKEOVER_EVERY * TIMES_MIN:
            break
        changing = time.monotonic()
        evidence.note(kind := change_lead(pair, number))
        pair.await_standby()
        ledger.verify(pair.leader)
        ledger.await_write()
        took, writes = time.monotonic() - changing, f"{ledger.acknowledged:,} writes acknowledged, {ledger.failed:,} not"
        print(f"{changing - began:5.0f} s  {pair.leader.name} leads: {kind}, {took:.1f} s; {writes}", flush=True)
    ledger.verify(pair.leader)


def verdicts(evidence: Evidence, observer: Observer, sampler: Sampler) -> Iterator[tuple[str, bool]]:
    """Yields the lines of the report, each with whether it is as it should be."""
    for kind, count in evidence.counts().items():
        yield f"{kind}: in {count} periods", count >= TIMES_MIN
    is_judged = sampler.times.whole >= JUDGED_FROM_MINUTES * 60
    for name, middle, end in sampler.levels():
        if not middle or not end:
            yield f"{name}: not sampled both in the middle and at the end", not is_judged
            continue
        before, after = statistics.fmean(middle), statistics.fmean(end)
        growth = after / max(before, 1) - 1
        line = f"{name}: {before:,.0f} to {after:,.0f}, {growth:+.1%}"
        yield (line, growth < GROWTH_MAX) if is_judged and not name.endswith((FILES, OBJECTS)) else (f"{line} (not judged)", True)
    yield "\n".join([f"errors in the logs: {len(observer.errors)}", *observer.errors[:10]]), not observer.errors


def run(binary: str, folder: pathlib.Path, times: Times, nodes: int) -> bool:
    stores = {name: Folder(folder / "repositories" / name) for name in (SNAPSHOTS, VAULT)}
    settings = [*timers.node_settings(times), *stores[VAULT].node_settings()]
    with contextlib.ExitStack() as stack:
        sizes = {"east": nodes, "west": nodes, "witness": 1}
        clusters = [
            stack.enter_context(Cluster(binary, folder, name, size, [*settings, timers.raft_setting(name)], {}, secured=True))
            for name, size in sizes.items()
        ]
        east, west, witness = clusters
        code = east.call("POST", "/_plugins/_security/api/remote_clusters/_invite", {})["code"]
        witness.call("POST", "/_remote/_add", {"alias": "east", "seeds": east.seeds(), "code": code})
        timers.create_indices(east, times)
        pair = Pair(east, west, witness)
        pair.protect()
        timers.start_snapshots(east, times, stores[SNAPSHOTS])
        timers.start_archive(east, times, stores[VAULT])
        evidence, sampler = Evidence(pair, times), Sampler(clusters, stores, times, folder / "samples.ndjson")
        ledger, observer = Ledger(pair, times, evidence), Observer(pair, times, evidence, stores)
        with (
            Repeated(ledger.write, PAUSE_SECONDS) as writes,
            Repeated(observer.look, times.turn / 20) as looks,
            Repeated(sampler.take, times.turn / 20) as samples,
        ):
            age(pair, times, ledger, [writes, looks, samples])
        observer.read_logs()
        lines = list(verdicts(evidence, observer, sampler))
    for line, is_fine in lines:
        print("ok   " if is_fine else "FAILS", line)
    return all(is_fine for _, is_fine in lines)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter, allow_abbrev=False)
    parser.add_argument("tandem", nargs="?", help="the binary; without it, the release is built")
    parser.add_argument("--small", action="store_true", help=f"{MINUTES_MIN} minutes, too short to judge growth")
    parser.add_argument("--minutes", type=float, default=MINUTES_MIN if "--small" in sys.argv else 120, help="(%(default)s)")
    parser.add_argument("--nodes", type=int, default=3, help="of each of the two clusters (%(default)s)")
    options = parser.parse_args()
    if options.nodes < 1:
        parser.error("--nodes must be at least 1")
    if not math.isfinite(options.minutes):
        parser.error("--minutes must be finite")
    if options.minutes < MINUTES_MIN:
        parser.error(f"the timers need at least {MINUTES_MIN} minutes to come due {TIMES_MIN} times")
    folder = begin_run("age")
    print(f"{options.minutes:g} minutes; the logs and samples.ndjson are in {folder}", flush=True)
    try:
        return 0 if run(options.tandem or built_release(), folder, Times(options.minutes * 60), options.nodes) else 1
    except PROBLEMS as problem:
        print(f"FAILS {problem}", *getattr(problem, "__notes__", ()), sep="\n")
        return 1


if __name__ == "__main__":
    sys.exit(main())

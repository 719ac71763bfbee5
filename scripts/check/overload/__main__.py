"""Overloads two regions of three nodes while their nodes restart in turn. Fails if the leader changes or an acknowledged write is lost.

It also fails if the run proves nothing: if 429s were rare, or the standby could never have taken over.
"""

import argparse
import contextlib
import functools
import itertools
import math
import os
import shutil
import sys
import time
from collections import Counter
from collections.abc import Callable
from pathlib import Path

from lib import Failure
from lib.client import PROBLEMS
from lib.clusters import Cluster
from lib.pair import GROUP, STATUS, Pair
from lib.processes import Node, begin_run
from lib.repeated import Repeated

from .cpu import confined
from .load import DEFINITION, INDICES, NODE_SETTINGS, SEARCHERS, WRITERS, Load

WAIT_TIMEOUT_SECONDS = 600
SECONDS_BETWEEN_RESTARTS = 20
REQUEST_PAUSE_SECONDS = 1
PAUSE_WRITES_MEGABYTES = 600
MAX_DISK_MEGABYTES = 950


def disk_megabytes(folder: Path) -> int:
    total = 0
    for parent, _, names in os.walk(folder):
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                total += Path(parent, name).stat().st_blocks * 512
    return total // 1_000_000


class OverloadCheck:
    def __init__(self, pair: Pair, folder: Path) -> None:
        self.pair = pair
        self.folder = folder
        self.regions = [pair.east, pair.west]
        self.load = Load(self.regions)
        self.threads = [Repeated(self.watch_leader, 1), Repeated(self.watch_disk, 2)]
        self.threads += [Repeated(functools.partial(self.load.write, writer), REQUEST_PAUSE_SECONDS) for writer in range(WRITERS)]
        self.threads += [Repeated(self.load.search, REQUEST_PAUSE_SECONDS) for _ in range(SEARCHERS)]
        self.earlier_changes = len(pair.east.call("GET", STATUS)["events"])

    def watch_disk(self) -> None:
        used = disk_megabytes(self.folder)
        self.load.writes_paused = used > PAUSE_WRITES_MEGABYTES
        if used > MAX_DISK_MEGABYTES:
            raise Failure(f"the nodes use {used} MB of disk")

    def watch_leader(self) -> None:
        try:
            status = self.pair.west.call("GET", f"{GROUP}/_failover")
        except PROBLEMS:
            return
        if status.get("state") == "leading":
            raise Failure(f"west has taken over: {status}")
        self.load.count("standby eligible" if status.get("takeover", {}).get("eligible") else "standby not eligible")

    def wait_until(self, what: str, condition: Callable[[], object]) -> None:
        """Unlike `awaited`, it ends as soon as a thread has failed or a node has died."""
        deadline = time.monotonic() + WAIT_TIMEOUT_SECONDS
        last_problem = ""
        while time.monotonic() < deadline:
            for thread in self.threads:
                thread.check()
            for cluster in (*self.regions, self.pair.witness):
                for node in cluster.nodes:
                    if node.has_exited():
                        raise Failure(f"{node.data.name} has exited:\n{node.last_output()}")
            try:
                if condition():
                    return
            except PROBLEMS as problem:
                last_problem = f": {problem}"
            time.sleep(1)
        raise Failure(f"waited {WAIT_TIMEOUT_SECONDS} s in vain for {what}{last_problem}")

    def await_green(self, region: Cluster, node: Node) -> None:
        path = f"/_cluster/health?wait_for_status=green&wait_for_nodes={len(region.nodes)}&timeout=1s"
        self.wait_until(f"{region.name} to be green", lambda: region.call("GET", path, node=node))

    def restart(self, region: Cluster, node: Node) -> None:
        due = time.monotonic() + SECONDS_BETWEEN_RESTARTS
        self.wait_until("the next restart", lambda: time.monotonic() > due)
        # A restart that replicas do not cover would be a reason for a failover.
        self.await_green(region, node)
        region.serving = [other for other in region.nodes if other is not node]
        node.stop()
        node.start()
        self.await_green(region, node)
        region.serving = list(region.nodes)

    def restart_in_turn(self, minutes: float) -> list[Counter[str]]:
        """Returns what was counted during each restart."""
        turns = itertools.cycle([(region, region.nodes[number]) for number in range(3) for region in self.regions])
        rounds = []
        end = time.monotonic() + minutes * 60
        while time.monotonic() < end:
            region, node = next(turns)
            before = self.load.totals()
            self.restart(region, node)
            rounds.append(self.load.totals() - before)
            counts = ", ".join(f"{name}: {count}" for name, count in sorted(rounds[-1].items()))
            print(f"{time.strftime('%T')} restarted {node.data.name}; {disk_megabytes(self.folder)} MB; {counts}", flush=True)
        return rounds

    def run(self, minutes: float) -> None:
        with contextlib.ExitStack() as stack:
            for thread in self.threads:
                stack.enter_context(thread)
            rounds = self.restart_in_turn(minutes)
            for thread in self.threads:
                thread.ended.set()
        self.pair.await_standby()
        for region in self.regions:
            changes = region.call("GET", STATUS)["events"]
            if self.pair.leader is not self.pair.east or len(changes) > self.earlier_changes:
                raise Failure(f"the leader has changed: {changes}")
            if missing := self.load.missing_at(region):
                raise Failure(f"{region.name} lacks {len(missing)} acknowledged writes, such as {missing[:10]}")
        overloaded = [counts for counts in rounds if counts["status 429"] and counts["writes"]]
        if len(overloaded) * 2 <= len(rounds):
            raise Failure(f"only {len(overloaded)} of {len(rounds)} restarts saw both 429s and acknowledged writes")
        # The standby is eligible when the load starts, so the first round says little.
        if not any(counts["standby eligible"] for counts in rounds[1:] or rounds):
            raise Failure("the standby could never have taken over under this load")
        print(f"ok    no failover and no lost write in {len(rounds)} restarts: {dict(self.load.totals())}")


def positive_number(text: str) -> float:
    if not 0 < float(text) < math.inf:
        raise argparse.ArgumentTypeError(f"needs a number above 0, not [{text}]")
    return float(text)


def main() -> int:
    parser = argparse.ArgumentParser(prog="overload.sh", description=__doc__)
    parser.add_argument("binary")
    parser.add_argument("--minutes", type=positive_number, default=60, help="default: 60")
    parser.add_argument("--cpus", type=positive_number, help="the processors for nodes and load together, such as 0.7; default: all")
    parser.add_argument("--keep-logs", action="store_true", help="also keep the logs if the check passes")
    options = parser.parse_args()
    if not shutil.which(options.binary):
        parser.error(f"{options.binary} is no program")
    folder = begin_run("overload")
    print(f"Logs go to {folder}, and stay if the check fails.", flush=True)
    try:
        with contextlib.ExitStack() as stack:
            if options.cpus:
                stack.enter_context(confined(options.cpus))
            east, west, witness = (
                stack.enter_context(Cluster(options.binary, folder, name, size, NODE_SETTINGS, {}, secured=False))
                for name, size in (("east", 3), ("west", 3), ("witness", 1))
            )
            for index in INDICES:
                east.call("PUT", f"/{index}", DEFINITION)
            pair = Pair(east, west, witness, WAIT_TIMEOUT_SECONDS)
            pair.protect()
            pair.await_standby()
            OverloadCheck(pair, folder).run(options.minutes)
    except PROBLEMS as problem:
        print(f"overload: {problem}", file=sys.stderr)
        return 1
    if not options.keep_logs:
        shutil.rmtree(folder)
    return 0


if __name__ == "__main__":
    sys.exit(main())

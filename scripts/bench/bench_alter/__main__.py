"""Alters an index of a protected pair from 1 to 4 shards and to a new analyzer, while clients write, update, delete and search.

    PYTHONPATH=scripts:scripts/bench python3 -m bench_alter target/release/tandem [--documents 2000000] [--rate 2000]

It fails if a client sees an error, a write waits more than 500 ms within 2 s of the switch, the writers fall a tenth short of their rate,
or either cluster differs from the clients' own record. Each cluster is one node without TLS. Latencies are those of bulk requests.
"""

import argparse
import concurrent.futures
import contextlib
import functools
import json
import pathlib
import shutil
import statistics
import subprocess
import sys
import time

from lib import Failure
from lib.client import PROBLEMS
from lib.clusters import Cluster, awaited
from lib.pair import Pair
from lib.processes import begin_run
from lib.table import Table

from .clients import WRITERS, Clients
from .record import INDEX, Record

SHARDS = 4
WAIT_MAX_MILLIS = 500
RATE_SHARE_MIN = 0.9
SWITCH_MARGIN_SECONDS = 2.0
# How long the clients run before and after the command.
BASELINE_SECONDS = 5.0
# The standby has every acknowledged write, but a search shows the last ones a moment later.
VISIBLE_TIMEOUT_SECONDS = 10.0
ANALYSIS = {"analyzer": {"stems": {"tokenizer": "standard", "filter": ["lowercase", "porter_stem"]}}}


def mapping_with(analyzer: str) -> object:
    return {"properties": {"text": {"type": "text", "analyzer": analyzer}, "revision": {"type": "long"}}}


def alter(cluster: Cluster, folder: pathlib.Path) -> None:
    command = [cluster.binary, "alter", INDEX, "--shards", str(SHARDS), "--yes", "--url", cluster.nodes[0].url]
    for option, content in {"mapping": mapping_with("stems"), "settings": {"analysis": ANALYSIS}}.items():
        file = folder / f"{option}.json"
        file.write_text(json.dumps(content))
        command += [f"--{option}", str(file)]
    if code := subprocess.run(command, env=cluster.environment, stdin=subprocess.DEVNULL, stdout=sys.stderr, check=False).returncode:
        raise Failure(f"tandem alter has ended with {code}")


def alter_under_load(cluster: Cluster, folder: pathlib.Path, clients: Clients) -> dict[str, tuple[float, float]]:
    """Returns the start and the end of each period."""
    with concurrent.futures.ThreadPoolExecutor(WRITERS + 1) as pool:
        running = [pool.submit(clients.search), *(pool.submit(clients.write, writer) for writer in range(WRITERS))]
        try:
            time.sleep(BASELINE_SECONDS)
            start = time.monotonic()
            alter(cluster, folder)
            end = time.monotonic()
            time.sleep(BASELINE_SECONDS)
        finally:
            clients.stopped.set()
    for client in running:
        client.result()
    if clients.first_new_search is None:
        raise Failure("searches still go to one shard")
    return {
        "before": (start - BASELINE_SECONDS, start),
        "alter": (start, end),
        "switch": (clients.last_old_search - SWITCH_MARGIN_SECONDS, clients.first_new_search + SWITCH_MARGIN_SECONDS),
        "after": (end, end + BASELINE_SECONDS),
    }


def report(clients: Clients, periods: dict[str, tuple[float, float]]) -> list[str]:
    """Prints the table, and returns the limits that were missed."""
    missed = []
    table = Table("period", periods, ("seconds", "writes/s", "median ms", "longest ms"))
    for name, (start, end) in periods.items():
        bulks = [bulk for bulk in clients.bulks if bulk.answered >= start and bulk.sent <= end]
        waits = [(bulk.answered - bulk.sent) * 1000 for bulk in bulks]
        rate = sum(bulk.operations for bulk in bulks) / (end - start)
        table.print_row(name, [end - start, rate, statistics.median(waits), max(waits)], decimals=1)
        if name == "switch" and max(waits) > WAIT_MAX_MILLIS:
            missed.append(f"a write has waited {max(waits):.0f} ms at the switch")
        if name == "alter" and rate < clients.rate * RATE_SHARE_MIN:
            missed.append(f"the writers have reached only {rate:.0f} writes a second")
    return missed


def run(options: argparse.Namespace, folder: pathlib.Path) -> None:
    with contextlib.ExitStack() as stack:
        east, west, witness = (
            stack.enter_context(Cluster(options.tandem, folder, name, 1, [], {}, secured=False)) for name in ("east", "west", "witness")
        )
        east.call("PUT", f"/{INDEX}", {"settings": {"number_of_shards": 1, "number_of_replicas": 0}, "mappings": mapping_with("standard")})
        record = Record(options.documents)
        record.load(east.nodes[0].url)
        pair = Pair(east, west, witness)
        pair.protect()
        pair.await_standby()
        clients = Clients(east.nodes[0].url, record, options.rate)
        missed = report(clients, alter_under_load(east, folder, clients))
        pair.await_standby()
        if pair.leader is not east:
            missed.append("the pair has failed over")
        for cluster in (east, west):
            compare = functools.partial(record.compare, cluster.nodes[0].url)
            count = compare() if cluster is east else awaited("the standby to equal the record", compare, VISIBLE_TIMEOUT_SECONDS, 1)
            print(f"{cluster.name} equals the record: {count:,} documents", flush=True)
        if missed:
            raise Failure("; ".join(missed))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tandem", help="the program")
    parser.add_argument("--documents", type=int, default=2_000_000)
    parser.add_argument("--rate", type=int, default=2_000, help="writes, updates and deletes a second")
    options = parser.parse_args()
    if options.documents <= WRITERS or options.rate < 1:
        parser.error(f"--documents must be above {WRITERS}, and --rate above 0")
    folder = begin_run("alter")
    try:
        run(options, folder)
    except PROBLEMS as problem:
        print(f"bench_alter: {problem}\nThe logs are in {folder}.", file=sys.stderr)
        return 1
    shutil.rmtree(folder)
    return 0


if __name__ == "__main__":
    sys.exit(main())

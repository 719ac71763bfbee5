"""Measures the loading, searches and updates of a shop on Tandem, beside OpenSearch or another build of Tandem.

    apt-get install dict-gcide
    export PYTHONPATH=scripts:scripts/bench
    python3 -m bench_application --tandem target/release/tandem --rival http://127.0.0.1:9400 --rival-pid 4711
    python3 -m bench_application --tandem target/release/tandem --keep /tmp/shop --kinds 'fuzzy*' --seconds 3 \\
        --profiler 'perf record -g -o /tmp/{kind}.perf -p {pid}'

It replaces the indices bench-products, bench-offers and bench-articles. One client sends the same requests to each server in turn, and no
search twice. Figures are milliseconds for a request, as the median of the rounds' means. CPU time leaves out a JVM's JIT compiler.

load     a bulk of 1 MB, with its merges. Each index is loaded once.
search   a search on the indices as they were loaded, without a force merge.
update   500 updates, or one for update-single, with their refresh and merges.
mix      a search among 40 a second, alone and beside 20 updates a second, and among 20 beside 500. Their cost is included.

It fails if a server refuses a request, if the counts of hits, facets or suggestions differ, or if a kind of search finds nothing.
The rival's counts may differ for a phrase prefix with more than 50 expansions, because they depend on its segments.
"""

import argparse
import contextlib
import fnmatch
import pathlib
import shutil
import statistics
import subprocess
import sys
from collections.abc import Callable, Sequence

from bench_english import add_text_option, read_paragraphs
from lib import Failure
from lib.client import PROBLEMS, Refused, call
from lib.processes import Node, begin_run
from lib.table import Table

from .catalogue import PRODUCTS, Catalogue
from .comparison import LOADS, MIX, MIXES, Comparison
from .searches import SEARCHES
from .server import Millis, Server
from .updates import BULK_UPDATES, UPDATES

GROUPS = {"load": list(LOADS), "search": list(SEARCHES), "update": list(UPDATES), "mix": list(MIXES)}


def selected(group: str, patterns: Sequence[str]) -> list[str]:
    return [name for name in GROUPS[group] if group in patterns or any(fnmatch.fnmatchcase(name, pattern) for pattern in patterns)]


def report(comparison: Comparison, group: str, names: Sequence[str], measure: Callable[[str], list[Millis]]) -> None:
    if not names:
        return
    rivals = comparison.servers[1:]
    columns = [f"{server.name} {clock}" for server in comparison.servers for clock in ("wall", "CPU")]
    table = Table(group, names, [*columns, *(f"CPU share of {server.name}" for server in rivals)])
    rows = {}
    for name in names:
        try:
            with comparison.profiled(name):
                rows[name] = measure(name)
        except Refused as refusal:
            comparison.problems[name] = str(refusal)
        else:
            ours, *others = rows[name]
            table.print_row(name, [*(millis for cost in rows[name] for millis in cost), *(ours.cpu / other.cpu for other in others)])
        if name in comparison.problems:
            print(f"FAILS {name}: {comparison.problems[name]}", file=sys.stderr)
    print()
    if not rows:
        return
    for place, server in enumerate(rivals, 1):
        wall = statistics.geometric_mean(row[0].wall / row[place].wall for row in rows.values())
        shares = {name: row[0].cpu / row[place].cpu for name, row in rows.items()}
        cpu = statistics.geometric_mean(shares.values())
        worst = ", ".join(f"{name} {shares[name]:.2f}" for name in sorted(shares, key=shares.__getitem__, reverse=True)[:5])
        print(f"{group}, share of {server.name}, geometric mean of {len(rows)}: CPU {cpu:.2f}, wall {wall:.2f}")
        print(f"highest CPU shares: {worst}\n", flush=True)


def start_servers(options: argparse.Namespace, folder: pathlib.Path, stack: contextlib.ExitStack) -> list[Server]:
    folder.mkdir(parents=True, exist_ok=True)
    servers = []
    for name, binary in (("Tandem", options.tandem), ("other", options.other_tandem)):
        if binary:
            node = stack.enter_context(Node(binary, folder, name, [f"cluster.name={name}"]))
            call(node.url, "GET", "/_cluster/health?wait_for_status=green&timeout=120s")
            servers.append(Server(name, node.url, node.pid))
    if options.rival:
        servers.append(Server("rival", options.rival, options.rival_pid))
        if not options.keep:
            for index in LOADS.values():
                stack.callback(servers[-1].delete, index)
    return servers


def run(options: argparse.Namespace, folder: pathlib.Path) -> list[str]:
    """Returns the kinds that have failed."""
    catalogue = Catalogue(read_paragraphs(options.text), options.documents)
    kinds = {group: selected(group, options.kinds) for group in GROUPS}
    needed = {SEARCHES[name][0] for name in kinds["search"]}
    if kinds["update"] or kinds["mix"]:
        needed.add(PRODUCTS)
    with contextlib.ExitStack() as stack:
        servers = start_servers(options, options.keep or folder, stack)
        print(f"{options.documents:,} products, {options.rounds} rounds; Tandem is process {servers[0].pid} at {servers[0].url}\n")
        comparison = Comparison(servers, catalogue, options)
        missing = {index for index in needed for server in servers if server.count(index) != catalogue.sizes[index]}
        report(comparison, "load", [name for name, index in LOADS.items() if name in kinds["load"] or index in missing], comparison.load)
        if comparison.problems:
            return list(comparison.problems)
        if options.rival:
            comparison.warm_up(servers[-1], [*kinds["search"], *(MIX if kinds["mix"] else ())])
        for group, measure in (("search", comparison.search), ("update", comparison.update), ("mix", comparison.mix)):
            report(comparison, group, kinds[group], measure)
    return list(comparison.problems)


def parsed() -> argparse.Namespace:
    kinds = "kinds:\n" + "\n".join(f"  {group}: {' '.join(names)}" for group, names in GROUPS.items())
    parser = argparse.ArgumentParser(description=__doc__, epilog=kinds, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--tandem", required=True, help="the binary")
    parser.add_argument("--other-tandem", help="a binary to compare it with")
    parser.add_argument("--rival", help="the URL of a server on this machine to compare it with")
    parser.add_argument("--rival-pid", type=int, help="its process id, for the CPU time")
    add_text_option(parser)
    parser.add_argument("--documents", type=int, default=150_000, help="products; offers add 20 %% and articles 1 %% (%(default)s)")
    parser.add_argument("--kinds", nargs="+", default=list(GROUPS), help="groups, or kinds with wildcards (all)")
    parser.add_argument("--rounds", type=int, default=3, help="(%(default)s)")
    parser.add_argument("--seconds", type=float, default=0.4, help="of a round of one search on the slowest server (%(default)s)")
    parser.add_argument("--warm-up", type=float, default=60, help="seconds of searches for the rival's JVM (%(default)s)")
    parser.add_argument("--keep", type=pathlib.Path, help="a folder for Tandem's data; all indices stay for the next run, also the rival's")
    parser.add_argument("--profiler", help="a command that runs during each kind, with {pid} and {kind} filled in")
    options = parser.parse_args()
    if min(options.rounds, options.seconds) <= 0 or options.documents < BULK_UPDATES:
        parser.error(f"--rounds and --seconds must be positive, and --documents at least {BULK_UPDATES}")
    if bool(options.rival) != bool(options.rival_pid):
        parser.error("--rival and --rival-pid go together")
    if options.rival_pid and not pathlib.Path(f"/proc/{options.rival_pid}").exists():
        parser.error(f"there is no process {options.rival_pid}")
    for pattern in options.kinds:
        if not any(selected(group, [pattern]) for group in GROUPS):
            parser.error(f"no kind matches {pattern!r}; --help lists them")
    return options


def main() -> int:
    options = parsed()
    folder = begin_run("application")
    try:
        if failed := run(options, folder):
            raise Failure(f"these kinds have failed: {', '.join(failed)}")
    except (*PROBLEMS, subprocess.TimeoutExpired) as problem:
        print(f"bench_application: {problem}", file=sys.stderr)
        return 1
    finally:
        shutil.rmtree(folder)
    return 0


if __name__ == "__main__":
    sys.exit(main())

"""Measures one kind of request on all servers, which get the same requests in turn."""

import argparse
import contextlib
import itertools
import json
import math
import shlex
import statistics
import subprocess
import time
from collections.abc import Iterator, Sequence

from lib import Failure
from lib.client import call
from lib.processes import STOP_SECONDS

from .catalogue import ARTICLES, OFFERS, PRODUCTS, Body, Catalogue
from .searches import SEARCHES, distinct_searches
from .server import Millis, Request, Server, bulk_request
from .shopper import Shopper
from .updates import UPDATES, single

LOADS = {"load-products": PRODUCTS, "load-offers": OFFERS, "load-articles": ARTICLES}
# Searches of `MIX` and updates, each a second.
MIXES = {"mix-idle": (40, 0), "mix-under-updates": (40, 20), "mix-under-many-updates": (20, 500)}
MIX = ("best-fields", "match-filtered", "facets", "browse-facets", "sort-price")
# A round of a mix is this much longer than one of a search, so that it spans refreshes.
MIX_ROUND_FACTOR = 5
SEARCHES_MIN = 5
# The default of `max_expansions`.
EXPANSIONS_MAX = 50


def counts(response: Body) -> list[int]:
    """Returns what the servers must agree on. Ids are left out, because hits that tie may differ."""
    facets = [facet for _, facet in sorted(response.get("aggregations", {}).items())]
    return [
        response["hits"]["total"]["value"],
        len(response["hits"]["hits"]),
        *(bucket.get("doc_count", 0) for facet in facets for bucket in facet.get("buckets", [facet])),
        *(len(entry["options"]) for entries in response.get("suggest", {}).values() for entry in entries),
    ]


def depends_on_segments(request: Request, catalogue: Catalogue) -> bool:
    """Whether a phrase prefix has too many expansions. Lucene then takes the first in segment order, so its counts cannot be compared."""
    text = json.loads(request.body).get("query", {}).get("match_phrase_prefix", {}).get("title")
    if text is None:
        return False
    prefix = text.split()[-1]
    return sum(term.startswith(prefix) for term in catalogue.title_terms) > EXPANSIONS_MAX


def with_exact_total(request: Request) -> Request:
    return request._replace(body=json.dumps(json.loads(request.body) | {"track_total_hits": True}).encode())


def medians(rounds: Sequence[Sequence[Millis]]) -> list[Millis]:
    return [Millis(*map(statistics.median, zip(*turns, strict=True))) for turns in zip(*rounds, strict=True)]


def time_schedule(server: Server, schedule: Sequence[tuple[float, Request]]) -> Millis:
    """Sends each request at its second, or as soon after it as possible. Divides the cost of all by the number of searches."""
    busy = 0.0

    def paced() -> Iterator[Request]:
        nonlocal busy
        began = time.perf_counter()
        for second, request in schedule:
            time.sleep(max(0, began + second - time.perf_counter()))
            sent = time.perf_counter()
            yield request
            busy += time.perf_counter() - sent

    cpu_before = server.cpu_seconds()
    texts = server.send(paced())
    call(server.url, "POST", f"/{PRODUCTS}/_refresh")
    cpu = server.cpu_seconds() - cpu_before
    searches = sum("hits" in server.parse(text) for text in texts)
    return Millis(busy * 1000 / searches, cpu * 1000 / searches)


class Comparison:
    """The first server is the Tandem under test. Each measurement returns the cost on each server."""

    def __init__(self, servers: Sequence[Server], catalogue: Catalogue, options: argparse.Namespace) -> None:
        self.servers = servers
        self.catalogue = catalogue
        self.options = options
        self.searches = {name: distinct_searches(catalogue, name) for name in SEARCHES}
        # The first problem of each kind.
        self.problems: dict[str, str] = {}

    def draw(self, name: str, count: int) -> list[Request]:
        return list(itertools.islice(self.searches[name], count))

    def updater(self) -> Shopper:
        """Its seed changes with each write, or the updates of kept indices would repeat those of the last run and be no-ops."""
        shards = call(self.servers[0].url, "GET", f"/{PRODUCTS}/_stats?level=shards")["indices"][PRODUCTS]["shards"]
        return Shopper(self.catalogue, PRODUCTS, str(shards["0"][0]["seq_no"]["max_seq_no"]))

    @contextlib.contextmanager
    def profiled(self, name: str) -> Iterator[None]:
        if not self.options.profiler:
            yield
            return
        command = self.options.profiler.replace("{pid}", str(self.servers[0].pid)).replace("{kind}", name)
        profiler = subprocess.Popen(shlex.split(command), stdin=subprocess.DEVNULL)
        try:
            yield
        finally:
            profiler.terminate()
            profiler.wait(STOP_SECONDS)

    def load(self, name: str) -> list[Millis]:
        index = LOADS[name]
        requests = [bulk_request(index, lines) for lines in self.catalogue.bulks(index)]
        costs = []
        for server in self.servers:
            if server.url == self.options.rival and self.options.warm_up:
                server.recreate(index)
                server.send(requests[: max(5, len(requests) // 5)])
            server.recreate(index)
            costs.append(server.time_writes(index, requests))
            server.settle(index)
            if server.count(index) != self.catalogue.sizes[index]:
                raise Failure(f"{server.name} lacks documents of {index}")
        return costs

    def warm_up(self, server: Server, names: Sequence[str]) -> None:
        deadline = time.monotonic() + self.options.warm_up
        for name in itertools.cycle(names):
            if time.monotonic() >= deadline:
                return
            server.send(self.draw(name, SEARCHES_MIN))

    def search(self, name: str) -> list[Millis]:
        has_matched = False

        def one_round(requests: Sequence[Request]) -> list[Millis]:
            nonlocal has_matched
            turns = [server.time_requests(requests) for server in self.servers]
            for number, request in enumerate(requests):
                ours, *others = (counts(responses[number]) for _, responses in turns)
                has_matched |= any(ours)
                if self.options.rival and others[-1] != ours and depends_on_segments(request, self.catalogue):
                    others.pop()
                if any(other != ours for other in others):
                    self.problems.setdefault(name, f"Tandem counts {ours}, the others {others}, for {request.body.decode()}")
            return [cost for cost, _ in turns]

        one_round([with_exact_total(request) for request in self.draw(name, SEARCHES_MIN)])
        slowest = max(cost.wall for cost in one_round(self.draw(name, SEARCHES_MIN)))
        count = max(SEARCHES_MIN, round(self.options.seconds * 1000 / slowest))
        rounds = [one_round(self.draw(name, count)) for _ in range(self.options.rounds)]
        if not has_matched:
            self.problems.setdefault(name, "no request has found anything")
        return medians(rounds)

    def update(self, name: str) -> list[Millis]:
        count, draw = UPDATES[name]
        user = self.updater()
        unmeasured = 2 if self.options.rival and self.options.warm_up else 0
        rounds = []
        for _ in range(unmeasured + self.options.rounds):
            requests = [draw(user) for _ in range(count)]
            rounds.append([server.time_writes(PRODUCTS, requests) for server in self.servers])
        return medians(rounds[unmeasured:])

    def mix(self, name: str) -> list[Millis]:
        user = self.updater()
        searches, updates = MIXES[name]
        seconds = self.options.seconds * MIX_ROUND_FACTOR

        def times(rate: int) -> list[float]:
            return [number / rate for number in range(math.ceil(rate * seconds))]

        rounds = []
        for _ in range(self.options.rounds):
            schedule = [(second, next(self.searches[kind])) for second, kind in zip(times(searches), itertools.cycle(MIX))]
            schedule += [(second, single(user)) for second in times(updates)]
            rounds.append([time_schedule(server, sorted(schedule)) for server in self.servers])
        return medians(rounds)

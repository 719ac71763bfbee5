"""Times the searches of Tandem and of faiss, each with the lowest `ef_search` that reaches a recall."""

import functools
import json
import statistics
import time
from collections.abc import Sequence
from typing import NamedTuple

import faiss
from bench_application.server import Request, Server
from lib import Failure
from lib.client import call
from lib.processes import Node
from lib.table import Table

from .data import Floats, K, recall, to_json
from .storage import EF_CONSTRUCTION, INDEX, M, timed

EF_SEARCH_START = 64
EF_SEARCH_MAX = 1000
EF_SEARCH_PRECISION = 1.1


class SearchMillis(NamedTuple):
    """Means for a search. In Tandem, the first is the wall time of the shard's query phase, and the others are of the whole request."""

    search: float
    wall: float
    cpu: float


class Tandem:
    def __init__(self, node: Node) -> None:
        self.server = Server("Tandem", node.url, node.pid)

    def query_phase_millis(self) -> int:
        return int(call(self.server.url, "GET", f"/{INDEX}/_stats/search")["_all"]["total"]["search"]["query_time_in_millis"])

    def search(self, queries: Floats, ef_search: int | None) -> tuple[SearchMillis, list[list[int]]]:
        """Uses the defaults without an `ef_search`."""
        clause: dict[str, object] = {"vector": None, "k": K}
        if ef_search:
            clause["method_parameters"] = {"ef_search": ef_search}
        template = json.dumps({"_source": False, "query": {"knn": {"v": clause}}}).encode()
        requests = [Request(f"/{INDEX}/_search", template.replace(b"null", to_json(query))) for query in queries]
        before = self.query_phase_millis()
        cost, responses = self.server.time_requests(requests)
        within_node = (self.query_phase_millis() - before) / len(queries)
        return SearchMillis(within_node, *cost), [[int(hit["_id"]) for hit in response["hits"]["hits"]] for response in responses]


class Faiss:
    def __init__(self, vectors: Floats, space: str) -> None:
        self.index = faiss.IndexHNSWFlat(vectors.shape[1], M, faiss.METRIC_L2 if space == "l2" else faiss.METRIC_INNER_PRODUCT)
        self.index.hnsw.efConstruction = EF_CONSTRUCTION
        with timed(f"faiss {faiss.__version__} builds its graph", time.process_time):
            self.index.add(vectors)
        faiss.omp_set_num_threads(1)

    def search(self, queries: Floats, ef_search: int) -> tuple[SearchMillis, list[list[int]]]:
        """All queries go in one call on one thread, so that Python costs nothing."""
        self.index.hnsw.efSearch = ef_search
        began = time.perf_counter()
        cpu_before = time.thread_time()
        _, found = self.index.search(queries, K)
        cpu = (time.thread_time() - cpu_before) * 1000 / len(queries)
        wall = (time.perf_counter() - began) * 1000 / len(queries)
        return SearchMillis(wall, wall, cpu), found.tolist()


def tune(engine: Tandem | Faiss, queries: Floats, exact: Sequence[set[int]], wanted: float) -> tuple[int, float]:
    """Returns the lowest `ef_search` that reaches the recall, within a tenth, and its recall."""

    @functools.cache
    def recall_at(ef_search: int) -> float:
        return recall(engine.search(queries, ef_search)[1], exact)

    too_low = K - 1
    enough = EF_SEARCH_START
    while recall_at(enough) < wanted:
        if enough == EF_SEARCH_MAX:
            raise Failure(f"{type(engine).__name__} reaches only a recall of {recall_at(enough):.3f}, with ef_search {enough}")
        too_low = enough
        enough = min(2 * enough, EF_SEARCH_MAX)
    while enough > max(too_low + 1, too_low * EF_SEARCH_PRECISION):
        middle = (too_low + enough) // 2
        if recall_at(middle) < wanted:
            too_low = middle
        else:
            enough = middle
    return enough, recall_at(enough)


def compare(engines: Sequence[Tandem | Faiss], batches: Sequence[Floats], exact: Sequence[set[int]], wanted: float) -> None:
    """The first batch of queries tunes the engines and warms them up. Each further one is a round."""
    tuned = {engine: tune(engine, batches[0], exact, wanted) for engine in engines}
    rounds = [[engine.search(queries, ef_search)[0] for engine, (ef_search, _) in tuned.items()] for queries in batches[1:]]
    costs = [SearchMillis(*map(statistics.median, zip(*turns, strict=True))) for turns in zip(*rounds, strict=True)]
    print()
    table = Table("engine", [], ("ef_search", "recall", "search, ms", "request, ms", "request, CPU ms"))
    for (engine, (ef_search, reached)), cost in zip(tuned.items(), costs, strict=True):
        table.print_cells(type(engine).__name__, [str(ef_search), *(f"{figure:.3f}" for figure in (reached, *cost))])
    for rival in costs[1:]:
        table.print_cells("ratio", ["", "", *(f"{ours / theirs:.2f}" for ours, theirs in zip(costs[0], rival, strict=True))])
    print(flush=True)

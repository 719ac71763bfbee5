"""The part `requests` of scripts/bench/bench.sh: the CPU time of single requests, and of updates by id. The rival may be another Tandem."""

import json
import random
import statistics
from collections.abc import Callable, Sequence
from typing import Protocol

import bench_shard
from lib import Failure
from lib.client import Connection

INDEX = "bench-requests"
DOCUMENTS = 200_000
REQUESTS = 4_000
BULKS = 10
UPDATES_PER_BULK = 2_000


class Process(Protocol):
    def cpu_seconds(self) -> float: ...

    def wait_until_quiet(self) -> None: ...


def write(connection: Connection, draw: random.Random) -> int:
    for _ in range(REQUESTS):
        connection.call("POST", f"/{INDEX}/_doc", bench_shard.log_line(draw.randrange(DOCUMENTS)), fine=(201,))
    return REQUESTS


def get(connection: Connection, draw: random.Random) -> int:
    for _ in range(REQUESTS):
        connection.call("GET", f"/{INDEX}/_doc/{draw.randrange(DOCUMENTS)}")
    return REQUESTS


def search(connection: Connection, draw: random.Random) -> int:
    for _ in range(REQUESTS):
        connection.call("POST", f"/{INDEX}/_search", {"query": {"term": {"message": str(draw.randrange(10_000))}}})
    return REQUESTS


def update(connection: Connection, draw: random.Random) -> int:
    for _ in range(BULKS):
        changes = [(draw.randrange(DOCUMENTS), draw.getrandbits(30)) for _ in range(UPDATES_PER_BULK)]
        lines = [line for id_, status in changes for line in ({"update": {"_id": str(id_)}}, {"doc": {"status": status}})]
        bench_shard.send_bulk(connection, INDEX, "".join(f"{json.dumps(line)}\n" for line in lines).encode(), Failure)
    connection.call("POST", f"/{INDEX}/_refresh")
    return BULKS * UPDATES_PER_BULK


# Each returns how many operations it has sent. The reads come first, while all servers have the same segments.
KINDS: dict[str, Callable[[Connection, random.Random], int]] = {
    "a get": get,
    "a term search": search,
    "a single write": write,
    "an update by id in a bulk": update,
}


def measure(servers: Sequence[tuple[str, str, Process | None]], warm_up: int, rounds: int, add_row: Callable[..., None]) -> None:
    """Sends the same seeded requests to the servers in turn. Their CPU time is counted until they are idle again."""
    known = [(Connection(url), process) for _, url, process in servers if process]
    for connection, process in known:
        connection.close()
        bench_shard.create(connection, INDEX)
        bench_shard.load(connection, INDEX, DOCUMENTS, bench_shard.log_line, Failure)
        for step in ("_forcemerge?max_num_segments=1", "_refresh", "_flush"):
            connection.call("POST", f"/{INDEX}/{step}")
        process.wait_until_quiet()
    for name, send in KINDS.items():
        spent: list[list[float]] = [[] for _ in known]
        for seed in range(warm_up + rounds):
            for micros, (connection, process) in zip(spent, known, strict=True):
                connection.close()
                before = process.cpu_seconds()
                operations = send(connection, random.Random(seed))
                process.wait_until_quiet()
                micros.append((process.cpu_seconds() - before) * 1e6 / operations)
        add_row(f"CPU time of {name}", *(f"{statistics.median(micros[warm_up:]):.0f} us" for micros in spent))
    for connection, _ in known:
        connection.close()
        connection.call("DELETE", f"/{INDEX}")

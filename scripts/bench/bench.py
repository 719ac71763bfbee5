"""The measurements of scripts/bench/bench.sh. Run that script, which starts the servers."""
import argparse
import json
import os
import pathlib
import queue
import shutil
import statistics
import sys
import tempfile
import threading
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
import bench_features
import bench_requests
import bench_search
import bench_shapes
import bench_shard
from lib import Failure, processes
from lib.client import PROBLEMS, Connection

PARTS = ["start", "idle", "size", "bulk", "shapes", "requests", "search", "features", *bench_shard.PARTS]
CORPORA = ["httplogs", "packages"]
TICKS_PER_SECOND = os.sysconf("SC_CLK_TCK")
QUIET_LIMIT_SECONDS = 120
BULK_DOCUMENTS = 5_000
BULK_CLIENTS = 2
# What `--limit 0` means for generated documents, whose bodies are kept in memory.
SHAPE_DOCUMENTS_MAX = 1_000_000
INDEX = "bench-bulk"


# ---- servers ------------------------------------------------------------------------------------


class Process:
    """The kernel's statistics for a running process."""

    def __init__(self, pid):
        self.pid = pid

    def cpu_seconds(self):
        fields = pathlib.Path(f"/proc/{self.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(fields[11]) + int(fields[12])) / TICKS_PER_SECOND

    def resident_bytes(self):
        for line in pathlib.Path(f"/proc/{self.pid}/status").read_text().splitlines():
            if line.startswith("VmRSS:"):
                return int(line.split()[1]) * 1024
        raise Failure(f"process {self.pid} has no memory")

    def wait_until_quiet(self):
        """Waits for a whole second with less than 5% of a core in use, so that background work is counted too."""
        deadline = time.monotonic() + QUIET_LIMIT_SECONDS
        before = self.cpu_seconds()
        while time.monotonic() < deadline:
            time.sleep(1)
            now = self.cpu_seconds()
            if now - before < 0.05:
                return
            before = now
        print(f"  (process {self.pid} was still busy after {QUIET_LIMIT_SECONDS} s)")


    def wait_until_quiet_for(self, seconds):
        """Waits until no thread has run for the given time."""
        deadline = time.monotonic() + QUIET_LIMIT_SECONDS
        before = bench_shard.cpu_nanoseconds(self)
        while time.monotonic() < deadline:
            time.sleep(seconds)
            now = bench_shard.cpu_nanoseconds(self)
            if now - before < seconds * 1e9 / 50:
                return
            before = now


class Node(processes.Node):
    """A cluster of one node whose start is timed. It begins without data and leaves none."""

    def __init__(self, binary, folder, name, settings=()):
        super().__init__(binary, folder, name, [f"cluster.name={name}", *settings])
        shutil.rmtree(self.data, ignore_errors=True)

    def start_and_wait(self):
        started = time.monotonic()
        super().start_and_wait()
        self.start_seconds = time.monotonic() - started
        self.process = Process(self.pid)

    def __exit__(self, *_):
        self.stop()
        shutil.rmtree(self.data, ignore_errors=True)


# ---- the table ----------------------------------------------------------------------------------


class Table:
    def __init__(self):
        self.rows = []

    def add(self, metric, tandem, rival="–"):
        self.rows.append((metric, tandem, rival))

    def print(self):
        widths = [max(len(row[column]) for row in [("", "Tandem", "rival"), *self.rows]) for column in range(3)]
        print()
        for metric, tandem, rival in [("", "Tandem", "rival"), *self.rows]:
            print(f"{metric:<{widths[0]}}  {tandem:>{widths[1]}}  {rival:>{widths[2]}}")


def percentile(values, share):
    ordered = sorted(values)
    return ordered[min(len(ordered) - 1, int(share * len(ordered)))]


def millis(seconds):
    return f"{seconds * 1000:.1f} ms"


def mebibytes(count):
    return f"{count / 2**20:.1f} MiB"


# ---- the parts ----------------------------------------------------------------------------------


def servers_of(options, node):
    """The name, URL and process of each server that takes part."""
    rival = ("rival", options.rival, Process(options.rival_pid) if options.rival_pid else None)
    return [("tandem", node.url, node.process), *([rival] if options.rival else [])]


def measure_start(options, folder, table):
    seconds = []
    for number in range(options.starts):
        with Node(options.tandem, folder, f"start-{number}") as node:
            seconds.append(node.start_seconds)
    table.add(f"exec to the first 200, median of {len(seconds)}", millis(statistics.median(seconds)))
    table.add("exec to the first 200, slowest", millis(max(seconds)))


def measure_idle(options, folder, table):
    resident = []
    for _ in range(options.rounds):
        with Node(options.tandem, folder, "idle") as node:
            node.process.wait_until_quiet()
            resident.append(node.process.resident_bytes())
    rival = mebibytes(Process(options.rival_pid).resident_bytes()) if options.rival_pid else "–"
    table.add("resident memory when idle", mebibytes(statistics.median(resident)), rival)


def measure_size(options, _, table):
    table.add("size of the binary", mebibytes(os.path.getsize(options.tandem)))


def measure_bulk(options, folder, table):
    if not options.corpora:
        table.add("bulk indexing", "no --corpora")
        return
    with Node(options.tandem, folder, "bulk") as node:
        servers = servers_of(options, node)
        for corpus in CORPORA:
            path = pathlib.Path(options.corpora) / f"{corpus}.ndjson"
            if not path.exists():
                table.add(f"bulk, {corpus}", f"no {path.name}")
                continue
            bodies, documents = read_bodies(path, options.limit)
            compare_bulks(options, servers, corpus, common_index_body(servers, path), bodies, documents, table)


def measure_shapes(options, folder, table):
    documents = options.limit or SHAPE_DOCUMENTS_MAX
    with Node(options.tandem, folder, "shapes") as node:
        for name, shape in bench_shapes.SHAPES.items():
            compare_bulks(options, servers_of(options, node), name, shape.index, shape.bodies(documents), documents, table)


def compare_bulks(options, servers, corpus, create, bodies, documents, table):
    """Sends the same bodies to each server in turn, and adds the medians of the rounds to the table."""
    results = {name: [] for name, _, _ in servers}
    for round_number in range(options.warm_up + options.rounds):
        for name, url, process in servers:
            result = index_all(url, process, create, bodies, documents)
            if round_number >= options.warm_up:
                results[name].append(result)
            label = "warm-up" if round_number < options.warm_up else f"round {round_number - options.warm_up + 1}"
            per_cpu = f", {result[1]:,.0f} docs per CPU-second" if result[1] else ""
            print(f"  {corpus}, {label}, {name}: {result[0]:,.0f} docs/s{per_cpu}", flush=True)
    middle = {name: [statistics.median(column) if None not in column else None for column in zip(*rounds)] for name, rounds in results.items()}
    show = lambda name, column: f"{middle[name][column]:,.0f}" if name in middle and middle[name][column] else "–"
    table.add(f"bulk, {corpus}, {documents:,} docs: docs/s", show("tandem", 0), show("rival", 0))
    table.add(f"bulk, {corpus}: docs per CPU-second", show("tandem", 1), show("rival", 1))
    if options.rival and options.rival_pid:
        table.add(f"bulk, {corpus}: times the rival's docs per CPU-second", f"{middle['tandem'][1] / middle['rival'][1]:.2f}")
    table.add(f"bulk, {corpus}: bytes of the index per document after a force merge", show("tandem", 2), show("rival", 2))


def measure_requests(options, folder, table):
    with Node(options.tandem, folder, "requests") as node:
        bench_requests.measure(servers_of(options, node), options.warm_up, options.rounds, table.add)


def measure_search(options, folder, table):
    if not options.corpora:
        table.add("searches", "no --corpora")
        return
    with Node(options.tandem, folder, "search") as node:
        servers = servers_of(options, node)
        for corpus in CORPORA:
            path = pathlib.Path(options.corpora) / f"{corpus}.ndjson"
            if not path.exists() or not bench_search.queries_of(path):
                table.add(f"searches, {corpus}", f"no {path.name} with queries")
                continue
            create = common_index_body(servers, path)
            for _, url, _ in servers:
                fill(url, create, path, options.limit)
            for state in ("as written", "merged"):
                for _, url, process in servers:
                    if state == "merged":
                        Connection(url).call("POST", f"/{INDEX}/_forcemerge?max_num_segments=1")
                    Connection(url).call("POST", f"/{INDEX}/_refresh")
                    if process:
                        process.wait_until_quiet()
                bench_search.measure(options, servers, path, INDEX, state, Connection, folder, table, Failure)
            for _, url, _ in servers:
                Connection(url).call("DELETE", f"/{INDEX}")


def measure_features(options, folder, table):
    if not options.corpora:
        table.add("search features", "no --corpora")
        return
    with Node(options.tandem, folder, "features") as node:
        servers = servers_of(options, node)
        for index, create, path in bench_features.indices(pathlib.Path(options.corpora), pathlib.Path(folder)):
            for _, url, _ in servers:
                # Children of a join field need a routing value.
                fill(url, create, path, options.limit, index, "?routing=all" if index == bench_features.RELATED else "")
                Connection(url).call("POST", f"/{index}/_forcemerge?max_num_segments=1")
                Connection(url).call("POST", f"/{index}/_refresh")
        bench_features.measure(servers, Connection, table, Failure)
        for _, url, _ in servers:
            Connection(url).call("DELETE", f"/{','.join(bench_features.SEARCHES)}")


def fill(url, create, path, limit, index=INDEX, parameters=""):
    """Recreates and fills the index from one client, so that all servers have the documents in the same order."""
    connection = Connection(url)
    connection.call("DELETE", f"/{index}", fine=(200, 404))
    connection.call("PUT", f"/{index}", create)
    for body in bodies_of(path, limit):
        status, text = connection.raw("POST", f"/{index}/_bulk{parameters}", body, "application/x-ndjson")
        if status != 200 or b'"errors":false' not in text[:200]:
            raise Failure(f"{url}: a bulk answered {status} {text[:500].decode(errors='replace')}")
    connection.call("POST", f"/{index}/_flush")


def bodies_of(path, limit):
    """Yields the bulk bodies of a corpus one at a time, so that a large corpus need not fit in memory."""
    with open(path, "rb") as source:
        lines = []
        for number, line in enumerate(source):
            if limit and number >= limit:
                break
            lines += [b'{"index":{"_id":' + json.dumps(json.loads(line)["id"]).encode() + b"}}\n", line]
            if len(lines) >= 2 * BULK_DOCUMENTS:
                yield b"".join(lines)
                lines = []
        if lines:
            yield b"".join(lines)


def read_bodies(path, limit):
    bodies, lines, documents = [], [], 0
    with open(path, "rb") as source:
        for line in source:
            if limit and documents >= limit:
                break
            identity = json.loads(line)["id"]
            lines += [b'{"index":{"_id":' + json.dumps(identity).encode() + b"}}\n", line if line.endswith(b"\n") else line + b"\n"]
            documents += 1
            if documents % BULK_DOCUMENTS == 0:
                bodies.append(b"".join(lines))
                lines = []
    if lines:
        bodies.append(b"".join(lines))
    return bodies, documents


def common_index_body(servers, path):
    """Returns the index definition next to the corpus. If a server rejects it, the less common field types become keywords."""
    beside = path.with_name(f"{path.stem}.index.json")
    body = json.loads(beside.read_text()) if beside.exists() else {"settings": {"number_of_shards": 1, "number_of_replicas": 0}}
    refused = [refusal for _, url, _ in servers if (refusal := try_create(url, body))]
    if not refused:
        return body
    simple = {"text", "keyword", "long", "integer", "float", "double", "boolean", "date", "object"}
    replaced = []
    for name, field in body.get("mappings", {}).get("properties", {}).items():
        if field.get("type", "object") not in simple:
            replaced.append(f"{name} ({field['type']})")
            body["mappings"]["properties"][name] = {"type": "keyword"}
    for _, url, _ in servers:
        if refusal := try_create(url, body):
            raise Failure(f"{url} refuses the mapping of {path.stem}: {refusal}")
    print(f"  {path.stem}: a plain keyword for {', '.join(replaced)}, as a server refused: {refused[0][:200]}")
    return body


def try_create(url, body):
    connection = Connection(url)
    connection.call("DELETE", f"/{INDEX}", fine=(200, 404))
    status, text = connection.raw("PUT", f"/{INDEX}", json.dumps(body).encode())
    connection.call("DELETE", f"/{INDEX}", fine=(200, 404))
    return None if status == 200 else text.decode(errors="replace")


def index_all(url, process, create, bodies, documents):
    """Returns documents per second of wall time, and per second of the server's processor time until it is idle again."""
    control = Connection(url)
    control.call("DELETE", f"/{INDEX}", fine=(200, 404))
    control.call("PUT", f"/{INDEX}", create)
    if process:
        process.wait_until_quiet()
        cpu_before = process.cpu_seconds()
    work, problems = queue.SimpleQueue(), []
    for body in bodies:
        work.put(body)

    def send():
        try:
            connection = Connection(url)
            while not problems:
                try:
                    body = work.get_nowait()
                except queue.Empty:
                    return
                status, text = connection.raw("POST", f"/{INDEX}/_bulk", body, "application/x-ndjson")
                if status != 200 or b'"errors":false' not in text[:200]:
                    raise Failure(f"{url}: a bulk answered {status} {text[:500].decode(errors='replace')}")
        except Exception as problem:
            problems.append(problem)

    began = time.monotonic()
    clients = [threading.Thread(target=send) for _ in range(BULK_CLIENTS)]
    for client in clients:
        client.start()
    for client in clients:
        client.join()
    if problems:
        raise Failure(problems[0])
    seconds = time.monotonic() - began
    control.call("POST", f"/{INDEX}/_refresh")
    control.call("POST", f"/{INDEX}/_flush")
    per_cpu_second = None
    if process:
        process.wait_until_quiet()
        per_cpu_second = documents / (process.cpu_seconds() - cpu_before)
    control.call("POST", f"/{INDEX}/_forcemerge?max_num_segments=1")
    control.call("POST", f"/{INDEX}/_flush")
    segments = control.call("GET", f"/{INDEX}/_segments")["indices"][INDEX]["shards"]["0"][0]["segments"]
    size = sum(segment["size_in_bytes"] for segment in segments.values()) / documents
    count = control.call("GET", f"/{INDEX}/_count")["count"]
    if count != documents:
        raise Failure(f"{url}: {count} of {documents} documents are there")
    control.call("DELETE", f"/{INDEX}")
    return documents / seconds, per_cpu_second, size


def read_options(parser, known):
    """Parses the options of a benchmark and validates the names of its parts."""
    options = parser.parse_args()
    parts = options.only.split(",")
    if unknown := [part for part in parts if part not in known]:
        parser.error(f"there is no part called {unknown[0]}")
    options.tandem = os.path.abspath(options.tandem)
    return options, parts


def measure_all(parts, measure):
    """Measures each part, prints the results, and returns 1 if a part failed."""
    table, status = Table(), 0
    try:
        with tempfile.TemporaryDirectory(prefix="tandem-bench-") as folder:
            for part in parts:
                print(f"measuring {part} …", flush=True)
                try:
                    measure(part, folder, table)
                except PROBLEMS as problem:
                    table.add(part, "failed")
                    print(f"  {part} failed: {problem}")
                    status = 1
    finally:
        # Print the results even if the run is interrupted.
        table.print()
    return status


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--tandem", required=True, help="the binary")
    parser.add_argument("--rival", help="URL of another server, for bulk and shapes")
    parser.add_argument("--rival-pid", type=int, help="its process id, for processor time and memory")
    parser.add_argument("--corpora", help="folder with httplogs.ndjson and packages.ndjson")
    parser.add_argument("--only", default=",".join(PARTS), help=f"some of {','.join(PARTS)}")
    parser.add_argument("--starts", type=int, default=20)
    parser.add_argument("--limit", type=int, default=200_000, help="documents per corpus, 0 for all (200000)")
    parser.add_argument("--rounds", type=int, default=3, help="counted rounds of idle, bulk, shapes and requests (3)")
    parser.add_argument("--warm-up", type=int, default=1, help="rounds before those (1)")
    options, parts = read_options(parser, PARTS)

    def measure(part, folder, table):
        if part in bench_shard.PARTS:
            with Node(options.tandem, folder, part) as node:
                bench_shard.PARTS[part](node, Connection(node.url), table, Failure)
        else:
            globals()[f"measure_{part}"](options, folder, table)

    return measure_all(parts, measure)


if __name__ == "__main__":
    sys.exit(main())

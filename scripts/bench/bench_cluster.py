"""The measurements of scripts/bench/bench-cluster.sh. Run that script, which starts the servers."""
import argparse
import concurrent.futures
import os
import pathlib
import re
import shutil
import signal
import socket
import sys
import threading
import time
import urllib.parse

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from bench import measure_all, millis, percentile, read_options
from lib import Failure
from lib.client import PROBLEMS, Connection, call
from lib.processes import Child, cluster_of, free_port

PARTS = ["start", "create_index", "failover", "rejoin", "bulk"]
NAMED_ONLY = ["calm"]
NODES = 3
GREEN_LIMIT_SECONDS = 180
# Each writer sends one write at a time. Together they send 1,000 per second.
WRITERS = 8
WRITES_PER_SECOND = 1_000
WRITE_LIMIT_SECONDS = 60
HEALTHY_SECONDS = 4
FAULT_SECONDS = 8
ABSENCE_SECONDS = 30
BULK_DOCUMENTS = 100_000
BULK_SIZE = 2_000


# ---- clusters -----------------------------------------------------------------------------------


class Member:
    """A node: its address and its process."""

    def __init__(self, url):
        self.url = url.rstrip("/")
        parts = urllib.parse.urlsplit(self.url)
        self.address = (parts.hostname, parts.port)

    def call(self, method, path, body=None, fine=(200,)):
        return call(self.url, method, path, body, fine)

    def name(self):
        return self.call("GET", "/")["name"]

    def signal(self, number):
        os.kill(self.pid(), number)


class OwnMember(Member):
    """A node that this program starts."""

    def __init__(self, node):
        super().__init__(node.url)
        self.node, self.log = node, node.log

    def start(self):
        self.node.start()

    def pid(self):
        return self.node.pid

    def kill(self):
        self.node.kill()


class OtherMember(Member):
    """An externally started node. Its process is found by its listening port."""

    def __init__(self, url, number, restart):
        super().__init__(url)
        self.restart = restart.replace("{node}", str(number)) if restart else None

    def start(self):
        Child(["sh", "-c", self.restart], os.devnull).start()

    def pid(self):
        sockets = set()
        for table in ("/proc/net/tcp", "/proc/net/tcp6"):
            for line in pathlib.Path(table).read_text().splitlines()[1:]:
                fields = line.split()
                if fields[3] == "0A" and int(fields[1].rsplit(":", 1)[1], 16) == self.address[1]:
                    sockets.add(f"socket:[{fields[9]}]")
        for folder in pathlib.Path("/proc").iterdir():
            if not folder.name.isdigit():
                continue
            try:
                if any(os.readlink(file) in sockets for file in (folder / "fd").iterdir()):
                    return int(folder.name)
            except OSError:
                pass
        raise Failure(f"no process of this machine listens at {self.url}")

    def kill(self):
        pid = self.pid()
        os.kill(pid, signal.SIGKILL)
        deadline = time.monotonic() + 10
        while pathlib.Path(f"/proc/{pid}/fd").exists() and time.monotonic() < deadline:
            time.sleep(0.01)


class Cluster:
    """Some nodes of one cluster."""

    def __init__(self, name, members):
        self.name, self.members = name, members

    def wait_for_green(self, since=None):
        """Waits until every node has joined and every copy is started. Returns the time taken."""
        since = since or time.monotonic()
        last = "no answer"
        while time.monotonic() - since < GREEN_LIMIT_SECONDS:
            try:
                answers = [member.call("GET", "/_cluster/health") for member in self.members]
                if all(answer["status"] == "green" and answer["number_of_nodes"] == len(self.members) for answer in answers):
                    return time.monotonic() - since
                last = answers[0]
            except PROBLEMS as problem:
                last = problem
            time.sleep(0.01)
        raise Failure(f"{self.name} was not green after {GREEN_LIMIT_SECONDS} s: {last}")

    def member_called(self, name):
        return next(member for member in self.members if member.name() == name)

    def manager(self):
        return self.member_called(self.members[0].call("GET", "/_cat/cluster_manager?format=json")[0]["node"])

    def holder(self, index, part):
        """The node with the primary (`p`) or a replica (`r`) of an index of one shard."""
        rows = self.members[0].call("GET", f"/_cat/shards/{index}?format=json")
        return self.member_called(next(row["node"] for row in rows if row["prirep"] == part))

    def create(self, index, shards=1, replicas=1, **settings):
        body = {"settings": {"number_of_shards": shards, "number_of_replicas": replicas, **settings}, "mappings": MAPPING}
        self.members[0].call("DELETE", f"/{index}", fine=(200, 404))
        self.members[0].call("PUT", f"/{index}?wait_for_active_shards=all", body)

    def delete(self, index):
        self.members[0].call("DELETE", f"/{index}", fine=(200, 404))


MAPPING = {"properties": {"n": {"type": "long"}, "text": {"type": "text"}}}


class OwnCluster(Cluster):
    """Three Tandem nodes that this script starts and stops."""

    def __init__(self, options, folder, name, nodes=NODES, settings=()):
        self.folder = pathlib.Path(folder)
        ports = [(free_port(), free_port()) for _ in range(nodes)]
        super().__init__("tandem", [OwnMember(node) for node in cluster_of(options.tandem, folder, name, ports, settings)])
        self.cluster = name

    def __enter__(self):
        try:
            self.first_start = self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def start(self):
        since = time.monotonic()
        for member in self.members:
            member.start()
        return self.wait_for_green(since)

    def __exit__(self, *_):
        for member in self.members:
            member.kill()
        for path in self.folder.glob(f"{self.cluster}-*"):
            if path.is_dir():
                shutil.rmtree(path, ignore_errors=True)


def clusters(options, own):
    """Returns the Tandem cluster, and the rival cluster if one was given."""
    return [own, *([options.other] if options.other else [])]


def may_kill(cluster, options):
    return isinstance(cluster, OwnCluster) or options.rival_restart


def rows(table, label, figures, show):
    """A row of the table from the figures by cluster."""
    table.add(label, *(show(figures[name]) if name in figures else "–" for name in BOTH))


BOTH = ("tandem", "rival")


# ---- the parts ----------------------------------------------------------------------------------


def measure_start(options, folder, table):
    """Measures the time until three nodes started together all report green, with empty disks and with existing data."""
    first, again = [], []
    for number in range(options.rounds):
        with OwnCluster(options, folder, f"start-{number}") as cluster:
            first.append(cluster.first_start)
            cluster.create("i", shards=5)
            for member in cluster.members:
                member.kill()
            again.append(cluster.start())
    table.add(f"3 nodes from exec to green, empty disks, median of {len(first)} (at most 2 s)", millis(percentile(first, 0.5)))
    table.add(f"3 nodes from exec to green after kill -9 of all, 10 copies, median of {len(again)}", millis(percentile(again, 0.5)))


def measure_create_index(options, folder, table):
    """Measures the latency of index creation as the number of indices grows."""
    with OwnCluster(options, folder, "create") as own:
        figures = {}
        for cluster in clusters(options, own):
            cluster.members[0].call("PUT", "/_cluster/settings", {"persistent": {"cluster.max_shards_per_node": "100000"}})
            present = 0
            for shards in options.shards:
                fill(cluster, present // 2, shards // 2)
                present = shards
                cluster.wait_for_green()
                figures[cluster.name, shards] = create_indices(cluster, options.creations)
                print(f"  {cluster.name}, {shards} shards: p50 {millis(percentile(figures[cluster.name, shards], 0.5))}", flush=True)
            remove_all(cluster)
        for shards in options.shards:
            of = {name: figures[name, shards] for name in BOTH if (name, shards) in figures}
            limit = " (at most 20 ms)" if shards <= 1_000 else ""
            rows(table, f"a new index with {shards:,} shards in the cluster, p50{limit}", of, lambda found: millis(percentile(found, 0.5)))
            rows(table, f"a new index with {shards:,} shards in the cluster, p99", of, lambda found: millis(percentile(found, 0.99)))


def fill(cluster, first, last):
    """Creates indices with one shard and one replica."""

    def create(number):
        cluster.members[number % NODES].call("PUT", f"/fill-{number}", {"settings": {"number_of_shards": 1, "number_of_replicas": 1}})

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(create, range(first, last)))


def create_indices(cluster, count):
    connections, seconds = [Connection(member.url) for member in cluster.members], []
    body = {"settings": {"number_of_shards": 1, "number_of_replicas": 1}, "mappings": MAPPING}
    for number in range(count):
        connection = connections[number % len(connections)]
        began = time.monotonic()
        answer = connection.call("PUT", f"/new-{number}", body)
        seconds.append(time.monotonic() - began)
        if not answer["shards_acknowledged"]:
            raise Failure(f"{cluster.name}: {answer}")
        # Wait for the replica, so that its recovery does not slow down the next creation.
        connection.call("GET", f"/_cluster/health/new-{number}?wait_for_status=green&timeout=30s")
    connections[0].call("DELETE", "/new-*")
    return seconds


def remove_all(cluster):
    if not isinstance(cluster, OwnCluster):
        cluster.members[0].call("DELETE", "/fill-*")


def measure_failover(options, folder, table):
    """The longest time without an acknowledged write around a fault, and how long writes take meanwhile."""
    faults = {
        "kill -9 of the primary's node": (lambda cluster: cluster.holder("w", "p"), signal.SIGKILL, "p50 at most 500 ms, never more than 1.5 s"),
        "kill -9 of the cluster manager": (Cluster.manager, signal.SIGKILL, "never more than 2 s"),
        "SIGSTOP of the primary's node": (lambda cluster: cluster.holder("w", "p"), signal.SIGSTOP, "never more than 4 s"),
    }
    with OwnCluster(options, folder, "failover") as own:
        for fault, (victim, number, limit) in faults.items():
            gaps, ratios = {}, {}
            for round_number in range(options.rounds):
                for cluster in clusters(options, own):
                    if number == signal.SIGKILL and not may_kill(cluster, options):
                        continue
                    healthy, gap, faulty = strike(cluster, victim, number)
                    gaps.setdefault(cluster.name, []).append(gap)
                    ratios.setdefault(cluster.name, []).append((percentile(healthy, 0.99), percentile(faulty, 0.99)))
                    print(
                        f"  {fault}, round {round_number + 1}, {cluster.name}: no write for {millis(gap)}; p99 {millis(ratios[cluster.name][-1][0])} "
                        f"before, {millis(ratios[cluster.name][-1][1])} with the fault, {len(healthy) / HEALTHY_SECONDS:.0f} writes/s",
                        flush=True,
                    )
            rows(table, f"{fault}: no write for, p50 of {options.rounds} ({limit})", gaps, lambda found: millis(percentile(found, 0.5)))
            rows(table, f"{fault}: no write for, longest", gaps, lambda found: millis(max(found)))
            rows(
                table,
                f"{fault}: p99 of writes, healthy → with the fault (at most 3 times)",
                ratios,
                lambda found: " → ".join(millis(percentile([pair[side] for pair in found], 0.5)) for side in (0, 1)),
            )


def strike(cluster, victim, number):
    """Injects one fault under load. Returns the latencies before it, the longest gap, and the latencies during it."""
    cluster.wait_for_green()
    cluster.create("w")
    hit = victim(cluster)
    # Real clients would move off a failed node; these use only the other nodes from the start.
    load = Load([member for member in cluster.members if member is not hit])
    load.run(HEALTHY_SECONDS)
    struck = time.monotonic()
    hit.kill() if number == signal.SIGKILL else hit.signal(number)
    time.sleep(FAULT_SECONDS)
    over = time.monotonic()
    load.stop()
    hit.start() if number == signal.SIGKILL else hit.signal(signal.SIGCONT)
    acknowledged = load.acknowledged()
    # If writes never resume during the fault, the gap ends at the first later acknowledgement, or else at the end of the fault.
    moments = [at for at, _ in acknowledged if at < over] + [next((at for at, _ in acknowledged if at >= over), over)]
    gap = max(after - before for before, after in zip(moments, moments[1:]) if after > struck)
    healthy = [seconds for at, seconds in acknowledged if at <= struck]
    faulty = [seconds for at, seconds in acknowledged if at > struck] or [FAULT_SECONDS]
    cluster.wait_for_green()
    return healthy, gap, faulty


class Load:
    """Sends 1,000 single-document writes per second, from writers that wait for each response."""

    def __init__(self, members, index="w"):
        self.index, self.over, self.refusals = index, threading.Event(), 0
        self.found = [[] for _ in range(WRITERS)]
        self.threads = [threading.Thread(target=self.write, args=(n, members[n % len(members)].address)) for n in range(WRITERS)]
        for thread in self.threads:
            thread.start()

    def run(self, seconds):
        time.sleep(seconds)

    def write(self, writer, address):
        found, stream, number = self.found[writer], None, 0
        pause, due = WRITERS / WRITES_PER_SECOND, time.monotonic()
        while not self.over.is_set():
            number += 1
            body = b'{"n":%d,"text":"event number %d of writer %d"}' % (number, number, writer)
            request = b"PUT /%s/_doc/%d-%d HTTP/1.1\r\nHost: localhost\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s" % (
                self.index.encode(), writer, number, len(body), body,
            )
            began = time.monotonic()
            try:
                if stream is None:
                    stream = socket.create_connection(address, timeout=WRITE_LIMIT_SECONDS)
                    stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                stream.sendall(request)
                status = read_answer(stream)
            except OSError:
                stream, status = None, 0
            now = time.monotonic()
            if status in (200, 201):
                found.append((now, now - began))
            else:
                self.refusals += 1
            # A delayed writer does not catch up with a burst.
            due = max(due + pause, now - pause)
            self.over.wait(max(0.0, due - now))

    def stop(self):
        self.over.set()
        for thread in self.threads:
            thread.join()

    def acknowledged(self):
        return sorted(entry for found in self.found for entry in found)


def read_answer(stream):
    """Reads a whole response and returns its status."""
    received = b""
    while b"\r\n\r\n" not in received:
        part = stream.recv(65536)
        if not part:
            raise ConnectionResetError
        received += part
    head, _, body = received.partition(b"\r\n\r\n")
    length = re.search(rb"content-length: *(\d+)", head, re.IGNORECASE)
    left = int(length.group(1)) - len(body) if length else 0
    while left > 0:
        left -= len(stream.recv(left)) or left
    return int(head.split(b" ", 2)[1])


def measure_rejoin(options, folder, table):
    """Measures the data transferred to a node that was down under load, and its recovery time."""
    figures = {}
    with OwnCluster(options, folder, "rejoin") as own:
        for cluster in clusters(options, own):
            if not may_kill(cluster, options):
                continue
            cluster.wait_for_green()
            cluster.create("w", **{"index.unassigned.node_left.delayed_timeout": "5m"})
            hit = cluster.holder("w", "r")
            name = hit.name()
            load = Load([member for member in cluster.members if member is not hit])
            load.run(HEALTHY_SECONDS)
            hit.kill()
            load.run(ABSENCE_SECONDS)
            hit.start()
            while True:
                try:
                    hit.name()
                    break
                except OSError:
                    time.sleep(0.02)
            answered = time.monotonic()
            seconds = cluster.wait_for_green(answered)
            load.stop()
            shards = cluster.members[0].call("GET", "/w/_recovery")["w"]["shards"]
            back = next(shard for shard in shards if shard["target"].get("name") == name)
            figures[cluster.name] = (seconds, back["index"]["size"]["recovered_in_bytes"], back["translog"]["recovered"])
    label = f"a replica's node back after {ABSENCE_SECONDS} s under load"
    rows(table, f"{label}: from its first answer to green", figures, lambda found: millis(found[0]))
    rows(table, f"{label}: bytes of files copied (0)", figures, lambda found: f"{found[1]:,}")
    rows(table, f"{label}: operations sent", figures, lambda found: f"{found[2]:,}")


def measure_bulk(options, folder, table):
    """Documents per second into one shard: a node alone, and three nodes without and with a replica."""
    bodies = [bulk_body(first) for first in range(0, BULK_DOCUMENTS, BULK_SIZE)]
    alone, figures = [], {}
    for number in range(options.rounds):
        with OwnCluster(options, folder, f"alone-{number}", nodes=1) as single:
            alone.append(index_all(single, bodies, 0))
    with OwnCluster(options, folder, "bulk") as own:
        for _ in range(options.rounds):
            for cluster in clusters(options, own):
                for replicas in (0, 1):
                    figures.setdefault(replicas, {}).setdefault(cluster.name, []).append(index_all(cluster, bodies, replicas))
    show = lambda found: f"{percentile(found, 0.5):,.0f}"
    table.add("bulk into a node alone, docs/s", show(alone))
    rows(table, "bulk into 3 nodes without a replica, docs/s", figures[0], show)
    rows(table, "bulk into 3 nodes with 1 replica, docs/s", figures[1], show)


def bulk_body(first):
    lines = []
    for number in range(first, first + BULK_SIZE):
        lines.append(f'{{"index":{{"_id":"{number}"}}}}\n{{"n":{number},"text":"GET /page/{number % 1013} served in {number % 977} ms"}}\n')
    return "".join(lines).encode()


def index_all(cluster, bodies, replicas):
    cluster.create("b", replicas=replicas)

    def send(share):
        connection = Connection(cluster.members[share % len(cluster.members)].url)
        for body in bodies[share::4]:
            status, text = connection.raw("POST", "/b/_bulk", body, "application/x-ndjson")
            if status != 200 or b'"errors":false' not in text[:200]:
                raise Failure(f"{cluster.name}: a bulk answered {status} {text[:300].decode(errors='replace')}")

    began = time.monotonic()
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        list(pool.map(send, range(4)))
    seconds = time.monotonic() - began
    cluster.delete("b")
    return BULK_DOCUMENTS / seconds


def measure_calm(options, folder, table):
    """Saturates all processors with other processes and a bulk load. No node may be removed from the cluster."""
    bodies = [bulk_body(first) for first in range(0, BULK_DOCUMENTS, BULK_SIZE)]
    with OwnCluster(options, folder, "calm") as cluster:
        cluster.create("b", shards=3)
        elections = cluster.members[0].call("GET", "/_cat/cluster_manager?format=json")
        over, sent, problems = threading.Event(), [0, 0], []

        def send(writer):
            connection, turn = Connection(cluster.members[writer].url), writer
            while not over.is_set():
                turn += 1
                try:
                    status, text = connection.raw("POST", "/b/_bulk", bodies[turn % len(bodies)], "application/x-ndjson")
                except OSError as problem:
                    problems.append(str(problem))
                    return
                sent[status != 200 or b'"errors":false' not in text[:200]] += BULK_SIZE

        busy = [Child(["sh", "-c", "while :; do :; done"], os.devnull) for _ in range(options.busy or 2 * (os.cpu_count() or 1))]
        writers = [threading.Thread(target=send, args=(writer,)) for writer in range(NODES)]
        try:
            for runner in busy + writers:
                runner.start()
            time.sleep(options.minutes * 60)
        finally:
            over.set()
            for process in busy:
                process.kill()
        for writer in writers:
            writer.join()
        told = [line for member in cluster.members for line in member.log.read_text(errors="replace").splitlines() if " is gone" in line]
        for line in told:
            print(f"  {line}")
        if problems:
            raise Failure(problems[0])
        same = elections == cluster.members[0].call("GET", "/_cat/cluster_manager?format=json")
        table.add(f"nodes taken for gone in {options.minutes:g} minutes with {len(busy)} busy processes (0)", str(len(told)))
        table.add("the cluster manager is the same", "yes" if same else "no")
        table.add("documents written meanwhile, and refused", f"{sent[0]:,}, {sent[1]:,}")
        if told or not same:
            raise Failure("a node was taken for gone although all were there")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--tandem", required=True, help="the binary")
    parser.add_argument("--rival", help="URLs of the nodes of another cluster on this machine, separated by commas")
    parser.add_argument("--rival-restart", help="a command that starts one of its nodes again; {node} is its place in the list")
    parser.add_argument("--only", default=",".join(PARTS), help=f"some of {','.join([*PARTS, *NAMED_ONLY])}")
    parser.add_argument("--rounds", type=int, default=5, help="how often each fault happens, and each start and bulk (5)")
    parser.add_argument("--shards", default="10,1000", help="with how many shards in the cluster indices are made (10,1000)")
    parser.add_argument("--creations", type=int, default=100, help="how many indices are made for a figure (100)")
    parser.add_argument("--minutes", type=float, default=10, help="how long calm takes (10)")
    parser.add_argument("--busy", type=int, help="processes that calm keeps busy (two for each processor)")
    options, parts = read_options(parser, [*PARTS, *NAMED_ONLY])
    options.shards = sorted(int(number) for number in options.shards.split(","))
    urls = options.rival.split(",") if options.rival else []
    options.other = Cluster("rival", [OtherMember(url, number, options.rival_restart) for number, url in enumerate(urls)]) if urls else None

    # Exit normally on SIGTERM, so that the nodes are stopped too.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    return measure_all(parts, lambda part, folder, table: globals()[f"measure_{part}"](options, folder, table))


if __name__ == "__main__":
    sys.exit(main())

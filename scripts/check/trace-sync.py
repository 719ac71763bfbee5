#!/usr/bin/env python3
"""Shows with strace that every write is on disk before it is answered.

    scripts/check/trace-sync.py PATH_TO_TANDEM [--writes 100]

Starts a node under strace, sends writes one after the other, and looks in the trace: between the arrival of each request and its
201 there must be a successful fdatasync of the shard's log. Ends with 0 when it was so for every one. Needs strace."""
import argparse, os, pathlib, re, shutil, sys, tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from lib.client import Connection, call
from lib.processes import Child, Node


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tandem")
    parser.add_argument("--writes", type=int, default=100)
    arguments = parser.parse_args()
    if not shutil.which("strace"):
        sys.exit("strace is not installed")
    folder = tempfile.mkdtemp()
    trace = os.path.join(folder, "trace")
    with Node(arguments.tandem, folder, "data") as node:
        node.wait_until(lambda: call(node.url, "GET", "/_cluster/health?wait_for_status=yellow"))
        calls = "trace=recvfrom,read,fdatasync,sendto,write,writev"
        with Child(["strace", "-f", "-y", "-s", "64", "-o", trace, "-e", calls, "-p", str(node.pid)], f"{trace}.log") as tracer:
            tracer.wait_until(lambda: os.path.getsize(trace) > 0)
            connection = Connection(node.url, timeout=60)
            connection.call("PUT", "/t", {"settings": {"number_of_replicas": 0}, "mappings": {"properties": {"n": {"type": "long"}}}})
            for n in range(arguments.writes):
                connection.call("PUT", f"/t/_doc/traced-{n}", {"n": n}, fine=(201,))
            # The node ends first, so that the trace has its last response.
            node.stop()
    late = judge(trace, arguments.writes)
    shutil.rmtree(folder)
    print(f"{arguments.writes - len(late)} of {arguments.writes} writes were synced between their arrival and their answer")
    if late:
        sys.exit(f"not so for {late[:10]}")


def judge(trace, writes):
    """The numbers of the writes that were answered without a sync of the log after they had arrived."""
    late, current, synced, seen = [], None, False, set()
    open_syncs = set()
    with open(trace, errors="replace") as lines:
        for line in lines:
            thread = line.split(" ", 1)[0]
            arrived = re.search(r"PUT /t/_doc/traced-(\d+) ", line)
            if arrived:
                current, synced = int(arrived.group(1)), False
            elif "fdatasync(" in line and "translog" in line:
                if "unfinished" in line:
                    open_syncs.add(thread)
                elif "= 0" in line:
                    synced = True
            elif "fdatasync resumed" in line and thread in open_syncs:
                open_syncs.discard(thread)
                synced = synced or "= 0" in line
            elif "HTTP/1.1 201" in line and current is not None and current not in seen:
                seen.add(current)
                if not synced:
                    late.append(current)
    return late + [n for n in range(writes) if n not in seen]


main()

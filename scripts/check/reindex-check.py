#!/usr/bin/env python3
"""Reindexes many documents with a script and a throttle, cancels the task, finishes the copy, and compares the contents.

    scripts/check/reindex-check.py URL [--documents 300000] [--remote URL]

With --remote it also fills an index of that server and copies it over, so URL needs that server in reindex.remote.allowlist.
Both servers must answer without credentials. It touches only indices named reindex-check-*, and removes them.
"""

import argparse
import hashlib
import json
import pathlib
import sys
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from lib.client import call

SOURCE, COPY, PULLED = "reindex-check-source", "reindex-check-copy", "reindex-check-pulled"
SCRIPT = {"source": "ctx._source.twice = ctx._source.n * 2; ctx._source.remove('scratch')"}
RATE = 5000


def document(n):
    return {"n": n, "host": f"host-{n % 97}", "message": f"request {n} took {n * 31 % 1000} ms in Zürich", "scratch": n / 8}


def scripted(n):
    return {key: value for key, value in document(n).items() if key != "scratch"} | {"twice": n * 2}


def create(url, index):
    call(url, "PUT", f"/{index}", {"settings": {"number_of_shards": 2, "number_of_replicas": 0}})


def fill(url, count):
    create(url, SOURCE)
    for first in range(0, count, 5000):
        lines = (f'{{"index":{{"_id":"{n}"}}}}\n{json.dumps(document(n))}\n' for n in range(first, min(first + 5000, count)))
        assert not call(url, "POST", f"/{SOURCE}/_bulk?filter_path=errors", "".join(lines).encode())["errors"]
    call(url, "POST", f"/{SOURCE}/_refresh")


def digest(documents):
    """Sums hashes, so that the order does not matter."""
    return sum(int.from_bytes(hashlib.md5(json.dumps(pair, sort_keys=True).encode()).digest(), "big") for pair in documents)


def scan(url, index):
    page = call(url, "POST", f"/{index}/_search?scroll=1m", {"size": 10000, "sort": ["_doc"]})
    while page["hits"]["hits"]:
        yield from ((hit["_id"], hit["_source"]) for hit in page["hits"]["hits"])
        page = call(url, "POST", "/_search/scroll", {"scroll": "1m", "scroll_id": page["_scroll_id"]})
    call(url, "DELETE", "/_search/scroll", {"scroll_id": page["_scroll_id"]})


def compare(url, index, count, expected):
    assert digest(scan(url, index)) == digest((str(n), expected(n)) for n in range(count)), f"{index} has other contents"


def begin(url, parameters, body):
    return call(url, "POST", f"/_reindex?wait_for_completion=false&refresh&{parameters}", body)["task"]


def wait(url, task):
    result = call(url, "GET", f"/_tasks/{task}?wait_for_completion=true&timeout=15m")
    assert "error" not in result and not result["response"]["failures"], result
    return result["response"]


def check_local(url, count):
    fill(url, count)
    create(url, COPY)
    body = {"source": {"index": SOURCE}, "dest": {"index": COPY, "op_type": "create"}, "script": SCRIPT, "conflicts": "proceed"}
    task = begin(url, f"slices=2&requests_per_second={RATE}", body)
    while (running := call(url, "GET", f"/_tasks/{task}"))["task"]["status"]["created"] < count // 5 and not running["completed"]:
        time.sleep(0.2)
    call(url, "POST", f"/_tasks/{task}/_cancel")
    first = wait(url, task)
    assert first["canceled"] and first["created"] == call(url, "GET", f"/{COPY}/_count")["count"] < count, first
    # Each of the two slices writes its first batch without a wait.
    assert first["created"] - 2000 <= RATE * first["took"] / 1000, first
    print(f"throttled to {RATE}/s and cancelled: {first['created']} documents in {first['took'] / 1000:.1f} s")

    task = begin(url, "slices=2&requests_per_second=1", body)
    call(url, "POST", f"/_reindex/{task}/_rethrottle?requests_per_second=-1")
    rest = wait(url, task)
    assert (rest["version_conflicts"], rest["created"]) == (first["created"], count - first["created"]), rest
    compare(url, COPY, count, scripted)
    print(f"finished without a throttle: {rest['created']} more in {rest['took'] / 1000:.1f} s; contents equal")


def check_remote(url, remote, count):
    fill(remote, count)
    create(url, PULLED)
    response = wait(url, begin(url, "", {"source": {"index": SOURCE, "remote": {"host": remote}}, "dest": {"index": PULLED}}))
    compare(url, PULLED, count, document)
    print(f"from the remote server: {response['created']} documents in {response['took'] / 1000:.1f} s; contents equal")


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("url")
    parser.add_argument("--documents", type=int, default=300_000)
    parser.add_argument("--remote")
    arguments = parser.parse_args()
    try:
        check_local(arguments.url, arguments.documents)
        if arguments.remote:
            check_remote(arguments.url, arguments.remote, arguments.documents)
    finally:
        for url in filter(None, [arguments.url, arguments.remote]):
            call(url, "DELETE", f"/{SOURCE},{COPY},{PULLED}?ignore_unavailable=true")


if __name__ == "__main__":
    main()

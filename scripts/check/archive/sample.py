"""Writes a stored sample of the archive's format, which cluster-tests/tests/it/stored.rs restores.

    PYTHONPATH=scripts:scripts/check python3 -m archive.sample target/debug/tandem cluster-tests/data/archive-2.tar.gz

It holds the `repository`, and in `answers.json` the key and some times, each with requests and what the cluster answered then.
"""

import argparse
import json
import pathlib
import sys
import tarfile
import tempfile
from typing import Any

from lib.archive import KEY, OBJECTS, Site, caught_up, now_millis
from lib.clusters import Cluster
from lib.stores import Folder

from .facts import SECURITY, password
from .model import INTERVAL

Request = tuple[str, str, object]

HITS = "_search?size=2000&sort=n&version=true&filter_path=hits.hits._id,hits.hits._version,hits.hits._routing,hits.hits._source"
ASKED = (
    *(f"/{name}/{HITS}&ignore_unavailable=true" for name in ("based", "born", "events", "current", "copy", "doomed")),
    "/_cat/indices/based,born*,copy*,doomed*,closed*?format=json&h=index,status,pri&s=index&expand_wildcards=all",
    "/based/_mapping",
    "/_data_stream?filter_path=data_streams.name,data_streams.generation,data_streams.indices.index_name",
    "/_ingest/pipeline",
    "/_index_template?filter_path=index_templates.name,index_templates.index_template.index_patterns",
    "/_plugins/_ism/policies?filter_path=policies._id",
    f"{SECURITY}/internalusers?filter_path=ann.attributes",
)


def bulk(index: str, action: str, numbers: range) -> Request:
    lines: list[object] = []
    for number in numbers:
        lines.append({action: {"_id": str(number), **({"routing": f"r{number}"} if number % 3 == 0 else {})}})
        if action != "delete":
            lines.append({"@timestamp": "2026-01-01T00:00:00Z", "n": number, "text": f"{action} {number} in Zürich"})
    return "POST", f"/{index}/_bulk", "".join(f"{json.dumps(line)}\n" for line in lines).encode()


STATES = [{"name": "hot", "actions": [], "transitions": []}]
POLICY = {"description": "kept", "default_state": "hot", "states": STATES, "ism_template": {"index_patterns": ["born"]}}
BEFORE_THE_START: list[Request] = [
    ("PUT", "/source", {"settings": {"number_of_shards": 2}}),
    bulk("source", "index", range(40)),
    ("PUT", "/source/_block/write", None),
    # A clone needs a base.
    ("POST", "/source/_clone/based", {"settings": {"index.blocks.write": False}, "aliases": {"current": {}}}),
    ("PUT", "/_ingest/pipeline/stamp", {"processors": [{"set": {"field": "seen", "value": True}}]}),
]
# The answers are recorded after each.
CHAPTERS: list[list[Request]] = [
    [
        bulk("based", "index", range(30, 60)),
        bulk("based", "delete", range(10)),
        ("PUT", "/_plugins/_ism/policies/kept", {"policy": POLICY}),
        bulk("born", "index", range(20)),
        bulk("doomed", "index", range(5)),
        ("PUT", "/_index_template/events", {"index_patterns": ["events"], "data_stream": {}}),
        bulk("events", "create", range(1, 3)),
        ("PUT", f"{SECURITY}/internalusers/ann", {"password": password(1), "attributes": {"n": "1"}}),
    ],
    [
        ("POST", "/events/_rollover", None),
        bulk("events", "create", range(4, 6)),
        ("PUT", "/based/_doc/new-field", {"n": 100, "added": 1.5}),
        ("DELETE", "/based/_alias/current", None),
        ("PUT", "/born/_alias/current", None),
        ("PUT", "/born/_block/write", None),
        ("POST", "/born/_clone/copy", None),
        bulk("closed", "index", range(3)),
        ("POST", "/closed/_close", None),
        ("DELETE", "/doomed", None),
        ("DELETE", "/_ingest/pipeline/stamp", None),
    ],
]


def send(cluster: Cluster, requests: list[Request]) -> None:
    for method, path, body in requests:
        if (answer := cluster.call(method, path, body)).get("errors"):
            sys.exit(f"{path}: {answer}")


def answers_now(cluster: Cluster) -> dict[str, Any]:
    caught_up(cluster)
    at = int(now_millis())
    cluster.call("POST", "/_refresh")
    return {"at": at, "answers": [[path, cluster.call("GET", path, fine=(200, 404))] for path in ASKED]}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tandem", help="the binary")
    parser.add_argument("sample", help="the file to write")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="tandem-check-") as scratch:
        folder, times = pathlib.Path(scratch), []
        store = Folder(folder / "stores" / "repository")
        site = Site(options.tandem, folder, store, secured=True)
        with site.cluster("sample") as cluster:
            send(cluster, BEFORE_THE_START)
            site.start_archive(cluster, interval=INTERVAL, encrypt=True)
            for chapter in CHAPTERS:
                send(cluster, chapter)
                times.append(answers_now(cluster))
                # The next writer begins with a full mark, and may tell of a gap.
                cluster.call("PUT", f"/later/_doc/{len(times)}", {})
                caught_up(cluster)
                cluster.kill()
                cluster.start()
            caught_up(cluster)
        (folder / "answers.json").write_text(json.dumps({"key": KEY, "password": password(1), "times": times}, indent=1))
        with tarfile.open(options.sample, "w:gz") as sample:
            sample.add(store.path, "repository")
            sample.add(folder / "answers.json", "answers.json")
        print(f"{options.sample} has {len(store.objects(OBJECTS))} objects")


if __name__ == "__main__":
    main()

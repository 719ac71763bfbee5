"""How long after the start of `tandem archive restore` today's index takes a write, at two amounts of older data."""

import argparse
import itertools
import subprocess
import time
from collections.abc import Iterator

from lib import Failure
from lib.archive import ARCHIVE, REPOSITORY, Site, caught_up
from lib.clusters import Cluster, awaited

from .documents import INDEX, bulks, create, send, sources
from .figure import Figure

ALIAS = "today"
OLDER_INDICES = (3, 30)
# The rate of each node's link to the repository.
LINK_RATE = "20mb"
RESTORE_SECONDS = 1800
ROUNDS = 3
GROWTH_MOST = 1.25


def add_copy(cluster: Cluster, name: str, aliases: dict[str, object]) -> None:
    cluster.call("POST", f"/{INDEX}/_clone/{name}", {"settings": {"index.blocks.write": None}, "aliases": aliases})
    cluster.settle()


def timed_restore(site: Site, nodes: int) -> tuple[float, float]:
    """Returns the seconds until the first write is acknowledged, and until the command ends."""
    with site.cluster("restored", nodes) as cluster:
        repository = site.store.repository(readonly=True)
        repository["settings"]["max_restore_bytes_per_sec"] = LINK_RATE
        cluster.call("PUT", f"/_snapshot/{REPOSITORY}", repository)
        words = [site.binary, "archive", "restore", REPOSITORY, "--at", "latest", "--without-key", "--yes", "--url", cluster.nodes[0].url]

        began = time.monotonic()
        with subprocess.Popen(words, env=cluster.environment, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as command:
            awaited("the first write", lambda: cluster.call("POST", f"/{ALIAS}/_doc?require_alias=true", {}), RESTORE_SECONDS)
            written = time.monotonic() - began
        if command.returncode:
            raise Failure(f"the restore has exited with {command.returncode}")
        return written, time.monotonic() - began


def first_write(site: Site, options: argparse.Namespace) -> Iterator[Figure]:
    seconds: dict[int, list[float]] = {1: [], 3: []}
    with site.cluster("lost") as cluster:
        create(cluster, options.shards, 0)
        for bulk in bulks(itertools.islice(sources(options.corpus), options.index_documents)):
            send(cluster, bulk)
        cluster.call("PUT", f"/{INDEX}/_block/write")
        # By name it is the last.
        add_copy(cluster, f"{INDEX}-today", {ALIAS: {"is_write_index": True}})

        copies = 1
        for older in OLDER_INDICES:
            for number in range(copies, older):
                add_copy(cluster, f"{INDEX}-{number:03}", {})
            copies = older
            site.start_archive(cluster, interval="1s", check_every="-1")
            megabytes = caught_up(cluster)["bases"]["size_in_bytes"] / 2**20
            cluster.call("DELETE", ARCHIVE)
            for nodes, found in seconds.items():
                written, ended = sorted(timed_restore(site, nodes) for _ in range(ROUNDS))[ROUNDS // 2]
                found.append(written)
                yield Figure(f"seconds to the first write: {older} older indices, {megabytes:,.0f} MB, {nodes} nodes", written)
                yield Figure("  to the end of the restore", ended)

    for nodes, (few, many) in seconds.items():
        yield Figure(f"growth of that time with ten times the older data, {nodes} nodes", many / few, GROWTH_MOST)

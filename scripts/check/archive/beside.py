"""A restored copy that takes writes beside its original changes nothing in the repository, and nothing that a later restore gives."""

import collections

from lib import Failure
from lib.archive import (
    ARCHIVE,
    KEY,
    OBJECTS,
    OF_REPOSITORY,
    REPOSITORY,
    Site,
    caught_up,
    restore,
)
from lib.client import Refused
from lib.clusters import Cluster

from .client import Client
from .model import ASKS, INTERVAL
from .record import Record, read_restored

STEPS = 30
SNAPSHOTS = f"/_snapshot/{REPOSITORY}"
# Each would write to the repository, or delete from it.
CHANGES = (("PUT", f"{SNAPSHOTS}/of-the-copy?wait_for_completion=true"), ("DELETE", f"{SNAPSHOTS}/kept"), ("POST", f"{SNAPSHOTS}/_cleanup"))


def restore_latest(cluster: Cluster, record: Record, what: str, **request: object) -> None:
    if (outcome := restore(cluster, {"at": "latest", "key": KEY, **request})).error:
        raise Failure(f"{what}: {outcome.reason}")
    record.require_last(read_restored(cluster), what)


def write_apart(copy: Cluster) -> None:
    """Writes to the shards that the original writes to, under the same sequence numbers."""
    for number in range(STEPS):
        copy.call("PUT", f"/m-rolled/_doc/{number}", {"text": "of the copy"})
    copy.call("PUT", "/_ingest/pipeline/m-of-the-copy", {"processors": []})
    copy.call("POST", "/_flush")


def trial(seed: int, site: Site) -> None:
    with site.cluster("original") as original:
        client = Client(seed, original, collections.Counter())
        site.start_archive(original, interval=INTERVAL)
        original.call("PUT", f"{SNAPSHOTS}/kept?wait_for_completion=true", {"indices": "m-rolled-*"})
        client.steps(STEPS)
        timeline = caught_up(original)["timeline"]
        # The careless way: the repository is registered as the original has it.
        with site.empty(readonly=False) as copy:
            before = site.store.objects("tandem/")
            restore_latest(copy, client.record, "the restore of the copy")
            write_apart(copy)
            for method, path in CHANGES:
                try:
                    copy.call(method, path)
                except Refused:
                    continue
                raise Failure(f"the copy takes {method} {path}")
            copy.kill()
            copy.start()
            write_apart(copy)
            client.steps(STEPS)
            caught_up(original)
            after = site.store.objects("tandem/")
            if changed := [key for key in before | after if before.get(key) != after.get(key) and not is_new_in(timeline, key, before)]:
                raise Failure(f"beside the copy, these objects have changed: {changed}")
            with site.empty() as later:
                restore_latest(later, client.record, "a restore beside the copy")
            beside_two_timelines(site, client, copy, timeline)


def is_new_in(timeline: str, key: str, before: dict[str, tuple[int, str]]) -> bool:
    return key not in before and key.startswith(f"{OBJECTS}{timeline}/")


def beside_two_timelines(site: Site, client: Client, copy: Cluster, timeline: str) -> None:
    """The operator turns the copy's archive on. A restore then asks, and the original's timeline is as it was."""
    copy.call("POST", f"{ARCHIVE}/_turn_on", {})
    site.start_archive(copy, interval=INTERVAL)
    write_apart(copy)
    client.steps(STEPS)
    if caught_up(copy)["timeline"] == timeline:
        raise Failure("the copy writes the timeline of the original")
    caught_up(client.cluster)
    with site.empty() as later:
        if (outcome := restore(later, {"at": "latest", "key": KEY})).error != ASKS:
            raise Failure(f"a restore does not ask which of two live timelines: {outcome} {later.call('GET', OF_REPOSITORY)}")
        restore_latest(later, client.record, "a restore of the original's timeline", timeline=timeline)

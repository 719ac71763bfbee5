"""A damaged, missing or foreign object is named, and never gives a wrong document."""

import collections
import dataclasses
import itertools
import random

from lib import Failure
from lib.archive import KEY, KINDS, OBJECTS, Site, caught_up, kind_of, restore
from lib.client import Refused
from lib.clusters import Cluster
from lib.stores import Store

from .client import Client
from .facts import differences, indices, read_documents, read_metadata, shown
from .model import INTERVAL
from .record import Record, read_restored

ROUNDS, STEPS = 4, 12
HARMS = ("flipped", "cut short", "missing", "foreign")
CASES = list(itertools.product(KINDS, HARMS))


@dataclasses.dataclass
class Written:
    record: Record
    # By kind, objects that a restore of the latest state reads.
    keys: dict[str, list[str]]


def write(seed: int, site: Site) -> Written:
    """After the start only documents are written, so no object is superseded."""
    with site.cluster("original") as cluster:
        client = Client(seed, cluster, collections.Counter())
        client.begin(ROUNDS * STEPS)
        site.start_archive(cluster, interval=INTERVAL)
        at_start = site.store.objects(OBJECTS)
        for _ in range(ROUNDS):
            client.steps(STEPS, administration=0)
            caught_up(cluster)
        # Nothing tells of the loss of the newest mark, so one more follows those that are harmed.
        written = sorted(key for key, (size, _) in site.store.objects(OBJECTS).items() if size)
        client.write()
        caught_up(cluster)
    keys = {kind: [key for key in written if kind_of(key) == kind] for kind in KINDS}
    keys |= {kind: [key for key in keys[kind] if key not in at_start] for kind in ("mark", "pack")}
    return Written(client.record, keys | {"full mark": keys["full mark"][-1:]})


def harm(store: Store, key: str, how: str, foreign: bytes) -> None:
    content = store.read(key)
    middle = len(content) // 2
    if how == "missing":
        store.remove(key)
    elif how == "flipped":
        store.write(key, content[:middle] + bytes([content[middle] ^ 0x10]) + content[middle + 1 :])
    else:
        store.write(key, foreign if how == "foreign" else content[:middle])


def require_no_wrong_document(cluster: Cluster, record: Record) -> None:
    """After a failure, an index that answers in full must be right."""
    for index in indices(read_metadata(cluster), "open"):
        try:
            found = read_documents(cluster, [index])
        except Refused:
            continue
        if lines := differences(found, {key: value for key, value in record.last.documents.items() if key[0] == index}):
            raise Failure(f"the restore has failed, and {index} answers:{shown(lines)}")


def is_noticed(site: Site, record: Record, key: str) -> bool:
    with site.empty() as cluster:
        outcome = restore(cluster, {"at": "latest", "key": KEY})
        if not outcome.error:
            record.require_last(read_restored(cluster), "the restore succeeds, and")
            return False
        if key not in outcome.reason:
            raise Failure(f"the restore does not name it: {outcome.reason}")
        require_no_wrong_document(cluster, record)
        return True


def trial(seed: int, site: Site, other: Site, count: int) -> None:
    """Tries `count` of the cases. The foreign objects are those of another cluster with the same indices."""
    chance, ours, theirs = random.Random(f"damage {seed}"), write(seed, site), write(seed, other)
    noticed = 0
    for kind, how in chance.sample(CASES, min(count, len(CASES))):
        key = chance.choice(ours.keys[kind])
        intact = site.store.read(key)
        harm(site.store, key, how, other.store.read(chance.choice(theirs.keys[kind])))
        try:
            noticed += is_noticed(site, ours.record, key)
        except Failure as failure:
            raise Failure(f"{key} is {how}: {failure}") from failure
        site.store.write(key, intact)
    print(f"  {noticed} of {min(count, len(CASES))} harmed objects are named, and the others are not needed")
    if not noticed or is_noticed(site, ours.record, ""):
        raise Failure("no harm had an effect, or the intact archive is refused")

"""An encrypted archive gives away no part of a document. The same search must find each part in the plain archive before it."""

import hashlib
import json

from lib import Failure
from lib.archive import (
    KEY,
    OBJECTS,
    Site,
    caught_up,
    kind_of,
    require_restored,
    restore,
)
from lib.clusters import Cluster

from .acts import blocking, cloning
from .facts import differences, indices, read_documents, read_metadata, shown
from .model import INTERVAL
from .secrecy import readings

CODECS = ("default", "best_compression")
DOCUMENTS = 50
# Random letters, which LZ4 leaves as they are where they first occur.
MARKERS = {part: hashlib.sha256(part.encode()).hexdigest()[:16] for part in ("id", "routing", "text", "unindexed")}


def write(cluster: Cluster, prefix: str) -> None:
    """Puts documents of both codecs into packs and, by a clone, into bases. A deletion by query names one of them."""
    lines: list[object] = []
    for number in range(DOCUMENTS):
        lines.append({"index": {"_id": f"{MARKERS['id']}{number}", "routing": MARKERS["routing"]}})
        lines.append({"text": f"{MARKERS['text']} {number}", "unindexed": MARKERS["unindexed"]})
    for codec in CODECS:
        index = f"{prefix}-{codec}"
        mappings = {"dynamic": False, "properties": {"text": {"type": "text"}}}
        cluster.call("PUT", f"/{index}", {"settings": {"codec": codec}, "mappings": mappings})
        caught_up(cluster)
        cluster.call("POST", f"/{index}/_bulk?refresh=true", "".join(f"{json.dumps(line)}\n" for line in lines).encode())
        if cluster.call("POST", f"/{index}/_delete_by_query?q=text:{MARKERS['text']}&max_docs=1")["deleted"] != 1:
            raise Failure(f"{index} lacks its documents")
        for act in (blocking(index, is_blocked=True), cloning(index, f"{index}-clone")):
            cluster.call(act.method, act.path, act.body)
        caught_up(cluster)


def search(site: Site, keys: set[str]) -> set[tuple[str, str]]:
    """Returns each key with the parts of a document that its object shows."""
    contents = ((key, content) for key in keys for content in [key.encode(), *readings(site.store.read(key))])
    return {(key, part) for key, content in contents for part, marker in MARKERS.items() if marker.encode() in content}


def trial(site: Site) -> None:
    with site.cluster("original") as cluster:
        site.start_archive(cluster, interval=INTERVAL)
        write(cluster, "m-before")
        plain = set(site.store.objects(OBJECTS))
        site.start_archive(cluster, interval=INTERVAL, encrypt=True)
        write(cluster, "m-after")
        timeline = caught_up(cluster)["timeline"]
        expected = read_documents(cluster, indices(read_metadata(cluster)))
    seen = {(kind_of(key), part) for key, part in search(site, plain)}
    if unseen := {(kind, part) for kind in ("pack", "file") for part in MARKERS} - seen:
        raise Failure(f"in the plain archive, the search does not even find {sorted(unseen)}")
    later = set(site.store.objects("tandem/")) - plain
    if found := search(site, later):
        raise Failure(f"the encrypted archive gives away {sorted(found)}")
    print(f"  none of {len(later)} objects shows a part of {len(expected)} documents")
    # As after their expiry. What was searched must be all that a restore needs.
    for key in site.store.objects(OBJECTS):
        if timeline not in key:
            site.store.remove(key)
    with site.empty() as cluster:
        keyless: list[dict[str, object]] = [{"without_key": True}, {"indices": ["m-*"]}, {"indices": ["m-*"], "key": f"A{KEY[1:]}"}]
        for request in keyless:
            outcome = restore(cluster, {"at": "latest", **request})
            if outcome.plan or "key" not in outcome.reason:
                raise Failure(f"the restore with {request} is not refused for its key: {outcome}")
        require_restored(cluster, {"at": "latest"})
        if lines := differences(read_documents(cluster, indices(read_metadata(cluster))), expected):
            raise Failure(f"the encrypted archive restores other documents:{shown(lines)}")

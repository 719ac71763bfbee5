"""Writes hours of restore points in seconds, by continuing the first mark of a real node. docs/internals/archive.md has the format."""

import collections
import hashlib
import json
import time
import zlib
from typing import Any

from lib import zstd
from lib.archive import OBJECTS, kind_of, now_millis
from lib.stores import Store

HOUR_SECONDS = 3600
FULL_EVERY = 600
RECORD_HEADER = b"TNDMARC\x01"
PACK_HEADER = b"TNDMPAK\x01"
# The index that gets a few documents, spread over the whole time. Every other shard gets an operation each second.
QUIET = "quiet"
QUIET_DOCUMENTS = 10


def read_record(store: Store, key: str) -> Any:
    return json.loads(zstd.expand_frames(store.read(key))[0])


def write_record(store: Store, key: str, record: object) -> None:
    body = RECORD_HEADER + zstd.compress(json.dumps(record, separators=(",", ":")).encode())
    store.write(key, body + zlib.crc32(key.encode() + body).to_bytes(4, "little"))


def operation(seq_no: int) -> bytes:
    """Encodes a new document in postcard, where a number below 128 is one byte, and a signed one is doubled."""
    name = b"%d" % seq_no
    source = b'{"n":%d}' % seq_no
    fields = {"op term": 1, "mapping version": 0, "operation id": seq_no % 127 + 1, "version": 2, "is new": 1, "id length": len(name)}
    no_routing = b"\0"
    return bytes(fields.values()) + name + no_routing + bytes([1, len(source)]) + source


class Synthesizer:
    """Replaces an archive of empty indices with one that began `seconds` before the last full hour."""

    def __init__(self, store: Store, seconds: int) -> None:
        self.store = store
        self.seconds = seconds
        self.began_millis = (int(now_millis() / 1000) - seconds) // HOUR_SECONDS * HOUR_SECONDS * 1000
        keys = sorted(store.objects(OBJECTS))
        newest = {kind_of(key): key for key in keys}
        self.timeline = read_record(store, newest["timeline"]) | {"began_millis": self.began_millis}
        self.template = read_record(store, newest["full mark"])
        self.template.pop("timeline", None)
        self.catalogue = self.template["changes"] | {"floors": [self.mark_id(1)]}
        for logs in self.catalogue["logs"].values():
            for log in logs:
                log.update(since=1, since_millis=self.began_millis)
        for key in keys:
            store.remove(key)
        write_record(store, newest["timeline"], self.timeline)

    def mark_id(self, number: int) -> Any:
        if number < 1:
            return None
        return {"number": number, "at_millis": self.millis(number), "tag": 0, "is_full": number % FULL_EVERY == 1}

    def millis(self, number: int) -> int:
        return self.began_millis + (number - 1) * 1000

    def key(self, kind: str, number: int, name: str) -> str:
        hour = "" if kind == "full" else time.strftime("%Y-%m-%dT%H/", time.gmtime(self.millis(number) // 1000))
        return f"{OBJECTS}{self.timeline['id']}/{kind}/{hour}{number:012}-{name}"

    def quiet_documents(self, number: int) -> int:
        """Returns how many documents the quiet index has at a mark."""
        return -(-number * QUIET_DOCUMENTS // self.seconds)

    def write_pack(self, number: int) -> tuple[Any, Any]:
        """Returns its table, and the positions of all indices after it."""
        spans = []
        positions = {}
        operations = b""
        for uuid, index in self.catalogue["indices"].items():
            is_quiet = index["name"] == QUIET
            seq_no = (self.quiet_documents(number) if is_quiet else number) - 1
            shards = len(index["shards"])
            positions[uuid] = {"shards": [{"seq_no": seq_no, "op_term": 1}] * shards}
            if not is_quiet or seq_no == self.quiet_documents(number - 1):
                span = {"index": uuid, "first": seq_no, "last": seq_no, "op_term": 1, "deletes": 0}
                spans += [span | {"shard": shard} for shard in range(shards)]
                operations += operation(seq_no) * shards
        frame = zstd.compress(operations)
        digest = hashlib.sha256(frame).hexdigest()
        key = self.key("packs", number, digest[:22])
        self.store.write(key, PACK_HEADER + frame)
        return {"key": key, "blocks": [{"offset": len(PACK_HEADER), "length": len(frame), "sha256": digest, "spans": spans}]}, positions

    def write_marks(self) -> None:
        """Writes them as this release does: a full mark comes with an index of the packs since the full mark before it."""
        earlier: dict[int, Any] = {}
        for number in range(1, self.seconds + 1):
            pack, positions = self.write_pack(number)
            mark = self.template | {
                "id": self.mark_id(number),
                "previous": self.mark_id(number - 1),
                "previous_full": self.mark_id((number - 2) // FULL_EVERY * FULL_EVERY + 1),
                "changes": {"positions": positions},
                "packs": [pack],
            }
            is_full = mark["id"]["is_full"]
            earlier[number] = pack
            if is_full:
                mark |= {"changes": self.catalogue | mark["changes"], "timeline": self.timeline}
                if mark["previous_full"]:
                    write_record(self.store, self.key("packs", number, "00000000.index"), pack_index(mark["previous_full"], earlier))
                earlier.clear()
            write_record(self.store, self.key("full" if is_full else "marks", number, f"{self.millis(number)}-00000000"), mark)

    def downgrade(self) -> None:
        """Removes what release 0.11 did not write."""
        for key in self.store.objects(OBJECTS):
            if kind_of(key) == "pack index":
                self.store.remove(key)
            elif kind_of(key) == "full mark":
                mark = read_record(self.store, key)
                del mark["timeline"]
                write_record(self.store, key, mark)


def pack_index(after: object, packs: dict[int, Any]) -> object:
    """`packs` are by the number of their mark. Each has one block, and each span one operation."""
    blocks = []
    spans = collections.defaultdict(list)
    for place, (number, pack) in enumerate(packs.items()):
        block = pack["blocks"][0]
        blocks.append({"mark": number, "key": pack["key"]} | {field: block[field] for field in ("offset", "length", "sha256")})
        for skipped, span in enumerate(block["spans"]):
            spans[span["index"]].append([span["shard"], place, skipped, span["first"], 1])
    return {"after": after, "blocks": blocks, "spans": spans}

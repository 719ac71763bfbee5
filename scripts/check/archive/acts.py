"""The acts of administration. Each is one request that changes the cluster in one step, and is drawn so that the cluster takes it."""

import dataclasses
import random
from collections.abc import Callable

from .facts import SECURITY, Metadata, indices, names, password

# They come and go, and come back under the same name.
PLAIN = tuple(f"m-plain-{letter}" for letter in "abcde")
STREAM, ROLLED, CURRENT, DAILY = "m-stream", "m-rolled", "m-current", "m-daily"
DAYS = 3
# Of the stream and of the alias that rolls over.
GENERATIONS_KEPT = 3
FIELDS = {"@timestamp": {"type": "date"}, "n": {"type": "long"}, "text": {"type": "text"}, "stamp": {"type": "long"}}
BLOCK = "index.blocks.write"


@dataclasses.dataclass
class Act:
    kind: str
    method: str
    path: str
    body: object = None
    # The index whose documents a new one begins with, and that new one.
    copies: tuple[str, str] | None = None


def blocking(index: str, *, is_blocked: bool) -> Act:
    return Act("block", "PUT", f"/{index}/_settings", {BLOCK: is_blocked})


def cloning(source: str, target: str) -> Act:
    return Act("clone", "POST", f"/{source}/_clone/{target}", {"settings": {BLOCK: False}}, (source, target))


class Acts:
    def __init__(self, chance: random.Random) -> None:
        self.chance, self.number = chance, 0
        self.metadata: Metadata = {}

    def first(self) -> list[Act]:
        """Returns the acts that give a new cluster something of each kind to write to."""
        return [
            self.template(STREAM),
            self.template(DAILY),
            self.template(ROLLED),
            Act("stream", "PUT", f"/_data_stream/{STREAM}"),
            Act("create", "PUT", f"/{ROLLED}-000001", {"aliases": {ROLLED: {"is_write_index": True}}}),
            Act("create", "PUT", f"/{PLAIN[0]}", {**self.definition(), "aliases": {CURRENT: {}}}),
            self.put_user("m-ann"),
        ]

    def draw(self, metadata: Metadata) -> Act:
        self.metadata, self.number = metadata, self.number + 1
        kinds: list[Callable[[], Act | None]] = [
            *(self.create, self.delete, self.close_or_open, self.clone, self.clone, self.block, self.change_index, self.tidy),
            *(self.move_alias, self.roll_over, self.change_template, self.change_pipeline, self.change_user, self.change_other),
        ]
        while not (act := self.chance.choice(kinds)()):
            pass
        return act

    def writable(self, metadata: Metadata) -> list[str]:
        """Returns the names that take a write. That of a day may have no index yet."""
        self.metadata = metadata
        plain = [index for index in self.plain("open") if not self.is_blocked(index)]
        alias = [CURRENT for index in plain if (index, f"alias {CURRENT}") in metadata]
        return [*plain, *plain, *alias, STREAM, ROLLED, f"{DAILY}-{self.chance.randrange(DAYS)}"]

    def plain(self, status: str | None = None) -> list[str]:
        return [index for index in indices(self.metadata, status) if index in PLAIN]

    def is_blocked(self, index: str) -> bool:
        return bool(self.metadata.get((index, BLOCK)) == "true")

    def any_of(self, candidates: list[str]) -> str | None:
        return self.chance.choice(candidates) if candidates else None

    def free_name(self) -> str | None:
        return self.any_of([name for name in PLAIN if name not in self.plain()])

    def definition(self) -> dict[str, object]:
        settings = {"number_of_shards": self.chance.randint(1, 3), "codec": self.chance.choice(["default", "best_compression"])}
        return {"settings": settings, "mappings": {"_meta": {"n": self.number}, "properties": FIELDS}}

    def create(self) -> Act | None:
        name = self.free_name()
        return Act("create", "PUT", f"/{name}", self.definition()) if name else None

    def delete(self) -> Act | None:
        present = indices(self.metadata)
        days = [index for index in present if index.startswith(DAILY)]
        old = [[index for index in present if family in index][:-GENERATIONS_KEPT] for family in (STREAM, ROLLED)]
        name = self.any_of(old[0] + old[1] or self.plain() + days)
        return Act("delete", "DELETE", f"/{name}") if name else None

    def close_or_open(self) -> Act | None:
        if closed := self.any_of(self.plain("close")):
            return Act("open", "POST", f"/{closed}/_open")
        name = self.any_of(self.plain("open"))
        return Act("close", "POST", f"/{name}/_close") if name else None

    def clone(self) -> Act | None:
        source, target = self.any_of([index for index in self.plain("open") if self.is_blocked(index)]), self.free_name()
        if not source:
            return self.block()
        return cloning(source, target) if target else None

    def block(self) -> Act | None:
        name = self.any_of([index for index in self.plain("open") if self.is_blocked(index)] or self.plain("open"))
        return blocking(name, is_blocked=not self.is_blocked(name)) if name else None

    def change_index(self) -> Act | None:
        name = self.any_of(self.plain("open"))
        mapping = Act("mapping", "PUT", f"/{name}/_mapping", {"properties": {f"mapped{self.number}": {"type": "keyword"}}})
        setting = Act("setting", "PUT", f"/{name}/_settings", {"index.max_result_window": 10_000 + self.number})
        return self.chance.choice([mapping, setting]) if name else None

    def tidy(self) -> Act | None:
        """A flush lets a shard drop its log, and a merge replaces the files of its base."""
        name, verb = self.any_of(indices(self.metadata, "open")), self.chance.choice(["_flush", "_forcemerge?max_num_segments=1"])
        return Act("flush or merge", "POST", f"/{name}/{verb}") if name else None

    def move_alias(self) -> Act | None:
        holders = [index for index in self.plain() if (index, f"alias {CURRENT}") in self.metadata]
        name = self.any_of([index for index in self.plain("open") if index not in holders])
        actions = [*({"remove": {"index": index, "alias": CURRENT}} for index in holders), {"add": {"index": name, "alias": CURRENT}}]
        return Act("alias", "POST", "/_aliases", {"actions": actions}) if name else None

    def roll_over(self) -> Act:
        return Act("rollover", "POST", f"/{self.chance.choice([STREAM, ROLLED])}/_rollover")

    def template(self, name: str) -> Act:
        stream: dict[str, object] = {"data_stream": {}} if name == STREAM else {}
        return Act("template", "PUT", f"/_index_template/{name}", {"index_patterns": [f"{name}*"], "template": self.definition(), **stream})

    def change_template(self) -> Act:
        if "m-unused" in names(self.metadata, "template"):
            return Act("template", "DELETE", "/_index_template/m-unused")
        return self.template(self.chance.choice([STREAM, ROLLED, DAILY, "m-unused"]))

    def deletion(self, kind: str, folder: str) -> Act | None:
        name = self.any_of(names(self.metadata, kind)) if self.chance.randrange(3) == 0 else None
        return Act(kind, "DELETE", f"{folder}/{name}") if name else None

    def change_pipeline(self) -> Act:
        body = {"processors": [{"set": {"field": "stamp", "value": self.number}}]}
        put = Act("pipeline", "PUT", f"/_ingest/pipeline/m-pipeline-{self.chance.randrange(2)}", body)
        return self.deletion("pipeline", "/_ingest/pipeline") or put

    def put_user(self, name: str) -> Act:
        body = {"password": password(self.number), "attributes": {"n": str(self.number)}}
        return Act("user", "PUT", f"{SECURITY}/internalusers/{name}", body)

    def change_user(self) -> Act:
        return self.deletion("user", f"{SECURITY}/internalusers") or self.put_user(self.chance.choice(["m-ann", "m-bob"]))

    def change_other(self) -> Act:
        if self.chance.randrange(2):
            return Act("cluster setting", "PUT", "/_cluster/settings", {"persistent": {"search.max_buckets": 10_000 + self.number}})
        if "m-policy" in names(self.metadata, "policy"):
            return Act("policy", "DELETE", "/_plugins/_ism/policies/m-policy")
        policy = {"description": str(self.number), "default_state": "hot", "states": [{"name": "hot", "actions": [], "transitions": []}]}
        return Act("policy", "PUT", "/_plugins/_ism/policies/m-policy", {"policy": policy})

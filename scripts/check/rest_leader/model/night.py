"""What happens in a cluster by itself: writes, daily indices, rollovers, rebuilds, retention, closings and new templates."""

import itertools
import random
from collections.abc import Callable

from .client import Client
from .sides import Side

SMALL = {"number_of_shards": 1, "number_of_replicas": 0}
ONLY_RED = {"request_processors": [{"filter_query": {"query": {"term": {"tag": "red"}}}}]}
# Few, so that most writes meet a document.
IDS = 6
# How long a delete or an update waits at the fence.
STALL = "timeout=50ms"


def has_filter_processor(side: Side) -> bool:
    """Whether a search pipeline can hide documents. That takes a module which a server may lack."""
    is_stored = side.send("PUT", "/_search/pipeline/@probe", ONLY_RED)[0] == 200
    if is_stored:
        side.must("DELETE", "/_search/pipeline/@probe")
    return is_stored


class Night:
    """`@logs-*` has an index for each day, `@events` rolls over, `@catalog` is rebuilt, and `@accounts` is an index until it is too."""

    def __init__(self, seed: int, client: Client, has_filter: bool) -> None:
        self.client, self.has_filter = client, has_filter
        # The number of writes depends on timing, so they do not draw from the chance of the rest.
        self.chance, self.writes = random.Random(f"night {seed}"), random.Random(f"writes {seed}")
        self.numbers = itertools.count(1)
        self.day, self.template, self.behind = 1, "", {"@catalog": "@catalog-0", "@accounts": "@accounts"}
        self.catalog_flag = self.chance.choice([{}, {"is_write_index": True}])

    def set_up(self) -> None:
        def put(path: str, body: object) -> None:
            self.client.administer("set-up", "PUT", path, body)

        put("/_index_template/@all", {"index_patterns": ["@*"], "priority": 1, "template": {"settings": SMALL}})
        self.change_template()
        put("/@events-000001", {"aliases": {"@events": {"is_write_index": True}}})
        put("/@catalog-0", {"aliases": {"@catalog": self.catalog_flag}})
        if self.has_filter:
            put("/_search/pipeline/@red", ONLY_RED)
            put("/@shop", {"settings": {"index.search.default_pipeline": "@red"}})
        for target in ("@logs-0", "@logs-1", "@events", "@catalog", "@accounts", "@shop"):
            self.index(target)
        self.client.write("PUT", "/@shop/_doc/hidden", {"n": 0, "tag": "blue"})

    def document(self) -> dict[str, object]:
        """No two are the same, so that no update is without effect."""
        return {"n": next(self.numbers), "tag": self.writes.choice(["red", "blue"])}

    def index(self, target: str) -> None:
        self.client.write("PUT", f"/{target}/_doc/{self.writes.randrange(IDS)}", self.document())

    def write(self) -> None:
        """One in seven is late, and may be for a day that is closed or deleted."""
        today, late = f"@logs-{self.day}", f"@logs-{self.writes.randint(0, self.day)}"
        target = self.writes.choice([today, today, late, "@events", "@catalog", "@accounts", "@shop"])
        draw, number = self.writes.random(), self.writes.randrange(IDS)
        if draw < 0.2:
            self.client.write("DELETE", f"/{target}/_doc/{number}?{STALL}")
        # An update that creates its index would not get it in so short a time.
        elif draw < 0.4 and (target in self.client.indices or target not in (today, late)):
            self.client.write("POST", f"/{target}/_update/{number}?{STALL}", {"doc": self.document(), "doc_as_upsert": True})
        else:
            self.index(target)

    def administer(self) -> None:
        weights: dict[Callable[[], None], int] = {
            self.begin_day: 3,
            self.roll_over: 2,
            self.rebuild: 2,
            self.delete: 3,
            self.create_anew: 1,
            self.close_or_open: 2,
            self.change_template: 2,
            self.change_setting: 1,
        }
        self.chance.choices(list(weights), list(weights.values()))[0]()

    def named(self, start: str) -> list[str]:
        return [name for name in self.client.indices if name.startswith(start)]

    def begin_day(self) -> None:
        """The next write creates its index, be that during a move."""
        self.day += 1
        self.client.note("new day", self.day)
        if self.chance.random() < 0.7:
            self.index(f"@logs-{self.day}")

    def roll_over(self) -> None:
        self.client.administer("rollover", "POST", "/@events/_rollover")

    def rebuild(self) -> None:
        alias = self.chance.choice(["@catalog", "@catalog", "@accounts"])
        before, after = self.behind[alias], f"{alias}-{next(self.numbers)}"
        self.client.administer("rebuild", "PUT", f"/{after}", {"settings": self.window()})
        self.index(after)
        add = {"add": {"index": after, "alias": alias, **(self.catalog_flag if alias == "@catalog" else {})}}
        remove = {"remove_index": {"index": before}} if before == alias else {"remove": {"index": before, "alias": alias}}
        self.client.administer("alias swap", "POST", "/_aliases", {"actions": [remove, add]})
        self.behind[alias] = after
        if before != alias and self.chance.random() < 0.7:
            self.client.administer("deletion", "DELETE", f"/{before}")

    def delete(self) -> None:
        if names := self.named("@logs-") + self.named("@events-")[:-1]:
            self.client.administer("deletion", "DELETE", f"/{self.chance.choice(names)}")

    def create_anew(self) -> None:
        if names := self.named("@logs-"):
            name = self.chance.choice(names)
            self.client.administer("deletion", "DELETE", f"/{name}")
            self.client.administer("creation under the same name", "PUT", f"/{name}", {"settings": self.window()})

    def close_or_open(self) -> None:
        if names := self.named("@logs-"):
            name = self.chance.choice(names)
            what, verb = ("closing", "_close") if self.client.indices[name] else ("opening", "_open")
            self.client.administer(what, "POST", f"/{name}/{verb}")

    def window(self) -> dict[str, object]:
        return {"max_result_window": 10_000 + next(self.numbers)}

    def change_template(self) -> None:
        """Replaces the template of the daily indices, under its name or another, or only deletes it."""
        draw = self.chance.random()
        if self.template and draw < 0.7:
            self.client.administer("template deletion", "DELETE", f"/_index_template/{self.template}")
            self.template = ""
            if draw < 0.2:
                return
        self.template = self.template or f"@daily-{next(self.numbers)}"
        mappings = {"properties": {"tag": {"type": self.chance.choice(["keyword", "text"])}, f"f{next(self.numbers)}": {"type": "long"}}}
        body = {"index_patterns": ["@logs-*"], "priority": 2, "template": {"settings": SMALL | self.window(), "mappings": mappings}}
        self.client.administer("template", "PUT", f"/_index_template/{self.template}", body)

    def change_setting(self) -> None:
        name = self.chance.choice(list(self.client.indices))
        self.client.administer("setting", "PUT", f"/{name}/_settings", self.chance.choice([self.window(), {"max_result_window": None}]))

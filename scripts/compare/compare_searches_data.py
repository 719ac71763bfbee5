"""The indices that scripts/compare/compare-searches.sh searches: documents of every kind of field, in several segments and shards.

Fields are named after their types, in the plural if they are multi-valued, so that requests are self-explanatory. Everything depends only
on the seed, and both servers get the same bulk requests, so documents have the same sequence numbers, routing and doc ids.
"""
import datetime
import json

from lib import Failure

PREFIX = "searches-"
ONE, MANY, OLD, NEW, EMPTY = (PREFIX + name for name in ("one", "many", "old", "new", "empty"))
ALIAS, FILTERED = PREFIX + "alias", PREFIX + "filtered"

WORDS = """amber anchor apple arrow autumn bamboo barley basket beacon birch bottle breeze bridge bronze candle canyon carbon castle cedar
chalk cherry cinder clover cobalt comet copper coral cotton crystal desert dragon eagle ember falcon feather fern flint forest garnet
ginger glacier granite harbor hazel heron honey indigo iron island ivory jasmine juniper kettle lantern lemon lilac linen maple marble
meadow mirror needle nutmeg oak olive onyx opal orchid otter pearl pepper pine prairie quartz raven reed ribbon river saddle saffron
silver spruce summit thistle timber tulip velvet walnut willow winter""".split()
DAY_MILLIS = 86_400_000

KEYWORD, LONG, DATE = {"type": "keyword"}, {"type": "long"}, {"type": "date"}
PROPERTIES = {
    # The only field whose values are unique.
    "number": LONG,
    "keyword": KEYWORD, "keywords": KEYWORD, "names": KEYWORD,
    "lowercase": {"type": "keyword", "normalizer": "lowercase"},
    "text": {"type": "text", "fields": {"raw": KEYWORD}}, "texts": {"type": "text"},
    "long": LONG, "longs": LONG, "wide": LONG, "integer": {"type": "integer"}, "short": {"type": "short"}, "byte": {"type": "byte"},
    "double": {"type": "double"}, "doubles": {"type": "double"}, "float": {"type": "float"}, "half_float": {"type": "half_float"},
    "scaled_float": {"type": "scaled_float", "scaling_factor": 100}, "unsigned_long": {"type": "unsigned_long"},
    "boolean": {"type": "boolean"}, "date": DATE, "dates": DATE, "date_nanos": {"type": "date_nanos"},
    "ip": {"type": "ip"}, "ips": {"type": "ip"}, "geo_point": {"type": "geo_point"}, "geo_points": {"type": "geo_point"},
    "alias": {"type": "alias", "path": "keyword"},
    "object": {"properties": {"keyword": KEYWORD, "long": LONG}},
    "nested": {"type": "nested", "properties": {
        "keyword": KEYWORD, "long": LONG, "double": {"type": "double"}, "date": DATE, "text": {"type": "text"},
        "inner": {"type": "nested", "properties": {"keyword": KEYWORD, "long": LONG}}}},
}
# The mapping of the oldest index: fewer fields, and one that was extended later.
OLD_PROPERTIES = {name: PROPERTIES[name] for name in ("number", "keyword", "keywords", "text", "date", "boolean", "double", "integer")}
OLD_PROPERTIES["long"] = {"type": "integer"}

# (index, shards, properties, documents per refresh). There are too few segments to trigger a merge.
INDICES = [
    (ONE, 1, PROPERTIES, [150, 60, 90, 30]),
    (MANY, 3, PROPERTIES, [300, 200, 100, 40]),
    (OLD, 1, OLD_PROPERTIES, [60, 30]),
    (NEW, 2, PROPERTIES, [80, 20]),
    (EMPTY, 1, PROPERTIES, []),
]


class Documents:
    """Generates documents."""

    def __init__(self, rng):
        self.rng = rng
        self.number = 0
        self.makers = {
            "keyword": lambda: rng.choice(WORDS[:8]),
            "keywords": lambda: [rng.choice(WORDS[:30]) for _ in range(rng.randint(0, 4))],
            "names": lambda: [f"{rng.choice(WORDS)}-{rng.randint(1, 9)}" for _ in range(rng.randint(1, 2))],
            "lowercase": lambda: rng.choice([str.upper, str.title, str.lower])(rng.choice(WORDS[:10])),
            "text": lambda: self.words(rng.randint(1, 12)),
            "texts": lambda: [self.words(rng.randint(1, 5)) for _ in range(rng.randint(1, 3))],
            "long": lambda: rng.randint(-20, 100),
            "longs": lambda: [rng.randint(0, 40) for _ in range(rng.randint(0, 4))],
            # Numbers that no double holds exactly.
            "wide": lambda: rng.choice([-2**63, 2**63 - 1, 2**53 + 1, 2**53, -2**53 - 1, 0, rng.randint(-2**62, 2**62)]),
            "integer": lambda: rng.choice([0, 1, 2, 3, 5, 8, -1, 2**31 - 1, -2**31]),
            "short": lambda: rng.randint(-300, 300),
            "byte": lambda: rng.randint(-128, 127),
            "double": lambda: round(rng.uniform(-50, 150), rng.randint(0, 6)),
            "doubles": lambda: [round(rng.gauss(20, 10), 2) for _ in range(rng.randint(1, 3))],
            "float": lambda: round(rng.uniform(0, 10), rng.randint(0, 3)),
            "half_float": lambda: rng.randint(0, 400) / 8,
            "scaled_float": lambda: round(rng.uniform(0, 100), rng.randint(0, 3)),
            "unsigned_long": lambda: rng.choice([0, 1, 7, 2**53 + 1, 2**63, 2**64 - 1, rng.randint(0, 40)]),
            "boolean": lambda: rng.random() < 0.4,
            "date": self.date,
            "dates": lambda: [self.date() for _ in range(rng.randint(1, 3))],
            "date_nanos": lambda: iso(rng.randint(18_000, 19_000) * DAY_MILLIS + rng.randint(0, DAY_MILLIS))[:-1] + f"{rng.randint(0, 999_999):06d}Z",
            "ip": self.ip,
            "ips": lambda: [self.ip() for _ in range(rng.randint(1, 3))],
            "geo_point": self.point,
            "geo_points": lambda: [self.point() for _ in range(rng.randint(1, 3))],
            "object": lambda: {"keyword": rng.choice(WORDS[:5]), "long": rng.randint(0, 9)},
            "nested": lambda: [self.nested() for _ in range(rng.randint(1, 4))],
        }

    def words(self, count):
        """Common words and rare ones, as in any text."""
        return " ".join(WORDS[min(int(self.rng.paretovariate(0.6)) - 1, len(WORDS) - 1)] for _ in range(count))

    def date(self):
        """Returns a date, as text or a number, within a few years that span several daylight saving changes."""
        millis = self.rng.randint(17_500, 19_400) * DAY_MILLIS + self.rng.choice([0, 3_600_000, 5_400_000, self.rng.randint(0, DAY_MILLIS)])
        return millis if self.rng.random() < 0.2 else iso(millis)

    def ip(self):
        return self.rng.choice([f"10.0.{self.rng.randint(0, 3)}.{self.rng.randint(0, 12)}", f"2001:db8::{self.rng.randint(1, 12):x}", f"192.168.1.{self.rng.randint(0, 255)}"])

    def point(self):
        return {"lat": round(self.rng.uniform(44, 56), 4), "lon": round(self.rng.uniform(4, 22), 4)}

    def nested(self):
        value = {"keyword": self.rng.choice(WORDS[:12]), "long": self.rng.randint(0, 50), "double": round(self.rng.uniform(0, 9), 1)}
        if self.rng.random() < 0.7:
            value.update(date=self.date(), text=self.words(4))
        if self.rng.random() < 0.4:
            value["inner"] = [{"keyword": self.rng.choice(WORDS[:6]), "long": self.rng.randint(0, 9)} for _ in range(self.rng.randint(1, 2))]
        return value

    def make(self, properties):
        self.number += 1
        made = {"number": self.number}
        for name, maker in self.makers.items():
            # Two fields are never missing. OpenSearch sometimes fails to sort by `date_nanos` if a value is missing, and a diversified
            # sampler puts documents without a value into the group of an arbitrary value.
            if name in properties and (self.rng.random() < 0.82 or name in ("date_nanos", "keyword")):
                made[name] = maker()
        return made


def iso(millis):
    return (datetime.datetime(1970, 1, 1) + datetime.timedelta(milliseconds=millis)).isoformat(timespec="milliseconds") + "Z"


def batches(rng, documents, properties, sizes, has_deletions):
    """Generates the bulk requests of one index, each followed by a refresh. Later ones may replace, update and delete earlier documents."""
    ids = []
    for size in sizes:
        lines = []
        for _ in range(size):
            earlier = rng.random() if ids and has_deletions else 1
            if earlier < 0.05:
                lines.append({"delete": {"_id": ids.pop(rng.randrange(len(ids)))}})
                continue
            if earlier < 0.10:
                lines += [{"update": {"_id": rng.choice(ids)}}, {"doc": documents.make({"keyword", "long", "text"})}]
                continue
            document = documents.make(properties)
            identifier = rng.choice(ids) if earlier < 0.15 else f"{document['number']}"
            if identifier not in ids:
                ids.append(identifier)
            lines += [{"index": {"_id": identifier}}, document]
        yield "".join(json.dumps(line) + "\n" for line in lines)


def load(servers, rng, has_deletions):
    """Creates the indices on all servers and returns the documents, from which requests take their values."""
    documents = Documents(rng)
    known = []
    remove(servers)
    for name, shards, properties, sizes in INDICES:
        settings = {"number_of_shards": shards, "number_of_replicas": 0, "refresh_interval": "-1"}
        send(servers, "PUT", f"/{name}", {"settings": settings, "mappings": {"properties": properties}})
        for server in servers:
            # OpenSearch may search several segments at once, on machines of many cores, and then drops buckets of each.
            server.call("PUT", f"/{name}/_settings", {"index.search.concurrent_segment_search.mode": "none"}, fine=(200, 400))
        for batch in batches(rng, documents, properties, sizes, has_deletions):
            known += [line for line in map(json.loads, batch.splitlines()) if "number" in line]
            for server in servers:
                status, text = server.raw("POST", f"/{name}/_bulk", batch.encode(), "application/x-ndjson")
                items = json.loads(text)
                if status != 200 or items["errors"]:
                    failed = next((item for item in items.get("items", []) if "error" in next(iter(item.values()))), items)
                    raise Failure(f"{server.url}: a document was refused: {json.dumps(failed)[:600]}")
            send(servers, "POST", f"/{name}/_refresh")
    add = [{"add": {"index": MANY, "alias": ALIAS}}, {"add": {"index": PREFIX + "o*", "alias": FILTERED, "filter": {"term": {"boolean": True}}}}]
    send(servers, "POST", "/_aliases", {"actions": add})
    return known


def remove(servers):
    """Deletes the indices one by one, because wildcards may be forbidden."""
    for name, *_ in INDICES:
        for server in servers:
            server.call("DELETE", f"/{name}", fine=(200, 404))


def send(servers, method, path, body=None):
    for server in servers:
        server.call(method, path, body)

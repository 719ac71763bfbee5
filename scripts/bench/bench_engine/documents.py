"""The documents: logs with a random trace id and address, long texts, and vectors. Equal arguments give equal bulks."""

import json
import random
import socket
from collections.abc import Iterator, Sequence

BULK_LOGS = 2_000
BULK_TEXTS = 200
BULK_VECTORS = 100
DIMENSION = 768
# Of the log documents, so many bulks differ in all fields. Later ones repeat them with new times, ids and addresses.
TEMPLATES = 100
FIRST_MILLIS = 1_700_000_000_000
MESSAGE_CHARACTERS = 250
TEXT_PARAGRAPHS = 20

KEYWORD = {"type": "keyword"}
FIELDS: dict[str, dict[str, object]] = {
    "logs": {
        "@timestamp": {"type": "date"},
        "client_ip": {"type": "ip"},
        "message": {"type": "text"},
        "status": {"type": "short"},
        "bytes": {"type": "long"},
        "duration_ms": {"type": "float"},
        **dict.fromkeys(["trace_id", "level", "service", "host", "method", "path", "user_agent"], KEYWORD),
    },
    "texts": {"title": {"type": "text"}, "body": {"type": "text", "analyzer": "english"}},
    "vectors": {"vector": {"type": "knn_vector", "dimension": DIMENSION}},
}


def definition(shape: str) -> dict[str, object]:
    settings = {"number_of_shards": 1, "number_of_replicas": 0, **({"index.knn": True} if shape == "vectors" else {})}
    return {"settings": settings, "mappings": {"properties": FIELDS[shape]}}


class Logs:
    """Documents of about 600 bytes. A bulk is filled into a template, so that the client takes little of the processors."""

    def __init__(self, paragraphs: Sequence[str]) -> None:
        chance = random.Random(1)
        self.templates = ["".join(self.template(chance, paragraphs) for _ in range(BULK_LOGS)) for _ in range(TEMPLATES)]

    @staticmethod
    def template(chance: random.Random, paragraphs: Sequence[str]) -> str:
        rest = {
            "level": chance.choices(["info", "warn", "error", "debug"], [80, 10, 3, 7])[0],
            "service": f"service-{chance.randrange(40)}",
            "host": f"host-{chance.randrange(500)}.eu-west.example.com",
            "method": chance.choice(["GET", "GET", "GET", "POST", "PUT"]),
            "path": f"/api/v1/items/{int(chance.paretovariate(0.5)) % 20_000}",
            "user_agent": f"Mozilla/5.0 (X11; Linux x86_64) AppleWebKit/537.36 Chrome/{chance.randrange(90, 130)}.0 Safari/537.36",
            "status": chance.choice([200, 200, 200, 301, 404, 500]),
            "bytes": chance.randrange(100_000),
            "duration_ms": round(chance.expovariate(0.02), 2),
            "message": " ".join(chance.choices(paragraphs, k=4))[:MESSAGE_CHARACTERS].rpartition(" ")[0],
        }
        fields = json.dumps(rest, separators=(",", ":"))[1:].replace("%", "%%")
        return '{"index":{%s}}\n{"@timestamp":%d,"trace_id":"%s","client_ip":"%s",' + fields + "\n"

    def bulk(self, number: int, count: int = BULK_LOGS, *, with_ids: bool = False) -> bytes:
        chance = random.Random(number)
        values: list[object] = []
        for place in range(count):
            action = f'"_id":"{chance.getrandbits(128):032x}"' if with_ids else ""
            millis = FIRST_MILLIS + (number * BULK_LOGS + place) * 10
            values += action, millis, f"{chance.getrandbits(128):032x}", socket.inet_ntoa(chance.randbytes(4))
        template = self.templates[number % TEMPLATES]
        if count < BULK_LOGS:
            template = "\n".join([*template.split("\n", 2 * count)[:-1], ""])
        return (template % tuple(values)).encode()

    def bulks(self, documents: int, *, with_ids: bool = False) -> Iterator[bytes]:
        return (self.bulk(number, with_ids=with_ids) for number in range(documents // BULK_LOGS))


def as_bulk(sources: Iterator[dict[str, object]]) -> bytes:
    return "".join(f'{{"index":{{}}}}\n{json.dumps(source)}\n' for source in sources).encode()


def texts(paragraphs: Sequence[str], documents: int) -> Iterator[bytes]:
    chance = random.Random(1)
    for _ in range(documents // BULK_TEXTS):
        bodies = (" ".join(chance.choices(paragraphs, k=TEXT_PARAGRAPHS)) for _ in range(BULK_TEXTS))
        yield as_bulk({"title": body[:60], "body": body} for body in bodies)


def vectors(documents: int) -> Iterator[bytes]:
    """Each lies between two of a hundred topics."""
    chance = random.Random(1)
    topics = [[chance.gauss() for _ in range(DIMENSION)] for _ in range(100)]

    def vector() -> list[float]:
        share = chance.random()
        return [round(share * a + (1 - share) * b + chance.random() / 2, 5) for a, b in zip(*chance.sample(topics, 2), strict=True)]

    for _ in range(documents // BULK_VECTORS):
        yield as_bulk({"vector": vector()} for _ in range(BULK_VECTORS))

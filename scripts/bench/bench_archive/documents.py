"""Log documents with the shape of OpenSearch's workload big5, and the bulk requests that carry them."""

import itertools
import json
import pathlib
import random
import time
from collections.abc import Iterable, Iterator

from lib import Failure
from lib.clusters import Cluster

INDEX = "logs"
BULK_DOCUMENTS = 2000
FIRST_SECOND = 1_700_000_000
PROCESSES = ("kernel", "systemd", "cron", "sshd", "journal", "dhclient")
REGIONS = [f"{area}-{side}-{number}" for area in ("ap", "eu", "sa", "us") for side in ("east", "south", "west") for number in (1, 2)]
# As many as the documents that one agent ships in one file.
DOCUMENTS_OF_AGENT = 500
MAPPINGS = {
    "dynamic_templates": [{"words": {"match_mapping_type": "string", "mapping": {"type": "keyword"}}}],
    "properties": {"@timestamp": {"type": "date"}, "message": {"type": "text"}},
}


def instant(millis: int) -> str:
    return f"{time.strftime('%Y-%m-%dT%H:%M:%S', time.gmtime(FIRST_SECOND + millis // 1000))}.{millis % 1000:03}Z"


def generated() -> Iterator[str]:
    chance = random.Random(0)
    syllables = [consonant + vowel for consonant in "bdfghklmnprstvwz" for vowel in "aeiou"]
    words = ["".join(chance.choices(syllables, k=chance.randint(2, 3))) for _ in range(320)]
    names = [first + second for first in words[:160] for second in words[160:]]
    for number in itertools.count():
        if number % DOCUMENTS_OF_AGENT == 0:
            agent = f"{chance.getrandbits(128):032x}"
        ingested, process, (stream, event, shipper, last) = instant(number * 3), chance.choice(PROCESSES), chance.choices(names, k=4)
        address, text = "-".join(map(str, chance.randbytes(4))), " ".join(chance.choices(words, k=6))
        source = {
            "@timestamp": instant((number // 2 + chance.randrange(600)) * 1000),
            "message": f"{ingested} Nov 14 {ingested[11:19]} ip-{address} {process}: {text} {last}",
            "process": {"name": process},
            "aws.cloudwatch": {"log_group": "/var/log/messages", "log_stream": stream, "ingestion_time": ingested},
            "log.file.path": f"/var/log/messages/{stream}",
            "cloud": {"region": chance.choice(REGIONS)},
            "host": {"name": f"host-{chance.randrange(5000)}"},
            "metrics": {"size": chance.randrange(3000), "tmin": chance.randrange(1000)},
            "event": {"id": f"{event}{chance.randrange(50)}", "dataset": "generic", "ingested": ingested},
            "agent": {"id": agent, "ephemeral_id": agent, "name": shipper, "type": "filebeat", "version": "8.8.0"},
            "input": {"type": "aws-cloudwatch"},
            "meta": {"file": f"{ingested[:10]}/{FIRST_SECOND + number // 5000}-gotext.ndjson.gz"},
            "tags": ["preserve_original_event"],
        }
        yield json.dumps(source, separators=(",", ":"))


def sources(folder: pathlib.Path | None) -> Iterator[str]:
    """Returns generated documents, or those of the bulk files in a folder."""
    if not folder:
        return generated()
    return (line for path in sorted(folder.glob("*.ndjson")) for line in path.read_text().splitlines()[1::2])


def bulks(documents: Iterable[str]) -> Iterator[bytes]:
    rest = iter(documents)
    while batch := list(itertools.islice(rest, BULK_DOCUMENTS)):
        yield "".join(f'{{"index":{{}}}}\n{source}\n' for source in batch).encode()


def create(cluster: Cluster, shards: int, replicas: int) -> None:
    settings = {"number_of_shards": shards, "number_of_replicas": replicas, "codec": "best_compression"}
    cluster.call("PUT", f"/{INDEX}", {"settings": settings, "mappings": MAPPINGS})
    cluster.settle()


def send(cluster: Cluster, bulk: bytes) -> None:
    if (answer := cluster.call("POST", f"/{INDEX}/_bulk?filter_path=errors,items.*.error", bulk))["errors"]:
        raise Failure(f"a bulk request has failed: {str(answer)[:500]}")

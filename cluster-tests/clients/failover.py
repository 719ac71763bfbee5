"""An application on opensearch-py that has both regions' addresses and no retries of its own. See scripts/check/clients-failover.sh.

    failover.py write RECORD URL URL     writes and searches until it is ended, and appends each acknowledged id to RECORD
    failover.py verify RECORD URL URL    finds every id of RECORD by a scroll and by a point in time

It signs in as $APP_USER with $APP_PASSWORD, and trusts $APP_CA. Its data is in shop-$APP_CLIENT. That variable also chooses
`requests` or `async` instead of urllib3. The options are those of docs/guide/clients.md.
"""

import asyncio
import itertools
import os
import sys
import time
from pathlib import Path
from typing import TextIO

from opensearchpy import (
    AsyncOpenSearch,
    OpenSearch,
    RequestError,
    RequestsHttpConnection,
    helpers,
)

MODE, RECORD, URLS = sys.argv[1], Path(sys.argv[2]), sys.argv[3:]
CLIENT = os.environ["APP_CLIENT"]
ALIAS = f"shop-{CLIENT}"
OPTIONS = {
    "ca_certs": os.environ["APP_CA"],
    "http_auth": (os.environ["APP_USER"], os.environ["APP_PASSWORD"]),
    "timeout": 10,
    "retry_on_timeout": True,
    "timeout_cutoff": 0,
}
ROUNDS_PER_START = 5
STARTS_PER_INDEX = 8


def connect() -> OpenSearch:
    if CLIENT == "requests":
        return OpenSearch(URLS, connection_class=RequestsHttpConnection, **OPTIONS)
    return OpenSearch(URLS, **OPTIONS)


def start_up(client: OpenSearch, index: str) -> None:
    client.ingest.put_pipeline(id=ALIAS, body={"processors": [{"set": {"field": "seen", "value": True}}]})
    settings = {"number_of_replicas": 0, "default_pipeline": ALIAS}
    client.indices.put_index_template(name=ALIAS, body={"index_patterns": [f"{ALIAS}-*"], "template": {"settings": settings}})
    try:
        client.indices.create(index=index)
    except RequestError as error:
        if error.error != "resource_already_exists_exception":
            raise
    client.indices.put_mapping(index=index, body={"properties": {"id": {"type": "keyword"}}})
    client.indices.put_alias(index=index, name=ALIAS)


def write() -> None:
    with RECORD.open("a", buffering=1) as record:
        if CLIENT == "async":
            asyncio.run(write_async(record))
            return
        for start in itertools.count():
            # A client avoids an address for a minute after a failure. A new one tries both.
            client, index = connect(), f"{ALIAS}-{start // STARTS_PER_INDEX}"
            start_up(client, index)
            for turn in range(ROUNDS_PER_START):
                first, *others = (f"{start}-{turn}-{number}" for number in range(5))
                client.index(index=index, id=first, body={"id": first})
                print(first, file=record)
                helpers.bulk(client, ({"_index": index, "_id": one, "id": one} for one in others))
                print("\n".join(others), file=record)
                shards = client.search(index=ALIAS, body={"query": {"term": {"seen": True}}})["_shards"]
                assert shards["failed"] == 0, shards
                time.sleep(0.1)
            client.close()


async def write_async(record: TextIO) -> None:
    """Keeps one client throughout, which therefore remembers the failures of both addresses."""
    async with AsyncOpenSearch(URLS, **OPTIONS) as client:
        for number in itertools.count():
            await client.index(index=ALIAS, id=str(number), body={"id": str(number)})
            print(number, file=record)
            await asyncio.sleep(0.1)


def verify() -> None:
    # The last line may be half written.
    recorded, client = set(RECORD.read_text().split("\n")[:-1]), connect()
    client.indices.refresh(index=ALIAS)
    scrolled = {hit["_id"] for hit in helpers.scan(client, index=ALIAS, size=40)}
    assert recorded <= scrolled, f"a scroll lacks {sorted(recorded - scrolled)}"

    pit = client.create_pit(index=ALIAS, params={"keep_alive": "1m"})["pit_id"]
    body: dict[str, object] = {"pit": {"id": pit}, "size": 40, "sort": ["id"]}
    paged: set[str] = set()
    while hits := client.search(body=body)["hits"]["hits"]:
        paged.update(hit["_id"] for hit in hits)
        body["search_after"] = hits[-1]["sort"]
    assert client.delete_pit(body={"pit_id": [pit]})["pits"][0]["successful"]
    assert recorded <= paged, f"a point in time lacks {sorted(recorded - paged)}"


{"write": write, "verify": verify}[MODE]()

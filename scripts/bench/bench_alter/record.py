"""The client's own record of the index: one number for each document, from which its source follows."""

import array
import contextlib

from lib import Failure
from lib.client import Connection

INDEX = "orders"
DELETED = -1
BATCH_DOCUMENTS = 10_000


def text_of(number: int) -> str:
    """Only an analyzer that stems finds it by "shoe"."""
    return f"running shoes of size {number % 50} for customer c{number % 9973}"


def index_lines(number: int, revision: int) -> str:
    return f'{{"index":{{"_id":"{number}"}}}}\n{{"text":"{text_of(number)}","revision":{revision}}}\n'


def send_bulk(server: Connection, lines: list[str]) -> None:
    response = server.call("POST", f"/{INDEX}/_bulk?filter_path=errors,items.*.error", "".join(lines).encode())
    if response["errors"]:
        raise Failure(f"a write has failed: {response['items'][0]}")


class Record:
    """It has room for a tenth more documents than are loaded, so that writers also create some."""

    def __init__(self, documents: int) -> None:
        self.loaded = documents
        self.revisions = array.array("q", [0]) * documents + array.array("q", [DELETED]) * (documents // 10)

    def load(self, url: str) -> None:
        with contextlib.closing(Connection(url)) as server:
            for first in range(0, self.loaded, BATCH_DOCUMENTS):
                send_bulk(server, [index_lines(number, 0) for number in range(first, min(first + BATCH_DOCUMENTS, self.loaded))])
            server.call("POST", f"/{INDEX}/_refresh")

    def compare(self, url: str) -> int:
        """Requires that the cluster's own copy finds exactly the recorded documents by a stem. Returns their number."""
        unseen = self.revisions[:]
        expected = len(unseen) - unseen.count(DELETED)
        options = "scroll=5m&filter_path=_scroll_id,hits.hits._id,hits.hits._source"
        with contextlib.closing(Connection(url)) as server:
            server.call("POST", f"/{INDEX}/_refresh")
            if (count := server.call("GET", f"/{INDEX}/_count?preference=_local")["count"]) != expected:
                raise Failure(f"{url} has {count:,} documents, and the record {expected:,}")
            search = {"size": BATCH_DOCUMENTS, "sort": "_doc", "query": {"match": {"text": "shoe"}}}
            page = server.call("POST", f"/{INDEX}/_search?preference=_local&{options}", search)
            while hits := page.get("hits", {}).get("hits"):
                for hit in hits:
                    number = int(hit["_id"])
                    if hit["_source"] != {"text": text_of(number), "revision": unseen[number]}:
                        raise Failure(f"{url} has {hit}, and the record the revision {unseen[number]}")
                    unseen[number] = DELETED
                page = server.call("POST", f"/_search/scroll?{options}", {"scroll_id": page["_scroll_id"]})
        if missing := len(unseen) - unseen.count(DELETED):
            raise Failure(f"{url} does not find {missing:,} documents with the new analyzer")
        return expected

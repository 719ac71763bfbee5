"""An application on opensearch-py that keeps its own record of acknowledged writes."""

import itertools
import logging
import math
import time
from typing import NamedTuple

from lib.clusters import ADMIN
from opensearchpy import NotFoundError, OpenSearch, TransportError

from .sites import Node, Sites

# An odd number, so that a client that alternates between two addresses reaches each index through both.
INDICES = [f"orders-{number}" for number in range(5)]
log = logging.getLogger(__name__)


class Write(NamedTuple):
    index_name: str
    id: str
    acknowledged_at: float


def connect(sites: Sites) -> OpenSearch:
    """Uses the options of docs/guide/clients.md."""
    urls = [node.url for nodes in zip(sites.east_nodes, sites.west_nodes, strict=True) for node in nodes]
    return OpenSearch(urls, ca_certs=str(sites.ca_file), http_auth=ADMIN, timeout=10, retry_on_timeout=True, timeout_cutoff=0)


class Application:
    """One thread writes and another reads. Each has its own client, so that a failed write does not steer reads away from a stale region."""

    def __init__(self, sites: Sites) -> None:
        self.writer = connect(sites)
        self.reader = connect(sites)
        self.writes: list[Write] = []
        self.reads = 0
        self.stale_reads = 0

    def write(self) -> None:
        """Writes to the indices in turn. The next call repeats a failed write, so one unwritable index counts as a pause."""
        number = len(self.writes)
        index = INDICES[number % len(INDICES)]
        try:
            self.writer.index(index=index, id=str(number), body={"number": number})
        except TransportError as error:
            log.warning("write %s failed: %s", number, error)
            return
        self.writes.append(Write(index, str(number), time.monotonic()))

    def read(self) -> None:
        """Gets the latest acknowledged write by its id, which needs no refresh."""
        if not self.writes:
            return
        latest = self.writes[-1]
        try:
            self.reader.get(index=latest.index_name, id=latest.id)
        except NotFoundError:
            log.warning("read %s was stale", latest.id)
            self.stale_reads += 1
        except TransportError as error:
            log.warning("read %s failed: %s", latest.id, error)
            return
        self.reads += 1

    def wrote_every_index_since(self, start: float) -> bool:
        return sum(write.acknowledged_at > start for write in self.writes) >= len(INDICES)

    def pauses(self, start: float, end: float) -> list[float]:
        """Returns the seconds between consecutive acknowledgements, including a pause that has not ended."""
        times = [start, *(write.acknowledged_at for write in self.writes if start < write.acknowledged_at < end), end]
        return [later - earlier for earlier, later in itertools.pairwise(times)]

    def missing_at(self, site: Node, acknowledged_before: float = math.inf) -> set[str]:
        """Returns the ids of the acknowledged writes that a site cannot return, also because their shard is red."""
        writes = [write for write in self.writes if write.acknowledged_at < acknowledged_before]
        wanted = [{"_index": write.index_name, "_id": write.id} for write in writes]
        documents = site.call("POST", "/_mget?preference=_local", {"docs": wanted}, timeout=90)["docs"]
        return {write.id for write in writes} - {document["_id"] for document in documents if document.get("found")}

"""The states that a cluster has had, and when. One client sends one request at a time, so they have one order."""

import dataclasses
import math

from lib import Failure
from lib.clusters import Cluster

from .facts import (
    Documents,
    Metadata,
    differences,
    indices,
    names,
    password,
    read_documents,
    read_metadata,
    shown,
)

# The archive cuts its times to whole milliseconds.
ROUNDING_MILLIS = 2


@dataclasses.dataclass
class State:
    """It began no earlier than `since`, when its request was sent. It was over by `until`, when the next change was answered."""

    metadata: Metadata
    documents: Documents
    cause: str = ""
    since: float = 0
    until: float = math.inf
    # Set while a request changes many documents in no known order. Each is then as in `documents`, or as here.
    towards: Documents | None = None

    def admits(self, found: "State") -> bool:
        if self.metadata != found.metadata:
            return False
        if self.towards is None:
            return self.documents == found.documents
        keys = self.documents.keys() | found.documents.keys()
        return all(found.documents.get(key) in (self.documents.get(key), self.towards.get(key)) for key in keys)

    def differences(self, expected: "State") -> list[str]:
        return differences(self.metadata, expected.metadata) + differences(self.documents, expected.documents)


def read_restored(cluster: Cluster) -> State:
    """Returns all that a cluster has. For that it opens the closed indices, and signs in as one of the users."""
    cluster.settle()
    metadata = read_metadata(cluster)
    for index in indices(metadata, "close"):
        cluster.call("POST", f"/{index}/_open")
    cluster.settle()
    for name in names(metadata, "user")[:1]:
        admin, cluster.user = cluster.user, (name, password(int(metadata["user", name]["n"])))
        cluster.call("GET", "/_plugins/_security/authinfo")
        cluster.user = admin
    return State(metadata, read_documents(cluster, indices(metadata)))


class Record:
    def __init__(self, first: State) -> None:
        self.states = [first]

    @property
    def last(self) -> State:
        return self.states[-1]

    def add(self, metadata: Metadata, documents: Documents, cause: str, sent: float, answered: float) -> None:
        if (metadata, documents) != (self.last.metadata, self.last.documents):
            self.last.until = answered
            self.states.append(State(metadata, documents, cause, sent))

    def add_gradual(self, documents: Documents, cause: str, sent: float, answered: float) -> None:
        self.last.until = answered
        self.states.append(State(self.last.metadata, self.last.documents, f"a part of {cause}", sent, towards=documents))
        self.add(self.last.metadata, documents, cause, sent, answered)

    def require_present(self, cluster: Cluster) -> None:
        """Fails unless a running cluster is in the last state. Otherwise the archive would get the blame for another fault."""
        cluster.settle()
        opened = indices(self.last.metadata, "open")
        documents = {key: value for key, value in self.last.documents.items() if key[0] in opened}
        if lines := State(read_metadata(cluster), read_documents(cluster, opened)).differences(State(self.last.metadata, documents)):
            raise Failure(f"{cluster.name} itself differs from the record:{shown(lines)}")

    def require_last(self, found: State, what: str) -> None:
        if lines := found.differences(self.last):
            raise Failure(f"{what} does not give the last state:{shown(lines)}")

    def require_about(self, found: State, at: float, earliest: float) -> None:
        """Fails unless the cluster had this state at some time from `earliest` to `at`. A later state is always wrong."""

        def is_near(state: State) -> bool:
            return state.since <= at + ROUNDING_MILLIS and state.until >= earliest

        equal = [state for state in self.states if state.admits(found)]
        if any(map(is_near, equal)):
            return
        if equal:
            state = min(equal, key=lambda state: abs(state.since - at))
            when = f"from {state.since - at:+.0f} ms to {state.until - at:+.0f} ms"
            raise Failure(f"it gives the state after [{state.cause}], which the cluster had {when}")
        state = min(filter(is_near, self.states), key=lambda state: len(found.differences(state)))
        raise Failure(f"it gives a state that the cluster never had. Beside that after [{state.cause}]:{shown(found.differences(state))}")

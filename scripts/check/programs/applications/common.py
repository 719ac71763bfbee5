"""What the applications share: their addresses, four documents, and embeddings that need no model."""

import os
from typing import Any, NamedTuple

WRITER = os.environ["APP_WRITER"]
READER = os.environ["APP_READER"]
INDEX = os.environ["APP_INDEX"]
CONNECTION: dict[str, Any] = {
    "http_auth": (os.environ["APP_USER"], os.environ["APP_PASSWORD"]),
    "ca_certs": os.environ["APP_CA"],
    "use_ssl": True,
    "verify_certs": True,
    "timeout": 60,
}
WORDS = ("red", "green", "apple", "pear", "bicycle")


class Text(NamedTuple):
    id: str
    text: str
    year: int


# By distance from QUESTION. Only the last has the word RARE.
TEXTS = [Text("a", "red apple", 2020), Text("b", "red pear", 2021), Text("c", "green pear", 2022), Text("d", "green bicycle bicycle", 2023)]
QUESTION = "red red apple apple pear"
RARE = "bicycle"


def embed(text: str) -> list[float]:
    """Counts the words. The last dimension keeps even unrelated texts at different angles."""
    return [*(float(text.split().count(word)) for word in WORDS), 1.0]


DIMENSIONS = len(embed(""))


def expect(what: str, found: object, wanted: object) -> None:
    if found != wanted:
        raise AssertionError(f"{what}: {found!r} instead of {wanted!r}")

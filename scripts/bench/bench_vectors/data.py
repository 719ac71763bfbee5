"""The vectors: generated or read, their exact neighbours, and their JSON. All have length 1, so every space ranks them alike."""

import pathlib
from collections.abc import Iterable, Sequence
from typing import TypeAlias

import numpy
import orjson
from lib import Failure

Floats: TypeAlias = "numpy.typing.NDArray[numpy.float32]"

K = 10
TOPICS = 200
SPREAD = 1.5
ROWS_AT_ONCE = 10_000
# Python prints smaller numbers with an exponent.
POSITIONAL_MIN = 1e-4


def normalized(vectors: Floats) -> Floats:
    return vectors / numpy.linalg.norm(vectors, axis=1, keepdims=True)


def generate(count: int, dimension: int) -> Floats:
    """Imitates text embeddings: overlapping topics around a common mean, with a variance that falls from one principal axis to the next."""
    chance = numpy.random.default_rng(1)
    rotation, _ = numpy.linalg.qr(chance.standard_normal((dimension, dimension)))
    axes = (rotation * (numpy.arange(dimension)[:, None] + 10.0) ** -0.7).astype("f")
    topics = chance.standard_normal((TOPICS, dimension), "f") + 0.5
    vectors = numpy.empty((count, dimension), "f")
    for start in range(0, count, ROWS_AT_ONCE):
        rows = vectors[start : start + ROWS_AT_ONCE]
        rows[:] = normalized((topics[chance.integers(TOPICS, size=len(rows))] + SPREAD * chance.standard_normal(rows.shape, "f")) @ axes)
    return vectors


def read(path: pathlib.Path, count: int) -> Floats:
    try:
        vectors = numpy.load(path, mmap_mode="r")
    except ValueError as problem:
        raise Failure(f"{path} is no .npy file: {problem}") from problem
    if vectors.ndim != 2 or len(vectors) < count:
        raise Failure(f"{path} has the shape {vectors.shape}, but documents and queries need {count:,} rows")
    return normalized(vectors[numpy.random.default_rng(1).permutation(len(vectors))[:count]].astype("f"))


def exact_neighbours(vectors: Floats, queries: Floats) -> list[set[int]]:
    return [set(row.argpartition(-K)[-K:].tolist()) for part in numpy.array_split(queries, 4) for row in part @ vectors.T]


def recall(found: Iterable[Iterable[int]], exact: Sequence[set[int]]) -> float:
    return sum(len(right.intersection(ids)) for ids, right in zip(found, exact, strict=True)) / (K * len(exact))


def to_json(vector: Floats) -> bytes:
    """Returns the text of `json.dumps(vector.tolist())`, many times faster. orjson spells exponents differently, so `repr` prints those."""
    doubles = vector.astype("d")
    is_small = abs(doubles) < POSITIONAL_MIN
    small = tuple(doubles[is_small].tolist())
    doubles[is_small] = numpy.nan
    text: bytes = orjson.dumps(doubles, option=orjson.OPT_SERIALIZE_NUMPY)
    return text.replace(b",", b", ").replace(b"null", b"%r") % small

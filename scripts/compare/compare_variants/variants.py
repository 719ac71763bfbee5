"""Other ways in which programs write a request body. Each variant has one change."""
import re
from collections.abc import Iterator
from typing import Any, NamedTuple

EXTRA = "unheard_of"
# The keys of the objects below these are names that the user chose.
NAMED_BY_USER = {"aggs", "aggregations", "properties", "aliases", "analyzer", "normalizer", "tokenizer", "char_filter", "script_fields",
                 "derived", "suggest", "fields", "filters", "buckets_path", "relations", "sources", "dynamic_templates", "similarity"}
# What is below these is data, which no parser of requests reads.
DATA = {"doc", "upsert", "document", "documents", "params", "_meta", "meta", "metadata", "pattern_definitions"}


class Variant(NamedTuple):
    change: str
    # The innermost keys that lead to the change. Variants with the same place and change try the same parser.
    place: str
    body: Any


def spellings(value: Any) -> Iterator[tuple[str, Any]]:
    """Yields what a program might send instead of a value."""
    if value is not None:
        yield "null", None
    if isinstance(value, bool):
        yield "boolean as string", str(value).lower()
    elif isinstance(value, int | float):
        yield "number as string", str(value)
        if isinstance(value, int):
            yield "whole number with fraction", float(value)
    elif isinstance(value, str):
        if re.fullmatch("[a-z][a-z_]*", value):
            yield "capitals", value.upper()
    elif isinstance(value, dict):
        yield "extra key", {**value, EXTRA: "x"}
    elif isinstance(value, list) and value:
        yield "item for list", value[0]


def variants(value: Any, fields: set[str], keys: tuple[str, ...] = ()) -> Iterator[Variant]:
    """Yields the variants of a body. `fields` are the names of the documents' fields."""
    for change, other in spellings(value):
        # Programs leave out a key as null, but no item of a list.
        if other is not None or not (keys and keys[-1].endswith("[]")):
            yield Variant(change, ".".join(keys[-2:] if "*" not in keys[-2:] else keys[-3:]), other)
    if isinstance(value, list):
        for at, item in enumerate(value):
            for variant in variants(item, fields, (*keys[:-1], "".join(keys[-1:]) + "[]")):
                yield variant._replace(body=[*value[:at], variant.body, *value[at + 1:]])
    elif isinstance(value, dict) and not (keys and keys[-1] in DATA):
        is_named = bool(keys) and keys[-1].removesuffix("[]") in NAMED_BY_USER
        # A null in a `script` query fails an assertion in OpenSearch, which ends a server that runs with assertions.
        is_script_query = keys[-1:] == ("script",) and "script" in value
        # The type of a field, a filter or a repository decides which parser reads the rest.
        if keys and isinstance(value.get("type"), str):
            keys = ("", f"{keys[-1]}({value['type']})")
        for key, item in value.items():
            name = "*" if is_named or (key in fields and len(keys) > 1 and keys[-1] != "*") else str(key)
            for variant in variants(item, fields, (*keys, name)):
                if variant.body is not None or not is_script_query:
                    yield variant._replace(body={**value, key: variant.body})


def field_names(value: Any) -> set[str]:
    """Returns the fields that the mappings in a scenario file name."""
    if isinstance(value, list):
        return set().union(*map(field_names, value))
    if not isinstance(value, dict):
        return set()
    own = value.get("properties")
    return field_names(list(value.values())) | set(own if isinstance(own, dict) else ())

"""Finds the smallest request that still shows a difference, and groups differences by cause."""
import json
import re

from compare_searches_data import PROPERTIES
from compare_searches_queries import NESTED

PROBES_MAX = 250
# Once a cause has been found this often, requests that match it are attributed to it without shrinking.
SURE = 3
NAMED = re.compile(r"[a-z_]+_\d+$")
FIELDS = {*PROPERTIES, "text.raw", "object.keyword", "object.long", "missing", *NESTED, *(field for kinds in NESTED.values() for fields in kinds.values() for field in fields)}
# Field names that are also option names.
AMBIGUOUS = {"missing", "nested", "boolean", "number", "text"}
CLAUSES = ("must", "filter", "should", "must_not", "queries", "query")


def clauses_of(query):
    """The queries directly within a query."""
    for body in query.values():
        if isinstance(body, dict):
            for key in CLAUSES:
                inner = body.get(key)
                yield from (clause for clause in (inner if isinstance(inner, list) else [inner]) if isinstance(clause, dict))


def smaller(value, key=None):
    """Yields every variant of the value with one part removed, the largest parts first."""
    if isinstance(value, dict):
        if key in CLAUSES:
            yield from clauses_of(value)
        for name, inner in value.items():
            if NAMED.match(name) and isinstance(inner, dict):
                within = inner.get("aggs") or inner.get("aggregations")
                if within:
                    yield {**{other: rest for other, rest in value.items() if other != name}, **within}
        for name in value:
            yield {other: rest for other, rest in value.items() if other != name}
        for name, inner in value.items():
            yield from ({**value, name: less} for less in smaller(inner, name))
    elif isinstance(value, list):
        if len(value) > 3:
            yield value[:len(value) // 2]
            yield value[len(value) // 2:]
        for place in range(len(value)):
            yield value[:place] + value[place + 1:]
        for place, inner in enumerate(value):
            yield from (value[:place] + [less] + value[place + 1:] for less in smaller(inner, key))
    elif isinstance(value, str) and " " in value and key == "query":
        words = value.split()
        yield from (" ".join(words[:place] + words[place + 1:]) for place in range(len(words)))


def shrink(body, still_differs):
    """Drops parts as long as the difference remains."""
    probes = 0
    found = True
    while found:
        found = False
        for less in smaller(body):
            probes += 1
            if probes > PROBES_MAX:
                return body
            if still_differs(less):
                body, found = less, True
                break
    return body


def words_of(value, into=None):
    """Returns the query DSL keywords and the fields that a request uses."""
    words, fields = into = into or (set(), set())
    if isinstance(value, dict):
        for name, inner in value.items():
            if name in FIELDS and name not in AMBIGUOUS:
                fields.add(name)
            # A field with a value may be written with `value` or without.
            elif not NAMED.match(name) and name != "value":
                words.add(name)
            words_of(inner, into)
    elif isinstance(value, list):
        for inner in value:
            words_of(inner, into)
    elif isinstance(value, str) and value in FIELDS:
        fields.add(value)
    return into


class Cause:
    """Differences of one kind whose smallest requests use the same words."""

    def __init__(self, difference, target, body, words):
        self.difference, self.target, self.body, self.words = difference, target, body, words
        self.count = 0
        self.found = 0
        self.fields = set()


class Causes:
    def __init__(self):
        self.all = {}

    def add(self, difference, target, body, differences_of):
        """Counts a difference. `differences_of` returns the differences for another request body."""
        words, fields = words_of(body)
        for cause in self.all.values():
            if cause.difference.kind == difference.kind and cause.found >= SURE and cause.words <= words and (not cause.fields or cause.fields & fields):
                cause.count += 1
                return
        body = shrink(body, lambda less: any(found.kind == difference.kind for found in differences_of(less)))
        difference = next((found for found in differences_of(body) if found.kind == difference.kind), difference)
        words, fields = words_of(body)
        key = difference.kind, frozenset(words)
        cause = self.all.setdefault(key, Cause(difference, target, body, words))
        cause.count += 1
        cause.found += 1
        cause.fields |= fields
        if len(json.dumps(body)) < len(json.dumps(cause.body)):
            cause.difference, cause.target, cause.body = difference, target, body

    def by_count(self):
        return sorted(self.all.values(), key=lambda cause: -cause.count)

#!/usr/bin/env python3
"""Compares the tokens of chains of two and three filters in a node with those in OpenSearch.

    scripts/compare/compare-chains.py TANDEM_URL OPENSEARCH_URL [FILE...] [--triples N] [--lines N] [--seed N] [--only FILTER]

It sends only `_analyze`. Each filter runs alone, in every ordered pair, in seeded triples, and in the chains of a `multiplexer`. The
text is lines of the FILEs, by default of this repository's manual. Term, offsets, position, position length and type are compared.
A chain is left out if OpenSearch refuses it, or if a part of it differs already, so each line of the output is a cause of its own.
The exit status is 1 if a chain differs, and 2 if a server is gone or no chain was compared.
"""

import argparse
import itertools
import pathlib
import random
import sys
from collections.abc import Iterator
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from lib import Failure
from lib.client import PROBLEMS, Connection

Chain = tuple[str, ...]
Token = tuple[str, int, int, int, int, str]

RULES = ["index, collection", "follower, standby cluster", "node => server, host machine", "out of date, stale", "is not => isnt"]
PLAIN = ["lowercase", "asciifolding", "stop", "kstem", "porter_stem", "keyword_repeat", "unique", "remove_duplicates", "trim"]
PLAIN += ["word_delimiter", "word_delimiter_graph", "flatten_graph", "shingle", "reverse", "apostrophe", "fingerprint"]
FILTERS: dict[str, dict[str, Any]] = {
    **{name: {"type": name} for name in PLAIN},
    "length": {"type": "length", "min": 3, "max": 12},
    "limit": {"type": "limit", "max_token_count": 9},
    "folded_too": {"type": "asciifolding", "preserve_original": True},
    "joined_parts": {"type": "word_delimiter", "catenate_all": True, "preserve_original": True},
    "joined_graph": {"type": "word_delimiter_graph", "catenate_words": True, "preserve_original": True},
    "synonym": {"type": "synonym", "synonyms": RULES, "lenient": True},
    "synonym_graph": {"type": "synonym_graph", "synonyms": RULES, "lenient": True},
    "edge_ngram": {"type": "edge_ngram", "min_gram": 3, "max_gram": 4},
    "ngram": {"type": "ngram", "min_gram": 4, "max_gram": 4, "preserve_original": True},
    "common_grams": {"type": "common_grams", "common_words": ["the", "of", "a"]},
    "pattern_capture": {"type": "pattern_capture", "patterns": ["([a-z]+)", "([0-9]+)"]},
    "decompounder": {"type": "dictionary_decompounder", "word_list": ["fail", "over", "stand", "snap", "shot"]},
    "condition": {"type": "condition", "filter": ["word_delimiter_graph", "stop"], "script": {"source": "token.term.length() < 12"}},
}
# What a multiplexer can name without an index. Filters that read ahead do not work in one, as OpenSearch's manual says.
INNER = ["lowercase", "stop", "kstem", "keyword_repeat", "word_delimiter", "word_delimiter_graph", "edge_ngram"]
LINES_OF_A_TEXT = 5
TIMEOUT_SECONDS = 60


def multiplexers() -> dict[str, dict[str, Any]]:
    pairs = list(itertools.permutations(INNER, 2))
    lists = [[name] for name in INNER] + [[", ".join(pair)] for pair in pairs] + [list(pair) for pair in pairs]
    return {
        f"multiplexer({' | '.join(['original'] * keeps + chains)})": {"type": "multiplexer", "filters": chains, "preserve_original": keeps}
        for chains in lists
        for keeps in (True, False)
    }


def chains(rng: random.Random, triples: int) -> Iterator[Chain]:
    """Yields the shorter chains first."""
    yield from ((name,) for name in [*FILTERS, *multiplexers()])
    yield from itertools.product(FILTERS, repeat=2)
    names = [*FILTERS, "multiplexer(original | lowercase, word_delimiter_graph)"]
    yield from (pair for name in FILTERS for pair in [(name, names[-1]), (names[-1], name)])
    yield from (tuple(rng.sample(names, 3)) for _ in range(triples))


def tokens(server: Connection, filters: list[dict[str, Any]], text: str) -> list[Token] | None:
    """Returns None if the server refuses."""
    try:
        answer = server.call("POST", "/_analyze", {"tokenizer": "whitespace", "filter": filters, "text": text}, fine=(200, 400, 500))
    except PROBLEMS as problem:
        raise Failure(f"{server.url} failed on the filters {filters}: {problem}") from problem
    if "tokens" not in answer:
        return None
    return [
        (one["token"], one["start_offset"], one["end_offset"], one["position"], one.get("positionLength", 1), one["type"])
        for one in answer["tokens"]
    ]


def difference(servers: tuple[Connection, Connection], filters: list[dict[str, Any]], text: str) -> str | None:
    """Describes a difference, on the fewest words that still show one."""

    def both(words: list[str]) -> list[list[Token] | None] | None:
        ours, theirs = (tokens(server, filters, " ".join(words)) for server in servers)
        return None if theirs is None or ours == theirs else [ours, theirs]

    words = text.split()
    found = both(words)
    if not found:
        return None
    for part in (slice(1, None), slice(None, -1)):
        while len(words) > 1 and (shorter := both(words[part])):
            words, found = words[part], shorter
    return f"{' '.join(words)!r}\n    Tandem     {found[0]}\n    OpenSearch {found[1]}"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tandem")
    parser.add_argument("opensearch")
    parser.add_argument("files", nargs="*", type=pathlib.Path)
    parser.add_argument("--triples", type=int, default=1000)
    parser.add_argument("--lines", type=int, default=20, help="how many lines each chain analyzes")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--only", default="", help="only the chains with a filter whose name contains this")
    arguments = parser.parse_args()
    files = arguments.files or sorted((pathlib.Path(__file__).resolve().parents[2] / "docs").rglob("*.md"))
    lines = [line[:200] for file in files for line in file.read_text(encoding="utf-8").splitlines() if line.strip()]
    servers = (Connection(arguments.tandem, TIMEOUT_SECONDS), Connection(arguments.opensearch, TIMEOUT_SECONDS))
    definitions = FILTERS | multiplexers()
    differing: set[Chain] = set()
    compared = 0
    for chain in chains(random.Random(arguments.seed), arguments.triples):
        parts = (part for size in range(1, len(chain) + 1) for part in itertools.combinations(chain, size))
        if not any(arguments.only in name for name in chain) or differing.intersection(parts):
            continue
        rng, filters = random.Random(f"{arguments.seed} {chain}"), [definitions[name] for name in chain]
        if tokens(servers[1], filters, "a") is None:
            continue
        compared += 1
        texts = (" ".join(rng.choices(lines, k=LINES_OF_A_TEXT)) for _ in range(0, arguments.lines, LINES_OF_A_TEXT))
        if found := next(filter(None, (difference(servers, filters, text) for text in texts)), None):
            differing.add(chain)
            print(f"{' > '.join(chain)}: {found}", flush=True)
    if not compared:
        raise Failure("no chain was compared")
    print(f"{len(differing)} of {compared} chains differ")
    sys.exit(1 if differing else 0)


if __name__ == "__main__":
    try:
        main()
    except PROBLEMS as failure:
        print(f"the comparison is incomplete: {failure}", file=sys.stderr)
        sys.exit(2)

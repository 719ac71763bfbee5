#!/usr/bin/env python3
"""Compares the tokens of a node with those of Lucene's analysis jars.

    scripts/compare/compare-tokens.py URL JARS PATTERN=FILE... [--show N]

JARS is a folder with lucene-core, the lucene-analysis jars in question and their dependencies. PATTERN selects cases by name, such as
`kuromoji*`; FILE has one text on each line. Tokens are equal if term, offsets, position increment and type are. The share is that of the
equal tokens among those of the side that has more. It needs Java 21 or newer, as `java` or in $JAVA_HOME.
"""

import argparse
import collections
import fnmatch
import os
import pathlib
import subprocess
import sys
from typing import Any

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1]))
from lib.client import Connection

Token = tuple[str, int, int, int, str]
# The body of `_analyze`, and the same chain for LuceneTokens.java.
Case = tuple[dict[str, Any], str]


def filtered(ours: dict[str, Any], theirs: str, tokenizer: tuple[str, str] = ("standard", "standard")) -> Case:
    return {"tokenizer": tokenizer[0], "filter": [ours]}, f"tokenizer={tokenizer[1]}|filter={theirs}"


def japanese(theirs: str, **ours: str) -> Case:
    return {"tokenizer": {"type": "kuromoji_tokenizer", **ours}}, f"tokenizer=japanese,discardCompoundToken=false,{theirs}"


JAPANESE = ("kuromoji_tokenizer", "japanese,discardCompoundToken=false")
KOREAN = ("nori_tokenizer", "korean")
WORDS = ("whitespace", "whitespace")
TRANSFORMS = {"latin": "Any-Latin", "ascii": "Any-Latin; NFD; [:Nonspacing Mark:] Remove; NFC; Latin-ASCII; Lower"}
ENCODERS = {
    "metaphone": "phonetic,encoder=Metaphone",
    "soundex": "phonetic,encoder=Soundex",
    "refined_soundex": "phonetic,encoder=RefinedSoundex",
    "caverphone1": "phonetic,encoder=Caverphone1",
    "caverphone2": "phonetic,encoder=Caverphone",
    "cologne": "phonetic,encoder=ColognePhonetic",
    "nysiis": "phonetic,encoder=Nysiis",
    "double_metaphone": "doubleMetaphone",
    "daitch_mokotoff": "daitchMokotoffSoundex",
}
CASES: dict[str, Case] = {
    "icu_analyzer": ({"analyzer": "icu_analyzer"}, "char_filter=icuNormalizer2|tokenizer=icu|filter=icuFolding"),
    "icu_tokenizer": ({"tokenizer": "icu_tokenizer"}, "tokenizer=icu"),
    "icu_normalizer": filtered({"type": "icu_normalizer"}, "icuNormalizer2", WORDS),
    "icu_folding": filtered({"type": "icu_folding"}, "icuFolding", WORDS),
    **{
        f"icu_transform:{name}": filtered({"type": "icu_transform", "id": id_}, f"icuTransform,id={id_}", ("icu_tokenizer", "icu"))
        for name, id_ in TRANSFORMS.items()
    },
    **{
        f"phonetic:{name}": filtered({"type": "phonetic", "encoder": name, "replace": False}, f"{theirs},inject=true")
        for name, theirs in ENCODERS.items()
    },
    "phonetic:beider_morse": filtered({"type": "phonetic", "encoder": "beider_morse"}, "beiderMorse"),
    "kuromoji": ({"analyzer": "kuromoji"}, "ja.JapaneseAnalyzer"),
    **{f"kuromoji_tokenizer:{mode}": japanese(f"mode={mode}", mode=mode) for mode in ("normal", "search", "extended")},
    "kuromoji_tokenizer:nbest": japanese("nBestCost=2000", nbest_cost="2000"),
    "kuromoji_readingform": filtered({"type": "kuromoji_readingform", "use_romaji": True}, "japaneseReadingForm,useRomaji=true", JAPANESE),
    "kuromoji_number": filtered({"type": "kuromoji_number"}, "japaneseNumber", JAPANESE),
    "kuromoji_completion": filtered({"type": "kuromoji_completion"}, "japaneseCompletion", JAPANESE),
    "nori": ({"analyzer": "nori"}, "ko.KoreanAnalyzer"),
    **{
        f"nori_tokenizer:{mode}": (
            {"tokenizer": {"type": "nori_tokenizer", "decompound_mode": mode}},
            f"tokenizer=korean,decompoundMode={mode}",
        )
        for mode in ("none", "discard", "mixed")
    },
    "nori_number": filtered({"type": "nori_number"}, "koreanNumber", KOREAN),
    "smartcn": ({"analyzer": "smartcn"}, "cn.smart.SmartChineseAnalyzer"),
}


def lucene_tokens(jars: str, work: list[tuple[str, str]]) -> list[list[Token]]:
    """Returns the tokens of each pair of a chain and a text."""
    java = os.path.join(os.environ["JAVA_HOME"], "bin", "java") if "JAVA_HOME" in os.environ else "java"
    command = [java, "-cp", os.path.join(jars, "*"), str(pathlib.Path(__file__).with_name("LuceneTokens.java"))]
    lines = "".join(f"{chain}\t{text}\n" for chain, text in work)
    printed = subprocess.run(command, input=lines.encode(), stdout=subprocess.PIPE, check=True).stdout.decode()
    rows = [[token.split("\1") for token in line.split("\2")[:-1]] for line in printed.split("\n")[:-1]]
    return [[(term, int(start), int(end), int(increment), kind) for term, start, end, increment, kind in row] for row in rows]


def node_tokens(node: Connection, body: dict[str, Any], text: str) -> list[Token]:
    answer = node.call("POST", "/_analyze", {**body, "text": text}, fine=(200, 400))
    if "tokens" not in answer:
        raise SystemExit(f"the node refused {body}: {answer}")
    tokens, position = [], -1
    for token in answer["tokens"]:
        tokens.append((token["token"], token["start_offset"], token["end_offset"], token["position"] - position, token["type"]))
        position = token["position"]
    return tokens


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("url")
    parser.add_argument("jars")
    parser.add_argument("comparisons", nargs="+", metavar="PATTERN=FILE")
    parser.add_argument("--show", type=int, default=0, help="how many differences to print for each comparison")
    arguments = parser.parse_args()
    plan = []
    for pattern, file in (comparison.split("=", 1) for comparison in arguments.comparisons):
        texts = [line for line in pathlib.Path(file).read_text(encoding="utf-8").splitlines() if line]
        plan += [(name, file, texts) for name in fnmatch.filter(CASES, pattern)]
    expected = iter(lucene_tokens(arguments.jars, [(CASES[name][1], text) for name, _, texts in plan for text in texts]))
    node = Connection(arguments.url)
    for name, file, texts in plan:
        equal, total, differences = 0, 0, []
        for text in texts:
            theirs, ours = collections.Counter(next(expected)), collections.Counter(node_tokens(node, CASES[name][0], text))
            equal += (theirs & ours).total()
            total += max(theirs.total(), ours.total())
            if theirs != ours:
                differences.append(f"    Lucene {list(theirs - ours)[:4]}\n    node   {list(ours - theirs)[:4]}")
        print(
            f"{name:30} {file:24} {total:8} tokens {100 * equal / max(total, 1):7.2f} %",
            *differences[: arguments.show],
            sep="\n",
            flush=True,
        )


if __name__ == "__main__":
    main()

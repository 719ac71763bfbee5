"""Real English text for benchmarks: the paragraphs of a file, by default of the dictionary in Debian's package dict-gcide."""

import argparse
import gzip
import pathlib
import re

from lib import Failure

GCIDE = pathlib.Path("/usr/share/dictd/gcide.dict.dz")
# The dictionary's etymologies, sources, pronunciations and cross-reference marks.
MARKUP = re.compile(r"\[[^\[\]]*\]|\\[^\\\n]*\\|[{}]")
WORDS_MIN = 8
PARAGRAPHS_MIN = 1000


def add_text_option(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--text", type=pathlib.Path, default=GCIDE, help="English paragraphs, plain or gzipped (%(default)s)")


def read_paragraphs(path: pathlib.Path) -> list[str]:
    if not path.is_file():
        raise Failure(f"there is no file {path}: install the package dict-gcide, or name another text with --text")
    data = path.read_bytes()
    if path.suffix in (".gz", ".dz"):
        data = gzip.decompress(data)
    # Brackets nest once.
    text = MARKUP.sub("", MARKUP.sub("", data.decode(errors="ignore")))
    paragraphs = [" ".join(words) for words in map(str.split, text.split("\n\n")) if len(words) >= WORDS_MIN]
    if len(paragraphs) < PARAGRAPHS_MIN:
        raise Failure(f"{path} has {len(paragraphs)} paragraphs between empty lines, and {PARAGRAPHS_MIN} are needed")
    return paragraphs

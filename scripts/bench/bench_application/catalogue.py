"""The indices of a shop, and their seeded documents: products, offers with nested variants, and long articles."""

import functools
import json
import random
import re
from collections.abc import Iterator, Sequence
from typing import Any

from bench_shapes import ONE_COPY
from lib import Failure

Body = dict[str, Any]

PRODUCTS = "bench-products"
OFFERS = "bench-offers"
ARTICLES = "bench-articles"
ARTICLE_PARAGRAPHS = 100
BULK_BYTES = 1_000_000
BRANDS = 2000
CATEGORIES = 200
TAGS = 500
COLORS = ("black", "white", "grey", "blue", "red", "green", "brown", "yellow", "pink", "orange", "purple", "silver")
SIZES = ("xs", "s", "m", "l", "xl")
NEWEST_MILLIS = 1_767_225_600_000
DAY_MILLIS = 86_400_000
LONG_WORD = re.compile(r"\b(?!that|with|which|from|their|they|this|into|such|the[nrs]e?\b|will)[a-z]{4,}\b")
SYNONYMS = [
    "small, little, tiny",
    "large, great, big",
    "ship, vessel, sailing boat",
    "house, dwelling, place of abode",
    "cloth, fabric",
    "tool, instrument, implement",
    "stone, rock",
]
ANALYSIS = {
    "filter": {
        "prefixes": {"type": "edge_ngram", "min_gram": 2, "max_gram": 12},
        "synonyms": {"type": "synonym_graph", "synonyms": SYNONYMS},
    },
    "analyzer": {name: {"tokenizer": "standard", "filter": ["lowercase", name]} for name in ("prefixes", "synonyms")},
}
KEYWORD = {"type": "keyword"}
INTEGER = {"type": "integer"}
FIELDS: dict[str, Body] = {
    PRODUCTS: {
        "title": {"type": "text", "fields": {"keyword": KEYWORD}},
        "summary": {"type": "text"},
        "description": {"type": "text", "analyzer": "english"},
        **dict.fromkeys(("sku", "brand", "category", "tags", "color"), KEYWORD),
        **dict.fromkeys(("sales", "views"), INTEGER),
        "price": {"type": "scaled_float", "scaling_factor": 100},
        "rating": {"type": "float"},
        "popularity": {"type": "rank_feature"},
        "in_stock": {"type": "boolean"},
        "created": {"type": "date"},
        "location": {"type": "geo_point"},
    },
    OFFERS: {
        "title": {
            "type": "text",
            "fields": {"prefixes": {"type": "text", "analyzer": "prefixes", "search_analyzer": "standard"}},
        },
        "name": {"type": "search_as_you_type"},
        "suggest": {"type": "completion"},
        "variants": {"type": "nested", "properties": {"color": KEYWORD, "size": KEYWORD, "price": {"type": "float"}}},
    },
    ARTICLES: {"title": {"type": "text"}, "body": {"type": "text", "analyzer": "english", "index_options": "offsets"}},
}


def definition(index: str) -> Body:
    return {"settings": {**ONE_COPY, "analysis": ANALYSIS}, "mappings": {"properties": FIELDS[index]}}


def skewed(chance: random.Random, name: str, values: int) -> str:
    """Returns one of so many values, distributed by Zipf's law."""
    return f"{name}-{int(values ** chance.random())}"


def price(chance: random.Random) -> float:
    return round(chance.lognormvariate(3.5, 1), 2)


def location(chance: random.Random) -> Body:
    return {"lat": round(chance.uniform(45, 55), 4), "lon": round(chance.uniform(0, 20), 4)}


def sku(number: int) -> str:
    return f"SKU-{number * 2_654_435_761 % 2**32:08X}"


class Catalogue:
    """The text of a document depends only on its number, so a search can quote it. Paragraphs recur if there are too few."""

    def __init__(self, paragraphs: Sequence[str], products: int) -> None:
        self.paragraphs = list(paragraphs)
        random.Random(0).shuffle(self.paragraphs)
        self.sizes = {PRODUCTS: products, OFFERS: products // 5, ARTICLES: products // 100}

    def paragraph(self, number: int) -> str:
        return self.paragraphs[number % len(self.paragraphs)]

    def title(self, number: int) -> str:
        length = 3 + number % 5
        words: list[str] = []
        for offset in range(len(self.paragraphs)):
            words += LONG_WORD.findall(self.paragraph(number + offset))
            if len(words) >= length:
                return " ".join(words[-length:])
        raise Failure("the text has no English words")

    @functools.cached_property
    def title_terms(self) -> set[str]:
        """The terms of the field `title` of all products."""
        return {word for number in range(self.sizes[PRODUCTS]) for word in self.title(number).split()}

    def description(self, number: int) -> str:
        return " ".join(self.paragraph(number * step + step) for step in (7, 11, 13, 17)[: 1 + number % 4])

    def product(self, number: int, chance: random.Random) -> Body:
        sales = int(10_000 ** chance.random())
        return {
            "sku": sku(number),
            "title": self.title(number).title(),
            "summary": self.paragraph(number),
            "description": self.description(number),
            "brand": skewed(chance, "brand", BRANDS),
            "category": skewed(chance, "category", CATEGORIES),
            "tags": [skewed(chance, "tag", TAGS) for _ in range(1 + number % 3)],
            "color": chance.choice(COLORS),
            "price": price(chance),
            "rating": round(chance.triangular(1, 5, 4.5), 1),
            "sales": sales,
            "popularity": sales,
            "views": 0,
            "in_stock": chance.random() < 0.85,
            "created": NEWEST_MILLIS - chance.randrange(1000 * DAY_MILLIS),
            "location": location(chance),
        }

    def offer(self, number: int, chance: random.Random) -> Body:
        title = self.title(number)
        variants = [{"color": chance.choice(COLORS), "size": size, "price": price(chance)} for size in chance.sample(SIZES, 1 + number % 4)]
        return {"title": title, "name": title, "suggest": {"input": title, "weight": chance.randrange(10_000)}, "variants": variants}

    def article(self, number: int, _: random.Random) -> Body:
        first = number * ARTICLE_PARAGRAPHS
        return {"title": self.title(first), "body": "\n".join(map(self.paragraph, range(first, first + ARTICLE_PARAGRAPHS)))}

    def bulks(self, index: str) -> Iterator[bytes]:
        document = {PRODUCTS: self.product, OFFERS: self.offer, ARTICLES: self.article}[index]
        chance = random.Random(index)
        bulk = bytearray()
        for number in range(self.sizes[index]):
            if len(bulk) >= BULK_BYTES:
                yield bytes(bulk)
                bulk.clear()
            bulk += f'{{"index":{{"_id":"{number}"}}}}\n{json.dumps(document(number, chance))}\n'.encode()
        yield bytes(bulk)

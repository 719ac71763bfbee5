"""What a user types and clicks. Words are quoted from random documents, so frequent words are also searched frequently."""

import random
import re

from .catalogue import (
    BRANDS,
    CATEGORIES,
    COLORS,
    PRODUCTS,
    SYNONYMS,
    TAGS,
    Body,
    Catalogue,
    price,
    skewed,
)


class Shopper:
    def __init__(self, catalogue: Catalogue, index: str, seed: str) -> None:
        self.catalogue = catalogue
        self.index = index
        self.chance = random.Random(seed)

    def product_number(self) -> int:
        return self.chance.randrange(self.catalogue.sizes[PRODUCTS])

    def excerpt(self, words: list[str], length: int) -> str:
        start = self.chance.randint(0, max(0, len(words) - length))
        return " ".join(words[start : start + length])

    def words(self, length: int = 2) -> str:
        """Returns adjacent words of a title, which has no stop words."""
        return self.excerpt(self.catalogue.title(self.product_number()).split(), length)

    def sentence(self, length: int) -> str:
        """Returns adjacent words of a summary, with its stop words. The next summaries fill up one that is too short."""
        first = self.product_number()
        words: list[str] = []
        for number in range(first, first + length):
            words += re.findall("[a-z]+", self.catalogue.paragraph(number).lower())
            if len(words) >= length:
                break
        return self.excerpt(words, length)

    def misspelled(self, length: int = 2) -> str:
        first, *others = self.words(length).split()
        position = self.chance.randrange(1, len(first))
        return " ".join([first[:position] + self.chance.choice("aeinorst") + first[position + 1 :], *others])

    def typed(self) -> str:
        """Returns the beginning of a title."""
        title = self.catalogue.title(self.chance.randrange(self.catalogue.sizes[self.index]))
        return title[: self.chance.randint(3, 18)].strip()

    def with_synonym(self) -> str:
        return f"{self.chance.choice(self.chance.choice(SYNONYMS).split(', '))} {self.words()}"

    def category(self) -> Body:
        return {"term": {"category": skewed(self.chance, "category", CATEGORIES)}}

    def brands(self) -> Body:
        return {"terms": {"brand": [skewed(self.chance, "brand", BRANDS) for _ in range(5)]}}

    def tag(self) -> Body:
        return {"term": {"tags": skewed(self.chance, "tag", TAGS)}}

    def color(self, field: str = "color") -> Body:
        return {"term": {field: self.chance.choice(COLORS)}}

    def prices(self, field: str = "price") -> Body:
        return {"range": {field: {"gte": self.chance.randrange(25), "lte": round(40 + 2 * price(self.chance))}}}

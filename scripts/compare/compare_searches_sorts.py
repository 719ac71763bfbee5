"""Generated sorts, pages and totals for the indices of compare_searches_data.py."""
from compare_searches_data import WORDS
from compare_searches_queries import ADDRESSES, DATES, KEYWORDS, NUMBERS

MODES = ["min", "max", "avg", "sum", "median"]


class Sorts:
    def __init__(self, rng, values, queries):
        self.rng = rng
        self.values = values
        self.queries = queries

    def any(self):
        """Returns one to three sort keys. The last is often a unique field."""
        keys = [self.key() for _ in range(self.rng.choice([1, 1, 2, 2, 3]))]
        if self.rng.random() < 0.3:
            keys[-1] = {"number": {"order": self.rng.choice(["asc", "desc"])}}
        return keys if len(keys) > 1 or self.rng.random() < 0.8 else keys[0]

    def key(self):
        kind = self.rng.random()
        if kind < 0.12:
            return self.rng.choice(["_score", {"_score": "asc"}, {"_score": {"order": "desc"}}])
        if kind < 0.2:
            return self.rng.choice(["_doc", {"_doc": "desc"}, {"_doc": {"order": "asc"}}])
        if kind < 0.22:
            return self.rng.choice(["text", "missing", "geo_point", {"_id": "desc"}, "nested"])
        if kind < 0.34:
            return self.nested()
        field = self.rng.choice(NUMBERS * 2 + KEYWORDS + DATES * 3 + ADDRESSES + ["boolean"])
        if self.rng.random() < 0.25:
            return self.rng.choice([field, {field: "desc"}])
        body = self.options(field)
        # The oldest index does not have every field.
        if self.rng.random() < 0.6:
            body["unmapped_type"] = "keyword" if field in KEYWORDS else "ip" if field in ADDRESSES else "date" if field in DATES else "long"
        return {field: body}

    def options(self, field):
        body = {"order": self.rng.choice(["asc", "desc"])}
        number = field in NUMBERS or field.endswith((".long", ".double"))
        if self.rng.random() < 0.5:
            body["mode"] = self.rng.choice(MODES if number else MODES[:2])
        chance = self.rng.random()
        if chance < 0.4:
            body["missing"] = self.rng.choice(["_first", "_last"])
        elif chance < 0.5 and (number or field in KEYWORDS):
            body["missing"] = self.values.of(field) if number else self.rng.choice(WORDS)
        return body

    def nested(self):
        field = self.rng.choice(["nested.long", "nested.double", "nested.keyword", "nested.date"])
        body = {**self.options(field), "nested": {"path": "nested"}}
        if self.rng.random() < 0.5:
            body["nested"]["filter"] = {"range": {"nested.long": {"gte": self.rng.randint(0, 40)}}}
        if self.rng.random() < 0.7:
            body["unmapped_type"] = field.partition(".")[2]
        return {field: body}

    def page(self, sort):
        """Generates the page of hits to return, and how exactly the total is counted."""
        body = {"size": self.rng.choice([0, 1, 3, 10, 10, 25, 100])}
        if self.rng.random() < 0.35:
            body["from"] = self.rng.choice([1, 5, 10, 50, 600])
        if self.rng.random() < 0.5:
            body["track_total_hits"] = self.rng.choice([True, True, False, 1, 10, 100, 10_000])
        if self.rng.random() < 0.15:
            body["min_score"] = self.rng.choice([0.1, 0.5, 1, 1.5])
        if sort and self.rng.random() < 0.25:
            body["track_scores"] = True
        return body

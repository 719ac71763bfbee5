"""Generated queries of every kind that Tandem knows, for the indices of compare_searches_data.py.

Values come from the documents, so most queries have hits. Some queries ask for something that an index lacks and fail on its shards.
These failures are compared too.
"""
from compare_searches_data import WORDS, iso

NUMBERS = ["long", "longs", "wide", "integer", "short", "byte", "double", "doubles", "float", "half_float", "scaled_float", "unsigned_long", "number"]
KEYWORDS = ["keyword", "keywords", "names", "lowercase", "text.raw", "alias", "object.keyword"]
DATES = ["date", "dates", "date_nanos"]
ADDRESSES = ["ip", "ips"]
TEXTS = ["text", "texts"]
POINTS = ["geo_point", "geo_points"]
NESTED = {"nested": {"keywords": ["nested.keyword"], "numbers": ["nested.long", "nested.double"], "dates": ["nested.date"], "texts": ["nested.text"]},
          "nested.inner": {"keywords": ["nested.inner.keyword"], "numbers": ["nested.inner.long"], "dates": [], "texts": []}}
ZONES = ["Europe/Berlin", "America/New_York", "+05:30", "-03:00", "Asia/Kathmandu", "America/St_Johns", "UTC", "Australia/Lord_Howe"]


class Values:
    """Samples field values from the documents."""

    def __init__(self, rng, documents):
        self.rng = rng
        self.seen = {}
        for document in documents:
            self.take("", document)
        self.seen["alias"] = self.seen["keyword"]
        self.seen["text.raw"] = self.seen["text"]

    def take(self, path, value):
        if isinstance(value, list):
            for item in value:
                self.take(path, item)
        elif isinstance(value, dict) and "lat" not in value:
            for name, item in value.items():
                self.take(f"{path}.{name}" if path else name, item)
        else:
            self.seen.setdefault(path, []).append(value)

    def of(self, field):
        return self.rng.choice(self.seen[field])

    def some(self, field, count):
        return [self.of(field) for _ in range(count)]

    def words(self, field, count):
        """Returns consecutive words from a document, with a few of them changed."""
        words = self.of(field).split()[:count]
        return " ".join(word if self.rng.random() < 0.85 else self.rng.choice(WORDS) for word in words)


class Queries:
    def __init__(self, rng, values):
        self.rng = rng
        self.values = values
        self.plain = {
            "match_all": lambda: {}, "match_none": lambda: {}, "term": self.term, "terms": self.terms, "range": self.range,
            "exists": lambda: {"field": rng.choice(self.fields())}, "ids": lambda: {"values": [str(value) for value in values.some("number", rng.randint(1, 30))]},
            "match": self.match, "match_phrase": self.match_phrase, "match_bool_prefix": self.match_bool_prefix, "multi_match": self.multi_match,
            "prefix": self.prefix, "wildcard": self.wildcard, "query_string": self.query_string, "simple_query_string": self.simple_query_string,
            "terms_set": self.terms_set, "geo_distance": self.geo_distance, "geo_bounding_box": self.geo_bounding_box, "geo_polygon": self.geo_polygon,
        }
        self.joining = {"bool": self.bool, "constant_score": self.constant_score, "dis_max": self.dis_max, "nested": self.nested}
        self.path = None

    def any(self, depth=3):
        """Returns a query with subqueries up to a depth. Inside a nested query, it uses the fields of the nested object."""
        names = list(self.joining) * 3 + list(self.plain) if depth > 1 else list(self.plain)
        if self.path:
            names = ["match_all", "term", "terms", "range", "exists", "match", "match_phrase", "prefix", "wildcard"] + ["bool"] * 2 * (depth > 1)
        name = self.rng.choice(names)
        body = self.joining[name](depth) if name in self.joining else self.plain[name]()
        if self.rng.random() < 0.15 and name not in ("term", "terms", "prefix", "wildcard", "match", "match_phrase", "match_bool_prefix", "range", "terms_set"):
            body["boost"] = self.rng.choice([0.5, 2, 3.7, 0])
        return {name: body}

    def light(self):
        """Returns a filter that matches a large share of the documents."""
        return self.rng.choice([
            {"match_all": {}}, {"term": {"boolean": self.rng.random() < 0.5}}, {"range": {"long": {"gte": self.rng.randint(-20, 50)}}},
            {"terms": {"keyword": self.rng.sample(WORDS[:8], 4)}}, {"match": {"text": WORDS[0]}}, {"exists": {"field": "double"}}])

    def some_of(self, kind, common):
        return NESTED[self.path][kind] if self.path else common

    def fields(self):
        if self.path:
            return [field for fields in NESTED[self.path].values() for field in fields]
        return NUMBERS + KEYWORDS + DATES + ADDRESSES + TEXTS + POINTS + ["boolean", "object", "nested", "missing"]

    def exact_field(self):
        fields = self.some_of("keywords", KEYWORDS * 2) + self.some_of("numbers", NUMBERS) + self.some_of("dates", DATES)
        return self.rng.choice(fields + ([] if self.path else ADDRESSES + ["boolean", "text"]))

    def word_field(self):
        return self.rng.choice(self.some_of("keywords", KEYWORDS) + self.some_of("texts", TEXTS))

    def text_field(self):
        return self.rng.choice(self.some_of("texts", TEXTS * 3) or self.some_of("keywords", [])) if self.path else self.rng.choice(TEXTS * 3 + ["keyword", "text.raw"])

    def value(self, field):
        return self.rng.choice(WORDS[:12]) if field in TEXTS else self.values.of(field)

    # ---- exact values -------------------------------------------------------------------------------

    def term(self):
        field = self.exact_field()
        value = self.value(field)
        if self.rng.random() < 0.6:
            return {field: value}
        body = {"value": value}
        if isinstance(value, str) and field in KEYWORDS and self.rng.random() < 0.3:
            body.update(value=value.upper(), case_insensitive=True)
        if self.rng.random() < 0.3:
            body["boost"] = self.rng.choice([0.5, 2, 3.7])
        return {field: body}

    def terms(self):
        field = self.exact_field()
        body = {field: [self.value(field) for _ in range(self.rng.choice([0, 1, 2, 3, 5, 20]))]}
        if self.rng.random() < 0.2:
            body["boost"] = 2.5
        return body

    def range(self):
        field = self.rng.choice(self.some_of("numbers", NUMBERS) * 2 + self.some_of("dates", DATES * 2) + self.some_of("keywords", ["keyword", "names"] + ADDRESSES))
        values = self.values.some(field, 2)
        try:
            values.sort()
        except TypeError:
            values = values[:1]
        body = {self.rng.choice(["gte", "gt"]): values[0]}
        if len(values) > 1:
            body[self.rng.choice(["lte", "lt"])] = values[1]
        if self.rng.random() < 0.25:
            del body[next(iter(body))]
        if field.endswith(("date", "dates")) and self.rng.random() < 0.3:
            body = self.dates_range()
        if self.rng.random() < 0.15:
            body["boost"] = 2
        return {field: body}

    def dates_range(self):
        millis = self.rng.randint(17_600, 19_300) * 86_400_000
        return self.rng.choice([
            {"gte": iso(millis)[:10] + "||/M", "lt": iso(millis)[:10] + "||+2M/d"}, {"gte": iso(millis)[:10], "lte": iso(millis)[:10]},
            {"gt": iso(millis)[:10], "time_zone": self.rng.choice(ZONES)}, {"lte": iso(millis)[:7], "format": "yyyy-MM"},
            {"gte": "now-20y/y", "lt": "now"}, {"gte": millis, "lt": millis + 10**10, "format": "epoch_millis"}])

    def terms_set(self):
        return {"keywords": {"terms": self.rng.sample(WORDS[:30], 12), "minimum_should_match_field": self.rng.choice(["integer", "object.long"])}}

    def prefix(self):
        field = self.word_field()
        value = self.rng.choice(WORDS)[:self.rng.randint(1, 3)]
        body = {"value": value} if self.rng.random() < 0.4 else value
        if isinstance(body, dict) and field not in TEXTS and self.rng.random() < 0.4:
            body.update(value=value.upper(), case_insensitive=True)
        return {field: body}

    def wildcard(self):
        word = self.rng.choice(WORDS)
        pattern = self.rng.choice([f"{word[:2]}*", f"*{word[-2:]}", f"{word[0]}?{word[2:]}", f"*{word[1:3]}*", "*", f"{word[0]}*{word[-1]}*"])
        return {self.word_field(): {"value": pattern} if self.rng.random() < 0.7 else pattern}

    # ---- texts --------------------------------------------------------------------------------------

    def text(self, field, most=4):
        return self.values.words(field, self.rng.randint(1, most)) if field in self.values.seen else self.rng.choice(WORDS)

    def match_options(self):
        options = {}
        if self.rng.random() < 0.3:
            options["operator"] = self.rng.choice(["and", "or"])
        if self.rng.random() < 0.2:
            options["minimum_should_match"] = self.rng.choice([1, 2, "50%", "-1", "2<75%"])
        if self.rng.random() < 0.15:
            options["fuzziness"] = self.rng.choice(["AUTO", 1, 2, 0])
        if self.rng.random() < 0.15:
            options["boost"] = 2
        return options

    def match(self):
        field = self.text_field()
        if not self.path and self.rng.random() < 0.1:
            field = self.rng.choice(["long", "boolean", "date", "ip"])
            return {field: self.values.of(field)}
        options = self.match_options()
        return {field: {"query": self.text(field), **options} if options else self.text(field)}

    def match_phrase(self):
        field = self.text_field()
        body = {"query": self.text(field, 3)}
        if self.rng.random() < 0.4:
            body["slop"] = self.rng.randint(1, 5)
        return {field: body}

    def match_bool_prefix(self):
        words = self.text("text", 3)
        return {self.rng.choice(TEXTS): words[:-self.rng.randint(1, 3)] or "a"}

    def multi_match(self):
        fields = self.rng.choice([["text", "texts"], ["text^2", "texts"], ["text*"], ["keyword", "text"], ["texts"]])
        body = {"query": self.text("text", 3), "fields": fields}
        if self.rng.random() < 0.6:
            body["type"] = self.rng.choice(["best_fields", "most_fields", "phrase", "bool_prefix"])
        if self.rng.random() < 0.3:
            body["tie_breaker"] = 0.3
        if self.rng.random() < 0.3:
            body["operator"] = "and"
        return body

    def query_string(self):
        one, two, three = (self.rng.choice(WORDS[:20]) for _ in range(3))
        text = self.rng.choice([
            one, f"{one} {two}", f"{one} AND {two}", f"+{one} -{two}", f"({one} OR {two}) AND NOT {three}", f'"{one} {two}"~3', f"{one[:3]}* {two}",
            f"keyword:{one} {two}", f"long:[5 TO 40] AND {one}", f"long:>30 {two}", f"{one}^3 {two}", f"{one}~1", f"keyword:({one} {two})", f"date:[2019-01-01 TO 2020]",
            "_exists_:double", f"text:{one} texts:{two}", f"NOT {one}"])
        body = {"query": text}
        if self.rng.random() < 0.7:
            body.update(self.rng.choice([{"default_field": "text"}, {"fields": ["text", "texts^2"]}, {"fields": ["text"]}]))
        if self.rng.random() < 0.3:
            body["default_operator"] = "AND"
        return body

    def simple_query_string(self):
        one, two = (self.rng.choice(WORDS[:20]) for _ in range(2))
        text = self.rng.choice([one, f"{one} {two}", f"{one} + {two}", f"{one} | {two}", f"{one} -{two}", f'"{one} {two}"', f"{one[:3]}*", f"({one} {two}) + {one}", f"{one}~1"])
        body = {"query": text, "fields": self.rng.choice([["text"], ["text", "texts^2"], ["keyword", "text"]])}
        if self.rng.random() < 0.3:
            body["default_operator"] = "and"
        return body

    # ---- places -------------------------------------------------------------------------------------

    def geo_distance(self):
        center = self.values.of("geo_point")
        center = self.rng.choice([center, [center["lon"], center["lat"]], f"{center['lat']},{center['lon']}"])
        return {"distance": self.rng.choice(["100km", "250km", "80mi", "500000m"]), self.rng.choice(POINTS): center}

    def geo_bounding_box(self):
        top, left = self.rng.uniform(48, 56), self.rng.uniform(4, 18)
        corners = {"top_left": {"lat": top, "lon": left}, "bottom_right": {"lat": top - self.rng.uniform(1, 6), "lon": left + self.rng.uniform(1, 9)}}
        return {self.rng.choice(POINTS): corners}

    def geo_polygon(self):
        lat, lon = self.rng.uniform(45, 50), self.rng.uniform(5, 15)
        return {self.rng.choice(POINTS): {"points": [{"lat": lat, "lon": lon}, {"lat": lat + 5, "lon": lon + 1}, {"lat": lat + 2, "lon": lon + 6}]}}

    # ---- queries of queries -------------------------------------------------------------------------

    def bool(self, depth):
        body = {}
        for kind, chance in (("must", 0.5), ("filter", 0.4), ("should", 0.5), ("must_not", 0.25)):
            if self.rng.random() < chance:
                body[kind] = [self.any(depth - 1) for _ in range(self.rng.randint(1, 3))]
                if len(body[kind]) == 1 and self.rng.random() < 0.5:
                    body[kind] = body[kind][0]
        if "should" in body and self.rng.random() < 0.3:
            body["minimum_should_match"] = self.rng.choice([0, 1, 2, "50%", -1])
        return body

    def constant_score(self, depth):
        return {"filter": self.any(depth - 1)}

    def dis_max(self, depth):
        body = {"queries": [self.any(depth - 1) for _ in range(self.rng.randint(1, 3))]}
        if self.rng.random() < 0.5:
            body["tie_breaker"] = 0.4
        return body

    def nested(self, depth):
        before, self.path = self.path, self.rng.choice(["nested", "nested", "nested.inner"])
        body = {"path": self.path, "query": self.any(depth - 1)}
        self.path = before
        if self.rng.random() < 0.5:
            body["score_mode"] = self.rng.choice(["avg", "sum", "min", "max", "none"])
        # The oldest index has no nested objects.
        if self.rng.random() < 0.7:
            body["ignore_unmapped"] = True
        return body

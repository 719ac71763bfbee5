"""Generated bucket aggregations, without sub-aggregations, for the indices of compare_searches_data.py."""
import math

from compare_searches_data import DAY_MILLIS, WORDS, iso
from compare_searches_queries import ADDRESSES, DATES, KEYWORDS, NESTED, NUMBERS, POINTS, ZONES

# Fields whose histograms have a manageable number of buckets.
NARROW = ["long", "longs", "short", "byte", "double", "doubles", "float", "half_float", "scaled_float", "object.long", "number"]
NESTED_NARROW = ["nested.long", "nested.double"]
DATE_FORMATS = ["yyyy-MM-dd", "yyyy-MM-dd'T'HH:mm:ssXXX", "epoch_millis", "strict_date", "dd.MM.yy HH:mm", "epoch_second"]


class Buckets:
    def __init__(self, rng, values, queries):
        self.rng = rng
        self.values = values
        self.queries = queries
        self.path = None
        # The multi-bucket and single-bucket kinds, each with its weight. Pipeline aggregations can read the multi-bucket ones.
        self.several = {
            "terms": (self.terms, 8), "date_histogram": (self.date_histogram, 6), "histogram": (self.histogram, 5), "range": (self.range, 2),
            "date_range": (self.date_range, 2), "filters": (self.filters, 2), "multi_terms": (self.multi_terms, 2), "ip_range": (self.ip_range, 1),
            "auto_date_histogram": (self.auto_date_histogram, 1), "significant_terms": (self.significant_terms, 1), "significant_text": (lambda: {"field": "text"}, 0.5),
            "rare_terms": (lambda: {"field": self.keyword(), "max_doc_count": rng.randint(1, 5)}, 1), "geo_distance": (self.geo_distance, 1),
            "variable_width_histogram": (lambda: {"field": self.narrow(), "buckets": rng.randint(2, 8)}, 0.5),
            "adjacency_matrix": (lambda: {"filters": {name: queries.light() for name in "xyz"[:rng.randint(1, 3)]}}, 1),
            "geohash_grid": (lambda: {"field": rng.choice(POINTS), "precision": rng.randint(1, 5)}, 1),
            "geotile_grid": (lambda: {"field": rng.choice(POINTS), "precision": rng.randint(1, 9)}, 1),
        }
        self.single = {
            "filter": (queries.light, 2), "missing": (lambda: {"field": self.keyword()}, 2), "nested": (self.nested, 3),
            "sampler": (lambda: {"shard_size": rng.choice([5, 50, 1000])}, 0.7),
            "diversified_sampler": (lambda: {"field": "keyword", "shard_size": rng.choice([20, 200]), "max_docs_per_value": rng.randint(1, 5)}, 0.7),
        }

    # ---- fields -------------------------------------------------------------------------------------

    def narrow(self):
        return self.rng.choice(NESTED_NARROW if self.path == "nested" else ["nested.inner.long"] if self.path else NARROW)

    def keyword(self):
        return self.rng.choice(NESTED[self.path]["keywords"] if self.path else KEYWORDS)

    def date(self):
        return self.rng.choice(["nested.date"] if self.path else DATES)

    def any_field(self):
        if self.path:
            return self.rng.choice([field for kind in ("keywords", "numbers", "dates") for field in NESTED[self.path][kind]])
        return self.rng.choice(KEYWORDS * 3 + NUMBERS + DATES + ADDRESSES + ["boolean"] * 2 + ["text", "missing"] * (self.rng.random() < 0.1))

    def with_missing(self, body, field, chance=0.15):
        if self.rng.random() < chance and field not in ("text", "missing", "alias", "text.raw"):
            body["missing"] = self.values.of(field)
        return body

    # ---- buckets ------------------------------------------------------------------------------------

    def terms(self):
        field = self.any_field()
        body = self.with_missing({"field": field}, field)
        if self.rng.random() < 0.7:
            body["size"] = self.rng.choice([1, 2, 3, 5, 50, 1000])
        if self.rng.random() < 0.15:
            body["shard_size"] = body.get("size", 10) + self.rng.randint(0, 5)
        if self.rng.random() < 0.35:
            body["order"] = self.rng.choice([{"_count": "asc"}, {"_key": "asc"}, {"_key": "desc"}, [{"_count": "desc"}, {"_key": "desc"}], {"_count": "desc"}])
        if self.rng.random() < 0.3:
            body["min_doc_count"] = self.rng.choice([0, 0, 2, 5])
        if self.rng.random() < 0.1:
            body["show_term_doc_count_error"] = True
        if self.rng.random() < 0.1:
            body.update(self.rng.choice([{"collect_mode": "breadth_first"}, {"collect_mode": "depth_first"}, {"execution_hint": "map"}, {"execution_hint": "global_ordinals"}]))
        if self.rng.random() < 0.3:
            body.update(self.selection(field))
        if field.endswith(("date", "dates")) and self.rng.random() < 0.3:
            body["format"] = self.rng.choice(DATE_FORMATS)
        return body

    def selection(self, field):
        """Generates the options that select which terms get buckets."""
        if self.rng.random() < 0.3:
            partitions = self.rng.randint(2, 4)
            return {"include": {"partition": self.rng.randrange(partitions), "num_partitions": partitions}}
        if field in KEYWORDS or field.endswith("keyword"):
            words = [self.values.of(field) for _ in range(4)]
            return self.rng.choice([{"include": words}, {"exclude": words[:2]}, {"include": f"{words[0][0]}.*"}, {"exclude": f".*[{words[0][-1]}{words[1][-1]}]"}, {"include": "[a-c].*", "exclude": words[0]}])
        if field in NUMBERS:
            return {self.rng.choice(["include", "exclude"]): [self.values.of(field) for _ in range(4)]}
        return {}

    def multi_terms(self):
        fields = self.rng.sample(["keyword", "boolean", "long", "date", "integer", "double", "ip", "lowercase"], self.rng.randint(2, 3))
        body = {"terms": [{"field": field} for field in fields]}
        if self.rng.random() < 0.3:
            body["order"] = {"_key": self.rng.choice(["asc", "desc"])}
        return {**body, "size": self.rng.choice([3, 10, 100])}

    def significant_terms(self):
        body = {"field": self.rng.choice(["keyword", "keywords", "long", "names"])}
        if self.rng.random() < 0.4:
            body[self.rng.choice(["chi_square", "gnd", "jlh", "percentage"])] = {}
        return {**body, "min_doc_count": self.rng.choice([1, 3])}

    def histogram(self):
        field = self.narrow()
        interval = self.rng.choice([5, 10, 12.5, 25, 50])
        body = self.with_missing({"field": field, "interval": interval}, field)
        if self.rng.random() < 0.2:
            body["offset"] = self.rng.choice([1, 2.5, -3])
        if self.rng.random() < 0.25:
            low = self.rng.randint(-50, 50)
            body["extended_bounds"] = {"min": low, "max": low + self.rng.randint(0, 150)}
        elif self.rng.random() < 0.15:
            low = self.rng.randint(0, 30)
            body["hard_bounds"] = {"min": low, "max": low + 40}
        if self.rng.random() < 0.15:
            body["format"] = self.rng.choice(["0.00", "#,##0.0", "000"])
        return self.histogram_options(body)

    def histogram_options(self, body):
        if self.rng.random() < 0.3:
            body["min_doc_count"] = 0 if "extended_bounds" in body else self.rng.choice([0, 1, 3])
        if self.rng.random() < 0.2:
            body["order"] = self.rng.choice([{"_key": "desc"}, {"_count": "desc"}, {"_count": "asc"}])
        if self.rng.random() < 0.15:
            body["keyed"] = True
        return body

    def date_histogram(self):
        field = self.date()
        body = {"field": field}
        if self.rng.random() < 0.6:
            body["calendar_interval"] = self.rng.choice(["month", "1M", "quarter", "1q", "year", "1y", "week", "1w", "day", "1d"])
        else:
            body["fixed_interval"] = self.rng.choice(["30d", "90d", "7d", "1000h"])
        if self.rng.random() < 0.45:
            body["time_zone"] = self.rng.choice(ZONES)
        if self.rng.random() < 0.2:
            body["offset"] = self.rng.choice(["+6h", "-1d", "90m", "+3d"])
        if self.rng.random() < 0.35:
            body["format"] = self.rng.choice(DATE_FORMATS)
        bounds = self.rng.random()
        if bounds < 0.25:
            first = self.rng.randint(17_200, 19_000)
            edges = [iso(day * DAY_MILLIS)[:10] if "format" in body else iso(day * DAY_MILLIS) for day in (first, first + self.rng.randint(0, 900))]
            if body.get("format") not in (None, "yyyy-MM-dd", "strict_date"):
                del body["format"]
            body["extended_bounds" if bounds < 0.15 else "hard_bounds"] = dict(zip(("min", "max"), edges))
        if self.rng.random() < 0.1:
            body["missing"] = "2020-02-29" if body.get("format") in (None, "yyyy-MM-dd", "strict_date") else None
            if body["missing"] is None:
                del body["missing"]
        return self.histogram_options(body)

    def auto_date_histogram(self):
        body = {"field": self.rng.choice(["date", "dates"]), "buckets": self.rng.choice([3, 10, 40, 200])}
        if self.rng.random() < 0.4:
            body["time_zone"] = self.rng.choice(ZONES)
        return body

    def ranges(self, values, options):
        """Generates ranges with no lower bound, with both bounds and with no upper bound. Some have a key."""
        low, high = sorted(values, key=lambda value: (isinstance(value, str), value))
        ranges = self.rng.sample([{"to": low}, {"from": low, "to": high}, {"from": high}, {"key": "all"}, {"from": low, "key": "rest"}], self.rng.randint(1, 4))
        if self.rng.random() < 0.2:
            options["keyed"] = True
        return {**options, "ranges": ranges}

    def range(self):
        field = self.narrow()
        return self.ranges([self.values.of(field), self.values.of(field)], self.with_missing({"field": field}, field))

    def date_range(self):
        first = self.rng.randint(17_600, 18_500)
        edges = [iso(day * DAY_MILLIS)[:10] + self.rng.choice(["", "", "||/M", "||+1M/d"]) for day in (first, first + 500)]
        options = {"field": self.date()}
        if self.rng.random() < 0.3:
            options["time_zone"] = self.rng.choice(ZONES)
        if self.rng.random() < 0.3:
            options["format"] = "yyyy-MM-dd"
        return self.ranges(edges, options)

    def ip_range(self):
        ranges = [{"to": "10.0.2.0"}, {"from": "10.0.2.0"}, {"mask": "10.0.1.0/24"}, {"mask": "192.168.1.0/25"}, {"from": "10.0.0.5", "to": "192.168.1.9", "key": "some"}]
        return {"field": self.rng.choice(ADDRESSES), "ranges": self.rng.sample(ranges, self.rng.randint(1, 4))}

    def geo_distance(self):
        options = {"field": self.rng.choice(POINTS), "origin": self.values.of("geo_point"), "unit": self.rng.choice(["km", "mi", "m"])}
        scale = 1000 if options["unit"] == "m" else 1
        body = self.ranges([100 * scale, 400 * scale], options)
        # OpenSearch undercounts if the ranges are not sorted.
        body["ranges"].sort(key=lambda part: (part.get("from", 0), part.get("to", math.inf)))
        return body

    def filters(self):
        queries = [self.queries.light() for _ in range(self.rng.randint(1, 4))]
        body = {"filters": queries if self.rng.random() < 0.4 else {WORDS[number]: query for number, query in enumerate(queries)}}
        if self.rng.random() < 0.4:
            body.update(self.rng.choice([{"other_bucket": True}, {"other_bucket_key": "rest"}]))
        return body

    def nested(self):
        return {"path": "nested.inner" if self.path or self.rng.random() < 0.2 else "nested"}

    def composite(self):
        """Each response has the key after which the next page begins. All pages are fetched."""
        sources = []
        for number in range(self.rng.randint(1, 3)):
            kind = self.rng.choice(["terms", "terms", "histogram", "date_histogram", "geotile_grid"])
            if kind == "terms":
                body = {"field": self.rng.choice(["keyword", "keywords", "long", "longs", "boolean", "date", "ip", "double", "integer"])}
            elif kind == "histogram":
                body = {"field": self.rng.choice(["long", "double", "longs"]), "interval": self.rng.choice([10, 25])}
            elif kind == "date_histogram":
                body = {"field": "date", "calendar_interval": self.rng.choice(["month", "year", "quarter"])}
                if self.rng.random() < 0.5:
                    body["time_zone"] = self.rng.choice(ZONES)
                if self.rng.random() < 0.4:
                    body["format"] = "yyyy-MM-dd"
            else:
                body = {"field": "geo_point", "precision": self.rng.randint(3, 7)}
            if self.rng.random() < 0.3:
                body["order"] = self.rng.choice(["asc", "desc"])
            if self.rng.random() < 0.25 and kind != "geotile_grid":
                body["missing_bucket"] = True
                if self.rng.random() < 0.5:
                    body["missing_order"] = self.rng.choice(["first", "last", "default"])
            sources.append({f"{kind}_{number}": {kind: body}})
        return {"sources": sources, "size": self.rng.choice([3, 10, 25, 100])}

"""Generated aggregations of every kind of OpenSearch 3.1 that needs no script, for the indices of compare_searches_data.py.

Each is named after its kind, followed by a number. The generator knows which fields and parents each kind allows, so few requests are
rejected.
"""
from compare_searches_buckets import Buckets
from compare_searches_queries import NUMBERS, POINTS

SIBLINGS = ["avg_bucket", "sum_bucket", "min_bucket", "max_bucket", "stats_bucket", "extended_stats_bucket", "percentiles_bucket"]


class Aggregations(Buckets):
    def __init__(self, rng, values, queries):
        super().__init__(rng, values, queries)
        self.number = 0
        self.outermost = True
        self.metrics = {
            **{kind: self.metric for kind in ("avg", "sum", "min", "max", "value_count", "stats", "median_absolute_deviation")},
            "cardinality": self.cardinality, "extended_stats": self.extended_stats, "percentiles": self.percentiles,
            "percentile_ranks": self.percentile_ranks, "top_hits": self.top_hits, "weighted_avg": self.weighted_avg,
            "matrix_stats": lambda: {"fields": rng.sample(["long", "double", "float", "number"], 2)},
            "geo_bounds": lambda: {"field": rng.choice(POINTS)}, "geo_centroid": lambda: {"field": rng.choice(POINTS)},
        }

    def any(self, depth=3):
        """Returns one or two aggregations, with sub-aggregations up to a depth."""
        made = {}
        for _ in range(self.rng.choice([1, 1, 1, 2])):
            if depth == 1 or self.rng.random() < 0.25:
                made.update(self.named(*self.any_metric()))
            else:
                self.add_bucket(made, depth)
        return made

    def named(self, kind, body, inner=None):
        self.number += 1
        made = {kind: body}
        if inner:
            made["aggs" if self.rng.random() < 0.8 else "aggregations"] = inner
        if self.rng.random() < 0.03:
            made["meta"] = {"note": kind}
        return {f"{kind}_{self.number}": made}

    def any_metric(self):
        names = list(self.metrics)
        if self.path:
            names = ["avg", "sum", "min", "max", "value_count", "stats", "extended_stats", "cardinality", "percentiles", "top_hits"]
        kind = self.rng.choice(names)
        return kind, self.metrics[kind]()

    def single_value(self):
        """An aggregation that gives one number, and the path to that number."""
        kind = self.rng.choice(["avg", "sum", "min", "max", "value_count", "stats", "extended_stats"])
        made = self.named(kind, {"field": self.narrow()})
        name = next(iter(made))
        path = f"{name}.{self.rng.choice(['avg', 'max', 'sum', 'count'])}" if kind.endswith("stats") else name
        return made, path

    def add_bucket(self, made, depth):
        groups = {**self.several, **self.single}
        if self.path:
            groups = {kind: groups[kind] for kind in ("terms", "histogram", "date_histogram", "range", "filters")}
            groups["reverse_nested"] = (dict, 4)
            if self.path == "nested":
                groups["nested"] = (self.nested, 1)
        elif self.outermost:
            groups.update({"global": (dict, 1.5), "composite": (self.composite, 6)})
        kind = self.rng.choices(list(groups), [chance for _, chance in groups.values()])[0]
        if kind == "filters" and self.path:
            body = {"filters": [{"range": {f"{self.path}.long": {"gte": 5}}}, {"match_all": {}}]}
        else:
            body = groups[kind][0]()

        before = self.path, self.outermost
        self.outermost = False
        if kind == "nested":
            self.path = body["path"]
        elif kind == "reverse_nested":
            self.path = None
        inner = self.any(depth - 1) if self.rng.random() < self.filling(kind) else {}
        self.order_by_inner(kind, body, inner)
        self.add_parents(kind, body, inner)
        self.path, self.outermost = before

        outer = self.named(kind, body, inner)
        made.update(outer)
        if kind in self.several and kind != "adjacency_matrix" and self.rng.random() < 0.2:
            self.add_sibling(made, next(iter(outer)), inner)

    def filling(self, kind):
        """Returns the probability that the buckets of this kind get sub-aggregations."""
        if "sampler" in kind:
            return 1
        return 0 if kind == "significant_text" else 0.9 if kind in self.single or kind == "reverse_nested" else 0.55

    def order_by_inner(self, kind, body, inner):
        if kind in ("terms", "histogram", "date_histogram") and self.rng.random() < 0.15:
            metric, path = self.single_value()
            if self.rng.random() < 0.3 and not self.path:
                metric = self.named("filter", self.queries.light(), metric)
                path = f"{next(iter(metric))}>{path}"
            inner.update(metric)
            body["order"] = {path: self.rng.choice(["asc", "desc"])}

    # ---- pipeline aggregations ----------------------------------------------------------------------

    def add_parents(self, kind, body, inner):
        """Adds parent pipeline aggregations, which read the preceding buckets."""
        if kind in ("histogram", "date_histogram") and self.rng.random() < 0.3:
            if body.get("min_doc_count", 0) > 0:
                body["min_doc_count"] = 0
            path = "_count"
            if self.rng.random() < 0.7:
                metric, path = self.single_value()
                inner.update(metric)
            options = {"buckets_path": path}
            if self.rng.random() < 0.3:
                options["gap_policy"] = self.rng.choice(["skip", "insert_zeros"])
            parent = self.rng.choice(["cumulative_sum", "derivative", "serial_diff", "moving_avg"])
            if parent == "cumulative_sum":
                options.pop("gap_policy", None)
            elif parent == "serial_diff":
                options["lag"] = self.rng.randint(1, 4)
            elif parent == "moving_avg":
                options.update(window=self.rng.randint(2, 6), model=self.rng.choice(["simple", "linear", "ewma"]))
            elif kind == "date_histogram" and self.rng.random() < 0.4:
                options["unit"] = "day"
            inner.update(self.named(parent, options))
        if kind in ("terms", "histogram", "date_histogram", "range") and self.rng.random() < 0.1:
            options = {"size": self.rng.randint(1, 6), "from": self.rng.randint(0, 2)}
            if self.rng.random() < 0.7:
                metric, path = self.single_value()
                inner.update(metric)
                options["sort"] = [{path: {"order": self.rng.choice(["asc", "desc"])}}]
            inner.update(self.named("bucket_sort", options))

    def add_sibling(self, made, name, inner):
        """Adds a sibling pipeline aggregation, which reads all buckets of another aggregation."""
        numbers = [inner_name for inner_name in inner if inner_name.rpartition("_")[0] in ("avg", "sum", "min", "max", "value_count", "cardinality")]
        options = {"buckets_path": f"{name}>{self.rng.choice(numbers or ['_count'])}"}
        if self.rng.random() < 0.2:
            options["gap_policy"] = self.rng.choice(["skip", "insert_zeros"])
        if self.rng.random() < 0.2:
            options["format"] = "0.000"
        made.update(self.named(self.rng.choice(SIBLINGS), options))

    # ---- metrics ------------------------------------------------------------------------------------

    def metric(self):
        field = self.rng.choice([self.narrow()] * 3 + ([] if self.path else NUMBERS + ["boolean", "date"]))
        return self.with_missing({"field": field}, field)

    def cardinality(self):
        field = self.any_field()
        body = {"field": field}
        if self.rng.random() < 0.3:
            body["precision_threshold"] = self.rng.choice([10, 100, 40_000])
        return self.with_missing(body, field)

    def extended_stats(self):
        body = {"field": self.narrow()}
        return {**body, "sigma": self.rng.choice([0, 1, 3])} if self.rng.random() < 0.4 else body

    def percentiles(self):
        body = {"field": self.narrow()}
        if self.rng.random() < 0.4:
            body["percents"] = sorted(self.rng.sample([1, 10, 25, 50, 75, 90, 99, 99.9], 3))
        if self.rng.random() < 0.3:
            body["keyed"] = False
        if self.rng.random() < 0.3:
            body.update(self.rng.choice([{"tdigest": {"compression": 200}}, {"hdr": {"number_of_significant_value_digits": 3}}]))
        if "hdr" in body:
            body["field"] = "nested.long" if self.path == "nested" else "nested.inner.long" if self.path else "number"
        return body

    def percentile_ranks(self):
        field = self.narrow()
        return {"field": field, "values": sorted({self.values.of(field) for _ in range(3)}), **({"keyed": False} if self.rng.random() < 0.3 else {})}

    def weighted_avg(self):
        weight = {"field": "number", **({"missing": 2} if self.rng.random() < 0.4 else {})}
        return {"value": {"field": self.rng.choice(["long", "double", "float", "longs"])}, "weight": weight}

    def top_hits(self):
        body = {"size": self.rng.randint(1, 4), "_source": self.rng.choice([False, ["keyword", "number"]])}
        if self.rng.random() < 0.6:
            body["sort"] = [{self.rng.choice(["number", "long", "date"]): {"order": "desc"}}, "_doc"]
        if self.rng.random() < 0.2:
            body["from"] = 1
        return body

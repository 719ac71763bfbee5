//! The list of what may differ between two responses to a search. What is not named here is
//! [`Kind::Exact`].
//!
//! A key means something only in its place: `_score` in a source, or an aggregation that is called
//! `took`, is compared like any other.

use serde_json::Value;
use std::collections::BTreeSet;
use tandem_common::budget;

/// The relative tolerance of sums, which depend on the order of their terms, and of what scripts
/// and distances compute.
const FINE: f64 = 1e-9;
/// That of results in which rounded numbers are subtracted from each other, such as variances.
const COARSE: f64 = 1e-6;
/// That of scores, which are computed with 32 bits.
const SCORE: f64 = 1e-4;
/// That of estimates, which depend on the order in which a sketch has got its values.
pub(super) const ESTIMATE: f64 = 0.02;
/// The aggregations with that tolerance.
const ESTIMATES: [&str; 3] = [
    "percentiles",
    "percentile_ranks",
    "median_absolute_deviation",
];
/// The aggregations with the tolerance [`FINE`].
const SUMS: [&str; 7] = [
    "sum",
    "avg",
    "weighted_avg",
    "stats",
    "geo_bounds",
    "scripted_metric",
    "cumulative_sum",
];
/// Those with the tolerance [`COARSE`], beside the pipelines whose type ends in `_bucket`.
const DERIVED: [&str; 11] = [
    "extended_stats",
    "matrix_stats",
    "geo_centroid",
    "significant_terms",
    "significant_text",
    "variable_width_histogram",
    "derivative",
    "serial_diff",
    "bucket_script",
    "moving_fn",
    "moving_avg",
];
/// The queries that give each match the same score.
const CONSTANT: [&str; 9] = [
    "match_all",
    "match_none",
    "constant_score",
    "range",
    "exists",
    "ids",
    "terms",
    "prefix",
    "wildcard",
];

/// What a value is, and so how it is compared.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Kind {
    Exact,
    Ignored,
    /// Its fractions may differ by this share.
    Rounded(f64),
    /// Its numbers may differ by the share [`ESTIMATE`], also whole ones.
    Estimate,
    /// A number of matches, in either of its forms.
    Total,
    /// Names in any order.
    Names,
    Response,
    /// A total with hits, of which there are at most `size` unless the request says otherwise.
    Page {
        size: u64,
    },
    /// The options of a completion suggester, which are hits.
    Completions {
        size: u64,
    },
    Hit,
    Fields,
    Sort,
    InnerHitsByName,
    InnerHits,
    /// The result of an aggregation, or one of its buckets.
    Aggregation,
    Buckets,
    SuggestionsByName,
    Suggestion,
    Correction,
}

/// A place in a response.
#[derive(Clone, Copy)]
pub(super) struct Part<'a> {
    pub(super) kind: Kind,
    /// The part of the search that it answers.
    pub(super) request: &'a Value,
    /// How the scores of its hits are compared.
    scores: Kind,
    /// How estimates are compared.
    estimates: Kind,
    search: &'a Value,
    followers: &'a BTreeSet<String>,
}

impl<'a> Part<'a> {
    pub(super) fn response(search: &'a Value, followers: &'a BTreeSet<String>) -> Self {
        let query = search["query"].to_string();
        let is_reproducible = search["rescore"].is_null()
            && !query.contains("random")
            && !query.contains("rewrite")
            && needs_no_statistics(&search["query"]);
        let scores = if is_reproducible {
            Kind::Rounded(SCORE)
        } else {
            Kind::Ignored
        };
        Self {
            kind: Kind::Response,
            request: search,
            scores,
            estimates: Kind::Estimate,
            search,
            followers,
        }
    }

    /// Lets estimates differ only by rounding.
    pub(super) fn with_equal_estimates(self) -> Self {
        Self {
            estimates: Kind::Rounded(COARSE),
            ..self
        }
    }

    pub(super) fn with(self, kind: Kind) -> Self {
        Self { kind, ..self }
    }

    pub(super) fn score(self) -> Self {
        self.with(self.scores)
    }

    /// The member `key` of the objects `old` and `new`.
    pub(super) fn below(self, key: &str, old: &Value, new: &Value) -> Self {
        let request = self.request;
        self.with(match (self.kind, key) {
            // How the search was run. A response with failed shards does not get here.
            (
                Kind::Response,
                "took" | "phase_took" | "_shards" | "num_reduce_phases" | "profile"
                | "processor_results",
            ) => Kind::Ignored,
            (Kind::Response, "terminated_early") if request["terminate_after"].is_null() => {
                Kind::Ignored
            }
            (Kind::Response, "pit_id" | "tandem") => Kind::Ignored,
            (Kind::Response, "hits") => Kind::Page { size: 10 },
            (Kind::Response, "aggregations") => Kind::Aggregation,
            (Kind::Response, "suggest") => {
                return Self {
                    kind: Kind::SuggestionsByName,
                    request: &request["suggest"],
                    ..self
                };
            }

            (Kind::Page { .. }, "total") => Kind::Total,
            // The module `hits` compares the list, with its scores.
            (Kind::Page { .. }, "hits" | "max_score") => Kind::Ignored,
            // What a copy does not keep.
            (Kind::Hit | Kind::Fields, "_seq_no" | "_primary_term") => Kind::Ignored,
            (Kind::Hit, "_type" | "_shard" | "_node" | "_explanation") => Kind::Ignored,
            (Kind::Hit, "_version")
                if !old["_index"]
                    .as_str()
                    .is_some_and(|index| self.followers.contains(index)) =>
            {
                Kind::Ignored
            }
            (Kind::Hit, "_score") => self.scores,
            (Kind::Hit, "matched_queries" | "_ignored") => Kind::Names,
            (Kind::Hit, "sort") => Kind::Sort,
            (Kind::Hit, "fields") => Kind::Fields,
            (Kind::Fields, _) if request["script_fields"].get(key).is_some() => Kind::Rounded(FINE),
            (Kind::Hit, "inner_hits") => Kind::InnerHitsByName,
            (Kind::InnerHitsByName, _) => {
                // Inner hits are scored by their own query, even inside a filter.
                let request = inner_request(self.search, key).unwrap_or(&Value::Null);
                return Self {
                    kind: Kind::InnerHits,
                    request,
                    scores: Kind::Ignored,
                    ..self
                };
            }
            (Kind::InnerHits, "hits") => Kind::Page { size: 3 },

            (Kind::Aggregation, _) => return self.in_aggregation(key, old, new),
            (Kind::Buckets, _) => Kind::Aggregation,
            (Kind::Rounded(_) | Kind::Estimate, _) if formats_other_number(key, old, new) => {
                Kind::Ignored
            }
            (Kind::Rounded(_) | Kind::Estimate, _) => self.kind,

            (Kind::SuggestionsByName, _) => {
                return Self {
                    kind: Kind::Suggestion,
                    request: &request[key],
                    ..self
                };
            }
            (Kind::Suggestion, "options") => match request.get("completion") {
                Some(request) => {
                    return Self {
                        kind: Kind::Completions { size: 5 },
                        request,
                        scores: Kind::Rounded(SCORE),
                        ..self
                    };
                }
                None => Kind::Correction,
            },
            // These are term statistics, in which deleted documents count.
            (Kind::Correction, "freq") => Kind::Ignored,
            (Kind::Correction, "score") if request.get("phrase").is_some() => Kind::Ignored,
            (Kind::Correction, "score") => Kind::Rounded(SCORE),
            _ => Kind::Exact,
        })
    }

    fn in_aggregation(self, key: &str, old: &Value, new: &Value) -> Self {
        let inner = ["aggs", "aggregations"]
            .into_iter()
            .find_map(|name| self.request[name].get(key));
        if let Some(request) = inner
            && old[key].is_object()
        {
            return Self { request, ..self };
        }
        if let ("hits", Some(request)) = (key, self.request.get("top_hits")) {
            return Self {
                kind: Kind::Page { size: 3 },
                request,
                ..self
            };
        }
        let is_of_histogram = self.request.get("variable_width_histogram").is_some();
        self.with(match key {
            "buckets" => Kind::Buckets,
            "doc_count_error_upper_bound" => Kind::Ignored,
            "key" if !is_of_histogram => Kind::Exact,
            "keys" | "meta" | "min" | "max" => Kind::Exact,
            _ if formats_other_number(key, old, new) => Kind::Ignored,
            _ if keys(self.request).any(|name| ESTIMATES.contains(&name)) => self.estimates,
            _ => keys(self.request)
                .find_map(tolerance)
                .map_or(Kind::Exact, Kind::Rounded),
        })
    }

    /// The item at `place` of an array.
    pub(super) fn at(self, place: usize) -> Self {
        self.with(match self.kind {
            Kind::Sort => match sort_fields(&self.request["sort"]).get(place).copied() {
                Some("_score") => self.scores,
                Some("_doc" | "_shard_doc" | "_seq_no") => Kind::Ignored,
                Some("_geo_distance" | "_script") => Kind::Rounded(FINE),
                _ => Kind::Exact,
            },
            Kind::Buckets => Kind::Aggregation,
            Kind::Rounded(_) | Kind::Estimate | Kind::Suggestion | Kind::Correction => self.kind,
            _ => Kind::Exact,
        })
    }
}

fn keys(object: &Value) -> impl Iterator<Item = &str> {
    object
        .as_object()
        .into_iter()
        .flat_map(|object| object.keys().map(String::as_str))
}

/// Requests give one value in place of a list of one.
fn items(value: &Value) -> &[Value] {
    value
        .as_array()
        .map_or(std::slice::from_ref(value), Vec::as_slice)
}

fn sort_fields(sort: &Value) -> Vec<&str> {
    items(sort)
        .iter()
        .flat_map(|item| item.as_str().into_iter().chain(keys(item)))
        .collect()
}

fn tolerance(aggregation: &str) -> Option<f64> {
    let is_derived = DERIVED.contains(&aggregation) || aggregation.ends_with("_bucket");
    SUMS.contains(&aggregation)
        .then_some(FINE)
        .or(is_derived.then_some(COARSE))
}

/// Whether `key` is the text of a number that is not the same in both. Then the comparison of that
/// number decides.
fn formats_other_number(key: &str, old: &Value, new: &Value) -> bool {
    key.strip_suffix("_as_string")
        .is_some_and(|number| old[number] != new[number])
}

/// Whether the scores of a query are known not to depend on term statistics, which differ between
/// copies.
fn needs_no_statistics(query: &Value) -> bool {
    budget::tick();
    keys(query).all(|name| match name {
        "bool" => ["must", "should"]
            .into_iter()
            .flat_map(|clause| items(&query[name][clause]))
            .all(needs_no_statistics),
        "function_score" | "script_score" | "nested" => needs_no_statistics(&query[name]["query"]),
        _ => CONSTANT.contains(&name),
    })
}

/// Finds the definition of the inner hits `name`, in a query or a `collapse`.
fn inner_request<'a>(request: &'a Value, name: &str) -> Option<&'a Value> {
    budget::tick();
    match request {
        Value::Array(requests) => requests
            .iter()
            .find_map(|request| inner_request(request, name)),
        Value::Object(members) => {
            let by_default = ["path", "type", "parent_type"]
                .into_iter()
                .find_map(|key| members.get(key));
            let mut defined = members.get("inner_hits").into_iter().flat_map(items);
            let found = defined.find(|inner| {
                inner.get("name").or(by_default).and_then(Value::as_str) == Some(name)
            });
            found.or_else(|| {
                members
                    .values()
                    .find_map(|request| inner_request(request, name))
            })
        }
        _ => None,
    }
}

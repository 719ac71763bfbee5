//! The catalogue of query types, and the trait that they implement.

use super::{Built, Query, QueryContext};
use crate::Lookup;
use serde_json::Value;
use std::any::Any;
use std::fmt::Debug;
use tandem_common::Result;
use tandem_common::json::Node;
use tandem_script::Script;

/// A parsed query, without its `boost` and `_name`.
pub(crate) trait QueryBuilder: Any + Debug + Send + Sync {
    /// Builds the tantivy query for one shard.
    fn build(&self, context: &QueryContext<'_>) -> Result<Built>;

    /// Returns its field, if it searches the terms of exactly one.
    fn field(&self) -> Option<&str> {
        None
    }

    /// Returns the queries directly inside it.
    fn children(&self) -> Vec<&Query> {
        Vec::new()
    }

    /// Whether this is a joining query, whose inner queries match different documents than the
    /// query itself.
    fn is_join(&self) -> bool {
        false
    }

    /// Returns how many leaf clauses it counts as. Compound queries are counted through their
    /// children, and full-text queries count their own terms.
    fn leaves(&self, _: &QueryContext<'_>) -> usize {
        0
    }

    /// Whether it has the same terms on every index. A query that expands fuzzy terms or patterns
    /// does not.
    fn has_fixed_terms(&self) -> bool {
        false
    }

    /// Returns its body as OpenSearch shows it in the error for a negative boost.
    fn to_json(&self, boost: f32) -> Value {
        super::to_json::object([], boost)
    }

    /// Returns the scripts that filter or score its matches.
    fn scripts(&self) -> Vec<&Script> {
        Vec::new()
    }

    /// Returns the documents that it refers to.
    fn lookups(&self) -> Vec<Lookup> {
        Vec::new()
    }
}

/// Parses the body of a query at a nesting depth.
type Parser = fn(&Node<'_>, usize) -> Result<Query>;

pub(super) const PARSERS: &[(&str, Parser)] = &[
    ("bool", super::bool::parse),
    ("boosting", super::scoring::boosting::parse),
    ("constant_score", super::constant_score::parse),
    ("dis_max", super::dis_max::parse),
    ("distance_feature", super::scoring::distance_feature::parse),
    ("exists", |body, _| super::exists::parse(body)),
    ("function_score", super::scoring::function_score::parse),
    ("geo_bounding_box", |body, _| {
        super::geo::parse("geo_bounding_box", body)
    }),
    ("geo_distance", |body, _| {
        super::geo::parse("geo_distance", body)
    }),
    ("geo_polygon", |body, _| {
        super::geo::parse("geo_polygon", body)
    }),
    ("hybrid", super::hybrid::parse),
    ("has_child", super::join::parse_has_child),
    ("has_parent", super::join::parse_has_parent),
    ("geo_shape", |body, _| {
        super::shapes::parse("geo_shape", body)
    }),
    ("ids", |body, _| super::ids::parse(body)),
    ("knn", super::knn::parse),
    ("match", |body, _| super::match_::parse(body)),
    ("match_all", |body, _| super::match_all::parse(body)),
    ("match_bool_prefix", |body, _| {
        super::match_bool_prefix::parse(body)
    }),
    ("match_none", |body, _| super::match_all::parse_none(body)),
    ("match_phrase", |body, _| super::match_phrase::parse(body)),
    ("more_like_this", |body, _| {
        super::more_like_this::parse(body)
    }),
    ("multi_match", |body, _| super::multi_match::parse(body)),
    ("nested", super::nested::parse),
    ("neural_sparse", super::scoring::neural_sparse::parse),
    ("parent_id", |body, _| super::join::parse_parent_id(body)),
    ("percolate", |body, _| super::percolate::parse(body)),
    ("prefix", |body, _| super::pattern::parse("prefix", body)),
    ("query_string", |body, _| super::query_string::parse(body)),
    ("range", |body, _| super::range::parse(body)),
    ("rank_feature", super::scoring::rank_feature::parse),
    ("script", super::scoring::script::parse),
    ("script_score", super::scoring::script_score::parse),
    ("simple_query_string", |body, _| {
        super::simple_query_string::parse(body)
    }),
    ("term", |body, _| super::term::parse(body)),
    ("terms", super::terms::parse),
    ("terms_set", |body, _| super::terms_set::parse(body)),
    ("combined_fields", |body, _| {
        super::combined_fields::parse(body)
    }),
    ("common", |body, _| super::common_terms::parse(body)),
    ("field_masking_span", |body, depth| {
        super::positional::parse_span("span_field_masking", body, depth)
    }),
    ("fuzzy", |body, _| super::fuzzy_query::parse(body)),
    ("intervals", super::positional::parse_intervals),
    ("match_phrase_prefix", |body, _| {
        super::match_phrase_prefix::parse(body)
    }),
    ("regexp", |body, _| super::regexp::parse(body)),
    ("span_containing", |body, depth| {
        super::positional::parse_span("span_containing", body, depth)
    }),
    ("span_field_masking", |body, depth| {
        super::positional::parse_span("span_field_masking", body, depth)
    }),
    ("span_first", |body, depth| {
        super::positional::parse_span("span_first", body, depth)
    }),
    ("span_gap", |body, depth| {
        super::positional::parse_span("span_gap", body, depth)
    }),
    ("span_multi", |body, depth| {
        super::positional::parse_span("span_multi", body, depth)
    }),
    ("span_near", |body, depth| {
        super::positional::parse_span("span_near", body, depth)
    }),
    ("span_not", |body, depth| {
        super::positional::parse_span("span_not", body, depth)
    }),
    ("span_or", |body, depth| {
        super::positional::parse_span("span_or", body, depth)
    }),
    ("span_term", |body, depth| {
        super::positional::parse_span("span_term", body, depth)
    }),
    ("span_within", |body, depth| {
        super::positional::parse_span("span_within", body, depth)
    }),
    ("template", super::wrapper::parse_template),
    ("wrapper", super::wrapper::parse),
    ("wildcard", |body, _| {
        super::pattern::parse("wildcard", body)
    }),
    ("xy_shape", |body, _| super::shapes::parse("xy_shape", body)),
];

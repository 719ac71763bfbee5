//! Decides whether the mapping of a shard, or the range of a date field there, rules out every
//! match of a query.

use super::Query;
use super::bool::BoolQuery;
use super::ids::IdsQuery;
use super::range::RangeQuery;
use super::terms_bitmap::BitmapQuery;
use crate::query_phase::query_phase;
use crate::source::SearchSource;
use serde_json::json;
use tandem_common::Settings;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::{LeafField, Mapping};
use tantivy::u64_to_i64;

impl Query {
    /// Whether it can match on a shard. False positives are possible.
    pub fn can_match(&self, shard: &ShardSearcher, settings: &Settings, now_millis: i64) -> bool {
        let can_match = |query: &Query| query.can_match(shard, settings, now_millis);
        let may_find = |query: Query| {
            let found = SearchSource::parse(&json!({"size": 0, "track_total_hits": 1})).and_then(
                |source| {
                    query_phase(
                        shard,
                        &SearchSource {
                            query: Some(query),
                            ..source
                        },
                        now_millis,
                        settings,
                    )
                },
            );
            !found.is_ok_and(|found| found.total == Some(0))
        };
        let field_type = |field: &str| {
            shard
                .schema
                .mapping()
                .field(field)
                .map(|(_, leaf)| leaf.field_type)
        };
        if let Some(BoolQuery {
            must,
            filter,
            should,
            ..
        }) = self.downcast::<BoolQuery>()
        {
            let needs_should = must.is_empty() && filter.is_empty() && !should.is_empty();
            return if needs_should {
                should.iter().any(can_match)
            } else {
                must.iter().chain(filter).all(can_match)
            };
        }
        if let Some(range) = self
            .downcast::<RangeQuery>()
            .filter(|range| field_type(&range.field).is_some_and(|it| it.is_date()))
        {
            // A range is ruled out only if all values are on one side of it.
            if is_beside(range, shard, now_millis) == Some(true) {
                return false;
            }
            // The bounds of a column include deleted and hidden documents.
            let halves = [
                RangeQuery {
                    lower: None,
                    ..range.clone()
                },
                RangeQuery {
                    upper: None,
                    ..range.clone()
                },
            ];
            return halves
                .into_iter()
                .all(|half| may_find(Query::new("range", half)));
        }
        match self.type_name {
            "match_none" => false,
            "ids" => self
                .downcast::<IdsQuery>()
                .is_some_and(|ids| !ids.values.is_empty()),
            "constant_score" => self.children().into_iter().all(can_match),
            "term" | "terms" | "prefix" | "wildcard" | "range" | "exists" => {
                let is_constant = |field: &str| {
                    field == "_index" || (!field.starts_with('_') && field_type(field).is_none())
                };
                let field = self
                    .downcast::<BitmapQuery>()
                    .map(|bitmap| bitmap.field.as_str())
                    .or_else(|| self.field());
                !field.is_some_and(is_constant) || may_find(self.clone())
            }
            _ => true,
        }
    }

    /// Returns the ranges that every match lies in.
    pub fn required_ranges(&self) -> RequiredRanges<'_> {
        let mut ranges = Vec::new();
        let mut required = vec![self];
        while let Some(query) = required.pop() {
            ranges.extend(query.downcast::<RangeQuery>());
            if let Some(BoolQuery { must, filter, .. }) = query.downcast::<BoolQuery>() {
                required.extend(must.iter().chain(filter));
            } else if query.type_name == "constant_score" {
                required.extend(query.children());
            }
        }
        RequiredRanges(ranges)
    }
}

/// The ranges that every match of a query lies in. Those of dates can rule out a shard without a
/// search.
#[derive(Debug)]
pub struct RequiredRanges<'a>(Vec<&'a RangeQuery>);

impl RequiredRanges<'_> {
    /// Whether one of them is of a date field in this mapping.
    pub fn has_date(&self, mapping: &Mapping) -> bool {
        self.0
            .iter()
            .any(|range| date_field(range, mapping).is_some())
    }

    /// Whether all dates of a shard lie on one side of a range. Blocks the first time that a
    /// segment is asked.
    pub fn rule_out(&self, shard: &ShardSearcher, now_millis: i64) -> bool {
        self.0
            .iter()
            .any(|range| is_beside(range, shard, now_millis) == Some(true))
    }
}

/// Returns the field of a range if it is a date with doc values.
fn date_field<'m>(range: &RangeQuery, mapping: &'m Mapping) -> Option<&'m LeafField> {
    mapping
        .field(&range.field)
        .map(|(_, leaf)| leaf)
        .filter(|leaf| leaf.field_type.is_date() && leaf.options().doc_values)
}

/// Whether all values of a date field lie on one side of a range, by the bounds of its columns.
/// `None` if only a search can tell, or if it has an error to report.
fn is_beside(range: &RangeQuery, shard: &ShardSearcher, now_millis: i64) -> Option<bool> {
    // A derived field may hide a mapped one.
    if !shard.derived.is_empty() {
        return None;
    }
    let leaf = date_field(range, shard.schema.mapping())?;
    let (lower, upper) = range.date_ends(now_millis, leaf).ok()?;
    let mut are_below = true;
    let mut are_above = true;
    for (segment, view) in shard.searcher.segment_readers().iter().zip(shard.views()) {
        let Some(column) = view
            .numbers(segment, &leaf.path)
            .ok()?
            .filter(|column| column.rows() > 0)
        else {
            continue;
        };
        let least = u64_to_i64(column.least());
        let most = u64_to_i64(column.most());
        are_below &=
            lower.is_some_and(|lower| most < lower || (most == lower && !range.include_lower));
        are_above &=
            upper.is_some_and(|upper| least > upper || (least == upper && !range.include_upper));
    }
    Some(are_below || are_above)
}

//! Decides whether the mapping of a shard, or the range of a date field there, rules out every match of a query.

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

impl Query {
    /// Whether it can match on a shard. False positives are possible.
    pub fn can_match(&self, shard: &ShardSearcher, settings: &Settings, now_millis: i64) -> bool {
        let can_match = |query: &Query| query.can_match(shard, settings, now_millis);
        let may_find = |query: Query| {
            let found = SearchSource::parse(&json!({"size": 0, "track_total_hits": 1}))
                .and_then(|source| query_phase(shard, &SearchSource { query: Some(query), ..source }, now_millis, settings));
            !found.is_ok_and(|found| found.total == Some(0))
        };
        let field_type = |field: &str| shard.schema.mapping().field(field).map(|(_, leaf)| leaf.field_type);
        if let Some(BoolQuery { must, filter, should, .. }) = self.downcast::<BoolQuery>() {
            let needs_should = must.is_empty() && filter.is_empty() && !should.is_empty();
            return if needs_should { should.iter().any(can_match) } else { must.iter().chain(filter).all(can_match) };
        }
        if let Some(range) = self.downcast::<RangeQuery>().filter(|range| field_type(&range.field).is_some_and(|it| it.is_date())) {
            // A range is ruled out only if all values are on one side of it.
            let halves = [RangeQuery { lower: None, ..range.clone() }, RangeQuery { upper: None, ..range.clone() }];
            return halves.into_iter().all(|half| may_find(Query::new("range", half)));
        }
        match self.type_name {
            "match_none" => false,
            "ids" => self.downcast::<IdsQuery>().is_some_and(|ids| !ids.values.is_empty()),
            "constant_score" => self.children().into_iter().all(can_match),
            "term" | "terms" | "prefix" | "wildcard" | "range" | "exists" => {
                let is_constant = |field: &str| field == "_index" || (!field.starts_with('_') && field_type(field).is_none());
                let field = self.downcast::<BitmapQuery>().map(|bitmap| bitmap.field.as_str()).or_else(|| self.field());
                !field.is_some_and(is_constant) || may_find(self.clone())
            }
            _ => true,
        }
    }
}

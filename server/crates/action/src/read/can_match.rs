//! Decides which shards count in `_shards.skipped`: those where the mapping or the range of a date field rules out every match.
//!
//! OpenSearch uses a separate round of requests for this. A query without matches is cheap here, so it runs anyway and is classified
//! afterwards.

use serde_json::{Map, Value, json};
use tandem_common::Settings;
use tandem_index::searcher::ShardSearcher;
use tandem_query::{SearchSource, query_phase};

/// The default of `pre_filter_shard_size`, unless the search is sorted by a field.
const PRE_FILTER_SHARDS: usize = 128;

/// Whether a search of this many shards reports skipped ones.
pub(super) fn applies(source: &SearchSource, shards: usize, pre_filter_shard_size: Option<usize>) -> bool {
    let is_sorted = source.sort.first().is_some_and(|sort| !sort.field.starts_with('_'));
    shards > pre_filter_shard_size.unwrap_or(if is_sorted { 1 } else { PRE_FILTER_SHARDS })
        && source.suggest.is_empty()
        && source.resolved.statistics.is_none()
        && !source.aggregations.as_ref().is_some_and(|aggregations| sees_all_documents(&aggregations.to_json()))
}

/// Whether an aggregation also reads the documents that do not match.
fn sees_all_documents(aggregations: &Value) -> bool {
    let mut each = aggregations.as_object().into_iter().flat_map(Map::values);
    each.any(|aggregation| aggregation.get("global").is_some() || aggregation["terms"]["min_doc_count"] == 0)
}

/// The shard to check.
pub(super) struct Shard<'s> {
    pub(super) searcher: &'s ShardSearcher,
    pub(super) settings: &'s Settings,
    pub(super) now_millis: i64,
}

impl Shard<'_> {
    /// Whether the JSON of a query cannot match here.
    pub(super) fn rules_out(&self, query: &Value) -> bool {
        let Some((name, body)) = query.as_object().and_then(|query| query.iter().next()) else { return false };
        let field = body.as_object().and_then(|body| body.keys().find(|key| !matches!(key.as_str(), "boost" | "_name")));
        let field = field.map_or("", String::as_str);
        let field_type = |field: &str| self.searcher.schema.mapping().field(field).map(|(_, leaf)| leaf.field_type);
        let is_constant = |field: &str| field == "_index" || (!field.starts_with('_') && field_type(field).is_none());
        match name.as_str() {
            "match_none" => true,
            "ids" => clauses(&body["values"]).is_empty(),
            "constant_score" => self.rules_out(&body["filter"]),
            "bool" => match (clauses(&body["must"]), clauses(&body["filter"]), clauses(&body["should"])) {
                ([], [], should) => !should.is_empty() && should.iter().all(|clause| self.rules_out(clause)),
                (must, filter, _) => must.iter().chain(filter).any(|clause| self.rules_out(clause)),
            },
            "range" if field_type(field).is_some_and(|field_type| field_type.is_date()) => self.is_outside(field, &body[field]),
            "term" | "terms" | "prefix" | "wildcard" | "range" => is_constant(field) && self.finds_nothing(query),
            "exists" => body["field"].as_str().is_some_and(is_constant) && self.finds_nothing(query),
            _ => false,
        }
    }

    /// Whether all values of a field are on one side of a range.
    fn is_outside(&self, field: &str, range: &Value) -> bool {
        [["gt", "gte", "from"], ["lt", "lte", "to"]].iter().any(|bound| {
            let mut half = range.as_object().cloned().unwrap_or_default();
            half.retain(|key, _| !bound.contains(&key.as_str()));
            self.finds_nothing(&json!({"range": {field: half}}))
        })
    }

    fn finds_nothing(&self, query: &Value) -> bool {
        let source = SearchSource::parse(&json!({"query": query, "size": 0, "track_total_hits": 1}));
        source
            .and_then(|source| query_phase(self.searcher, &source, self.now_millis, self.settings))
            .is_ok_and(|found| found.total == Some(0))
    }
}

fn clauses(value: &Value) -> &[Value] {
    match value {
        Value::Null => &[],
        Value::Array(clauses) => clauses,
        one => std::slice::from_ref(one),
    }
}

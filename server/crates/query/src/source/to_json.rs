//! Converts a search back to a request body.

use super::{Collapse, PointInTime, Rescorer, SearchSource, Slice, TrackTotalHits};
use crate::highlight::Highlight;
use crate::{Aggregations, Query, SortSpec, StoredFields, SuggestRequest};
use serde_json::{Map, Value, json};

impl SearchSource {
    /// Serializes to a body that another node can pass to [`SearchSource::parse`].
    pub fn to_json(&self) -> Value {
        let mut out = Map::new();
        let mut put = |key: &str, value: Option<Value>| {
            if let Some(value) = value {
                out.insert(key.to_owned(), value);
            }
        };
        put("query", self.query.as_ref().map(Query::to_json));
        put("post_filter", self.post_filter.as_ref().map(Query::to_json));
        put("from", self.from.map(Value::from));
        put("size", self.size.map(Value::from));
        put(
            "sort",
            (!self.sort.is_empty()).then(|| self.sort.iter().map(SortSpec::to_json).collect()),
        );
        put(
            "_source",
            (self.source_is_asked || self.source.is_off()).then(|| self.source.to_json()),
        );
        put(
            "track_total_hits",
            self.track_total_hits.map(|track| match track {
                TrackTotalHits::Exact => true.into(),
                TrackTotalHits::Off => false.into(),
                TrackTotalHits::UpTo(limit) => limit.into(),
            }),
        );
        put(
            "suggest",
            (!self.suggest.is_empty())
                .then(|| self.suggest.iter().map(SuggestRequest::to_json).collect()),
        );
        put(
            "aggregations",
            self.aggregations.as_ref().map(Aggregations::to_json),
        );
        put("min_score", self.min_score.map(|score| json!(score)));
        put("version", self.version.then(|| true.into()));
        put(
            "seq_no_primary_term",
            self.seq_no_primary_term.then(|| true.into()),
        );
        put("track_scores", self.track_scores.then(|| true.into()));
        put("search_after", self.search_after.clone().map(Value::from));
        put(
            "timeout",
            self.timeout
                .map(|timeout| format!("{}ms", timeout.as_millis()).into()),
        );
        put(
            "terminate_after",
            (self.terminate_after != 0).then(|| self.terminate_after.into()),
        );
        put(
            "stored_fields",
            self.stored_fields.as_ref().map(StoredFields::to_json),
        );
        let column = |(field, format): &(String, Option<String>)| match format {
            Some(format) => json!({"field": field, "format": format}),
            None => json!(field),
        };
        put(
            "docvalue_fields",
            (!self.docvalue_fields.is_empty())
                .then(|| self.docvalue_fields.iter().map(column).collect()),
        );
        put(
            "fields",
            (!self.fields.is_empty()).then(|| self.fields.iter().map(column).collect()),
        );
        put("highlight", self.highlight.as_ref().map(Highlight::to_json));
        put(
            "script_fields",
            (!self.script_fields.is_empty()).then(|| self.script_fields.to_json()),
        );
        put(
            "derived",
            (!self.derived.is_empty()).then(|| json!(self.derived)),
        );
        put("explain", self.explain.then(|| true.into()));
        put("profile", self.profile.then(|| true.into()));
        put("pit", self.pit.as_ref().map(PointInTime::to_json));
        put("slice", self.slice.as_ref().map(Slice::to_json));
        put("collapse", self.collapse.as_ref().map(Collapse::to_json));
        put(
            "rescore",
            (!self.rescore.is_empty())
                .then(|| self.rescore.iter().map(Rescorer::to_json).collect()),
        );
        let boosts = self
            .indices_boost
            .iter()
            .map(|(index, boost)| json!({index: boost}));
        put(
            "indices_boost",
            (!self.indices_boost.is_empty()).then(|| boosts.collect()),
        );
        out.into()
    }
}

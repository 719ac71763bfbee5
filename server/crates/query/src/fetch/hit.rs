//! A search hit, as nodes exchange it.

use crate::TotalRelation;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Map, Value};

/// A search hit. Rarely used fields are boxed, because a page of hits is moved several times.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Hit {
    /// The document id; empty with `stored_fields: _none_`.
    pub id: String,
    /// The score, if requested.
    pub score: Option<f32>,
    /// `_source`, after source filtering.
    pub source: Option<Box<RawValue>>,
    /// The custom routing value, if any.
    pub routing: Option<String>,
    /// The version, if requested.
    pub version: Option<i64>,
    /// The sequence number of the document's last change, if requested.
    pub seq_no: Option<i64>,
    /// The primary term of the document's last change, if requested.
    pub primary_term: Option<u64>,
    /// The sort values; empty when sorting by score alone.
    pub sort: Vec<Value>,
    /// `_ignored`: the fields whose values were skipped at index time.
    pub ignored: Vec<String>,
    /// The requested values, by field name.
    pub fields: Option<Box<Map<String, Value>>>,
    /// The named queries that match the hit, each with its score, or with 0 if scores were not
    /// requested.
    #[serde(default)]
    pub matched_queries: Vec<(String, f32)>,
    /// `_nested`: which object of its document a nested hit is.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub nested: Option<Box<Value>>,
    /// The highlighted fragments, by field name.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub highlight: Option<Box<Map<String, Value>>>,
    /// How the score was computed, if requested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub explanation: Option<Box<RawValue>>,
    /// Where the hit and its inner hits were found. It is shown with explanations.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub origin: Option<Box<HitOrigin>>,
    /// The requested inner hits.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub inner_hits: Vec<InnerHits>,
}

/// The shard copy that found a hit.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct HitOrigin {
    /// The shard, as `[index][0]`.
    pub shard: String,
    /// The id of the node.
    pub node: String,
}

/// The nested objects, children, parent or collapsed group of a hit.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct InnerHits {
    /// Their key in the response.
    pub name: String,
    /// The number of matches, if they were counted.
    pub total: Option<u64>,
    /// Whether `total` is exact.
    pub relation: TotalRelation,
    /// The highest score, if hits have scores.
    pub max_score: Option<f32>,
    /// The hits, each with its index. An empty name means the index of the outer hit.
    pub hits: Vec<(String, Hit)>,
}

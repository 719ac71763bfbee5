//! The result of the query phase.

use crate::aggregations::{Held, Partial};
use crate::{SortSpec, SortValue, TrackTotalHits};
use serde::{Deserialize, Serialize};
use serde_json::Value;
use smallvec::SmallVec;
use std::cmp::Ordering;
use tantivy::DocAddress;

/// Whether a total is exact.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TotalRelation {
    /// The total is exact.
    #[serde(rename = "eq")]
    Equal,
    /// The total is a lower bound.
    #[serde(rename = "gte")]
    AtLeast,
}

/// One of the top docs of a shard.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TopDoc {
    /// The position of its shard among the reduced results; 0 before the reduce.
    pub shard_position: u32,
    /// The segment ordinal in the searcher that found the document.
    pub segment: u32,
    /// The doc id within the segment.
    pub doc: u32,
    /// The score, if scores were requested.
    pub score: Option<f32>,
    /// The sort values; empty when sorting by score alone.
    pub sort: SmallVec<[SortValue; 1]>,
    /// The sequence number of the last operation on the document.
    pub seq_no: i64,
}

impl TopDoc {
    pub(crate) fn address(&self) -> DocAddress {
        DocAddress::new(self.segment, self.doc)
    }
}

/// The result of the query phase on one shard.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct QueryResult {
    /// The number of matches, capped by `track_total_hits`; `None` if they are not counted.
    pub total: Option<u64>,
    /// Whether `total` is exact.
    pub relation: TotalRelation,
    /// The highest score, if scores were requested and a document matched.
    pub max_score: Option<f32>,
    /// At most `from + size` top docs, best first.
    #[serde(rename = "winners")]
    pub top_docs: Vec<TopDoc>,
    /// Whether the search timed out.
    pub timed_out: bool,
    /// Whether `terminate_after` was reached.
    pub terminated_early: bool,
    /// The partial aggregation results, if any. Serialized separately, because JSON cannot
    /// represent all their numbers.
    #[serde(skip)]
    pub aggregations: Option<Vec<Partial>>,
    /// The memory held by `aggregations`.
    #[serde(skip)]
    pub held: Held,
    /// The shard's best value of the primary sort field, if shards are ordered by that field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub best_value: Option<SortValue>,
    /// The value of the `collapse` field of each top doc. With `subqueries`, that of each of their
    /// documents, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub groups: Vec<Value>,
    /// For a `hybrid` query, the top docs of each subquery. They replace `top_docs`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub subqueries: Vec<Vec<TopDoc>>,
    /// The shard's `searches` and `aggregations` for the `profile` of the response.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub profile: Option<Value>,
}

impl QueryResult {
    /// Returns the empty result of a skipped shard.
    pub fn nothing() -> Self {
        QueryResult {
            total: Some(0),
            relation: TotalRelation::Equal,
            max_score: None,
            top_docs: Vec::new(),
            timed_out: false,
            terminated_early: false,
            aggregations: None,
            held: Held::default(),
            best_value: None,
            groups: Vec::new(),
            subqueries: Vec::new(),
            profile: None,
        }
    }
}

pub(crate) fn counted(track: TrackTotalHits, total: u64) -> (Option<u64>, TotalRelation) {
    match track {
        TrackTotalHits::Off => (None, TotalRelation::AtLeast),
        TrackTotalHits::Exact => (Some(total), TotalRelation::Equal),
        TrackTotalHits::UpTo(limit) if total > limit => (Some(limit), TotalRelation::AtLeast),
        TrackTotalHits::UpTo(_) => (Some(total), TotalRelation::Equal),
    }
}

/// Sorts the top docs of one shard.
pub(crate) fn sort_top_docs<'s>(
    specs: impl IntoIterator<Item = &'s SortSpec> + Clone,
    top_docs: &mut [TopDoc],
) {
    top_docs.sort_by(|a, b| {
        compare_top_docs(specs.clone(), a, b)
            .then_with(|| (a.seq_no, a.segment, a.doc).cmp(&(b.seq_no, b.segment, b.doc)))
    });
}

/// Compares by sort values alone.
pub(crate) fn compare_top_docs<'s>(
    specs: impl IntoIterator<Item = &'s SortSpec>,
    a: &TopDoc,
    b: &TopDoc,
) -> Ordering {
    let mut by_values = specs
        .into_iter()
        .zip(a.sort.iter().zip(&b.sort))
        .map(|(spec, (a, b))| spec.compare(a, b));
    by_values
        .find(|ordering| ordering.is_ne())
        .unwrap_or(Ordering::Equal)
}

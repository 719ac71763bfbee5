//! The body of a search request.

mod check;
mod collapse;
mod inner_hits;
mod mmr;
mod paging;
mod parse;
mod rescore;
#[cfg(test)]
mod tests;
mod to_json;

pub use collapse::Collapse;
pub(crate) use inner_hits::InnerHitsRequest;
pub use mmr::{Mmr, MmrReranker};
pub use paging::{PointInTime, ScrollCursor, Slice};
pub(crate) use parse::{at, text_of};
pub use rescore::Rescorer;

use super::aggregations::Aggregations;
use super::fusion::Fusion;
use super::highlight::Highlight;
use super::query::Query;
use super::resolved::Resolved;
use super::scripts::ScriptFields;
use super::sort::SortSpec;
use super::suggest::SuggestRequest;
use crate::fetch::source_filter::SourceFilter;
use crate::fetch::stored_fields::StoredFields;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::Checkpoint;
use tandem_mapping::DerivedFields;

/// The default of `track_total_hits`.
pub const TRACK_TOTAL_HITS_DEFAULT: u64 = 10_000;

/// The default of `size`.
const SIZE_DEFAULT: usize = 10;

/// A request that contains one of these strings may depend on the time or on random numbers.
/// `andom` covers both `random` and `Random`.
const VOLATILE: [&str; 5] = ["now", "andom", "currentTimeMillis", "nanoTime", "new Date"];

/// How accurately hits are counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TrackTotalHits {
    /// Count all hits.
    Exact,
    /// Do not count. The response has no total.
    Off,
    /// Count up to this limit. Beyond it, the total is a lower bound.
    UpTo(u64),
}

/// A parsed search request. URL parameters may override its fields.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct SearchSource {
    /// The query; `None` matches all documents.
    pub query: Option<Query>,
    /// The number of hits to skip.
    pub from: Option<usize>,
    /// The number of hits to return.
    pub size: Option<usize>,
    /// The sort criteria; empty to sort by score.
    pub sort: Vec<SortSpec>,
    /// The `_source` filter.
    pub source: SourceFilter,
    /// How accurately hits are counted; up to 10,000 if `None`.
    pub track_total_hits: Option<TrackTotalHits>,
    /// Documents with a lower score are excluded.
    pub min_score: Option<f32>,
    /// Whether hits include their version.
    pub version: bool,
    /// Whether hits include their sequence number and primary term.
    pub seq_no_primary_term: bool,
    /// Whether hits have scores although they are sorted by something else.
    pub track_scores: bool,
    /// The sort values after which hits begin.
    pub search_after: Option<Vec<Value>>,
    /// The timeout per shard.
    pub timeout: Option<Duration>,
    /// The maximum number of documents to collect per shard. 0 means no limit, and a negative value
    /// stops immediately.
    pub terminate_after: i64,
    /// The requested stored fields. If set, `_source` is omitted unless it is listed here or
    /// requested explicitly.
    pub stored_fields: Option<StoredFields>,
    /// Whether `_source` was requested explicitly.
    pub source_is_asked: bool,
    /// Whether hits include the scores of their matched named queries.
    pub named_queries_score: bool,
    /// Whether each shard reports the checkpoint of the searcher that it used.
    #[serde(rename = "published")]
    pub reports_checkpoint: bool,
    /// The checkpoints that must be searchable before the shards run the search.
    pub awaited: Option<Awaited>,
    /// The statistics groups that the search is counted in.
    pub stats_groups: Vec<String>,
    /// The fields whose doc values are returned, with their formats.
    pub docvalue_fields: Vec<(String, Option<String>)>,
    /// The maximum clause count of a query; the default if `None`.
    pub clauses_max: Option<usize>,
    /// The requested suggestions.
    pub suggest: Vec<SuggestRequest>,
    /// A filter that applies to hits but not to aggregations.
    #[serde(default)]
    pub post_filter: Option<Query>,
    /// The filter of the alias through which the index is searched. It applies even where the query
    /// is ignored.
    #[serde(default)]
    pub alias_filter: Option<Query>,
    /// Whether to use the request cache; `None` follows the index setting.
    #[serde(default)]
    pub request_cache: Option<bool>,
    /// The requested aggregations.
    #[serde(default)]
    pub aggregations: Option<Aggregations>,
    /// A hash of the request's structure, equal for searches that differ only in the values
    /// searched for.
    #[serde(default)]
    pub shape: u64,
    /// The point in time to search.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub pit: Option<PointInTime>,
    /// The position on one shard, if the search is a scroll.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scroll: Option<ScrollCursor>,
    /// The part of a scroll or point in time to return.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub slice: Option<Slice>,
    /// Score factors by index expression. The first match counts.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub indices_boost: Vec<(String, f32)>,
    /// The factor of `indices_boost` for the index of one shard.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub index_boost: Option<f32>,
    /// Keeps only the best hit for each value of a field.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub collapse: Option<Collapse>,
    /// The rescorers, in the order in which they run.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub rescore: Vec<Rescorer>,
    /// The fields whose values are read from the source, with their formats.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub fields: Vec<(String, Option<String>)>,
    /// The fields to highlight.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub highlight: Option<Highlight>,
    /// The values that scripts compute for each hit. If there are any, `_source` is omitted unless
    /// it is requested explicitly.
    #[serde(default, skip_serializing_if = "ScriptFields::is_empty")]
    pub script_fields: ScriptFields,
    /// The derived fields that only this search has.
    #[serde(default, skip_serializing_if = "DerivedFields::is_empty")]
    pub derived: Arc<DerivedFields>,
    /// Whether hits include an explanation of their score.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub explain: bool,
    /// Whether shards report how long their stages took.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub profile: bool,
    /// The name or definition of a search pipeline.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub search_pipeline: Option<Value>,
    /// How the search pipeline combines the scores of a `hybrid` query.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub fusion: Option<Fusion>,
    /// Whether the response reports on each processor of the search pipeline.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub verbose_pipeline: bool,
    /// `ext.mmr`, until the coordinating node has applied it.
    #[serde(skip)]
    pub mmr: Option<Mmr>,
    /// What the coordinating node has looked up for the shards.
    #[serde(default)]
    pub resolved: Arc<Resolved>,
    /// What its queries have expanded to on the shards of this node.
    #[serde(skip)]
    pub expansions: crate::Expansions,
}

/// The operations that must be visible to a search.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Awaited {
    /// The last required operation of each shard. Shards without an entry do not wait.
    pub checkpoints: Vec<Checkpoint>,
    /// How long to wait for the operations.
    pub timeout: Duration,
}

impl SearchSource {
    /// Whether hits include `_source`, whole or filtered.
    pub(crate) fn shows_source(&self) -> bool {
        match &self.stored_fields {
            None => {
                !self.source.is_off() && (self.source_is_asked || self.script_fields.is_empty())
            }
            Some(StoredFields::None) => false,
            Some(fields) => self.source_is_asked || fields.has_source(),
        }
    }

    /// Returns the request cache key, or `None` if the search is not cacheable. `derived` are the
    /// derived fields of the mapping.
    pub fn cache_key(&self, enabled: bool, derived: &DerivedFields) -> Option<Vec<u8>> {
        let is_kept = self.size() == 0
            && self.request_cache.unwrap_or(enabled)
            && self.suggest.is_empty()
            && !self.profile;
        let key = is_kept
            .then(|| serde_json::to_string(&(self, derived)).ok())
            .flatten()?;
        (!VOLATILE.iter().any(|word| key.contains(word))).then(|| key.into_bytes())
    }

    /// Whether the request has suggestions but no query or aggregations, in which case no query is
    /// run.
    pub fn is_only_suggest(&self) -> bool {
        !self.suggest.is_empty() && self.query.is_none() && self.aggregations.is_none()
    }

    /// Returns the number of hits to skip.
    pub fn from(&self) -> usize {
        self.from.unwrap_or(0)
    }

    /// Returns the number of hits to return.
    pub fn size(&self) -> usize {
        self.size.unwrap_or(SIZE_DEFAULT)
    }

    /// Returns how accurately hits are counted.
    pub fn track_total_hits(&self) -> TrackTotalHits {
        self.track_total_hits
            .unwrap_or(TrackTotalHits::UpTo(TRACK_TOTAL_HITS_DEFAULT))
    }

    /// Whether hits are ordered by score alone, best first.
    pub fn is_by_score(&self) -> bool {
        self.sort.len() < 2 && self.sort.iter().all(SortSpec::is_best_score_first)
    }

    /// Whether hits include their scores.
    pub(crate) fn shows_scores(&self) -> bool {
        self.track_scores
            || self.sort.is_empty()
            || self.sort.iter().any(|spec| spec.field == "_score")
    }

    /// Whether the response includes the highest score.
    pub(crate) fn shows_max_score(&self) -> bool {
        self.size() > 0 && (self.is_by_score() || self.track_scores)
    }

    /// Calls `visitor` with each outermost query, except those in aggregations.
    pub fn visit_queries<'q>(&'q self, visitor: &mut dyn FnMut(&'q Query)) {
        let highlighting = self.highlight.iter().flat_map(Highlight::queries);
        let rescoring = self.rescore.iter().map(|rescorer| &rescorer.query);
        for query in self
            .query
            .iter()
            .chain(&self.post_filter)
            .chain(&self.alias_filter)
            .chain(rescoring)
            .chain(highlighting)
        {
            visitor(query);
            query.visit(&mut |inner| {
                inner
                    .inner_hits()
                    .into_iter()
                    .for_each(|join| join.request.source.visit_queries(visitor))
            });
        }
    }

    /// Returns the filters of nested sorts, which are parsed on the shard.
    pub fn sort_filters(&self) -> impl Iterator<Item = &Value> {
        self.sort
            .iter()
            .filter_map(|spec| spec.nested.as_ref())
            .flat_map(|nested| nested.filters())
    }

    fn has_inner_hits(&self) -> bool {
        let mut found = false;
        self.visit_queries(&mut |query| {
            query.visit(&mut |inner| found |= inner.inner_hits().is_some())
        });
        found
    }

    /// Whether the query phase has left expansions that the fetch phase may need.
    pub fn fetch_reuses_expansions(&self) -> bool {
        let mut has_names = false;
        self.visit_queries(&mut |query| {
            query.visit(&mut |inner| has_names |= inner.name().is_some())
        });
        self.expansions.count() > 0 && (has_names || !self.has_light_fetch())
    }

    /// Whether the fetch phase only loads documents, and runs no queries or scripts on them.
    pub fn has_light_fetch(&self) -> bool {
        !self.explain
            && self.script_fields.is_empty()
            && self.derived.is_empty()
            && self.highlight.is_none()
            && !self.has_inner_hits()
    }
}

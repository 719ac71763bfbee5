//! The query DSL, the search phases on one shard, and the reduction of shard results.
//!
//! - *What it is*: [`query_phase()`] finds the top documents of a shard, [`reduce()`] merges those
//!   of several shards, [`fetch_phase`] loads the hits.
//! - *Types to know*: [`SearchSource`], [`Query`], [`QueryResult`], [`TopDoc`], [`Hit`],
//!   [`SourceFilter`].
//! - **Invariants**: the phases are synchronous and run on the blocking pool; only [`reduce()`] and
//!   searches that a time slice keeps short run inline. A [`TopDoc`] is valid only for the searcher
//!   that found it, so both phases use the same one. Ties are broken by shard, then by index sort,
//!   then by sequence number.
//! - *How it fails*: an invalid request body gives OpenSearch's parsing errors. A query that does
//!   not fit the mapping gives [`tandem_common::Error::QueryShard`].
//! - *How it is tested*: `search_tests.rs` holds the hits and scores of OpenSearch 3.1 for the same
//!   documents.
#![warn(missing_docs)]

mod aggregations;
mod deadline;
mod dictionary;
mod distance_bounds;
mod expansions;
mod explain;
mod failure;
mod fetch;
mod filter;
mod fusion;
mod global_ordinals;
mod highlight;
mod matches;
mod merged_terms;
pub mod query;
pub mod query_phase;
pub mod reduce;
mod resolved;
mod restriction;
mod scripts;
mod shape;
mod sort;
mod source;
mod statistics;
pub mod suggest;
mod term_lookups;
mod term_queries;
mod term_search;
pub mod term_vectors;
#[cfg(test)]
mod tests;
mod threads;
mod top_docs;

pub use aggregations::{
    AggregationResult as AggregationAnswer, Aggregations, Held as HeldMemory,
    Limits as AggregationLimits, Partial as AggregationPartial, Rendered as RenderedAggregations,
    from_wire, to_wire,
};
pub use expansions::Expansions;
pub use explain::{describe_query, explain_document};
pub use fetch::source_filter::SourceFilter;
pub use fetch::stored_fields::{StoredFields, StoredValues};
pub use fetch::{Hit, HitFormat, HitOrigin, InnerHits, RenderedHit, fetch_phase};
pub use fusion::Fusion;
pub use highlight::Highlight;
pub use query::Query;
pub use query_phase::{
    QueryResult, TopDoc, TotalRelation, count, query_phase, query_phase_limited,
};
pub use reduce::{Reduced, reduce};
pub use resolved::{Lookup, Resolved};
pub use restriction::Restriction;
pub use scripts::ScriptFields;
pub use scripts::trial::ScriptTrial;
pub use sort::index_sort::check_index_sort;
pub use sort::{SortOrder, SortSpec, SortValue, check_sort_types, widen_mixed_floats};
pub use source::{
    Awaited, Collapse, PointInTime, Rescorer, ScrollCursor, SearchSource, Slice,
    TRACK_TOTAL_HITS_DEFAULT, TrackTotalHits,
};
pub use source::{Mmr, MmrReranker};
pub use statistics::{Statistics, dfs_phase};
pub use suggest::{
    Correction, CorrectionEntry, SuggestRequest, Suggested, Suggestion, reduce_suggestions, suggest,
};
pub use term_vectors::{TermFilter, TermVectorOptions, term_vectors};
pub use threads::STACK_BYTES;

use sort::keys::index_error;
pub use sort::shard_order::compare_shards;

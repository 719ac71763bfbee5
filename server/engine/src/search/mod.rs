//! The query language and the phases of a search on one shard, and how partial results merge.
//!
//! *What it is*: [`SearchSource`] is what was asked; [`query_phase`] finds the best documents of a shard, [`reduce`] merges
//! those of several, [`fetch_phase`] loads what is shown of them. · *Types to know*: [`SearchSource`], [`Query`],
//! [`QueryResult`], [`TopDoc`], [`Hit`], [`SourceFilter`]. · **Invariants**: everything here is synchronous and belongs on the
//! blocking pool, but for [`reduce`], which is pure, and for searches that end sooner than threads change, within [`Wanted`]; a [`TopDoc`] means something only to the searcher that found it, so both
//! phases must be given the same one; equal documents come in the order of shards, then of the index sort, then of their sequence numbers. · *How it
//! fails*: bad bodies as OpenSearch's parsers say it; what does not fit a shard's mapping as [`tandem_common::Error::QueryShard`]. ·
//! *How it is tested*: `search_tests.rs` holds the hits and scores of OpenSearch 3.1 for the same documents.

mod aggregate;
mod aggregations;
mod collect;
mod constant;
mod fetch;
mod filter;
mod first;
mod index_sort;
mod key_reader;
mod matches;
mod named;
mod patience;
pub mod query;
mod query_phase;
mod reduce;
mod scored;
mod search_after;
mod shape;
mod shard_order;
mod sort;
mod sort_columns;
mod sort_keys;
mod sort_nested;
mod sorted;
mod source;
mod source_filter;
mod stored_fields;
mod suggest;
mod threads;
mod words;

pub use aggregations::{
    AggregationMemory, AggregationResult as AggregationAnswer, Aggregations, Held as HeldMemory, Limits as AggregationLimits,
    Partial as AggregationPartial, Rendered as RenderedAggregations, from_wire, to_wire,
};
pub use fetch::{Hit, fetch_phase};
pub use index_sort::check_index_sort;
pub use patience::Wanted;
pub use query::Query;
pub use query_phase::{QueryResult, TopDoc, TotalRelation, count, query_phase, query_phase_while};
pub use reduce::{Reduced, reduce};
pub use sort::{SortOrder, SortSpec, SortValue, check_sort_types};
pub use source::{Awaited, SearchSource, TRACK_TOTAL_HITS_DEFAULT, TrackTotalHits};
pub use source_filter::SourceFilter;
pub use stored_fields::{StoredFields, StoredValues};
pub use suggest::{SuggestRequest, Suggestion, merge_suggestions, suggest_phase};
pub use threads::STACK_BYTES;

pub use shard_order::compare_shards;
use sort_keys::index_error;

#[cfg(test)]
mod field_type_tests;
#[cfg(test)]
mod paging_tests;
#[cfg(test)]
mod search_tests;
#[cfg(test)]
mod ways_tests;

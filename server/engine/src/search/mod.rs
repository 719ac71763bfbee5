//! The query DSL, the search phases on one shard, and the reduction of shard results.
//!
//! - *What it is*: [`query_phase`] finds the top documents of a shard, [`reduce`] merges those of several shards, [`fetch_phase`] loads
//!   the hits.
//! - *Types to know*: [`SearchSource`], [`Query`], [`QueryResult`], [`TopDoc`], [`Hit`], [`SourceFilter`].
//! - **Invariants**: the phases are synchronous and run on the blocking pool; only [`reduce`] and searches that a time slice keeps short
//!   run inline. A [`TopDoc`] is valid only for the searcher that found it, so both phases use the same one. Ties are broken by shard,
//!   then by index sort, then by sequence number.
//! - *How it fails*: an invalid request body gives OpenSearch's parsing errors. A query that does not fit the mapping gives
//!   [`tandem_common::Error::QueryShard`].
//! - *How it is tested*: `search_tests.rs` holds the hits and scores of OpenSearch 3.1 for the same documents.

mod aggregate;
mod aggregations;
mod block_maxima;
mod collect;
mod constant;
mod deadline;
mod dictionary;
mod explain;
mod failure;
mod fetch;
mod filter;
mod first;
mod fusion;
mod highlight;
mod index_sort;
mod key_reader;
mod matches;
mod named;
mod object_field;
pub mod query;
mod query_phase;
mod reduce;
mod resolved;
mod restriction;
mod scored;
mod script_trial;
mod scripts;
mod search_after;
mod shape;
mod shard_doc;
mod shard_order;
mod sort;
mod sort_cast;
mod sort_columns;
mod sort_fields;
mod sort_geo;
mod sort_keys;
mod sort_nested;
mod sort_script;
mod sorted;
mod source;
mod source_filter;
mod statistics;
mod stored_fields;
mod suggest;
mod term_vectors;
mod threads;
mod ties;
mod words;

pub use aggregations::{
    AggregationMemory, AggregationResult as AggregationAnswer, Aggregations, Held as HeldMemory, Limits as AggregationLimits,
    Partial as AggregationPartial, Rendered as RenderedAggregations, from_wire, to_wire,
};
pub use explain::{describe_query, explain_document};
pub use fetch::{Hit, HitFormat, HitOrigin, InnerHits, RenderedHit, fetch_phase};
pub use fusion::Fusion;
pub use highlight::Highlight;
pub use index_sort::check_index_sort;
pub use query::Query;
pub use query_phase::{QueryResult, TopDoc, TotalRelation, count, query_phase, query_phase_limited};
pub use reduce::{Reduced, reduce};
pub use resolved::{Lookup, Resolved};
pub use restriction::Restriction;
pub use script_trial::ScriptTrial;
pub use scripts::ScriptFields;
pub use sort::{SortOrder, SortSpec, SortValue, check_sort_types};
pub use source::{Awaited, Collapse, PointInTime, Rescorer, ScrollCursor, SearchSource, Slice, TRACK_TOTAL_HITS_DEFAULT, TrackTotalHits};
pub use source_filter::SourceFilter;
pub use statistics::{Statistics, dfs_phase};
pub use stored_fields::{StoredFields, StoredValues};
pub use suggest::{Correction, CorrectionEntry, SuggestRequest, Suggested, Suggestion, reduce_suggestions, suggest};
pub use term_vectors::{TermFilter, TermVectorOptions, term_vectors};
pub use threads::STACK_BYTES;

pub use shard_order::compare_shards;
use sort_keys::index_error;

#[cfg(test)]
mod fast_path_tests;
#[cfg(test)]
mod field_type_tests;
#[cfg(test)]
mod paging_tests;
#[cfg(test)]
mod pruning_tests;
#[cfg(test)]
mod search_tests;

//! The segments of a shard, as writing and searching see them.
//!
//! - *What it is*: how a mapping becomes tantivy's fields (`schema`), how a segment is written, and
//!   how its terms (`inverted`), doc values (`columns`), vectors and stored documents are read.
//! - *Types to know*: [`schema::ShardSchema`], [`searcher::ShardSearcher`],
//!   [`index_document::IndexDocument`].
//! - **Invariants**: the schema only grows. A searcher never changes. Nothing here knows the
//!   translog. No result rests on a byte that has not been [`verified`]. What is kept for a segment
//!   and grows with it is in one of the shard's [`caches`].
//! - *How it fails*: with `common::Error`, or with tantivy's error where tantivy is the caller.
//! - *How it is tested*: unit and property tests against tantivy's own readers and writers; the
//!   tests of `shard` and `query`.
#![warn(missing_docs)]

pub mod caches;
pub mod columns;
pub mod derived_source;
pub mod doc_store;
pub mod field_data;
pub mod id_filter;
pub mod index_document;
pub mod inverted;
pub mod norms;
mod overlay;
pub mod schema;
pub mod searcher;
pub mod segment_merger;
pub mod segment_writer;
pub mod stored_document;
pub mod vectors;
pub mod verified;
pub mod vint;

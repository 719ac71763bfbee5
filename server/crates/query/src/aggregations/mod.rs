//! Aggregations: parses the request into a tree, collects partial results on each shard, and
//! reduces them to the response.
//!
//! Each aggregation has a file with a type that implements [`Aggregation`](tree::Aggregation), and
//! a line in [`catalogue`]. It creates one [`Collector`](collector::Collector) per shard. The
//! collector receives batches of documents with their owning bucket ordinals, and returns a
//! [`Partial`] for each owning bucket. Partial results merge in any order and grouping. The final
//! reduce turns the merged result into a [`Body`](answer::Body); pipeline aggregations then run on
//! the reduced tree.

pub(crate) mod aggregate;
mod aggregating;
mod answer;
mod bucketing;
mod buckets;
mod catalogue;
mod cells;
mod clusters;
mod collector;
mod combinations;
mod date_intervals;
mod deferred;
mod duplicate_text;
mod filter;
mod format;
mod hash_index;
mod ip_keys;
mod keys;
mod memory;
mod metrics;
mod names;
mod order;
mod partial;
mod partitions;
mod pipeline;
mod presence;
mod profile;
mod ranking;
mod reading;
mod render;
mod scripted;
mod shapes;
mod slices;
mod subs;
mod text_keys;
mod tree;
mod tuples;
mod values;
mod wire;
mod words;

pub use answer::AggregationResult;
pub use memory::{Held, Limits};
pub use partial::Partial;
pub use render::Rendered;
pub use tree::Aggregations;
pub use wire::{from_wire, to_wire};

#[cfg(test)]
mod many_groups_tests;
#[cfg(test)]
mod merge_tests;
#[cfg(test)]
mod model_tests;

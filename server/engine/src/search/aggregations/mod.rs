//! Aggregations: from JSON to a tree, over the matches of each segment to partial results, and from those of all shards to an answer.
//!
//! An aggregation is a file with a type that implements [`Aggregation`](tree::Aggregation), and a line in [`catalogue`]. It makes a
//! [`Collector`](collector::Collector) for a shard, which takes documents in batches, each with the ordinal of the bucket that owns
//! it, and gives back a [`Partial`] for each owning bucket. Partial results merge in any order and grouping. What all shards found
//! becomes a [`Body`](answer::Body); pipeline aggregations then work on the finished tree.

mod answer;
mod bucketing;
mod buckets;
mod catalogue;
mod cells;
mod clusters;
mod collector;
mod combinations;
mod decimal_format;
mod filter;
mod format;
mod hashes;
mod keys;
mod memory;
mod metrics;
mod order;
mod params;
mod partial;
mod pipeline;
mod presence;
mod ranking;
mod reading;
mod render;
mod repeats;
mod tree;
mod values;
mod wire;
mod words;

pub use answer::AggregationResult;
pub use memory::{AggregationMemory, Held, Limits};
pub use partial::Partial;
pub use render::Rendered;
pub use tree::Aggregations;
pub use wire::{from_wire, to_wire};

pub(super) use collector::Aggregating;

#[cfg(test)]
mod merge_tests;

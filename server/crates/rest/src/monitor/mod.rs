//! Statistics, metrics and tasks.
//!
//! The responses have OpenSearch's keys, and what Tandem does not measure is zero. A section that
//! is constant as a whole, because it is about a feature that Tandem lacks, has its type in
//! `absent`.

pub(crate) mod absent;
pub(crate) mod archive_metrics;
pub(crate) mod cluster_metrics;
pub(crate) mod cluster_stats;
pub(crate) mod history;
pub(crate) mod index_features;
pub(crate) mod node_stats;
pub(crate) mod nodes;
pub(crate) mod prometheus;
pub(crate) mod recovery;
pub(crate) mod segments;
pub(crate) mod stats;
pub(crate) mod tasks;
pub(crate) mod thread_pools;
pub(crate) mod top_queries;

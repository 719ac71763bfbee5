//! Statistics, metrics and tasks.

pub(crate) mod cluster_metrics;
pub(crate) mod cluster_stats;
pub(crate) mod index_features;
pub(crate) mod node_stats;
pub(crate) mod nodes;
pub(crate) mod prometheus;
pub(crate) mod recovery;
pub(crate) mod segments;
pub(crate) mod stats;
pub(crate) mod tasks;
pub(crate) mod thread_pools;

//! Monitoring actions: health, statistics, cluster state and tasks.

pub mod allocation_explain;
pub mod cluster_state;
pub mod copy_stats;
pub mod disk_watch;
pub mod follower_levels;
pub mod health;
pub mod hot_threads;
mod latencies;
pub mod listing;
pub mod map_watch;
pub mod metric_history;
pub mod node_stats;
pub mod nodes;
pub mod pending_tasks;
pub mod recovery;
pub mod remote_info;
pub mod request_stats;
pub mod segments;
pub mod shard_totals;
pub mod slow_log;
pub mod stats;
pub mod stores;
pub mod tasks;
pub mod top_queries;
pub mod volume;

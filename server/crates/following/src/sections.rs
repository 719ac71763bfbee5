//! What synchronous writes, a delay and a REST leader add to a status. Their modules fill these in.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_state::groups::ConsistentPoint;
pub use tandem_state::view::SynchronousState;

/// A synchronous follower index, as its own cluster sees it.
#[derive(Clone, Debug)]
pub struct SynchronousStatus {
    /// Its state at the last contact with the leader.
    pub noted: SynchronousState,
    /// The shards whose primaries responded, each with the checkpoint that it has confirmed.
    pub confirmed: Vec<(u32, i64)>,
}

/// What a group or one of its indices holds back.
#[derive(Clone, Debug)]
pub struct DelayStatus {
    /// The delay; `None` for an index whose group was promoted without it.
    pub apply_delay: Option<Duration>,
    /// The last moment that was applied.
    pub released: Option<Arc<ConsistentPoint>>,
    /// The oldest consistent point that can be opened.
    pub earliest: Option<Arc<ConsistentPoint>>,
    /// The indices that a delta resync has taken past the oldest consistent point.
    pub resynced: Vec<String>,
    /// The operations that are stored and not applied.
    pub held_operations: u64,
    /// Their size.
    pub held_bytes: u64,
    /// The indices that the leader has deleted.
    pub held_deletions: Vec<String>,
}

/// The totals over the shards of an index that is followed over a REST API.
#[derive(Clone, Debug)]
pub struct RestLeaderStatus {
    /// The leader's documents, nested ones included.
    pub leader_documents: u64,
    /// The follower's.
    pub follower_documents: u64,
    /// For how long the slowest shard has known of a write that it lacks.
    pub write_lag_millis: Option<u64>,
    /// The same for an operation that may be a delete.
    pub delete_lag_millis: Option<u64>,
    /// How many documents have a value that was not indexed, by field.
    pub ignored_values: BTreeMap<String, u64>,
    /// The error that interrupts a shard.
    pub failure: Option<String>,
}

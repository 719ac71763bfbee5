//! Counts events of all shards of a node, so that a periodic check need not visit each shard to
//! learn that nothing has happened.

use std::sync::atomic::{AtomicU64, Ordering};

/// The counters. They only grow.
#[derive(Debug, Default)]
pub struct ShardEvents {
    checkpoints: AtomicU64,
    failures: AtomicU64,
    full_disks: AtomicU64,
}

impl ShardEvents {
    /// How often the global checkpoint of a primary has advanced. An advance is counted before it
    /// acknowledges or shows a write.
    pub fn checkpoints(&self) -> u64 {
        self.checkpoints.load(Ordering::SeqCst)
    }

    /// How often a shard has failed. A failure is counted once the shard reports it.
    pub fn failures(&self) -> u64 {
        self.failures.load(Ordering::SeqCst)
    }

    /// How often a shard has run out of disk space.
    pub fn full_disks(&self) -> u64 {
        self.full_disks.load(Ordering::SeqCst)
    }

    pub(crate) fn count_full_disk(&self) {
        self.full_disks.fetch_add(1, Ordering::SeqCst);
    }

    pub(crate) fn count_checkpoint(&self) {
        self.checkpoints.fetch_add(1, Ordering::SeqCst);
    }

    pub(crate) fn count_failure(&self) {
        self.failures.fetch_add(1, Ordering::SeqCst);
    }
}

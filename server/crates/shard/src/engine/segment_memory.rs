//! Bounds the open segments of a node that are far larger than their sources, as with n-grams.
//!
//! The backlog counts sources, and so bounds a segment only in proportion to them. What a segment
//! takes beyond that is its *surplus*. The surplus of all segments has a budget, which is kept by
//! finishing them. Ordinary documents have no surplus. Those that are replayed from the translog
//! are in no backlog, so all that they take is surplus.

use crate::operation::OPERATION_OVERHEAD_BYTES;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Ordinary documents take at most this many times their size in a segment.
const EXPANSION_MAX: usize = 4;

/// Covers the buffers of any segment, and keeps segments from getting tiny while those of other
/// shards hold the budget.
const FREE_BYTES: usize = 1 << 20;

/// One segment may take this part of the budget, so that an idle shard leaves room for the others.
const SEGMENT_PART: usize = 4;

/// A node's budget for the surplus of its open segments. Cheap to clone.
#[derive(Clone, Debug)]
pub(super) struct SegmentMemory {
    bytes_max: usize,
    used: Arc<AtomicUsize>,
}

impl SegmentMemory {
    pub(super) fn new(bytes_max: usize) -> Self {
        Self {
            bytes_max,
            used: Arc::default(),
        }
    }

    /// Returns the claim of an empty segment.
    pub(super) fn claim(&self) -> Claim {
        Claim {
            memory: self.clone(),
            allowance: FREE_BYTES,
            surplus: 0,
        }
    }
}

/// What one open segment holds of the budget, until it is dropped.
pub(super) struct Claim {
    memory: SegmentMemory,
    /// The size up to which the segment has no surplus.
    allowance: usize,
    surplus: usize,
}

impl Default for Claim {
    /// Creates a claim that no budget limits.
    fn default() -> Self {
        SegmentMemory::new(usize::MAX).claim()
    }
}

impl Claim {
    /// Records a document with a source of this size.
    pub(super) fn add_source(&mut self, bytes: usize) {
        self.allowance += EXPANSION_MAX * (bytes + OPERATION_OVERHEAD_BYTES);
    }

    /// Records the size of the segment, and returns whether it may grow further.
    pub(super) fn resize(&mut self, segment_bytes: usize) -> bool {
        let SegmentMemory { bytes_max, used } = &self.memory;
        let surplus = segment_bytes.saturating_sub(self.allowance);
        let before = std::mem::replace(&mut self.surplus, surplus);
        let others = used.fetch_add(surplus, Ordering::Relaxed) - before;
        used.fetch_sub(before, Ordering::Relaxed);
        surplus <= (*bytes_max / SEGMENT_PART).min(bytes_max.saturating_sub(others))
    }
}

impl Drop for Claim {
    fn drop(&mut self) {
        self.memory.used.fetch_sub(self.surplus, Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn segments_with_a_surplus_share_one_budget_and_others_are_not_limited() {
        let memory = SegmentMemory::new(400);
        assert!(!memory.claim().resize(FREE_BYTES + 101));
        let mut claims: Vec<Claim> = (0..4).map(|_| memory.claim()).collect();
        for claim in &mut claims {
            assert!(claim.resize(FREE_BYTES + 50) && claim.resize(FREE_BYTES + 100));
        }
        let mut late = memory.claim();
        let mut ordinary = memory.claim();
        assert!(!late.resize(FREE_BYTES + 1));
        ordinary.add_source(10 << 20);
        assert!(ordinary.resize(40 << 20));
        claims.pop();
        assert!(late.resize(FREE_BYTES + 100));
        drop((claims, late, ordinary));
        assert_eq!(memory.used.load(Ordering::Relaxed), 0);
    }
}

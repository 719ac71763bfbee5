//! Divides the keys of an aggregation with many buckets into partitions, which threads collect side
//! by side.
//!
//! Each thread reads the keys of all matches, and keeps those of its partition. So a bucket gets
//! all its documents on one thread and in their order, and only the top buckets of the partitions
//! are merged. The result does not depend on their number, which follows the load.

use super::slices::Slice;
use crate::threads::idle_processors;
use tandem_index::searcher::Thresholds;

/// With more, the reading that each of them repeats costs more than the work that they share.
const PARTITIONS_MAX: usize = 4;

/// One of `count` partitions. The default has all keys.
#[derive(Clone, Copy)]
pub(super) struct Partition {
    pub(super) number: usize,
    pub(super) count: usize,
}

impl Default for Partition {
    fn default() -> Self {
        Partition {
            number: 0,
            count: 1,
        }
    }
}

impl Partition {
    /// Returns the number of partitions for this many matches.
    pub(super) fn count_for(matches: u64, thresholds: &Thresholds) -> usize {
        Slice::count_for(matches, thresholds).min(
            thresholds
                .slices_max
                .unwrap_or_else(|| PARTITIONS_MAX.min(1 + idle_processors())),
        )
    }

    pub(super) fn is_whole(self) -> bool {
        self.count == 1
    }

    /// Whether it has the number with this code.
    #[inline]
    pub(super) fn has(self, code: u64) -> bool {
        let hash = code.wrapping_mul(0x9e37_79b9_7f4a_7c15) >> 32;
        (hash.wrapping_mul(self.count as u64) >> 32) == self.number as u64
    }

    pub(super) fn has_address(self, address: u128) -> bool {
        self.has(((address >> 64) ^ address) as u64)
    }
}

//! The time and randomness that a command may use. The proposer of a batch fixes them, so they are
//! the same on every node.

use tandem_common::{AllocationId, HistoryId};

/// The time and the randomness of a batch.
#[derive(Clone, Debug)]
pub struct Facts {
    seed: u64,
    /// The proposer's wall clock, in epoch milliseconds. Used only for display and for delays.
    pub at_millis: i64,
}

impl Facts {
    /// Creates the facts of one batch.
    pub fn new(seed: u64, at_millis: i64) -> Self {
        Self { seed, at_millis }
    }

    /// Returns a new allocation id.
    pub fn allocation_id(&mut self) -> AllocationId {
        AllocationId::from_random_bytes(
            (u128::from(self.next()) << 64 | u128::from(self.next())).to_le_bytes(),
        )
    }

    /// Returns an id for a new or forked history.
    pub fn history_id(&mut self) -> HistoryId {
        HistoryId(self.allocation_id().0)
    }

    /// Returns a pseudorandom number.
    pub fn number(&mut self) -> u64 {
        self.next()
    }

    /// SplitMix64 (Steele, Lea, Flood: Fast splittable pseudorandom number generators, 2014).
    fn next(&mut self) -> u64 {
        self.seed = self.seed.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.seed;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        mixed ^ (mixed >> 31)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ids_are_deterministic_and_distinct_within_a_batch() {
        let names = |seed| {
            let mut facts = Facts::new(seed, 0);
            (0..100)
                .map(|_| facts.allocation_id())
                .collect::<std::collections::BTreeSet<_>>()
        };
        assert_eq!(names(1), names(1));
        assert_eq!(names(1).len(), 100);
        assert!(names(1).is_disjoint(&names(2)));
    }
}

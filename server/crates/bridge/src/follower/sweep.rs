//! Finds the documents that have left the sealed numbers of a leader shard, by comparing
//! histograms. Pure.
//!
//! Documents only ever leave these numbers, so the leader has a subset of the follower's. In a
//! bucket that lacks one document, the difference of the sums is its number. A bucket that lacks
//! more is divided.

use super::sides::{Buckets, Range};

/// Into how many buckets one is divided.
const PARTS: i64 = 8;
/// The leader adds in floating point, which is exact below this.
const EXACT_SUM_MAX: i128 = 1 << 53;

#[derive(Debug)]
pub(super) struct Sweep {
    sealed: i64,
    interval: i64,
    /// The ranges that are still to be compared at `interval`, in ascending order.
    pending: Vec<Range>,
    /// Those for the next smaller interval.
    divided: Vec<Range>,
    buckets_max: usize,
    /// The ranges in which the leader has no document.
    pub(super) emptied: Vec<Range>,
    /// The numbers that have lost a document, though perhaps not their only one.
    pub(super) numbers: Vec<i64>,
}

impl Sweep {
    /// Begins to look for `lacking` documents, with histograms of at most `buckets_max` buckets.
    pub(super) fn new(sealed: i64, lacking: u64, buckets_max: usize) -> Self {
        let buckets = lacking.saturating_mul(4).min(buckets_max as u64).max(1);
        let interval = (sealed + 1)
            .cast_unsigned()
            .div_ceil(buckets)
            .next_power_of_two()
            .cast_signed();
        Self {
            sealed,
            interval,
            pending: vec![0..=sealed],
            divided: Vec::new(),
            buckets_max,
            emptied: Vec::new(),
            numbers: Vec::new(),
        }
    }

    /// Returns the ranges and the interval of the next histogram; `None` at the end.
    pub(super) fn next_histogram(&mut self) -> Option<(Vec<Range>, i64)> {
        if self.pending.is_empty() {
            self.pending = std::mem::take(&mut self.divided);
            self.interval = (self.interval / PARTS).max(1);
        }
        let count = self
            .pending
            .len()
            .min((self.buckets_max / PARTS as usize).max(1));
        (count > 0).then(|| (self.pending.drain(..count).collect(), self.interval))
    }

    /// Compares the two sides of that histogram.
    ///
    /// # Errors
    /// A range in which the leader has a document that the follower lacks.
    pub(super) fn compare(&mut self, ours: &Buckets, theirs: &Buckets) -> Result<(), Range> {
        let interval = self.interval;
        let sealed = self.sealed;
        let bucket = |key: i64| key..=key.saturating_add(interval - 1).min(sealed);
        if let Some(key) = theirs.keys().find(|key| !ours.contains_key(key)) {
            return Err(bucket(*key));
        }
        for (&key, our) in ours {
            let their = theirs.get(&key).copied().unwrap_or_default();
            let difference =
                (our.sum < EXACT_SUM_MAX).then(|| i64::try_from(our.sum - their.sum).unwrap_or(-1));
            match (our.count.checked_sub(their.count), difference) {
                (Some(0), None | Some(0)) => {}
                (None | Some(0), _) => return Err(bucket(key)),
                _ if their.count == 0 => self.emptied.push(bucket(key)),
                _ if interval == 1 => self.numbers.push(key),
                (Some(1), Some(number)) if bucket(key).contains(&number) => {
                    self.numbers.push(number)
                }
                (Some(1), Some(_)) => return Err(bucket(key)),
                _ => self.divided.push(bucket(key)),
            }
        }
        Ok(())
    }
}

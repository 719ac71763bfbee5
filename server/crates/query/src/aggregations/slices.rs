//! Divides the documents of a shard into slices, which threads collect side by side.
//!
//! A slice takes every n-th stripe of blocks, so that the slices are equal wherever the matches are. Their number does not depend on the
//! load, because the rounding of sums would then differ between two equal searches.

use crate::filter::SegmentContext;
use crate::threads::processors;
use std::ops::Range;
use tandem_index::columns::BLOCK;

/// The blocks of a stripe. Low in tests, like the next, so that they use slices too.
const STRIPE: usize = if cfg!(test) { 1 } else { 32 };
/// A slice has at least about this many matches.
const MATCHES_MIN: u64 = if cfg!(test) { 600 } else { 100_000 };
const SLICES_MAX: usize = 8;

/// One of `count` slices.
#[derive(Clone, Copy)]
pub(super) struct Slice {
    pub(super) number: usize,
    pub(super) count: usize,
}

impl Slice {
    pub(super) const WHOLE: Slice = Slice { number: 0, count: 1 };

    /// Returns the number of slices for this many matches.
    pub(super) fn count_for(matches: u64) -> usize {
        let threads = if cfg!(test) { 3 } else { processors().min(SLICES_MAX) };
        ((matches / MATCHES_MIN) as usize).clamp(1, threads)
    }

    /// Returns the blocks of a segment that belong to this slice.
    pub(super) fn stripes(self, leaf: SegmentContext<'_>) -> impl Iterator<Item = Range<usize>> + use<> {
        let blocks = (leaf.segment.max_doc() as usize).div_ceil(BLOCK);
        let length = if self.count == 1 { blocks.max(1) } else { STRIPE };
        // The first stripes of small segments take turns.
        let first = (self.number + leaf.ord as usize) % self.count;
        (first * length..blocks).step_by(self.count * length).map(move |start| start..blocks.min(start + length))
    }
}

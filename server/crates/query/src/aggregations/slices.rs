//! Divides the documents of a shard into slices, which threads collect side by side.
//!
//! A slice takes every n-th stripe of blocks, so that the slices are equal wherever the matches
//! are. Their number does not depend on the load, because the rounding of sums would then differ
//! between two equal searches.

use crate::filter::SegmentContext;
use crate::threads::processors;
use std::ops::Range;
use tandem_index::columns::BLOCK;
use tandem_index::searcher::Thresholds;

const SLICES_MAX: usize = 8;

/// One of `count` slices.
#[derive(Clone, Copy)]
pub(super) struct Slice {
    pub(super) number: usize,
    pub(super) count: usize,
}

impl Slice {
    pub(super) const WHOLE: Slice = Slice {
        number: 0,
        count: 1,
    };

    /// Returns the number of slices for this many matches.
    pub(super) fn count_for(matches: u64, thresholds: &Thresholds) -> usize {
        ((matches / thresholds.slice_matches_min) as usize).clamp(
            1,
            thresholds
                .slices_max
                .unwrap_or_else(|| processors().min(SLICES_MAX)),
        )
    }

    /// Returns the blocks of a segment that belong to this slice.
    pub(super) fn stripes(
        self,
        leaf: SegmentContext<'_>,
    ) -> impl Iterator<Item = Range<usize>> + use<> {
        let blocks = (leaf.segment.max_doc() as usize).div_ceil(BLOCK);
        let length = if self.count == 1 {
            blocks.max(1)
        } else {
            leaf.shard.thresholds.stripe_blocks
        };
        // The first stripes of small segments take turns.
        let first = (self.number + leaf.ord as usize) % self.count;
        (first * length..blocks)
            .step_by(self.count * length)
            .map(move |start| start..blocks.min(start + length))
    }
}

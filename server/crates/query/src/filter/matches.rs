//! The live documents that a filter matches in a segment.

use super::matcher::{Matcher, NO_BLOCK, count, is_empty};
use super::{Filter, Order, SegmentContext};
use crate::deadline::Deadline;
use std::ops::Range;
use std::sync::Arc;
use tandem_common::{Result, budget};
use tandem_index::columns::{BLOCK, BlockBits, LiveDocs, first_bits};

/// A segment whose matches are opened lazily.
pub(crate) struct Segment<'s> {
    pub(crate) leaf: SegmentContext<'s>,
    filter: &'s Filter,
    order: Order,
    matches: Option<Matches<'s>>,
}

impl<'s> Segment<'s> {
    pub(crate) fn new(leaf: SegmentContext<'s>, filter: &'s Filter, order: Order) -> Self {
        Segment {
            leaf,
            filter,
            order,
            matches: None,
        }
    }

    /// Returns the segment's matches, opening them on first use.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(crate) fn matches(&mut self) -> Result<&mut Matches<'s>> {
        match &mut self.matches {
            Some(matches) => Ok(matches),
            none => Ok(none.insert(self.filter.open(self.leaf, self.order)?)),
        }
    }
}

/// Counts the matches in all segments. A count above `limit` may be inexact.
///
/// # Errors
/// The index cannot be read.
pub(crate) fn count_matches(
    segments: &mut [Segment<'_>],
    limit: u64,
    deadline: &Deadline,
) -> Result<u64> {
    let mut by_size: Vec<&mut Segment<'_>> = segments.iter_mut().collect();
    // Largest segment first: it usually exceeds the limit on its own.
    by_size.sort_by_key(|segment| std::cmp::Reverse(segment.leaf.segment.max_doc()));
    let mut total = 0;
    for segment in by_size {
        if total > limit || deadline.ends() {
            break;
        }
        total += deadline
            .attempt(|| segment.matches()?.count(limit - total, deadline))?
            .unwrap_or(0);
    }
    Ok(total)
}

/// Returns whether fewer than one in `one_in` documents match. `total` is the exact number of
/// matches, if known.
///
/// # Errors
/// The index cannot be read.
pub(crate) fn are_rare(
    segments: &mut [Segment<'_>],
    total: Option<u64>,
    one_in: u64,
) -> Result<bool> {
    let mut most = 0;
    let mut documents = 0;
    for segment in segments {
        most += u64::from(segment.matches()?.most());
        documents += u64::from(segment.leaf.segment.max_doc());
    }
    Ok(total.unwrap_or(most) < documents / one_in)
}

/// The matching documents of one segment.
pub(crate) struct Matches<'s> {
    matcher: Box<dyn Matcher + 's>,
    live_docs: Option<Arc<LiveDocs>>,
    deleted: u32,
    documents: u32,
    /// The blocks before `counted_end` that have a match, in order, as `count` has found them.
    counted: Vec<(usize, BlockBits)>,
    counted_end: usize,
    /// The number of matches in `counted`.
    counted_total: u32,
}

impl<'s> Matches<'s> {
    pub(super) fn new(matcher: Box<dyn Matcher + 's>, leaf: SegmentContext<'s>) -> Self {
        let live_docs = leaf.shard.live_docs(leaf.ord);
        let deleted = leaf.segment.num_deleted_docs();
        let documents = leaf.segment.max_doc();
        Matches {
            matcher,
            live_docs,
            deleted,
            documents,
            counted: Vec::new(),
            counted_end: 0,
            counted_total: 0,
        }
    }

    /// Lets deleted documents match too.
    pub(super) fn with_deleted(self) -> Self {
        Matches {
            live_docs: None,
            deleted: 0,
            ..self
        }
    }

    /// Returns the first counted block from `block` on that has a match.
    fn counted_from(&self, block: usize) -> Option<&(usize, BlockBits)> {
        if block < self.counted_end {
            self.counted.get(
                self.counted
                    .partition_point(|(counted, _)| *counted < block),
            )
        } else {
            None
        }
    }

    /// Whether it is known without reading anything that these blocks have no match.
    pub(crate) fn rules_out(&self, blocks: Range<usize>) -> bool {
        self.matcher.rules_out(blocks)
    }

    /// Returns the number of blocks in the segment.
    pub(super) fn blocks(&self) -> usize {
        (self.documents as usize).div_ceil(BLOCK)
    }

    /// Returns the first block from `block` on that may have a match, or [`NO_BLOCK`].
    pub(crate) fn next(&mut self, block: usize) -> usize {
        if let Some((found, _)) = self.counted_from(block) {
            return *found;
        }
        if block.max(self.counted_end) >= self.blocks() {
            return NO_BLOCK;
        }
        let next = self.matcher.next(block.max(self.counted_end));
        if next < self.blocks() { next } else { NO_BLOCK }
    }

    /// Returns the matches in a block.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(crate) fn block(&mut self, block: usize) -> Result<BlockBits> {
        self.among(
            block,
            first_bits(
                (self.documents as usize)
                    .saturating_sub(block * BLOCK)
                    .min(BLOCK),
            ),
        )
    }

    /// Returns the matches in a block among the candidates in `bits`.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(crate) fn among(&mut self, block: usize, mut bits: BlockBits) -> Result<BlockBits> {
        budget::spend(32);
        if block < self.counted_end {
            let known = self
                .counted_from(block)
                .filter(|(found, _)| *found == block)
                .map(|(_, known)| *known)
                .unwrap_or_default();
            bits.iter_mut()
                .zip(known)
                .for_each(|(bits, known)| *bits &= known);
            return Ok(bits);
        }
        self.matcher.keep(block, &mut bits)?;
        if let Some(live_docs) = &self.live_docs {
            live_docs.keep(block, &mut bits);
        }
        Ok(bits)
    }

    /// Returns an approximate upper bound on the number of matches.
    pub(crate) fn most(&self) -> u32 {
        self.matcher.most()
    }

    /// Estimates the number of matches from the blocks that have been counted, if any. It is 0 only
    /// if there are none.
    pub(crate) fn estimate(&self) -> u32 {
        match self.counted_end {
            0 => self.most(),
            end if end >= self.blocks() => self.counted_total,
            end => ((u64::from(self.counted_total) + 1) * self.blocks() as u64 / end as u64)
                .min(self.most().into()) as u32,
        }
    }

    /// Returns the number of matches in these blocks, if all of them have been counted.
    pub(crate) fn counted_in(&self, blocks: Range<usize>) -> Option<u32> {
        if blocks.end > self.counted_end {
            return None;
        }
        let from_start = &self.counted[self
            .counted
            .partition_point(|(block, _)| *block < blocks.start)..];
        Some(
            from_start
                .iter()
                .take_while(|(block, _)| *block < blocks.end)
                .map(|(_, bits)| count(bits))
                .sum(),
        )
    }

    /// Estimates the number of matches from those in one of `one_in` blocks.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(crate) fn sample(&mut self, one_in: usize) -> Result<u64> {
        let sampled = (one_in / 2..self.blocks()).step_by(one_in);
        sampled
            .map(|block| Ok(u64::from(count(&self.block(block)?)) * one_in as u64))
            .sum()
    }

    /// Returns a lower bound on the number of matches.
    pub(crate) fn least(&self) -> u32 {
        self.matcher.least().saturating_sub(self.deleted)
    }

    /// Counts the matches. A count above `limit` may be inexact.
    ///
    /// # Errors
    /// The index cannot be read.
    fn count(&mut self, limit: u64, deadline: &Deadline) -> Result<u64> {
        let least = u64::from(self.least());
        if least > limit
            || (self.live_docs.is_none() && self.matcher.least() == self.matcher.most())
        {
            return Ok(least);
        }
        let mut total = 0;
        let mut block = self.next(0);
        while block != NO_BLOCK && total <= limit && !deadline.ends() {
            let found = self.block(block)?;
            let matches = count(&found);
            total += u64::from(matches);
            if block >= self.counted_end {
                self.counted_end = block + 1;
                self.counted_total += matches;
                if !is_empty(&found) {
                    self.counted.push((block, found));
                }
            }
            block = self.next(block + 1);
        }
        if block == NO_BLOCK {
            self.counted_end = self.blocks();
        }
        Ok(total)
    }
}

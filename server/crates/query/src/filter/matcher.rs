//! Matchers, which find the matching documents of one segment, a block at a time.

use crate::sort::keys::index_error;
use std::ops::Range;
use std::sync::Arc;
use tandem_common::{Result, budget};
use tandem_index::columns::{BLOCK, BlockBits, CachedMatches};
use tantivy::query::Scorer;
use tantivy::{COLLECT_BLOCK_BUFFER_LEN, DocId, TERMINATED};

/// No more blocks.
pub(crate) const NO_BLOCK: usize = usize::MAX;

/// Computes the matches of a block. Blocks may be requested in any order, but ascending order is
/// cheapest.
pub(super) trait Matcher {
    /// Unsets the bits of those documents of a block that do not match.
    fn keep(&mut self, block: usize, bits: &mut BlockBits) -> Result<()>;

    /// The first block from `block` on that may have a match, or [`NO_BLOCK`].
    fn next(&mut self, block: usize) -> usize {
        block
    }

    /// Whether it is known without reading anything that these blocks have no match. Unlike
    /// [`Matcher::next`], it is cheap in any order.
    fn rules_out(&self, _blocks: Range<usize>) -> bool {
        false
    }

    /// An approximate upper bound on the number of matches.
    fn most(&self) -> u32;

    /// A lower bound on the number of matches, deleted documents included.
    fn least(&self) -> u32 {
        0
    }

    /// Whether each candidate costs so much that a conjunction should ask its other parts first.
    fn is_costly(&self) -> bool {
        false
    }

    /// Whether the matches come from the cache.
    fn is_kept(&self) -> bool {
        false
    }
}

/// Matches that are all known: found for this search, or cached by earlier ones.
pub(super) struct Found {
    source: Bits,
    count: u32,
    /// The blocks without a match that [`Matcher::next`] has last passed over. A match or the end
    /// follows them.
    gap: Range<usize>,
}

enum Bits {
    Own(Vec<BlockBits>),
    Cached(Arc<CachedMatches>),
}

impl Found {
    pub(super) fn new(blocks: Vec<BlockBits>) -> Self {
        Found {
            count: blocks.iter().map(count).sum(),
            source: Bits::Own(blocks),
            gap: 0..0,
        }
    }

    pub(super) fn cached(matches: Arc<CachedMatches>) -> Self {
        Found {
            count: matches.count,
            source: Bits::Cached(matches),
            gap: 0..0,
        }
    }

    fn blocks(&self) -> &[BlockBits] {
        match &self.source {
            Bits::Own(blocks) => blocks,
            Bits::Cached(matches) => &matches.blocks,
        }
    }
}

impl Matcher for Found {
    fn keep(&mut self, block: usize, bits: &mut BlockBits) -> Result<()> {
        let found = self.blocks().get(block).copied().unwrap_or_default();
        bits.iter_mut()
            .zip(found)
            .for_each(|(bits, found)| *bits &= found);
        Ok(())
    }

    fn next(&mut self, block: usize) -> usize {
        if self.gap.contains(&block) {
            return self.gap.end;
        }
        let next = self
            .blocks()
            .iter()
            .skip(block)
            .position(|bits| !is_empty(bits))
            .map_or(NO_BLOCK, |further| block + further);
        self.gap = block..next;
        next
    }

    fn rules_out(&self, blocks: Range<usize>) -> bool {
        self.blocks()
            .iter()
            .take(blocks.end)
            .skip(blocks.start)
            .all(is_empty)
    }

    fn most(&self) -> u32 {
        self.count
    }

    fn least(&self) -> u32 {
        self.count
    }

    fn is_kept(&self) -> bool {
        matches!(self.source, Bits::Cached(_))
    }
}

/// The block of a document.
pub(super) fn block_of(doc: DocId) -> usize {
    if doc == TERMINATED {
        NO_BLOCK
    } else {
        doc as usize / BLOCK
    }
}

/// The blocks that have any of these documents.
pub(crate) fn blocks_in(docs: &Range<DocId>) -> Range<usize> {
    docs.start as usize / BLOCK..(docs.end as usize).div_ceil(BLOCK)
}

pub(super) fn is_empty(bits: &BlockBits) -> bool {
    bits.iter().fold(0_u64, |any, word| any | word) == 0
}

pub(super) fn count(bits: &BlockBits) -> u32 {
    bits.iter().map(|word| word.count_ones()).sum()
}

/// Every document, or none.
pub(super) struct Same {
    pub(super) matches: bool,
    pub(super) documents: u32,
}

impl Matcher for Same {
    fn keep(&mut self, _block: usize, bits: &mut BlockBits) -> Result<()> {
        if !self.matches {
            bits.fill(0);
        }
        Ok(())
    }

    fn next(&mut self, block: usize) -> usize {
        if self.matches { block } else { NO_BLOCK }
    }

    fn rules_out(&self, _blocks: Range<usize>) -> bool {
        !self.matches
    }

    fn most(&self) -> u32 {
        if self.matches { self.documents } else { 0 }
    }

    fn least(&self) -> u32 {
        self.most()
    }
}

/// A conjunction.
pub(super) struct Every<'s> {
    parts: Vec<Box<dyn Matcher + 's>>,
    /// The blocks that [`Matcher::next`] has last passed over. Asking the parts about them would
    /// rewind their postings.
    gap: Range<usize>,
}

impl<'s> Every<'s> {
    pub(super) fn new(mut parts: Vec<Box<dyn Matcher + 's>>) -> Self {
        parts.sort_by_key(|part| (part.is_costly(), part.most()));
        Every { parts, gap: 0..0 }
    }
}

impl Matcher for Every<'_> {
    fn keep(&mut self, block: usize, bits: &mut BlockBits) -> Result<()> {
        if self.gap.contains(&block) {
            bits.fill(0);
            return Ok(());
        }
        for part in &mut self.parts {
            budget::spend(16);
            part.keep(block, bits)?;
            if is_empty(bits) {
                break;
            }
        }
        Ok(())
    }

    fn next(&mut self, first: usize) -> usize {
        if self.gap.contains(&first) {
            return self.gap.end;
        }
        let mut block = first;
        loop {
            let next = self.parts.iter_mut().fold(block, |block, part| {
                if block == NO_BLOCK {
                    block
                } else {
                    part.next(block)
                }
            });
            if next == block || next == NO_BLOCK {
                self.gap = first..next;
                return next;
            }
            block = next;
        }
    }

    fn rules_out(&self, blocks: Range<usize>) -> bool {
        self.parts.iter().any(|part| part.rules_out(blocks.clone()))
    }

    fn most(&self) -> u32 {
        self.parts.iter().map(|part| part.most()).min().unwrap_or(0)
    }
}

/// A disjunction.
pub(super) struct Any<'s>(Vec<Box<dyn Matcher + 's>>);

impl<'s> Any<'s> {
    /// The parts with the most matches come first, and leave the fewest candidates to the others.
    pub(super) fn new(mut parts: Vec<Box<dyn Matcher + 's>>) -> Self {
        parts.sort_by_key(|part| std::cmp::Reverse(part.least()));
        Any(parts)
    }
}

/// Returns the first block from `block` on in which any of `parts` may have a match.
pub(super) fn next_in_any(parts: &mut [Box<dyn Matcher + '_>], block: usize) -> usize {
    let mut first = NO_BLOCK;
    for part in parts {
        first = first.min(part.next(block));
        if first == block {
            break;
        }
    }
    first
}

impl Matcher for Any<'_> {
    fn keep(&mut self, block: usize, bits: &mut BlockBits) -> Result<()> {
        let mut rest = *bits;
        for part in &mut self.0 {
            budget::spend(16);
            let mut found = rest;
            part.keep(block, &mut found)?;
            rest.iter_mut()
                .zip(found)
                .for_each(|(rest, found)| *rest &= !found);
            if is_empty(&rest) {
                break;
            }
        }
        bits.iter_mut()
            .zip(rest)
            .for_each(|(bits, rest)| *bits &= !rest);
        Ok(())
    }

    fn next(&mut self, block: usize) -> usize {
        next_in_any(&mut self.0, block)
    }

    fn rules_out(&self, blocks: Range<usize>) -> bool {
        self.0.iter().all(|part| part.rules_out(blocks.clone()))
    }

    fn most(&self) -> u32 {
        self.0
            .iter()
            .fold(0, |sum, part| sum.saturating_add(part.most()))
    }

    fn is_costly(&self) -> bool {
        self.0.iter().any(|part| part.is_costly())
    }

    fn least(&self) -> u32 {
        self.0.iter().map(|part| part.least()).max().unwrap_or(0)
    }
}

/// A negation.
pub(super) struct Not<'s> {
    pub(super) inner: Box<dyn Matcher + 's>,
    pub(super) documents: u32,
}

impl Matcher for Not<'_> {
    fn keep(&mut self, block: usize, bits: &mut BlockBits) -> Result<()> {
        let mut found = *bits;
        self.inner.keep(block, &mut found)?;
        bits.iter_mut()
            .zip(found)
            .for_each(|(bits, found)| *bits &= !found);
        Ok(())
    }

    fn most(&self) -> u32 {
        self.documents.saturating_sub(self.inner.least())
    }
}

/// The matches of a tantivy scorer. It runs once, and its matches are kept for repeated requests.
pub(super) struct Scanned {
    scorer: Box<dyn Scorer>,
    buffer: [DocId; COLLECT_BLOCK_BUFFER_LEN],
    /// The range of the buffer that has not been consumed yet.
    pending: Range<usize>,
    found: Vec<BlockBits>,
    most: u32,
}

impl Scanned {
    pub(super) fn new(scorer: Box<dyn Scorer>) -> Self {
        // The size hint is an estimate, and may be 0 even if there are matches.
        let most = scorer.size_hint().max(1);
        Scanned {
            scorer,
            buffer: [0; COLLECT_BLOCK_BUFFER_LEN],
            pending: 0..0,
            found: Vec::new(),
            most,
        }
    }

    /// Returns the next match that has not been added to a block yet.
    fn peek(&mut self) -> DocId {
        if self.pending.is_empty() {
            budget::spend(COLLECT_BLOCK_BUFFER_LEN);
            self.pending = 0..self.scorer.fill_buffer(&mut self.buffer);
        }
        if self.pending.is_empty() {
            TERMINATED
        } else {
            self.buffer
                .get(self.pending.start)
                .copied()
                .unwrap_or(TERMINATED)
        }
    }

    fn scan_to(&mut self, block: usize) {
        while self.found.len() <= block {
            let first = self.found.len() * BLOCK;
            let mut bits = [0; BLOCK / 64];
            loop {
                let at = (self.peek() as usize).wrapping_sub(first);
                match bits.get_mut(at / 64) {
                    Some(word) => *word |= 1 << (at % 64),
                    None => break,
                }
                self.pending.start += 1;
            }
            self.found.push(bits);
        }
    }
}

impl Matcher for Scanned {
    fn keep(&mut self, block: usize, bits: &mut BlockBits) -> Result<()> {
        self.scan_to(block);
        let found = self.found.get(block).copied().unwrap_or_default();
        bits.iter_mut()
            .zip(found)
            .for_each(|(bits, found)| *bits &= found);
        Ok(())
    }

    fn next(&mut self, block: usize) -> usize {
        let known = self
            .found
            .iter()
            .enumerate()
            .skip(block)
            .find(|(_, bits)| !is_empty(bits));
        match known {
            Some((found, _)) => found,
            None => block.max(block_of(self.peek())),
        }
    }

    fn most(&self) -> u32 {
        self.most
    }
}

/// The scorer of a query whose scores do not matter.
pub(super) fn scan(
    weight: &dyn tantivy::query::Weight,
    segment: &tantivy::SegmentReader,
) -> Result<Box<dyn Matcher>> {
    Ok(Box::new(Scanned::new(
        weight.scorer(segment, 1.0).map_err(index_error)?,
    )))
}

//! Collects the top docs of a sorted search, skipping non-competitive blocks.
//!
//! The range of sort keys in a block is known without reading it. Blocks are visited in the order
//! of their best key, and the search stops when no remaining block can beat the worst top doc.
//! Blocks are queued in groups first, so most are never examined individually.

use super::collect::{Best, Candidate, SegmentCollector};
use crate::deadline::Deadline;
use crate::filter::{self, NO_BLOCK, SegmentContext};
use crate::query::QueryContext;
use crate::sort::key_reader::{BlockKeys, KeyReader};
use crate::sort::keys::{SortKey, keys_from};
use crate::sort::search_after::keys_after;
use serde_json::Value;
use smallvec::SmallVec;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Range;
use std::sync::Arc;
use tandem_common::Result;
use tandem_index::columns::{BLOCK, BlockBits, NumberColumn, first_bits, group_blocks, set_bits};
use tantivy::DocId;

/// If fewer than one in this many documents match, nearly every block is competitive but has at
/// most one match.
const RARE: u64 = 100;

/// With fewer candidates than this in a block, their keys are read one by one.
const SINGLE_MAX: u32 = 24;

fn is_sparse(bits: &BlockBits) -> bool {
    bits.iter().map(|word| word.count_ones()).sum::<u32>() < SINGLE_MAX
}

/// One segment that is searched.
struct Segment<'m, 's> {
    found: &'m mut filter::Segment<'s>,
    readers: Vec<KeyReader>,
    /// The keys of `search_after`.
    after: Option<SmallVec<[u64; 2]>>,
    seq_nos: Option<Arc<NumberColumn>>,
}

impl Segment<'_, '_> {
    fn block_count(&self) -> u32 {
        self.found.leaf.segment.max_doc().div_ceil(BLOCK as u32)
    }

    /// Returns how many blocks an entry of this level covers.
    fn blocks_of(&self, level: Level) -> usize {
        if level == Level::Group {
            group_blocks(self.found.leaf.segment.max_doc())
        } else {
            1
        }
    }

    fn first_key_after(&self) -> u64 {
        self.after
            .as_ref()
            .and_then(|after| after.first().copied())
            .unwrap_or(0)
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Level {
    Group,
    Block,
}

/// A block that has not been visited yet, or a group of blocks identified by its first block.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct PendingBlock {
    /// A lower bound on the keys of its documents.
    low: u64,
    segment: u32,
    block: u32,
    level: Level,
}

impl PendingBlock {
    /// Those of the last group may lie beyond the segment.
    fn blocks(&self, segment: &Segment<'_, '_>) -> Range<usize> {
        let first = self.block as usize;
        first..first + segment.blocks_of(self.level)
    }
}

/// The sort of a search.
pub(crate) struct Sorting<'k, 's> {
    pub(crate) keys: &'k [SortKey<'s>],
    /// The values of `search_after`.
    pub(crate) after: Option<&'k [Value]>,
}

impl Sorting<'_, '_> {
    /// Returns the top docs, unordered. There may be more than `limit` if keys are not comparable
    /// across segments.
    ///
    /// # Errors
    /// The index cannot be read, or a `search_after` value is not valid for its field.
    pub(crate) fn find(
        &self,
        context: &QueryContext<'_>,
        segments: &mut [filter::Segment<'_>],
        limit: usize,
        deadline: &Deadline,
    ) -> Result<Vec<Candidate>> {
        let are_rare = filter::are_rare(segments, None, RARE)?;
        let mut segments = segments
            .iter_mut()
            .map(|segment| self.open(context, segment))
            .collect::<Result<Vec<_>>>()?;
        let is_shared = segments.iter().all(|segment| {
            self.keys
                .iter()
                .zip(&segment.readers)
                .all(|(key, reader)| key.is_shared(reader))
        });
        let mut found = Vec::new();
        let groups: Vec<&mut [Segment<'_, '_>]> = if is_shared {
            vec![segments.as_mut_slice()]
        } else {
            segments.chunks_mut(1).collect()
        };
        for group in groups {
            found.extend(self.collect(group, are_rare, Best::new(limit), deadline)?);
        }
        Ok(found)
    }

    /// As [`Sorting::find`], with a collector of its own for each segment.
    pub(crate) fn collect_each<C: SegmentCollector>(
        &self,
        context: &QueryContext<'_>,
        segments: &mut [filter::Segment<'_>],
        deadline: &Deadline,
        open: impl Fn(SegmentContext<'_>) -> Result<C>,
    ) -> Result<Vec<Candidate>> {
        let are_rare = filter::are_rare(segments, None, RARE)?;
        let mut found = Vec::new();
        for segment in segments {
            let collector = open(segment.leaf)?;
            found.extend(self.collect(
                &mut [self.open(context, segment)?],
                are_rare,
                collector,
                deadline,
            )?);
        }
        Ok(found)
    }

    fn collect(
        &self,
        segments: &mut [Segment<'_, '_>],
        are_rare: bool,
        mut best: impl SegmentCollector,
        deadline: &Deadline,
    ) -> Result<Vec<Candidate>> {
        if deadline.was_over() {
            return Ok(Vec::new());
        }
        if !are_rare
            && segments
                .iter()
                .all(|segment| self.blocks(segment).is_some())
        {
            deadline.attempt(|| self.best_first(segments, &mut best, deadline))?;
        } else {
            deadline.attempt(|| self.each(segments, &mut best, deadline))?;
        }
        Ok(best.finish())
    }

    fn open<'m, 's>(
        &self,
        context: &QueryContext<'_>,
        found: &'m mut filter::Segment<'s>,
    ) -> Result<Segment<'m, 's>> {
        let leaf = found.leaf;
        let readers = self
            .keys
            .iter()
            .map(|key| key.reader(context, leaf.segment))
            .collect::<Result<Vec<_>>>()?;
        let after = keys_after(self.keys, &readers, self.after)?;
        let seq_nos = leaf.view.numbers(leaf.segment, "_seq_no")?;
        Ok(Segment {
            found,
            readers,
            after,
            seq_nos,
        })
    }

    fn blocks<'r>(&self, segment: &'r Segment<'_, '_>) -> Option<BlockKeys<'r>> {
        self.keys.first()?.blocks(segment.readers.first()?)
    }

    /// Visits every match.
    fn each(
        &self,
        segments: &mut [Segment<'_, '_>],
        best: &mut impl SegmentCollector,
        deadline: &Deadline,
    ) -> Result<()> {
        let mut room = Box::new([0; BLOCK]);
        for segment in segments {
            let mut block = segment.found.matches()?.next(0);
            while block != NO_BLOCK && !deadline.ends() {
                let mut bits = segment.found.matches()?.block(block)?;
                if let (Some(key), Some(reader), false) =
                    (self.keys.first(), segment.readers.first(), is_sparse(&bits))
                {
                    key.drop_exceeding(reader, block, best.worst_key(), &mut room, &mut bits);
                }
                self.offer_each(segment, block, &bits, best)?;
                block = segment.found.matches()?.next(block + 1);
            }
        }
        Ok(())
    }

    fn best_first(
        &self,
        segments: &mut [Segment<'_, '_>],
        best: &mut impl SegmentCollector,
        deadline: &Deadline,
    ) -> Result<()> {
        let mut groups = Vec::new();
        for (ord, segment) in (0..).zip(segments.iter()) {
            let firsts = (0..segment.block_count()).step_by(segment.blocks_of(Level::Group));
            groups.extend(self.pending_blocks(segment, ord, Level::Group, firsts));
        }
        let mut queue = BinaryHeap::from(groups);
        let mut keys = Box::new([0; BLOCK]);
        let mut visited = 0;
        while let Some(Reverse(promise)) = queue.pop() {
            if promise.low > best.worst_key() || deadline.ends() {
                break;
            }
            let Some(segment) = segments.get_mut(promise.segment as usize) else {
                continue;
            };
            let covered = promise.blocks(segment);
            match promise.level {
                // A range on the sorted field often leaves out just the blocks with the best keys.
                _ if segment.found.matches()?.rules_out(covered.clone()) => {}
                Level::Group => {
                    let blocks = (promise.block..segment.block_count()).take(covered.len());
                    let promises =
                        self.pending_blocks(segment, promise.segment, Level::Block, blocks);
                    queue.extend(promises.filter(|Reverse(block)| block.low <= best.worst_key()));
                }
                Level::Block => {
                    self.visit_block(segment, &promise, &mut keys, best)?;
                    visited += usize::from(best.worst_key() < u64::MAX);
                }
            }
            if visited >= segment.found.leaf.shard.thresholds.best_first_blocks {
                return self.in_doc_order(segments, queue.into_vec(), &mut keys, best, deadline);
            }
        }
        Ok(())
    }

    fn in_doc_order(
        &self,
        segments: &mut [Segment<'_, '_>],
        mut queued: Vec<Reverse<PendingBlock>>,
        keys: &mut [u64; BLOCK],
        best: &mut impl SegmentCollector,
        deadline: &Deadline,
    ) -> Result<()> {
        queued.retain(|Reverse(promise)| promise.low <= best.worst_key());
        queued.sort_unstable_by_key(|Reverse(promise)| (promise.segment, promise.block));
        for Reverse(promise) in queued {
            let Some(segment) = segments.get_mut(promise.segment as usize) else {
                continue;
            };
            let covered = promise.blocks(segment);
            if segment.found.matches()?.rules_out(covered.clone()) {
                continue;
            }
            let blocks = (promise.block..segment.block_count()).take(covered.len());
            for Reverse(block) in self
                .pending_blocks(segment, promise.segment, Level::Block, blocks)
                .collect::<Vec<_>>()
            {
                if deadline.ends() {
                    return Ok(());
                }
                if block.low <= best.worst_key() {
                    self.visit_block(segment, &block, keys, best)?;
                }
            }
        }
        Ok(())
    }

    /// Returns the queue entries for `blocks`, or for the groups that start at them. Omits those
    /// that lie entirely before `search_after`.
    fn pending_blocks(
        &self,
        segment: &Segment<'_, '_>,
        ord: u32,
        level: Level,
        blocks: impl Iterator<Item = u32>,
    ) -> impl Iterator<Item = Reverse<PendingBlock>> {
        let keys = self.blocks(segment);
        let after = segment.first_key_after();
        let length = segment.blocks_of(level);
        blocks.filter_map(move |block| {
            let (low, high) = match level {
                Level::Group => keys.as_ref()?.group_bounds(block as usize / length),
                Level::Block => keys.as_ref()?.bounds(block as usize),
            };
            (high >= after).then_some(Reverse(PendingBlock {
                low: low.max(after),
                segment: ord,
                block,
                level,
            }))
        })
    }

    fn visit_block(
        &self,
        segment: &mut Segment<'_, '_>,
        promise: &PendingBlock,
        keys: &mut [u64; BLOCK],
        best: &mut impl SegmentCollector,
    ) -> Result<()> {
        let block = promise.block as usize;
        // Ties go to the lower sequence number, so a block whose best key equals that of the worst
        // top doc can be skipped if it has only later documents.
        if self.keys.len() == 1 && promise.low == best.worst_key() {
            let bounds = segment
                .seq_nos
                .as_ref()
                .and_then(|numbers| numbers.document_bounds(block).0);
            let first = bounds.map_or(i64::MIN, |(low, _)| tantivy::u64_to_i64(low));
            if best.refuses_from(promise.low, first) {
                return Ok(());
            }
        }
        if segment
            .found
            .matches()?
            .counted_in(block..block + 1)
            .is_some_and(|matches| matches < SINGLE_MAX)
        {
            let bits = segment.found.matches()?.block(block)?;
            return self.offer_each(segment, block, &bits, best);
        }
        let Some(blocks) = self.blocks(segment) else {
            return Ok(());
        };
        let after = segment.first_key_after();
        let worst = best.worst_key();
        let mut bits = first_bits(
            (segment.found.leaf.segment.max_doc() as usize)
                .saturating_sub(block * BLOCK)
                .min(BLOCK),
        );
        let lacks_keys = blocks.keep_between(block, (after, worst), &mut bits);
        if !lacks_keys {
            blocks.read(block, keys);
            for (word, part) in bits.iter_mut().zip(keys.chunks(64)) {
                *word &= part.iter().enumerate().fold(0, |word, (at, key)| {
                    word | u64::from(*key <= worst && *key >= after) << at
                });
            }
        }
        if bits.iter().any(|word| *word != 0) {
            bits = segment.found.matches()?.among(block, bits)?;
        }
        if lacks_keys && is_sparse(&bits) {
            return self.offer_each(segment, block, &bits, best);
        }
        if lacks_keys && let Some(blocks) = self.blocks(segment) {
            blocks.read(block, keys);
        }
        for at in set_bits(&bits) {
            let key = keys.get(at).copied().unwrap_or(u64::MAX);
            self.offer(
                segment,
                u32::try_from(block * BLOCK + at).unwrap_or(DocId::MAX),
                key,
                best,
            )?;
        }
        Ok(())
    }

    /// Offers some documents of a block, without decoding the keys of the others.
    fn offer_each(
        &self,
        segment: &Segment<'_, '_>,
        block: usize,
        bits: &BlockBits,
        best: &mut impl SegmentCollector,
    ) -> Result<()> {
        let (Some(key), Some(reader)) = (self.keys.first(), segment.readers.first()) else {
            return Ok(());
        };
        let doc_at = |at: usize| (block * BLOCK + at) as DocId;
        if is_sparse(bits) {
            reader.prefetch(set_bits(bits).map(doc_at));
        }
        let after = segment.first_key_after();
        for doc in set_bits(bits).map(doc_at) {
            if key.exceeds(reader, doc, best.worst_key()) {
                continue;
            }
            let first_key = key.key(reader, doc, 0.0);
            if first_key >= after || reader.text_script().is_some() {
                self.offer(segment, doc, first_key, best)?;
            }
        }
        Ok(())
    }

    fn offer(
        &self,
        segment: &Segment<'_, '_>,
        doc: DocId,
        first_key: u64,
        best: &mut impl SegmentCollector,
    ) -> Result<()> {
        if first_key > best.worst_key() || first_key > best.worst_key_for(doc)? {
            return Ok(());
        }
        let keys = keys_from(first_key, self.keys, &segment.readers, doc, 0.0);
        // A document that equals `search_after` was already returned.
        if segment.after.as_ref().is_some_and(|after| keys <= *after) {
            return Ok(());
        }
        let seq_no = segment
            .seq_nos
            .as_ref()
            .and_then(|numbers| numbers.first(doc))
            .map_or(i64::MAX, tantivy::u64_to_i64);
        best.collect(Candidate {
            keys,
            seq_no,
            segment: segment.found.leaf.ord,
            doc,
            score: 0.0,
        });
        Ok(())
    }
}

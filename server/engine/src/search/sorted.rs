//! The best documents by a sort, without looking at most of the others.
//!
//! Between which keys the documents of a block lie is known without reading it. So the block that may have the best one comes first,
//! and once the best of those that are left cannot beat the worst that is kept, nothing else can.

use super::collect::{Best, Candidate};
use super::filter::{self, NO_BLOCK};
use super::key_reader::{BlockKeys, KeyReader};
use super::patience::Patience;
use super::query::QueryContext;
use super::search_after::keys_after;
use super::sort_keys::SortKey;
use crate::shard::columns::{BLOCK, NumberColumn, first_bits, places};
use serde_json::Value;
use smallvec::SmallVec;
use std::sync::Arc;
use tandem_common::Result;
use tantivy::DocId;

/// How many blocks are put in order at first. Mostly these are enough.
const BLOCKS_AT_FIRST: usize = 64;

/// With fewer matches than one in so many documents, nearly each block has one that may be the best, and few have two.
const RARE: u64 = 100;

/// One segment that is searched.
struct Segment<'m, 's> {
    found: &'m mut filter::Segment<'s>,
    readers: Vec<KeyReader>,
    /// The keys of what the search goes on after.
    after: Option<SmallVec<[u64; 2]>>,
    seq_nos: Option<Arc<NumberColumn>>,
}

/// A block that is still to be looked at.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Promise {
    /// No document of it has a lower key.
    low: u64,
    segment: u32,
    block: u32,
}

/// What hits are ordered by.
pub(super) struct Sorting<'k, 's> {
    pub(super) keys: &'k [SortKey<'s>],
    /// The values that the search goes on after.
    pub(super) after: Option<&'k [Value]>,
    pub(super) limit: usize,
}

impl Sorting<'_, '_> {
    /// The best matches, in no order; more than `limit` where keys of different segments do not compare.
    ///
    /// # Errors
    /// An index that cannot be read, and values to go on after that are none of the fields'.
    pub(super) fn find(
        &self,
        context: &QueryContext<'_>,
        segments: &mut [filter::Segment<'_>],
        patience: &Patience<'_>,
    ) -> Result<Vec<Candidate>> {
        let (mut most, mut documents) = (0, 0);
        for segment in segments.iter_mut() {
            most += u64::from(segment.matches()?.most());
            documents += u64::from(segment.place.segment.max_doc());
        }
        let mut segments = segments.iter_mut().map(|segment| self.open(context, segment)).collect::<Result<Vec<_>>>()?;
        let is_shared = segments.iter().all(|segment| self.keys.iter().zip(&segment.readers).all(|(key, reader)| key.is_shared(reader)));
        let mut found = Vec::new();
        let groups: Vec<&mut [Segment<'_, '_>]> = if is_shared { vec![segments.as_mut_slice()] } else { segments.chunks_mut(1).collect() };
        for group in groups {
            let mut best = Best::new(self.limit);
            let by_blocks = most >= documents / RARE && group.iter().all(|segment| self.blocks(segment).is_some());
            if by_blocks {
                self.best_first(group, &mut best, patience)?
            } else {
                self.each(group, &mut best, patience)?
            }
            found.extend(best.into_candidates());
        }
        Ok(found)
    }

    fn open<'m, 's>(&self, context: &QueryContext<'_>, found: &'m mut filter::Segment<'s>) -> Result<Segment<'m, 's>> {
        let place = found.place;
        let readers = self.keys.iter().map(|key| key.reader(context, place.segment)).collect::<Result<Vec<_>>>()?;
        let after = keys_after(self.keys, &readers, self.after)?;
        let seq_nos = place.view.numbers(place.segment, "_seq_no")?;
        Ok(Segment { found, readers, after, seq_nos })
    }

    fn blocks<'r>(&self, segment: &'r Segment<'_, '_>) -> Option<BlockKeys<'r>> {
        self.keys.first()?.blocks(segment.readers.first()?)
    }

    /// Looks at every match.
    fn each(&self, segments: &mut [Segment<'_, '_>], best: &mut Best, patience: &Patience<'_>) -> Result<()> {
        for segment in segments {
            let mut block = segment.found.matches()?.next(0);
            while block != NO_BLOCK && !patience.ends() {
                for at in places(&segment.found.matches()?.block(block)?) {
                    let doc = u32::try_from(block * BLOCK + at).unwrap_or(DocId::MAX);
                    if let (Some(key), Some(reader)) = (self.keys.first(), segment.readers.first()) {
                        self.offer(segment, doc, key.key(reader, doc, 0.0), best);
                    }
                }
                block = segment.found.matches()?.next(block + 1);
            }
        }
        Ok(())
    }

    fn best_first(&self, segments: &mut [Segment<'_, '_>], best: &mut Best, patience: &Patience<'_>) -> Result<()> {
        let (mut done, mut count) = (None, BLOCKS_AT_FIRST);
        let mut keys = Box::new([0; BLOCK]);
        loop {
            let promises = self.next_promises(segments, done, count);
            for promise in &promises {
                if best.refuses(promise.low) || patience.ends() {
                    return Ok(());
                }
                if let Some(segment) = segments.get_mut(promise.segment as usize) {
                    self.look_at(segment, promise, &mut keys, best)?;
                }
            }
            if promises.len() < count {
                return Ok(());
            }
            done = promises.last().copied();
            count *= 8;
        }
    }

    /// The first `count` blocks behind `done`, in order. All others are passed over without being put in order, because mostly nobody
    /// asks for them.
    fn next_promises(&self, segments: &[Segment<'_, '_>], done: Option<Promise>, count: usize) -> Vec<Promise> {
        let mut first: Vec<Promise> = Vec::new();
        // None of the first comes behind this one.
        let mut end = None;
        for (at, segment) in (0..).zip(segments) {
            let Some(blocks) = self.blocks(segment) else { continue };
            let after = segment.after.as_ref().and_then(|after| after.first().copied()).unwrap_or(0);
            for (block, number) in (0_u32..).zip(0..(segment.found.place.segment.max_doc() as usize).div_ceil(BLOCK)) {
                let (low, high) = blocks.bounds(number);
                let promise = Promise { low: low.max(after), segment: at, block };
                if high < after || end.is_some_and(|end| promise >= end) || done.is_some_and(|done| promise <= done) {
                    continue;
                }
                first.push(promise);
                if first.len() > 2 * count {
                    end = Some(*first.select_nth_unstable(count).1);
                    first.truncate(count);
                }
            }
        }
        first.sort_unstable();
        first.truncate(count);
        first
    }

    fn look_at(&self, segment: &mut Segment<'_, '_>, promise: &Promise, keys: &mut [u64; BLOCK], best: &mut Best) -> Result<()> {
        let block = promise.block as usize;
        // Of equal documents the first one wins, and no document of the block may have come before those that are kept.
        if self.keys.len() == 1 && best.equals_worst(promise.low) {
            let first = segment.seq_nos.as_ref().map_or(i64::MIN, |numbers| tantivy::u64_to_i64(numbers.bounds(block).0));
            if best.refuses_from(promise.low, first) {
                return Ok(());
            }
        }
        let Some(blocks) = self.blocks(segment) else { return Ok(()) };
        blocks.read(block, keys);
        let after = segment.after.as_ref().and_then(|after| after.first().copied()).unwrap_or(0);
        let worst = best.worst_key();
        let mut bits = first_bits((segment.found.place.segment.max_doc() as usize).saturating_sub(block * BLOCK).min(BLOCK));
        for (word, part) in bits.iter_mut().zip(keys.chunks(64)) {
            let fitting = part.iter().enumerate().fold(0, |word, (at, key)| word | u64::from(*key <= worst && *key >= after) << at);
            *word &= fitting;
        }
        if bits.iter().all(|word| *word == 0) {
            return Ok(());
        }
        for at in places(&segment.found.matches()?.among(block, bits)?) {
            let key = keys.get(at).copied().unwrap_or(u64::MAX);
            self.offer(segment, u32::try_from(block * BLOCK + at).unwrap_or(DocId::MAX), key, best);
        }
        Ok(())
    }

    fn offer(&self, segment: &Segment<'_, '_>, doc: DocId, first_key: u64, best: &mut Best) {
        if best.refuses(first_key) {
            return;
        }
        let mut keys = SmallVec::<[u64; 2]>::new();
        keys.push(first_key);
        keys.extend(self.keys.iter().zip(&segment.readers).skip(1).map(|(key, reader)| key.key(reader, doc, 0.0)));
        // What equals the values to start after was shown before.
        if segment.after.as_ref().is_some_and(|after| keys <= *after) {
            return;
        }
        let seq_no = segment.seq_nos.as_ref().and_then(|numbers| numbers.first(doc)).map_or(i64::MAX, tantivy::u64_to_i64);
        best.offer(Candidate { keys, seq_no, segment: segment.found.place.ord, doc, score: 0.0 });
    }
}

//! The raw values of one segment's column that each bucket has met. Only these are hashed, and each
//! of them once.

use crate::aggregations::collector::{Batch, Owning};
use crate::aggregations::reading::Read;
use crate::dictionary::each_term;
use crate::filter::SegmentContext;
use std::sync::Arc;
use tandem_common::hash::{mix64, murmur3};
use tandem_common::{Result, budget};
use tandem_index::columns::TextColumn;
use tandem_index::columns::{NumberColumn, set_bits};

/// The size of the bit sets of all buckets.
const WORDS_MAX: usize = 2 << 20;
/// More buckets have too few documents each to repay clearing and scanning their bit sets for every
/// segment.
const BUCKETS_MAX: usize = 1 << 14;
/// The size of a bit set that a few batches can fill.
const SMALL_WORDS: usize = 64;
/// A bit set of numbers pays if there are at most this many bits for each document that is
/// collected.
const BITS_PER_DOCUMENT: u64 = 16;
/// If a search meets one in this many terms of a segment, the hashes of all are cached.
const TERMS_PER_SEEN: usize = 16;

/// The cache key of the hashes of a column's terms in a segment.
#[derive(PartialEq, Eq, Hash)]
struct HashesOf(String);

/// What the raw values of a column stand for.
#[derive(Clone, Copy)]
pub(in crate::aggregations) enum RawValues {
    Terms,
    Integers,
    Addresses,
}

pub(super) struct SeenValues<'s> {
    leaf: SegmentContext<'s>,
    name: String,
    kind: RawValues,
    column: Arc<NumberColumn>,
    /// The raw value of the first bit.
    least: u64,
    /// The words of one bucket's bit set.
    words: usize,
    /// The bit sets, by owning bucket.
    bits: Vec<u64>,
    read: Read<u64>,
}

impl<'s> SeenValues<'s> {
    /// Returns `None` if the segment has no values, or they are spread too widely for a search of
    /// this many documents.
    pub(super) fn open(
        leaf: SegmentContext<'s>,
        (name, kind): (&str, RawValues),
        documents: u64,
    ) -> Result<Option<Self>> {
        let Some(column) = leaf.view.numbers(leaf.segment, name)? else {
            return Ok(None);
        };
        let least = if matches!(kind, RawValues::Terms) {
            0
        } else {
            column.least()
        };
        let range = column.most().saturating_sub(least);
        if !matches!(kind, RawValues::Terms)
            && range / BITS_PER_DOCUMENT > documents.min(column.rows().into())
        {
            return Ok(None);
        }
        let name = name.to_owned();
        let words = range as usize / 64 + 1;
        Ok(Some(SeenValues {
            leaf,
            name,
            kind,
            column,
            least,
            words,
            bits: Vec::new(),
            read: Read::default(),
        }))
    }

    /// Whether a bucket has met every value that the segment can have. Only small sets are
    /// examined.
    pub(super) fn is_complete(&self, owning: u32) -> bool {
        let bits = self
            .bits
            .chunks(self.words)
            .nth(owning as usize)
            .filter(|bits| bits.len() <= SMALL_WORDS);
        bits.is_some_and(|bits| {
            bits.iter()
                .map(|word| u64::from(word.count_ones()))
                .sum::<u64>()
                > self.column.most() - self.least
        })
    }

    /// Returns `false`, and marks nothing, if the batch has more buckets than there is room for.
    pub(super) fn mark(&mut self, batch: &Batch<'_>) -> bool {
        if matches!(batch.owning, Owning::One(owning) if self.is_complete(owning)) {
            return true;
        }
        let buckets = batch.owning.highest() as usize + 1;
        let needed = buckets * self.words;
        if buckets > BUCKETS_MAX || needed > WORDS_MAX.max(self.words) {
            return false;
        }
        self.bits.resize(self.bits.len().max(needed), 0);
        self.read.read(Some(&self.column), batch.docs);
        let bits = self.bits.as_mut_slice();
        let least = self.least;
        let words = self.words;
        let mut mark = |owning: u32, value: u64| {
            let bit = value.wrapping_sub(least);
            let first = (owning as usize).wrapping_mul(words);
            // In a small set most bits are already set, and a store would make the next load wait.
            if let Some(word) = bits
                .get_mut(first.wrapping_add(bit as usize / 64))
                .filter(|word| words > SMALL_WORDS || **word >> (bit % 64) & 1 == 0)
            {
                *word |= 1 << (bit % 64);
            }
        };
        match batch.owning {
            Owning::One(owning) => self
                .read
                .values
                .iter()
                .for_each(|value| mark(owning, *value)),
            Owning::Each(owning) => self
                .read
                .at
                .iter()
                .zip(&self.read.values)
                .for_each(|(at, value)| mark(owning[*at as usize], *value)),
        }
        true
    }

    /// Calls `take` with each owning bucket and the hash of each of its values.
    ///
    /// # Errors
    /// The dictionary cannot be read.
    pub(super) fn hash(self, take: impl FnMut(u32, u64)) -> Result<()> {
        match (self.kind, self.column.addresses()) {
            (RawValues::Terms, _) => return self.hash_terms(take),
            (RawValues::Addresses, Some(addresses)) => {
                self.each(
                    |value| murmur3(&addresses.address_of(value as u32).to_be_bytes()),
                    take,
                );
            }
            _ => self.each(|value| mix64(tantivy::u64_to_i64(value) as u64), take),
        }
        Ok(())
    }

    fn each(&self, hash_of: impl Fn(u64) -> u64, mut take: impl FnMut(u32, u64)) {
        for (owning, bucket) in (0..).zip(self.bits.chunks(self.words)) {
            set_bits(bucket).for_each(|bit| {
                budget::tick();
                take(owning, hash_of(self.least + bit as u64));
            });
        }
    }

    fn hash_terms(&self, take: impl FnMut(u32, u64)) -> Result<()> {
        let Some(texts) = self.leaf.view.texts(self.leaf.segment, &self.name)? else {
            return Ok(());
        };
        let mut any = vec![0_u64; self.words];
        self.bits.chunks(self.words).for_each(|bucket| {
            any.iter_mut()
                .zip(bucket)
                .for_each(|(any, word)| *any |= word)
        });
        let cache = &self.leaf.view.derived;
        let key = HashesOf(self.name.clone());
        let seen: usize = any.iter().map(|word| word.count_ones() as usize).sum();
        let all = match cache.find::<_, Vec<u64>>(&key) {
            None if seen * TERMS_PER_SEEN >= texts.num_terms() => Some(cache.get(
                key,
                |all: &Vec<u64>| size_of_val(&all[..]),
                || hashes(&texts, 0..texts.num_terms() as u64),
            )?),
            cached => cached,
        };
        if let Some(all) = all {
            self.each(|ord| all[ord as usize], take);
        } else {
            let ords: Vec<u64> = set_bits(&any).map(|ord| ord as u64).collect();
            let some = hashes(&texts, ords.iter().copied())?;
            self.each(|ord| some[ords.partition_point(|other| *other < ord)], take);
        }
        Ok(())
    }
}

/// Returns the hashes of the terms with these ascending ordinals.
fn hashes(texts: &TextColumn, ords: impl Iterator<Item = u64>) -> Result<Vec<u64>> {
    let mut hashes = Vec::with_capacity(ords.size_hint().0);
    each_term(texts, ords, &mut |_, term| hashes.push(murmur3(term)))?;
    Ok(hashes)
}

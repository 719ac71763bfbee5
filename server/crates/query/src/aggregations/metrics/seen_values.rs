//! The term ordinals of one segment that each bucket has met. Only these are hashed, once and in the order of the dictionary.

use crate::aggregations::collector::Batch;
use crate::aggregations::reading::Read;
use crate::dictionary::each_term;
use std::sync::Arc;
use tandem_common::hash::murmur3;
use tandem_common::{Result, budget};
use tandem_index::columns::{NumberColumn, set_bits};
use tantivy::columnar::StrColumn;

/// The size of the bit sets of all buckets.
const WORDS_MAX: usize = 2 << 20;

pub(super) struct SeenTerms {
    texts: StrColumn,
    ords: Arc<NumberColumn>,
    /// The words of one bucket's bit set.
    words: usize,
    /// The bit sets, by owning bucket.
    bits: Vec<u64>,
    read: Read<u64>,
}

impl SeenTerms {
    pub(super) fn new(texts: StrColumn, ords: Arc<NumberColumn>) -> Self {
        Self { words: texts.num_terms() / 64 + 1, texts, ords, bits: Vec::new(), read: Read::default() }
    }

    /// Returns `false`, and marks nothing, if the batch has more buckets than there is room for.
    pub(super) fn mark(&mut self, batch: &Batch<'_>) -> bool {
        let needed = (batch.owning.highest() as usize + 1) * self.words;
        if needed > WORDS_MAX.max(self.words) {
            return false;
        }
        self.bits.resize(self.bits.len().max(needed), 0);
        self.read.read(Some(&self.ords), batch.docs);
        for (at, ord) in self.read.at.iter().zip(&self.read.values) {
            if let Some(word) = self.bits.get_mut(batch.owning.of(*at as usize) as usize * self.words + *ord as usize / 64) {
                *word |= 1 << (ord % 64);
            }
        }
        true
    }

    /// Calls `take` with each owning bucket and the hash of each of its terms.
    ///
    /// # Errors
    /// The dictionary cannot be read.
    pub(super) fn hash(self, take: &mut dyn FnMut(u32, u64)) -> Result<()> {
        if self.bits.len() <= self.words {
            return each_term(&self.texts, set_bits(&self.bits).map(|ord| ord as u64), &mut |_, term| take(0, murmur3(term)));
        }
        let (mut any, mut hashes) = (vec![0; self.words], vec![0; 64 * self.words]);
        self.bits.chunks(self.words).for_each(|bucket| any.iter_mut().zip(bucket).for_each(|(any, word)| *any |= word));
        each_term(&self.texts, set_bits(&any).map(|ord| ord as u64), &mut |ord, term| hashes[ord as usize] = murmur3(term))?;
        for (owning, bucket) in (0..).zip(self.bits.chunks(self.words)) {
            budget::spend(bucket.len());
            set_bits(bucket).for_each(|ord| take(owning, hashes[ord]));
        }
        Ok(())
    }
}

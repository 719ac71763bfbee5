//! The live documents of a segment, a block at a time.

use super::numbers::BlockBits;
use super::packed::BLOCK;
use std::sync::atomic::{AtomicU64, Ordering};
use tantivy::fastfield::AliveBitSet;

/// tantivy's bit set answers for one document at a time. This puts its words together when they are first needed.
pub struct LiveDocs {
    alive: AliveBitSet,
    /// 0 if not yet known.
    words: Box<[AtomicU64]>,
}

impl LiveDocs {
    pub(crate) fn new(alive: &AliveBitSet) -> Self {
        let words = (0..alive.bitset().max_value().div_ceil(64)).map(|_| AtomicU64::new(0)).collect();
        LiveDocs { alive: alive.clone(), words }
    }

    /// Unsets the bits of a block's deleted documents.
    pub fn keep(&self, block: usize, bits: &mut BlockBits) {
        let words = self.words.iter().enumerate().skip(block * BLOCK / 64);
        for (bits, (at, known)) in bits.iter_mut().zip(words).filter(|(bits, _)| **bits != 0) {
            let mut word = known.load(Ordering::Relaxed);
            if word == 0 {
                let docs = (at as u32 * 64..self.alive.bitset().max_value()).take(64);
                word = docs.fold(0, |word, doc| word | u64::from(self.alive.is_alive(doc)) << (doc % 64));
                known.store(word, Ordering::Relaxed);
            }
            *bits &= word;
        }
    }
}

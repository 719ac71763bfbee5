//! The live documents of a segment, a block at a time.

use super::numbers::BlockBits;
use super::packed::BLOCK;
use tantivy::BitSet;
use tantivy::fastfield::AliveBitSet;

/// The words of tantivy's bit set, which itself answers only for one document at a time.
pub struct LiveDocs {
    words: Box<[u64]>,
}

impl LiveDocs {
    pub(crate) fn new(alive: &AliveBitSet) -> Self {
        let max_doc = alive.bitset().max_value();
        let mut copy = BitSet::with_max_value_and_full(max_doc);
        copy.intersect_update(alive.bitset());
        LiveDocs {
            words: (0..max_doc.div_ceil(64))
                .map(|word| u64::from_le_bytes(copy.tinyset(word).into_bytes()))
                .collect(),
        }
    }

    pub(crate) fn bytes(&self) -> usize {
        size_of_val(&*self.words)
    }

    /// Unsets the bits of a block's deleted documents.
    #[inline]
    pub fn keep(&self, block: usize, bits: &mut BlockBits) {
        for (bits, word) in bits
            .iter_mut()
            .zip(self.words.get(block * BLOCK / 64..).unwrap_or_default())
        {
            *bits &= word;
        }
    }
}

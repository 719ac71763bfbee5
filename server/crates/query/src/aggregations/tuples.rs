//! Dense numbers for keys of several words, in the order in which a search meets them.

use super::hash_index::HashIndex;
use super::memory::Memory;
use crate::matches::BLOCK;
use std::sync::Arc;
use tandem_common::{Result, budget};

/// Interned tuples of one width.
pub(super) struct Tuples {
    width: usize,
    count: usize,
    /// The tuples, one after the other.
    words: Vec<u64>,
    index: HashIndex,
    memory: Arc<Memory>,
}

impl Tuples {
    pub(super) fn new(width: usize, memory: &Arc<Memory>) -> Self {
        Tuples {
            width,
            count: 0,
            words: Vec::new(),
            index: HashIndex::default(),
            memory: Arc::clone(memory),
        }
    }

    pub(super) fn count(&self) -> usize {
        self.count
    }

    #[inline]
    pub(super) fn of(&self, number: u64) -> &[u64] {
        &self.words[number as usize * self.width..][..self.width]
    }

    /// Replaces `numbers` with the number of each row. There must be a column for each word, and
    /// all of one length.
    ///
    /// # Errors
    /// The memory limit is exceeded.
    pub(super) fn number_all(
        &mut self,
        columns: &[Vec<u64>],
        numbers: &mut Vec<u64>,
    ) -> Result<()> {
        // Each row has its hash in `numbers` until it gets its number.
        numbers.clear();
        numbers.resize(columns.first().map_or(0, Vec::len), 0);
        for column in columns {
            budget::spend(column.len() / 16);
            numbers
                .iter_mut()
                .zip(column)
                .for_each(|(hash, word)| *hash = self.index.hash((*hash, *word)));
        }
        for (block, hashes) in numbers.chunks_mut(BLOCK).enumerate() {
            hashes
                .iter()
                .for_each(|hash| self.index.prefetch(*hash as u32));
            let before = self.count;
            for (row, hash) in (block * BLOCK..).zip(hashes) {
                *hash =
                    u64::from(self.number(*hash as u32, columns.iter().map(|column| column[row])));
            }
            // The words may have twice the room that they need.
            self.memory.take(
                (self.count - before) * (2 * self.width * size_of::<u64>() + HashIndex::KEY_BYTES),
            )?;
        }
        Ok(())
    }

    #[inline]
    fn number(&mut self, hash: u32, words: impl Iterator<Item = u64> + Clone) -> u32 {
        let found = self.index.find(hash, |number| {
            self.of(number.into())
                .iter()
                .zip(words.clone())
                .all(|(known, word)| *known == word)
        });
        found.unwrap_or_else(|vacancy| {
            let number = self.count as u32;
            self.index.insert(vacancy, number);
            self.words.extend(words);
            self.count += 1;
            number
        })
    }
}

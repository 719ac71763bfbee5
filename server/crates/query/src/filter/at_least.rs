//! The documents that match a minimum of clauses.

use super::matcher::{Matcher, is_empty, next_in_any};
use std::ops::Range;
use tandem_common::{Result, budget};
use tandem_index::columns::{BLOCK, BlockBits};

/// Asks the rarest clauses first, so that the frequent ones are asked only about the few documents
/// that can still reach the minimum.
pub(super) struct AtLeast<'s> {
    /// Rarest first.
    parts: Vec<Box<dyn Matcher + 's>>,
    /// How many parts a match may lack.
    misses_max: usize,
    /// For each document of a block, how many more parts it may lack: one bitset for each binary
    /// digit, lowest first.
    digits: Vec<BlockBits>,
}

impl<'s> AtLeast<'s> {
    /// `minimum` is between 1 and the number of parts.
    pub(super) fn new(mut parts: Vec<Box<dyn Matcher + 's>>, minimum: usize) -> Self {
        parts.sort_by_cached_key(|part| part.most());
        let misses_max = parts.len() - minimum;
        AtLeast {
            parts,
            misses_max,
            digits: vec![[0; BLOCK / 64]; (usize::BITS - misses_max.leading_zeros()) as usize],
        }
    }
}

impl Matcher for AtLeast<'_> {
    fn keep(&mut self, block: usize, bits: &mut BlockBits) -> Result<()> {
        for (place, digit) in self.digits.iter_mut().enumerate() {
            digit.fill(if self.misses_max >> place & 1 == 1 {
                u64::MAX
            } else {
                0
            });
        }
        for part in &mut self.parts {
            budget::spend(16);
            let mut found = *bits;
            part.keep(block, &mut found)?;
            // Subtracts 1 for each document that lacks the part. A borrow from beyond the highest
            // digit rules the document out.
            let mut borrows = found.map(|word| !word);
            for digit in &mut self.digits {
                for (word, borrow) in digit.iter_mut().zip(&mut borrows) {
                    *word ^= *borrow;
                    *borrow &= *word;
                }
            }
            bits.iter_mut()
                .zip(borrows)
                .for_each(|(bits, borrow)| *bits &= !borrow);
            if is_empty(bits) {
                break;
            }
        }
        Ok(())
    }

    fn next(&mut self, block: usize) -> usize {
        // No match lacks all of these.
        next_in_any(&mut self.parts[..=self.misses_max], block)
    }

    fn rules_out(&self, blocks: Range<usize>) -> bool {
        self.parts
            .iter()
            .filter(|part| part.rules_out(blocks.clone()))
            .count()
            > self.misses_max
    }

    fn most(&self) -> u32 {
        // Of the `misses_max + n` rarest parts, a match has at least `n`.
        let mut postings = 0_u64;
        let mut most = u64::from(u32::MAX);
        for (number, part) in self.parts.iter().enumerate() {
            postings += u64::from(part.most());
            if number >= self.misses_max {
                most = most.min(postings.div_ceil((number - self.misses_max + 1) as u64));
            }
        }
        most as u32
    }
}

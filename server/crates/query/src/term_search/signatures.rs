//! Rules out most terms for a fuzzy term by their length and their set of characters.
//!
//! A signature has a bit for each character of a term, modulo 32. An insertion sets at most one
//! bit, a deletion clears at most one, a substitution does both, and a transposition neither.

use super::edit_distance::BIT_PARALLEL_LENGTH_MAX;
use std::ops::Range;
use tandem_common::budget;

/// No longer term is within two edits of a word that is looked up here.
const LENGTH_MAX: usize = BIT_PARALLEL_LENGTH_MAX + 2;
/// With more candidates, walking the FST is faster. That happens among identifiers, which all
/// consist of the same characters.
const CANDIDATES_MAX: usize = 50_000;
/// The number of signatures that are tested without a branch.
const CHUNK: usize = 256;

/// The signatures of a dictionary, by the number of characters in the term.
#[derive(Default)]
pub(super) struct Signatures(Vec<LengthGroup>);

#[derive(Default)]
struct LengthGroup {
    signatures: Vec<u32>,
    ordinals: Vec<u32>,
}

impl Signatures {
    /// Ordinals must ascend.
    pub(super) fn add(&mut self, ordinal: u32, term: &str) {
        let length = term.chars().count();
        if length > LENGTH_MAX {
            return;
        }
        if length >= self.0.len() {
            self.0.resize_with(length + 1, LengthGroup::default);
        }
        self.0[length].signatures.push(signature(term));
        self.0[length].ordinals.push(ordinal);
    }

    pub(super) fn shrink_to_fit(&mut self) {
        for group in &mut self.0 {
            group.signatures.shrink_to_fit();
            group.ordinals.shrink_to_fit();
        }
    }

    /// Returns those of `ordinals` that may be within `edits` (at most 2) of `word`, or `None` if
    /// there are too many.
    pub(super) fn candidates(
        &self,
        word: &str,
        edits: usize,
        ordinals: Range<usize>,
    ) -> Option<Vec<u32>> {
        let word_length = word.chars().count();
        let mut candidates = Vec::new();
        for (length, group) in self
            .0
            .iter()
            .enumerate()
            .filter(|(length, _)| length.abs_diff(word_length) <= edits)
        {
            // The difference in length takes that many insertions or deletions.
            let filter = SignatureFilter {
                word: signature(word),
                missing_max: edits - length.saturating_sub(word_length),
                extra_max: edits - word_length.saturating_sub(length),
            };
            let start = group
                .ordinals
                .partition_point(|ordinal| (*ordinal as usize) < ordinals.start);
            let end = group
                .ordinals
                .partition_point(|ordinal| (*ordinal as usize) < ordinals.end);
            for (signatures, ordinals) in group.signatures[start..end]
                .chunks(CHUNK)
                .zip(group.ordinals[start..end].chunks(CHUNK))
            {
                budget::spend(4);
                filter.select(signatures, ordinals, &mut candidates);
                if candidates.len() > CANDIDATES_MAX {
                    return None;
                }
            }
        }
        Some(candidates)
    }
}

#[derive(Clone, Copy)]
struct SignatureFilter {
    word: u32,
    missing_max: usize,
    extra_max: usize,
}

impl SignatureFilter {
    /// Appends the ordinals of a chunk whose signatures pass.
    fn select(self, signatures: &[u32], ordinals: &[u32], selected: &mut Vec<u32>) {
        let mut flags = [0_u8; CHUNK];
        for (flag, term) in flags.iter_mut().zip(signatures) {
            let excess = clear_lowest(self.word & !term, self.missing_max)
                | clear_lowest(term & !self.word, self.extra_max);
            *flag = u8::from(excess == 0);
        }
        for (flags, ordinals) in flags.as_chunks::<16>().0.iter().zip(ordinals.chunks(16)) {
            let mut passed = u128::from_le_bytes(*flags);
            while passed != 0 {
                selected.push(ordinals[passed.trailing_zeros() as usize / 8]);
                passed &= passed - 1;
            }
        }
    }
}

/// Clears up to two of the lowest set bits. Unlike a population count, this has vector instructions
/// on every processor.
#[inline]
fn clear_lowest(bits: u32, count: usize) -> u32 {
    let bits = bits & bits.wrapping_sub(u32::from(count > 0));
    bits & bits.wrapping_sub(u32::from(count > 1))
}

fn signature(term: &str) -> u32 {
    term.chars()
        .fold(0, |bits, letter| bits | (1 << (u32::from(letter) % 32)))
}

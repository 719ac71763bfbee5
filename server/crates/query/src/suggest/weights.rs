//! Finds the highest-weighted completion entries in ranges of a segment's term dictionary, without
//! scanning the ranges.

use std::cmp::Reverse;
use std::ops::Range;
use tandem_common::Result;
use tandem_mapping::field_types::split_completion_entry;
use tantivy::termdict::TermDictionary;

/// The entries per block.
const BLOCK: usize = 256;

/// The weights of one completion field in one segment.
pub(super) struct Weights {
    /// By term ordinal.
    entries: Vec<u32>,
    /// The highest weight of each block.
    blocks: Vec<u32>,
}

impl Weights {
    pub(super) fn load(dictionary: &TermDictionary) -> Result<Self> {
        let mut entries = Vec::with_capacity(dictionary.num_terms());
        let mut terms = dictionary.stream()?;
        while terms.advance() {
            entries.push(
                std::str::from_utf8(terms.key())
                    .ok()
                    .and_then(split_completion_entry)
                    .map_or(0, |(weight, _)| weight),
            );
        }
        Ok(Self::new(entries))
    }

    fn new(entries: Vec<u32>) -> Self {
        Weights {
            blocks: entries
                .chunks(BLOCK)
                .filter_map(|block| block.iter().copied().max())
                .collect(),
            entries,
        }
    }

    pub(super) fn bytes(&self) -> usize {
        size_of::<u32>() * (self.entries.len() + self.blocks.len())
    }

    /// Returns the ordinal and weight of the highest-weighted entry in `range`. The first entry
    /// wins a tie.
    pub(super) fn heaviest(&self, range: Range<usize>) -> Option<(usize, u32)> {
        let whole = range.start.div_ceil(BLOCK)..range.end / BLOCK;
        let Some((best, _)) = first_maximum(&self.blocks, whole.clone()) else {
            return first_maximum(&self.entries, range);
        };
        let parts = [
            range.start..whole.start * BLOCK,
            best * BLOCK..(best + 1) * BLOCK,
            whole.end * BLOCK..range.end,
        ];
        parts
            .into_iter()
            .filter_map(|part| first_maximum(&self.entries, part))
            .min_by_key(|(_, weight)| Reverse(*weight))
    }
}

fn first_maximum(values: &[u32], range: Range<usize>) -> Option<(usize, u32)> {
    range
        .clone()
        .zip(values.get(range)?.iter().copied())
        .min_by_key(|(_, value)| Reverse(*value))
}

/// Returns a key greater than all terms that start with `prefix`. UTF-8 never has the byte 0xff.
pub(super) fn prefix_end(prefix: &[u8]) -> Vec<u8> {
    [prefix, &[0xff]].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn block_maxima_give_the_same_result_as_a_scan() {
        let weights = Weights::new((0..1_500).map(|ordinal| ordinal * 7_919 % 613).collect());
        for start in (0..1_500).step_by(64) {
            for end in (start..=1_500).step_by(97) {
                assert_eq!(
                    weights.heaviest(start..end),
                    first_maximum(&weights.entries, start..end)
                );
            }
        }
    }
}

//! Matchers that filter on doc values, by numeric range, by a function, or by a set of term
//! ordinals.

use super::matcher::{Matcher, NO_BLOCK, Same, count};
use crate::query::Accepts;
use std::ops::Range;
use std::sync::Arc;
use tandem_common::{Result, budget};
use tandem_index::columns::{
    BLOCK, BlockBits, BlockValues, NumberColumn, StepReader, Steps, set_bits,
};
use tantivy::columnar::Cardinality;

/// Decoding a whole block costs as much as this many single-value lookups.
pub(super) const SINGLE_MAX: u32 = 32;

/// Returns the matcher for an inclusive range of a segment's column.
pub(super) fn between(
    column: Option<Arc<NumberColumn>>,
    (low, high): (u64, u64),
    documents: u32,
) -> Box<dyn Matcher> {
    match column.filter(|column| column.most() >= low && column.least() <= high) {
        Some(column)
            if column.cardinality() == Cardinality::Full
                && column.least() >= low
                && column.most() <= high =>
        {
            Box::new(Same {
                matches: true,
                documents,
            })
        }
        Some(column) => Box::new(InColumn::new(column, (low, high), documents)),
        None => Box::new(Same {
            matches: false,
            documents,
        }),
    }
}

/// Matches the documents with a value in `low..=high`.
pub(super) struct InColumn {
    column: Arc<NumberColumn>,
    low: u64,
    high: u64,
    cardinality: Cardinality,
    blocks: usize,
    most: u32,
    read_steps: Box<Steps>,
    read_numbers: Box<[u64; BLOCK]>,
    read_values: BlockValues,
}

impl InColumn {
    pub(super) fn new(column: Arc<NumberColumn>, (low, high): (u64, u64), documents: u32) -> Self {
        let mut matcher = InColumn {
            cardinality: column.cardinality(),
            blocks: (documents as usize).div_ceil(BLOCK),
            column,
            low,
            high,
            most: documents,
            read_steps: Box::new([0; BLOCK]),
            read_numbers: Box::new([0; BLOCK]),
            read_values: BlockValues::default(),
        };
        let blocks = matcher.candidates(0..matcher.blocks).count();
        matcher.most = matcher
            .column
            .rows()
            .min(documents)
            .min(u32::try_from(blocks * BLOCK).unwrap_or(u32::MAX));
        matcher
    }

    /// Returns those of `blocks` that may have a match. Skips whole groups of blocks that are
    /// outside the range.
    fn candidates(&self, blocks: Range<usize>) -> impl Iterator<Item = usize> {
        let first = blocks.start;
        let end = blocks.end.min(self.blocks);
        let overlaps = |group: &usize| {
            self.column
                .group_bounds(*group)
                .0
                .is_some_and(|(low, high)| high >= self.low && low <= self.high)
        };
        let length = self.column.group_blocks();
        let groups = (first / length..end.div_ceil(length)).filter(overlaps);
        let blocks =
            groups.flat_map(move |group| first.max(group * length)..end.min((group + 1) * length));
        blocks.filter(|block| self.check_bounds(*block) != Some(false))
    }

    fn has(&self, number: u64) -> bool {
        (self.low..=self.high).contains(&number)
    }

    /// Checks the block's bounds: `Some(true)` if all its values match, `Some(false)` if none do,
    /// `None` if they must be read.
    fn check_bounds(&self, block: usize) -> Option<bool> {
        let Some((low, high)) = self.column.document_bounds(block).0 else {
            return Some(false);
        };
        if high < self.low || low > self.high {
            return Some(false);
        }
        (low >= self.low && high <= self.high).then_some(true)
    }
}

/// Packs 64 flags into a bitmask. Each flag must be 0 or 1.
fn pack_flags(flags: &[u8; 64]) -> u64 {
    let (bytes, _) = flags.as_chunks::<8>();
    // The multiplication moves the flag in byte i to bit i of the highest byte.
    let packed = bytes
        .iter()
        .map(|bytes| u64::from_le_bytes(*bytes).wrapping_mul(0x0102_0408_1020_4080) >> 56);
    packed.rev().fold(0, |word, byte| word << 8 | byte)
}

/// Clears the bits of the values that fail `fits`.
fn keep_fitting<T: Copy>(bits: &mut BlockBits, values: &[T; BLOCK], fits: impl Fn(T) -> bool) {
    let (parts, _) = values.as_chunks::<64>();
    for (word, part) in bits.iter_mut().zip(parts) {
        if *word != 0 {
            let mut flags = [0; 64];
            flags
                .iter_mut()
                .zip(part)
                .for_each(|(flag, value)| *flag = u8::from(fits(*value)));
            *word &= pack_flags(&flags);
        }
    }
}

/// Clears the set bits whose positions fail `fits`.
fn keep_each(bits: &mut BlockBits, fits: impl Fn(usize) -> bool) {
    let asked = *bits;
    set_bits(&asked).for_each(|at| bits[at / 64] ^= u64::from(!fits(at)) << (at % 64));
}

/// Clears the bits of the rows of a block whose values are outside `low..=high`. `steps` is room to
/// decode them.
pub(crate) fn keep_between(
    reader: StepReader<'_>,
    block: usize,
    (low, high): (u64, u64),
    steps: &mut Steps,
    bits: &mut BlockBits,
) {
    let Some((low, high)) = reader.between(low, high) else {
        return bits.fill(0);
    };
    reader.read(block, steps);
    let width = high - low;
    keep_fitting(bits, steps, |step| step.wrapping_sub(low) <= width);
}

impl InColumn {
    /// Whether a single document matches.
    pub(super) fn matches(&self, doc: u32) -> bool {
        self.column.values(doc).any(|number| self.has(number))
    }

    /// [`Matcher::keep`], which cannot fail here.
    pub(super) fn select(&mut self, block: usize, bits: &mut BlockBits) {
        if self.cardinality != Cardinality::Full {
            bits.iter_mut()
                .zip(self.column.present(block))
                .for_each(|(bits, present)| *bits &= present);
        }
        match self.check_bounds(block) {
            Some(true) => return,
            Some(false) => return bits.fill(0),
            None => {}
        }
        if count(bits) < SINGLE_MAX {
            keep_each(bits, |at| self.matches((block * BLOCK + at) as u32));
        } else if self.cardinality == Cardinality::Multivalued {
            self.column.read_block(block, &mut self.read_values);
            keep_each(bits, |at| {
                self.read_values
                    .of(at)
                    .iter()
                    .fold(false, |found, number| found | self.has(*number))
            });
        } else if let (Some(reader), Cardinality::Full) = (self.column.steps(), self.cardinality) {
            keep_between(
                reader,
                block,
                (self.low, self.high),
                &mut self.read_steps,
                bits,
            );
        } else {
            self.column.read_documents(block, &mut self.read_numbers);
            let low = self.low;
            let high = self.high;
            keep_fitting(bits, &self.read_numbers, |number| {
                number >= low && number <= high
            });
        }
    }
}

impl Matcher for InColumn {
    fn keep(&mut self, block: usize, bits: &mut BlockBits) -> Result<()> {
        self.select(block, bits);
        Ok(())
    }

    fn next(&mut self, block: usize) -> usize {
        self.candidates(block..self.blocks)
            .next()
            .unwrap_or(NO_BLOCK)
    }

    fn rules_out(&self, blocks: Range<usize>) -> bool {
        self.candidates(blocks).next().is_none()
    }

    fn most(&self) -> u32 {
        self.most
    }
}

/// Matches the documents with a value that a function accepts. It is asked only about candidates
/// with a value within its bounds.
pub(super) struct Accepted {
    within: InColumn,
    accepts: Accepts,
}

impl Accepted {
    pub(super) fn new(within: InColumn, accepts: &Accepts) -> Self {
        Accepted {
            within,
            accepts: Arc::clone(accepts),
        }
    }
}

impl Matcher for Accepted {
    fn keep(&mut self, block: usize, bits: &mut BlockBits) -> Result<()> {
        self.within.keep(block, bits)?;
        let InColumn {
            column,
            read_values,
            ..
        } = &mut self.within;
        let accepts = &*self.accepts;
        let candidates = count(bits);
        budget::spend(candidates as usize);
        if candidates < SINGLE_MAX {
            keep_each(bits, |at| {
                column.values((block * BLOCK + at) as u32).any(accepts)
            });
        } else {
            column.read_block(block, read_values);
            keep_each(bits, |at| read_values.of(at).iter().copied().any(accepts));
        }
        Ok(())
    }

    fn next(&mut self, block: usize) -> usize {
        self.within.next(block)
    }

    fn rules_out(&self, blocks: Range<usize>) -> bool {
        self.within.rules_out(blocks)
    }

    fn most(&self) -> u32 {
        self.within.most()
    }
}

/// Matches a set of term ordinals in a single-valued column.
pub(super) struct AmongTexts {
    column: Arc<NumberColumn>,
    /// A bitset of the matching ordinals.
    chosen: Vec<u64>,
    documents: u32,
    numbers: Box<[u64; BLOCK]>,
}

impl AmongTexts {
    pub(super) fn new(column: Arc<NumberColumn>, chosen: Vec<u64>, documents: u32) -> Self {
        AmongTexts {
            column,
            chosen,
            documents,
            numbers: Box::new([0; BLOCK]),
        }
    }
}

impl Matcher for AmongTexts {
    fn keep(&mut self, block: usize, bits: &mut BlockBits) -> Result<()> {
        let present = self.column.read_documents(block, &mut self.numbers);
        bits.iter_mut()
            .zip(present)
            .for_each(|(bits, present)| *bits &= present);
        for (word, numbers) in bits.iter_mut().zip(self.numbers.chunks(64)) {
            if *word != 0 {
                let has = |number: &u64| {
                    self.chosen
                        .get(*number as usize / 64)
                        .map_or(0, |chosen| chosen >> (number % 64) & 1)
                };
                *word &= numbers
                    .iter()
                    .rev()
                    .fold(0, |found, number| found << 1 | has(number));
            }
        }
        Ok(())
    }

    fn most(&self) -> u32 {
        self.documents
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flags_are_packed_into_bits_in_order() {
        let mut flags = [0; 64];
        for position in [0, 1, 9, 30, 63] {
            flags[position] = 1;
        }
        assert_eq!(pack_flags(&flags), 1 | 1 << 1 | 1 << 9 | 1 << 30 | 1 << 63);
        assert_eq!(pack_flags(&[1; 64]), u64::MAX);
    }
}

//! A set of sequence numbers, and its compressed form for the wire.
//!
//! Sequence numbers are dense, so the wire form is a list of fixed-size blocks. Each block uses the
//! shorter of two encodings: the raw bitmap, or the lengths of its alternating runs of absent and
//! present numbers. For an index without updates, a block takes a few bytes. Other releases read
//! this form, so it is not Roaring's own.

use roaring::RoaringTreemap;
use std::collections::BTreeSet;
use tandem_common::{Error, Result, SeqNo};

/// The number of sequence numbers in a block.
const BLOCK_LENGTH: u64 = 1 << 16;
/// The size of a block's raw bitmap.
const BITMAP_BYTES: usize = 1 << 13;

/// The size of a block header: block number, encoding and length.
const BLOCK_HEADER: usize = 8 + 1 + 4;

const FORM_BITS: u8 = 0;
const FORM_RUNS: u8 = 1;

/// A set of sequence numbers.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SeqNoSet(RoaringTreemap);

fn damaged(detail: &str) -> Error {
    Error::illegal_argument(format!(
        "a set of sequence numbers cannot be read: {detail}"
    ))
}

impl SeqNoSet {
    /// Adds a sequence number. Negative numbers are ignored.
    pub fn insert(&mut self, seq_no: SeqNo) {
        self.0.extend(u64::try_from(seq_no.0).ok());
    }

    /// Whether the set contains a sequence number.
    pub fn contains(&self, seq_no: SeqNo) -> bool {
        u64::try_from(seq_no.0).is_ok_and(|number| self.0.contains(number))
    }

    /// Returns the number of elements.
    pub fn len(&self) -> u64 {
        self.0.len()
    }

    /// Whether the set is empty.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Iterates in ascending order.
    pub fn iter(&self) -> impl Iterator<Item = SeqNo> + '_ {
        self.iter_from(SeqNo(0))
    }

    /// Iterates in ascending order, starting at `from`.
    pub fn iter_from(&self, from: SeqNo) -> impl Iterator<Item = SeqNo> + '_ {
        self.numbers_from(from.0.max(0).cast_unsigned())
            .map(|number| SeqNo(number.cast_signed()))
    }

    fn numbers_from(&self, from: u64) -> impl Iterator<Item = u64> + '_ {
        let mut numbers = self.0.iter();
        numbers.advance_to(from);
        numbers
    }

    /// Returns the elements that are not in `other`.
    #[must_use]
    pub fn without(&self, other: &SeqNoSet) -> SeqNoSet {
        SeqNoSet(&self.0 - &other.0)
    }

    /// Adds all elements of another set.
    pub fn merge(&mut self, other: SeqNoSet) {
        self.0 |= other.0;
    }

    /// Encodes the blocks starting with the one that contains `from`, up to about `bytes_max` bytes
    /// but at least one block. Also returns the first sequence number that is not covered, if any
    /// blocks remain.
    pub fn encode(&self, from: SeqNo, bytes_max: usize) -> (Vec<u8>, Option<SeqNo>) {
        let mut bytes = Vec::new();
        let mut numbers = self
            .numbers_from(from.0.max(0).cast_unsigned() / BLOCK_LENGTH * BLOCK_LENGTH)
            .peekable();
        while let Some(block) = numbers.peek().map(|first| first / BLOCK_LENGTH) {
            if !bytes.is_empty() && bytes.len() >= bytes_max {
                return (bytes, Some(SeqNo((block * BLOCK_LENGTH).cast_signed())));
            }
            let in_block =
                std::iter::from_fn(|| numbers.next_if(|number| number / BLOCK_LENGTH == block));
            let offsets: Vec<u64> = in_block.map(|number| number % BLOCK_LENGTH).collect();
            let runs = runs_of(&offsets);
            let (form, body) = if runs.len() < BITMAP_BYTES {
                (FORM_RUNS, runs)
            } else {
                (FORM_BITS, bitmap_of(&offsets))
            };
            bytes.extend_from_slice(&block.to_le_bytes());
            bytes.push(form);
            bytes.extend_from_slice(&u32::try_from(body.len()).unwrap_or(u32::MAX).to_le_bytes());
            bytes.extend_from_slice(&body);
        }
        (bytes, None)
    }

    /// Decodes the output of [`Self::encode`]. Rejects sequence numbers above `highest`, which
    /// bounds the memory that any input can take.
    ///
    /// # Errors
    /// [`Error::IllegalArgument`] if the input is malformed or has a sequence number above
    /// `highest`.
    pub fn decode(mut bytes: &[u8], highest: SeqNo) -> Result<SeqNoSet> {
        let mut set = RoaringTreemap::new();
        let mut blocks = BTreeSet::new();
        let highest = u64::try_from(highest.0).ok();
        while !bytes.is_empty() {
            let (header, rest) = bytes
                .split_at_checked(BLOCK_HEADER)
                .ok_or_else(|| damaged("a block is cut off"))?;
            let (block, header) = header
                .split_first_chunk::<8>()
                .ok_or_else(|| damaged("no block number"))?;
            let (form, length) = header.split_first().ok_or_else(|| damaged("no form"))?;
            let length = length
                .first_chunk::<4>()
                .map(|length| u32::from_le_bytes(*length) as usize);
            let (body, rest) = length
                .and_then(|length| rest.split_at_checked(length))
                .ok_or_else(|| damaged("a block is cut off"))?;
            let block = u64::from_le_bytes(*block);
            if highest.is_none_or(|highest| block > highest / BLOCK_LENGTH) {
                return Err(damaged("a block lies above what was asked for"));
            }
            if !blocks.insert(block) {
                return Err(damaged("a block comes twice"));
            }
            let first = block * BLOCK_LENGTH;
            match *form {
                FORM_BITS if body.len() == BITMAP_BYTES => {
                    let offsets = (0..BLOCK_LENGTH)
                        .filter(|offset| body[(offset / 8) as usize] & (1u8 << (offset % 8)) != 0);
                    set.extend(offsets.map(|offset| first + offset));
                }
                FORM_RUNS => insert_runs(&mut set, first, body)
                    .ok_or_else(|| damaged("runs leave their block"))?,
                _ => return Err(damaged("unknown form of a block")),
            }
            bytes = rest;
        }
        if set.max() > highest {
            return Err(damaged("a number lies above what was asked for"));
        }
        Ok(SeqNoSet(set))
    }
}

/// Encodes the ascending offsets of a block as a raw bitmap, lowest bit first.
fn bitmap_of(offsets: &[u64]) -> Vec<u8> {
    let mut bitmap = vec![0; BITMAP_BYTES];
    for offset in offsets {
        bitmap[(offset / 8) as usize] |= 1u8 << (offset % 8);
    }
    bitmap
}

/// Encodes them as the lengths of the alternating runs of absent and present numbers, in
/// variable-length integers.
fn runs_of(offsets: &[u64]) -> Vec<u8> {
    let mut runs = Vec::new();
    let mut end = 0;
    for run in offsets.chunk_by(|one, next| one + 1 == *next) {
        put_number(&mut runs, run[0] - end);
        put_number(&mut runs, run.len() as u64);
        end = run[0] + run.len() as u64;
    }
    if end < BLOCK_LENGTH {
        put_number(&mut runs, BLOCK_LENGTH - end);
    }
    runs
}

fn put_number(bytes: &mut Vec<u8>, mut number: u64) {
    while number >= 0x80 {
        bytes.push((number & 0x7f) as u8 | 0x80);
        number >>= 7;
    }
    bytes.push(number as u8);
}

fn take_number(bytes: &mut &[u8]) -> Option<u64> {
    let mut number = 0;
    for shift in [0, 7, 14] {
        let (byte, rest) = bytes.split_first()?;
        *bytes = rest;
        number |= u64::from(byte & 0x7f) << shift;
        if byte & 0x80 == 0 {
            return Some(number);
        }
    }
    None
}

/// Adds the runs of the block that begins at `first`; `None` unless they fill it exactly.
fn insert_runs(set: &mut RoaringTreemap, first: u64, mut runs: &[u8]) -> Option<()> {
    let mut present = false;
    let mut at = 0;
    while !runs.is_empty() {
        let end = at + take_number(&mut runs)?;
        if end > BLOCK_LENGTH {
            return None;
        }
        if present {
            set.insert_range(first + at..first + end);
        }
        (present, at) = (!present, end);
    }
    if at == BLOCK_LENGTH { Some(()) } else { None }
}

impl FromIterator<SeqNo> for SeqNoSet {
    fn from_iter<I: IntoIterator<Item = SeqNo>>(seq_nos: I) -> Self {
        let mut set = SeqNoSet::default();
        seq_nos.into_iter().for_each(|seq_no| set.insert(seq_no));
        set
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn set(numbers: impl IntoIterator<Item = i64>) -> SeqNoSet {
        numbers.into_iter().map(SeqNo).collect()
    }

    fn decoded(set: &SeqNoSet, bytes_max: usize) -> (SeqNoSet, usize) {
        let mut whole = SeqNoSet::default();
        let mut total = 0;
        let mut from = Some(SeqNo(0));
        while let Some(start) = from {
            let (bytes, next) = set.encode(start, bytes_max);
            total += bytes.len();
            whole.merge(SeqNoSet::decode(&bytes, set.iter().last().unwrap_or(SeqNo(-1))).unwrap());
            from = next;
        }
        (whole, total)
    }

    #[test]
    fn a_dense_set_takes_a_few_bytes_and_a_random_one_at_most_a_bitmap() {
        let dense = set((0..1_000_000).filter(|n| n % 100_000 != 7));
        let (same, bytes) = decoded(&dense, usize::MAX);
        assert_eq!((same == dense, dense.len()), (true, 999_990));
        assert!(bytes < 500, "{bytes}");
        let mixed = set((0..1_000_000).filter(|n| (n * n / 7) % 5 < 2));
        let (same, bytes) = decoded(&mixed, 10_000);
        assert!(
            same == mixed && bytes < 1_000_000 / 8 + 16 * (8192 / 16 + BLOCK_HEADER),
            "{bytes}"
        );
    }

    #[test]
    fn the_wire_form_is_that_of_earlier_releases() {
        let runs = vec![
            1, 0, 0, 0, 0, 0, 0, 0, FORM_RUNS, 5, 0, 0, 0, 5, 2, 0xf9, 0xff, 0x03,
        ];
        let bitmap = [
            vec![0, 0, 0, 0, 0, 0, 0, 0, FORM_BITS, 0, 0x20, 0, 0],
            vec![0x55; BITMAP_BYTES],
        ]
        .concat();
        for (numbers, bytes) in [
            (set([65_541, 65_542]), runs),
            (set((0..65_536).step_by(2)), bitmap),
        ] {
            assert_eq!(SeqNoSet::decode(&bytes, SeqNo(70_000)).unwrap(), numbers);
            assert_eq!(numbers.encode(SeqNo(0), usize::MAX), (bytes, None));
        }
    }

    #[test]
    fn decoding_rejects_numbers_above_the_limit() {
        let (bytes, _) = set([5, 70_000]).encode(SeqNo(0), usize::MAX);
        assert!(SeqNoSet::decode(&bytes, SeqNo(70_000)).is_ok());
        for highest in [69_999, 5, -1] {
            assert!(SeqNoSet::decode(&bytes, SeqNo(highest)).is_err());
        }
    }

    proptest! {
        #[test]
        fn ci_a_set_behaves_like_a_set(a in proptest::collection::vec((0i64..300_000, 1i64..3000), 0..20),
                                    b in proptest::collection::vec((0i64..300_000, 1i64..3000), 0..20), bytes_max in 1usize..30_000) {
            let numbers = |runs: &[(i64, i64)]| runs.iter().flat_map(|(start, length)| *start..start + length).collect::<BTreeSet<_>>();
            let (one, two) = (numbers(&a), numbers(&b));
            let (first, second) = (set(one.iter().copied()), set(two.iter().copied()));
            prop_assert!(first.iter().map(|n| n.0).eq(one.iter().copied()));
            prop_assert!(first.without(&second).iter().map(|n| n.0).eq(one.difference(&two).copied()));
            prop_assert_eq!(first.len(), one.len() as u64);
            prop_assert_eq!(first.is_empty(), one.is_empty());
            prop_assert!((0..300).all(|n| first.contains(SeqNo(n * 997)) == one.contains(&(n * 997))));
            prop_assert_eq!(decoded(&first, bytes_max).0, first);
        }

        #[test]
        fn decoding_never_panics_on_malformed_input(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            let _ = SeqNoSet::decode(&bytes, SeqNo(1 << 40));
        }
    }
}

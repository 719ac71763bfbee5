//! Decodes a bit-packed doc values column in blocks of 512 values.
//!
//! tantivy reads values one at a time. Its blockwise linear format stores, for each block, a line
//! and the bit width of the offsets above that line. This gives the bounds of a block without
//! decoding it, and lets a block be unpacked in bulk.
//!
//! A value is `least + divisor * steps`. Steps usually fit in 32 bits, and are compared and summed
//! without conversion.
//!
//! The bytes of a block are verified when it is first read. A damaged one reads as the column's
//! minimum, and the store voids the result.

use crate::verified::LazyBytes;
use crate::vint::take_number;
use bitpacking::{BitPacker as _, BitPacker1x};
use prefetch_index::prefetch_index;
use std::io;
use std::ops::Range;

/// The number of values in a block. The last block of a column may have fewer.
pub const BLOCK: usize = 512;

/// The values of a block, as steps above the column's minimum.
pub type Steps = [u32; BLOCK];

/// How many numbers are unpacked at once.
const GROUP: usize = BitPacker1x::BLOCK_LEN;

/// Unpacking a whole block costs as much as reading this many single values.
const SINGLE_MAX: usize = 80;

/// The ids of the two codecs in use: bit-packed and blockwise linear.
const PLAIN: u8 = 0;
const LINES: u8 = 2;

/// Larger steps could be confused with negative, wrapped values of a line.
const RANGE_MAX: u64 = 1 << 62;

/// A column begins with the id of its codec and four numbers of up to ten bytes.
const FRONT_BYTES_MAX: usize = 41;

/// The header of a block.
#[derive(Clone, Copy, Default)]
struct Head {
    /// Fixed point, in units of 2^-32.
    slope: u64,
    intercept: u64,
    /// The byte offset of the block's packed data.
    start: usize,
    bits: u8,
    /// Inclusive bounds on the steps in the block.
    low: u64,
    high: u64,
}

impl Head {
    /// Computes `low` and `high` for a block of `count` values. `range` is the column's maximum in
    /// steps.
    fn find_ends(&mut self, count: usize, range: u64) {
        (self.low, self.high) = (0, range);
        let first = self.line(0) as i64;
        let last = self.line(count.saturating_sub(1)) as i64;
        let low = first.min(last);
        let high = first.max(last);
        let is_near = |end: i64| end.unsigned_abs() < RANGE_MAX;
        if range < RANGE_MAX && self.bits <= 56 && is_near(low) && is_near(high) {
            self.low = u64::try_from(low).unwrap_or(0).min(range);
            self.high = u64::try_from(high + mask(self.bits) as i64)
                .unwrap_or(0)
                .min(range);
        }
    }

    /// Returns the bytes that its packed data have, if the block is full.
    #[inline]
    fn bytes(&self) -> Range<usize> {
        self.start..self.start.wrapping_add(BLOCK / 8 * usize::from(self.bits))
    }

    /// Returns the steps at index `at` of the block, whose packed data begin with `data`.
    #[inline]
    fn value(&self, data: &[u8], at: usize) -> u64 {
        self.line(at).wrapping_add(bits_at(
            data,
            at.wrapping_mul(usize::from(self.bits)),
            self.bits,
        ))
    }

    /// Evaluates the line at index `at` of the block. Negative results wrap.
    fn line(&self, at: usize) -> u64 {
        let rise = ((at as u64).wrapping_mul(self.slope) >> 32) as u32 as i32;
        self.intercept.wrapping_add(i64::from(rise) as u64)
    }
}

enum Heads {
    /// No lines: all blocks store their steps directly, with this bit width.
    Plain(u8),
    Lines(Box<[Head]>),
}

/// A numeric column, in row order.
pub(super) struct Packed {
    data: LazyBytes,
    heads: Heads,
    least: u64,
    divisor: u64,
    /// The maximum value, in steps.
    range: u64,
    rows: u32,
}

fn mask(bits: u8) -> u64 {
    if bits == 0 {
        0
    } else {
        u64::MAX >> (64 - u32::from(bits.min(64)))
    }
}

/// Reads `bits` bits at bit offset `at`. tantivy never uses widths of 57 to 63, so a value spans at
/// most eight bytes.
#[inline]
pub(crate) fn bits_at(data: &[u8], at: usize, bits: u8) -> u64 {
    let bytes = data.get(at / 8..).unwrap_or_default();
    let word = match bytes.first_chunk::<8>() {
        Some(word) => u64::from_le_bytes(*word),
        // Fewer than eight bytes remain at the end of the data.
        None => bytes
            .iter()
            .rev()
            .fold(0, |word, byte| word << 8 | u64::from(*byte)),
    };
    word >> (at % 8) & mask(bits)
}

impl Packed {
    /// Parses the column's metadata. Returns `None` for another codec or malformed data.
    pub(super) fn open(bytes: &LazyBytes) -> io::Result<Option<Packed>> {
        let front = bytes.read(0..bytes.len().min(FRONT_BYTES_MAX))?;
        let mut heads: &[u8] = &[];
        if front.first() == Some(&LINES) {
            // The block headers follow the blocks, and are followed by their total length.
            let length = u32::from_le_bytes(bytes.read_last()?) as usize;
            let end = bytes.len() - size_of::<u32>();
            heads = bytes.read(end.saturating_sub(length)..end)?;
        }
        Ok(Self::parse(bytes, front, heads))
    }

    fn parse(bytes: &LazyBytes, front: &[u8], heads: &[u8]) -> Option<Packed> {
        let (kind, mut rest) = front.split_first()?;
        let least = take_number(&mut rest)?;
        let divisor = take_number(&mut rest)?;
        let range = take_number(&mut rest)?;
        let rows = u32::try_from(take_number(&mut rest)?).ok()?;
        if divisor == 0 {
            return None;
        }
        least.checked_add(range.checked_mul(divisor)?)?;
        let data = bytes.slice(front.len() - rest.len()..bytes.len());
        let (heads, used) = match *kind {
            PLAIN => {
                let bits = 64 - range.leading_zeros() as u8;
                let bits = if bits > 56 { 64 } else { bits };
                (
                    Heads::Plain(bits),
                    (rows as usize * usize::from(bits)).div_ceil(8),
                )
            }
            LINES => {
                let (lines, packed_bytes) = Self::read_heads(heads, range, rows)?;
                (lines, packed_bytes + heads.len() + size_of::<u32>())
            }
            _ => return None,
        };
        (data.len() >= used).then_some(Packed {
            data,
            heads,
            least,
            divisor,
            range,
            rows,
        })
    }

    /// Takes `rows` codes of `bits` bits each, none of which is above `most`. Returns `None` for
    /// malformed data.
    pub(super) fn of_codes(data: LazyBytes, bits: u8, most: u32, rows: u32) -> Option<Packed> {
        let is_valid = bits <= 32 && data.len() >= (rows as usize * usize::from(bits)).div_ceil(8);
        is_valid.then_some(Packed {
            data,
            heads: Heads::Plain(bits),
            least: 0,
            divisor: 1,
            range: most.into(),
            rows,
        })
    }

    /// Parses the block headers, and returns them with the size of the blocks.
    fn read_heads(mut rest: &[u8], range: u64, rows: u32) -> Option<(Heads, usize)> {
        let mut start = 0;
        let mut heads = Vec::with_capacity((rows as usize).div_ceil(BLOCK));
        for first in (0..rows as usize).step_by(BLOCK) {
            let slope = take_number(&mut rest)?;
            let intercept = take_number(&mut rest)?;
            let (bits, after) = rest.split_first()?;
            rest = after;
            let count = BLOCK.min(rows as usize - first);
            let mut head = Head {
                slope,
                intercept,
                start,
                bits: *bits,
                low: 0,
                high: 0,
            };
            head.find_ends(count, range);
            heads.push(head);
            start += (count * usize::from(*bits)).div_ceil(8);
        }
        Some((Heads::Lines(heads.into()), start))
    }

    /// Returns the memory of the block headers.
    pub(super) fn heads_bytes(&self) -> usize {
        match &self.heads {
            Heads::Plain(_) => 0,
            Heads::Lines(heads) => size_of_val(&**heads),
        }
    }

    pub(super) fn rows(&self) -> u32 {
        self.rows
    }

    pub(super) fn least(&self) -> u64 {
        self.least
    }

    pub(super) fn divisor(&self) -> u64 {
        self.divisor
    }

    pub(super) fn most(&self) -> u64 {
        self.number(self.range)
    }

    /// Whether its steps fit in 32 bits.
    pub(super) fn has_steps(&self) -> bool {
        u32::try_from(self.range).is_ok()
    }

    pub(super) fn number(&self, steps: u64) -> u64 {
        self.least.wrapping_add(steps.wrapping_mul(self.divisor))
    }

    #[inline]
    fn head(&self, block: usize) -> Head {
        match &self.heads {
            Heads::Plain(bits) => Head {
                start: block * BLOCK / 8 * usize::from(*bits),
                bits: *bits,
                ..Head::default()
            },
            Heads::Lines(heads) => heads.get(block).copied().unwrap_or_default(),
        }
    }

    /// Returns the header of a block, and the data from the block's start on. Only the block's own
    /// bytes are verified.
    #[inline]
    fn block(&self, block: usize) -> (Head, &[u8]) {
        let head = self.head(block);
        match self.data.verify(head.bytes()) {
            Ok(()) => (
                head,
                self.data.unverified().get(head.start..).unwrap_or_default(),
            ),
            Err(_) => (Head::default(), &[]),
        }
    }

    /// Whether reading these rows would verify nothing new.
    pub(super) fn is_verified(&self, rows: &Range<u32>) -> bool {
        let first = self.head(rows.start as usize / BLOCK);
        let last = self.head(rows.end.saturating_sub(1) as usize / BLOCK);
        rows.is_empty() || self.data.has_verified(first.start..last.bytes().end)
    }

    fn count(&self, block: usize) -> usize {
        BLOCK.min((self.rows as usize).saturating_sub(block * BLOCK))
    }

    /// Whether all values of a block lie on its line, so that its bounds are exact.
    pub(super) fn is_line(&self, block: usize) -> bool {
        self.head(block).bits == 0
    }

    /// Returns inclusive bounds on the values of a block.
    pub(super) fn bounds(&self, block: usize) -> (u64, u64) {
        match &self.heads {
            Heads::Lines(heads) => heads.get(block).map_or((self.least, self.least), |head| {
                (self.number(head.low), self.number(head.high))
            }),
            Heads::Plain(_) => (self.least, self.most()),
        }
    }

    /// Returns the first value of a block if its values are consecutive integers.
    pub(super) fn counted_from(&self, block: usize) -> Option<u64> {
        let head = self.head(block);
        let rises = self.count(block) == 1 || head.slope == 1 << 32;
        (self.divisor == 1 && head.bits == 0 && rises).then(|| self.number(head.intercept))
    }

    /// Returns the value of one row.
    #[inline]
    pub(super) fn get(&self, row: u32) -> u64 {
        let (head, data) = self.block(row as usize / BLOCK);
        self.number(head.value(data, row as usize % BLOCK))
    }

    /// Begins to load the value of a row from memory.
    #[inline]
    pub(super) fn prefetch(&self, row: u32) {
        let head = self.head(row as usize / BLOCK);
        prefetch_index(
            self.data.unverified().as_slice(),
            head.start + (row as usize % BLOCK) * usize::from(head.bits) / 8,
        );
    }

    /// Decodes the steps of a block and returns their count. Requires `has_steps`.
    pub(super) fn read_steps(&self, block: usize, steps: &mut Steps) -> usize {
        let (head, data) = self.block(block);
        let count = self.count(block);
        let bits = usize::from(head.bits);
        if bits == 0 {
            steps.fill(0);
        } else if bits <= 32 {
            for (group, into) in steps
                .chunks_exact_mut(GROUP)
                .enumerate()
                .take(count.div_ceil(GROUP))
            {
                let length = GROUP / 8 * bits;
                let packed = data.get(group * length..).unwrap_or_default();
                if packed.len() >= length {
                    BitPacker1x.decompress(packed, into, head.bits);
                } else {
                    // Pad the incomplete group at the end of the data.
                    let mut padded = [0; GROUP * 4];
                    for (to, from) in padded.iter_mut().zip(packed) {
                        *to = *from;
                    }
                    BitPacker1x.decompress(&padded, into, head.bits);
                }
            }
        } else {
            for (at, into) in steps.iter_mut().enumerate().take(count) {
                *into = bits_at(data, at * bits, head.bits) as u32;
            }
        }
        let intercept = head.intercept as u32;
        if head.slope != 0 {
            for (at, into) in steps.iter_mut().enumerate() {
                let rise = ((at as u64).wrapping_mul(head.slope) >> 32) as u32;
                *into = into.wrapping_add(intercept).wrapping_add(rise);
            }
        } else if intercept != 0 {
            steps
                .iter_mut()
                .for_each(|step| *step = step.wrapping_add(intercept));
        }
        count
    }

    /// Fills `into` with the values starting at `first_row`.
    pub(super) fn read(&self, first_row: u32, into: &mut [u64]) {
        let mut row = first_row as usize;
        let mut rest = into;
        while !rest.is_empty() {
            let at = row % BLOCK;
            let (part, after) = rest.split_at_mut(rest.len().min(BLOCK - at));
            if self.has_steps() && part.len() > SINGLE_MAX {
                let mut steps = [0; BLOCK];
                self.read_steps(row / BLOCK, &mut steps);
                let pairs = part.iter_mut().zip(steps.get(at..).unwrap_or_default());
                let least = self.least;
                // Vector instructions multiply only 32-bit factors.
                match u32::try_from(self.divisor) {
                    Ok(divisor) => pairs.for_each(|(to, step)| {
                        *to = least.wrapping_add(u64::from(*step) * u64::from(divisor))
                    }),
                    Err(_) => pairs.for_each(|(to, step)| *to = self.number(u64::from(*step))),
                }
            } else {
                self.read_one_by_one(row, part);
            }
            row += part.len();
            rest = after;
        }
    }

    /// Appends the values of some rows of one block.
    pub(super) fn gather(&self, block: usize, rows: &[u32], into: &mut Vec<u64>) {
        let positions = rows.iter().map(|row| *row as usize % BLOCK);
        if self.has_steps() && rows.len() > SINGLE_MAX {
            let mut steps = [0; BLOCK];
            self.read_steps(block, &mut steps);
            into.extend(positions.map(|at| self.number(u64::from(steps[at]))));
        } else {
            let (head, data) = self.block(block);
            into.extend(positions.map(|at| self.number(head.value(data, at))));
        }
    }

    /// As [`Self::read`], within a block.
    fn read_one_by_one(&self, first_row: usize, into: &mut [u64]) {
        let (head, data) = self.block(first_row / BLOCK);
        let places = (first_row % BLOCK..BLOCK).zip(into);
        // Most blocks have no slope, and are followed by enough data to read each value from a
        // whole word.
        if head.slope == 0
            && let Some(padded) = data.get(..head.bytes().len() + size_of::<u64>())
        {
            let bits = usize::from(head.bits);
            let mask = mask(head.bits);
            let least = self.number(head.intercept);
            let divisor = self.divisor;
            for (at, to) in places {
                let word = padded[at.wrapping_mul(bits) / 8..]
                    .first_chunk()
                    .map_or(0, |bytes| u64::from_le_bytes(*bytes));
                *to = least.wrapping_add(
                    (word >> (at.wrapping_mul(bits) % 8) & mask).wrapping_mul(divisor),
                );
            }
        } else {
            places.for_each(|(at, to)| *to = self.number(head.value(data, at)));
        }
    }
}

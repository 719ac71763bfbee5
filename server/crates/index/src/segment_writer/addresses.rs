//! Writes the values of an IP column, in the [format](crate::columns::addresses) of tantivy.
//!
//! Codes count through ranges of addresses, so each gap that is left out makes the codes shorter
//! and the list of ranges longer. tantivy weighs the gaps one by one, with a tree and a heap that
//! take most of a merge. Here they are weighed by their order of magnitude.

use super::bit_packer::BitPacker;
use crate::columns::addresses::{COMPACT_SPACE, FLAGS_BYTES};
use crate::vint::{put_number, put_wide_number};
use std::io::{self, Write};

/// About what a range takes in the footer.
const RANGE_BITS: u128 = 36;

/// tantivy's reader computes the code after the last one in 32 bits.
const CODES_MAX: u128 = u32::MAX as u128 - 1;

/// The IPv6 address of `0.0.0.0`.
const FIRST_IPV4: u128 = 0xffff << 32;

/// Duplicates are first removed at this many addresses.
const UNSORTED_MAX: usize = 1 << 22;

/// Codes are written in pieces of this size.
const BUFFER_BYTES: usize = 64 << 10;

/// Writes a column of the addresses that each call of `addresses` yields.
pub(crate) fn write<I: Iterator<Item = u128>>(
    addresses: impl Fn() -> I,
    to: &mut impl Write,
) -> io::Result<()> {
    let distinct = DistinctAddresses::of(addresses());
    let rows = distinct.rows;
    let ranges = CodedRanges::cover(&distinct);
    drop(distinct);

    let mut buffer = Vec::new();
    put_number(&mut buffer, rows);
    buffer.push(COMPACT_SPACE);

    let bits = bit_length(ranges.last_code.max(1).into()) as u8;
    let mut packer = BitPacker::new(&mut buffer);
    for address in addresses() {
        packer.put(ranges.code_of(address)? as usize, bits);
        if packer.bytes.len() >= BUFFER_BYTES {
            to.write_all(packer.bytes)?;
            packer.bytes.clear();
        }
    }
    packer.finish();
    to.write_all(&buffer)?;

    let footer = ranges.footer(rows, bits);
    let footer_bytes = u32::try_from(footer.len())
        .map_err(|_| io::Error::new(io::ErrorKind::InvalidInput, "too many addresses"))?;
    to.write_all(&footer)?;
    to.write_all(&footer_bytes.to_le_bytes())
}

fn bit_length(number: u128) -> u32 {
    u128::BITS - number.leading_zeros()
}

/// A set that is filled first, and then read in order.
struct SortedSet<T> {
    values: Vec<T>,
    length_max: usize,
}

impl<T: Ord> SortedSet<T> {
    fn new() -> Self {
        SortedSet {
            values: Vec::new(),
            length_max: UNSORTED_MAX,
        }
    }

    fn insert(&mut self, value: T) {
        self.values.push(value);
        if self.values.len() >= self.length_max {
            self.sort();
            self.length_max = self.length_max.max(2 * self.values.len());
        }
    }

    fn sort(&mut self) {
        self.values.sort_unstable();
        self.values.dedup();
    }
}

/// The addresses of a column. Those of IPv4 are kept apart, because they take a quarter of the
/// memory.
struct DistinctAddresses {
    ipv4: Vec<u32>,
    others: Vec<u128>,
    /// The number of values, with duplicates.
    rows: u64,
}

impl DistinctAddresses {
    fn of(addresses: impl Iterator<Item = u128>) -> Self {
        let mut ipv4 = SortedSet::new();
        let mut others = SortedSet::new();
        let mut rows = 0;
        for address in addresses {
            match u32::try_from(address.wrapping_sub(FIRST_IPV4)) {
                Ok(short) => ipv4.insert(short),
                Err(_) => others.insert(address),
            }
            rows += 1;
        }
        ipv4.sort();
        others.sort();
        DistinctAddresses {
            ipv4: ipv4.values,
            others: others.values,
            rows,
        }
    }

    fn ascending(&self) -> impl Iterator<Item = u128> {
        let (below, above) = self
            .others
            .split_at(self.others.partition_point(|address| *address < FIRST_IPV4));
        let ipv4 = self
            .ipv4
            .iter()
            .map(|short| FIRST_IPV4 + u128::from(*short));
        below
            .iter()
            .copied()
            .chain(ipv4)
            .chain(above.iter().copied())
    }

    /// Returns the bit length of the largest gaps that should get codes, although they have no
    /// address of the column.
    fn best_gap_bits(&self) -> u32 {
        // For each bit length: the number of gaps, and their sum.
        let mut gaps = [(0_u128, 0_u128); u128::BITS as usize + 1];
        for (lower, higher) in self.ascending().zip(self.ascending().skip(1)) {
            let gap = higher - lower - 1;
            let (count, sum) = &mut gaps[bit_length(gap) as usize];
            *count += 1;
            *sum += gap;
        }

        let mut codes = (self.ipv4.len() + self.others.len()) as u128;
        let mut ranges = codes;
        let mut best = (u128::MAX, 0);
        for (gap_bits, (count, sum)) in (0..).zip(gaps) {
            codes = codes.saturating_add(sum);
            ranges -= count;
            if codes > CODES_MAX {
                break;
            }
            best = best.min((
                u128::from(self.rows) * u128::from(bit_length(codes)) + ranges * RANGE_BITS,
                gap_bits,
            ));
        }
        best.1
    }
}

/// Ascending ranges of addresses, whose codes count from 1.
struct CodedRanges {
    starts: Vec<u128>,
    first_codes: Vec<u32>,
    last_code: u32,
}

impl CodedRanges {
    fn cover(addresses: &DistinctAddresses) -> Self {
        if addresses.rows == 0 {
            // tantivy looks up the code of the least address, which is 0 in an empty column.
            return CodedRanges {
                starts: vec![0],
                first_codes: vec![1],
                last_code: 1,
            };
        }
        let gap_bits = addresses.best_gap_bits();
        let mut ranges = CodedRanges {
            starts: Vec::new(),
            first_codes: Vec::new(),
            last_code: 0,
        };
        let mut before = None;
        for address in addresses.ascending() {
            let step = before.replace(address).map(|before| address - before);
            if let Some(step) = step.filter(|step| bit_length(step - 1) <= gap_bits) {
                ranges.last_code += step as u32;
            } else {
                ranges.last_code += 1;
                ranges.starts.push(address);
                ranges.first_codes.push(ranges.last_code);
            }
        }
        ranges
    }

    /// Fails for an address that the ranges were not made for, which only a source that changes
    /// between two reads can yield.
    #[inline]
    fn code_of(&self, address: u128) -> io::Result<u32> {
        let range = self
            .starts
            .partition_point(|start| *start <= address)
            .checked_sub(1);
        let code = range.and_then(|at| {
            self.first_codes[at].checked_add(u32::try_from(address - self.starts[at]).ok()?)
        });
        code.filter(|code| *code <= self.last_code)
            .ok_or_else(|| io::Error::new(io::ErrorKind::InvalidData, "an address has no code"))
    }

    fn footer(&self, rows: u64, bits: u8) -> Vec<u8> {
        let mut encoded = Vec::new();
        let mut highest = 0;
        for (at, start) in self.starts.iter().enumerate() {
            let last_code = self
                .first_codes
                .get(at + 1)
                .map_or(self.last_code, |next| next - 1);
            let width = u128::from(last_code - self.first_codes[at]);
            put_wide_number(&mut encoded, start - highest);
            put_wide_number(&mut encoded, width);
            highest = start + width;
        }

        let mut footer = vec![0; FLAGS_BYTES];
        for number in [
            self.starts.first().copied().unwrap_or(0),
            highest,
            rows.into(),
        ] {
            put_wide_number(&mut footer, number);
        }
        footer.push(bits);
        put_number(&mut footer, self.starts.len() as u64);
        footer.extend(encoded);
        footer
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use tandem_common::hash::mix64;
    use tantivy::columnar::column_values::{
        open_u128_as_compact_u64, open_u128_mapped, serialize_column_values_u128,
    };
    use tantivy::directory::OwnedBytes;

    /// Checks that tantivy reads the addresses back. Returns the size of the column, and the size
    /// when tantivy writes it.
    fn sizes(addresses: &[u128]) -> (usize, usize) {
        let mut ours = Vec::new();
        write(|| addresses.iter().copied(), &mut ours).unwrap();
        let column = open_u128_mapped::<u128>(OwnedBytes::new(ours.clone())).unwrap();
        assert!(column.iter().eq(addresses.iter().copied()));
        if let Some(middle) = addresses.get(addresses.len() / 2) {
            assert_eq!(
                (Some(&column.min_value()), Some(&column.max_value())),
                (addresses.iter().min(), addresses.iter().max())
            );
            let mut rows = Vec::new();
            column.get_row_ids_for_value_range(
                *middle..=u128::MAX,
                0..column.num_vals(),
                &mut rows,
            );
            assert_eq!(
                rows.len(),
                addresses
                    .iter()
                    .filter(|address| *address >= middle)
                    .count()
            );
        }

        let mut theirs = Vec::new();
        serialize_column_values_u128::<u128>(&addresses, &mut theirs).unwrap();
        (ours.len(), theirs.len())
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 100, ..ProptestConfig::default() })]

        #[test]
        fn tantivy_reads_what_was_written(values in proptest::collection::vec((any::<u128>(), 1..128_u32, 0..4), 0..300), kinds in 1..5) {
            let address = |(bits, shift, kind): (u128, u32, i32)| match kind % kinds {
                0 => FIRST_IPV4 | bits >> 96,
                1 => FIRST_IPV4 - 8 + (bits >> 124),
                2 => bits >> shift,
                _ => u128::MAX - (bits >> 120),
            };
            sizes(&values.into_iter().map(address).collect::<Vec<_>>());
        }
    }

    #[test]
    fn the_ends_of_both_address_spaces_have_codes() {
        let last_ipv4 = FIRST_IPV4 + u128::from(u32::MAX);
        let evenly: Vec<u128> = (0..=u128::from(u16::MAX))
            .map(|step| FIRST_IPV4 + step * 0x1_0001)
            .collect();
        for addresses in [
            &[][..],
            &[0],
            &[u128::MAX],
            &[0, u128::MAX],
            &[FIRST_IPV4 - 1, FIRST_IPV4, last_ipv4, last_ipv4 + 1],
            &evenly,
        ] {
            let mut bytes = Vec::new();
            write(|| addresses.iter().copied(), &mut bytes).unwrap();
            let codes = open_u128_as_compact_u64(OwnedBytes::new(bytes.clone())).unwrap();
            assert!(codes.min_value() <= codes.max_value());
            assert!(
                open_u128_mapped::<u128>(OwnedBytes::new(bytes))
                    .unwrap()
                    .iter()
                    .eq(addresses.iter().copied())
            );
        }
    }

    #[test]
    fn a_column_is_about_as_small_as_that_of_tantivy() {
        let random = |number: u64| u128::from(mix64(number));
        let shapes: [&dyn Fn(u64) -> u128; 4] = [
            &|row| FIRST_IPV4 | random(row) >> 32,
            &|row| FIRST_IPV4 | random(row % 300) >> 32,
            &|row| FIRST_IPV4 | random(row % 5) >> 48 << 16 | random(row) >> 48,
            &|row| random(row % 4_000) << 64,
        ];
        for (number, shape) in shapes.into_iter().enumerate() {
            let (ours, theirs) = sizes(&(0..20_000).map(shape).collect::<Vec<_>>());
            assert!(
                ours * 100 <= theirs * 105,
                "shape {number}: {ours} bytes against {theirs}"
            );
        }
    }
}

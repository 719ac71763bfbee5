//! Reads a column of IP addresses in place.
//!
//! The column has a header, a bit-packed code for each row, a footer, and the length of that. Codes
//! count, from 1, through the ranges of addresses that the footer lists, each as its distance from
//! the one before and its width. Scattered addresses take nearly a range each, which tantivy's
//! reader decodes into 48 bytes. Here only some ranges are kept as samples, and a lookup decodes on
//! from the nearest.

use super::packed::Packed;
use crate::verified::LazyBytes;
use crate::vint::{take_number, take_wide_number};
use std::io;
use tantivy::columnar::column_values::CompactHit;
use tantivy::directory::OwnedBytes;

/// The header has the number of rows, in up to five bytes, and the id of the codec.
const HEADER_BYTES_MAX: usize = 6;
pub(crate) const COMPACT_SPACE: u8 = 1;
/// The footer begins with flags that are not in use.
pub(crate) const FLAGS_BYTES: usize = 8;

/// Up to this many ranges, each is a sample. Beyond, the samples move apart, up to `STRIDE_MAX`
/// ranges.
const DENSE_SAMPLES: usize = 2_048;
const STRIDE_MAX: usize = 16;

/// The mapping between the codes and the addresses of one column.
pub struct Addresses {
    /// The encoded ranges, verified.
    ranges: OwnedBytes,
    /// For each sample: its first code, its first address, and the offset of its width in `ranges`.
    codes: Box<[u32]>,
    starts: Box<[u128]>,
    offsets: Box<[u32]>,
}

/// Consecutive addresses with consecutive codes.
struct AddressRange {
    first_code: u64,
    start: u128,
    /// The last address minus the first.
    width: u64,
}

/// Decodes ranges. `rest` begins with the width of the next one.
struct Ranges<'a> {
    rest: &'a [u8],
    code: u64,
    start: u128,
}

impl Iterator for Ranges<'_> {
    type Item = AddressRange;

    #[inline]
    fn next(&mut self) -> Option<AddressRange> {
        let width = take_number(&mut self.rest)?;
        let range = AddressRange {
            first_code: self.code,
            start: self.start,
            width,
        };
        // No distance follows the last range.
        let distance = take_wide_number(&mut self.rest).unwrap_or(0);
        self.code = self.code.saturating_add(width).saturating_add(1);
        self.start = self
            .start
            .saturating_add(width.into())
            .saturating_add(distance);
        Some(range)
    }
}

/// Opens the values of an IP column. It verifies the mapping whole, and the codes as they are read.
pub(super) fn open(bytes: &LazyBytes) -> io::Result<(Packed, Addresses)> {
    let malformed = || {
        io::Error::new(
            io::ErrorKind::InvalidData,
            "a column of addresses is malformed",
        )
    };
    let footer_bytes = u32::from_le_bytes(bytes.read_last()?) as usize;
    let end = bytes.len() - size_of::<u32>();
    let footer_start = end.checked_sub(footer_bytes).ok_or_else(malformed)?;

    let header = bytes.read(0..HEADER_BYTES_MAX.min(footer_start))?;
    let footer = bytes.slice(footer_start..end).read_all()?;
    parse(&bytes.slice(0..footer_start), header, &footer).ok_or_else(malformed)
}

/// `body` is all that precedes the footer.
fn parse(body: &LazyBytes, header: &[u8], footer: &OwnedBytes) -> Option<(Packed, Addresses)> {
    let mut rest = header;
    let rows = u32::try_from(take_number(&mut rest)?).ok()?;
    let rest = rest.strip_prefix(&[COMPACT_SPACE])?;
    let codes = body.slice(header.len() - rest.len()..body.len());

    // The lowest address, the highest, and the number of rows follow from the other parts.
    let mut rest = footer.get(FLAGS_BYTES..)?;
    for _ in 0..3 {
        take_wide_number(&mut rest)?;
    }
    let bits = *rest.split_off_first()?;
    let count = usize::try_from(take_number(&mut rest)?).ok()?;

    let (addresses, last_code) =
        Addresses::sample(footer.slice(footer.len() - rest.len()..footer.len()), count)?;
    Some((Packed::of_codes(codes, bits, last_code, rows)?, addresses))
}

impl Addresses {
    /// Reads `count` ranges once. Returns their mapping and its last code.
    fn sample(encoded: OwnedBytes, count: usize) -> Option<(Self, u32)> {
        let stride = count.div_ceil(DENSE_SAMPLES).clamp(1, STRIDE_MAX);
        let mut codes = Vec::new();
        let mut starts = Vec::new();
        let mut offsets = Vec::new();

        let mut rest = encoded.as_slice();
        let start = take_wide_number(&mut rest).unwrap_or(0);
        let mut ranges = Ranges {
            rest,
            code: 1,
            start,
        };
        for number in 0..count {
            if number % stride == 0 {
                codes.push(u32::try_from(ranges.code).ok()?);
                starts.push(ranges.start);
                offsets.push(u32::try_from(encoded.len() - ranges.rest.len()).ok()?);
            }
            ranges.next()?;
        }

        let last_code = u32::try_from(ranges.code - 1).ok()?;
        Some((
            Addresses {
                ranges: encoded,
                codes: codes.into(),
                starts: starts.into(),
                offsets: offsets.into(),
            },
            last_code,
        ))
    }

    /// Returns the memory of the samples.
    pub(super) fn bytes(&self) -> usize {
        size_of_val(&*self.codes) + size_of_val(&*self.starts) + size_of_val(&*self.offsets)
    }

    /// Returns the ranges from the last of the first `samples` samples on, or all ranges if that
    /// is 0.
    #[inline]
    fn ranges_after(&self, samples: usize) -> Ranges<'_> {
        let sample = samples.saturating_sub(1);
        match self.offsets.get(sample) {
            Some(offset) => Ranges {
                rest: &self.ranges[*offset as usize..],
                code: self.codes[sample].into(),
                start: self.starts[sample],
            },
            None => Ranges {
                rest: &[],
                code: 1,
                start: 0,
            },
        }
    }

    /// Returns the address of a code. A damaged block reads as the code 0, which gives the first
    /// address.
    pub fn address_of(&self, code: u32) -> u128 {
        let mut ranges = self.ranges_after(self.codes.partition_point(|first| *first <= code));
        let above_first = |range: &AddressRange| u64::from(code).saturating_sub(range.first_code);
        let found = ranges.find(|range| above_first(range) <= range.width);
        found.map_or(u128::MAX, |range| {
            range.start.saturating_add(above_first(&range).into())
        })
    }

    /// Returns the code of an address, or that of the next higher address which has one.
    pub fn code_of(&self, address: u128) -> CompactHit {
        for range in self.ranges_after(self.starts.partition_point(|start| *start <= address)) {
            match address.checked_sub(range.start) {
                None => return CompactHit::Next(range.first_code as u32),
                Some(above) if above <= range.width.into() => {
                    return CompactHit::Exact((u128::from(range.first_code) + above) as u32);
                }
                Some(_) => {}
            }
        }
        CompactHit::AfterLast
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use tandem_common::hash::mix64;
    use tantivy::columnar::column_values::{
        CompactSpaceU64Accessor, open_u128_as_compact_u64, serialize_column_values_u128,
    };

    fn written(addresses: &[u128]) -> OwnedBytes {
        let mut file = Vec::new();
        serialize_column_values_u128::<u128>(&addresses, &mut file).unwrap();
        OwnedBytes::new(file)
    }

    /// Compares with tantivy's reader, and returns ours.
    fn compare(addresses: &[u128]) -> Addresses {
        let file = written(addresses);
        let (codes, ours) = open(&file.clone().into()).unwrap();
        let library = open_u128_as_compact_u64(file).unwrap();
        let theirs: &CompactSpaceU64Accessor = library.downcast_ref().unwrap();
        assert_eq!(
            (codes.rows(), codes.most()),
            (library.num_vals(), library.max_value())
        );

        let mut read = vec![0; addresses.len()];
        codes.read(0, &mut read);
        for ((row, address), code) in (0..).zip(addresses).zip(read) {
            assert_eq!((code, codes.get(row)), (library.get_val(row), code));
            assert_eq!(ours.address_of(code as u32), *address);
            for probe in [
                address.saturating_sub(1),
                *address,
                address.saturating_add(1),
                0,
                u128::MAX,
            ] {
                assert_eq!(ours.code_of(probe), theirs.u128_to_next_compact(probe));
            }
        }
        assert_eq!(Some(&ours.address_of(0)), addresses.iter().min());
        ours
    }

    proptest! {
        #![proptest_config(ProptestConfig { cases: 60, ..ProptestConfig::default() })]

        #[test]
        fn codes_and_addresses_match_tantivy(values in proptest::collection::vec((any::<u128>(), 1..128_u32), 1..700), kind in 0..3) {
            let address = |(bits, shift): (u128, u32)| match kind {
                0 => bits >> shift,
                1 => 0xffff_0000_0000 | bits >> 96,
                _ => u128::MAX - (bits >> 120),
            };
            compare(&values.into_iter().map(address).collect::<Vec<_>>());
        }

        #[test]
        fn a_malformed_column_is_no_panic(at in any::<prop::sample::Index>(), byte in any::<u8>()) {
            let mut file = written(&[7, 1 << 40, 1 << 41, (1 << 41) + 1, 1 << 120]).to_vec();
            *at.get_mut(&mut file) = byte;
            if let Ok((codes, addresses)) = open(&OwnedBytes::new(file).into()) {
                addresses.code_of(addresses.address_of(codes.get(0) as u32));
            }
        }
    }

    #[test]
    fn scattered_addresses_take_under_two_bytes_each() {
        let scattered: Vec<u128> = (1..=35_000)
            .map(|number| u128::from(mix64(number)) << 60)
            .collect();
        assert!(compare(&scattered).bytes() < 2 * scattered.len());
    }

    #[test]
    fn a_column_without_rows_has_no_address() {
        let (codes, addresses) = open(&written(&[]).into()).unwrap();
        assert_eq!(
            (codes.rows(), addresses.code_of(5)),
            (0, CompactHit::AfterLast)
        );
    }
}

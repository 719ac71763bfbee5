//! Finds the parts of a column in its bytes, and opens those that tantivy decodes without reading
//! all of them.
//!
//! A column has a dictionary if it holds strings, an index of its documents, and its values. The
//! lengths of the parts before the values are at the end. The set of documents that have a value is
//! verified whole, because it takes about a bit for each.

use crate::verified::{BLOCK_BYTES, LazyBytes};
use std::io;
use std::ops::Range;
use std::sync::Arc;
use tantivy::columnar::column_index::{MultiValueIndex, open_column_index};
use tantivy::columnar::column_values::CodecType;
use tantivy::columnar::{Cardinality, ColumnIndex, ColumnValues, Version};

/// Values of up to this size are verified whole, which spares the check for each of them.
const SMALL_BYTES: usize = 4 * BLOCK_BYTES;
/// More than the header of packed values, and the word that is read for one.
const MARGIN_BYTES: usize = 128;

/// Returns the length of the first part of `bytes`, and where the second ends.
fn lengths(bytes: &LazyBytes) -> io::Result<(usize, usize)> {
    let first = u32::from_le_bytes(bytes.read_last()?) as usize;
    let end = bytes.len() - size_of::<u32>();
    if first <= end {
        Ok((first, end))
    } else {
        Err(io::Error::new(
            io::ErrorKind::InvalidData,
            "a column is malformed",
        ))
    }
}

/// Returns the two parts of `bytes`, which end with the length of the first.
pub(super) fn split(bytes: &LazyBytes) -> io::Result<(LazyBytes, LazyBytes)> {
    let (first, end) = lengths(bytes)?;
    Ok((bytes.slice(0..first), bytes.slice(first..end)))
}

/// Opens the index of a column. Every release has written its second version.
pub(super) fn open_index(bytes: &LazyBytes) -> io::Result<ColumnIndex> {
    if bytes.len() <= SMALL_BYTES || bytes.read(0..1)? != [Cardinality::Multivalued as u8] {
        return open_column_index(bytes.read_all()?, Version::V2);
    }

    // The documents with values come first, and then the row at which the values of each begin.
    let (documents, starts) = split(&bytes.slice(1..bytes.len()))?;
    documents.read_all()?;
    let is_even = [CodecType::Bitpacked as u8, CodecType::Linear as u8]
        .contains(starts.read(0..1)?.first().unwrap_or(&u8::MAX));
    starts.verify(0..if is_even { MARGIN_BYTES } else { starts.len() })?;
    let mut index = open_column_index(bytes.unverified().clone(), Version::V2)?;
    if let ColumnIndex::Multivalued(MultiValueIndex::MultiValueIndexV2(index)) = &mut index {
        index.start_index_column =
            EvenlyPacked::wrap(Arc::clone(&index.start_index_column), starts)?;
    }
    Ok(index)
}

/// Values that all have the same width, after a short header. So the place of a row follows from
/// its number, to within that header.
struct EvenlyPacked<T> {
    values: Arc<dyn ColumnValues<T>>,
    bytes: LazyBytes,
    bytes_per_row: f64,
}

impl<T: PartialOrd + Copy + std::fmt::Debug + 'static> EvenlyPacked<T> {
    fn wrap(
        values: Arc<dyn ColumnValues<T>>,
        bytes: LazyBytes,
    ) -> io::Result<Arc<dyn ColumnValues<T>>> {
        if bytes.len() <= SMALL_BYTES || bytes.is_verified() {
            bytes.read_all()?;
            return Ok(values);
        }
        Ok(Arc::new(EvenlyPacked {
            bytes_per_row: bytes.len() as f64 / f64::from(values.num_vals().max(1)),
            values,
            bytes,
        }))
    }

    /// Whether the rows are intact. If not, the caller gives neutral values, and the store voids
    /// the result.
    #[inline]
    fn verify(&self, rows: Range<u32>) -> bool {
        let place = |row: u32| (f64::from(row) * self.bytes_per_row) as usize;
        self.bytes
            .verify(
                place(rows.start).saturating_sub(MARGIN_BYTES)
                    ..place(rows.end).saturating_add(MARGIN_BYTES),
            )
            .is_ok()
    }
}

impl<T: PartialOrd + Copy + std::fmt::Debug + 'static> ColumnValues<T> for EvenlyPacked<T> {
    #[inline]
    fn get_val(&self, row: u32) -> T {
        if self.verify(row..row.saturating_add(1)) {
            self.values.get_val(row)
        } else {
            self.min_value()
        }
    }

    fn get_range(&self, start: u64, output: &mut [T]) {
        let rows = start as u32..(start + output.len() as u64) as u32;
        if self.verify(rows) {
            self.values.get_range(start, output)
        } else {
            output.fill(self.min_value())
        }
    }

    fn min_value(&self) -> T {
        self.values.min_value()
    }

    fn max_value(&self) -> T {
        self.values.max_value()
    }

    fn num_vals(&self) -> u32 {
        self.values.num_vals()
    }
}

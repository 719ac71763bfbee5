//! Counts the values of a segment's columns from their headers. Opening a column would read and
//! verify all of it.

use crate::vint::take_number;
use std::io;
use tantivy::columnar::{ColumnType, ColumnarReader, DynamicColumnHandle};
use tantivy::directory::FileSlice;
use tantivy::index::SegmentComponent;
use tantivy::{HasLen as _, Segment};

/// The id of a codec, and four numbers of up to ten bytes.
const HEADER_BYTES_MAX: usize = 41;

/// Returns the number of values in the longest column of a segment, those of deleted documents
/// included. Blocking.
///
/// # Errors
/// The doc values cannot be read.
pub fn most_values(segment: &Segment) -> io::Result<u64> {
    let columns = ColumnarReader::open(
        segment
            .open_read(SegmentComponent::FastFields)
            .map_err(io::Error::other)?,
    )?;
    columns
        .iter_columns()?
        .try_fold(0, |most, (_, column)| Ok(most.max(values(&column)?)))
}

fn malformed() -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, "a column is malformed")
}

/// Returns the second of two parts. The length of the first is stored at the end.
fn second_part(file: &FileSlice) -> io::Result<FileSlice> {
    let end = file.len().checked_sub(4).ok_or_else(malformed)?;
    let start = file.read_bytes_slice(end..file.len())?.read_u32() as usize;
    if start <= end {
        Ok(file.slice(start..end))
    } else {
        Err(malformed())
    }
}

/// A column has a dictionary if it holds strings, then an index of its documents, then its values.
fn values(column: &DynamicColumnHandle) -> io::Result<u64> {
    let values = match column.column_type() {
        ColumnType::Str | ColumnType::Bytes => second_part(&second_part(column.file_slice())?)?,
        _ => second_part(column.file_slice())?,
    };
    let header = values.read_bytes_slice(0..values.len().min(HEADER_BYTES_MAX))?;
    let count = match column.column_type() {
        ColumnType::IpAddr => take_number(&mut header.as_slice()),
        // The count follows the codec, the minimum, the divisor and the range.
        _ => header
            .get(1..)
            .and_then(|mut rest| std::iter::from_fn(|| take_number(&mut rest)).nth(3)),
    };
    count.ok_or_else(malformed)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::index_document::{IndexDocument, IndexValue};
    use crate::segment_writer::SegmentWriter;
    use tantivy::Index;
    use tantivy::schema::{FAST, Schema};

    #[test]
    fn the_values_of_every_type_of_column_are_counted() {
        let mut builder = Schema::builder();
        let columns = [
            (
                builder.add_i64_field("long", FAST),
                IndexValue::Long(i64::MIN),
            ),
            (
                builder.add_f64_field("double", FAST),
                IndexValue::Double(0.0),
            ),
            (builder.add_bool_field("bool", FAST), IndexValue::Bool(true)),
            (
                builder.add_text_field("keyword", FAST),
                IndexValue::Text("a".into()),
            ),
            (
                builder.add_ip_addr_field("ip", FAST),
                IndexValue::Ip(std::net::Ipv6Addr::LOCALHOST),
            ),
        ];
        let index = Index::create_in_ram(builder.build());
        for value in columns {
            let mut writer = SegmentWriter::begin(index.new_segment()).unwrap();
            for count in [700, 0, 1] {
                writer
                    .add(&IndexDocument::new(vec![value.clone(); count], None))
                    .unwrap();
            }
            assert_eq!(
                most_values(&writer.finish().unwrap()).unwrap(),
                701,
                "{value:?}"
            );
        }
    }
}

//! Writes the file that holds the doc values of a segment.
//!
//! It has the columns in the order of their names, a table of their ranges, and a footer. A column
//! has a dictionary if it holds strings, an index of its documents, its values, and the lengths of
//! the parts before those.

use std::io::{self, Write};
use tantivy::DocId;
use tantivy::columnar::ColumnType;
use tantivy::columnar::column_values::CodecType;
use tantivy::schema::{FieldEntry, Type};
use tantivy_sstable::{RangeSSTable, SSTable as _};

/// A column of numbers is written with the smaller of these.
pub(crate) const CODECS: [CodecType; 2] = [CodecType::Bitpacked, CodecType::BlockwiseLinear];

/// The version of the format, and its magic number.
const FOOTER: [u8; 8] = [2, 0, 0, 0, 2, 113, 119, 66];

/// Returns the type of a field's column, if it has one. tantivy ends a name at a NUL, and so leaves
/// such a column out.
pub(crate) fn type_of(entry: &FieldEntry) -> Option<ColumnType> {
    let column_type = match entry.field_type().value_type() {
        Type::I64 => ColumnType::I64,
        Type::U64 => ColumnType::U64,
        Type::F64 => ColumnType::F64,
        Type::Bool => ColumnType::Bool,
        Type::IpAddr => ColumnType::IpAddr,
        Type::Str => ColumnType::Str,
        _ => return None,
    };
    (entry.is_fast() && !entry.name().contains('\0')).then_some(column_type)
}

/// Takes the bytes of one column after the other.
pub(crate) struct ColumnFile<W> {
    to: W,
    written: u64,
    /// The key of each column, and where it ends.
    ends: Vec<(Vec<u8>, u64)>,
}

impl<W: Write> ColumnFile<W> {
    pub(crate) fn new(to: W) -> Self {
        ColumnFile {
            to,
            written: 0,
            ends: Vec::new(),
        }
    }

    /// Returns the number of bytes so far.
    pub(crate) fn written(&self) -> u64 {
        self.written
    }

    /// Names the bytes since the last column. Names must ascend.
    pub(crate) fn end_column(&mut self, name: &str, column_type: ColumnType) {
        self.ends.push((
            [name.as_bytes(), &[0, column_type.to_code()]].concat(),
            self.written,
        ));
    }

    pub(crate) fn finish(mut self, max_doc: DocId) -> io::Result<()> {
        let mut ranges = RangeSSTable::writer(Vec::<u8>::new());
        let mut start = 0;
        for (key, end) in self.ends {
            ranges.insert(key, &(start..end))?;
            start = end;
        }
        let ranges = ranges.finish()?;

        self.to.write_all(&ranges)?;
        self.to.write_all(&(ranges.len() as u64).to_le_bytes())?;
        self.to.write_all(&max_doc.to_le_bytes())?;
        self.to.write_all(&FOOTER)
    }
}

impl<W: Write> Write for ColumnFile<W> {
    #[inline]
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.to.write_all(bytes)?;
        self.written += bytes.len() as u64;
        Ok(bytes.len())
    }

    /// Does nothing, because tantivy's encoders flush after every part.
    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

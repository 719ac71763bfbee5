//! Writes the doc values of a segment from lists of values. Most of their parts are encoded by
//! tantivy.
//!
//! tantivy's own writer finds a column by its name for every value, and keeps a second dictionary
//! of the strings that are also terms.

use super::addresses;
use super::column_file::{CODECS, ColumnFile, type_of};
use std::io::{self, Write};
use tantivy::DocId;
use tantivy::columnar::ColumnType;
use tantivy::columnar::column_index::{
    SerializableColumnIndex, SerializableOptionalIndex, serialize_column_index,
};
use tantivy::columnar::column_values::{CodecType, serialize_u64_based_column_values};
use tantivy::schema::{FieldEntry, Type};
use tantivy_sstable::{SSTable as _, VoidSSTable};

/// The code of an index in which a document may have several values.
const MULTI_VALUED: u8 = 2;

/// The encoded columns of a segment.
pub(super) struct Columns<'s> {
    max_doc: DocId,
    encoded: Vec<(&'s str, ColumnType, Vec<u8>)>,
}

/// In all methods, `docs` has the document of each value, in ascending order. A field without doc
/// values is passed over.
impl<'s> Columns<'s> {
    pub(super) fn new(max_doc: DocId) -> Self {
        Columns {
            max_doc,
            encoded: Vec::new(),
        }
    }

    fn add(
        &mut self,
        entry: &'s FieldEntry,
        encode: impl FnOnce(DocId) -> io::Result<Vec<u8>>,
    ) -> io::Result<()> {
        if let Some(column_type) = type_of(entry) {
            self.encoded
                .push((entry.name(), column_type, encode(self.max_doc)?));
        }
        Ok(())
    }

    /// Adds a column of numbers, which are mapped to `u64` in their order.
    pub(super) fn add_numbers(
        &mut self,
        entry: &'s FieldEntry,
        docs: &[DocId],
        numbers: &[u64],
    ) -> io::Result<()> {
        self.add(entry, |max_doc| {
            with_numbers(Vec::new(), docs, numbers, max_doc)
        })
    }

    pub(super) fn add_addresses(
        &mut self,
        entry: &'s FieldEntry,
        docs: &[DocId],
        addresses: &[u128],
    ) -> io::Result<()> {
        self.add(entry, |max_doc| {
            let mut bytes = Vec::new();
            let index_bytes = put_index(&mut bytes, docs, max_doc)?;
            addresses::write(|| addresses.iter().copied(), &mut bytes)?;
            bytes.extend(index_bytes.to_le_bytes());
            Ok(bytes)
        })
    }

    /// Adds a column of strings. Its values are ordinals of `terms`, which ascend.
    pub(super) fn add_terms<'t>(
        &mut self,
        entry: &'s FieldEntry,
        docs: &[DocId],
        ordinals: &[u64],
        terms: impl Iterator<Item = &'t [u8]>,
    ) -> io::Result<()> {
        self.add(entry, |max_doc| {
            let mut dictionary = VoidSSTable::writer(Vec::<u8>::new());
            for term in terms {
                dictionary.insert(term, &())?;
            }
            let dictionary = dictionary.finish()?;
            let dictionary_bytes = dictionary.len() as u32;
            let mut bytes = with_numbers(dictionary, docs, ordinals, max_doc)?;
            bytes.extend(dictionary_bytes.to_le_bytes());
            Ok(bytes)
        })
    }

    /// Adds the column of a field that no document has.
    pub(super) fn add_empty(&mut self, entry: &'s FieldEntry) -> io::Result<()> {
        match entry.field_type().value_type() {
            Type::Str => self.add_terms(entry, &[], &[], std::iter::empty()),
            Type::IpAddr => self.add_addresses(entry, &[], &[]),
            _ => self.add_numbers(entry, &[], &[]),
        }
    }

    pub(super) fn write(mut self, to: &mut impl Write) -> io::Result<()> {
        self.encoded.sort_unstable_by_key(|(name, ..)| *name);
        let mut file = ColumnFile::new(to);
        for (name, column_type, bytes) in self.encoded {
            file.write_all(&bytes)?;
            file.end_column(name, column_type);
        }
        file.finish(self.max_doc)
    }
}

/// Appends a column of numbers to `bytes`.
fn with_numbers(
    mut bytes: Vec<u8>,
    docs: &[DocId],
    numbers: &[u64],
    max_doc: DocId,
) -> io::Result<Vec<u8>> {
    let index_bytes = put_index(&mut bytes, docs, max_doc)?;
    serialize_u64_based_column_values::<u64>(&numbers, &CODECS, &mut bytes)?;
    bytes.extend(index_bytes.to_le_bytes());
    Ok(bytes)
}

/// Appends the index of a column, and returns its length.
fn put_index(bytes: &mut Vec<u8>, docs: &[DocId], max_doc: DocId) -> io::Result<u32> {
    if docs.is_sorted_by(|one, next| one < next) {
        let is_full = docs.len() == max_doc as usize;
        return if is_full {
            serialize_column_index(SerializableColumnIndex::Full, bytes)
        } else {
            put_docs(bytes, docs, max_doc)
        };
    }
    // tantivy does not export this kind of index. It is that of the documents with values, and
    // where the values of each begin and end.
    let mut with_values = Vec::new();
    let mut offsets = vec![0];
    let mut end = 0;
    for of_doc in docs.chunk_by(|one, next| one == next) {
        end += of_doc.len() as u64;
        with_values.push(of_doc[0]);
        offsets.push(end);
    }
    let start = bytes.len();
    let docs_bytes = put_docs(bytes, &with_values, max_doc)? - 1;
    bytes[start] = MULTI_VALUED;
    serialize_u64_based_column_values::<u64>(
        &offsets.as_slice(),
        &[CodecType::Bitpacked, CodecType::Linear],
        &mut *bytes,
    )?;
    bytes.extend(docs_bytes.to_le_bytes());
    Ok((bytes.len() - start) as u32)
}

/// Appends an index in which a document has one value or none: a code, and the set of documents.
/// Returns its length.
fn put_docs(bytes: &mut Vec<u8>, docs: &[DocId], max_doc: DocId) -> io::Result<u32> {
    let index = SerializableOptionalIndex {
        non_null_row_ids: Box::new(docs),
        num_rows: max_doc,
    };
    serialize_column_index(SerializableColumnIndex::Optional(index), bytes)
}

//! Reads single vectors, for `_source`.
//!
//! Opening [`super::SegmentVectors`] verifies both vector files in full. This reads only the table, the doc ids and one row, so a get
//! neither waits for the rest nor fails if that is damaged.

use super::file::{Encoding, FieldInfo, VECTORS};
use crate::columns::SegmentView;
use std::ops::Range;
use tandem_common::env::fs;
use tandem_common::{Error, Result};
use tantivy::directory::{FileSlice, OwnedBytes};
use tantivy::schema::Field;
use tantivy::{DocId, HasLen as _};

/// The exact vectors of one segment.
pub(crate) struct VectorLookup(Vec<FieldRows>);

struct FieldRows {
    info: FieldInfo,
    rows: FileSlice,
    docs: OwnedBytes,
}

fn malformed() -> Error {
    Error::Corrupt { reason: "the table of a vector file is malformed".to_owned() }
}

fn read(file: &FileSlice, range: Range<usize>) -> Result<OwnedBytes> {
    if range.start > range.end || range.end > file.len() {
        return Err(malformed());
    }
    file.read_bytes_slice(range).map_err(|error| Error::internal(format!("cannot read the index: {error}")))
}

impl VectorLookup {
    fn open(file: &FileSlice) -> Result<Self> {
        let table_end = file.len().checked_sub(size_of::<u64>()).ok_or_else(malformed)?;
        let table_bytes = read(file, table_end..file.len())?.read_u64();
        let table_start = usize::try_from(table_bytes).ok().and_then(|bytes| table_end.checked_sub(bytes)).ok_or_else(malformed)?;
        let table = read(file, table_start..table_end)?;
        let mut sections: Vec<(FieldInfo, Range<usize>)> = serde_json::from_slice(table.as_slice()).map_err(|_| malformed())?;
        // The second section of a field has its codes.
        sections.dedup_by_key(|(info, _)| info.field);
        let mut fields = Vec::with_capacity(sections.len());
        for (info, section) in sections {
            let rows_end = section.start + section.len() / (info.row_bytes() + size_of::<DocId>()) * info.row_bytes();
            let docs = read(file, rows_end..section.end)?;
            fields.push(FieldRows { info, rows: file.slice(section.start..rows_end), docs });
        }
        Ok(VectorLookup(fields))
    }

    fn get(&self, field: Field, doc: DocId) -> Result<Option<Vec<f32>>> {
        let Some(FieldRows { info, rows, docs }) = self.0.iter().find(|rows| rows.info.field == field.field_id()) else { return Ok(None) };
        let (docs, _) = docs.as_slice().as_chunks::<4>();
        let Ok(ordinal) = docs.binary_search_by_key(&doc, |bytes| DocId::from_le_bytes(*bytes)) else { return Ok(None) };
        let row = read(rows, ordinal * info.row_bytes()..(ordinal + 1) * info.row_bytes())?;
        // These floats are meant to stay on disk, so their neighbors must not be read along.
        if matches!(info.encoding, Encoding::Quantized(_)) {
            fs::will_need(row.as_slice());
        }
        Ok(Some(info.to_floats(row.as_slice()).into_owned()))
    }
}

impl SegmentView {
    /// Returns the vector of a document in a segment that has vectors. Blocks if its pages are not in memory.
    pub(crate) fn read_vector(&self, field: Field, doc: DocId) -> Result<Option<Vec<f32>>> {
        if let Some(lookup) = self.vector_lookup.get() {
            return lookup.get(field, doc);
        }
        let file = self.files.open(VECTORS);
        let file = file.map_err(|error| Error::ShardNotReady { reason: format!("a vector file could not be held open: {error}") })?;
        let opened = VectorLookup::open(&file)?;
        self.vector_lookup.get_or_init(|| opened).get(field, doc)
    }
}

//! Reads single vectors, for `_source`.
//!
//! Opening [`super::SegmentVectors`] reads the doc ids of all vectors, and its reads give no error.
//! This reads only the table, a few doc ids and one row, and fails if those are damaged.

use super::file::{Encoding, FieldInfo, VECTORS, sections};
use crate::columns::SegmentView;
use crate::verified::LazyBytes;
use std::io;
use tandem_common::env::fs;
use tandem_common::{Error, Result};
use tantivy::DocId;
use tantivy::directory::FileSlice;
use tantivy::schema::Field;

/// The exact vectors of one segment.
pub(crate) struct VectorLookup(Vec<FieldRows>);

struct FieldRows {
    info: FieldInfo,
    rows: LazyBytes,
    docs: LazyBytes,
}

fn failed(error: impl std::fmt::Display) -> Error {
    Error::internal(format!("cannot read the index: {error}"))
}

impl FieldRows {
    fn ordinal_of(&self, doc: DocId) -> io::Result<Option<usize>> {
        // Doc ids ascend, so none is below its ordinal. If every document has a vector, the two are
        // equal.
        let mut candidates = 0..(self.docs.len() / size_of::<DocId>()).min(doc as usize + 1);
        let mut ordinal = candidates.end.saturating_sub(1);
        while !candidates.is_empty() {
            let bytes = self
                .docs
                .read(ordinal * size_of::<DocId>()..(ordinal + 1) * size_of::<DocId>())?;
            match bytemuck::pod_read_unaligned::<DocId>(bytes).cmp(&doc) {
                std::cmp::Ordering::Equal => return Ok(Some(ordinal)),
                std::cmp::Ordering::Less => candidates.start = ordinal + 1,
                std::cmp::Ordering::Greater => candidates.end = ordinal,
            }
            ordinal = candidates.start.midpoint(candidates.end);
        }
        Ok(None)
    }
}

impl VectorLookup {
    fn open(file: FileSlice) -> Result<Self> {
        let mut sections = sections(Ok(file)).map_err(failed)?;
        // The second section of a field has its codes.
        sections.dedup_by_key(|(info, _)| info.field);
        let open_field = |(info, section): (FieldInfo, LazyBytes)| {
            let rows_end =
                section.len() / (info.row_bytes() + size_of::<DocId>()) * info.row_bytes();
            FieldRows {
                info,
                rows: section.slice(0..rows_end),
                docs: section.slice(rows_end..section.len()),
            }
        };
        Ok(VectorLookup(sections.into_iter().map(open_field).collect()))
    }

    fn get(&self, field: Field, doc: DocId) -> Result<Option<Vec<f32>>> {
        let Some(vectors) = self
            .0
            .iter()
            .find(|rows| rows.info.field == field.field_id())
        else {
            return Ok(None);
        };
        let Some(ordinal) = vectors.ordinal_of(doc).map_err(failed)? else {
            return Ok(None);
        };
        let info = vectors.info;
        let row = vectors
            .rows
            .read(ordinal * info.row_bytes()..(ordinal + 1) * info.row_bytes())
            .map_err(failed)?;
        // These floats are meant to stay on disk, so their neighbors must not be read along.
        if matches!(info.encoding, Encoding::Quantized(_)) {
            fs::will_need(row);
        }
        Ok(Some(info.to_floats(row).into_owned()))
    }
}

impl SegmentView {
    /// Returns the vector of a document in a segment that has vectors. Blocks if its pages are not
    /// in memory.
    pub(crate) fn read_vector(&self, field: Field, doc: DocId) -> Result<Option<Vec<f32>>> {
        if let Some(lookup) = self.vector_lookup.get() {
            return lookup.get(field, doc);
        }
        let file = self.files.open(VECTORS);
        let file = file.map_err(|error| Error::ShardNotReady {
            reason: format!("a vector file could not be held open: {error}"),
        })?;
        let opened = VectorLookup::open(file)?;
        self.vector_lookup.get_or_init(|| opened).get(field, doc)
    }
}

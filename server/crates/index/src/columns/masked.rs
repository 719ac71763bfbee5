//! The column of a masked field: an in-memory copy with every string masked. Sorts, aggregations
//! and scripts see only the masked strings.

use super::files::SegmentFiles;
use parking_lot::Mutex;
use std::sync::Arc;
use tandem_common::cache::{CacheGroup, Reserved};
use tandem_common::{Error, Result};
use tandem_redaction::Mask;
use tantivy::columnar::{
    ColumnarReader, ColumnarWriter, DynamicColumn, DynamicColumnHandle, StrColumn,
};
use tantivy::directory::FileSlice;

/// About how much memory it takes to build a column, per distinct string and per value.
const BYTES_PER_TERM: usize = 400;
const BYTES_PER_VALUE: usize = 24;

/// The name of the only column.
const NAME: &str = "masked";

pub(crate) struct MaskedColumn {
    mask: Arc<Mask>,
    /// Built on first use.
    built: Mutex<Option<(Vec<DynamicColumnHandle>, Reserved)>>,
}

impl MaskedColumn {
    pub(crate) fn new(mask: Arc<Mask>) -> Self {
        MaskedColumn {
            mask,
            built: Mutex::default(),
        }
    }

    /// Returns the masked column, or nothing where no document has a value. Its memory counts in
    /// `group`.
    pub(super) fn handles(
        &self,
        files: &SegmentFiles,
        path: &str,
        group: &CacheGroup,
    ) -> Result<Vec<DynamicColumnHandle>> {
        let mut built = self.built.lock();
        if let Some((handles, _)) = &*built {
            return Ok(handles.clone());
        }
        // The reader of a restricted searcher does not know the field.
        let columns = ColumnarReader::open(files.open("fast").map_err(super::failed)?)?;
        let plain = columns
            .read_columns(path)?
            .first()
            .map(DynamicColumnHandle::open)
            .transpose()?;
        let Some(DynamicColumn::Str(plain)) = plain else {
            return Ok(Vec::new());
        };
        let reserve = |bytes: usize| {
            group.reserve(bytes).ok_or_else(|| Error::Rejected {
                reason: format!("there is not enough memory to mask the field [{path}]"),
            })
        };
        let file = {
            let _building = reserve(
                plain.num_terms() * BYTES_PER_TERM
                    + plain.ords().values.num_vals() as usize * BYTES_PER_VALUE,
            )?;
            self.write(&plain, columns.num_docs())?
        };
        let memory = reserve(file.len())?;
        let handles = ColumnarReader::open(FileSlice::from(file))?.read_columns(NAME)?;
        *built = Some((handles.clone(), memory));
        Ok(handles)
    }

    fn write(&self, plain: &StrColumn, documents: u32) -> Result<Vec<u8>> {
        let mut masked = Vec::with_capacity(plain.num_terms());
        let mut terms = plain.dictionary().stream()?;
        while terms.advance() {
            masked.push(self.mask.apply(&String::from_utf8_lossy(terms.key())));
        }
        let mut writer = ColumnarWriter::default();
        let mut file = Vec::new();
        for doc in 0..documents {
            plain
                .term_ords(doc)
                .filter_map(|ord| masked.get(ord as usize))
                .for_each(|text| writer.record_str(doc, NAME, text));
        }
        writer.serialize(documents, None, &mut file)?;
        Ok(file)
    }
}

//! The lengths of a field in the documents of a segment, one byte each. Only the blocks that are
//! read get verified.

use crate::verified::LazyBytes;
use std::io;
use tantivy::fieldnorm::FieldNormReader;
use tantivy::schema::Field;
use tantivy::{DocId, SegmentReader};

/// The code of the length 1, which every document has in a field without norms.
const ONE_TOKEN: u8 = 1;

/// The norms of one field in one segment.
pub struct Norms {
    bytes: Option<LazyBytes>,
    /// Whether all of them were verified when they were opened, which spares a scorer the check for
    /// each document.
    is_verified: bool,
}

impl Norms {
    /// Opens the norms of a field.
    ///
    /// # Errors
    /// The index cannot be read.
    pub fn open(segment: &SegmentReader, field: Field) -> io::Result<Self> {
        let file = segment
            .fieldnorms_readers()
            .get_inner_file()
            .open_read(field);
        let bytes = file.as_ref().map(LazyBytes::open).transpose()?;
        Ok(Norms {
            is_verified: bytes.as_ref().is_none_or(LazyBytes::is_verified),
            bytes,
        })
    }

    /// Returns the code of a document's length. Damage gives that of 1, and the store voids the
    /// result.
    #[inline]
    pub fn fieldnorm_id(&self, doc: DocId) -> u8 {
        let at = doc as usize;
        match &self.bytes {
            Some(bytes) if self.is_verified || bytes.verify(at..at + 1).is_ok() => {
                bytes.unverified()[at]
            }
            _ => ONE_TOKEN,
        }
    }

    /// Returns the length of a document, rounded as it is stored.
    #[inline]
    pub fn fieldnorm(&self, doc: DocId) -> u32 {
        FieldNormReader::id_to_fieldnorm(self.fieldnorm_id(doc))
    }
}

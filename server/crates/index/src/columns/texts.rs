//! The dictionary of a column of strings. Its blocks are read and verified one by one, where
//! tantivy's column takes all of them at once.

use super::layout;
use crate::verified::LazyBytes;
use std::io;
use std::sync::Arc;
use tantivy::columnar::{ColumnType, Dictionary, DynamicColumnHandle};

/// The distinct strings of a field in one segment, in order. [`super::NumberColumn`] has their
/// ordinals for each document. Cheap to clone.
#[derive(Clone)]
pub struct TextColumn(Arc<Dictionary>);

impl TextColumn {
    /// Returns `None` for a column of another type.
    pub(super) fn open(handle: &DynamicColumnHandle) -> io::Result<Option<Self>> {
        if handle.column_type() != ColumnType::Str {
            return Ok(None);
        }
        let (dictionary, _) = layout::split(&LazyBytes::open(handle.file_slice())?)?;
        Ok(Some(TextColumn(Arc::new(Dictionary::open(
            handle.file_slice().slice_to(dictionary.len()),
        )?))))
    }

    /// Returns the strings with their ordinals.
    pub fn dictionary(&self) -> &Dictionary {
        &self.0
    }

    /// Returns the number of distinct strings.
    pub fn num_terms(&self) -> usize {
        self.0.num_terms()
    }

    /// Replaces `bytes` with the string of an ordinal. Returns whether there is one.
    pub fn ord_to_bytes(&self, ordinal: u64, bytes: &mut Vec<u8>) -> io::Result<bool> {
        self.0.ord_to_term(ordinal, bytes)
    }

    /// As [`Self::ord_to_bytes`].
    pub fn ord_to_str(&self, ordinal: u64, text: &mut String) -> io::Result<bool> {
        let mut bytes = std::mem::take(text).into_bytes();
        if !self.ord_to_bytes(ordinal, &mut bytes)? {
            return Ok(false);
        }
        *text = String::from_utf8(bytes)
            .map_err(|error| io::Error::new(io::ErrorKind::InvalidData, error))?;
        Ok(true)
    }
}

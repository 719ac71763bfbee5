//! The segments that a `meta.json` lists, and the names of their files.

use crate::store::files::META;
use std::collections::{BTreeSet, HashMap};
use tandem_common::{Error, Result};

/// A segment entry in `meta.json`.
#[derive(serde::Deserialize)]
pub(crate) struct SegmentEntry {
    segment_id: String,
    pub(crate) max_doc: u32,
    deletes: Option<DeletesEntry>,
}

#[derive(serde::Deserialize)]
struct DeletesEntry {
    opstamp: u64,
}

#[derive(serde::Deserialize)]
struct MetaEntries {
    segments: Vec<SegmentEntry>,
}

impl SegmentEntry {
    /// Returns the name prefix of the segment's files.
    pub(crate) fn stem(&self) -> String {
        self.segment_id.replace('-', "")
    }

    pub(super) fn names(&self, file: &str) -> bool {
        match file.split_once('.') {
            Some((stem, rest)) if stem == self.stem() => {
                !rest.ends_with("del") || self.deletes.as_ref().is_some_and(|deletes| rest == format!("{}.del", deletes.opstamp))
            }
            _ => false,
        }
    }
}

pub(crate) fn segments_of(meta: &[u8]) -> Result<Vec<SegmentEntry>> {
    serde_json::from_slice::<MetaEntries>(meta)
        .map(|meta| meta.segments)
        .map_err(|error| Error::Corrupt { reason: format!("[{META}] cannot be read: {error}") })
}

pub(super) fn files_named(meta: &[u8], present: &[String]) -> Result<BTreeSet<String>> {
    let segments: HashMap<String, SegmentEntry> = segments_of(meta)?.into_iter().map(|segment| (segment.stem(), segment)).collect();
    let named = |file: &&String| {
        let stem = file.split('.').next().unwrap_or_default();
        segments.get(stem).is_some_and(|segment| segment.names(file))
    };
    Ok(present.iter().filter(named).cloned().collect())
}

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
}

pub(crate) fn segments_of(meta: &[u8]) -> Result<Vec<SegmentEntry>> {
    serde_json::from_slice::<MetaEntries>(meta)
        .map(|meta| meta.segments)
        .map_err(|error| Error::Corrupt {
            reason: format!("[{META}] cannot be read: {error}"),
        })
}

/// Returns the name of the segment that a file belongs to.
pub(super) fn stem_of(file: &str) -> &str {
    file.split('.').next().unwrap_or_default()
}

/// The files of a commit: for each of its segments, the ending of its current file of deletes.
#[derive(Default)]
pub(super) struct NamedFiles(HashMap<String, Option<String>>);

impl NamedFiles {
    pub(super) fn of(meta: &[u8]) -> Result<Self> {
        let entry = |segment: SegmentEntry| {
            (
                segment.stem(),
                segment
                    .deletes
                    .map(|deletes| format!("{}.del", deletes.opstamp)),
            )
        };
        Ok(Self(segments_of(meta)?.into_iter().map(entry).collect()))
    }

    pub(super) fn contains(&self, file: &str) -> bool {
        let Some((stem, ending)) = file.split_once('.') else {
            return false;
        };
        self.0
            .get(stem)
            .is_some_and(|deletes| !ending.ends_with("del") || deletes.as_deref() == Some(ending))
    }
}

pub(super) fn files_named(meta: &[u8], present: &[String]) -> Result<BTreeSet<String>> {
    let named = NamedFiles::of(meta)?;
    Ok(present
        .iter()
        .filter(|file| named.contains(file))
        .cloned()
        .collect())
}

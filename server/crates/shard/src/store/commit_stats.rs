//! Statistics of the last durable commit of a store.

use super::files::META;
use super::generation;
use super::open::index_folder;
use crate::engine::CommitPayload;
use serde::{Deserialize, Serialize};
use std::path::Path;
use tandem_common::env::fs;
use tandem_common::{Error, HistoryId, Result, checked_file};

/// A durable commit.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CommitStats {
    /// A checksum of the commit point.
    pub id: u32,
    /// Increases with each commit, sometimes by more than one.
    pub generation: u64,
    /// Live documents, nested ones included.
    pub docs: u64,
    /// The commit contains every operation up to here, and none above.
    pub checkpoint: i64,
    /// The history that the commit belongs to.
    pub history: HistoryId,
}

#[derive(Deserialize)]
struct Meta {
    opstamp: u64,
    segments: Vec<Segment>,
}

#[derive(Deserialize)]
struct Segment {
    max_doc: u64,
    deletes: Option<Deletes>,
}

#[derive(Deserialize)]
struct Deletes {
    num_deleted_docs: u64,
}

impl CommitStats {
    /// Reads the last durable commit from a shard folder. Returns `None` before the first commit.
    ///
    /// # Errors
    /// A file is corrupt or unreadable.
    pub fn read(shard_folder: &Path) -> Result<Option<Self>> {
        let file = index_folder(&generation::store(
            shard_folder,
            generation::present(shard_folder)?,
        ))
        .join(META);
        let Some(sealed) = fs::read_if_exists(&file)? else {
            return Ok(None);
        };
        let bytes = checked_file::unseal(&file, &sealed)?;
        let payload = CommitPayload::of_meta(&bytes)?;
        let meta: Meta = serde_json::from_slice(&bytes).map_err(|error| Error::Corrupt {
            reason: format!("[{META}] cannot be read: {error}"),
        })?;
        let live = |segment: &Segment| {
            segment.max_doc.saturating_sub(
                segment
                    .deletes
                    .as_ref()
                    .map_or(0, |deletes| deletes.num_deleted_docs),
            )
        };
        Ok(Some(Self {
            id: crc32fast::hash(&bytes),
            generation: meta.opstamp.saturating_add(1),
            docs: meta.segments.iter().map(live).sum(),
            checkpoint: payload.checkpoint.0,
            history: payload.lineage.history,
        }))
    }
}

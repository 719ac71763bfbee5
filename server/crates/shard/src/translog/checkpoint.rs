//! The checkpoint file, `translog.ckp`: lists the files of the translog and stores its lineage.
//!
//! It is rewritten when a file is created or trimmed, when the lineage forks, when the primary term
//! increases, when the translog is matched with a primary's, and when the shard closes. It is never
//! rewritten per write.

use super::record::FILE_HEADER;
use crate::seqno::Lineage;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use tandem_common::{PrimaryTerm, Result, SeqNo, checked_file};

/// The content of the file.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Checkpoint {
    /// The files, oldest first; the last one is being written.
    pub(super) generations: Vec<GenerationRange>,
    /// The lineage of the operations written so far.
    pub(super) lineage: Lineage,
    /// The highest primary term this copy has seen.
    pub(super) highest_term: PrimaryTerm,
    /// The last primary term under which this translog was known to be a prefix of the primary's.
    #[serde(default)]
    pub(super) matched_term: Option<PrimaryTerm>,
    /// The global checkpoint at the time this file was written.
    pub(super) global_checkpoint: SeqNo,
}

/// One file of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct GenerationRange {
    /// The generation number.
    pub(super) generation: u64,
    /// The first operation it may hold.
    pub(super) first_seq_no: SeqNo,
    /// The last operation it holds; `first_seq_no - 1` when it holds none. Exact for every file but
    /// the last.
    pub(super) last_seq_no: SeqNo,
    /// Bytes known to be durable: the whole file for every file but the last.
    pub(super) length: u64,
    /// The last chained checksum of the previous file.
    pub(super) previous_chain: u32,
}

impl GenerationRange {
    pub(super) fn empty(generation: u64, first_seq_no: SeqNo, previous_chain: u32) -> Self {
        Self {
            generation,
            first_seq_no,
            last_seq_no: SeqNo(first_seq_no.0 - 1),
            length: FILE_HEADER as u64,
            previous_chain,
        }
    }
}

/// Returns the path of the checkpoint file.
pub(super) fn path(folder: &Path) -> PathBuf {
    folder.join("translog.ckp")
}

/// Returns the path of a generation's file.
pub(super) fn generation_path(folder: &Path, generation: u64) -> PathBuf {
    folder.join(format!("translog-{generation}.tlog"))
}

/// The generation that a file name belongs to.
pub(super) fn generation_of(name: &str) -> Option<u64> {
    name.strip_prefix("translog-")?
        .strip_suffix(".tlog")?
        .parse()
        .ok()
}

pub(super) fn read(folder: &Path) -> Result<Option<Checkpoint>> {
    checked_file::read(&path(folder))
}

pub(super) fn write(folder: &Path, checkpoint: &Checkpoint) -> Result<()> {
    checked_file::write(&path(folder), checkpoint)
}

//! A log that is copied from another store, for a copy that is made of files: all the history that leases keep, stored and
//! not applied, so that this copy can replace the primary and owe its followers nothing.
//!
//! It is written beside the place of the copy's own log, as a log of its own. Only when it is complete it says so in a file,
//! and only then a store is made with it: its files get their second names in the place of the copy's log, the checkpoint that
//! makes them a log last. A crash anywhere in between leaves either no store or all of it, and what is left over is removed by
//! whoever comes next.

use crate::shard::operation::LoggedOperation;
use crate::shard::seqno::{Lineage, RetentionLease};
use crate::shard::store::open::{leases_file, log_folder};
use crate::shard::translog::Translog;
use crate::shard::write::sequencer::check_size;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tandem_common::checked_file;
use tandem_common::env::fs;
use tandem_common::{Error, PrimaryTerm, Result, SeqNo};

/// The log begins a new file at this size, as the default of an index says.
const FILE_BYTES: u64 = 64 << 20;

fn staging(path: &Path) -> PathBuf {
    path.join("copied_log")
}

fn finished_file(path: &Path) -> PathBuf {
    staging(path).join("finished.json")
}

/// A log that is being copied. Every call blocks. Dropped before it is finished, it is as if it had never been.
pub struct CopiedLog {
    path: PathBuf,
    log: Translog,
    first: SeqNo,
    leases: Vec<RetentionLease>,
}

/// What a complete copy says about itself.
#[derive(Serialize, Deserialize)]
pub(in crate::shard) struct Finished {
    first: SeqNo,
    last: SeqNo,
    lineage: Lineage,
    leases: Vec<RetentionLease>,
}

impl CopiedLog {
    /// Begins a log in the folder of a copy that has no store yet; `from` is its first operation. `lineage` is that of the
    /// source, whatever it has beyond. `leases` are held from the moment that the store is made.
    ///
    /// # Errors
    /// [`Error::IllegalState`] when there is a store in the folder, or for a `from` below 0.
    pub fn create(path: &Path, lineage: &Lineage, from: SeqNo, leases: Vec<RetentionLease>) -> Result<CopiedLog> {
        if Translog::exists(&log_folder(path)) {
            return Err(Error::IllegalState { reason: format!("there is a store in [{}]", path.display()) });
        }
        Self::beside(path, lineage, from, leases)
    }

    /// See [`CopiedLog::create`]: for the next generation of the store that is in the folder, which a delta makes.
    ///
    /// # Errors
    /// [`Error::IllegalState`] for a `from` below 0.
    pub fn beside(path: &Path, lineage: &Lineage, from: SeqNo, leases: Vec<RetentionLease>) -> Result<CopiedLog> {
        if from < SeqNo(0) {
            return Err(Error::IllegalState { reason: format!("a log cannot begin at [{from}]") });
        }
        discard(path)?;
        let mut lineage = lineage.clone();
        // The terms above come with the operations.
        lineage.truncate(SeqNo(from.0 - 1));
        let log = Translog::create(&staging(path), from, lineage, PrimaryTerm(0))?;
        Ok(CopiedLog { path: path.to_owned(), log, first: from, leases })
    }

    /// Appends operations that follow the last one.
    ///
    /// # Errors
    /// [`Error::IllegalState`] for a gap, [`Error::HistoryMismatch`] for a term that falls: nothing was appended.
    /// [`Error::DiskFull`] leaves them to be written by the next call. Any other error is final.
    pub fn append(&mut self, operations: Vec<LoggedOperation>) -> Result<()> {
        let mut last = self.log.max_seq_no();
        let mut op_term = self.log.lineage().last_op_term();
        for operation in &operations {
            check_size(operation.bytes())?;
            if operation.seq_no != last.next() {
                let reason = format!("operation [{}] would leave a gap after [{last}]", operation.seq_no);
                return Err(Error::IllegalState { reason });
            }
            if op_term.is_some_and(|before| operation.op_term < before) {
                let detail = format!("op term [{}] is lower than the one before", operation.op_term);
                return Err(Error::HistoryMismatch { seq_no: operation.seq_no.0, detail });
            }
            last = operation.seq_no;
            op_term = Some(operation.op_term);
        }
        self.log.append(operations.into_iter().map(Arc::new));
        self.commit(false)
    }

    fn commit(&self, sync: bool) -> Result<()> {
        let committed = self.log.commit(sync, FILE_BYTES)?;
        if committed.full {
            return Err(Error::DiskFull { reason: format!("there is no space for the log in [{}]", self.path.display()) });
        }
        Ok(())
    }

    /// The last operation so far.
    pub fn max_seq_no(&self) -> SeqNo {
        self.log.max_seq_no()
    }

    /// Makes the log durable and complete: [`crate::shard::IndexShard::create_from_files`] will use it.
    ///
    /// # Errors
    /// A disk that fails or is full: the log is not complete then.
    pub fn finish(self) -> Result<()> {
        self.commit(true)?;
        self.log.finish()?;
        let finished = Finished { first: self.first, last: self.log.max_seq_no(), lineage: self.log.lineage(), leases: self.leases };
        checked_file::write(&finished_file(&self.path), &finished)
    }
}

/// What a complete copied log in the folder of a copy says, if there is one. Blocking.
pub(in crate::shard) fn finished(path: &Path) -> Result<Option<Finished>> {
    checked_file::read(&finished_file(path))
}

/// Makes the copied log in the folder of a copy the log of a new store, whose index goes up to `checkpoint`. Durable. Blocking.
pub(in crate::shard) fn adopt(path: &Path, store: &Path, checkpoint: SeqNo, lineage: &Lineage) -> Result<()> {
    let copied = finished(path)?;
    let copied = copied.ok_or_else(|| Error::IllegalState { reason: format!("no whole log was copied to [{}]", path.display()) })?;
    copied.adopt(path, store, checkpoint, lineage)?;
    // Files with a second name would take their place on the disk for as long as this copy is open.
    discard(path)
}

/// Removes a copied log, complete or not. Blocking.
pub(in crate::shard) fn discard(path: &Path) -> Result<()> {
    let folder = staging(path);
    if !fs::exists(&folder) {
        return Ok(());
    }
    // It stops being complete before anything else of it goes.
    fs::remove_file_if_exists(&finished_file(path))?;
    fs::sync_folder(&folder)?;
    Ok(fs::remove_folder(&folder)?)
}

impl Finished {
    /// Makes the log that was copied to the folder of a copy the log of a store, whose index is of another one and goes up to
    /// `checkpoint`. Durable. Blocking.
    pub(in crate::shard) fn adopt(&self, path: &Path, store: &Path, checkpoint: SeqNo, lineage: &Lineage) -> Result<()> {
        let Finished { first, last, .. } = self;
        if *first > checkpoint.next() || *last < checkpoint {
            let reason = format!("the copied log from [{first}] to [{last}] does not go with an index up to [{checkpoint}]");
            return Err(Error::IllegalState { reason });
        }
        let shared = self.lineage.last_shared(*last, lineage, checkpoint);
        if shared != Some(checkpoint) {
            let detail = format!("the copied log and the index up to [{checkpoint}] share operations up to [{shared:?}]");
            return Err(Error::HistoryMismatch { seq_no: checkpoint.0, detail });
        }
        checked_file::write(&leases_file(store), &self.leases)?;
        Translog::move_files(&staging(path), &log_folder(store))
    }
}

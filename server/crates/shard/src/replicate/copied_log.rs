//! A translog copied from another store during file-based peer recovery. It holds all history under
//! retention leases, stored but not applied, so that this copy can serve the followers if it is
//! promoted.
//!
//! It is written as a separate translog in a staging folder. A marker file records that it is
//! complete, and only then can a store adopt it. Its files are hard-linked into the store's
//! translog folder, ending with the checkpoint file that makes them a valid translog. A crash
//! leaves either no store or a complete one. The next attempt or open removes any leftovers.

use crate::operation::LoggedOperation;
use crate::seqno::{Lineage, RetentionLease};
use crate::store::open::{leases_file, log_folder};
use crate::translog::Translog;
use crate::write::parse::check_size;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tandem_common::env::fs;
use tandem_common::{Error, PrimaryTerm, Result, SeqNo, checked_file};

/// The size at which the translog rolls to a new file. Equal to the default of the index setting.
const FILE_BYTES: u64 = 64 << 20;

fn staging(path: &Path) -> PathBuf {
    path.join("copied_log")
}

fn finished_file(path: &Path) -> PathBuf {
    staging(path).join("finished.json")
}

/// A translog that is being copied. Every call blocks. If it is dropped before `finish`, it is
/// never used.
pub struct CopiedLog {
    path: PathBuf,
    log: Translog,
    first: SeqNo,
    leases: Vec<RetentionLease>,
}

/// The contents of the marker file of a completely copied translog.
#[derive(Serialize, Deserialize)]
pub(crate) struct Finished {
    first: SeqNo,
    last: SeqNo,
    lineage: Lineage,
    leases: Vec<RetentionLease>,
}

impl CopiedLog {
    /// Starts a translog at sequence number `from`, in the folder of a copy that has no store yet.
    /// `lineage` is the source's, and may extend past `from`. `leases` take effect when the store
    /// is created.
    ///
    /// # Errors
    /// [`Error::IllegalState`] when there is a store in the folder, or for a `from` below 0.
    pub fn create(
        path: &Path,
        lineage: &Lineage,
        from: SeqNo,
        leases: Vec<RetentionLease>,
    ) -> Result<CopiedLog> {
        if Translog::exists(&log_folder(path)) {
            return Err(Error::IllegalState {
                reason: format!("there is a store in [{}]", path.display()),
            });
        }
        Self::beside(path, lineage, from, leases)
    }

    /// As [`CopiedLog::create`], but beside an existing store, for the generation that a delta
    /// resync builds.
    ///
    /// # Errors
    /// [`Error::IllegalState`] for a `from` below 0.
    pub fn beside(
        path: &Path,
        lineage: &Lineage,
        from: SeqNo,
        leases: Vec<RetentionLease>,
    ) -> Result<CopiedLog> {
        if from < SeqNo(0) {
            return Err(Error::IllegalState {
                reason: format!("a log cannot begin at [{from}]"),
            });
        }
        discard(path)?;
        let mut lineage = lineage.clone();
        // Later op terms are recorded as the operations are appended.
        lineage.truncate(SeqNo(from.0 - 1));
        let log = Translog::create(&staging(path), from, lineage, PrimaryTerm(0))?;
        Ok(CopiedLog {
            path: path.to_owned(),
            log,
            first: from,
            leases,
        })
    }

    /// Appends operations that follow the last one.
    ///
    /// # Errors
    /// [`Error::IllegalState`] for a gap and [`Error::HistoryMismatch`] for a decreasing op term;
    /// nothing is appended then. After [`Error::DiskFull`], the next call writes the operations.
    /// Any other error is fatal.
    pub fn append(&mut self, operations: Vec<LoggedOperation>) -> Result<()> {
        let mut last = self.log.max_seq_no();
        let mut op_term = self.log.lineage().last_op_term();
        for operation in &operations {
            check_size(operation.bytes())?;
            if operation.seq_no != last.next() {
                let reason = format!(
                    "operation [{}] would leave a gap after [{last}]",
                    operation.seq_no
                );
                return Err(Error::IllegalState { reason });
            }
            if op_term.is_some_and(|before| operation.op_term < before) {
                let detail = format!(
                    "op term [{}] is lower than the one before",
                    operation.op_term
                );
                return Err(Error::HistoryMismatch {
                    seq_no: operation.seq_no.0,
                    detail,
                });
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
            return Err(Error::DiskFull {
                reason: format!("there is no space for the log in [{}]", self.path.display()),
            });
        }
        Ok(())
    }

    /// Returns the sequence number of the last appended operation.
    pub fn max_seq_no(&self) -> SeqNo {
        self.log.max_seq_no()
    }

    /// Syncs the translog and marks it complete, for use by
    /// [`crate::IndexShard::create_from_files`].
    ///
    /// # Errors
    /// An I/O error or a full disk. The translog is not complete then.
    pub fn finish(self) -> Result<()> {
        self.commit(true)?;
        self.log.finish()?;
        let finished = Finished {
            first: self.first,
            last: self.log.max_seq_no(),
            lineage: self.log.lineage(),
            leases: self.leases,
        };
        checked_file::write(&finished_file(&self.path), &finished)
    }
}

/// Reads the marker file of the copied translog under `path`, if there is one. Blocking.
pub(crate) fn finished(path: &Path) -> Result<Option<Finished>> {
    checked_file::read(&finished_file(path))
}

/// Durably moves the copied translog under `path` into `store`, whose index ends at `checkpoint`.
/// Blocking.
pub(crate) fn adopt(path: &Path, store: &Path, checkpoint: SeqNo, lineage: &Lineage) -> Result<()> {
    let copied = finished(path)?;
    let copied = copied.ok_or_else(|| Error::IllegalState {
        reason: format!("no whole log was copied to [{}]", path.display()),
    })?;
    copied.adopt(path, store, checkpoint, lineage)?;
    // The staging hard links would otherwise hold disk space for as long as this copy is open.
    discard(path)
}

/// Removes a copied translog, complete or not. Blocking.
pub(crate) fn discard(path: &Path) -> Result<()> {
    let folder = staging(path);
    if !fs::exists(&folder) {
        return Ok(());
    }
    // Remove the marker first, so that a partly deleted translog never looks complete.
    fs::remove_file_if_exists(&finished_file(path))?;
    fs::sync_folder(&folder)?;
    Ok(fs::remove_folder(&folder)?)
}

impl Finished {
    /// Durably installs the copied translog under `path` in `store`, whose index was copied from
    /// another store and ends at `checkpoint`. Blocking.
    pub(crate) fn adopt(
        &self,
        path: &Path,
        store: &Path,
        checkpoint: SeqNo,
        lineage: &Lineage,
    ) -> Result<()> {
        let Finished { first, last, .. } = self;
        if *first > checkpoint.next() || *last < checkpoint {
            let reason = format!(
                "the copied log from [{first}] to [{last}] does not go with an index up to [{checkpoint}]"
            );
            return Err(Error::IllegalState { reason });
        }
        let shared = self.lineage.last_shared(*last, lineage, checkpoint);
        if shared != Some(checkpoint) {
            let detail = format!(
                "the copied log and the index up to [{checkpoint}] share operations up to [{shared:?}]"
            );
            return Err(Error::HistoryMismatch {
                seq_no: checkpoint.0,
                detail,
            });
        }
        checked_file::write(&leases_file(store), &self.leases)?;
        Translog::move_files(&staging(path), &log_folder(store))
    }
}

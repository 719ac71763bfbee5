//! Makes a store that holds a shard exactly up to one sequence number, while the shard goes on.
//!
//! A commit is pinned first, and the sequence number is chosen afterwards, at or above it. The new
//! store has hard links to the files of the commit and to their block checksums, so no file is read
//! whole. Its translog holds the operations in between.

use super::delta::Tombstone;
use super::engine::CommitPayload;
use super::seqno::Lineage;
use super::store::directory::FilesLease;
use super::store::open::{OpenedStore, index_folder, log_folder, tombstones_file};
use super::store::scrub;
use super::translog::Translog;
use super::{IndexShard, OpenShard};
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::fs;
use tandem_common::{Error, HistoryId, PrimaryTerm, Result, SeqNo, checked_file};

/// About how many bytes of operations are copied at once.
const BATCH_BYTES: usize = 2 << 20;

/// A durable commit and the history after it. Both are kept until this value is dropped.
pub struct BranchPoint {
    source: Arc<IndexShard>,
    files: FilesLease,
    payload: CommitPayload,
    /// The deletes in the commit whose versions are still remembered.
    tombstones: Vec<Tombstone>,
    _kept_from: Arc<SeqNo>,
}

impl BranchPoint {
    /// Flushes a shard, and pins the resulting commit.
    ///
    /// # Errors
    /// The error of a failed shard.
    #[tandem_common::boxed]
    pub async fn pin(source: Arc<IndexShard>) -> Result<BranchPoint> {
        let kept_from = source
            .inner
            .keep_history_from(SeqNo(source.inner.durable.load(Ordering::Acquire)).next());
        source.flush().await?;
        let files = source.inner.lease_files().await?;
        let payload = CommitPayload::of_meta(files.commit.meta())?;
        let tombstones =
            Tombstone::all(&source.inner.sequencer.lock().versions, payload.checkpoint);
        Ok(BranchPoint {
            source,
            files,
            payload,
            tombstones,
            _kept_from: kept_from,
        })
    }

    /// The lowest sequence number at which a branch can be made.
    pub fn checkpoint(&self) -> SeqNo {
        self.payload.checkpoint
    }

    /// Waits until the source has committed the operation `seq_no`, and returns its op term.
    ///
    /// # Errors
    /// [`Error::Timeout`] if that takes longer than `limit`.
    #[tandem_common::boxed]
    pub async fn reach(&self, seq_no: SeqNo, limit: Duration) -> Result<PrimaryTerm> {
        if self.source.wait_global_checkpoint(seq_no, limit).await < seq_no {
            return Err(Error::Timeout {
                reason: format!(
                    "{} has not received operation [{seq_no}] yet",
                    self.source.shard_id()
                ),
            });
        }
        Ok(self.source.op_term_at(seq_no).unwrap_or(PrimaryTerm(0)))
    }

    /// Creates a store at `seq_no` in an empty folder of this node, and opens it. It goes on under
    /// `history`.
    ///
    /// # Errors
    /// `seq_no` is below the commit; the source has failed or lacks an operation; a file cannot be
    /// linked.
    #[tandem_common::boxed]
    pub async fn branch(
        point: Arc<BranchPoint>,
        open: OpenShard,
        seq_no: SeqNo,
        history: HistoryId,
        primary_term: PrimaryTerm,
    ) -> Result<Arc<IndexShard>> {
        if seq_no < point.checkpoint() {
            return Err(Error::IllegalState {
                reason: format!("{} was pinned above [{seq_no}]", point.source.shard_id()),
            });
        }
        if seq_no == point.checkpoint() && point.tombstones.is_empty() {
            return blocking::run_in(Lane::Stores, move || point.adopt(open, history)).await;
        }
        let path = open.path.clone();
        blocking::run_in(Lane::Stores, move || {
            point.write_store(&path, seq_no, history, primary_term)
        })
        .await?;
        IndexShard::open(open).await
    }

    /// Opens the commit as a store that goes on under `history`. Blocking.
    fn adopt(&self, open: OpenShard, history: HistoryId) -> Result<Arc<IndexShard>> {
        self.files.link_into(&index_folder(&open.path))?;
        let mut lineage = self.lineage();
        lineage.fork(history, self.checkpoint());
        Ok(OpenedStore::adopt(&open, self.checkpoint(), &lineage, || Ok(()))?.assemble(open))
    }

    /// Writes a store of the commit, its tombstones, and a translog up to `until`, which is
    /// replayed when the store opens. Blocking.
    fn write_store(
        &self,
        path: &Path,
        until: SeqNo,
        history: HistoryId,
        primary_term: PrimaryTerm,
    ) -> Result<()> {
        self.source.inner.check()?;
        self.files.link_into(&index_folder(path))?;
        scrub::postpone(path);
        if !self.tombstones.is_empty() {
            checked_file::write(
                &tombstones_file(path),
                &(self.checkpoint(), &self.tombstones),
            )?;
        }
        let log = Translog::create(
            &log_folder(path),
            self.checkpoint().next(),
            self.lineage(),
            primary_term,
        )?;
        while log.max_seq_no() < until {
            let from = log.max_seq_no().next();
            let operations = self.source.inner.log.read(
                from,
                until.min(self.source.inner.global()),
                BATCH_BYTES,
            )?;
            if operations.first().is_none_or(|first| first.seq_no != from) {
                return Err(Error::IllegalState {
                    reason: format!("{} lacks operation [{from}]", self.source.shard_id()),
                });
            }
            log.append(operations);
            if log.commit(log.max_seq_no() == until, u64::MAX)?.full {
                return Err(Error::DiskFull {
                    reason: format!("there is no space for the translog in [{}]", path.display()),
                });
            }
        }
        if log
            .lineage()
            .last_op_term()
            .is_some_and(|last| last >= primary_term)
        {
            return Err(Error::IllegalState {
                reason: format!(
                    "{} has operations of term [{primary_term}]",
                    self.source.shard_id()
                ),
            });
        }
        log.fork(history, until);
        log.set_global_checkpoint(until);
        log.finish()?;
        Ok(fs::sync_folder(path)?)
    }

    /// Returns the lineage up to the commit. The stored one is that of the whole translog at the
    /// time.
    fn lineage(&self) -> Lineage {
        let mut lineage = self.payload.lineage.clone();
        lineage.truncate(self.checkpoint());
        lineage
    }
}

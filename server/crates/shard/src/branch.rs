//! Makes a store that holds a shard exactly up to one sequence number, while the shard goes on.
//!
//! A commit is pinned first, and the sequence number is chosen afterwards, at or above it. The new store has hard links to the files of the
//! commit, and replays the operations in between. The files are not read: a link cannot differ from its source.

use super::engine::CommitPayload;
use super::store::directory::FilesLease;
use super::store::files::META;
use super::store::open::{OpenedStore, index_folder};
use super::{IndexShard, OpenShard};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::fs;
use tandem_common::{Error, HistoryId, PrimaryTerm, Result, SeqNo};

/// About how many bytes of operations are replayed at once.
const BATCH_BYTES: usize = 2 << 20;

/// A durable commit and the history after it. Both are kept until this value is dropped.
pub struct BranchPoint {
    source: Arc<IndexShard>,
    files: FilesLease,
    payload: CommitPayload,
    _kept_from: Arc<SeqNo>,
}

impl BranchPoint {
    /// Flushes a shard, and pins the resulting commit.
    ///
    /// # Errors
    /// The error of a failed shard.
    #[tandem_common::boxed]
    pub async fn pin(source: Arc<IndexShard>) -> Result<BranchPoint> {
        let kept_from = Arc::new(SeqNo(source.inner.durable.load(Ordering::Acquire)).next());
        source.inner.work.branch_points.lock().push(Arc::downgrade(&kept_from));
        source.flush().await?;
        let files = source.inner.with_engine(|_, engine| Ok(engine.lease())).await?;
        let files = files.ok_or_else(|| Error::internal("there is no durable commit"))?;
        let payload = CommitPayload::of_meta(files.commit.meta())?;
        Ok(BranchPoint { source, files, payload, _kept_from: kept_from })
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
            return Err(Error::Timeout { reason: format!("{} has not received operation [{seq_no}] yet", self.source.shard_id()) });
        }
        Ok(self.source.op_term_at(seq_no).unwrap_or(PrimaryTerm(0)))
    }

    /// Creates a store at `seq_no` in an empty folder of this node, and opens it. It goes on under `history`.
    ///
    /// # Errors
    /// `seq_no` is below the commit; the source has failed or lacks an operation; a file cannot be linked.
    #[tandem_common::boxed]
    pub async fn branch(
        point: Arc<BranchPoint>,
        open: &(dyn Fn() -> Result<OpenShard> + Sync),
        seq_no: SeqNo,
        history: HistoryId,
        primary_term: PrimaryTerm,
    ) -> Result<Arc<IndexShard>> {
        if seq_no < point.checkpoint() {
            return Err(Error::IllegalState { reason: format!("{} was pinned above [{seq_no}]", point.source.shard_id()) });
        }
        let is_complete = seq_no == point.checkpoint();
        let (owned, opened, fork) = (Arc::clone(&point), open()?, is_complete.then(|| history.clone()));
        let store = blocking::run_in(Lane::Stores, move || owned.link(opened, fork)).await?;
        if is_complete {
            return Ok(store);
        }
        let replayed = async {
            point.replay(&store, seq_no, primary_term).await?;
            store.begin_resize(history, primary_term).await
        };
        let replayed = replayed.await;
        // Closing flushes, so the copy is on disk before it is reported.
        replayed.and(store.close().await)?;
        IndexShard::open(open()?).await
    }

    /// Creates a store from the commit, on the history `fork` if there is one. Blocking.
    fn link(&self, open: OpenShard, fork: Option<HistoryId>) -> Result<Arc<IndexShard>> {
        let (from, to) = (index_folder(&self.source.inner.path), index_folder(&open.path));
        fs::create_folders(&to)?;
        for name in &self.files.commit.files {
            fs::hard_link(&from.join(name), &to.join(name))?;
        }
        fs::write_durably(&to.join(META), &self.files.commit.sealed_meta())?;
        let mut lineage = self.payload.lineage.clone();
        if let Some(history) = fork {
            lineage.fork(history, self.checkpoint());
        }
        Ok(OpenedStore::adopt(&open, self.checkpoint(), &lineage, || Ok(fs::sync_folder(&to)?))?.assemble(open))
    }

    async fn replay(&self, store: &IndexShard, until: SeqNo, primary_term: PrimaryTerm) -> Result<()> {
        store.activate_follower(primary_term, &BTreeSet::new()).await?;
        while store.max_seq_no() < until {
            let from = store.max_seq_no().next();
            let mut operations = self.source.operations(from, BATCH_BYTES).await?;
            operations.retain(|operation| operation.seq_no <= until);
            if operations.is_empty() {
                return Err(Error::IllegalState { reason: format!("{} lacks operation [{from}]", self.source.shard_id()) });
            }
            store.append_batch(&operations).await?;
        }
        Ok(())
    }
}

//! Bounds the index writers of a node, each of which has three threads.
//!
//! Work on an index needs a *turn*, and a writer holds its turn for as long as it lives. Some writers are *kept* between two pieces of
//! work, and merge in the background. Any other is *brief*: it ends with its piece of work, and merges only small segments, at once. There
//! are more turns than kept writers, so a long merge never makes a refresh wait.

use super::segment_memory::{Claim, SegmentMemory};
use super::{CommitPayload, Engine, failed};
use std::sync::Arc;
use tandem_common::{Error, Result, SeqNo, blocking};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The limits that the indices of a node share. Cheap to clone.
#[derive(Clone, Debug)]
pub(crate) struct Writers {
    turns: Arc<Semaphore>,
    kept: Arc<Semaphore>,
    memory: SegmentMemory,
}

/// The right to work on an index.
pub(crate) struct Turn {
    _permit: OwnedSemaphorePermit,
}

/// The right to keep a writer.
pub(crate) struct Keeping {
    _permit: OwnedSemaphorePermit,
}

/// What one index holds of its node's limits.
#[derive(Default)]
pub(super) struct Share {
    /// `None` for an index that no limit applies to.
    writers: Option<Writers>,
    memory: Option<SegmentMemory>,
    /// The turn of a kept writer, between two pieces of work.
    turn: Option<Turn>,
    keeping: Option<Keeping>,
    /// Whether the last writer that was created is brief.
    pub(super) is_brief: bool,
    /// Whether a brief writer or a delta resync may have left a merge of large segments undone.
    pub(super) has_postponed: bool,
}

impl Writers {
    /// Creates the limits of a node whose index buffer has this size.
    pub(crate) fn new(buffer_bytes: usize) -> Self {
        let (turns, kept) = (blocking::index_threads(), blocking::processors() + 2);
        Self { turns: Arc::new(Semaphore::new(turns)), kept: Arc::new(Semaphore::new(kept)), memory: SegmentMemory::new(buffer_bytes) }
    }

    pub(crate) async fn turn(&self) -> Result<Turn> {
        Ok(Turn { _permit: acquire(&self.turns).await? })
    }

    pub(crate) async fn keeping(&self) -> Result<Keeping> {
        Ok(Keeping { _permit: acquire(&self.kept).await? })
    }

    /// Whether no further writer can be kept.
    pub(crate) fn are_all_kept(&self) -> bool {
        self.kept.available_permits() == 0
    }
}

async fn acquire(permits: &Arc<Semaphore>) -> Result<OwnedSemaphorePermit> {
    Arc::clone(permits).acquire_owned().await.map_err(|_| Error::internal("the node has no index writers any more"))
}

impl Share {
    /// Returns whether a writer may be kept, and reserves that if it can.
    pub(super) fn try_keep(&mut self) -> bool {
        let Some(writers) = &self.writers else { return true };
        if self.keeping.is_none() {
            self.keeping = Arc::clone(&writers.kept).try_acquire_owned().ok().map(|permit| Keeping { _permit: permit });
        }
        self.keeping.is_some()
    }

    /// Returns the claim of a new open segment.
    pub(super) fn claim(&self) -> Claim {
        self.memory.as_ref().map_or_else(Claim::default, SegmentMemory::claim)
    }

    pub(super) fn give_back(&mut self) {
        (self.turn, self.keeping) = (None, None);
    }
}

impl Engine {
    /// Makes the writers and segments that this index creates from now on count against `writers`.
    pub(crate) fn limit_by(&mut self, writers: &Writers) {
        self.share.writers = Some(writers.clone());
        self.limit_segments_by(writers);
    }

    /// As [`Self::limit_by`], for the memory of open segments only.
    pub(crate) fn limit_segments_by(&mut self, writers: &Writers) {
        self.share.memory = Some(writers.memory.clone());
    }

    /// Reserves a kept writer for a force merge.
    pub(crate) fn reserve_writer(&mut self, keeping: Keeping) {
        self.share.keeping.get_or_insert(keeping);
    }

    /// Ends a reservation that no writer uses.
    pub(crate) fn end_reservation(&mut self) {
        if self.writer.is_none() {
            self.share.give_back();
        }
    }

    /// Returns the turn of a kept writer, for the next piece of work.
    pub(crate) fn take_turn(&mut self) -> Option<Turn> {
        self.share.turn.take()
    }

    /// Ends a piece of work. The turn stays with the writer, if there is one.
    pub(crate) fn leave_turn(&mut self, turn: Turn) {
        self.share.turn = self.writer.is_some().then_some(turn);
    }

    /// Drops a brief writer, after a commit of what it was given. If that fails, the index takes no further change until it is rewound.
    pub(crate) fn end_brief_writer(&mut self, payload: impl FnOnce(SeqNo) -> CommitPayload) -> Result<()> {
        if self.writer.is_none() || !self.share.is_brief {
            return Ok(());
        }
        let committed = self.commit(payload);
        self.writer = None;
        committed
    }

    /// Has tantivy consider its merges again if one is still due since the last look. It reports no failed merge, and starts merges only
    /// after a commit. Without this empty one, a merge that has failed would count as running, and hold the writer until the next write.
    pub(crate) fn retry_merges(&mut self) -> Result<()> {
        if !self.merging || self.writer.is_none() || self.uncommitted || self.has_merged() {
            return Ok(());
        }
        let payload = CommitPayload::of_meta(&self.directory.meta().unwrap_or_default())?;
        self.uncommitted = true;
        self.commit(|_| payload)
    }

    /// Has [`Self::resume_merges`] look for merges that are due, even if no write comes.
    pub(crate) fn postpone_merges(&mut self) {
        self.share.has_postponed = true;
    }

    /// Starts the merges that were left undone, if a writer can be kept now. Returns whether some are still waiting.
    pub(crate) fn resume_merges(&mut self) -> Result<bool> {
        if !self.share.has_postponed || self.writer.is_some() {
            return Ok(self.share.has_postponed);
        }
        let segments = self.index.searchable_segment_metas().map_err(failed)?;
        let policy = self.merge_policy();
        self.share.has_postponed = !policy.due(&segments).is_empty() && !self.share.try_keep();
        if !self.share.has_postponed {
            for candidate in policy.start(&segments) {
                drop(self.writer()?.merge(&candidate.0));
            }
        }
        Ok(self.share.has_postponed)
    }
}

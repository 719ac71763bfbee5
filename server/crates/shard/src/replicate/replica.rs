//! The replica's side of replication: a replica appends only its primary's operations, in order.
//!
//! A replica rejects a primary with a stale term. Each new term starts with a *match*: the two
//! translogs are compared by history and op term, and operations that only the replica has are
//! truncated. The replica's translog is then a prefix of the primary's. It stays a prefix, because
//! both are append-only within a term. A response therefore covers the whole translog, and a global
//! checkpoint from the primary applies to all of its durable part.

use super::promotion::DRAIN_WAIT;
use crate::operation::LoggedOperation;
use crate::seqno::Lineage;
use crate::stats::Progress;
use crate::write::sequencer::Sequencer;
use crate::{IndexShard, Inner, Role};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, PrimaryTerm, Result, SeqNo, planted};

/// The longest delay per request when the replica's index lags far behind the global checkpoint, or
/// its merges are behind. The request is never rejected for lag: a delay throttles the primary,
/// whereas a rejection would fail the copy.
pub(super) const SLOWED_WAIT_MAX: Duration = Duration::from_millis(500);

/// The checkpoints that a replica reports to its primary.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CopyProgress {
    /// All of the primary's operations up to here are durable on this copy.
    pub local_checkpoint: SeqNo,
    /// All operations up to here are searchable on this copy.
    pub refreshed_checkpoint: SeqNo,
}

impl Inner {
    /// Rejects any sender but the primary of the current term.
    fn check_primary(&self, sequencer: &Sequencer, primary_term: PrimaryTerm) -> Result<()> {
        planted!(LowerTermAccepted, &self.path, {
            if matches!(sequencer.role, Role::Replica(present) if present > primary_term) {
                return Ok(());
            }
        });
        match sequencer.role {
            Role::Closed => Err(self.closed()),
            Role::Replica(present) if present == primary_term => Ok(()),
            _ if primary_term < self.log.highest_term() => Err(self.deposed(primary_term)),
            _ => Err(Error::ShardNotReady {
                reason: format!(
                    "{} is not a replica under primary term [{primary_term}]",
                    self.shard
                ),
            }),
        }
    }

    /// Like [`Self::check_primary`], but also requires that the translogs have been matched.
    fn check_matched(&self, sequencer: &Sequencer, primary_term: PrimaryTerm) -> Result<()> {
        self.check_primary(sequencer, primary_term)?;
        if sequencer.matched {
            return Ok(());
        }
        Err(Error::ShardNotReady {
            reason: format!(
                "{} was not matched with its primary of term [{primary_term}]",
                self.shard
            ),
        })
    }

    /// Waits for the mapping version that the operations were parsed with. An older mapping would
    /// leave their new fields unindexed. Held operations do not wait, because their mapping is set
    /// before the ceiling is raised.
    async fn wait_for_mapping(
        &self,
        operations: &[LoggedOperation],
        deadline: Instant,
    ) -> Result<()> {
        let needed = operations
            .iter()
            .map(|operation| operation.mapping_version)
            .max()
            .unwrap_or(0);
        loop {
            // Register before checking, so that no notification is missed.
            let news = self.work.news.notified();
            tokio::pin!(news);
            news.as_mut().enable();
            self.check()?;
            let present = self.mapping.load().version;
            if present >= needed || self.sequencer.lock().ceiling.is_some() {
                return Ok(());
            }

            let left = deadline.saturating_duration_since(clock::now());
            if left.is_zero() {
                let reason = format!(
                    "{} needs mapping version [{needed}] and has [{present}]",
                    self.shard
                );
                return Err(Error::ShardNotReady { reason });
            }
            clock::timeout(left, news).await;
        }
    }

    /// Waits briefly for the index if it has a large backlog of committed operations. Does not wait
    /// for uncommitted operations, because committing them may require the response to this
    /// request.
    async fn wait_for_indexing(&self, operations: &[LoggedOperation], deadline: Instant) {
        let follows = |progress: &Progress| {
            progress.refreshed >= progress.global || !self.sequencer.lock().backlog.slowed()
        };
        let limit = deadline.min(clock::now() + SLOWED_WAIT_MAX);
        self.merges
            .admit_write(
                || operations.iter().map(LoggedOperation::bytes).sum(),
                limit,
            )
            .await;

        let mut progress = self.progress.subscribe();
        loop {
            let present = progress.borrow_and_update().clone();
            let left = limit.saturating_duration_since(clock::now());
            if follows(&present) || present.failed.is_some() || left.is_zero() {
                return;
            }
            if !matches!(clock::timeout(left, progress.changed()).await, Some(Ok(()))) {
                return;
            }
        }
    }

    fn sequence_as_replica(
        self: &Arc<Self>,
        primary_term: PrimaryTerm,
        previous: SeqNo,
        operations: Vec<LoggedOperation>,
    ) -> Result<Option<(SeqNo, PrimaryTerm)>> {
        let mut sequencer = self.sequencer.lock();
        if let Some(error) = &self.progress.borrow().failed {
            return Err(error.clone());
        }
        self.check_matched(&sequencer, primary_term)?;

        let Some(first) = operations.first() else {
            return Ok(None);
        };
        if first.seq_no != previous.next() {
            let reason = format!("operation [{}] does not follow [{previous}]", first.seq_no);
            return Err(Error::IllegalState { reason });
        }
        // A retry may find space. The primary fails a copy that keeps rejecting requests.
        self.check_space().map_err(|error| Error::DiskFull {
            reason: error.to_string(),
        })?;
        self.take_logged(&mut sequencer, operations)
    }

    /// Adopts the primary's global checkpoint, capped at the local checkpoint, and returns this
    /// copy's progress.
    fn advance(
        self: &Arc<Self>,
        primary_term: PrimaryTerm,
        global_checkpoint: SeqNo,
    ) -> Result<CopyProgress> {
        let (answer, moved) = {
            // The sequencer lock fences truncation, so none can happen between reading the
            // checkpoints and updating them.
            let sequencer = self.sequencer.lock();
            self.check_matched(&sequencer, primary_term)?;
            let (local, refreshed, before) = {
                let progress = self.progress.borrow();
                (progress.local, progress.refreshed, progress.global)
            };

            let mut held = local;
            planted!(GlobalAboveLocal, &self.path, held = sequencer.last);
            let told = global_checkpoint.min(held);
            let mut global = before;
            if told > before {
                // This copy's own ceiling applies too: its node may not yet have the mapping that
                // newly released operations need.
                global = {
                    let mut tracker = self.tracker.lock();
                    tracker.learn(told);
                    tracker.global_checkpoint()
                };
                self.log.set_global_checkpoint(global);
                self.progress.send_modify(|progress| {
                    progress.global = progress.global.max(global);
                    progress.confirmed = progress.confirmed.max(told);
                    progress.assert_ordered();
                });
            }

            let mut local_checkpoint = local;
            planted!(
                CopyAcknowledgedBeforeSync,
                &self.path,
                local_checkpoint = sequencer.last
            );
            (
                CopyProgress {
                    local_checkpoint,
                    refreshed_checkpoint: refreshed,
                },
                global > before,
            )
        };

        if moved {
            self.wake_index();
            self.work.news.notify_waiters();
        }
        Ok(answer)
    }
}

impl IndexShard {
    /// Persists `primary_term`, then makes this copy a replica under it. New client writes are
    /// rejected. A pending write fails if its operations are rolled back, and succeeds if the new
    /// primary has them. The global checkpoint now comes only from the primary's stream. Idempotent
    /// within a term.
    ///
    /// # Errors
    /// [`Error::IllegalState`] for a term below one that this copy has seen, or under which it is
    /// the primary itself.
    #[tandem_common::boxed]
    pub async fn activate_replica(&self, primary_term: PrimaryTerm) -> Result<()> {
        let inner = &self.inner;
        let role = Role::Replica(primary_term);
        let _turn = inner.flush_turn.lock().await;
        inner.check_term(role, primary_term)?;
        if inner.sequencer.lock().role == role {
            return Ok(());
        }
        inner.log.note_term(primary_term);
        inner.store_identity().await?;
        inner.step_down(role)
    }

    /// Whether this copy has all operations that its primary recovered from disk, and more. Call
    /// this before the translogs are matched: after the match, any extra operations came from that
    /// primary.
    pub fn has_more_than(
        &self,
        primary_term: PrimaryTerm,
        primary: &Lineage,
        recovered_max_seq_no: SeqNo,
    ) -> bool {
        let log = &self.inner.log;
        let (lineage, end) = log.identity();
        // A peer may send any `recovered_max_seq_no`. Checking it against `end` first keeps
        // `next()` from overflowing.
        if log.matched_term() == Some(primary_term) || end <= recovered_max_seq_no {
            return false;
        }
        let same_history = lineage.history_at(recovered_max_seq_no.next())
            == primary.history_at(recovered_max_seq_no.next());
        same_history
            && lineage.last_shared(recovered_max_seq_no, primary, recovered_max_seq_no)
                == Some(recovered_max_seq_no)
    }

    /// Returns the last operation that this copy shares with the primary, and durably truncates the
    /// translog above it. `primary` and `primary_end` are the lineage and end of the primary's
    /// translog. On return, all shared operations are durable here. Appends under `primary_term`
    /// are rejected until this call has succeeded.
    ///
    /// A second match under the same term truncates nothing, even if a delayed request carries a
    /// lower `primary_end`. By then, every local operation came from that primary or was compared
    /// with it.
    ///
    /// # Errors
    /// [`Error::IllegalState`] for a lower term, [`Error::ShardNotReady`] for a higher one.
    /// [`Error::HistoryMismatch`] if the translogs share no history, or diverge at an operation
    /// that is committed here.
    #[tandem_common::boxed]
    pub async fn match_log(
        &self,
        primary_term: PrimaryTerm,
        primary: &Lineage,
        primary_end: SeqNo,
    ) -> Result<SeqNo> {
        let inner = &self.inner;
        let _turn = inner.flush_turn.lock().await;
        inner.check()?;
        let (end, matched) = {
            let sequencer = inner.sequencer.lock();
            inner.check_primary(&sequencer, primary_term)?;
            (sequencer.last, sequencer.matched)
        };

        let (lineage, _) = inner.log.identity();
        // If already matched under this term, operations may be arriving concurrently.
        let known = inner.log.matched_term() == Some(primary_term);
        let mut shared = match known {
            true => end,
            false => lineage
                .last_shared(end, primary, primary_end)
                .ok_or_else(|| {
                    let detail = "the two logs have no history in common".to_owned();
                    Error::HistoryMismatch { seq_no: 0, detail }
                })?,
        };
        planted!(CutSkipped, &inner.path, shared = end);

        if !known {
            inner.cut_log(shared).await?;
        }
        if !known || primary.forks.len() > lineage.forks.len() {
            inner.log.note_match(primary_term, primary);
            inner.store_identity().await?;
        }

        // The primary treats the returned operation as this copy's local checkpoint, so it must be
        // durable.
        inner.sync_log(clock::now() + DRAIN_WAIT).await?;

        // Appends are accepted only from here on, after the truncation.
        if !matched {
            let mut sequencer = inner.sequencer.lock();
            inner.check_primary(&sequencer, primary_term)?;
            sequencer.matched = true;
        }
        Ok(shared)
    }

    /// Appends the primary's operations that follow `previous`, and returns once they are durable.
    /// They must be contiguous and leave no gap after the local translog. Operations that are
    /// already present with the same op term are skipped. Also adopts `global_checkpoint`, capped
    /// at the local checkpoint; an empty batch does only that.
    ///
    /// # Errors
    /// With nothing appended: [`Error::IllegalState`] for a lower term or a gap,
    /// [`Error::ShardNotReady`] before [`Self::match_log`] or if the required mapping is missing,
    /// [`Error::HistoryMismatch`] for a conflicting local operation, [`Error::DiskFull`].
    ///
    /// With the operations appended but not known to be durable: [`Error::Timeout`], the error of a
    /// failed shard, [`Error::ShardNotReady`] if they were rolled back meanwhile.
    ///
    /// # Cancel safety
    /// If the call is dropped, the operations may or may not have been appended. Resending them is
    /// safe.
    #[tandem_common::boxed]
    pub async fn append_as_replica(
        &self,
        primary_term: PrimaryTerm,
        previous: SeqNo,
        operations: Vec<LoggedOperation>,
        global_checkpoint: SeqNo,
        deadline: Instant,
    ) -> Result<CopyProgress> {
        let inner = &self.inner;
        inner.check()?;
        if operations.is_empty() {
            return inner.advance(primary_term, global_checkpoint);
        }

        let started = clock::now();
        let count = operations.len() as u64;
        // Reject a stale or unmatched primary before any waiting.
        inner.check_matched(&inner.sequencer.lock(), primary_term)?;
        inner.wait_for_mapping(&operations, deadline).await?;
        inner.wait_for_indexing(&operations, deadline).await;

        inner.note_arrival();
        let last = inner.sequence_as_replica(primary_term, previous, operations)?;
        inner.work.times.lock().written = started;
        // Advance now, so that operations that are already committed do not wait for the next sync.
        let early = inner.advance(primary_term, global_checkpoint)?;

        if inner.log.has_pending() {
            inner.want_sync();
        }
        if let Some((seq_no, op_term)) = last
            && early.local_checkpoint < seq_no
        {
            inner.want_sync();
            let reached = |progress: &Progress| progress.local >= seq_no;
            inner
                .wait_for_operation(
                    deadline,
                    "the operations of the primary",
                    (seq_no, op_term),
                    reached,
                )
                .await?;
        }

        inner
            .counters
            .indexing
            .add(count, clock::now().saturating_duration_since(started));
        inner.advance(primary_term, global_checkpoint)
    }
}

//! Role changes of a copy (inactive, primary, follower primary, replica), including the promotion
//! of a follower to a writable primary.

use crate::seqno::ReplicationTracker;
use crate::{IndexShard, Inner, Role, SELF};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{
    AllocationId, Error, HistoryId, PrimaryTerm, Result, SeqNo, blocking, planted,
};

/// How long a role change waits for the translog to become durable.
pub(crate) const DRAIN_WAIT: Duration = Duration::from_secs(60);

impl Inner {
    /// Rejects a primary term below the highest that this copy has seen, and a role change within
    /// the same term.
    pub(crate) fn check_term(&self, role: Role, primary_term: PrimaryTerm) -> Result<()> {
        self.check()?;
        let present = self.sequencer.lock().role;
        let highest = self.log.highest_term();
        // An activation under the highest term may have been cancelled half-way, leaving the role
        // of the previous term.
        let other_role = present.primary_term() == Some(primary_term) && present != role;
        if primary_term < highest || other_role {
            return Err(self.deposed(primary_term));
        }
        Ok(())
    }

    /// Returns the error for a request under a stale primary term.
    pub(crate) fn deposed(&self, primary_term: PrimaryTerm) -> Error {
        let highest = self.log.highest_term();
        Error::IllegalState {
            reason: format!(
                "{} has seen primary term [{highest}], it cannot act under [{primary_term}]",
                self.shard
            ),
        }
    }

    /// Persists the lineage of the translog and the highest primary term.
    pub(crate) async fn store_identity(self: &Arc<Self>) -> Result<()> {
        let owned = self.clone();
        let store = move || match owned.log.store_checkpoint() {
            Err(Error::DiskFull { .. }) => owned.log.finish(),
            stored => stored,
        };
        blocking::run(store)
            .await
            .inspect_err(|error| self.judge(error))
    }

    async fn activate(
        self: &Arc<Self>,
        role: Role,
        primary_term: PrimaryTerm,
        others_in_sync: &BTreeSet<AllocationId>,
    ) -> Result<()> {
        let _turn = self.flush_turn.lock().await;
        self.check_term(role, primary_term)?;
        if self.sequencer.lock().role == role {
            return Ok(());
        }

        self.log.note_term(primary_term);
        // The term is durable before anything is sequenced under it.
        let mut is_stored = self.log.stores_term(primary_term);
        planted!(TermNotStored, &self.path, is_stored = true);
        if !is_stored {
            self.store_identity().await?;
        }

        if matches!(role, Role::Primary(_)) {
            // Writes are checked against the version map, so it must cover the whole translog.
            self.set_ceiling(None);
            self.enter_all_held().await?;
        }

        {
            let mut sequencer = self.sequencer.lock();
            if sequencer.role == Role::Closed {
                return Err(self.closed());
            }
            // Set under the same lock as the role, so that `promoted` excludes operations written
            // in the new role.
            let end = sequencer.last;
            // No primary has made operations above the ceiling visible.
            let shown = sequencer.ceiling.map_or(end, |ceiling| ceiling.min(end));
            self.progress
                .send_modify(|progress| progress.promoted = shown);

            match sequencer.role {
                // The translog was cut back on purpose, so the later operations of other copies
                // must not be recovered.
                _ if sequencer.cut_back && sequencer.ceiling <= Some(end) => {
                    sequencer.recovered_max_seq_no = None
                }
                Role::Replica(_) if sequencer.matched => sequencer.recovered_max_seq_no = None,
                Role::Inactive | Role::Replica(_) => sequencer.recovered_max_seq_no = Some(end),
                Role::Primary(_) | Role::Follower(_) | Role::Closed => {}
            }
            sequencer.role = role;
        }

        let mut others = others_in_sync.iter().map(AllocationId::as_str);
        planted!(CopyNotCounted, &self.path, others.by_ref().for_each(drop));
        self.with_tracker(|tracker| tracker.activate(SELF, others));
        self.schedule_trim();

        // Do not wait for the other copies: replication to them depends on this activation.
        self.sync_log(clock::now() + DRAIN_WAIT).await?;
        self.catch_up(self.global()).await
    }

    /// Stops accepting writes and computing the global checkpoint. Pending writes keep waiting,
    /// because their operations may still be committed or rolled back.
    pub(crate) fn step_down(self: &Arc<Self>, role: Role) -> Result<()> {
        {
            let mut sequencer = self.sequencer.lock();
            if sequencer.role == Role::Closed {
                return Err(self.closed());
            }
            sequencer.role = role;
            sequencer.matched = false;
            sequencer.cut_back = false;
            self.progress
                .send_modify(|progress| progress.promoted = SeqNo::NONE);
        }
        self.with_tracker(ReplicationTracker::deactivate);
        self.schedule_trim();
        Ok(())
    }

    /// Applies `change` to the replication tracker, publishes the resulting checkpoints and wakes
    /// waiters.
    pub(crate) fn with_tracker<T>(
        self: &Arc<Self>,
        change: impl FnOnce(&mut ReplicationTracker) -> T,
    ) -> T {
        let (outcome, moved) = {
            let mut tracker = self.tracker.lock();
            let outcome = change(&mut tracker);
            let global = tracker.global_checkpoint();
            let confirmed = tracker.confirmed_checkpoint();
            let copied = tracker.others_checkpoint(SELF);
            self.log.set_global_checkpoint(global);

            // Publish under the tracker lock: `copied` can also decrease, so the latest update must
            // win.
            let mut moved = false;
            self.progress.send_if_modified(|progress| {
                moved = global > progress.global;
                if moved {
                    self.buffer.events().count_checkpoint();
                }
                let changed = moved || copied != progress.copied || confirmed > progress.confirmed;
                progress.confirmed = progress.confirmed.max(confirmed);
                progress.global = progress.global.max(global);
                progress.copied = copied;
                progress.assert_ordered_during_sync();
                changed
            });
            (outcome, moved)
        };

        self.work.news.notify_waiters();
        if moved {
            self.wake_index();
        }
        if self.settings.load().asynchronous && self.is_behind_replicas() {
            self.wake_log();
        }
        outcome
    }
}

impl IndexShard {
    /// Makes this copy the primary under `primary_term`. New writes are sequenced after its whole
    /// existing translog.
    ///
    /// A write is committed once `others_in_sync` have it too. Their local checkpoints are
    /// initially unknown, so the global checkpoint does not advance until each has reported
    /// ([`Self::update_copy_checkpoint`]) or is removed. Without other copies, the whole translog
    /// is committed and searchable at once. The call waits only for the local translog.
    ///
    /// A second call under the same term does nothing, even with different `others_in_sync`. After
    /// activation, the in-sync set changes one copy at a time.
    ///
    /// # Errors
    /// [`Error::IllegalState`] for a term below one that this copy has seen.
    #[tandem_common::boxed]
    pub async fn activate_primary(
        &self,
        primary_term: PrimaryTerm,
        others_in_sync: &BTreeSet<AllocationId>,
    ) -> Result<()> {
        self.inner
            .activate(Role::Primary(primary_term), primary_term, others_in_sync)
            .await
    }

    /// Returns the max sequence number that this primary recovered from disk, as long as nothing
    /// newer is confirmed. During that time an in-sync copy may have more acknowledged operations,
    /// and can be promoted instead without loss.
    ///
    /// Returns `None` for a promoted replica that had matched its previous primary: any extra
    /// operations on other copies were never acknowledged.
    pub fn recovered_max_seq_no(&self) -> Option<SeqNo> {
        let began = self.inner.sequencer.lock().recovered_max_seq_no;
        began.filter(|began| self.confirmed_checkpoint() <= *began)
    }

    /// Treats the whole translog as committed and applies it to the index, for a copy without
    /// in-sync peers. Afterwards the copy accepts no writes until it is activated again.
    ///
    /// # Errors
    /// The error of a failed or closed shard; [`Error::Timeout`], which can be retried.
    #[tandem_common::boxed]
    pub async fn commit_all(&self) -> Result<()> {
        self.inner.step_down(Role::Inactive)?;
        let primary_term = self.inner.log.highest_term();
        self.inner
            .activate(Role::Primary(primary_term), primary_term, &BTreeSet::new())
            .await?;
        self.inner.step_down(Role::Inactive)
    }

    /// Makes this copy the primary of a follower index. It accepts only replicated operations,
    /// which keep their op terms; `primary_term` is used only for fencing. For `others_in_sync`,
    /// see [`Self::activate_primary`].
    ///
    /// # Errors
    /// [`Error::IllegalState`] for a term below one that this copy has seen.
    #[tandem_common::boxed]
    pub async fn activate_follower(
        &self,
        primary_term: PrimaryTerm,
        others_in_sync: &BTreeSet<AllocationId>,
    ) -> Result<()> {
        self.inner
            .activate(Role::Follower(primary_term), primary_term, others_in_sync)
            .await
    }

    /// Promotes a follower whose replication has stopped to a writable primary. In order: rejects
    /// further replicated operations, commits the whole translog, persists the fork, then accepts
    /// writes under `history` and `primary_term`.
    ///
    /// `others_in_sync` join the in-sync set, and tracked copies keep their checkpoints. The call
    /// waits for these copies, so the caller must keep streaming to them. Afterwards it must match
    /// their translogs again, which is the only way they learn of the fork.
    ///
    /// # Errors
    /// [`Error::IllegalState`] if this copy is not a follower, or if the term is not above every op
    /// term in its translog; [`Error::Timeout`], which can be retried, if the copies do not
    /// respond.
    #[tandem_common::boxed]
    pub async fn open_for_writes(
        &self,
        history: HistoryId,
        primary_term: PrimaryTerm,
        others_in_sync: &BTreeSet<AllocationId>,
    ) -> Result<()> {
        let inner = &self.inner;
        let _turn = inner.flush_turn.lock().await;
        inner.check()?;
        let lineage = inner.log.lineage();
        if lineage.history == history && inner.sequencer.lock().role == Role::Primary(primary_term)
        {
            return Ok(());
        }

        let highest = inner.log.highest_term();
        if primary_term < highest
            || lineage
                .last_op_term()
                .is_some_and(|last| primary_term <= last)
        {
            let last = lineage.last_op_term().unwrap_or(PrimaryTerm(0));
            return Err(Error::IllegalState {
                reason: format!(
                    "{} cannot be opened for writes under [{primary_term}]: it has seen [{}]",
                    inner.shard,
                    highest.max(last)
                ),
            });
        }

        {
            let mut sequencer = inner.sequencer.lock();
            if !matches!(sequencer.role, Role::Follower(_) | Role::Inactive) {
                return Err(Error::IllegalState {
                    reason: format!("{} is not a follower", inner.shard),
                });
            }
            // Fences operations that are still in flight from the leader.
            sequencer.role = Role::Inactive;
        }

        // Everything from the old leader is committed on all in-sync copies before the history
        // forks.
        let others = others_in_sync.iter().map(AllocationId::as_str);
        inner.set_ceiling(None);
        inner.with_tracker(|tracker| {
            if tracker.is_active() {
                tracker.expect(others)
            } else {
                tracker.activate(SELF, others)
            }
        });
        let deadline = clock::now() + DRAIN_WAIT;
        inner.sync_log(deadline).await?;
        let end = inner.log.max_seq_no();
        inner
            .wait(deadline, "its copies", |progress| progress.global >= end)
            .await?;
        if inner.sequencer.lock().held_from.is_some() {
            // Applying also adds the held operations to the version map, in batches.
            inner.catch_up(end).await?;
        }

        // The fork and the term are durable before anything is sequenced under them.
        if lineage.history != history {
            inner.log.fork(history, inner.log.max_seq_no());
        }
        inner.log.note_term(primary_term);
        inner.store_identity().await?;

        {
            let mut sequencer = inner.sequencer.lock();
            if sequencer.role == Role::Closed {
                return Err(inner.closed());
            }
            sequencer.role = Role::Primary(primary_term);
            sequencer.cut_back = false;
        }

        // Meanwhile, the caller may have restored the ceiling at which the translog was cut back.
        inner.set_ceiling(None);
        inner.catch_up(inner.global()).await
    }
}

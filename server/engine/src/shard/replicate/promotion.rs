//! What a copy is: nothing yet, a primary, the primary of a follower, a replica, and the change from follower to primary.

use crate::shard::planted::{self, Bug};
use crate::shard::seqno::ReplicationTracker;
use crate::shard::{IndexShard, Inner, Role, SELF};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{AllocationId, Error, HistoryId, PrimaryTerm, Result, SeqNo, blocking};

/// How long a change of role waits for the log to become durable.
pub(in crate::shard) const DRAIN_WAIT: Duration = Duration::from_secs(60);

impl Inner {
    /// Refuses a term below one that this copy has seen, or another role under the same term.
    pub(in crate::shard) fn check_term(&self, role: Role, primary_term: PrimaryTerm) -> Result<()> {
        self.check()?;
        let present = self.sequencer.lock().role;
        let highest = self.log.highest_term();
        // The highest term may be one whose activation was given up half-way: the role is still that of the term before.
        let other_role = present.primary_term() == Some(primary_term) && present != role;
        if primary_term < highest || other_role {
            return Err(self.deposed(primary_term));
        }
        Ok(())
    }

    /// The error for whoever acts under a term that is over.
    pub(in crate::shard) fn deposed(&self, primary_term: PrimaryTerm) -> Error {
        let highest = self.log.highest_term();
        Error::IllegalState { reason: format!("{} has seen primary term [{highest}], it cannot act under [{primary_term}]", self.shard) }
    }

    /// Stores the present identity of the log and the highest term.
    pub(in crate::shard) async fn store_identity(self: &Arc<Self>) -> Result<()> {
        let owned = self.clone();
        blocking::run(move || owned.log.store_checkpoint()).await.inspect_err(|error| self.judge(error))
    }

    async fn activate(self: &Arc<Self>, role: Role, primary_term: PrimaryTerm, others_in_sync: &BTreeSet<AllocationId>) -> Result<()> {
        let _turn = self.flush_turn.lock().await;
        self.check_term(role, primary_term)?;
        if self.sequencer.lock().role == role {
            return Ok(());
        }
        self.log.note_term(primary_term);
        // The term is durable before anything is sequenced under it.
        if !self.log.stores_term(primary_term) && !planted::is(Bug::TermNotStored, &self.path) {
            self.store_identity().await?;
        }
        {
            let mut sequencer = self.sequencer.lock();
            if sequencer.role == Role::Closed {
                return Err(self.closed());
            }
            // Together with the role, so that nothing written under it counts to what the log had before.
            let end = sequencer.last;
            self.progress.send_modify(|progress| progress.promoted = end);
            match sequencer.role {
                Role::Replica(_) if sequencer.matched => sequencer.began_with = None,
                Role::Inactive | Role::Replica(_) => sequencer.began_with = Some(end),
                Role::Primary(_) | Role::Follower(_) | Role::Closed => {}
            }
            sequencer.role = role;
        }
        let ignored = planted::is(Bug::CopyNotCounted, &self.path);
        let others = others_in_sync.iter().filter(|_| !ignored).map(AllocationId::as_str);
        self.with_tracker(|tracker| tracker.activate(SELF, others));
        self.schedule_trim();
        // The others are not waited for: the role is what lets them be reached.
        self.sync_log(clock::now() + DRAIN_WAIT).await?;
        self.catch_up(self.global()).await
    }

    /// This copy no longer decides on the global checkpoint, and takes no writes. Writes that wait stay: what they wrote may
    /// still turn out to be committed, or undone.
    pub(in crate::shard) fn step_down(self: &Arc<Self>, role: Role) -> Result<()> {
        {
            let mut sequencer = self.sequencer.lock();
            if sequencer.role == Role::Closed {
                return Err(self.closed());
            }
            sequencer.role = role;
            sequencer.matched = false;
            self.progress.send_modify(|progress| progress.promoted = SeqNo::NONE);
        }
        self.with_tracker(ReplicationTracker::deactivate);
        self.schedule_trim();
        Ok(())
    }

    /// Changes what is known of the copies, and lets everybody know what follows from it.
    pub(in crate::shard) fn with_tracker<T>(self: &Arc<Self>, change: impl FnOnce(&mut ReplicationTracker) -> T) -> T {
        let (outcome, moved) = {
            let mut tracker = self.tracker.lock();
            let outcome = change(&mut tracker);
            let (global, copied) = (tracker.global_checkpoint(), tracker.others_checkpoint(SELF));
            self.log.set_global_checkpoint(global);
            // Under the lock of the tracker: what the other copies hold can also fall, and the last word counts.
            let mut moved = false;
            self.progress.send_if_modified(|progress| {
                moved = global > progress.global;
                let changed = moved || copied != progress.copied;
                progress.global = progress.global.max(global);
                progress.copied = copied;
                changed
            });
            (outcome, moved)
        };
        self.work.news.notify_waiters();
        if moved {
            self.wake_index();
        }
        outcome
    }
}

impl IndexShard {
    /// Makes this copy the primary under `primary_term`: writes are sequenced here, behind the whole log that it has. A write is
    /// committed once `others_in_sync` hold it too; of what they hold now nothing is known, so the global checkpoint stands
    /// still until each of them was heard of ([`Self::note_copy`]) or is removed. Without others the whole log is committed and
    /// searchable at once. Only this copy's own log is waited for. Doing it again under the same term changes nothing, also
    /// with other copies: from then on who counts is told one by one.
    ///
    /// # Errors
    /// [`Error::IllegalState`] for a term below one that this copy has seen.
    #[tandem_common::boxed]
    pub async fn activate_primary(&self, primary_term: PrimaryTerm, others_in_sync: &BTreeSet<AllocationId>) -> Result<()> {
        self.inner.activate(Role::Primary(primary_term), primary_term, others_in_sync).await
    }

    /// Where the log of this primary ended when it came from its disk, as long as nothing newer is committed: then a copy that
    /// counts may hold more of what was acknowledged, and nothing is lost if it becomes the primary instead. `None` for one
    /// that another primary has written to: what others have beyond it, nobody was told of.
    pub fn began_with(&self) -> Option<SeqNo> {
        let began = self.inner.sequencer.lock().began_with;
        began.filter(|began| self.inner.global() <= *began)
    }

    /// Counts the whole log as committed and takes it into the index, for a copy that is alone with what it has. Afterwards it takes no
    /// writes until it is activated again.
    ///
    /// # Errors
    /// Those of a failed or closed shard; [`Error::Timeout`], to be tried again.
    #[tandem_common::boxed]
    pub async fn commit_all(&self) -> Result<()> {
        self.inner.step_down(Role::Inactive)?;
        let primary_term = self.inner.log.highest_term();
        self.inner.activate(Role::Primary(primary_term), primary_term, &BTreeSet::new()).await?;
        self.inner.step_down(Role::Inactive)
    }

    /// Makes this copy the primary of a follower index: only replicated operations are accepted, under the terms they
    /// bring; `primary_term` only fences. `others_in_sync` as for [`Self::activate_primary`].
    ///
    /// # Errors
    /// [`Error::IllegalState`] for a term below one that this copy has seen.
    #[tandem_common::boxed]
    pub async fn activate_follower(&self, primary_term: PrimaryTerm, others_in_sync: &BTreeSet<AllocationId>) -> Result<()> {
        self.inner.activate(Role::Follower(primary_term), primary_term, others_in_sync).await
    }

    /// Turns a follower whose replication was stopped into a primary of its own: nothing replicated is accepted any more,
    /// the log is committed to its end, the fork is stored, and only then writes are sequenced, under `history` and `primary_term`.
    /// `others_in_sync` count as well; what is known of copies already stays known. They have to be streamed to meanwhile, as
    /// their word is waited for, and matched again afterwards: only that tells them of the fork.
    ///
    /// # Errors
    /// [`Error::IllegalState`] when this copy is no follower, or for a term that is not above every op term of its log;
    /// [`Error::Timeout`] when the copies do not answer, to be tried again.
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
        if lineage.history == history && inner.sequencer.lock().role == Role::Primary(primary_term) {
            return Ok(());
        }
        let highest = inner.log.highest_term();
        if primary_term < highest || lineage.last_op_term().is_some_and(|last| primary_term <= last) {
            let last = lineage.last_op_term().unwrap_or(PrimaryTerm(0));
            return Err(Error::IllegalState {
                reason: format!("{} cannot be opened for writes under [{primary_term}]: it has seen [{}]", inner.shard, highest.max(last)),
            });
        }
        {
            let mut sequencer = inner.sequencer.lock();
            if !matches!(sequencer.role, Role::Follower(_) | Role::Inactive) {
                return Err(Error::IllegalState { reason: format!("{} is not a follower", inner.shard) });
            }
            // Fences what is still being pulled.
            sequencer.role = Role::Inactive;
        }
        let others = others_in_sync.iter().map(AllocationId::as_str);
        inner.with_tracker(|tracker| if tracker.is_active() { tracker.expect(others) } else { tracker.activate(SELF, others) });
        let deadline = clock::now() + DRAIN_WAIT;
        inner.sync_log(deadline).await?;
        let end = inner.log.max_seq_no();
        inner.wait(deadline, "its copies", |progress| progress.global >= end).await?;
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
        }
        inner.catch_up(inner.global()).await
    }
}

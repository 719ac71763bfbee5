//! One of the other copies: it takes the log of its primary, in order, and nothing else.
//!
//! A primary is obeyed by its term, and never one of a lower term. Under a new term the first thing is the *match*: both logs
//! are compared by what named each operation, and what only this copy has is cut off. From then on this log is the beginning
//! of the primary's, and stays so, because under one term neither of them ever loses its end: whatever the primary sends is
//! appended behind it. So an answer counts for the whole log, and a global checkpoint for all that is durable of it.

use super::promotion::DRAIN_WAIT;
use crate::shard::operation::LoggedOperation;
use crate::shard::planted::{self, Bug};
use crate::shard::seqno::Lineage;
use crate::shard::stats::Progress;
use crate::shard::write::sequencer::Sequencer;
use crate::shard::{IndexShard, Inner, Role};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, PrimaryTerm, Result, SeqNo};

/// How long a replica whose index is far behind what is committed lets the primary wait, for each message. It never refuses
/// one: an answer this late slows the primary down, a refusal would end the copy.
const SLOWED_WAIT_MAX: Duration = Duration::from_millis(500);

/// How far a copy has come, as it tells its primary.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CopyProgress {
    /// Everything of the primary's log up to here is durable on this copy.
    pub local_checkpoint: SeqNo,
    /// Everything up to here is searchable on it.
    pub refreshed_checkpoint: SeqNo,
}

impl Inner {
    /// Refuses everybody but the primary of the present term.
    fn check_primary(&self, sequencer: &Sequencer, primary_term: PrimaryTerm) -> Result<()> {
        match sequencer.role {
            Role::Closed => Err(self.closed()),
            Role::Replica(present) if present == primary_term => Ok(()),
            Role::Replica(present) if present > primary_term && planted::is(Bug::LowerTermAccepted, &self.path) => Ok(()),
            _ if primary_term < self.log.highest_term() => Err(self.deposed(primary_term)),
            _ => Err(Error::ShardNotReady { reason: format!("{} is not a replica under primary term [{primary_term}]", self.shard) }),
        }
    }

    /// As [`Self::check_primary`], and the two logs must have been compared.
    fn check_matched(&self, sequencer: &Sequencer, primary_term: PrimaryTerm) -> Result<()> {
        self.check_primary(sequencer, primary_term)?;
        if sequencer.matched {
            return Ok(());
        }
        Err(Error::ShardNotReady { reason: format!("{} was not matched with its primary of term [{primary_term}]", self.shard) })
    }

    /// Waits for the mapping that the operations were read under: without it the index would leave out what it cannot name.
    async fn wait_for_mapping(&self, operations: &[LoggedOperation], deadline: Instant) -> Result<()> {
        let needed = operations.iter().map(|operation| operation.mapping_version).max().unwrap_or(0);
        loop {
            // Listened to before the look, so that nothing is missed in between.
            let news = self.work.news.notified();
            tokio::pin!(news);
            news.as_mut().enable();
            self.check()?;
            let present = self.mapping.load().version;
            if present >= needed {
                return Ok(());
            }
            let left = deadline.saturating_duration_since(clock::now());
            if left.is_zero() {
                let reason = format!("{} needs mapping version [{needed}] and has [{present}]", self.shard);
                return Err(Error::ShardNotReady { reason });
            }
            clock::timeout(left, news).await;
        }
    }

    /// Lets the index catch up a little when much of what is committed waits for it. What is not committed cannot be waited
    /// for: that may need the answer to this very message.
    async fn let_index_follow(&self, deadline: Instant) {
        let follows = |progress: &Progress| progress.refreshed >= progress.global || !self.sequencer.lock().backlog.slowed();
        let limit = deadline.min(clock::now() + SLOWED_WAIT_MAX);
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
        &self,
        primary_term: PrimaryTerm,
        previous: SeqNo,
        operations: Vec<LoggedOperation>,
    ) -> Result<Option<(SeqNo, PrimaryTerm)>> {
        let mut sequencer = self.sequencer.lock();
        if let Some(error) = &self.progress.borrow().failed {
            return Err(error.clone());
        }
        self.check_matched(&sequencer, primary_term)?;
        let Some(first) = operations.first() else { return Ok(None) };
        if first.seq_no != previous.next() {
            let reason = format!("operation [{}] does not follow [{previous}]", first.seq_no);
            return Err(Error::IllegalState { reason });
        }
        // Another attempt may find space; a copy that is refused for long is failed by its primary.
        self.check_space().map_err(|error| Error::DiskFull { reason: error.to_string() })?;
        self.take_logged(&mut sequencer, operations)
    }

    /// Takes the global checkpoint as far as this copy can vouch for it, and says how far it has come.
    fn advance(self: &Arc<Self>, primary_term: PrimaryTerm, global_checkpoint: SeqNo) -> Result<CopyProgress> {
        let (answer, moved) = {
            // Under the lock that fences a cut: none can come between the look at the log and the change.
            let sequencer = self.sequencer.lock();
            self.check_matched(&sequencer, primary_term)?;
            let (local, refreshed, before) = {
                let progress = self.progress.borrow();
                (progress.local, progress.refreshed, progress.global)
            };
            let held = if planted::is(Bug::GlobalAboveLocal, &self.path) { sequencer.last } else { local };
            let global = global_checkpoint.min(held);
            if global > before {
                self.tracker.lock().learn(global);
                self.log.set_global_checkpoint(global);
                self.progress.send_modify(|progress| progress.global = progress.global.max(global));
            }
            let early = planted::is(Bug::CopyAcknowledgedBeforeSync, &self.path);
            let local_checkpoint = if early { sequencer.last } else { local };
            (CopyProgress { local_checkpoint, refreshed_checkpoint: refreshed }, global > before)
        };
        if moved {
            self.wake_index();
            self.work.news.notify_waiters();
        }
        Ok(answer)
    }
}

impl IndexShard {
    /// Makes this copy a replica of the primary of `primary_term`, which is durable first. Client writes are refused from here on;
    /// those that wait are told that they never happened when they are undone, or answered when the new primary has them. The
    /// global checkpoint comes from the stream only. Doing it again under the same term changes nothing.
    ///
    /// # Errors
    /// [`Error::IllegalState`] for a term below one that this copy has seen, or under which it is the primary itself.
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

    /// Whether this copy holds everything that its primary had when that came from its disk, and more. Asked before the logs are
    /// matched: afterwards whatever is here came from that primary.
    pub fn has_more_than(&self, primary_term: PrimaryTerm, primary: &Lineage, began_with: SeqNo) -> bool {
        let log = &self.inner.log;
        let (lineage, end) = log.identity();
        // What a peer names may be any number: only below the end here is there a next one for sure.
        if log.matched_term() == Some(primary_term) || end <= began_with {
            return false;
        }
        let same_history = lineage.history_at(began_with.next()) == primary.history_at(began_with.next());
        same_history && lineage.last_shared(began_with, primary, began_with) == Some(began_with)
    }

    /// Finds the last operation that this copy shares with the primary of `primary_term`, whose log has this lineage and ends at
    /// `primary_end`, and forgets what lies above it, durably. Everything up to there is durable here. Until this was done under
    /// a term, nothing is appended under it.
    ///
    /// Once it was done under a term, whatever this copy has came from that primary or was compared with it: then nothing is
    /// cut, even if `primary_end` is lower, because the question was on its way for long.
    ///
    /// # Errors
    /// [`Error::IllegalState`] for a lower term, [`Error::ShardNotReady`] for a higher one. [`Error::HistoryMismatch`] when the
    /// two have nothing in common, or less than is committed here.
    #[tandem_common::boxed]
    pub async fn match_log(&self, primary_term: PrimaryTerm, primary: &Lineage, primary_end: SeqNo) -> Result<SeqNo> {
        let inner = &self.inner;
        let _turn = inner.flush_turn.lock().await;
        inner.check()?;
        let (end, matched) = {
            let sequencer = inner.sequencer.lock();
            inner.check_primary(&sequencer, primary_term)?;
            (sequencer.last, sequencer.matched)
        };
        let (lineage, _) = inner.log.identity();
        // Then operations may be coming in meanwhile, too.
        let known = inner.log.matched_term() == Some(primary_term);
        let shared = match known {
            true => end,
            false => lineage.last_shared(end, primary, primary_end).ok_or_else(|| {
                let detail = "the two logs have no history in common".to_owned();
                Error::HistoryMismatch { seq_no: 0, detail }
            })?,
        };
        if !known && !planted::is(Bug::CutSkipped, &inner.path) {
            inner.cut_log(shared).await?;
        }
        if !known || primary.forks.len() > lineage.forks.len() {
            inner.log.note_match(primary_term, primary);
            inner.store_identity().await?;
        }
        inner.sync_log(clock::now() + DRAIN_WAIT).await?;
        if !matched {
            let mut sequencer = inner.sequencer.lock();
            inner.check_primary(&sequencer, primary_term)?;
            sequencer.matched = true;
        }
        Ok(shared)
    }

    /// Appends what the primary of `primary_term` has behind `previous`: contiguous from at most one above the end of the log on; what
    /// is already held is skipped where the op terms are equal. Answers when all of it is durable. The global checkpoint is
    /// taken as far as this copy's log is durable; without operations, that is all that is done.
    ///
    /// # Errors
    /// Nothing was appended: [`Error::IllegalState`] for a lower term or a gap, [`Error::ShardNotReady`] before
    /// [`Self::match_log`] or without the mapping that the operations need, [`Error::HistoryMismatch`] when this copy holds
    /// something else, [`Error::DiskFull`]. Or appended and not known to be durable: [`Error::Timeout`], the error of a failed
    /// shard, [`Error::ShardNotReady`] when it was undone meanwhile.
    ///
    /// # Cancel safety
    /// Dropping the call leaves open whether the operations were appended; they may be sent again.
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
        // Nobody else is waited for.
        inner.check_matched(&inner.sequencer.lock(), primary_term)?;
        inner.wait_for_mapping(&operations, deadline).await?;
        inner.let_index_follow(deadline).await;
        let last = inner.sequence_as_replica(primary_term, previous, operations)?;
        inner.work.times.lock().written = started;
        // What was committed before need not wait for the disk once more.
        let early = inner.advance(primary_term, global_checkpoint)?;
        if inner.log.has_pending() {
            inner.want_sync();
        }
        if let Some((seq_no, op_term)) = last
            && early.local_checkpoint < seq_no
        {
            inner.want_sync();
            let reached = |progress: &Progress| progress.local >= seq_no;
            inner.wait_for_operation(deadline, "the operations of the primary", (seq_no, op_term), reached).await?;
        }
        inner.counters.indexing.add(count, clock::now().saturating_duration_since(started));
        inner.advance(primary_term, global_checkpoint)
    }
}

//! Appends operations that another shard has sequenced. They keep their sequence numbers and op
//! terms.

use crate::operation::{LoggedOperation, detach};
use crate::stats::Progress;
use crate::write::parse::check_size;
use crate::write::sequencer::Sequencer;
use crate::{IndexShard, Inner, Role};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, PrimaryTerm, Result, SeqNo};

/// The in-memory tail of a translog with held operations. It only has to serve the replicas that
/// keep up.
const HELD_TAIL_BYTES: usize = 256 << 10;

impl Inner {
    /// Queues operations that the leader has sequenced and requests their sync. Returns the last of
    /// them.
    fn queue_replicated(
        self: &Arc<Self>,
        operations: Vec<LoggedOperation>,
    ) -> Result<Option<(SeqNo, PrimaryTerm)>> {
        self.check()?;
        self.note_arrival();
        let last = self.sequence_replicated(operations)?;
        self.work.times.lock().written = clock::now();
        if let Some((seq_no, _)) = last
            && (self.log.has_pending() || self.progress.borrow().local < seq_no)
        {
            self.want_sync();
        }
        Ok(last)
    }

    /// Checks and queues operations that were sequenced elsewhere. Returns the last of them.
    fn sequence_replicated(
        self: &Arc<Self>,
        operations: Vec<LoggedOperation>,
    ) -> Result<Option<(SeqNo, PrimaryTerm)>> {
        let mut sequencer = self.sequencer.lock();
        if let Some(error) = &self.progress.borrow().failed {
            return Err(error.clone());
        }
        match sequencer.role {
            Role::Follower(_) if !sequencer.cut_back => {}
            Role::Closed => return Err(self.closed()),
            Role::Inactive | Role::Primary(_) | Role::Follower(_) | Role::Replica(_) => {
                return Err(Error::ShardNotReady {
                    reason: format!("{} does not follow another shard", self.shard),
                });
            }
        }

        self.check_space()?;
        // Held operations take no memory, so they are accepted even while a large release fills the
        // backlog.
        if sequencer.ceiling.is_none() {
            sequencer.backlog.admit(&self.shard)?;
        }
        self.take_logged(&mut sequencer, operations)
    }

    /// Checks and queues operations that were sequenced elsewhere, all or none. Returns the last of
    /// them.
    pub(crate) fn take_logged(
        self: &Arc<Self>,
        sequencer: &mut Sequencer,
        operations: Vec<LoggedOperation>,
    ) -> Result<Option<(SeqNo, PrimaryTerm)>> {
        let mut last = None;
        let mut end = sequencer.last;
        let mut end_term = self.log.op_term_at(end);
        let mut logged = Vec::with_capacity(operations.len());
        for operation in operations {
            let LoggedOperation {
                seq_no, op_term, ..
            } = operation;
            check_size(operation.bytes())?;
            last = last.max(Some((seq_no, op_term)));

            // An operation that is already here is skipped if it has the same op term. Otherwise
            // the histories have diverged.
            if seq_no <= sequencer.last {
                let held = self.log.op_term_at(seq_no);
                if held != Some(op_term) {
                    let held =
                        held.map_or_else(|| "none".to_owned(), |op_term| op_term.to_string());
                    return Err(Error::HistoryMismatch {
                        seq_no: seq_no.0,
                        detail: format!("this copy holds op term [{held}], the other [{op_term}]"),
                    });
                }
                continue;
            }

            if seq_no != end.next() {
                return Err(Error::IllegalState {
                    reason: format!("operation [{seq_no}] would leave a gap after [{end}]"),
                });
            }
            if end_term.is_some_and(|before| op_term < before) {
                return Err(Error::HistoryMismatch {
                    seq_no: seq_no.0,
                    detail: format!("op term [{op_term}] is lower than the one before"),
                });
            }

            end = seq_no;
            end_term = Some(op_term);
            logged.push(operation);
        }

        // Everything is checked; from here on nothing fails.
        let logged = detach(logged);
        // The index looks these up in every segment, to remove their older versions.
        self.count_id_lookups(logged.iter().filter(|operation| !operation.fresh).count());

        if let Some(first) = logged.first() {
            if sequencer.ceiling.is_some() || sequencer.held_from.is_some() {
                sequencer.held_from.get_or_insert(first.seq_no);
                self.log.shrink_tail(HELD_TAIL_BYTES);
            } else {
                sequencer.enter(&logged);
            }
            sequencer.last = end;
            self.log.append(logged);
            self.work.news.notify_waiters();
        }
        Ok(last)
    }
}

impl IndexShard {
    /// Appends operations that the leader has sequenced. They must continue the translog without a
    /// gap. Operations already present with the same op term are skipped. Waits until the confirmed
    /// checkpoint covers them all, and returns it.
    ///
    /// # Errors
    /// [`Error::HistoryMismatch`] for a conflicting op term, [`Error::IllegalState`] for a gap,
    /// [`Error::Rejected`] if the unrefreshed backlog is too large. Nothing is appended in these
    /// cases.
    #[tandem_common::boxed]
    pub async fn append_replicated(
        &self,
        operations: Vec<LoggedOperation>,
        deadline: Instant,
    ) -> Result<SeqNo> {
        let inner = &self.inner;
        let started = clock::now();
        let count = operations.len() as u64;
        // The wait is short, so that the leader does not mistake a throttled follower for a stalled
        // one.
        let limit = deadline.min(started + super::replica::SLOWED_WAIT_MAX);
        inner
            .merges
            .admit_write(
                || operations.iter().map(LoggedOperation::bytes).sum(),
                limit,
            )
            .await;

        if let Some((seq_no, op_term)) = inner.queue_replicated(operations)? {
            let reached = |progress: &Progress| progress.confirmed >= seq_no;
            inner
                .wait_for_operation(
                    deadline,
                    "the replicated operations",
                    (seq_no, op_term),
                    reached,
                )
                .await?;
        }
        inner
            .counters
            .indexing
            .add(count, clock::now().saturating_duration_since(started));
        Ok(self.confirmed_checkpoint())
    }

    /// Like [`Self::append_replicated`], but returns as soon as the operations are queued.
    /// [`Self::wait_confirmed`] waits for them.
    ///
    /// # Errors
    /// As [`Self::append_replicated`].
    pub fn queue_replicated(&self, operations: Vec<LoggedOperation>) -> Result<()> {
        let count = operations.len() as u64;
        self.inner.queue_replicated(operations)?;
        self.inner.counters.indexing.add(count, Duration::ZERO);
        Ok(())
    }
}

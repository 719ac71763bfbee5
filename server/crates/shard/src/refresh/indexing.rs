//! The indexing loop: applies operations up to the global checkpoint, and refreshes.
//!
//! It runs only while there is something to do. An idle shard has no loop.

use super::read_barrier::PROMOTED_WAIT;
use super::schedule::{Situation, Step, next_step};
use crate::engine::{CommitPayload, Engine, Helpers, Record};
use crate::operation::LoggedOperation;
use crate::retry_pause::RetryPause;
use crate::store::flush::FLUSH_WAIT;
use crate::{IndexShard, Inner};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, Result, SeqNo, log, planted};
use tokio::sync::OwnedMutexGuard;

/// Each thread applies operations in batches of about this size, so that a refresh or a flush does
/// not wait long for the engine lock.
pub(super) const APPLY_STEP_BYTES: usize = 1 << 20;

/// With this much waiting to be applied, one thread does not keep up, and further ones open
/// segments of their own. Those are smaller than one would have been, and cost more merging.
const LAG_BYTES: usize = 8 << 20;

/// A segment that is open anyway gets a thread for this many bytes.
const RUN_BYTES_MIN: usize = 128 << 10;

/// The longest a deferred refresh waits for those of other shards, since a search may have arrived
/// meanwhile.
const TURN_WAIT: Duration = Duration::from_millis(500);

impl Inner {
    /// Wakes the indexing loop, and starts it if it is not running.
    pub(crate) fn wake_index(self: &Arc<Self>) {
        self.work.index_wake.notify_one();
        if !self.stopped() && !self.work.index_running.swap(true, Ordering::AcqRel) {
            self.tasks.spawn("shard-index", run_index(self.clone()));
        }
    }

    /// Returns `target`, unless a planted bug makes the index run past the global checkpoint.
    fn applicable(&self, target: SeqNo) -> SeqNo {
        planted!(AppliedAboveGlobal, &self.path, return self.log.max_seq_no());
        target
    }

    /// Applies operations up to `target`, which must not exceed the global checkpoint. Stops after
    /// about `bytes_max` bytes.
    pub(crate) fn apply_up_to(
        &self,
        engine: &mut Engine,
        target: SeqNo,
        bytes_max: usize,
    ) -> Result<()> {
        self.setting_aside(engine, |engine| {
            self.apply_batches(engine, self.applicable(target), bytes_max)
        })
    }

    fn apply_batches(&self, engine: &mut Engine, target: SeqNo, bytes_max: usize) -> Result<()> {
        let mut bytes = 0;
        while engine.applied() < target && bytes < bytes_max {
            let (operations, helpers) = self.next_batch(engine, target)?;
            let Some(last) = operations.last().map(|operation| operation.seq_no) else {
                break;
            };
            // Take the parsed documents before loading the mapping, so that it is never older than
            // the one they were parsed with.
            let (mut prepared, were_held) = {
                let mut sequencer = self.sequencer.lock();
                (
                    sequencer.take_prepared(last),
                    sequencer.enter_held(&operations),
                )
            };
            self.refresh_schema(engine)?;
            if self.screens() {
                engine.screen(
                    &operations
                        .iter()
                        .filter_map(|operation| Record::of_operation(operation))
                        .collect::<Vec<_>>(),
                );
            }
            let parsed_of = |operation: &Arc<LoggedOperation>| {
                while prepared
                    .front()
                    .is_some_and(|first| first.seq_no < operation.seq_no)
                {
                    prepared.pop_front();
                }
                prepared
                    .pop_front_if(|first| first.seq_no == operation.seq_no)
                    .and_then(|mine| mine.document)
            };
            let parsed = operations.iter().map(parsed_of).collect();
            let version = engine.mapping_version();
            engine.apply(&operations, parsed, &helpers, |checkpoint| {
                CommitPayload::new(checkpoint, version, self.log.lineage())
            })?;
            drop(helpers);
            bytes += bytes_of(&operations);

            let is_refresh_needed = self.note_applied(last, engine.open_segment_bytes());
            // Held operations bypassed backpressure and may be released in any number, so refresh
            // between batches to free memory.
            if were_held && is_refresh_needed {
                self.refresh(engine)?;
            }
        }
        Ok(())
    }

    /// Reads the next operations up to `target`, and reserves the threads for them.
    fn next_batch(
        &self,
        engine: &Engine,
        target: SeqNo,
    ) -> Result<(Vec<Arc<LoggedOperation>>, Helpers)> {
        let mut operations = self
            .log
            .read(engine.applied().next(), target, APPLY_STEP_BYTES)?;
        let Some(last) = operations.last().map(|operation| operation.seq_no) else {
            return Ok((operations, engine.helpers(0)));
        };

        // The later operations are taken to be as large as these.
        let waiting_count = usize::try_from(target.0 - engine.applied().0).unwrap_or(usize::MAX);
        let waiting_bytes =
            (bytes_of(&operations) / operations.len()).saturating_mul(waiting_count);
        let for_open_segments = engine.open_segments().min(waiting_bytes / RUN_BYTES_MIN);
        let for_lag = if waiting_bytes >= LAG_BYTES {
            waiting_bytes / APPLY_STEP_BYTES
        } else {
            0
        };
        let helpers = engine.helpers(for_open_segments.max(for_lag).saturating_sub(1));

        if helpers.threads() > 1 {
            operations.extend(self.log.read(
                last.next(),
                target,
                (helpers.threads() - 1) * APPLY_STEP_BYTES,
            )?);
        }
        Ok((operations, helpers))
    }

    /// Updates the backlog, and returns whether it needs a refresh now.
    fn note_applied(&self, applied: SeqNo, segment_bytes: usize) -> bool {
        let mut sequencer = self.sequencer.lock();
        sequencer.backlog.note_applied(applied);
        sequencer.backlog.note_segment(segment_bytes);
        sequencer.backlog.needs_refresh_now()
    }

    fn refresh_schema(&self, engine: &mut Engine) -> Result<()> {
        let mapping = self.mapping.load_full();
        let version = engine.mapping_version();
        let lineage = || self.log.lineage();
        engine.ensure_schema(&mapping, |checkpoint| {
            CommitPayload::new(checkpoint, version, lineage())
        })
    }

    pub(crate) fn refresh(&self, engine: &mut Engine) -> Result<()> {
        self.setting_aside(engine, |engine| self.commit_and_reopen(engine))
    }

    fn commit_and_reopen(&self, engine: &mut Engine) -> Result<()> {
        self.refresh_schema(engine)?;
        if !engine.has_unrefreshed() {
            return Ok(());
        }
        let started = clock::now();
        let version = engine.mapping_version();
        let searcher = engine
            .refresh(|checkpoint| CommitPayload::new(checkpoint, version, self.log.lineage()))?;
        self.note_space(false, &self.work.index_full);
        let before = self.searcher.load().checkpoint;
        let checkpoint = searcher.checkpoint;
        self.searcher.store(Arc::new(searcher));
        let now = clock::now();
        let cost = now.saturating_duration_since(started);
        self.counters.refresh.add(1, cost);
        {
            let mut times = self.work.times.lock();
            times.refreshed = now;
            times.refresh_cost = cost;
        }
        {
            let mut sequencer = self.sequencer.lock();
            // Prune one refresh behind, so that lookups made in the previous searcher remain valid.
            sequencer.versions.prune(before, now);
            sequencer
                .versions
                .expire(now, self.settings.load().gc_deletes);
            sequencer.operation_ids.expire(self.global(), now);
            sequencer.backlog.release(checkpoint);
        }
        self.log.evict_refreshed(checkpoint);
        self.progress
            .send_modify(|progress| progress.refreshed = progress.refreshed.max(checkpoint));
        Ok(())
    }

    /// Runs `work` on the blocking pool while holding the engine lock, and one of the node's turns.
    pub(crate) async fn with_engine<T: Send + 'static>(
        self: &Arc<Self>,
        work: impl FnOnce(&Inner, &mut Engine) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let mut engine: OwnedMutexGuard<Engine> = self.engine.clone().lock_owned().await;
        let turn = self.buffer.writers().turn().await?;
        let owned = self.clone();
        blocking::run_in(Lane::Express, move || {
            engine.configure(&owned.settings.load(), owned.codec());
            let outcome =
                work(&owned, &mut engine).map_err(|error| owned.rewind_if_full(&mut engine, error));
            drop(turn);
            // Only the indexing loop refreshes and flushes after a merge.
            if !owned.work.index_running.load(Ordering::Acquire) && engine.is_merging() {
                owned.wake_index();
            }
            outcome
        })
        .await
    }

    /// Rolls the index back to its last commit if a full disk has caused `error`. Returns the error
    /// to report.
    fn rewind_if_full(self: &Arc<Self>, engine: &mut Engine, error: Error) -> Error {
        if !engine.ran_out_of_space() && !matches!(error, Error::DiskFull { .. }) {
            return error;
        }
        self.note_space(true, &self.work.index_full);
        if let Err(error) = engine.rewind() {
            return error;
        }
        // The indexing loop does the retry, whichever caller hit the error.
        self.wake_index();
        Error::DiskFull {
            reason: error.to_string(),
        }
    }

    /// Applies and refreshes everything up to `target`.
    pub(crate) async fn catch_up(self: &Arc<Self>, target: SeqNo) -> Result<()> {
        let is_current = self.progress.borrow().refreshed >= target
            && self.searcher.load().schema.mapping().version == self.mapping.load().version;
        if is_current
            && !self
                .engine
                .try_lock()
                .is_ok_and(|engine| engine.has_merged())
        {
            return Ok(());
        }
        self.refresh_up_to(target).await
    }

    pub(super) async fn refresh_up_to(self: &Arc<Self>, target: SeqNo) -> Result<()> {
        let outcome = self
            .with_engine(move |inner, engine| {
                planted!(
                    RefreshedBeforeApplied,
                    &inner.path,
                    return inner.refresh(engine)
                );
                inner.apply_up_to(engine, target, usize::MAX)?;
                inner.refresh(engine)
            })
            .await;
        // The loop may be sleeping until this refresh was due. Wake it so that it plans the flush.
        self.work.index_wake.notify_one();
        outcome.inspect_err(|error| self.judge(error))
    }

    /// Returns whether background work should continue. Backs off after a retryable error, and
    /// fails the shard after any other.
    pub(crate) async fn goes_on_after(&self, outcome: Result<()>, pause: &RetryPause) -> bool {
        match outcome {
            // A timeout or a full disk: the shard itself is healthy.
            Err(error) if error.is_retryable() => {
                log::warn!(shard = %self.shard, %error, "retrying background work of a shard");
                pause.wait().await;
                true
            }
            Err(error) => {
                self.fail(error);
                false
            }
            Ok(()) => {
                pause.reset();
                true
            }
        }
    }

    fn situation(&self) -> Situation {
        let settings = self.settings.load();
        // Copied, not borrowed: a borrow held while waiting for another lock can block against a
        // waiting sender.
        let progress = self.progress.borrow().clone();
        let (applied, unrefreshed) = match self.engine.try_lock() {
            Ok(engine) => (
                engine.applied(),
                engine.has_unrefreshed() || !engine.knows(&self.mapping.load()),
            ),
            // Another task holds the engine. Report it as unrefreshed, so that the loop checks
            // again.
            Err(_) => (progress.refreshed, true),
        };
        let durable = SeqNo(self.durable.load(Ordering::Acquire));
        let (needs_refresh_now, exceeds_refresh_threshold, small, few, holds) = {
            let mut sequencer = self.sequencer.lock();
            sequencer.backlog.note_applied(applied);
            // After a disk-full error, a commit tests whether space is available again.
            let full = applied >= progress.global && self.work.index_full.load(Ordering::Acquire);
            let backlog = &sequencer.backlog;
            let small = backlog.is_small();
            let few = backlog.has_few_unapplied();
            (
                backlog.needs_refresh_now() || full,
                backlog.exceeds_refresh_threshold(),
                small,
                few,
                sequencer.held_from.is_some(),
            )
        };
        // A flush cannot trim held operations from the translog.
        let held_bytes = if holds {
            self.log.bytes_after(applied)
        } else {
            0
        };
        let behind = applied < self.applicable(progress.global);
        // Operations from before this copy was promoted may already have been searchable on the old
        // primary.
        let owed = !behind && progress.refreshed < progress.promoted;
        let may_wait = progress.refreshed >= progress.promoted
            && !self.work.index_full.load(Ordering::Acquire);
        let times = *self.work.times.lock();
        Situation {
            stopped: self.stopped() || progress.failed.is_some(),
            behind,
            unrefreshed,
            needs_refresh_now: needs_refresh_now || owed,
            exceeds_refresh_threshold,
            small: small && may_wait,
            few_unapplied: few && may_wait && !holds,
            flush_due: applied > durable
                && !self.work.flushing.load(Ordering::Acquire)
                && self.log.bytes_above(durable).saturating_sub(held_bytes)
                    > settings.flush_threshold_bytes,
            merging: self.work.merging.load(Ordering::Acquire) > 0,
            interval: settings.refresh_interval,
            searched: self.is_searched(clock::now()),
            refreshing: u32::try_from(self.buffer.shards()).unwrap_or(u32::MAX),
            times,
        }
    }
}

fn bytes_of(operations: &[Arc<LoggedOperation>]) -> usize {
    operations.iter().map(|operation| operation.bytes()).sum()
}

async fn run_index(inner: Arc<Inner>) {
    let mut commits = inner.engine.lock().await.directory().commits();
    let pause = RetryPause::new();
    loop {
        // Subscribe before reading the state, so that no notification is missed.
        let others = inner.buffer.changed();
        tokio::pin!(others);
        others.as_mut().enable();
        commits.mark_unchanged();
        let step = next_step(inner.situation(), clock::now());
        let outcome = match step {
            Step::Stop => return,
            Step::Apply => {
                let target = inner.global();
                inner
                    .with_engine(move |inner, engine| {
                        inner.apply_up_to(engine, target, APPLY_STEP_BYTES)
                    })
                    .await
            }
            Step::Refresh => inner.with_engine(Inner::refresh).await,
            Step::ApplyAndRefresh => inner.refresh_up_to(inner.global()).await,
            Step::RefreshDeferred => {
                let _turn = clock::timeout(TURN_WAIT, inner.buffer.deferred_refresh_turn()).await;
                inner.refresh_up_to(inner.global()).await
            }
            Step::Flush => {
                inner.begin_flush();
                Ok(())
            }
            Step::WaitUntil(at) => {
                let woken = async {
                    tokio::select! {
                        () = inner.work.index_wake.notified() => {}
                        () = others => {}
                        Ok(()) = commits.changed() => {}
                    }
                };
                clock::timeout(at.saturating_duration_since(clock::now()), woken).await;
                Ok(())
            }
            Step::Retire => match inner.retire().await {
                Ok(Some(at)) => {
                    let woken = async {
                        tokio::select! {
                            () = inner.work.index_wake.notified() => {}
                            Ok(()) = commits.changed() => {}
                        }
                    };
                    clock::timeout(at.saturating_duration_since(clock::now()), woken).await;
                    Ok(())
                }
                Ok(None) => {
                    // A swap, so that the check below sees the changes of each caller of
                    // `wake_index` that found the loop running.
                    inner.work.index_running.swap(false, Ordering::AcqRel);
                    let situation = inner.situation();
                    let more = situation.behind || situation.unrefreshed;
                    if !more || inner.work.index_running.swap(true, Ordering::AcqRel) {
                        return;
                    }
                    Ok(())
                }
                Err(error) => Err(error),
            },
        };
        if !inner.goes_on_after(outcome, &pause).await {
            return;
        }
    }
}

impl IndexShard {
    /// Makes everything acknowledged so far searchable; on a replica, everything that it knows to
    /// be acknowledged.
    ///
    /// # Errors
    /// The error of a failed shard; [`Error::ShardNotReady`] if a new primary has not heard from
    /// its in-sync copies.
    #[tandem_common::boxed]
    pub async fn refresh(&self) -> Result<()> {
        let inner = &self.inner;
        inner.check()?;
        inner.wait_promoted(clock::now() + PROMOTED_WAIT).await?;
        self.commit_acknowledged(clock::now() + FLUSH_WAIT).await?;
        inner.catch_up(inner.global()).await
    }

    /// Waits until the operation at `seq_no` is searchable.
    ///
    /// # Errors
    /// [`tandem_common::Error::Timeout`] at the deadline; [`Error::ShardNotReady`] if a new primary
    /// has not heard from its in-sync copies by then.
    #[tandem_common::boxed]
    pub async fn wait_refreshed(&self, seq_no: SeqNo, deadline: Instant) -> Result<()> {
        self.inner.check()?;
        self.inner.wait_promoted(deadline).await?;
        self.inner.note_search();
        self.inner.wake_index();
        self.inner
            .wait_global(deadline, "a refresh", |progress| progress.global >= seq_no)
            .await?;
        self.inner
            .wait(deadline, "a refresh", |progress| {
                progress.refreshed >= seq_no
            })
            .await
    }
}

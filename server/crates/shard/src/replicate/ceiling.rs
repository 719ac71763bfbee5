//! The two limits on the global checkpoint: the ceiling of a delayed follower, and the short hold
//! on a primary while a consistent point is taken.
//!
//! Operations above a limit are still stored and replicated, and the *confirmed checkpoint* tracks
//! that progress. Operations that arrive while a ceiling is set are *held*: they exist only in the
//! translog. They are added to the version map, the retry window and the backlog when they are
//! applied.

use super::truncation::READ_STEP_BYTES;
use crate::{IndexShard, Inner, Role};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Error, PrimaryTerm, Result, SeqNo, blocking, log};
use tokio::sync::oneshot;

/// How long a hold lasts unless it is released earlier.
pub const HOLD_MAX: Duration = Duration::from_millis(50);

/// Keeps the global checkpoint of a primary from passing `checkpoint`, until it is dropped or
/// [`HOLD_MAX`] has elapsed.
#[derive(Debug)]
#[must_use = "dropping the hold releases it"]
pub struct CheckpointHold {
    /// Every write that was acknowledged before or during the hold is at or below this sequence
    /// number.
    pub checkpoint: SeqNo,
    /// The term under which the copy was the primary.
    pub primary_term: PrimaryTerm,
    _released_on_drop: oneshot::Sender<()>,
}

impl Inner {
    /// See [`IndexShard::set_ceiling`].
    pub(crate) fn set_ceiling(self: &Arc<Self>, ceiling: Option<SeqNo>) {
        {
            let mut sequencer = self.sequencer.lock();
            let ceiling = if matches!(sequencer.role, Role::Primary(_)) {
                None
            } else {
                ceiling
            };
            if sequencer.ceiling == ceiling {
                return;
            }
            sequencer.ceiling = ceiling;
            // Under the sequencer lock, so that concurrent calls leave the same ceiling in both
            // places.
            self.tracker.lock().set_ceiling(ceiling);
        }

        // Count raising the ceiling as a write. Otherwise an idle shard would flush each time
        // operations are released.
        self.work.times.lock().written = clock::now();
        self.with_tracker(|_| ());
    }

    /// Adds the held operations that a realtime get must see to the version map. `from` is the
    /// first held operation.
    pub(crate) async fn enter_released(self: &Arc<Self>, from: SeqNo) -> Result<()> {
        let global = self.global();
        if from <= global {
            self.catch_up(global).await?;
        }
        if self.sequencer.lock().ceiling.is_some() {
            return Ok(());
        }
        let _turn = self.flush_turn.lock().await;
        self.enter_all_held().await
    }

    /// Adds all held operations to the version map without applying them, unless there is a
    /// ceiling. The caller holds `flush_turn`, which prevents a concurrent truncation of the
    /// translog.
    pub(crate) async fn enter_all_held(self: &Arc<Self>) -> Result<()> {
        loop {
            let (from, last) = {
                let sequencer = self.sequencer.lock();
                let from = if sequencer.ceiling.is_none() {
                    sequencer.held_from
                } else {
                    None
                };
                (from, sequencer.last)
            };
            let Some(from) = from else { return Ok(()) };

            let owned = self.clone();
            let operations =
                blocking::run(move || owned.log.read(from, last, READ_STEP_BYTES)).await?;
            if operations.is_empty() {
                return Err(Error::internal(format!(
                    "{} cannot read the held operation [{from}]",
                    self.shard
                )));
            }
            self.sequencer.lock().enter_held(&operations);
        }
    }
}

impl IndexShard {
    /// Sets or removes the ceiling of the global checkpoint. A checkpoint that is already higher
    /// does not move back. A writable primary has no ceiling, and ignores the call.
    ///
    /// The ceiling is not persisted: pass it again when the store is opened. Before raising it, set
    /// the mapping that the released operations need.
    pub fn set_ceiling(&self, ceiling: Option<SeqNo>) {
        self.inner.set_ceiling(ceiling);
    }

    /// Returns the ceiling of the global checkpoint, if there is one.
    pub fn ceiling(&self) -> Option<SeqNo> {
        self.inner.sequencer.lock().ceiling
    }

    /// Returns the checkpoint up to which everything is durable on every in-sync copy. Without a
    /// ceiling or a hold, that is the global checkpoint. A replica knows only its primary's global
    /// checkpoint.
    pub fn confirmed_checkpoint(&self) -> SeqNo {
        self.inner.progress.borrow().confirmed
    }

    /// Waits until the confirmed checkpoint reaches `at_least`, `limit` elapses or the shard fails.
    /// Returns the confirmed checkpoint.
    ///
    /// # Cancel safety
    /// Dropping the call changes nothing.
    #[tandem_common::boxed]
    pub async fn wait_confirmed(&self, at_least: SeqNo, limit: Duration) -> SeqNo {
        let waited = self
            .inner
            .wait(clock::now() + limit, "its copies", |progress| {
                progress.confirmed >= at_least
            })
            .await;
        if let Err(error) = waited {
            log::trace!(%error, "the confirmed checkpoint was not reached");
        }
        self.confirmed_checkpoint()
    }

    /// Holds the global checkpoint of a primary. Writes continue, but none above the hold is
    /// visible or sent to a follower. Only under `async` durability is one acknowledged, unless
    /// [`Self::commit_early_writes`] came first.
    ///
    /// # Errors
    /// [`Error::ShardNotReady`] if the copy is not the active primary, or is a new one that does
    /// not know yet what was acknowledged.
    pub fn hold_checkpoint(&self) -> Result<CheckpointHold> {
        let inner = &self.inner;
        inner.check()?;
        let not_ready = |why: &str| Error::ShardNotReady {
            reason: format!("{} {why}", inner.shard),
        };
        let primary_term = self
            .primary_term()
            .ok_or_else(|| not_ready("is not the active primary"))?;

        let promoted = inner.progress.borrow().promoted;
        let checkpoint = {
            let mut tracker = inner.tracker.lock();
            if !tracker.is_active() || tracker.confirmed_checkpoint() < promoted {
                return Err(not_ready(
                    "has not heard of all its copies since it became the primary",
                ));
            }
            tracker.hold()
        };

        let (release, released) = oneshot::channel::<()>();
        let owned = inner.clone();
        let until = clock::now() + HOLD_MAX;
        inner.tasks.spawn("checkpoint-hold", async move {
            clock::timeout(until.saturating_duration_since(clock::now()), released).await;
            owned.with_tracker(|tracker| tracker.release(checkpoint));
        });
        Ok(CheckpointHold {
            checkpoint,
            primary_term,
            _released_on_drop: release,
        })
    }
}

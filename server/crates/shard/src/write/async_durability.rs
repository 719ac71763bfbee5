//! Decides whether a write under `async` durability is acknowledged before its sync.
//!
//! Such a write is above the global checkpoint, where followers, the archive and readers of changes
//! do not see it. So they suspend `async` durability while they read a shard: its writes are then
//! acknowledged as under `request`.

use crate::settings::ShardSettings;
use crate::{IndexShard, Inner, Role};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Result, SeqNo};

/// How long one reader suspends `async` durability. It is longer than any wait of a reader.
const SUSPENSION: Duration = Duration::from_secs(300);

/// A time in which no write is acknowledged early.
#[derive(Clone, Copy)]
pub(crate) struct Suspension {
    until: Instant,
    /// The last operation that may have been acknowledged early.
    last_early: SeqNo,
}

impl Suspension {
    fn lasts(&self) -> bool {
        clock::now() < self.until
    }
}

impl Inner {
    /// Returns whether a write that has just been sequenced is acknowledged before its sync. During
    /// a suspension, requests that sync.
    pub(crate) fn acknowledges_early(self: &Arc<Self>) -> bool {
        if !self.settings.load().asynchronous {
            return false;
        }
        let is_suspended = self
            .work
            .suspension
            .lock()
            .is_some_and(|suspension| suspension.lasts());
        if is_suspended {
            self.want_sync();
        }
        !is_suspended
    }

    /// Replaces the settings, which may change the durability under writes in flight.
    pub(crate) fn replace_settings(self: &Arc<Self>, settings: ShardSettings) {
        let is_async = settings.asynchronous;
        let mut last_async = self.work.last_async.lock();
        match (
            self.settings.swap(Arc::new(settings)).asynchronous,
            is_async,
        ) {
            (true, false) => *last_async = self.log.max_seq_no(),
            // The writes in flight still wait for their sync, and have not asked for it.
            (false, true) => self.want_sync(),
            _ => {}
        }
    }

    /// Begins or extends a suspension, whatever the durability is now. Returns the last operation
    /// that may have been acknowledged early.
    pub(crate) fn suspend_async_durability(self: &Arc<Self>) -> SeqNo {
        let (last_early, is_new) = {
            // A write asks under this lock after it is sequenced, so it is either covered by
            // `last_early` or waits for its sync.
            let mut suspension = self.work.suspension.lock();
            let lasting = suspension.filter(Suspension::lasts);
            let last_early =
                lasting.map_or_else(|| self.log.max_seq_no(), |lasting| lasting.last_early);
            *suspension = Some(Suspension {
                until: clock::now() + SUSPENSION,
                last_early,
            });
            (last_early, lasting.is_none())
        };

        if is_new && self.settings.load().asynchronous {
            self.want_sync();
        }
        last_early
    }
}

impl IndexShard {
    /// Returns the last operation that may have been acknowledged before its sync, on a primary
    /// that has or has just had `async` durability. Any other acknowledged operation is at or below
    /// the global checkpoint.
    pub fn acknowledged_unsynced(&self) -> Option<SeqNo> {
        let inner = &self.inner;
        let is_primary = || matches!(inner.sequencer.lock().role, Role::Primary(_));
        if !inner.settings.load().asynchronous {
            let last_async = *inner.work.last_async.lock();
            return (last_async > inner.global() && is_primary())
                .then(|| last_async.min(self.max_seq_no()));
        }

        if !is_primary() {
            return None;
        }

        let lasting = inner.work.suspension.lock().filter(Suspension::lasts);
        Some(lasting.map_or_else(
            || self.max_seq_no(),
            |lasting| self.with_inherited(lasting.last_early),
        ))
    }

    /// Extends `last_early` to what a former primary may have acknowledged: a suspension can have
    /// begun while this copy was its replica.
    fn with_inherited(&self, last_early: SeqNo) -> SeqNo {
        let promoted = self.inner.progress.borrow().promoted;
        last_early.max(promoted).min(self.max_seq_no())
    }

    /// Suspends `async` durability, and waits until the global checkpoint covers the writes that
    /// were acknowledged early.
    ///
    /// # Errors
    /// [`tandem_common::Error::Timeout`] at the deadline; the error of a failed shard.
    #[tandem_common::boxed]
    pub async fn commit_early_writes(&self, deadline: Instant) -> Result<()> {
        let last_early = self.with_inherited(self.inner.suspend_async_durability());
        self.inner
            .wait(deadline, "the global checkpoint", |progress| {
                progress.global >= last_early
            })
            .await
    }
}

//! Read barriers: a read that must see every acknowledged write waits for the global checkpoint.
//!
//! A new primary keeps its whole log, but does not know how much of it was acknowledged by the one before. Once its global
//! checkpoint has reached the end that the log had at the promotion, everything acknowledged is below it. Until then a read
//! that promises to show what was acknowledged has to wait.

use crate::shard::stats::Progress;
use crate::shard::{IndexShard, Inner};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tandem_common::env::clock::Instant;
use tandem_common::{Error, Result, SeqNo};

/// How long a refresh without a deadline waits for the copies of a new primary: longer than it takes to fail one.
pub(in crate::shard) const PROMOTED_WAIT: Duration = Duration::from_secs(30);

impl Inner {
    /// Waits until everything that was acknowledged before this copy became the primary is committed. At once on any other
    /// copy.
    ///
    /// # Errors
    /// [`Error::ShardNotReady`] at the deadline.
    pub(in crate::shard) async fn wait_promoted(&self, deadline: Instant) -> Result<()> {
        let settled = |progress: &Progress| progress.global >= progress.promoted;
        if settled(&self.progress.borrow()) {
            return Ok(());
        }
        match self.wait(deadline, "its copies", settled).await {
            Err(Error::Timeout { .. }) => {
                Err(Error::ShardNotReady { reason: format!("{} has not heard of all its copies since it became the primary", self.shard) })
            }
            other => other,
        }
    }

    /// Waits for the global checkpoint, and for the sync that it may take.
    ///
    /// # Errors
    /// [`Error::Timeout`] at the deadline; the error of a failed shard.
    async fn wait_global(self: &Arc<Self>, deadline: Instant, reached: impl Fn(&Progress) -> bool) -> Result<()> {
        if reached(&self.progress.borrow()) {
            return Ok(());
        }
        if self.settings.load().asynchronous {
            self.want_sync();
        }
        self.wait(deadline, "the global checkpoint", reached).await
    }

    /// Requests a translog sync; under `async` durability no writer does.
    pub(in crate::shard) fn want_sync(self: &Arc<Self>) {
        self.work.sync_wanted.store(true, Ordering::Release);
        self.wake_log();
    }
}

impl IndexShard {
    /// Makes everything searchable that was acknowledged before. A replica has that in its log, but it may not have heard yet that
    /// it was acknowledged.
    ///
    /// # Errors
    /// [`Error::Timeout`] when a replica does not hear of it until the deadline; those of [`Self::refresh`].
    #[tandem_common::boxed]
    pub async fn refresh_acknowledged(&self, deadline: Instant) -> Result<()> {
        let inner = &self.inner;
        if inner.is_replica() {
            let (cuts, end) = (inner.log.cuts(), inner.log.max_seq_no());
            // What is cut off meanwhile never was acknowledged.
            inner.wait_global(deadline, |progress| progress.cuts > cuts || progress.global >= end).await?;
        }
        self.refresh().await
    }

    /// Makes everything up to `at_least` searchable, once it is committed as far as this copy knows.
    ///
    /// # Errors
    /// [`Error::Timeout`] when it is not committed at the deadline; the error of a failed shard.
    #[tandem_common::boxed]
    pub async fn refresh_at(&self, at_least: SeqNo, deadline: Instant) -> Result<()> {
        let inner = &self.inner;
        inner.check()?;
        inner.wait_global(deadline, |progress| progress.global >= at_least).await?;
        inner.catch_up(inner.global()).await
    }
}

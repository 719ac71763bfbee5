//! Read barriers: a read that must see every acknowledged write waits for the global checkpoint.
//!
//! A new primary keeps its whole translog, but does not know how much of it the old primary
//! acknowledged. Once the global checkpoint reaches the max sequence number at promotion, it covers
//! every acknowledged write. Until then, such reads must wait.

use crate::stats::Progress;
use crate::{IndexShard, Inner};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::Instant;
use tandem_common::{Error, Result, SeqNo};

/// How long a refresh without a deadline waits for the replicas of a new primary. Longer than it
/// takes to fail a replica.
pub(crate) const PROMOTED_WAIT: Duration = Duration::from_secs(30);

impl Inner {
    /// Waits until the global checkpoint covers every write acknowledged before this copy was
    /// promoted. Returns immediately on a copy that was not promoted.
    ///
    /// # Errors
    /// [`Error::ShardNotReady`] at the deadline.
    pub(crate) async fn wait_promoted(&self, deadline: Instant) -> Result<()> {
        let settled = |progress: &Progress| progress.global >= progress.promoted;
        if settled(&self.progress.borrow()) {
            return Ok(());
        }
        match self.wait(deadline, "its copies", settled).await {
            Err(Error::Timeout { .. }) => Err(Error::ShardNotReady {
                reason: format!(
                    "{} has not heard of all its copies since it became the primary",
                    self.shard
                ),
            }),
            other => other,
        }
    }

    /// Waits until the global checkpoint satisfies `reached`, requesting a translog sync if needed.
    ///
    /// # Errors
    /// [`Error::Timeout`] at the deadline; the error of a failed shard.
    pub(crate) async fn wait_global(
        self: &Arc<Self>,
        deadline: Instant,
        what: &str,
        reached: impl Fn(&Progress) -> bool,
    ) -> Result<()> {
        if reached(&self.progress.borrow()) {
            return Ok(());
        }
        if self.settings.load().asynchronous {
            self.want_sync();
        }
        self.wait(deadline, what, reached).await
    }
}

impl IndexShard {
    /// Under `async` durability, or while its early writes are unsynced, syncs the translog. A
    /// primary then waits until its global checkpoint covers what it has acknowledged.
    pub(crate) async fn commit_acknowledged(&self, deadline: Instant) -> Result<()> {
        if !self.inner.settings.load().asynchronous && self.acknowledged_unsynced().is_none() {
            return Ok(());
        }
        self.inner.sync_log(deadline).await?;
        let Some(at_most) = self.acknowledged_unsynced() else {
            return Ok(());
        };
        // A copy that is being brought in sync keeps the confirmed checkpoint below these.
        let early = at_most.min(*self.inner.work.last_acknowledged_early.lock());
        // The hold of a moment may keep the global checkpoint below what is durable now. It hides
        // early writes if the wait for their sync timed out before it, or if the durability became
        // `async` during it.
        let last = self.confirmed_checkpoint().max(early);
        let end = self.ceiling().map_or(last, |ceiling| ceiling.min(last));
        self.inner
            .wait(deadline, "the global checkpoint", |progress| {
                progress.global >= end
            })
            .await
    }

    /// Makes all previously acknowledged writes searchable. A replica has them in its translog, but
    /// may first have to wait for the global checkpoint.
    ///
    /// # Errors
    /// [`Error::Timeout`] if a replica's global checkpoint does not catch up by the deadline; the
    /// errors of [`Self::refresh`].
    #[tandem_common::boxed]
    pub async fn refresh_acknowledged(&self, deadline: Instant) -> Result<()> {
        let inner = &self.inner;
        if inner.is_replica() {
            let cuts = inner.log.cuts();
            let end = inner.log.max_seq_no();
            let end = self.ceiling().map_or(end, |ceiling| ceiling.min(end));
            // Operations that are truncated meanwhile were never acknowledged.
            inner
                .wait_global(deadline, "the global checkpoint", |progress| {
                    progress.cuts > cuts || progress.global >= end
                })
                .await?;
        }
        self.refresh().await
    }

    /// Waits until this copy's global checkpoint reaches `at_least`, then refreshes.
    ///
    /// # Errors
    /// [`Error::Timeout`] at the deadline; the error of a failed shard.
    #[tandem_common::boxed]
    pub async fn refresh_at(&self, at_least: SeqNo, deadline: Instant) -> Result<()> {
        let inner = &self.inner;
        inner.check()?;
        inner
            .wait_global(deadline, "the global checkpoint", |progress| {
                progress.global >= at_least
            })
            .await?;
        inner.catch_up(inner.global()).await
    }
}

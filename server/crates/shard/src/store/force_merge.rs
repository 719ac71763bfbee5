//! Force merge.

use crate::engine::MergeFailure;
use crate::{IndexShard, Inner};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tandem_common::{Error, Result};
use tokio::sync::oneshot;

impl IndexShard {
    /// Runs [`Self::force_merge`], and flushes, which frees the space of the old segments. Without
    /// room, it tries once more when the other force merges of the node have got that far, so a
    /// disk needs room for only one shard.
    ///
    /// # Errors
    /// As [`Self::force_merge`] and [`Self::flush`].
    #[tandem_common::boxed]
    pub async fn force_merge_and_flush(&self, max_segments: usize) -> Result<()> {
        let attempt = || async {
            let merged = self.force_merge(max_segments).await;
            // Some of its merges may have had room.
            if matches!(merged, Ok(()) | Err(Error::DiskFull { .. })) {
                merged.and(self.flush().await)
            } else {
                merged
            }
        };

        let beside_others = self.inner.buffer.force_merges().read().await;
        let outcome = attempt().await;
        drop(beside_others);
        if !matches!(outcome, Err(Error::DiskFull { .. })) {
            return outcome;
        }
        let _alone = self.inner.buffer.force_merges().write().await;
        attempt().await
    }

    /// Merges the present segments down to `max_segments`, or as far as their columns allow, and
    /// refreshes. See also [`crate::ONLY_DELETES`].
    ///
    /// # Errors
    /// The error of a failed shard. [`Error::DiskFull`] if the disk cannot hold the result. The
    /// merge fails, which fails the shard only if the disk is the cause.
    ///
    /// # Cancel safety
    /// The merge continues if the future is dropped.
    #[tandem_common::boxed]
    pub async fn force_merge(&self, max_segments: usize) -> Result<()> {
        self.inner.check()?;
        let inner = self.inner.clone();
        let (tell, told) = oneshot::channel();
        self.inner.tasks.spawn("force-merge", async move {
            inner.work.merging.fetch_add(1, Ordering::AcqRel);
            let outcome = inner
                .force_merge(max_segments)
                .await
                .inspect_err(|error| inner.judge(error))
                .flatten();
            inner.work.merging.fetch_sub(1, Ordering::AcqRel);
            inner.wake_index();
            // The caller may have been cancelled.
            let _ = tell.send(outcome);
        });
        told.await.map_err(|_| self.inner.closed())?
    }
}

impl Inner {
    /// Indexing continues while the merge runs. The inner error is that of a merge which has left
    /// the shard as it was.
    async fn force_merge(self: &Arc<Self>, max_segments: usize) -> Result<Result<()>> {
        let _turn = self.work.merge_turn.lock().await;
        // The shard may have been closed during the waits.
        self.check()?;
        self.catch_up(self.global()).await?;

        // As in Lucene, the segments that are written meanwhile stay. Otherwise steady writes would
        // keep this going.
        let mut failure = None;
        for outcome in self
            .with_engine(move |_, engine| Ok(engine.begin_force_merge(max_segments)))
            .await?
        {
            // A merge that waits for a thread would learn of the end of its shard only when it gets
            // one.
            let outcome = tokio::select! {
                biased;
                outcome = outcome => outcome.unwrap_or(Err(MergeFailure::Abandoned)),
                () = self.until_stopped() => Err(MergeFailure::Abandoned),
            };
            failure = failure.or(outcome.err());
        }
        self.check()?;
        self.with_engine(Inner::refresh).await?;

        let failed = |error| Error::internal(format!("the force merge failed: {error}"));
        match failure {
            None => Ok(Ok(())),
            Some(MergeFailure::Abandoned) => Ok(Err(Error::internal(
                "the force merge was interrupted by an error in indexing; repeat it",
            ))),
            Some(MergeFailure::NoRoom(error)) => Ok(Err(error)),
            Some(MergeFailure::Content(error)) => Ok(Err(failed(error))),
            Some(MergeFailure::Disk(error)) => Err(failed(error)),
        }
    }

    async fn until_stopped(&self) {
        loop {
            // It is registered before the check, so that no notification is missed.
            let news = self.work.news.notified();
            if self.stopped() {
                return;
            }
            news.await;
        }
    }
}

//! Force merge.

use crate::engine::{FAILURES_MAX, ForceMerge, is_disk_error};
use crate::{IndexShard, Inner};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::{Error, Result, poll_until};
use tantivy::TantivyError;
use tokio::sync::oneshot;

/// The attempt limit of a force merge. It retries when other merges have replaced its segments, or it was abandoned.
const FORCE_MERGE_ATTEMPTS: usize = 20;

const OTHER_MERGES_POLL: Duration = Duration::from_millis(20);
const OTHER_MERGES_WAIT_MAX: Duration = Duration::from_secs(600);

impl IndexShard {
    /// Merges the present segments down to `max_segments`, or as far as their columns allow, and refreshes.
    ///
    /// # Errors
    /// The error of a failed shard. The merge fails, which fails the shard only if the disk is the cause.
    ///
    /// # Cancel safety
    /// A merge that has got its writer continues if the future is dropped.
    #[tandem_common::boxed]
    pub async fn force_merge(&self, max_segments: usize) -> Result<()> {
        self.inner.check()?;
        let keeping = self.inner.buffer.writers().keeping().await?;
        let (inner, (tell, told)) = (self.inner.clone(), oneshot::channel());
        self.inner.tasks.spawn("force-merge", async move {
            inner.work.merging.fetch_add(1, Ordering::AcqRel);
            inner.engine.lock().await.reserve_writer(keeping);
            let outcome = inner.force_merge(max_segments).await.inspect_err(|error| inner.judge(error)).flatten();
            let mut engine = inner.engine.lock().await;
            if inner.work.merging.fetch_sub(1, Ordering::AcqRel) == 1 {
                engine.end_reservation();
            }
            drop(engine);
            inner.wake_index();
            // The caller may have been cancelled.
            let _ = tell.send(outcome);
        });
        told.await.map_err(|_| self.inner.closed())?
    }
}

impl Inner {
    /// Indexing continues while the merge runs. The inner error is that of a merge which has left the shard as it was.
    async fn force_merge(self: &Arc<Self>, max_segments: usize) -> Result<Result<()>> {
        let _turn = self.work.merge_turn.lock().await;
        // The shard may have been closed during the waits.
        self.check()?;
        self.catch_up(self.global()).await?;
        let (mut failure, mut failures, mut abandoned, mut first_step) = (None, 0, 0, None);
        for _ in 0..FORCE_MERGE_ATTEMPTS {
            self.await_other_merges().await?;
            let merge = self.with_engine(move |_, engine| engine.begin_force_merge(max_segments, first_step)).await?;
            let Some(ForceMerge { outcome, directory, is_last, first }) = merge else {
                return self.with_engine(Inner::refresh).await.map(Ok);
            };
            first_step = Some(first);
            failure = blocking::run_in(Lane::Express, move || Ok(outcome.wait().err())).await?;
            self.check()?;
            let has_failed = failure.is_some();
            self.with_engine(move |_, engine| {
                engine.note_merged();
                let full = || Error::DiskFull { reason: "a merge found no space on the disk".into() };
                if has_failed && engine.ran_out_of_space() { Err(full()) } else { Ok(()) }
            })
            .await?;
            // A new field has replaced the writer. The files of its merge were refused, which says nothing about the disk.
            if !directory.can_write() {
                failure = None;
                abandoned += 1;
            } else if is_last && !has_failed {
                // As in Lucene, the segments that were written meanwhile stay. Otherwise steady writes would keep this going.
                return self.with_engine(Inner::refresh).await.map(Ok);
            }
            // tantivy refuses the argument if other merges have replaced the segments.
            failures += u32::from(!matches!(failure, None | Some(TantivyError::InvalidArgument(_))));
            if failures == FAILURES_MAX {
                break;
            }
        }
        let error = Error::internal(match &failure {
            Some(error) => format!("the force merge failed: {error}"),
            None if abandoned > 0 => format!("new fields interrupted the force merge {abandoned} times; repeat it when no more are added"),
            None => "the force merge did not come to an end".to_owned(),
        });
        if failure.as_ref().is_some_and(is_disk_error) { Err(error) } else { Ok(Err(error)) }
    }

    /// Waits for the merges that were started so far. They may have the same segments, and tantivy would find that out only after merging
    /// them once more. That waste is also the only harm if the wait reaches its bound. Later merges never end under steady writes.
    async fn await_other_merges(&self) -> Result<()> {
        let started = self.merges.total().count;
        let is_busy = || async { self.merges.runs_one_of(started) && self.check().is_ok() };
        poll_until(OTHER_MERGES_POLL, OTHER_MERGES_WAIT_MAX, is_busy, |is_busy| !is_busy).await;
        self.check()
    }
}

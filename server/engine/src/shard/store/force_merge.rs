//! Force merge.

use crate::shard::{IndexShard, Inner};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tandem_common::env::clock;
use tandem_common::{Error, Result, blocking};

/// The attempt limit of a force merge. It retries when other merges hold its segments or new segments appear.
const FORCE_MERGE_ATTEMPTS: usize = 20;

impl IndexShard {
    /// Merges the index down to `max_segments` segments and refreshes.
    ///
    /// # Errors
    /// The error of a failed shard.
    #[tandem_common::boxed]
    pub async fn force_merge(&self, max_segments: usize) -> Result<()> {
        let inner = &self.inner;
        inner.check()?;
        inner.work.merging.fetch_add(1, Ordering::AcqRel);
        let outcome = inner.force_merge(max_segments).await;
        inner.work.merging.fetch_sub(1, Ordering::AcqRel);
        inner.wake_index();
        outcome.inspect_err(|error| inner.judge(error))
    }
}

impl Inner {
    /// Indexing continues while the merge runs.
    async fn force_merge(self: &Arc<Self>, max_segments: usize) -> Result<()> {
        let started = clock::now();
        self.catch_up(self.global()).await?;
        for _ in 0..FORCE_MERGE_ATTEMPTS {
            let Some(merge) = self.with_engine(move |_, engine| engine.begin_force_merge(max_segments)).await? else {
                self.counters.force_merge.add(1, clock::now().saturating_duration_since(started));
                return self.with_engine(Inner::refresh).await;
            };
            let merged = blocking::run(move || Ok(merge.wait().is_ok())).await?;
            self.with_engine(move |_, engine| {
                if merged {
                    return engine.note_merged();
                }
                engine.settle_merges()?;
                let full = || Error::DiskFull { reason: "a merge found no space on the disk".into() };
                if engine.ran_out_of_space() { Err(full()) } else { Ok(()) }
            })
            .await?;
        }
        Err(Error::internal("the forced merge did not come to an end"))
    }
}

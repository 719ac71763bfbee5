//! Flush: makes the index durable, then trims the translog.

use crate::engine::{CommitPayload, Engine};
use crate::{IndexShard, Inner};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::env::clock;
use tandem_common::{Result, SeqNo, planted};

/// How many times a flush syncs the index files before it pauses indexing. The first pass is slow,
/// and a large merge may finish during it.
const SYNCS_AHEAD: usize = 2;

/// How long a flush waits for the translog sync.
pub(crate) const FLUSH_WAIT: Duration = Duration::from_secs(60);

impl IndexShard {
    /// Makes the index durable and trims the translog.
    ///
    /// # Errors
    /// The error of a failed shard. A failed sync fails the shard.
    #[tandem_common::boxed]
    pub async fn flush(&self) -> Result<()> {
        self.inner.check()?;
        if !self.inner.stopped() {
            self.commit_acknowledged(clock::now() + FLUSH_WAIT).await?;
        }
        self.inner.flush_all().await
    }
}

impl Inner {
    /// Makes the index durable up to the global checkpoint, then trims the translog.
    pub(crate) async fn flush_all(self: &Arc<Self>) -> Result<()> {
        let _turn = self.flush_turn.lock().await;
        if let Some(error) = &self.progress.borrow().failed {
            return Err(error.clone());
        }
        if self.stopped() {
            // `close` has already flushed, and the folder may be deleted.
            return Ok(());
        }
        self.sync_log(clock::now() + FLUSH_WAIT).await?;
        let target = self.global();
        let flushed = async {
            for _ in 0..SYNCS_AHEAD {
                let directory = self.with_engine(|_, engine| Ok(engine.directory())).await?;
                blocking::run_in(Lane::Stores, move || directory.sync_ahead()).await?;
            }
            self.with_engine(move |inner, engine| inner.flush_with(engine, target))
                .await
        };
        flushed.await.inspect_err(|error| self.judge(error))
    }

    /// Starts a flush in a separate task, so that the indexing loop can keep refreshing.
    pub(crate) fn begin_flush(self: &Arc<Self>) {
        self.counters
            .periodic_flushes
            .fetch_add(1, Ordering::Relaxed);
        self.work.flushing.store(true, Ordering::Release);
        let owned = self.clone();
        self.tasks.spawn("shard-flush", async move {
            let outcome = owned.flush_all().await;
            owned.goes_on_after(outcome, &owned.work.flush_pause).await;
            owned.work.flushing.store(false, Ordering::Release);
            owned.wake_index();
        });
    }

    fn flush_with(&self, engine: &mut Engine, target: SeqNo) -> Result<()> {
        let started = clock::now();
        self.apply_up_to(engine, target, usize::MAX)?;
        self.refresh(engine)?;
        let payload = self.payload(engine, engine.applied());
        if engine.flush(payload)? {
            self.durable.store(engine.applied().0, Ordering::Release);
            self.log.roll()?;
        }
        self.counters
            .flush
            .add(1, clock::now().saturating_duration_since(started));
        self.trim_log(engine.applied())
    }

    fn payload(&self, engine: &Engine, mut checkpoint: SeqNo) -> CommitPayload {
        planted!(CommitAhead, &self.path, checkpoint = checkpoint.next());
        CommitPayload::new(checkpoint, engine.mapping_version(), self.log.lineage())
    }
}

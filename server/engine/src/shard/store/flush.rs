//! Flush: makes the index durable, then trims the translog.

use crate::shard::engine::{CommitPayload, Engine};
use crate::shard::planted::{self, Bug};
use crate::shard::{IndexShard, Inner};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Result, SeqNo, blocking};

/// A flush syncs the files of the index this often before the index stands still for the rest: the first time takes long, and
/// a large merge may end meanwhile.
const SYNCS_AHEAD: usize = 2;

/// How long a flush waits for the log.
pub(in crate::shard) const FLUSH_WAIT: Duration = Duration::from_secs(60);

impl IndexShard {
    /// Makes the index durable and drops the log that nobody needs.
    ///
    /// # Errors
    /// The error of a failed shard. A failed sync fails the shard.
    #[tandem_common::boxed]
    pub async fn flush(&self) -> Result<()> {
        self.inner.check()?;
        self.inner.flush_all().await
    }
}

impl Inner {
    /// Makes everything up to the global checkpoint durable in the index, then drops the log that nobody needs.
    pub(in crate::shard) async fn flush_all(self: &Arc<Self>) -> Result<()> {
        let _turn = self.flush_turn.lock().await;
        if let Some(error) = &self.progress.borrow().failed {
            return Err(error.clone());
        }
        if self.stopped() {
            // Closing has flushed, and the folder may be gone.
            return Ok(());
        }
        self.sync_log(clock::now() + FLUSH_WAIT).await?;
        let target = self.global();
        let flushed = async {
            for _ in 0..SYNCS_AHEAD {
                let directory = self.with_engine(|_, engine| Ok(engine.directory())).await?;
                blocking::run(move || directory.sync_ahead()).await?;
            }
            self.with_engine(move |inner, engine| inner.flush_with(engine, target)).await
        };
        flushed.await.inspect_err(|error| self.judge(error))
    }

    /// Flushes beside the loop behind the index, which goes on refreshing meanwhile.
    pub(in crate::shard) fn begin_flush(self: &Arc<Self>) {
        self.counters.periodic_flushes.fetch_add(1, Ordering::Relaxed);
        self.work.flushing.store(true, Ordering::Release);
        let owned = self.clone();
        self.tasks.spawn("shard-flush", async move {
            let outcome = owned.flush_all().await;
            owned.goes_on_after(outcome).await;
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
        self.counters.flush.add(1, clock::now().saturating_duration_since(started));
        self.trim_log(engine.applied())
    }

    fn payload(&self, engine: &Engine, checkpoint: SeqNo) -> CommitPayload {
        let checkpoint = if planted::is(Bug::CommitAhead, &self.path) { checkpoint.next() } else { checkpoint };
        CommitPayload::new(checkpoint, engine.mapping_version(), self.log.lineage())
    }
}

//! Releases the resources of a shard without writes: its memory and, once no longer needed, its
//! translog.

use crate::Inner;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Result, SeqNo};

/// How often an idle shard checks whether a merge can start, or a retention lease still needs its
/// translog.
const RECHECK_INTERVAL: Duration = Duration::from_secs(10);

impl Inner {
    /// Ensures that the translog of a newly opened copy is trimmed, even if the copy never receives
    /// a write.
    pub(crate) fn schedule_trim(self: &Arc<Self>) {
        if self.log.oldest_closed_at().is_some() {
            self.wake_index();
        }
    }

    /// Releases everything that an idle shard does not need. Returns the time to try again, or
    /// `None` if nothing is left to release.
    pub(crate) async fn retire(self: &Arc<Self>) -> Result<Option<Instant>> {
        if self.engine.lock().await.needs_flush() {
            self.flush_all().await?;
        }
        let _turn = self.flush_turn.lock().await;
        if self.stopped() {
            return Ok(None);
        }
        self.with_engine(|inner, engine| {
            let now = clock::now();
            let gc_deletes = inner.settings.load().gc_deletes;
            let recheck = now + RECHECK_INTERVAL;
            if inner.is_searched(now) {
                engine.start_quiet_merge()?;
            }
            // A merge that has ended just now still needs its flush.
            let merges = (engine.resume_merges()? || engine.has_merged()).then_some(recheck);
            inner.trim_log(SeqNo(inner.durable.load(Ordering::Acquire)))?;
            inner.log.shrink_tail(0);
            let log = inner
                .log
                .oldest_closed_at()
                .map(|closed| recheck.max(closed + gc_deletes));
            let mut sequencer = inner.sequencer.lock();
            sequencer
                .versions
                .prune(inner.searcher.load().checkpoint, now);
            sequencer.versions.expire(now, gc_deletes);
            sequencer.shrink();
            let memory = sequencer
                .versions
                .expires_at(gc_deletes)
                .max(sequencer.operation_ids.expires_at());
            Ok([merges, log, memory].into_iter().flatten().min())
        })
        .await
    }
}

//! Reading a document by its id.

use super::operation::LoggedKind;
use super::stats::Progress;
use super::{IndexShard, Inner};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Result, blocking, planted};
use tandem_index::stored_document::GetResult;

impl IndexShard {
    /// Gets a document. A `realtime` get reflects the last acknowledged operation: it waits for an in-flight operation on the id rather
    /// than exposing or ignoring it. Otherwise the document is read from the current searcher.
    ///
    /// # Errors
    /// [`tandem_common::Error::Timeout`] if an in-flight operation does not complete by the deadline;
    /// [`tandem_common::Error::ShardNotReady`] if a new primary has not heard from its in-sync copies by then.
    #[tandem_common::boxed]
    pub async fn get(&self, id: &str, realtime: bool, deadline: Instant) -> Result<Option<GetResult>> {
        let started = clock::now();
        let _running = self.running_get();
        let inner = &self.inner;
        inner.check()?;
        if realtime {
            inner.wait_promoted(deadline).await?;
        } else {
            self.begin_search().await;
        }
        let found = if realtime { inner.get_realtime(id, deadline).await } else { inner.get_refreshed(id).await };
        let found = self.unless_damaged(found)?;
        if found.is_none() {
            inner.counters.get_missing.fetch_add(1, Ordering::Relaxed);
            inner.counters.get_missing_time.add(1, clock::now().saturating_duration_since(started));
        }
        inner.counters.get.add(1, clock::now().saturating_duration_since(started));
        Ok(found)
    }
}

impl Inner {
    async fn get_realtime(self: &Arc<Self>, id: &str, deadline: Instant) -> Result<Option<GetResult>> {
        let mut has_entered = false;
        loop {
            let cuts = self.log.cuts();
            let (known, held_from, ceiling) = {
                let sequencer = self.sequencer.lock();
                (sequencer.versions.get(id), sequencer.held_from, sequencer.ceiling)
            };
            if let Some(from) = held_from.filter(|_| !has_entered) {
                self.enter_released(from).await?;
                has_entered = true;
                continue;
            }
            let Some(version) = known else { return self.get_refreshed(id).await };
            if ceiling.is_some_and(|ceiling| version.seq_no > ceiling.max(self.global())) {
                // The operation was in flight when the ceiling was set. Waiting for it would take the whole delay.
                self.catch_up(self.global()).await?;
                return self.get_refreshed(id).await;
            }
            let mut is_in_flight = version.seq_no > self.global();
            planted!(InFlightShown, is_in_flight = false);
            if is_in_flight {
                if self.settings.load().asynchronous {
                    // Only durable operations are visible, and under `async` durability no writer requests the sync.
                    self.work.sync_wanted.store(true, Ordering::Release);
                    self.wake_log();
                }
                let ended = |progress: &Progress| progress.global >= version.seq_no || progress.cuts > cuts;
                self.wait(deadline, "an operation in flight", ended).await?;
                // Look up the id again: a newer operation may have arrived, or this one may have been rolled back.
                continue;
            }
            if version.deleted {
                return Ok(None);
            }
            if version.seq_no <= self.searcher.load().checkpoint {
                return self.get_refreshed(id).await;
            }
            let owned = self.clone();
            let operations = blocking::run(move || owned.log.read(version.seq_no, version.seq_no, 1)).await?;
            let operation = operations.into_iter().next();
            if let Some((operation, LoggedKind::Index { source })) = operation.as_ref().map(|operation| (operation, &operation.kind)) {
                return Ok(Some(GetResult {
                    version: operation.version,
                    seq_no: operation.seq_no,
                    op_term: operation.op_term,
                    routing: operation.routing.clone(),
                    source: source.clone(),
                }));
            }
            return self.get_refreshed(id).await;
        }
    }

    async fn get_refreshed(self: &Arc<Self>, id: &str) -> Result<Option<GetResult>> {
        let searcher = self.searcher.load_full();
        let id = id.to_owned();
        blocking::run(move || searcher.get(&id)).await
    }
}

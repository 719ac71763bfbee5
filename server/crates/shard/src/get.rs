//! Reading a document by its id.

use super::operation::LoggedKind;
use super::stats::Progress;
use super::{Freshness, IndexShard, Inner};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Result, blocking, budget, planted};
use tandem_index::stored_document::GetResult;

impl IndexShard {
    /// Gets a document. A `realtime` get reflects the last acknowledged operation: it waits for an
    /// in-flight operation on the id rather than exposing or ignoring it. Otherwise the document is
    /// read from the current searcher.
    ///
    /// # Errors
    /// [`tandem_common::Error::Timeout`] if an in-flight operation does not complete by the
    /// deadline; [`tandem_common::Error::ShardNotReady`] if a new primary has not heard from its
    /// in-sync copies by then.
    #[tandem_common::boxed]
    pub async fn get(
        &self,
        id: &str,
        realtime: bool,
        deadline: Instant,
    ) -> Result<Option<GetResult>> {
        let started = clock::now();
        let _running = self.running_get();
        let inner = &self.inner;
        inner.check()?;
        let latest = if realtime {
            inner.wait_promoted(deadline).await?;
            inner.locate(id, deadline).await
        } else {
            self.begin_search(
                Freshness::Committed,
                deadline.saturating_duration_since(started),
            )
            .await?;
            Ok(Latest::Refreshed)
        };
        let found = match latest {
            Ok(Latest::Refreshed) => inner.get_refreshed(id).await,
            Ok(Latest::Logged(found)) => Ok(found),
            Err(error) => Err(error),
        };
        self.counted(found, clock::now().saturating_duration_since(started))
    }

    /// Like a realtime [`Self::get`] of each id, with one job of the blocking pool for all
    /// refreshed documents. A document is not read if the request has no memory left.
    #[tandem_common::boxed]
    pub async fn get_many(
        &self,
        ids: Vec<String>,
        deadline: Instant,
    ) -> Vec<Result<Option<GetResult>>> {
        let started = clock::now();
        let count = ids.len();
        let _running = self.running_get();
        let found = self
            .inner
            .get_many(ids, deadline)
            .await
            .unwrap_or_else(|error| vec![Err(error); count]);
        let time_of_each = clock::now().saturating_duration_since(started) / count.max(1) as u32;
        found
            .into_iter()
            .map(|found| self.counted(found, time_of_each))
            .collect()
    }

    fn counted(
        &self,
        found: Result<Option<GetResult>>,
        time: Duration,
    ) -> Result<Option<GetResult>> {
        let found = self.unless_damaged(found)?;
        let counters = &self.inner.counters;
        if found.is_none() {
            counters.get_missing.fetch_add(1, Ordering::Relaxed);
            counters.get_missing_time.add(1, time);
        }
        counters.get.add(1, time);
        Ok(found)
    }
}

/// Where the last acknowledged state of a document is.
enum Latest {
    /// In the current searcher. A later one is as good.
    Refreshed,
    /// Only in the translog, from which it has been read. `None` after a delete.
    Logged(Option<GetResult>),
}

impl Inner {
    async fn get_many(
        self: &Arc<Self>,
        ids: Vec<String>,
        deadline: Instant,
    ) -> Result<Vec<Result<Option<GetResult>>>> {
        self.check()?;
        self.wait_promoted(deadline).await?;
        let located = tandem_common::join_all(ids.iter().map(|id| self.locate(id, deadline))).await;
        let needs_searcher = located
            .iter()
            .any(|latest| matches!(latest, Ok(Latest::Refreshed)));
        let searcher = self.searcher.load_full();
        let read_all = move || {
            let read = |(id, latest): (String, Result<Latest>)| match latest? {
                Latest::Refreshed => budget::guarded(|| searcher.get(&id)),
                Latest::Logged(found) => Ok(found),
            };
            Ok(ids.into_iter().zip(located).map(read).collect())
        };
        if needs_searcher {
            blocking::run(read_all).await
        } else {
            read_all()
        }
    }

    async fn locate(self: &Arc<Self>, id: &str, deadline: Instant) -> Result<Latest> {
        let mut has_entered = false;
        loop {
            let cuts = self.log.cuts();
            let (known, held_from, ceiling) = {
                let sequencer = self.sequencer.lock();
                (
                    sequencer.versions.get(id),
                    sequencer.held_from,
                    sequencer.ceiling,
                )
            };
            if !has_entered && let Some(from) = held_from {
                self.enter_released(from).await?;
                has_entered = true;
                continue;
            }
            let Some(version) = known else {
                return Ok(Latest::Refreshed);
            };
            if ceiling.is_some_and(|ceiling| version.seq_no > ceiling.max(self.global())) {
                // The operation was in flight when the ceiling was set. Waiting for it would take
                // the whole delay.
                self.catch_up(self.global()).await?;
                return Ok(Latest::Refreshed);
            }
            let mut is_in_flight = version.seq_no > self.global();
            planted!(InFlightShown, is_in_flight = false);
            if is_in_flight {
                let ended =
                    |progress: &Progress| progress.global >= version.seq_no || progress.cuts > cuts;
                self.wait_global(deadline, "an operation in flight", ended)
                    .await?;
                // Look up the id again: a newer operation may have arrived, or this one may have
                // been rolled back.
                continue;
            }
            if version.deleted {
                return Ok(Latest::Logged(None));
            }
            if version.seq_no <= self.searcher.load().checkpoint {
                return Ok(Latest::Refreshed);
            }
            let operations = match self.log.read_memory(version.seq_no, 1) {
                Some(operations) => operations,
                None => {
                    let owned = self.clone();
                    blocking::run(move || owned.log.read(version.seq_no, version.seq_no, 1)).await?
                }
            };
            let operation = operations.into_iter().next();
            if let Some((operation, LoggedKind::Index { source })) = operation
                .as_ref()
                .map(|operation| (operation, &operation.kind))
            {
                return Ok(Latest::Logged(Some(GetResult {
                    version: operation.version,
                    seq_no: operation.seq_no,
                    op_term: operation.op_term,
                    routing: operation.routing.clone(),
                    source: source.clone(),
                })));
            }
            return Ok(Latest::Refreshed);
        }
    }

    async fn get_refreshed(self: &Arc<Self>, id: &str) -> Result<Option<GetResult>> {
        let searcher = self.searcher.load_full();
        let id = id.to_owned();
        blocking::run(move || searcher.get(&id)).await
    }
}

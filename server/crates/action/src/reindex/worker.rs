//! One slice of a task: a loop that reads a page, writes it, and waits for the throttle.

use super::permissions;
use super::source::{Found, Page, Source};
use super::{Counts, Failure, Job, documents};
use crate::RefreshPolicy;
use crate::write::bulk::{self, BulkItemResponse, BulkRequest};
use crate::write::{DocumentWrite, WriteResult};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::blocking::{self, Lane};
use tandem_common::budget::{self, Budget};
use tandem_common::context::DEFAULT_TIMEOUT;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{REINDEX_RETRY_BACKOFF, REINDEX_RETRY_COUNT};
use tandem_common::tasks::CancellationToken;
use tandem_common::{Action, Backoff, Context, Error, ErrorClass, Result};

/// The retry limit for a request that is rejected with 429, followed by the initial and the maximum
/// backoff.
const RETRIES_MAX: u32 = 11;
const RETRY_FIRST: Duration = Duration::from_millis(500);
const RETRY_LONGEST: Duration = Duration::from_secs(20);

/// A page is written in bulk requests of about this size, so that a page of large documents fits
/// the limit of indexing pressure.
const BULK_BYTES: usize = 8 << 20;

/// How a slice ended.
#[derive(Default)]
pub(super) struct Ended {
    pub timed_out: bool,
    pub failures: Vec<Failure>,
    /// The indices that it wrote to.
    pub written: BTreeSet<String>,
    /// For a task that is recorded: how many writes to each index are known to have changed
    /// nothing.
    pub unapplied: BTreeMap<String, u64>,
    pub error: Option<Error>,
}

pub(super) struct Worker<'a> {
    job: &'a Job,
    slice: u32,
    slices: u32,
    /// Its share of `max_docs`.
    max_docs: u64,
    cancelled: CancellationToken,
    ended: Ended,
}

/// The retries that one request has left.
struct Retries {
    left: u32,
    backoff: Backoff,
}

impl Retries {
    fn new(count: u32, first: Duration) -> Self {
        Self {
            left: count,
            backoff: Backoff::new(
                first.min(RETRY_LONGEST),
                RETRY_LONGEST,
                Duration::from_millis(100),
            ),
        }
    }

    /// Waits before the next attempt, at most until the task is cancelled.
    async fn wait(&mut self, cancelled: &CancellationToken) {
        self.left -= 1;
        clock::timeout(self.backoff.step(), cancelled.cancelled()).await;
    }
}

impl<'a> Worker<'a> {
    pub(super) fn new(job: &'a Job, slice: u32, slices: u32) -> Self {
        let share = |all: u64| {
            all / u64::from(slices) + u64::from(u64::from(slice) < all % u64::from(slices))
        };
        let max_docs = job.request.max_docs.map_or(u64::MAX, share);
        Self {
            job,
            slice,
            slices,
            max_docs,
            cancelled: job.guard.cancellation(),
            ended: Ended::default(),
        }
    }

    pub(super) async fn run(mut self) -> Ended {
        let job = self.job;
        self.ended.error =
            match Source::new(&job.services, &job.request, (self.slice, self.slices)).await {
                Ok(mut source) => {
                    let outcome = self.copy(&mut source).await;
                    source.close(&job.services, &job.context).await;
                    outcome.err()
                }
                Err(error) => Some(error),
            };
        self.ended
    }

    fn count(&self, change: impl FnOnce(&mut Counts)) -> Counts {
        self.job.progress.count(self.slice, change)
    }

    async fn copy(&mut self, source: &mut Source) -> Result<()> {
        let job = self.job;
        let keep_alive = job.request.search.scroll.unwrap_or_default();
        let mut last_batch = (clock::now(), 0);
        let mut is_first = true;
        loop {
            let planned = job.progress.time_for(last_batch.1);
            // A batch may hold as much as a request. A busy node does not refuse it, since that
            // would end the task.
            let budget = Budget::new(job.services.background_limits());
            let page = budget.clone().count(Box::pin(
                self.next_page(source, keep_alive.saturating_add(planned)),
            ));
            let Some(mut page) = page.await? else {
                return Ok(());
            };
            if std::mem::take(&mut is_first) {
                self.count(|counts| counts.total = page.total.min(self.max_docs));
            }
            self.ended.timed_out = page.timed_out;
            self.ended
                .failures
                .extend(page.failures.into_iter().map(Failure::Search));
            if page.timed_out || !self.ended.failures.is_empty() || page.documents.is_empty() {
                return Ok(());
            }
            job.progress
                .pause(self.slice, last_batch, planned, &self.cancelled)
                .await;
            if self.cancelled.is_cancelled() {
                return Ok(());
            }
            let wanted = self
                .max_docs
                .saturating_sub(self.count(|counts| counts.batches += 1).succeeded());
            page.documents
                .truncate(usize::try_from(wanted).unwrap_or(usize::MAX));
            last_batch = (clock::now(), page.documents.len());
            self.write_page(page.documents, budget).await?;
            if !self.ended.failures.is_empty() || self.count(|_| {}).succeeded() >= self.max_docs {
                return Ok(());
            }
        }
    }

    /// Returns `None` if the task is cancelled.
    async fn next_page(&self, source: &mut Source, keep_alive: Duration) -> Result<Option<Page>> {
        let Job {
            services,
            context,
            request,
            ..
        } = self.job;
        let mut retries = Retries::new(RETRIES_MAX, RETRY_FIRST);
        if request.remote.is_some() {
            let settings = services.cluster_settings();
            retries = Retries::new(
                REINDEX_RETRY_COUNT.get(&settings),
                REINDEX_RETRY_BACKOFF.get(&settings).unwrap_or(RETRY_FIRST),
            );
        }
        loop {
            let page = tokio::select! {
                biased;
                () = self.cancelled.cancelled() => return Ok(None),
                page = budget::guard(Box::pin(source.next(services, context, keep_alive))) => page,
            };
            match page {
                Err(error) if retries.left > 0 && source.may_repeat(&error) => {
                    self.count(|counts| counts.search_retries += 1)
                }
                page => return page.map(Some),
            };
            retries.wait(&self.cancelled).await;
        }
    }

    async fn write_page(&mut self, found: Vec<Found>, budget: Budget) -> Result<()> {
        let Job {
            services,
            context,
            request,
            ..
        } = self.job;
        let shared = Arc::clone(request);
        let stored = Arc::clone(&services.cluster.state().scripts);
        let cancelled = self.cancelled.clone();
        let scripted = blocking::run_in(Lane::Requests, move || {
            Ok((
                documents::writes(&shared, &stored, &found, &cancelled)?,
                found,
            ))
        });
        let (mut writes, found) = budget.count(Box::pin(scripted)).await?;
        documents::confine(&services.cluster.state(), request, &mut writes)?;
        if request.remote.is_none() {
            let read = found.iter().map(|found| found.index.as_str()).collect();
            let stores = writes
                .iter()
                .flatten()
                .filter(|write| documents::source_bytes(write) > 0);
            permissions::refuse_writing_back(
                services,
                context,
                &read,
                &stores.map(|write| write.index.as_str()).collect(),
            )?;
        }
        drop(found);
        self.count(|counts| {
            counts.noops += writes.iter().filter(|write| write.is_none()).count() as u64
        });
        let mut part = Vec::new();
        let mut bytes = 0;
        for write in writes.into_iter().flatten() {
            bytes += documents::source_bytes(&write) + write.metadata_bytes();
            part.push(write);
            if bytes >= BULK_BYTES {
                self.write(std::mem::take(&mut part)).await?;
                bytes = 0;
            }
        }
        self.write(part).await
    }

    /// Writes documents, and retries those that are rejected with 429.
    async fn write(&mut self, mut items: Vec<DocumentWrite>) -> Result<()> {
        let job = self.job;
        if let Some(recorder) = &job.recorder
            && !self.cancelled.is_cancelled()
        {
            recorder
                .before_writes(&job.services, &job.context, &items)
                .await?;
        }
        let mut retries = Retries::new(RETRIES_MAX, RETRY_FIRST);
        while !items.is_empty() && !self.cancelled.is_cancelled() {
            match self.bulk(items.clone()).await {
                Ok(responses) => {
                    let mut again = Vec::new();
                    for (item, response) in items.into_iter().zip(responses) {
                        match &response.outcome {
                            Err(error)
                                if error.class() == ErrorClass::Overloaded && retries.left > 0 =>
                            {
                                again.push(item)
                            }
                            _ => self.record(response),
                        }
                    }
                    items = again;
                }
                Err(error) if error.class() == ErrorClass::Overloaded && retries.left > 0 => {}
                Err(error) => return Err(error),
            }
            if !items.is_empty() {
                self.count(|counts| counts.bulk_retries += 1);
                retries.wait(&self.cancelled).await;
            }
        }
        Ok(())
    }

    async fn bulk(&self, items: Vec<DocumentWrite>) -> Result<Vec<BulkItemResponse>> {
        let Job {
            services,
            context,
            request,
            ..
        } = self.job;
        let mut permit = services.enter(Action::BULK);
        permit.grow(items.iter().map(documents::source_bytes).sum::<usize>() as u64)?;
        // The request's `timeout` limits the wait for shards, not the writing.
        let deadline = clock::now() + context.timeout.max(DEFAULT_TIMEOUT);
        let context = Context {
            action: Action::BULK,
            deadline,
            is_unattended: true,
            ..context.clone()
        };
        // The refresh at the end reaches only this cluster. That of a forwarded write reaches the
        // leader too, and waits for the way back.
        let is_forwarded = services
            .cluster
            .state()
            .relaying_group()
            .is_some_and(|group| group.is_followed() && group.options.apply_delay.is_zero());
        let refresh = if request.refresh && is_forwarded {
            RefreshPolicy::Immediate
        } else {
            RefreshPolicy::None
        };
        let bulk = BulkRequest {
            items,
            refresh,
            wait_for_active_shards: request.wait_for_active_shards.clone(),
        };
        Ok(bulk::execute(services, &context, bulk).await?.items)
    }

    fn record(&mut self, mut response: BulkItemResponse) {
        let is_unapplied = response.outcome.as_ref().map_or_else(
            |error| error.status() < 500,
            |written| written.result == WriteResult::Noop,
        );
        if is_unapplied && self.job.recorder.is_some() {
            *self
                .ended
                .unapplied
                .entry(response.index.clone())
                .or_default() += 1;
        }
        match response.outcome {
            Ok(written) => {
                self.count(|counts| match written.result {
                    WriteResult::Created => counts.created += 1,
                    WriteResult::Updated => counts.updated += 1,
                    WriteResult::Deleted | WriteResult::NotFound => counts.deleted += 1,
                    WriteResult::Noop => counts.noops += 1,
                });
                self.ended.written.insert(written.index);
            }
            Err(mut cause) => {
                // After the switch of an online reindex all its writes conflict, which
                // `conflicts=proceed` must not hide.
                if matches!(cause, Error::VersionConflict { .. }) {
                    let state = self.job.services.cluster.state();
                    cause = self
                        .job
                        .rewritten
                        .iter()
                        .find_map(|uuid| state.refuse_altered(uuid).err())
                        .unwrap_or(cause);
                }
                let is_conflict = matches!(cause, Error::VersionConflict { .. });
                self.count(|counts| counts.version_conflicts += u64::from(is_conflict));
                if !(is_conflict && self.job.request.proceeds_on_conflict) {
                    self.job
                        .failures
                        .admit(&mut response.index, &mut response.id, &mut cause);
                    self.ended.failures.push(Failure::Write {
                        index: response.index,
                        id: response.id,
                        cause: Box::new(cause),
                    });
                }
            }
        }
    }
}

//! Errors of scorers, which tantivy's interface cannot return.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Error, Result};

/// The first error of any scorer of a search, and whether one has stopped at the timeout. Clones share them.
#[derive(Clone, Debug, Default)]
pub(super) struct Failure {
    error: Arc<OnceLock<Error>>,
    cancellation: Option<super::Cancellation>,
    timeout: Option<(clock::Instant, Arc<AtomicBool>)>,
}

impl Failure {
    /// Also fails the search if a scorer finds it cancelled.
    pub(super) fn watching(cancellation: &super::Cancellation, timeout: Option<Duration>) -> Self {
        let timeout = timeout.map(|timeout| (clock::now() + timeout, Arc::default()));
        Failure { error: Arc::default(), cancellation: Some(cancellation.clone()), timeout }
    }

    /// Whether the search is past its timeout. A scorer that may take long for one document asks before each, and stops.
    pub(super) fn times_out(&self) -> bool {
        let is_late = self.timeout.as_ref().filter(|(deadline, _)| clock::now() >= *deadline);
        is_late.inspect(|(_, timed_out)| timed_out.store(true, Ordering::Relaxed)).is_some()
    }

    /// Whether a scorer has stopped at the timeout.
    pub(super) fn has_timed_out(&self) -> bool {
        self.timeout.as_ref().is_some_and(|(_, timed_out)| timed_out.load(Ordering::Relaxed))
    }

    pub(super) fn record(&self, error: Error) {
        self.error.get_or_init(|| error);
    }

    /// Whether the search has failed, so that further work is wasted.
    pub(super) fn is_recorded(&self) -> bool {
        if self.cancellation.as_ref().is_some_and(super::Cancellation::is_cancelled) {
            self.record(Error::named("task_cancelled_exception", 400, "cancelled"));
        }
        self.error.get().is_some()
    }

    pub(super) fn check(&self) -> Result<()> {
        self.error.get().cloned().map_or(Ok(()), Err)
    }
}

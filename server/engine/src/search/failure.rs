//! Errors of scorers, which tantivy's interface cannot return.

use std::sync::{Arc, OnceLock};
use tandem_common::{Error, Result};

/// The first error of any scorer of a search. Clones share it.
#[derive(Clone, Debug, Default)]
pub(super) struct Failure(Arc<OnceLock<Error>>, Option<super::Cancellation>);

impl Failure {
    /// Also fails the search if a scorer finds it cancelled.
    pub(super) fn watching(cancellation: &super::Cancellation) -> Self {
        Failure(Arc::default(), Some(cancellation.clone()))
    }

    pub(super) fn record(&self, error: Error) {
        self.0.get_or_init(|| error);
    }

    /// Whether the search has failed, so that further work is wasted.
    pub(super) fn is_recorded(&self) -> bool {
        if self.1.as_ref().is_some_and(super::Cancellation::is_cancelled) {
            self.record(Error::named("task_cancelled_exception", 400, "cancelled"));
        }
        self.0.get().is_some()
    }

    pub(super) fn check(&self) -> Result<()> {
        self.0.get().cloned().map_or(Ok(()), Err)
    }
}

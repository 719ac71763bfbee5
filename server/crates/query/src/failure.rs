//! Errors of scorers, which tantivy's interface cannot return.

use std::sync::{Arc, OnceLock};
use tandem_common::{Error, Result};

/// The first error of any scorer of a search. Clones share it.
#[derive(Clone, Debug, Default)]
pub(crate) struct Failure {
    error: Arc<OnceLock<Error>>,
}

impl Failure {
    pub(crate) fn record(&self, error: Error) {
        self.error.get_or_init(|| error);
    }

    /// Whether the search has failed, so that further work is wasted.
    pub(crate) fn is_recorded(&self) -> bool {
        self.error.get().is_some()
    }

    pub(crate) fn check(&self) -> Result<()> {
        self.error.get().cloned().map_or(Ok(()), Err)
    }
}

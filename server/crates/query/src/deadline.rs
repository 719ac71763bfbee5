//! The timeout of a query phase, and the results that are kept at it.
//!
//! Collectors ask between documents, and end by themselves. Work within one document or block, such
//! as a script, is stopped by the request's budget instead, which unwinds to the collector. So no
//! scorer ever gives a made-up answer, and every kept hit is a match.

use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tandem_common::{Result, budget};

/// The work on a block of documents, in ticks of the budget.
const BLOCK_TICKS: usize = 256;

/// Ends the collectors of a search at its timeout. The default never does.
#[derive(Debug, Default)]
pub(crate) struct Deadline {
    has_timeout: bool,
    is_over: AtomicBool,
}

impl Deadline {
    /// Runs a phase. The result is `None` if it was stopped outside of every [`Deadline::attempt`].
    pub(crate) fn after<T>(
        timeout: Option<Duration>,
        phase: impl FnOnce(&Deadline) -> Result<T>,
    ) -> Result<Option<T>> {
        let deadline = Deadline {
            has_timeout: timeout.is_some(),
            ..Deadline::default()
        };
        budget::with_timeout(timeout, || phase(&deadline)).transpose()
    }

    /// Whether to stop. Call it once per block of documents.
    pub(crate) fn ends(&self) -> bool {
        self.ends_after(BLOCK_TICKS)
    }

    /// Whether to stop. Call it once per document.
    pub(crate) fn ends_at_document(&self) -> bool {
        self.ends_after(1)
    }

    #[inline]
    fn ends_after(&self, ticks: usize) -> bool {
        budget::spend(ticks);
        if self.has_timeout && budget::is_late() {
            self.is_over.store(true, Ordering::Relaxed);
        }
        self.was_over()
    }

    /// Runs `work`. The result is `None` if the timeout has stopped it midway; its scorers and
    /// matchers must then not be used again.
    pub(crate) fn attempt<T>(&self, work: impl FnOnce() -> Result<T>) -> Result<Option<T>> {
        let done = if self.has_timeout {
            budget::until_timeout(work)
        } else {
            Some(work())
        };
        if done.is_none() {
            self.is_over.store(true, Ordering::Relaxed);
        }
        done.transpose()
    }

    /// Whether some work has ended at the timeout.
    pub(crate) fn was_over(&self) -> bool {
        self.is_over.load(Ordering::Relaxed)
    }
}

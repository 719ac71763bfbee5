//! Timeouts and cancellation of a search.

use std::cell::Cell;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tandem_common::env::clock;

/// The clock is read once per this many checks.
const CLOCK_INTERVAL: u32 = 8;

/// The cancellation flag of a search, with an optional time limit on its current thread.
#[derive(Clone, Debug, Default)]
pub struct Cancellation {
    is_over: std::sync::Arc<AtomicBool>,
    until: Option<clock::Instant>,
}

impl Cancellation {
    /// Creates a flag that cancels the search after `limit`.
    pub fn within(limit: Duration) -> Self {
        Cancellation { until: Some(clock::now() + limit), ..Cancellation::default() }
    }

    /// Cancels the search.
    pub fn cancel(&self) {
        self.is_over.store(true, Ordering::Relaxed);
    }

    /// Whether the search was cancelled, in which case its results are incomplete.
    pub fn is_cancelled(&self) -> bool {
        self.is_over.load(Ordering::Relaxed)
    }

    /// Whether the search is cancelled or past its time limit.
    pub(super) fn is_over(&self) -> bool {
        if self.until.is_some_and(|until| clock::now() >= until) {
            self.cancel();
        }
        self.is_cancelled()
    }
}

/// Stops a search that has timed out or is cancelled.
pub(super) struct Deadline<'w> {
    cancellation: &'w Cancellation,
    deadline: Option<clock::Instant>,
    asked: Cell<u32>,
    is_over: Cell<bool>,
}

/// The part of a [`Deadline`] that can be sent to another thread.
pub(super) struct SharedDeadline<'w> {
    cancellation: &'w Cancellation,
    deadline: Option<clock::Instant>,
}

impl<'w> SharedDeadline<'w> {
    pub(super) fn deadline(&self) -> Deadline<'w> {
        Deadline::new(self.cancellation, self.deadline)
    }
}

impl<'w> Deadline<'w> {
    pub(super) fn new(cancellation: &'w Cancellation, deadline: Option<clock::Instant>) -> Self {
        Deadline { cancellation, deadline, asked: Cell::new(0), is_over: Cell::new(false) }
    }

    /// Whether to stop. Call it once per block of documents.
    pub(super) fn ends(&self) -> bool {
        let asked = self.asked.get();
        self.asked.set(asked.wrapping_add(1));
        if asked.is_multiple_of(CLOCK_INTERVAL) && !self.is_over.get() {
            let is_late = self.deadline.is_some_and(|deadline| clock::now() >= deadline);
            self.is_over.set(is_late || self.cancellation.is_over());
        }
        self.is_over.get()
    }

    /// Returns the value from which another thread creates its own `Deadline`.
    pub(super) fn share(&self) -> SharedDeadline<'w> {
        SharedDeadline { cancellation: self.cancellation, deadline: self.deadline }
    }

    /// Whether a check has stopped the search.
    pub(super) fn was_over(&self) -> bool {
        self.is_over.get()
    }
}

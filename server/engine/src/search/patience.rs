//! For how long a search goes on.

use std::cell::Cell;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use tandem_common::env::clock;

/// After how many questions the clock is looked at.
const CLOCK_INTERVAL: u32 = 8;

/// Whether a search is still wanted: somebody waits for what it finds, and it may still go on where it runs.
#[derive(Clone, Debug, Default)]
pub struct Wanted {
    is_over: std::sync::Arc<AtomicBool>,
    until: Option<clock::Instant>,
}

impl Wanted {
    /// For so long only.
    pub fn within(limit: Duration) -> Self {
        Wanted { until: Some(clock::now() + limit), ..Wanted::default() }
    }

    /// Tells the search to stop.
    pub fn give_up(&self) {
        self.is_over.store(true, Ordering::Relaxed);
    }

    /// Whether the search was told to stop; what it found is not all then.
    pub fn was_given_up(&self) -> bool {
        self.is_over.load(Ordering::Relaxed)
    }

    /// Whether the search is to stop.
    pub(super) fn is_over(&self) -> bool {
        if self.until.is_some_and(|until| clock::now() >= until) {
            self.give_up();
        }
        self.was_given_up()
    }
}

/// Ends a search that takes too long, and one that nobody waits for.
pub(super) struct Patience<'w> {
    wanted: &'w Wanted,
    deadline: Option<clock::Instant>,
    asked: Cell<u32>,
    is_over: Cell<bool>,
}

/// The same for another thread.
pub(super) struct SharedPatience<'w> {
    wanted: &'w Wanted,
    deadline: Option<clock::Instant>,
}

impl<'w> SharedPatience<'w> {
    pub(super) fn patience(&self) -> Patience<'w> {
        Patience::new(self.wanted, self.deadline)
    }
}

impl<'w> Patience<'w> {
    pub(super) fn new(wanted: &'w Wanted, deadline: Option<clock::Instant>) -> Self {
        Patience { wanted, deadline, asked: Cell::new(0), is_over: Cell::new(false) }
    }

    /// Whether to stop. To be asked once per block of documents.
    pub(super) fn ends(&self) -> bool {
        let asked = self.asked.get();
        self.asked.set(asked.wrapping_add(1));
        if asked.is_multiple_of(CLOCK_INTERVAL) && !self.is_over.get() {
            let is_late = self.deadline.is_some_and(|deadline| clock::now() >= deadline);
            self.is_over.set(is_late || self.wanted.is_over());
        }
        self.is_over.get()
    }

    /// What another thread makes its own of.
    pub(super) fn share(&self) -> SharedPatience<'w> {
        SharedPatience { wanted: self.wanted, deadline: self.deadline }
    }

    /// Whether it was told to stop.
    pub(super) fn was_over(&self) -> bool {
        self.is_over.get()
    }
}

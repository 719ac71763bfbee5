//! The time limits of a piece of work.

use super::{Budget, CURRENT, Stop, catching, check_at_next_tick, unwind};
use crate::env::clock::{self, Instant};
use crate::error::{Error, Result};
use crate::units::format_time;
use std::time::Duration;

/// The CPU time that work may use after its timeout, to reach a place at which its results are
/// whole. It is not wall time, so that a busy machine does not cost results.
const GRACE: Duration = Duration::from_millis(30);

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Times {
    /// When the request is cancelled, and the interval that has then passed.
    pub(super) cancellation: Option<(Instant, Duration)>,
    timeout: Option<Instant>,
    end_of_slice: Option<Instant>,
}

impl Times {
    pub(super) fn check_cancellation(&self) -> Result<()> {
        self.cancellation
            .filter(|(at, _)| clock::now() >= *at)
            .map_or(Ok(()), |(_, interval)| Err(expired(interval)))
    }

    pub(super) fn reason_to_stop(&self, late_since: &mut Option<Duration>) -> Option<Stop> {
        let has_passed =
            |moment: Option<Instant>| moment.is_some_and(|moment| clock::now() >= moment);
        if has_passed(self.end_of_slice) {
            return Some(Stop::EndOfSlice);
        }
        let used = has_passed(self.timeout).then(clock::thread_cpu_time)?;
        (used.saturating_sub(*late_since.get_or_insert(used)) > GRACE).then_some(Stop::Timeout)
    }
}

pub(super) fn expired(interval: Duration) -> Error {
    Error::TaskCancelled {
        reason: format!(
            "Cancellation timeout of {} is expired",
            format_time(interval)
        ),
    }
}

/// Runs `work` with a timeout. Work that asks [`is_late`] can end by itself; otherwise it is
/// stopped, and the result is `None`.
pub fn with_timeout<T>(timeout: Option<Duration>, work: impl FnOnce() -> T) -> Option<T> {
    let Some(end) = timeout.and_then(|timeout| clock::now().checked_add(timeout)) else {
        return Some(work());
    };
    let mut budget = Budget::current();
    budget.times.timeout = Some(end);
    budget.enter(|| until_timeout(work))
}

/// Runs a part of the work under [`with_timeout`]. If the timeout stops the part, the result is
/// `None`, and the caller can keep what it has.
pub fn until_timeout<T>(work: impl FnOnce() -> T) -> Option<T> {
    renew_grace();
    let done = catching(
        || Some(work()),
        |stop| matches!(stop, Stop::Timeout).then_some(None),
    );
    renew_grace();
    done
}

fn renew_grace() {
    CURRENT.with_borrow_mut(|current| current.late_since = None);
    check_at_next_tick();
}

/// Whether a tick has found the timeout expired.
pub fn is_late() -> bool {
    CURRENT.with_borrow(|current| current.late_since.is_some())
}

/// Runs `work` for a slice of time. The result is `None` if that was too short.
pub fn within<T>(slice: Duration, work: impl FnOnce() -> T) -> Option<T> {
    let mut budget = Budget::current();
    budget.times.end_of_slice = Some(clock::now() + slice);
    budget.enter(|| {
        catching(
            || Some(work()),
            |stop| matches!(stop, Stop::EndOfSlice).then_some(None),
        )
    })
}

/// Stops the work under [`within`] if its time is over. It is for steps that may wait for the disk,
/// for which ticks check too rarely.
pub fn check_slice() {
    if CURRENT
        .with_borrow(|current| current.budget.times.end_of_slice)
        .is_some_and(|end| clock::now() >= end)
    {
        unwind(Stop::EndOfSlice);
    }
}

/// Stops the work under [`within`] before a long step that cannot be stopped. Other work goes on.
pub fn abandon_slice() {
    if CURRENT.with_borrow(|current| current.budget.times.end_of_slice.is_some()) {
        unwind(Stop::EndOfSlice);
    }
}

/// Lets the work under [`within`] finish, because the rest must not be done twice.
pub fn end_slice() {
    CURRENT.with_borrow_mut(|current| current.budget.times.end_of_slice = None);
}

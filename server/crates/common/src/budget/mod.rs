//! The memory and the time of a request, and the one way in which its work is stopped.
//!
//! - *What it is*: while a thread works for a request, the request's [`Budget`] is the thread's
//!   current one, and what the thread allocates is charged to it. Loops call [`tick`]. Once in a
//!   while a tick checks the budget, and unwinds if the work has to stop. So parsers, token streams
//!   and tantivy's scorers stop without returning a `Result`, and no script or lenient parser can
//!   swallow the reason.
//! - *Types to know*: [`Budget`], [`Limits`], [`Step`]. For what a budget cannot bound, [`Breaker`]
//!   and [`Allowance`].
//! - **Invariants**: a tick unwinds only below a function that catches it: [`guarded`] and
//!   [`guard`] for memory and cancellation, [`with_timeout`] and [`within`] for time. Everywhere
//!   else it does nothing, so background tasks and writes that have begun are never stopped. Code
//!   that ticks leaves no shared state half changed, and runs in no `LazyLock` but through
//!   [`unstoppable`].
//! - *How it fails*: with `circuit_breaking_exception`, `task_cancelled_exception`, or a 400 for
//!   work that multiplies.
//! - *How it is tested*: `cluster-tests/tests/it/limits`.

mod account;
mod allowance;
mod breaker;
mod requests;
mod step;
mod time;

pub use account::Limits;
pub use allowance::Allowance;
pub use breaker::{Breaker, Excess, MemoryUse, Reservation};
pub use requests::{
    cancel_after, guard, limit_validation, mark_heavy, move_to_pool, serve_change, serve_read,
};
pub use step::{Per, Step, grant};
pub use time::{
    abandon_slice, check_slice, end_slice, is_late, until_timeout, with_timeout, within,
};

use crate::env::{clock, heap};
use crate::error::{Error, Result};
use account::Account;
use std::any::Any;
use std::cell::{Cell, RefCell};
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

/// The ticks between two checks. A tick stands for work of between ten nanoseconds and ten
/// microseconds.
const TICKS_PER_CHECK: usize = 2_048;

thread_local! {
    static TICKS_LEFT: Cell<usize> = const { Cell::new(0) };
    static CURRENT: RefCell<Current> = RefCell::default();
}

/// What a piece of work may use. The default is unlimited.
#[derive(Clone, Debug, Default)]
pub struct Budget {
    account: Option<Arc<Account>>,
    stops: Stops,
    /// Set once nobody waits for the work.
    abandoned: Option<Arc<AtomicBool>>,
    times: time::Times,
}

/// Whether a lack of memory or a cancellation stops the work.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum Stops {
    #[default]
    Never,
    /// Until [`commit`] is called.
    UntilChange,
    Always,
}

/// The payload of the unwinding.
enum Stop {
    Failed(Error),
    Timeout,
    EndOfSlice,
}

/// The budget of a thread.
#[derive(Default)]
struct Current {
    budget: Budget,
    /// The thread's count of bytes when it last charged the account.
    charged_at: isize,
    /// The thread's CPU time when it noticed the timeout.
    late_since: Option<Duration>,
    /// The thread's CPU time at its last check, during a validation that has a limit.
    validated_until: Option<Duration>,
}

impl Current {
    fn charge(&mut self) {
        let now = heap::of_thread();
        let grown = now.wrapping_sub(std::mem::replace(&mut self.charged_at, now));
        if grown != 0
            && let Some(account) = &self.budget.account
        {
            account.add(grown);
        }
    }

    fn charge_validation(&mut self, last_check: Option<Duration>) -> Result<()> {
        let Some(account) = &self.budget.account else {
            return Ok(());
        };
        let Some(limit) = account.validation_max.get() else {
            return Ok(());
        };
        let now = *self.validated_until.insert(clock::thread_cpu_time());
        last_check.map_or(Ok(()), |last| {
            account.spend(now.saturating_sub(last), *limit)
        })
    }

    fn reason_to_stop(&mut self) -> Option<Stop> {
        let last_check = self.validated_until.take();
        if self.budget.stops != Stops::Never {
            self.charge();
            if let Err(error) = self
                .budget
                .may_go_on()
                .and_then(|()| self.charge_validation(last_check))
                .and_then(|()| step::check())
            {
                return Some(Stop::Failed(error));
            }
        }
        self.budget.times.reason_to_stop(&mut self.late_since)
    }
}

impl Budget {
    /// Creates the budget of a new request.
    pub fn new(limits: Limits) -> Self {
        Self {
            account: Some(Arc::new(Account::new(limits))),
            ..Self::default()
        }
    }

    /// Returns the budget of this thread, for a thread that helps it and whose unwinding it passes
    /// on.
    pub fn current() -> Self {
        CURRENT.with_borrow(|current| current.budget.clone())
    }

    /// Returns a budget for work that is charged to the current request. It stops when `abandoned`
    /// is set, if it is guarded.
    pub(crate) fn for_pool(abandoned: Option<Arc<AtomicBool>>) -> Self {
        Self {
            account: CURRENT.with_borrow(|current| current.budget.account.clone()),
            abandoned,
            ..Self::default()
        }
    }

    /// Runs `work` under this budget.
    pub fn enter<T>(self, work: impl FnOnce() -> T) -> T {
        let _outer = Outer::replace(self);
        work()
    }

    fn may_go_on(&self) -> Result<()> {
        if self
            .abandoned
            .as_ref()
            .is_some_and(|abandoned| abandoned.load(Ordering::Relaxed))
        {
            return Err(Error::TaskCancelled {
                reason: "nobody waits for the request".to_owned(),
            });
        }
        self.times.check_cancellation()?;
        self.account
            .as_ref()
            .map_or(Ok(()), |account| account.check(0))
    }
}

/// A guard that gives the thread its previous budget back.
struct Outer(Budget);

impl Outer {
    fn replace(budget: Budget) -> Self {
        let mut outer = Outer(budget);
        outer.swap();
        outer
    }

    fn swap(&mut self) {
        CURRENT.with_borrow_mut(|current| {
            current.charge();
            (current.late_since, current.validated_until) = (None, None);
            std::mem::swap(&mut current.budget, &mut self.0);
        });
    }
}

impl Drop for Outer {
    fn drop(&mut self) {
        self.swap();
    }
}

/// Marks a small step of work, at which the work may be stopped.
#[inline(always)]
pub fn tick() {
    spend(1);
}

/// Like this many calls of [`tick`].
#[inline(always)]
pub fn spend(ticks: usize) {
    let left = TICKS_LEFT.get();
    if left > ticks {
        TICKS_LEFT.set(left - ticks)
    } else {
        checkpoint()
    }
}

/// Checks the budget now.
#[cold]
pub fn checkpoint() {
    TICKS_LEFT.set(TICKS_PER_CHECK);
    if let Some(stop) = CURRENT
        .try_with(|current| current.borrow_mut().reason_to_stop())
        .ok()
        .flatten()
    {
        unwind(stop);
    }
}

/// Stops the work, unless it is unwinding already: a second unwinding would abort the process.
fn unwind(stop: Stop) {
    if !std::thread::panicking() {
        // Unlike a panic, this calls no hook and logs nothing.
        resume_unwind(Box::new(stop));
    }
}

/// The allocator calls it when the thread's memory has grown, so that a few large steps are noticed
/// as soon as many small ones.
pub(crate) fn check_at_next_tick() {
    TICKS_LEFT.set(0);
}

/// Passes a caught unwinding on if it stops a request. Returns the payload of a panic.
pub fn pass_on(payload: Box<dyn Any + Send>) -> Box<dyn Any + Send> {
    if payload.is::<Stop>() {
        resume_unwind(payload)
    } else {
        payload
    }
}

/// Runs `work`, and catches the stops for which `outcome` has one.
fn catching<T>(work: impl FnOnce() -> T, outcome: impl FnOnce(&Stop) -> Option<T>) -> T {
    catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|payload| {
        payload
            .downcast_ref::<Stop>()
            .and_then(outcome)
            .unwrap_or_else(|| resume_unwind(payload))
    })
}

/// Runs `work`, which changes nothing, until it ends, exceeds the memory limits or is cancelled.
///
/// # Errors
/// `work` fails or is stopped.
pub fn guarded<T>(work: impl FnOnce() -> Result<T>) -> Result<T> {
    stopping(Stops::Always, work)
}

fn stopping<T>(stops: Stops, work: impl FnOnce() -> Result<T>) -> Result<T> {
    let checked = || {
        checkpoint();
        work()
    };
    let failure = |stop: &Stop| {
        if let Stop::Failed(error) = stop {
            Some(Err(error.clone()))
        } else {
            None
        }
    };
    let _outer = OuterStops(replace_stops(stops));
    catching(checked, failure)
}

fn replace_stops(stops: Stops) -> Stops {
    CURRENT.with_borrow_mut(|current| std::mem::replace(&mut current.budget.stops, stops))
}

/// Like [`Outer`], for a change of [`Stops`] alone. It is cheap enough for each document of a bulk.
struct OuterStops(Stops);

impl Drop for OuterStops {
    fn drop(&mut self) {
        replace_stops(self.0);
    }
}

/// Runs `work` to its end, and charges nobody for it.
pub fn unstoppable<T>(work: impl FnOnce() -> T) -> T {
    step::aside(|| Budget::default().enter(work))
}

/// Declares that a request under [`serve_change`] may change something from here on, so that it is
/// not stopped any more.
pub fn commit() {
    CURRENT.with_borrow_mut(|current| {
        if current.budget.stops == Stops::UntilChange {
            current.budget.stops = Stops::Never;
        }
    });
}

fn with_account<T>(read: impl FnOnce(&Account) -> T) -> Option<T> {
    CURRENT.with_borrow_mut(|current| {
        current.charge();
        current.budget.account.as_deref().map(read)
    })
}

/// Returns the limits of the request that this thread works for; `None` in a background task.
pub fn limits() -> Option<Limits> {
    CURRENT.with_borrow(|current| {
        current
            .budget
            .account
            .as_ref()
            .map(|account| account.limits)
    })
}

/// Checks that the current request has room for `bytes` more.
///
/// # Errors
/// `circuit_breaking_exception`
pub fn require(bytes: u64) -> Result<()> {
    with_account(|account| account.check(bytes)).unwrap_or(Ok(()))
}

/// Like [`require`], and stops the work as a [`tick`] does. It is for a step that allocates much
/// and has no loop of ours to tick in.
pub fn reserve(bytes: usize) {
    if CURRENT.with_borrow(|current| current.budget.stops != Stops::Never)
        && let Err(error) = require(bytes as u64)
    {
        unwind(Stop::Failed(error));
    }
}

/// Stops the work of a request with `error`, as a [`tick`] does. Work that has no budget, or cannot
/// be stopped, goes on.
pub fn refuse(error: Error) {
    if CURRENT.with_borrow(|current| {
        current.budget.stops != Stops::Never && current.budget.account.is_some()
    }) {
        unwind(Stop::Failed(error));
    }
}

/// Runs `make`, and reserves room for this many copies of what it has allocated. It is for a value
/// that later steps clone in one piece.
pub fn with_room_for_copies<T>(copies: usize, make: impl FnOnce() -> T) -> T {
    const UNCOUNTED_BYTES_MAX: usize = 1 << 20;
    let before = heap::of_thread();
    let made = make();
    let bytes = usize::try_from(heap::of_thread().wrapping_sub(before)).unwrap_or(0);
    if bytes > UNCOUNTED_BYTES_MAX {
        reserve(copies * bytes);
    }
    made
}

/// Charges what another task or thread has allocated and the request will free, such as a response
/// from another node.
pub fn adopt(bytes: usize) {
    with_account(|account| account.add(bytes.cast_signed()));
}

#[cfg(test)]
mod tests {
    use super::*;

    fn abandoned() -> Budget {
        Budget::for_pool(Some(Arc::new(AtomicBool::new(true))))
    }

    #[test]
    fn only_guarded_work_is_stopped() {
        abandoned().enter(|| {
            checkpoint();
            assert!(matches!(
                guarded(|| Ok(())),
                Err(Error::TaskCancelled { .. })
            ));
            checkpoint();
            assert_eq!(unstoppable(|| guarded(|| Ok(1))), Ok(1));
        });
    }

    #[test]
    fn work_is_not_stopped_after_its_commit() {
        for commits in [false, true] {
            let flag = Arc::new(AtomicBool::new(false));
            let work = || {
                flag.store(true, Ordering::Relaxed);
                if commits {
                    commit();
                }
                checkpoint();
                Ok(())
            };
            let outcome = Budget::for_pool(Some(Arc::clone(&flag)))
                .enter(|| stopping(Stops::UntilChange, work));
            assert_eq!(outcome.is_ok(), commits);
        }
    }

    #[test]
    fn only_work_in_a_slice_is_abandoned() {
        let hour = Duration::from_secs(3_600);
        abandon_slice();
        assert_eq!(within(hour, abandon_slice), None);
        assert_eq!(within(hour, check_slice), Some(()));
    }

    #[test]
    fn a_timeout_passes_the_guards_inside_it() {
        let endless = || -> Result<()> {
            loop {
                tick();
            }
        };
        assert_eq!(
            with_timeout(Some(Duration::ZERO), || guarded(endless)),
            None
        );
        assert_eq!(within(Duration::ZERO, || guarded(endless)), None);
        assert!(!is_late());
    }
}

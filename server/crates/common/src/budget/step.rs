//! The CPU time of a step whose work can multiply, such as highlighting each field of each hit for
//! each clause.
//!
//! A step gets a fixed time, and more for the data that it reads. So work that grows with the data
//! goes on, and work that grows with the product of the parts of a request is refused.

use crate::env::clock;
use crate::error::{Error, Result};
use crate::settings::catalogue::MAX_STEP_CPU_TIME;
use crate::units::format_time;
use std::cell::Cell;
use std::time::Duration;

thread_local! {
    static RUNNING: Cell<Option<Running>> = const { Cell::new(None) };
}

/// The step that a thread is in.
#[derive(Clone, Copy)]
struct Running {
    what: &'static str,
    limit: Duration,
    /// The thread's CPU time at which the step is refused.
    end: Duration,
}

/// The time that a step has left. It may run in several parts.
#[derive(Debug)]
pub struct Step {
    what: &'static str,
    /// `None` before the first part.
    left: Option<Duration>,
}

impl Step {
    /// `what` begins the sentence of the error.
    pub fn new(what: &'static str) -> Self {
        Step { what, left: None }
    }

    /// Runs `work` on this thread. A tick stops it when the time is used up. Within another step,
    /// it is a part of that one.
    pub fn run<T>(&mut self, work: impl FnOnce() -> T) -> T {
        if RUNNING.get().is_some() {
            return work();
        }
        let limit = super::limits().and_then(|limits| limits.step);
        let Some(limit) = limit else { return work() };
        let end = clock::thread_cpu_time().saturating_add(self.left.unwrap_or(limit));
        RUNNING.set(Some(Running {
            what: self.what,
            limit,
            end,
        }));
        let _part = Part(self);
        work()
    }
}

/// A guard that ends a part of a step.
struct Part<'s>(&'s mut Step);

impl Drop for Part<'_> {
    fn drop(&mut self) {
        self.0.left = RUNNING
            .take()
            .map(|running| running.end.saturating_sub(clock::thread_cpu_time()));
    }
}

/// What a step gets more time for.
#[derive(Clone, Copy, Debug)]
pub enum Per {
    /// A byte of a text or of a source.
    Byte,
    /// A document of the shard, which a query may have to pass.
    Document,
    /// A hit or a bucket of the response.
    Result,
}

/// Gives the current step, if there is one, the time for `count` pieces of data.
pub fn grant(count: usize, per: Per) {
    let nanos = match per {
        Per::Byte => 200,
        Per::Document => 1_000,
        Per::Result => 50_000,
    };
    extend(Duration::from_nanos((count as u64).saturating_mul(nanos)));
}

fn extend(more: Duration) {
    RUNNING.set(RUNNING.get().map(|running| Running {
        end: running.end.saturating_add(more),
        ..running
    }));
}

/// Runs `work`, whose time does not count for the current step.
pub(super) fn aside<T>(work: impl FnOnce() -> T) -> T {
    let Some(running) = RUNNING.take() else {
        return work();
    };
    let began = clock::thread_cpu_time();
    let done = work();
    RUNNING.set(Some(running));
    extend(clock::thread_cpu_time().saturating_sub(began));
    done
}

pub(super) fn check() -> Result<()> {
    let Some(Running { what, limit, .. }) = RUNNING
        .get()
        .filter(|running| clock::thread_cpu_time() > running.end)
    else {
        return Ok(());
    };
    Err(Error::illegal_argument(format!(
        "{what} takes more than [{}] of CPU time beyond that for its data. This limit can be set by changing the \
         [{MAX_STEP_CPU_TIME}] setting.",
        format_time(limit)
    )))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::budget::{Budget, Limits, checkpoint, guarded, unstoppable};

    const LIMITS: Limits = Limits {
        request: u64::MAX,
        total: u64::MAX,
        resident: u64::MAX,
        step: Some(Duration::from_millis(20)),
    };

    fn work_for(millis: u64) {
        let end = clock::thread_cpu_time() + Duration::from_millis(millis);
        while clock::thread_cpu_time() < end {
            checkpoint();
        }
    }

    fn is_refused(limits: Limits, work: impl FnOnce(&mut Step)) -> bool {
        let run = || {
            work(&mut Step::new("the work"));
            Ok(())
        };
        Budget::new(limits).enter(|| guarded(run)).is_err()
    }

    #[test]
    fn the_parts_of_a_step_share_its_time() {
        assert!(is_refused(LIMITS, |step| (0..40)
            .for_each(|_| step.run(|| work_for(1)))));
        assert!(is_refused(LIMITS, |step| step.run(
            || (0..40).for_each(|_| Step::new("a part").run(|| work_for(1)))
        )));
        assert!(!is_refused(LIMITS, |_| work_for(40)));
    }

    #[test]
    fn time_for_data_and_for_background_tasks_is_not_limited() {
        let with_data = || {
            grant(60_000_000, Per::Document);
            work_for(40);
        };
        let with_loading = || {
            unstoppable(|| work_for(40));
            checkpoint();
        };
        assert!(!is_refused(LIMITS, |step| step.run(with_data)));
        assert!(!is_refused(LIMITS, |step| step.run(with_loading)));
        assert!(!is_refused(LIMITS.for_batch(), |step| step.run(|| work_for(40))));
    }
}

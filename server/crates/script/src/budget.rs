//! The steps and bytes that the current run may still spend.
//!
//! The budget is thread-local because `Eq` and `Hash` of map keys have to charge it too: a value
//! with shared parts can take exponential time to compare. A run never leaves its thread.

use super::fault::{Flow, throw};
use std::cell::Cell;
use tandem_common::budget::Allowance;

/// Steps of one run. A step is about one token of the source, or one element of a collection.
const STEPS_MAX: usize = 200_000_000;
/// Bytes that one run may allocate, and that a runner may keep between runs.
pub(crate) const BYTES_MAX: usize = Allowance::BYTES_MAX;

thread_local! {
    static STEPS: Cell<usize> = const { Cell::new(0) };
    static BYTES: Cell<Allowance> = const { Cell::new(Allowance::UNUSED) };
}

/// A fresh budget. Dropping it restores the previous one, as `_score` may run another script.
pub(crate) struct Budget {
    outer: (usize, Allowance),
}

impl Budget {
    #[inline]
    pub(crate) fn open() -> Budget {
        Budget {
            outer: (STEPS.replace(0), BYTES.replace(Allowance::UNUSED)),
        }
    }

    #[inline]
    pub(crate) fn allocated(&self) -> usize {
        BYTES.get().used()
    }
}

impl Drop for Budget {
    #[inline]
    fn drop(&mut self) {
        STEPS.set(self.outer.0);
        BYTES.set(self.outer.1);
    }
}

/// Charges for work.
pub(crate) fn steps(count: usize) -> Flow<()> {
    tandem_common::budget::spend(count);
    STEPS.set(STEPS.get().saturating_add(count));
    if STEPS.get() > STEPS_MAX {
        throw!(
            Limit,
            "The script has exceeded its limit of [{STEPS_MAX}] steps."
        );
    }
    Ok(())
}

/// Charges for memory.
pub(crate) fn bytes(count: usize) -> Flow<()> {
    tandem_common::budget::spend(count / 64);
    BYTES.set(BYTES.get().plus(count));
    if BYTES.get().is_exceeded() {
        throw!(
            Limit,
            "The script has exceeded its limit of [{BYTES_MAX}] bytes of memory."
        );
    }
    Ok(())
}

/// Gives back the charge for the elements of a collection that is dropped.
pub(crate) fn release(count: usize) {
    BYTES.set(
        BYTES
            .get()
            .minus(count.saturating_mul(size_of::<super::Value>())),
    );
}

/// Charges for the elements of a collection.
pub(crate) fn values(count: usize) -> Flow<()> {
    bytes(count.saturating_mul(size_of::<super::Value>()))
}

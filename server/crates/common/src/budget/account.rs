//! The memory that one request holds, and the CPU time that its validation has taken.
//!
//! The allocator does not know who owns a block. So a request is charged for what its threads
//! allocate, less what they free, and memory that it hands to others, such as a cache or a shard,
//! stays on its account. That error is capped by the size of the whole heap.

use super::Excess;
use crate::env::{heap, resident};
use crate::error::{Error, Result};
use crate::settings::catalogue::{MAX_VALIDATION_TIME, SINGLE_REQUEST_LIMIT, TOTAL_BREAKER_LIMIT};
use crate::units::format_time;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, AtomicIsize, AtomicU64, Ordering};
use std::time::Duration;

/// A request that holds less is served even by a node that is short of memory, so that operators
/// can reach it.
const SMALL_BYTES: u64 = 1 << 20;

/// The limits for a request. Those on memory are in bytes.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// What the request may hold.
    pub request: u64,
    /// The size of the process's heap above which the request may hold only a little.
    pub total: u64,
    /// The same for the resident memory of the process.
    pub resident: u64,
    /// The CPU time of a [`Step`](super::Step).
    pub step: Option<Duration>,
}

#[derive(Debug)]
pub(super) struct Account {
    pub(super) limits: Limits,
    bytes: AtomicIsize,
    /// Whether the request's own steps are too long for a network thread.
    pub(super) is_heavy: AtomicBool,
    pub(super) validation_max: OnceLock<Duration>,
    validation_micros: AtomicU64,
}

impl Account {
    pub(super) fn new(limits: Limits) -> Self {
        Self {
            limits,
            bytes: AtomicIsize::new(0),
            is_heavy: AtomicBool::new(false),
            validation_max: OnceLock::new(),
            validation_micros: AtomicU64::new(0),
        }
    }

    pub(super) fn add(&self, bytes: isize) {
        self.bytes.fetch_add(bytes, Ordering::Relaxed);
    }

    pub(super) fn held(&self) -> u64 {
        (self.bytes.load(Ordering::Relaxed).max(0) as u64).min(heap::used())
    }

    /// Checks that the request may hold what it has, and `more`.
    pub(super) fn check(&self, more: u64) -> Result<()> {
        let held = self.held().saturating_add(more);
        let all = heap::used().saturating_add(more);
        if held > self.limits.request {
            return Err(too_large(
                "request",
                held,
                self.limits.request,
                SINGLE_REQUEST_LIMIT.key,
            ));
        }
        if held <= SMALL_BYTES {
            return Ok(());
        }
        if all > self.limits.total {
            return Err(too_large(
                "parent",
                all,
                self.limits.total,
                TOTAL_BREAKER_LIMIT.key,
            ));
        }
        let real = resident::bytes(self.limits.resident).saturating_add(more);
        if real > self.limits.resident {
            Err(too_large(
                "parent",
                real,
                self.limits.resident,
                TOTAL_BREAKER_LIMIT.key,
            ))
        } else {
            Ok(())
        }
    }

    /// Adds CPU time to that of the validation, and checks the sum against `limit`.
    pub(super) fn spend(&self, more: Duration, limit: Duration) -> Result<()> {
        let before = self
            .validation_micros
            .fetch_add(more.as_micros() as u64, Ordering::Relaxed);
        if Duration::from_micros(before) + more <= limit {
            return Ok(());
        }
        Err(Error::illegal_argument(format!(
            "the validation of the request takes more than [{}] of CPU time. This limit can be set by changing the [{MAX_VALIDATION_TIME}] \
             setting.",
            format_time(limit)
        )))
    }
}

impl Limits {
    /// Returns the limits for a batch of a background task, which a full heap does not stop.
    pub fn for_batch(self) -> Self {
        Limits {
            total: u64::MAX,
            step: None,
            ..self
        }
    }

    /// Whether these are the limits of [`Limits::for_batch`].
    pub fn is_for_batch(&self) -> bool {
        self.total == u64::MAX
    }
}

fn too_large(breaker: &str, wanted: u64, limit: u64, setting: &str) -> Error {
    Excess { wanted, limit }.error(breaker, "http_request", Some(setting))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn resident_memory_counts_although_the_heap_is_small() {
        let account = |resident| {
            Account::new(Limits {
                request: u64::MAX,
                total: u64::MAX,
                resident,
                step: None,
            })
        };
        assert!(account(u64::MAX).check(2 * SMALL_BYTES).is_ok());
        assert!(account(1).check(SMALL_BYTES).is_ok());
        assert!(matches!(
            account(1).check(2 * SMALL_BYTES),
            Err(Error::CircuitBreaking { .. })
        ));
    }
}

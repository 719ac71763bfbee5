//! Memory accounting for aggregations, from collection until the response is rendered.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tandem_common::settings::catalogue::{MAX_INNER_RESULT_WINDOW, MAX_REGEX_LENGTH};
use tandem_common::{Error, Result, Settings, budget};

/// The memory used by all aggregations on a node.
#[derive(Debug, Default)]
pub struct AggregationMemory {
    used: AtomicU64,
    refused: AtomicU64,
}

impl AggregationMemory {
    /// Returns the bytes in use and the number of times the circuit breaker has tripped.
    pub fn stats(&self) -> (u64, u64) {
        (self.used.load(Ordering::Relaxed), self.refused.load(Ordering::Relaxed))
    }
}

/// The resource limits for aggregations on a node. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Limits {
    /// `search.max_buckets`
    pub(super) buckets_max: usize,
    /// `index.max_regex_length`
    pub(super) regex_length_max: usize,
    /// `index.max_inner_result_window`
    pub(super) hits_max: usize,
    shared: Arc<AggregationMemory>,
    /// The memory limit for all aggregations on the node together.
    pub(super) bytes_max: u64,
}

impl Limits {
    /// Creates limits. `shared` tracks the memory of all searches that count against `bytes_max`.
    pub fn new(buckets_max: usize, shared: Arc<AggregationMemory>, bytes_max: u64) -> Self {
        Limits {
            buckets_max,
            regex_length_max: MAX_REGEX_LENGTH.default_value(),
            hits_max: MAX_INNER_RESULT_WINDOW.default_value(),
            shared,
            bytes_max,
        }
    }

    /// Returns a copy with the index-level limits from `settings`.
    pub(crate) fn of_index(&self, settings: &Settings) -> Self {
        Limits { regex_length_max: MAX_REGEX_LENGTH.get(settings), hits_max: MAX_INNER_RESULT_WINDOW.get(settings), ..self.clone() }
    }

    /// Returns the default bucket limit with no memory limit.
    pub fn without_memory_limit() -> Self {
        Limits::new(65_535, Arc::default(), u64::MAX)
    }
}

/// The memory reserved for one search's aggregations. Released on drop.
#[derive(Debug)]
pub(crate) struct Memory {
    limits: Limits,
    taken: AtomicU64,
    /// Bytes charged to the node's counter. They are reserved ahead of use, so that the shared counter is rarely updated.
    reserved: AtomicU64,
}

/// Keeps the memory of results reserved until the last clone is dropped.
#[derive(Clone, Debug, Default)]
pub struct Held {
    _memory: Option<Arc<Memory>>,
}

/// Reservations are ignored when results are compared.
impl PartialEq for Held {
    fn eq(&self, _other: &Self) -> bool {
        true
    }
}

impl Held {
    pub(super) fn new(memory: Arc<Memory>) -> Self {
        Held { _memory: Some(memory) }
    }
}

/// Memory is reserved from the node in multiples of this size.
const RESERVE: u64 = 64 << 10;

impl Memory {
    pub(super) fn new(limits: Limits) -> Arc<Self> {
        Arc::new(Memory { limits, taken: AtomicU64::new(0), reserved: AtomicU64::new(0) })
    }

    /// Reserves `bytes`. Call it before allocating them.
    ///
    /// # Errors
    /// `circuit_breaking_exception`
    pub(super) fn take(&self, bytes: usize) -> Result<()> {
        budget::spend(4);
        let bytes = bytes as u64;
        let taken = self.taken.fetch_add(bytes, Ordering::Relaxed) + bytes;
        let reserved = self.reserved.load(Ordering::Relaxed);
        if taken <= reserved {
            return Ok(());
        }
        let more = (taken - reserved).next_multiple_of(RESERVE);
        let used = self.limits.shared.used.fetch_add(more, Ordering::Relaxed) + more;
        self.reserved.fetch_add(more, Ordering::Relaxed);
        if used <= self.limits.bytes_max {
            return Ok(());
        }
        self.limits.shared.refused.fetch_add(1, Ordering::Relaxed);
        Err(circuit_breaker_error(used, self.limits.bytes_max))
    }

    /// Returns the maximum number of buckets in a response.
    pub(super) fn buckets_max(&self) -> usize {
        self.limits.buckets_max
    }

    /// Returns the limits of this search.
    pub(super) fn limits(&self) -> &Limits {
        &self.limits
    }

    /// Grows the per-bucket states of a metric to `length`.
    ///
    /// # Errors
    /// The new states trip the circuit breaker.
    pub(super) fn grow<T: Default>(&self, states: &mut Vec<T>, length: usize) -> Result<()> {
        self.take((length - states.len()) * size_of::<T>())?;
        states.resize_with(length, T::default);
        Ok(())
    }
}

impl Drop for Memory {
    fn drop(&mut self) {
        self.limits.shared.used.fetch_sub(self.reserved.load(Ordering::Relaxed), Ordering::Relaxed);
    }
}

fn circuit_breaker_error(wanted: u64, limit: u64) -> Error {
    let shown = |bytes: u64| format!("{bytes}/{:.1}mb", bytes as f64 / f64::from(1 << 20));
    Error::CircuitBreaking {
        reason: format!(
            "[request] Data too large, data for [<aggregations>] would be [{}], which is larger than the limit of [{}]",
            shown(wanted),
            shown(limit)
        ),
        bytes_wanted: wanted,
        bytes_limit: limit,
    }
}

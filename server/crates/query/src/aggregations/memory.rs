//! Reserves the memory of aggregations from the node's breaker for them, from collection until the
//! response is rendered.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tandem_common::budget::{self, Breaker, Reservation};
use tandem_common::settings::catalogue::{MAX_INNER_RESULT_WINDOW, MAX_REGEX_LENGTH};
use tandem_common::{Result, Settings};

/// The resource limits for aggregations on a node. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Limits {
    /// `search.max_buckets`
    pub(super) buckets_max: usize,
    /// `index.max_regex_length`
    pub(super) regex_length_max: usize,
    /// `index.max_inner_result_window`
    pub(super) hits_max: usize,
    breaker: Arc<Breaker>,
    /// The memory limit for all aggregations on the node together.
    pub(super) bytes_max: u64,
}

impl Limits {
    /// Creates limits. `breaker` tracks the memory of all searches that count against `bytes_max`.
    pub fn new(buckets_max: usize, breaker: Arc<Breaker>, bytes_max: u64) -> Self {
        Limits {
            buckets_max,
            regex_length_max: MAX_REGEX_LENGTH.default_value(),
            hits_max: MAX_INNER_RESULT_WINDOW.default_value(),
            breaker,
            bytes_max,
        }
    }

    /// Returns a copy with the index-level limits from `settings`.
    pub(crate) fn of_index(&self, settings: &Settings) -> Self {
        Limits {
            regex_length_max: MAX_REGEX_LENGTH.get(settings),
            hits_max: MAX_INNER_RESULT_WINDOW.get(settings),
            ..self.clone()
        }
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
    /// It runs ahead of `taken`, so that the node's counter is rarely updated.
    reserved: Reservation,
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
        Held {
            _memory: Some(memory),
        }
    }
}

/// Memory is reserved from the node in multiples of this size.
const RESERVE: u64 = 64 << 10;

impl Memory {
    pub(super) fn new(limits: Limits) -> Arc<Self> {
        Arc::new(Memory {
            reserved: Reservation::new(&limits.breaker),
            taken: AtomicU64::new(0),
            limits,
        })
    }

    /// Reserves `bytes`. Call it before allocating them.
    ///
    /// # Errors
    /// `circuit_breaking_exception`
    pub(super) fn take(&self, bytes: usize) -> Result<()> {
        budget::spend(4);
        let bytes = bytes as u64;
        let taken = self.taken.fetch_add(bytes, Ordering::Relaxed) + bytes;
        let reserved = self.reserved.bytes();
        if taken <= reserved {
            return Ok(());
        }
        let more = (taken - reserved).next_multiple_of(RESERVE);
        self.reserved
            .grow(more, self.limits.bytes_max)
            .map_err(|excess| excess.error("request", "aggregations", None))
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

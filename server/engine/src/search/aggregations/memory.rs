//! The memory that aggregations take, from the first bucket to the last line of an answer.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tandem_common::settings::catalogue::{MAX_INNER_RESULT_WINDOW, MAX_REGEX_LENGTH};
use tandem_common::{Error, Result, Settings};

/// The memory that all aggregations of a node take.
#[derive(Debug, Default)]
pub struct AggregationMemory {
    used: AtomicU64,
    refused: AtomicU64,
}

impl AggregationMemory {
    /// How many bytes are in use, and how many searches were refused for lack of them.
    pub fn figures(&self) -> (u64, u64) {
        (self.used.load(Ordering::Relaxed), self.refused.load(Ordering::Relaxed))
    }
}

/// What aggregations of a node may take together. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Limits {
    /// `search.max_buckets`
    buckets_max: usize,
    /// `index.max_regex_length`
    pub(super) regex_length_max: usize,
    /// `index.max_inner_result_window`
    pub(super) hits_max: usize,
    shared: Arc<AggregationMemory>,
    /// How many bytes all aggregations of the node may take.
    bytes_max: u64,
}

impl Limits {
    /// `shared` counts the bytes of everybody who shares a limit.
    pub fn new(buckets_max: usize, shared: Arc<AggregationMemory>, bytes_max: u64) -> Self {
        Limits {
            buckets_max,
            regex_length_max: MAX_REGEX_LENGTH.default_value(),
            hits_max: MAX_INNER_RESULT_WINDOW.default_value(),
            shared,
            bytes_max,
        }
    }

    /// With what the settings of an index say.
    pub(in crate::search) fn of_index(&self, settings: &Settings) -> Self {
        Limits { regex_length_max: MAX_REGEX_LENGTH.get(settings), hits_max: MAX_INNER_RESULT_WINDOW.get(settings), ..self.clone() }
    }

    /// The usual number of buckets, and no limit of bytes.
    pub fn usual() -> Self {
        Limits::new(65_535, Arc::default(), u64::MAX)
    }
}

/// The memory that one search takes for its aggregations; given back when it is dropped.
#[derive(Debug)]
pub(in crate::search) struct Memory {
    limits: Limits,
    taken: AtomicU64,
    /// Taken from the node's account ahead of what is needed, so that the account is asked seldom.
    reserved: AtomicU64,
}

/// Memory that results take, counted until the last of them is gone.
#[derive(Clone, Debug, Default)]
pub struct Held {
    _memory: Option<Arc<Memory>>,
}

/// Results are equal whatever memory they take.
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

/// How much is taken from the node's account at a time.
const RESERVE: u64 = 64 << 10;

impl Memory {
    pub(super) fn new(limits: Limits) -> Arc<Self> {
        Arc::new(Memory { limits, taken: AtomicU64::new(0), reserved: AtomicU64::new(0) })
    }

    /// Takes memory before it is used.
    ///
    /// # Errors
    /// `circuit_breaking_exception`
    pub(super) fn take(&self, bytes: usize) -> Result<()> {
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
        Err(too_much(used, self.limits.bytes_max))
    }

    /// How many buckets an answer may have.
    pub(super) fn buckets_max(&self) -> usize {
        self.limits.buckets_max
    }

    /// What else is limited.
    pub(super) fn limits(&self) -> &Limits {
        &self.limits
    }
}

impl Drop for Memory {
    fn drop(&mut self) {
        self.limits.shared.used.fetch_sub(self.reserved.load(Ordering::Relaxed), Ordering::Relaxed);
    }
}

fn too_much(wanted: u64, limit: u64) -> Error {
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

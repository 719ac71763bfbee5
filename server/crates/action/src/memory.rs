//! Node-wide accounting and limits for the memory of in-flight requests.
//!
//! A request holds a [`Permit`] from before its body is read until it is answered. A request over a limit is rejected before its body is
//! read, so a flood costs almost nothing and admitted requests can finish. There are two limits: one for all bodies (OpenSearch's
//! `in_flight_requests` breaker) and one for write bodies (indexing pressure). What a request allocates later counts against its [`Budget`].

use super::Services;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tandem_common::budget::{self, Budget, Limits};
use tandem_common::env::memory;
use tandem_common::settings::catalogue::{
    IN_FLIGHT_LIMIT, INDEXING_PRESSURE_LIMIT, MAX_BUCKETS, REQUEST_BREAKER_LIMIT, SINGLE_REQUEST_LIMIT, TOTAL_BREAKER_LIMIT,
};
use tandem_common::settings::{Setting, Settings};
use tandem_common::{Action, Error, Result, units};
use tandem_query::{AggregationLimits, AggregationMemory};

/// A body counts twice: once raw and once parsed.
pub const OVERHEAD: u64 = 2;
/// How far `cluster:` actions may exceed the limit, so that operators can still reach an overloaded node.
const RESERVE_BYTES: u64 = 16 << 20;

/// The request memory accounting of a node. Cheap to clone.
#[derive(Clone, Debug)]
pub struct RequestMemory {
    shared: Arc<Shared>,
}

#[derive(Debug)]
struct Shared {
    total: u64,
    in_flight_limit: u64,
    writes_limit: u64,
    in_flight: Account,
    writes: Account,
    aggregations_limit: u64,
    aggregations: Arc<AggregationMemory>,
    budget_limits: Limits,
}

/// The counters for one memory limit.
#[derive(Debug, Default)]
struct Account {
    used: AtomicU64,
    taken: AtomicU64,
    refused: AtomicU64,
}

/// The statistics of one memory limit. All fields except `refused` are in bytes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemoryUse {
    /// In use now.
    pub used: u64,
    /// The cumulative total of all reservations.
    pub taken: u64,
    /// The limit; `u64::MAX` if unlimited.
    pub limit: u64,
    /// How many requests were refused.
    pub refused: u64,
}

impl Account {
    /// Reserves `bytes` if they fit within `limit`. The error holds the usage that would have resulted.
    fn take(&self, bytes: u64, limit: u64) -> Result<(), u64> {
        let fits = |used: u64| used.checked_add(bytes).filter(|wanted| *wanted <= limit);
        match self.used.fetch_update(Ordering::Relaxed, Ordering::Relaxed, fits) {
            Ok(_) => {
                self.taken.fetch_add(bytes, Ordering::Relaxed);
                Ok(())
            }
            Err(used) => {
                self.refused.fetch_add(1, Ordering::Relaxed);
                Err(used.saturating_add(bytes))
            }
        }
    }

    /// As [`Account::take`], without reserving.
    fn check(&self, bytes: u64, limit: u64) -> Result<(), u64> {
        let wanted = self.used.load(Ordering::Relaxed).saturating_add(bytes);
        if wanted <= limit {
            return Ok(());
        }
        self.refused.fetch_add(1, Ordering::Relaxed);
        Err(wanted)
    }

    fn give_back(&self, bytes: u64) {
        self.used.fetch_sub(bytes, Ordering::Relaxed);
    }

    fn shown(&self, limit: u64) -> MemoryUse {
        let read = |number: &AtomicU64| number.load(Ordering::Relaxed);
        MemoryUse { used: read(&self.used), taken: read(&self.taken), limit, refused: read(&self.refused) }
    }
}

impl RequestMemory {
    /// Creates the accounting with the limits from the node settings.
    ///
    /// # Errors
    /// A limit is neither a byte size nor a percentage.
    pub fn new(settings: &Settings) -> Result<Self> {
        Self::of(settings, memory::total())
    }

    fn of(settings: &Settings, total: u64) -> Result<Self> {
        let limit = |setting: Setting<String>| units::parse_memory(setting.text(settings), setting.key, total);
        let (in_flight_limit, writes_limit) = (limit(IN_FLIGHT_LIMIT)?, limit(INDEXING_PRESSURE_LIMIT)?);
        let (in_flight, writes) = (Account::default(), Account::default());
        let (aggregations_limit, aggregations) = (limit(REQUEST_BREAKER_LIMIT)?, Arc::default());
        let heap = limit(TOTAL_BREAKER_LIMIT)?;
        let budget_limits = Limits { request: limit(SINGLE_REQUEST_LIMIT)?, total: heap, resident: resident_limit(heap, total) };
        let shared = Shared { budget_limits, total, in_flight_limit, writes_limit, in_flight, writes, aggregations_limit, aggregations };
        Ok(Self { shared: Arc::new(shared) })
    }

    /// Returns an empty permit for a request of `action`. `setting` is the dynamic cluster setting for the in-flight limit, if set.
    pub fn enter(&self, action: Action, setting: Option<&str>) -> Permit {
        let reserve = if action.0.starts_with("cluster:") { RESERVE_BYTES } else { 0 };
        let limit = self.in_flight_limit(setting).saturating_add(reserve);
        let is_write = action.0.starts_with("indices:data/write/");
        Permit { memory: self.clone(), limit, is_write, bytes: 0 }
    }

    fn in_flight_limit(&self, setting: Option<&str>) -> u64 {
        let changed = setting.and_then(|text| units::parse_memory(text, IN_FLIGHT_LIMIT.key, self.shared.total).ok());
        changed.unwrap_or(self.shared.in_flight_limit)
    }
}

impl Services {
    /// Returns an empty permit for a request of `action`. The caller grows it as the body size becomes known.
    pub fn enter(&self, action: Action) -> Permit {
        self.memory.enter(action, IN_FLIGHT_LIMIT.explicit_text(&self.cluster.state()))
    }

    /// Returns a new budget for a request of a client.
    pub fn budget(&self) -> Budget {
        let (state, shared) = (self.cluster.state(), &self.memory.shared);
        let changed = TOTAL_BREAKER_LIMIT.explicit_text(&state);
        let changed = changed.and_then(|text| units::parse_memory(text, TOTAL_BREAKER_LIMIT.key, shared.total).ok());
        let total = changed.unwrap_or(shared.budget_limits.total);
        Budget::new(Limits { total, resident: resident_limit(total, shared.total), ..shared.budget_limits })
    }

    /// Returns the limits for one document or batch of a background task. A busy node refuses it only when the kernel is about to end it.
    pub fn background_limits(&self) -> Limits {
        self.memory.shared.budget_limits.for_batch()
    }

    /// Returns the bucket and memory limits for the aggregations of a search.
    pub fn aggregation_limits(&self) -> AggregationLimits {
        let buckets_max = MAX_BUCKETS.get(&self.cluster_settings());
        AggregationLimits::new(buckets_max, Arc::clone(&self.memory.shared.aggregations), self.aggregations_limit())
    }

    fn aggregations_limit(&self) -> u64 {
        let state = self.cluster.state();
        let changed = REQUEST_BREAKER_LIMIT.explicit_text(&state);
        let changed = changed.and_then(|text| units::parse_memory(text, REQUEST_BREAKER_LIMIT.key, self.memory.shared.total).ok());
        changed.unwrap_or(self.memory.shared.aggregations_limit)
    }

    /// Returns the memory statistics of aggregations.
    pub fn aggregations_memory(&self) -> MemoryUse {
        let (used, refused) = self.memory.shared.aggregations.stats();
        MemoryUse { used, taken: 0, limit: self.aggregations_limit(), refused }
    }

    /// Returns the memory statistics of in-flight bodies: (all requests, writes).
    pub fn memory_use(&self) -> (MemoryUse, MemoryUse) {
        let shared = &self.memory.shared;
        let limit = self.memory.in_flight_limit(IN_FLIGHT_LIMIT.explicit_text(&self.cluster.state()));
        (shared.in_flight.shown(limit), shared.writes.shown(shared.writes_limit))
    }
}

/// The memory reserved by one request. Released on drop.
#[derive(Debug)]
pub struct Permit {
    memory: RequestMemory,
    limit: u64,
    is_write: bool,
    bytes: u64,
}

impl Permit {
    /// Reserves `bytes` more for the body.
    ///
    /// # Errors
    /// `circuit_breaking_exception`, or `rejected_execution_exception` if a write exceeds the indexing pressure limit. The permit is
    /// unchanged.
    pub fn grow(&mut self, bytes: u64) -> Result<()> {
        let shared = &self.memory.shared;
        let doubled = bytes.saturating_mul(OVERHEAD);
        shared.in_flight.take(doubled, self.limit).map_err(|wanted| circuit_breaking(wanted, self.limit))?;
        if self.is_write
            && let Err(wanted) = shared.writes.take(bytes, shared.writes_limit)
        {
            shared.in_flight.give_back(doubled);
            return Err(rejected(wanted.saturating_sub(bytes), bytes, shared.writes_limit));
        }
        self.bytes = self.bytes.saturating_add(bytes);
        Ok(())
    }

    /// Fails as [`Permit::grow`] would now, but reserves nothing.
    ///
    /// # Errors
    /// As [`Permit::grow`].
    pub fn check(&self, bytes: u64) -> Result<()> {
        let shared = &self.memory.shared;
        shared.in_flight.check(bytes.saturating_mul(OVERHEAD), self.limit).map_err(|wanted| circuit_breaking(wanted, self.limit))?;
        if !self.is_write {
            return Ok(());
        }
        shared.writes.check(bytes, shared.writes_limit).map_err(|wanted| rejected(wanted.saturating_sub(bytes), bytes, shared.writes_limit))
    }

    /// Releases `bytes` before the request ends.
    pub fn shrink(&mut self, bytes: u64) {
        let bytes = bytes.min(self.bytes);
        self.bytes -= bytes;
        self.memory.shared.in_flight.give_back(bytes.saturating_mul(OVERHEAD));
        if self.is_write {
            self.memory.shared.writes.give_back(bytes);
        }
    }

    /// Returns an empty permit with the same limits, for a part of the request; see [`Permit::join`].
    #[must_use]
    pub fn split(&self) -> Permit {
        Permit { memory: self.memory.clone(), bytes: 0, ..*self }
    }

    /// Moves the reservation of `part` into this permit.
    pub fn join(&mut self, mut part: Permit) {
        self.bytes = self.bytes.saturating_add(std::mem::take(&mut part.bytes));
    }

    /// Returns the number of body bytes reserved.
    pub fn bytes(&self) -> u64 {
        self.bytes
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        self.shrink(self.bytes);
    }
}

/// Leaves a fifth of the memory for the kernel's buffers, mapped files, and what is allocated between two checks.
fn resident_limit(heap_limit: u64, memory: u64) -> u64 {
    heap_limit.max(memory / 5 * 4)
}

fn circuit_breaking(wanted: u64, limit: u64) -> Error {
    let with_unit = |bytes: u64| format!("{bytes}/{}", units::format_bytes(bytes));
    let reason = format!(
        "[in_flight_requests] Data too large, data for [<http_request>] would be [{}], which is larger than the limit of [{}]",
        with_unit(wanted),
        with_unit(limit),
    );
    Error::CircuitBreaking { reason, bytes_wanted: wanted, bytes_limit: limit }
}

fn rejected(used: u64, bytes: u64, limit: u64) -> Error {
    let reason = format!(
        "rejected execution of coordinating operation [coordinating_and_primary_bytes={used}, replica_bytes=0, all_bytes={used}, \
         coordinating_operation_bytes={bytes}, max_coordinating_and_primary_bytes={limit}]"
    );
    Error::Rejected { reason }
}

/// From this size on, parsing a body would hold up the other clients of a network thread, and its memory is accounted for.
pub const HEAVY_BODY_BYTES: usize = 256 << 10;

/// Checks that the request has room for what a change of metadata takes once it can no longer be refused: in the Raft log, in the states
/// before and after it, in a snapshot, and in the shards. Commas within strings count too, since lists of words are split at them.
///
/// # Errors
/// `circuit_breaking_exception`
pub fn require_room_for_metadata(json: &[u8]) -> Result<()> {
    const PER_BYTE: usize = 24;
    const PER_ITEM: usize = 256;
    const PER_KEY: usize = 768;
    if json.len() < HEAVY_BODY_BYTES {
        return Ok(());
    }
    let [items, keys] = [b',', b':'].map(|mark| memchr::memchr_iter(mark, json).count());
    budget::require((PER_BYTE * json.len() + PER_ITEM * items + PER_KEY * keys) as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    const WRITE: Action = Action::BULK;
    const READ: Action = Action("indices:data/read/search");

    fn account(in_flight: &str, writes: &str) -> RequestMemory {
        let mut settings = Settings::new();
        settings.set(IN_FLIGHT_LIMIT.key, in_flight).set(INDEXING_PRESSURE_LIMIT.key, writes);
        RequestMemory::of(&settings, 1 << 30).unwrap()
    }

    fn used(memory: &RequestMemory) -> (u64, u64) {
        (memory.shared.in_flight.shown(0).used, memory.shared.writes.shown(0).used)
    }

    #[test]
    fn the_memory_of_a_request_is_released_when_it_ends() {
        let memory = account("1mb", "100kb");
        let mut permit = memory.enter(WRITE, None);
        permit.grow(1000).unwrap();
        permit.grow(500).unwrap();
        assert_eq!((used(&memory), permit.bytes()), ((3000, 1500), 1500));
        permit.shrink(1000);
        assert_eq!(used(&memory), (1000, 500));
        let mut part = permit.split();
        part.grow(10).unwrap();
        permit.join(part);
        assert_eq!((used(&memory), permit.bytes()), ((1020, 510), 510));
        drop(permit);
        assert_eq!(used(&memory), (0, 0));
    }

    #[test]
    fn a_rejected_request_reserves_nothing_and_reports_the_limit() {
        let memory = account("3mb", "1mb");
        let mut first = memory.enter(WRITE, None);
        first.grow(1 << 20).unwrap();
        let error = memory.enter(WRITE, None).grow(1).unwrap_err();
        assert_eq!(
            error.to_string(),
            "rejected execution of coordinating operation [coordinating_and_primary_bytes=1048576, replica_bytes=0, \
             all_bytes=1048576, coordinating_operation_bytes=1, max_coordinating_and_primary_bytes=1048576]"
        );
        let error = memory.enter(READ, None).grow(1 << 20).unwrap_err();
        assert_eq!(
            error.to_string(),
            "[in_flight_requests] Data too large, data for [<http_request>] would be [4194304/4mb], which is larger than the \
             limit of [3145728/3mb]"
        );
        assert_eq!((error.status(), error.details().len()), (429, 3));
        assert_eq!(used(&memory), (2 << 20, 1 << 20));
        assert!(memory.enter(READ, None).grow(1 << 18).is_ok());
        assert_eq!((memory.shared.in_flight.shown(0).refused, memory.shared.writes.shown(0).refused), (1, 1));
    }

    #[test]
    fn the_limit_follows_the_cluster_setting_and_cluster_actions_have_a_reserve() {
        let memory = account("1kb", "1kb");
        assert!(memory.enter(READ, None).grow(1000).is_err());
        assert!(memory.enter(READ, Some("1mb")).grow(1000).is_ok());
        assert!(memory.enter(READ, Some("50%")).grow(1 << 28).is_ok());
        assert!(memory.enter(READ, Some("-1")).grow(1 << 40).is_ok());
        assert!(memory.enter(Action("cluster:admin/settings/update"), None).grow(1000).is_ok());
        assert!(memory.enter(Action("cluster:admin/settings/update"), None).grow(RESERVE_BYTES).is_err());
    }
}

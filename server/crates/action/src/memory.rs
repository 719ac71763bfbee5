//! The memory limits of a node: its breakers, and the budget of each request.
//!
//! A request holds a [`Permit`] from before its body is read until it is answered. A request over a
//! limit is rejected before its body is read, so a flood costs almost nothing and admitted requests
//! can finish. There are two limits: one for all bodies (OpenSearch's `in_flight_requests` breaker)
//! and one for write bodies (indexing pressure). What a request allocates later counts against its
//! [`Budget`].

use super::Services;
use std::sync::Arc;
use tandem_common::budget::{self, Breaker, Budget, Excess, Limits, MemoryUse, Reservation};
use tandem_common::env::memory;
use tandem_common::settings::catalogue::{
    IN_FLIGHT_LIMIT, INDEXING_PRESSURE_LIMIT, MAX_BUCKETS, MAX_STEP_CPU_TIME,
    REQUEST_BREAKER_LIMIT, SINGLE_REQUEST_LIMIT, TOTAL_BREAKER_LIMIT,
};
use tandem_common::settings::{Setting, Settings};
use tandem_common::{Action, Error, Result, blocking, cache, log, units};
use tandem_query::AggregationLimits;

/// The default CPU time of a step is multiplied by this, so that an unoptimised build refuses no
/// more than a release does.
const BUILD_SLOWDOWN: u32 = if cfg!(debug_assertions) { 20 } else { 1 };

/// A body counts twice: once raw and once parsed.
pub const OVERHEAD: u64 = 2;
/// How far `cluster:` actions may exceed the limit, so that operators can still reach an overloaded
/// node.
const RESERVE_BYTES: u64 = 16 << 20;

/// The breakers of a node, and the limits that its node settings give.
#[derive(Clone, Debug)]
pub struct RequestMemory {
    /// The memory that percentages refer to.
    pub(crate) total: u64,
    in_flight: Arc<Breaker>,
    in_flight_limit: u64,
    writes: Arc<Breaker>,
    writes_limit: u64,
    aggregations: Arc<Breaker>,
    aggregations_limit: u64,
    budget_limits: Limits,
}

impl RequestMemory {
    /// Creates the breakers with the limits from the node settings.
    ///
    /// # Errors
    /// A limit is neither a byte size nor a percentage.
    pub fn new(settings: &Settings) -> Result<Self> {
        Self::of(settings, memory::total())
    }

    fn of(settings: &Settings, total: u64) -> Result<Self> {
        let limit = |setting: Setting<String>| {
            units::parse_memory(setting.text(settings), setting.key, total)
        };
        let heap = limit(TOTAL_BREAKER_LIMIT)?;
        Ok(Self {
            total,
            in_flight: Arc::default(),
            in_flight_limit: limit(IN_FLIGHT_LIMIT)?,
            writes: Arc::default(),
            writes_limit: limit(INDEXING_PRESSURE_LIMIT)?,
            aggregations: Arc::default(),
            aggregations_limit: limit(REQUEST_BREAKER_LIMIT)?,
            budget_limits: Limits {
                request: limit(SINGLE_REQUEST_LIMIT)?,
                total: heap,
                resident: resident_limit(heap, total),
                step: MAX_STEP_CPU_TIME.explicit(settings).unwrap_or_else(|| {
                    MAX_STEP_CPU_TIME
                        .get(settings)
                        .map(|time| time * BUILD_SLOWDOWN)
                }),
            },
        })
    }

    /// Returns an empty permit for a request of `action`. `setting` is the dynamic cluster setting
    /// for the in-flight limit, if set.
    pub fn enter(&self, action: Action, setting: Option<&str>) -> Permit {
        let reserve = if action.0.starts_with("cluster:") {
            RESERVE_BYTES
        } else {
            0
        };
        let limit = setting
            .and_then(|text| units::parse_memory(text, IN_FLIGHT_LIMIT.key, self.total).ok());
        Permit {
            in_flight: Reservation::new(&self.in_flight),
            in_flight_limit: limit
                .unwrap_or(self.in_flight_limit)
                .saturating_add(reserve),
            writes: action
                .0
                .starts_with("indices:data/write/")
                .then(|| Reservation::new(&self.writes)),
            writes_limit: self.writes_limit,
        }
    }
}

/// Starts to keep the node's cache within its part of the limit of the heap, which is a dynamic
/// setting.
pub fn start(services: &Services) {
    let (services, mut states) = (services.clone(), services.cluster.watch());
    services.tasks.clone().spawn("cache-size", async move {
        let mut applied = None;
        loop {
            let limit = services.heap_limit();
            if applied != Some(limit) {
                let fit = move || {
                    cache::fit_into_heap(limit);
                    Ok(())
                };
                match blocking::run(fit).await {
                    Ok(()) => applied = Some(limit),
                    Err(error) => log::warn!(%error, "the cache keeps its size"),
                }
            }
            if states.changed().await.is_err() {
                return;
            }
        }
    });
}

impl Services {
    /// Returns an empty permit for a request of `action`. The caller grows it as the body size
    /// becomes known.
    pub fn enter(&self, action: Action) -> Permit {
        self.memory
            .enter(action, IN_FLIGHT_LIMIT.explicit_text(&self.cluster.state()))
    }

    /// Returns a new budget for a request of a client.
    pub fn budget(&self) -> Budget {
        let memory = &self.memory;
        let total = self.heap_limit();
        Budget::new(Limits {
            total,
            resident: resident_limit(total, memory.total),
            ..memory.budget_limits
        })
    }

    /// Returns the limits for one document or batch of a background task. A busy node refuses it
    /// only when the kernel is about to end it.
    pub fn background_limits(&self) -> Limits {
        self.memory.budget_limits.for_batch()
    }

    /// Returns the bucket and memory limits for the aggregations of a search.
    pub fn aggregation_limits(&self) -> AggregationLimits {
        let buckets_max = MAX_BUCKETS.get(&self.cluster_settings());
        AggregationLimits::new(
            buckets_max,
            Arc::clone(&self.memory.aggregations),
            self.aggregations_limit(),
        )
    }

    /// Returns the memory statistics of aggregations.
    pub fn aggregations_memory(&self) -> MemoryUse {
        self.memory.aggregations.stats(self.aggregations_limit())
    }

    /// Returns the memory statistics of in-flight bodies: (all requests, writes).
    pub fn memory_use(&self) -> (MemoryUse, MemoryUse) {
        let memory = &self.memory;
        let limit = self
            .changed_limit(IN_FLIGHT_LIMIT)
            .unwrap_or(memory.in_flight_limit);
        (
            memory.in_flight.stats(limit),
            memory.writes.stats(memory.writes_limit),
        )
    }

    fn heap_limit(&self) -> u64 {
        self.changed_limit(TOTAL_BREAKER_LIMIT)
            .unwrap_or(self.memory.budget_limits.total)
    }

    fn aggregations_limit(&self) -> u64 {
        self.changed_limit(REQUEST_BREAKER_LIMIT)
            .unwrap_or(self.memory.aggregations_limit)
    }

    /// Returns the limit that a dynamic cluster setting gives, if it is set.
    fn changed_limit(&self, setting: Setting<String>) -> Option<u64> {
        let state = self.cluster.state();
        units::parse_memory(
            setting.explicit_text(&state)?,
            setting.key,
            self.memory.total,
        )
        .ok()
    }
}

/// The memory reserved for the body of one request. Released on drop.
#[derive(Debug)]
pub struct Permit {
    in_flight: Reservation,
    in_flight_limit: u64,
    /// `None` unless the request is a write.
    writes: Option<Reservation>,
    writes_limit: u64,
}

impl Permit {
    /// Reserves `bytes` more for the body.
    ///
    /// # Errors
    /// `circuit_breaking_exception`, or `rejected_execution_exception` if a write exceeds the
    /// indexing pressure limit. The permit is unchanged.
    pub fn grow(&mut self, bytes: u64) -> Result<()> {
        let doubled = bytes.saturating_mul(OVERHEAD);
        self.in_flight
            .grow(doubled, self.in_flight_limit)
            .map_err(circuit_breaking)?;
        if let Some(writes) = &self.writes
            && let Err(excess) = writes.grow(bytes, self.writes_limit)
        {
            self.in_flight.shrink(doubled);
            return Err(rejected(excess, bytes));
        }
        Ok(())
    }

    /// Fails as [`Permit::grow`] would now, but reserves nothing.
    ///
    /// # Errors
    /// As [`Permit::grow`].
    pub fn check(&self, bytes: u64) -> Result<()> {
        self.in_flight
            .breaker()
            .check(bytes.saturating_mul(OVERHEAD), self.in_flight_limit)
            .map_err(circuit_breaking)?;
        let Some(writes) = &self.writes else {
            return Ok(());
        };
        writes
            .breaker()
            .check(bytes, self.writes_limit)
            .map_err(|excess| rejected(excess, bytes))
    }

    /// Releases `bytes` before the request ends.
    pub fn shrink(&mut self, bytes: u64) {
        self.in_flight.shrink(bytes.saturating_mul(OVERHEAD));
        if let Some(writes) = &mut self.writes {
            writes.shrink(bytes);
        }
    }

    /// Returns an empty permit with the same limits, for a part of the request; see
    /// [`Permit::join`].
    #[must_use]
    pub fn split(&self) -> Permit {
        let empty = |reservation: &Reservation| Reservation::new(reservation.breaker());
        Permit {
            in_flight: empty(&self.in_flight),
            writes: self.writes.as_ref().map(empty),
            ..*self
        }
    }

    /// Moves the reservation of `part` into this permit.
    pub fn join(&mut self, part: Permit) {
        self.in_flight.join(part.in_flight);
        if let (Some(writes), Some(part)) = (&mut self.writes, part.writes) {
            writes.join(part);
        }
    }

    /// Returns the number of body bytes reserved.
    pub fn bytes(&self) -> u64 {
        self.in_flight.bytes() / OVERHEAD
    }
}

/// Leaves a fifth of the memory for the kernel's buffers, mapped files, and what is allocated
/// between two checks.
fn resident_limit(heap_limit: u64, memory: u64) -> u64 {
    heap_limit.max(memory / 5 * 4)
}

fn circuit_breaking(excess: Excess) -> Error {
    excess.error("in_flight_requests", "http_request", None)
}

fn rejected(excess: Excess, bytes: u64) -> Error {
    let used = excess.wanted.saturating_sub(bytes);
    let limit = excess.limit;
    let reason = format!(
        "rejected execution of coordinating operation [coordinating_and_primary_bytes={used}, replica_bytes=0, all_bytes={used}, \
         coordinating_operation_bytes={bytes}, max_coordinating_and_primary_bytes={limit}]"
    );
    Error::Rejected { reason }
}

/// From this size on, parsing a body would hold up the other clients of a network thread, and its
/// memory is accounted for.
pub const HEAVY_BODY_BYTES: usize = 256 << 10;

/// Checks that the request has room for what a change of metadata takes once it can no longer be
/// refused: in the Raft log, in the states before and after it, in a snapshot, and in the shards.
/// Commas within strings count too, since lists of words are split at them.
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
        settings
            .set(IN_FLIGHT_LIMIT.key, in_flight)
            .set(INDEXING_PRESSURE_LIMIT.key, writes);
        RequestMemory::of(&settings, 1 << 30).unwrap()
    }

    fn used(memory: &RequestMemory) -> (u64, u64) {
        (memory.in_flight.used(), memory.writes.used())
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
        assert_eq!(
            (
                memory.in_flight.stats(0).refused,
                memory.writes.stats(0).refused
            ),
            (1, 1)
        );
    }

    #[test]
    fn the_limit_follows_the_cluster_setting_and_cluster_actions_have_a_reserve() {
        let memory = account("1kb", "1kb");
        assert!(memory.enter(READ, None).grow(1000).is_err());
        assert!(memory.enter(READ, Some("1mb")).grow(1000).is_ok());
        assert!(memory.enter(READ, Some("50%")).grow(1 << 28).is_ok());
        assert!(memory.enter(READ, Some("-1")).grow(1 << 40).is_ok());
        assert!(
            memory
                .enter(Action("cluster:admin/settings/update"), None)
                .grow(1000)
                .is_ok()
        );
        assert!(
            memory
                .enter(Action("cluster:admin/settings/update"), None)
                .grow(RESERVE_BYTES)
                .is_err()
        );
    }
}

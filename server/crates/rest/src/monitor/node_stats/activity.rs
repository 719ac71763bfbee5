//! The statistics of what a node does: its traffic, the memory of its requests, its scripts and its
//! caches.

use crate::framework::typed::{EmptyJson, response};
use tandem_action::memory::OVERHEAD;
use tandem_action::monitor::node_stats::NodeStats;
use tandem_action::read::replica_selection::ResponseStats;
use tandem_common::budget::MemoryUse;
use tandem_common::units::format_bytes;
use tandem_shard::ShardStats;

/// The counts are reads and writes of sockets, not messages.
#[response]
pub(super) struct TransportStatsJson {
    server_open: u64,
    total_outbound_connections: u64,
    rx_count: u64,
    rx_size_in_bytes: u64,
    tx_count: u64,
    tx_size_in_bytes: u64,
}

impl TransportStatsJson {
    pub(super) fn of(NodeStats { traffic, .. }: &NodeStats) -> Self {
        let (rx_count, rx_size_in_bytes) = traffic.received;
        let (tx_count, tx_size_in_bytes) = traffic.sent;
        let server_open = traffic.accepted_open;
        let total_outbound_connections = traffic.connected;
        Self {
            server_open,
            total_outbound_connections,
            rx_count,
            rx_size_in_bytes,
            tx_count,
            tx_size_in_bytes,
        }
    }
}

#[response]
pub(super) struct HttpStatsJson {
    current_open: u64,
    total_opened: u64,
}

impl HttpStatsJson {
    pub(super) fn of(stats: &NodeStats) -> Self {
        Self {
            current_open: stats.connections_open,
            total_opened: stats.connections_opened,
        }
    }
}

#[response]
pub(super) struct BreakersJson {
    request: BreakerJson,
    fielddata: BreakerJson,
    in_flight_requests: BreakerJson,
    parent: BreakerJson,
}

#[response]
struct BreakerJson {
    limit_size_in_bytes: i64,
    limit_size: String,
    estimated_size_in_bytes: u64,
    estimated_size: String,
    overhead: f64,
    tripped: u64,
}

impl BreakersJson {
    pub(super) fn of(stats: &NodeStats, field_data: u64) -> Self {
        let breaker = |used: u64, limit: u64, overhead: f64, tripped: u64| {
            let limit = i64::try_from(limit).unwrap_or(i64::MAX);
            let limit_size = format_bytes(limit.unsigned_abs());
            let estimated_size = format_bytes(used);
            BreakerJson {
                limit_size_in_bytes: limit,
                limit_size,
                estimated_size_in_bytes: used,
                estimated_size,
                overhead,
                tripped,
            }
        };
        let bodies = &stats.in_flight;
        let aggregations = &stats.aggregations;
        let resident = stats.machine.resident;
        Self {
            request: breaker(
                aggregations.used,
                aggregations.limit,
                1.0,
                aggregations.refused,
            ),
            fielddata: breaker(field_data, stats.memory_max, 1.03, 0),
            in_flight_requests: breaker(bodies.used, bodies.limit, OVERHEAD as f64, bodies.refused),
            parent: breaker(resident, stats.memory_max, 1.0, 0),
        }
    }
}

#[response]
pub(super) struct ScriptStatsJson {
    compilations: u64,
    cache_evictions: u64,
    compilation_limit_triggered: u64,
}

impl ScriptStatsJson {
    pub(super) fn of(stats: &NodeStats) -> Self {
        let (compilations, cache_evictions) = stats.scripts;
        Self {
            compilations,
            cache_evictions,
            compilation_limit_triggered: 0,
        }
    }
}

#[response]
pub(super) struct ScriptCacheJson {
    sum: ScriptStatsJson,
    contexts: Vec<EmptyJson>,
}

impl ScriptCacheJson {
    pub(super) fn of(stats: &NodeStats) -> Self {
        Self {
            sum: ScriptStatsJson::of(stats),
            contexts: Vec::new(),
        }
    }
}

#[response]
pub(super) struct DiscoveryJson {
    cluster_state_queue: StateQueueJson,
    published_cluster_states: PublishedStatesJson,
    cluster_state_stats: StateStatsJson,
}

#[response]
struct StateQueueJson {
    total: usize,
    pending: usize,
    committed: usize,
}

#[response]
#[derive(Default)]
struct PublishedStatesJson {
    full_states: u64,
    incompatible_diffs: u64,
    compatible_diffs: u64,
}

#[response]
struct StateStatsJson {
    overall: StateUpdatesJson,
}

/// `update_count` is the version of the cluster state.
#[response]
struct StateUpdatesJson {
    update_count: u64,
    total_time_in_millis: u64,
    failed_count: u64,
}

impl DiscoveryJson {
    pub(super) fn of(stats: &NodeStats) -> Self {
        let overall = StateUpdatesJson {
            update_count: stats.state_version,
            total_time_in_millis: 0,
            failed_count: 0,
        };
        Self {
            cluster_state_queue: StateQueueJson {
                total: stats.pending_changes,
                pending: stats.pending_changes,
                committed: 0,
            },
            published_cluster_states: PublishedStatesJson::default(),
            cluster_state_stats: StateStatsJson { overall },
        }
    }
}

#[response]
pub(super) struct ResponseTimesJson {
    outgoing_searches: u32,
    avg_response_time_ns: u64,
    rank: String,
}

impl ResponseTimesJson {
    pub(super) fn of(seen: &ResponseStats) -> Self {
        // The rank is shown in milliseconds for readability.
        let rank = format!("{:.1}", seen.rank() / 1e6);
        Self {
            outgoing_searches: seen.under_way,
            avg_response_time_ns: seen.response_nanos as u64,
            rank,
        }
    }
}

#[response]
pub(super) struct IndexingPressureJson {
    memory: WriteMemoryJson,
}

#[response]
struct WriteMemoryJson {
    current: WriteBytesJson,
    total: WriteTotalsJson,
    limit_in_bytes: i64,
}

#[response]
struct WriteTotalsJson {
    #[serde(flatten)]
    bytes: WriteBytesJson,
    coordinating_rejections: u64,
    primary_rejections: u64,
    replica_rejections: u64,
}

#[response]
struct WriteBytesJson {
    combined_coordinating_and_primary_in_bytes: u64,
    coordinating_in_bytes: u64,
    primary_in_bytes: u64,
    replica_in_bytes: u64,
    all_in_bytes: u64,
}

impl IndexingPressureJson {
    pub(super) fn of(writes: &MemoryUse) -> Self {
        let bytes = |coordinating: u64| WriteBytesJson {
            combined_coordinating_and_primary_in_bytes: coordinating,
            coordinating_in_bytes: coordinating,
            primary_in_bytes: 0,
            replica_in_bytes: 0,
            all_in_bytes: coordinating,
        };
        let total = WriteTotalsJson {
            bytes: bytes(writes.taken),
            coordinating_rejections: writes.refused,
            primary_rejections: 0,
            replica_rejections: 0,
        };
        let limit_in_bytes = i64::try_from(writes.limit).unwrap_or(i64::MAX);
        Self {
            memory: WriteMemoryJson {
                current: bytes(writes.used),
                total,
                limit_in_bytes,
            },
        }
    }
}

#[response]
pub(super) struct CachesJson {
    request_cache: CacheJson,
}

#[response]
struct CacheJson {
    size_in_bytes: u64,
    evictions: u64,
    hit_count: u64,
    miss_count: u64,
}

impl CachesJson {
    pub(super) fn of(stats: &ShardStats) -> Self {
        let cache = stats.request_cache;
        let request_cache = CacheJson {
            size_in_bytes: cache.bytes,
            evictions: cache.evictions,
            hit_count: cache.hits,
            miss_count: cache.misses,
        };
        Self { request_cache }
    }
}

//! OpenSearch's thread pools, as reported to clients.
//!
//! Tandem has one runtime and one pool for blocking work, both sized by the number of processors.
//! OpenSearch's pools are listed with empty queues. A request that a node coordinates is counted in
//! the pool of its kind, and as rejected if it is refused for lack of memory. Only history reads
//! for other clusters have a configured concurrency and a real queue.

use crate::framework::typed::{Named, response};
use tandem_action::monitor::node_stats::NodeStats;

/// The pool that reads history for other clusters.
const LEADER: &str = "replication_leader";

/// One pool.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Pool {
    /// Its name.
    pub(crate) name: &'static str,
    /// Whether its number of threads is set (`fixed`, `resizable`) or varies (`scaling`).
    pub(crate) kind: &'static str,
    /// The capacity of its queue; -1 if it is unbounded.
    pub(crate) queue_size: i64,
    /// Whether the time spent waiting in it is counted.
    pub(crate) counts_waiting: bool,
}

const fn scaling(name: &'static str) -> Pool {
    Pool {
        name,
        kind: "scaling",
        queue_size: -1,
        counts_waiting: false,
    }
}

const fn fixed(name: &'static str, queue_size: i64) -> Pool {
    Pool {
        name,
        kind: "fixed",
        queue_size,
        counts_waiting: false,
    }
}

const fn searching(name: &'static str, queue_size: i64) -> Pool {
    Pool {
        kind: "resizable",
        counts_waiting: true,
        ..fixed(name, queue_size)
    }
}

/// Every pool, in the order of their names.
pub(crate) const POOLS: [Pool; 28] = [
    fixed("analyze", 16),
    scaling("fetch_shard_started"),
    scaling("fetch_shard_store"),
    scaling("flush"),
    fixed("force_merge", -1),
    scaling("generic"),
    fixed("get", 1000),
    searching("index_searcher", 1000),
    fixed("listener", -1),
    scaling("management"),
    scaling("refresh"),
    scaling("remote_purge"),
    scaling("remote_recovery"),
    scaling("remote_refresh_retry"),
    fixed("remote_state_checksum", 1000),
    fixed("remote_state_read", 120_000),
    scaling("replication_follower"),
    fixed(LEADER, 1000),
    searching("search", 1000),
    searching("search_throttled", 100),
    scaling("snapshot"),
    scaling("snapshot_deletion"),
    fixed("system_read", 2000),
    fixed("system_write", 1000),
    fixed("translog_sync", 10_000),
    scaling("translog_transfer"),
    scaling("warmer"),
    fixed("write", 10_000),
];

impl Pool {
    /// Whether its number of threads is set.
    pub(crate) fn has_size(&self) -> bool {
        self.kind != "scaling"
    }
}

/// How busy a pool is.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Use {
    /// The number of threads; 0 for a scaling pool.
    pub(crate) threads: u64,
    /// The number of active threads.
    pub(crate) active: u64,
    /// The number of queued tasks.
    pub(crate) queue: u64,
    /// The capacity of the queue; -1 if it is unbounded.
    pub(crate) queue_size: i64,
    /// The number of rejected tasks.
    pub(crate) rejected: u64,
    /// How many tasks are done.
    pub(crate) completed: u64,
}

impl Use {
    /// How busy a pool of a node is.
    pub(crate) fn of(pool: &Pool, stats: &NodeStats) -> Self {
        let readers = stats.leader_readers;
        let threads = if pool.has_size() {
            stats.processors.into()
        } else {
            0
        };
        match pool.name {
            LEADER => Self {
                threads: readers.size,
                active: readers.active,
                queue: readers.waiting,
                queue_size: i64::try_from(readers.waiting_max).unwrap_or(i64::MAX),
                rejected: readers.refused,
                completed: readers.completed,
            },
            name => {
                let rejected = if name == "write" {
                    stats.writes.refused
                } else {
                    0
                };
                let mut used = Self {
                    threads,
                    queue_size: pool.queue_size,
                    rejected,
                    ..Self::default()
                };
                for (_, usage) in stats
                    .usage
                    .iter()
                    .filter(|(action, _)| pool_of(action) == name)
                {
                    used.active += usage.running;
                    used.completed += usage.begun.saturating_sub(usage.running);
                }
                used
            }
        }
    }
}

/// Returns the pool that does the work of an action in OpenSearch.
fn pool_of(action: &str) -> &'static str {
    const STARTS: [(&str, &str); 10] = [
        ("indices:data/read/get", "get"),
        ("indices:data/read/mget", "get"),
        ("indices:data/read/", "search"),
        ("indices:data/write/", "write"),
        ("indices:admin/analyze", "analyze"),
        ("indices:admin/refresh", "refresh"),
        ("indices:admin/flush", "flush"),
        ("indices:admin/forcemerge", "force_merge"),
        ("cluster:admin/snapshot/", "snapshot"),
        ("cluster:indices/", "replication_follower"),
    ];
    STARTS
        .iter()
        .find(|(start, _)| action.starts_with(start))
        .map_or("management", |(_, pool)| pool)
}

/// A pool has either a `size`, or `core`, `max` and `keep_alive`.
#[response]
pub(super) struct PoolInfoJson {
    r#type: &'static str,
    size: Option<u64>,
    core: Option<u32>,
    max: Option<u32>,
    keep_alive: Option<&'static str>,
    queue_size: i64,
}

/// Renders the pools for nodes info.
pub(super) fn info_json(stats: &NodeStats) -> Named<PoolInfoJson> {
    let shown = |pool: &Pool| {
        let Use {
            threads,
            queue_size,
            ..
        } = Use::of(pool, stats);
        let scales = !pool.has_size();
        PoolInfoJson {
            r#type: pool.kind,
            size: pool.has_size().then_some(threads),
            core: scales.then_some(1),
            max: scales.then_some(stats.processors),
            keep_alive: scales.then_some("5m"),
            queue_size,
        }
    };
    POOLS
        .iter()
        .map(|pool| (pool.name.to_owned(), shown(pool)))
        .collect()
}

#[response]
pub(super) struct PoolStatsJson {
    threads: u64,
    queue: u64,
    active: u64,
    rejected: u64,
    largest: u64,
    completed: u64,
    total_wait_time_in_nanos: Option<u64>,
}

/// Renders the pools for nodes stats.
pub(super) fn stats_json(stats: &NodeStats) -> Named<PoolStatsJson> {
    let shown = |pool: &Pool| {
        let Use {
            threads,
            queue,
            active,
            rejected,
            completed,
            ..
        } = Use::of(pool, stats);
        let total_wait_time_in_nanos = pool.counts_waiting.then_some(0);
        PoolStatsJson {
            threads,
            queue,
            active,
            rejected,
            largest: threads,
            completed,
            total_wait_time_in_nanos,
        }
    };
    POOLS
        .iter()
        .map(|pool| (pool.name.to_owned(), shown(pool)))
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pools_are_sorted_by_name_and_refused_writes_count_as_rejected() {
        assert!(POOLS.windows(2).all(|pair| pair[0].name < pair[1].name));
        let mut measured = NodeStats::default();
        measured.writes.refused = 3;
        measured.leader_readers.active = 2;
        let stats = stats_json(&measured);
        assert_eq!(
            (stats["replication_leader"].active, stats["get"].active),
            (2, 0)
        );
        assert_eq!((stats["write"].rejected, stats["search"].rejected), (3, 0));
    }
}

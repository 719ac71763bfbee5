//! OpenSearch's thread pools, as reported to clients.
//!
//! Tandem has one runtime and one pool for blocking work, both sized by the number of processors. OpenSearch's pools are listed with empty
//! queues. A request that a node coordinates is counted in the pool of its kind, and as rejected if it is refused for lack of memory.
//! Only history reads for other clusters have a configured concurrency and a real queue.

use serde_json::{Map, Value, json};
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
    Pool { name, kind: "scaling", queue_size: -1, counts_waiting: false }
}

const fn fixed(name: &'static str, queue_size: i64) -> Pool {
    Pool { name, kind: "fixed", queue_size, counts_waiting: false }
}

const fn searching(name: &'static str, queue_size: i64) -> Pool {
    Pool { kind: "resizable", counts_waiting: true, ..fixed(name, queue_size) }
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
        let threads = if pool.has_size() { stats.processors.into() } else { 0 };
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
                let rejected = if name == "write" { stats.writes.refused } else { 0 };
                let mut used = Self { threads, queue_size: pool.queue_size, rejected, ..Self::default() };
                for (_, usage) in stats.usage.iter().filter(|(action, _)| pool_of(action) == name) {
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
    STARTS.iter().find(|(start, _)| action.starts_with(start)).map_or("management", |(_, pool)| pool)
}

/// Renders the pools for nodes info.
pub(crate) fn info_json(stats: &NodeStats) -> Value {
    let shown = |pool: &Pool| {
        let Use { threads, queue_size, .. } = Use::of(pool, stats);
        let body = if pool.has_size() {
            json!({"type": pool.kind, "size": threads, "queue_size": queue_size})
        } else {
            json!({"type": pool.kind, "core": 1, "max": stats.processors, "keep_alive": "5m", "queue_size": queue_size})
        };
        (pool.name.to_owned(), body)
    };
    Value::Object(POOLS.iter().map(shown).collect())
}

/// Renders the pools for nodes stats.
pub(crate) fn stats_json(stats: &NodeStats) -> Value {
    let shown = |pool: &Pool| {
        let used = Use::of(pool, stats);
        let mut body = Map::from_iter([
            ("threads".to_owned(), used.threads.into()),
            ("queue".to_owned(), used.queue.into()),
            ("active".to_owned(), used.active.into()),
            ("rejected".to_owned(), used.rejected.into()),
            ("largest".to_owned(), used.threads.into()),
            ("completed".to_owned(), used.completed.into()),
        ]);
        if pool.counts_waiting {
            body.insert("total_wait_time_in_nanos".to_owned(), 0.into());
        }
        (pool.name.to_owned(), Value::Object(body))
    };
    Value::Object(POOLS.iter().map(shown).collect())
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
        assert_eq!((&stats["replication_leader"]["active"], &stats["get"]["active"]), (&json!(2), &json!(0)));
        assert_eq!((&stats["write"]["rejected"], &stats["search"]["rejected"]), (&json!(3), &json!(0)));
    }
}

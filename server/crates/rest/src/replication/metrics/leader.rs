//! The metrics of what other clusters take from this one.

use super::MetricsText;
use crate::monitor::prometheus::labels;
use std::collections::BTreeMap;
use tandem_bridge::push::Overview;
use tandem_failover::group::synchronous::PartStatus;
use tandem_failover::observe::followers::Follower;
use tandem_following::stats::LeaderStats;

impl MetricsText {
    /// Writes what other clusters have read of each index.
    pub(super) fn leaders(&mut self, indices: &BTreeMap<String, LeaderStats>) {
        let samples_of = |value: fn(&LeaderStats) -> u64| {
            let samples = indices
                .iter()
                .map(move |(index, stats)| (labels(&[("index", index)]), value(stats).to_string()));
            samples.collect::<Vec<_>>()
        };

        self.series(
            "leader_operations_read_total",
            "counter",
            "Operations that other clusters read.",
            samples_of(|counters| counters.operations_read),
        );
        self.series(
            "leader_bytes_read_total",
            "counter",
            "Their bytes.",
            samples_of(|counters| counters.bytes_read),
        );
        self.series(
            "leader_leases",
            "gauge",
            "Retention leases of followers.",
            samples_of(|counters| counters.leases),
        );
        self.series(
            "leader_history_bytes",
            "gauge",
            "Bytes of the logs.",
            samples_of(|counters| counters.translog_bytes),
        );
    }

    /// Writes the retained bytes of each follower, and the age of its least recently renewed
    /// retention lease.
    pub(super) fn retention(&mut self, indices: &BTreeMap<String, Vec<Follower>>) {
        let samples_of = |value: fn(&Follower) -> String| {
            let followers = indices.iter().flat_map(|(index, followers)| {
                followers.iter().map(move |follower| (index, follower))
            });
            let samples = followers
                .filter(|(_, follower)| !follower.shards.is_empty())
                .map(|(index, follower)| {
                    let who = [
                        ("index", index.as_str()),
                        ("follower_cluster", &follower.cluster_name),
                        ("follower_index", &follower.index),
                    ];
                    (labels(&who), value(follower))
                });
            samples.collect::<Vec<_>>()
        };

        let bytes = samples_of(|follower| {
            follower
                .shards
                .iter()
                .map(|shard| shard.bytes)
                .sum::<u64>()
                .to_string()
        });
        self.series(
            "leader_retained_bytes",
            "gauge",
            "About how many bytes of history are kept for a follower.",
            bytes,
        );
        let age = samples_of(|follower| {
            follower
                .shards
                .iter()
                .map(|shard| shard.age)
                .max()
                .unwrap_or_default()
                .as_secs_f64()
                .to_string()
        });
        self.series(
            "leader_lease_age_seconds",
            "gauge",
            "How long ago a follower renewed its lease.",
            age,
        );
    }

    /// Writes the state of each synchronous follower, and how long the writes of each synchronous
    /// index wait.
    pub(super) fn synchronous(&mut self, indices: &BTreeMap<String, Vec<Follower>>) {
        let mut sync_states: BTreeMap<(&str, &str), &PartStatus> = BTreeMap::new();
        for (index, followers) in indices {
            for follower in followers {
                if let Some(status) = &follower.synchronous {
                    sync_states.insert((index.as_str(), follower.cluster_name.as_str()), status);
                }
            }
        }

        let states = sync_states.iter().flat_map(|(&(index, cluster), status)| {
            ["joining", "complete", "alone"].map(|state| {
                let labels = labels(&[
                    ("index", index),
                    ("follower_cluster", cluster),
                    ("state", state),
                ]);
                (
                    labels,
                    u8::from(status.part.state.as_str() == state).to_string(),
                )
            })
        });
        self.series(
            "synchronous_state",
            "gauge",
            "1 for the state that a synchronous follower is in.",
            states,
        );

        let alone = sync_states.iter().map(|(&(index, cluster), status)| {
            (
                labels(&[("index", index), ("follower_cluster", cluster)]),
                status.part.times_alone.to_string(),
            )
        });
        self.series(
            "synchronous_alone_total",
            "counter",
            "How often the leader has gone on without the follower.",
            alone,
        );

        let waits: BTreeMap<String, _> = sync_states
            .iter()
            .map(|(&(index, _), status)| (labels(&[("index", index)]), status.waits))
            .collect();
        let waiting = waits
            .iter()
            .map(|(labels, waits)| (labels.clone(), waits.waiting.to_string()));
        self.series(
            "synchronous_waiting_writes",
            "gauge",
            "Writes that wait for followers, one for each shard of a request.",
            waiting,
        );
        let times = waits.iter().flat_map(|(labels, waits)| {
            [
                (
                    format!("_sum{labels}"),
                    waits.time.as_secs_f64().to_string(),
                ),
                (format!("_count{labels}"), waits.count.to_string()),
            ]
        });
        self.series(
            "synchronous_wait_seconds",
            "summary",
            "How long writes have waited for followers.",
            times,
        );
    }

    /// Writes the state and the backlog of each push.
    pub(super) fn pushes(&mut self, pushes: &[Overview]) {
        let states = pushes.iter().flat_map(|push| {
            Overview::STATES.map(|state| {
                (
                    labels(&[
                        ("index", &push.index),
                        ("target_alias", &push.alias),
                        ("state", state),
                    ]),
                    u8::from(push.state == state).to_string(),
                )
            })
        });
        self.series(
            "push_state",
            "gauge",
            "1 for the state that a push is in.",
            states,
        );

        let pending = pushes.iter().filter_map(|push| {
            Some((
                labels(&[("index", &push.index), ("target_alias", &push.alias)]),
                push.pending?.to_string(),
            ))
        });
        self.series(
            "push_pending_operations",
            "gauge",
            "At most this many operations are still to be pushed.",
            pending,
        );
    }
}

//! `cluster:monitor/nodes/history`: a day of each node's main figures and events.
//!
//! Requests only add to counters, and read from memory. A task of its own keeps the file, and
//! nothing waits for that task.

mod events;
mod file;
mod samples;

pub use events::HistoryEvent;
pub use samples::{FIGURES, INTERVAL_MILLIS};

use super::latencies::Latencies;
use super::nodes::{self, NodeDescription};
use crate::Services;
use crate::ask::{STATS_TIMEOUT, ask};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tandem_common::env::{clock, simulation};
use tandem_common::{Context, Result};
use tandem_security::access;
use tokio::sync::Notify;

const RETENTION_MILLIS: i64 = 24 * 3_600_000;
/// How far ahead of the clock an entry may be, after the clock was set back.
const AHEAD_MILLIS_MAX: i64 = 3_600_000;
/// Each kind has its own limit, so that many deletions do not displace a failover.
const EVENTS_PER_KIND_MAX: usize = 100;

/// Samples and events of one node. A line of the file has the same form.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct NodeHistory {
    /// The values of [`FIGURES`], by epoch milliseconds.
    pub samples: BTreeMap<i64, Vec<Option<f32>>>,
    /// The events, the oldest first.
    pub events: Vec<HistoryEvent>,
}

impl NodeHistory {
    /// Adds entries, and drops duplicates and whatever exceeds the limits.
    fn merge(&mut self, other: Self, now_millis: i64) {
        self.samples.extend(other.samples);
        let events: BTreeSet<HistoryEvent> = self.events.drain(..).chain(other.events).collect();
        let mut counts = BTreeMap::<String, usize>::new();
        for event in events.into_iter().rev() {
            let count = counts.entry(event.kind.clone()).or_default();
            *count += 1;
            if *count <= EVENTS_PER_KIND_MAX {
                self.events.push(event);
            }
        }
        self.events.reverse();
        self.retain_between(now_millis - RETENTION_MILLIS, now_millis + AHEAD_MILLIS_MAX);
    }

    fn retain_between(&mut self, from: i64, to: i64) {
        self.samples.retain(|time, _| (from..=to).contains(time));
        self.events
            .retain(|event| (from..=to).contains(&event.time_millis));
    }
}

/// The history of this node, and the counters that only it reads.
#[derive(Debug, Default)]
pub struct MetricHistory {
    kept: Mutex<NodeHistory>,
    unsaved: Mutex<NodeHistory>,
    has_unsaved: Notify,
    failed_requests: AtomicU64,
    write_requests: AtomicU64,
    write_micros: AtomicU64,
    write_latencies: Latencies,
}

impl MetricHistory {
    /// Counts a REST response if it reports a failure or an overload of the server.
    pub fn count_response(&self, status: u16) {
        if status >= 500 || status == 429 {
            self.failed_requests.fetch_add(1, Ordering::Relaxed);
        }
    }

    pub(crate) fn count_write(&self, took: Duration) {
        self.write_requests.fetch_add(1, Ordering::Relaxed);
        self.write_micros
            .fetch_add(took.as_micros() as u64, Ordering::Relaxed);
        self.write_latencies.add(took);
    }

    pub(crate) fn between(&self, from: i64, to: i64) -> NodeHistory {
        let mut history = self.kept.lock().clone();
        history.retain_between(from, to);
        history
    }

    fn add(&self, entries: NodeHistory) {
        let now_millis = clock::wall_millis();
        self.kept.lock().merge(entries.clone(), now_millis);
        self.unsaved.lock().merge(entries, now_millis);
        self.has_unsaved.notify_one();
    }
}

/// Returns the largest replication lag of this node's follower shards in seconds, if it has any.
pub type LagReader = Box<dyn Fn() -> Option<f64> + Send + Sync>;

/// Starts recording. A simulation has no history, because the figures come from the real machine.
pub fn start(services: &Services, data: &Path, lag: LagReader) {
    if simulation::is_active() {
        return;
    }
    services.tasks.spawn(
        "history-file",
        file::maintain(services.clone(), data.join("history.jsonl")),
    );
    services
        .tasks
        .spawn("history-events", events::record(services.clone()));
    services.tasks.spawn(
        "history-samples",
        samples::record(services.clone(), data.to_owned(), lag),
    );
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// The node's figures and events between two times.
    GetMetricHistory(from: i64, to: i64) -> NodeHistory, "MetricHistory" => "MetricHistory" {
        Ok(services.metric_history.between(from, to))
    }
}

/// Returns the history of each node between two times in epoch milliseconds. The names of indices
/// on which the caller has no permission are left out.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    from: i64,
    to: i64,
) -> Vec<(NodeDescription, Result<NodeHistory>)> {
    let nodes = nodes::pick(&services.cluster, "");
    let mut asked = Vec::new();
    for node in &nodes {
        asked.push(ask(
            services,
            context,
            &node.id,
            GetMetricHistory(from, to),
            STATS_TIMEOUT,
        ));
    }
    let mut answers: Vec<Result<NodeHistory>> = tandem_common::join_all(asked).await;
    for history in answers.iter_mut().flatten() {
        for event in history
            .events
            .iter_mut()
            .filter(|event| event.kind.starts_with("index_"))
        {
            event
                .names
                .retain(|name| access::sees(&services.access, context, name));
        }
    }
    nodes.iter().cloned().zip(answers).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_day_is_kept_and_many_events_displace_only_their_own_kind() {
        let event = |time_millis: i64, kind: &str| HistoryEvent {
            time_millis,
            kind: kind.to_owned(),
            names: Vec::new(),
            count: 1,
        };
        let mut events = vec![
            event(5, "group_promoted"),
            event(5, "group_promoted"),
            event(0, "node_left"),
        ];
        events.extend((10..500).map(|time| event(time, "index_deleted")));
        let samples = BTreeMap::from([0, 1, 2 * RETENTION_MILLIS].map(|time| (time, Vec::new())));
        let mut history = NodeHistory::default();
        history.merge(NodeHistory { samples, events }, RETENTION_MILLIS + 1);
        assert_eq!(history.samples, BTreeMap::from([(1, Vec::new())]));
        assert_eq!(
            history.events[..2],
            [event(5, "group_promoted"), event(400, "index_deleted")]
        );
    }
}

//! Adaptive replica selection: ranks nodes by the search response times that this node has
//! measured.
//!
//! The rank of a node is `mean response time × (1 + searches in flight)³`; the lowest wins. This is
//! the C3 formula (Suresh et al., "C3: Cutting Tail Latency in Cloud Data Stores via Adaptive
//! Replica Selection", NSDI 2015) without the queue statistics that nodes would have to report.

use super::copies::Copy;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, HashMap};
use std::time::Duration;
use tandem_common::NodeId;
use tandem_common::env::clock::{self, Instant};

/// The weight of the latest response in the moving average.
const LAST_SHARE: f64 = 0.3;
/// The average of a node that is not chosen moves towards the chosen node's by this fraction, so
/// that it is eventually tried again.
const FORGIVEN_SHARE: f64 = 0.05;
/// The response time that a failure counts as.
const NO_ANSWER: Duration = Duration::from_secs(1);

/// The response statistics of all nodes.
#[derive(Debug, Default)]
pub struct ResponseTimes {
    nodes: Mutex<HashMap<NodeId, ResponseStats>>,
}

/// The response statistics of one node.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ResponseStats {
    /// The moving mean of its response times, nanoseconds.
    pub response_nanos: f64,
    /// Searches that it has not answered yet.
    pub under_way: u32,
}

impl ResponseStats {
    /// Returns the rank. Lower ranks are tried first.
    pub fn rank(&self) -> f64 {
        self.response_nanos * (1.0 + f64::from(self.under_way)).powi(3)
    }
}

/// A search in flight on a node; it ends when this is dropped.
pub(super) struct InFlightSearch<'a> {
    times: &'a ResponseTimes,
    node: &'a NodeId,
    since: Instant,
}

impl ResponseTimes {
    /// Records the start of a search on a node.
    pub(super) fn ask<'a>(&'a self, node: &'a NodeId) -> InFlightSearch<'a> {
        self.nodes.lock().entry(node.clone()).or_default().under_way += 1;
        InFlightSearch {
            times: self,
            node,
            since: clock::now(),
        }
    }

    /// Sorts copies by the rank of their nodes. The sort is stable.
    pub(super) fn arrange(&self, copies: &mut [Copy]) {
        let mut nodes = self.nodes.lock();
        let rank = |copy: &Copy| nodes.get(&copy.node).map_or(0.0, ResponseStats::rank);
        copies.sort_by(|one, other| rank(one).total_cmp(&rank(other)));
        let Some((first, others)) = copies.split_first() else {
            return;
        };
        let chosen = nodes
            .get(&first.node)
            .map_or(0.0, |seen| seen.response_nanos);
        for copy in others {
            if let Some(seen) = nodes
                .get_mut(&copy.node)
                .filter(|seen| seen.response_nanos > chosen)
            {
                seen.response_nanos -= (seen.response_nanos - chosen) * FORGIVEN_SHARE;
            }
        }
    }

    /// Returns the response statistics by node id.
    pub fn all(&self) -> BTreeMap<String, ResponseStats> {
        self.nodes
            .lock()
            .iter()
            .map(|(node, seen)| (node.to_string(), *seen))
            .collect()
    }
}

impl InFlightSearch<'_> {
    /// Records a response, which may be a client error.
    pub(super) fn answered(self) {
        self.note(clock::now().saturating_duration_since(self.since));
    }

    /// Records a failure of the node.
    pub(super) fn failed(self) {
        self.note(NO_ANSWER.max(clock::now().saturating_duration_since(self.since)));
    }

    fn note(&self, took: Duration) {
        if let Some(seen) = self.times.nodes.lock().get_mut(self.node) {
            let took = took.as_nanos() as f64;
            let before = if seen.response_nanos == 0.0 {
                took
            } else {
                seen.response_nanos
            };
            seen.response_nanos = before + (took - before) * LAST_SHARE;
        }
    }
}

impl Drop for InFlightSearch<'_> {
    fn drop(&mut self) {
        if let Some(seen) = self.times.nodes.lock().get_mut(self.node) {
            seen.under_way = seen.under_way.saturating_sub(1);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_or_busy_node_ranks_lower_and_is_eventually_retried() {
        let times = ResponseTimes::default();
        let copies = || {
            ["a", "b"].map(|name| Copy {
                node: NodeId(name.into()),
                address: None,
            })
        };
        let first = || {
            let mut arranged = copies();
            times.arrange(&mut arranged);
            arranged[0].node.0.clone()
        };
        let [a, b] = copies().map(|copy| copy.node);
        assert_eq!(first(), "a", "nothing is known of either");
        times.ask(&a).failed();
        assert_eq!(first(), "b");
        times.ask(&b).note(Duration::from_millis(10));
        assert_eq!(first(), "b");
        let waiting: Vec<InFlightSearch<'_>> = (0..4).map(|_| times.ask(&b)).collect();
        assert_eq!(
            first(),
            "a",
            "a hundred times slower, but nobody waits for it"
        );
        drop(waiting);
        let tried_again = (0..200).position(|_| first() == "a");
        assert_eq!(
            tried_again, None,
            "it only comes near as long as the other answers as before"
        );
        times.ask(&b).note(Duration::from_millis(20));
        assert_eq!(first(), "a");
        assert!(times.all().values().all(|seen| seen.under_way == 0));
    }
}

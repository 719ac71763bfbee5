//! What the report of a drill holds. Every part is bounded, because it stays in the cluster state.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// How many indices or problems a part of a report names.
const NAMED_MAX: usize = 50;
/// The longest sentence in a report, in characters.
const SENTENCE_MAX: usize = 500;

/// What a branch began with.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Contents {
    /// The time of its consistent point on the leader's clock, in epoch milliseconds.
    #[serde(rename = "moment_millis")]
    pub point_millis: i64,
    /// The number of its indices.
    pub indices: usize,
    /// The number of their shards.
    pub shards: usize,
    /// The first of the group's indices that it lacks, each with the rest of a sentence that says
    /// why.
    pub left_out: BTreeMap<String, String>,
    /// The number of all that it lacks.
    pub left_out_count: usize,
}

/// What was seen while a branch was open.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Observed {
    /// `None` until the readiness is known, and if the group was promoted before.
    pub assessment: Option<Assessment>,
    /// The requests to the whole branch.
    pub total: Activity,
    /// The requests to the first indices that had any.
    pub by_index: BTreeMap<String, Activity>,
}

/// What the loss of the leader would have cost, as the readiness said when the branch had opened.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assessment {
    /// When, in epoch milliseconds.
    pub at_millis: i64,
    /// Whether the leader answered. Otherwise the lag is only what was known.
    pub is_reachable: bool,
    /// Whether every index of the group followed and had heard from the leader. Otherwise the lag
    /// is a lower bound.
    #[serde(default)]
    pub is_lag_known: bool,
    /// The operations of the leader that this cluster lacked.
    pub lag_operations: i64,
    /// The age of the oldest of them.
    pub lag_millis: u64,
    /// `tandem.synchronous.state`, if the group is synchronous.
    pub synchronous: Option<String>,
    /// Whether this cluster would have taken over by itself.
    pub takes_over: bool,
    /// The kind and the reason of each problem.
    pub problems: Vec<(String, String)>,
    /// The result of the preflight checks, if they had one.
    #[serde(default)]
    #[serde(rename = "trials")]
    pub preflights: Option<PreflightResult>,
}

/// The preflight checks of a group's readiness.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PreflightResult {
    /// When they began, in epoch milliseconds.
    pub at_millis: i64,
    /// How many there were.
    pub count: usize,
    /// Whether the leader has run all that it had to.
    pub is_compared: bool,
    /// The kind, the subject and the reason of the first that failed here and not on the leader.
    pub failed: Vec<(String, String, String)>,
}

/// Counts of requests to shards.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Activity {
    /// Documents that were indexed or deleted.
    pub writes: u64,
    /// Documents that a mapping refused.
    pub refused_writes: u64,
    /// Documents that were read by their ids.
    pub gets: u64,
    /// Query phases.
    pub shard_searches: u64,
}

fn shortened(sentence: &str) -> String {
    sentence.chars().take(SENTENCE_MAX).collect()
}

impl Contents {
    /// Records that the branch lacks an index.
    pub fn leave_out(&mut self, index: &str, why: &str) {
        self.left_out_count += 1;
        if self.left_out.len() < NAMED_MAX {
            self.left_out.insert(index.to_owned(), shortened(why));
        }
    }
}

impl Assessment {
    /// Records a problem.
    pub fn add(&mut self, kind: &str, reason: &str) {
        if self.problems.len() < NAMED_MAX {
            self.problems.push((kind.to_owned(), shortened(reason)));
        }
    }
}

impl PreflightResult {
    /// Records a failed preflight check.
    pub fn add(&mut self, kind: &str, subject: &str, reason: &str) {
        if self.failed.len() < NAMED_MAX {
            self.failed
                .push((kind.to_owned(), shortened(subject), shortened(reason)));
        }
    }
}

impl Activity {
    fn combined(self, other: Activity, by: fn(u64, u64) -> u64) -> Activity {
        Activity {
            writes: by(self.writes, other.writes),
            refused_writes: by(self.refused_writes, other.refused_writes),
            gets: by(self.gets, other.gets),
            shard_searches: by(self.shard_searches, other.shard_searches),
        }
    }
}

impl Observed {
    /// Records the counters of the indices. No count falls, although a restart resets counters and
    /// an index may be deleted.
    pub fn count(&mut self, counters: Vec<(String, Activity)>) {
        let mut unnamed = Activity::default();
        for (index, counted) in counters
            .into_iter()
            .filter(|(_, counted)| *counted != Activity::default())
        {
            if self.by_index.len() < NAMED_MAX || self.by_index.contains_key(&index) {
                let known = self.by_index.entry(index).or_default();
                *known = known.combined(counted, u64::max);
            } else {
                unnamed = unnamed.combined(counted, u64::saturating_add);
            }
        }
        let sum = self
            .by_index
            .values()
            .fold(unnamed, |sum, one| sum.combined(*one, u64::saturating_add));
        self.total = self.total.combined(sum, u64::max);
    }
}

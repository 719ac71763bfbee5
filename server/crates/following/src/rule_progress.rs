//! The progress of auto-follow rules. The rule tasks write it, and the statistics API reads it.

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tandem_common::Error;
use tandem_common::env::clock;

/// The most leader indices whose last attempt a rule remembers. The oldest are evicted first.
const ATTEMPTS_MAX: usize = 1_000;

/// The progress of the auto-follow rules that this node runs.
#[derive(Debug, Default)]
pub struct RuleProgress {
    rules: Mutex<BTreeMap<String, RuleStats>>,
}

/// The statistics of one auto-follow rule.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RuleStats {
    /// The number of indices that the rule started to follow.
    pub started: u64,
    /// Calls to the leader that failed.
    pub failed_calls: u64,
    /// When the leader was last polled, in epoch milliseconds; 0 if never.
    pub looked_millis: i64,
    /// The error of the last poll, if it failed.
    pub leader_failure: Option<Error>,
    /// The error of the last template sync, if it failed.
    #[serde(default)]
    pub template_failure: Option<Error>,
    /// The last attempt for each leader index, by name.
    pub attempts: BTreeMap<String, Attempt>,
}

/// An attempt to follow one leader index.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Attempt {
    /// The name chosen for the follower index.
    pub follower_index: String,
    /// The time of the attempt, in epoch milliseconds.
    pub at_millis: i64,
    /// Why the attempt failed; `None` if it succeeded.
    pub failure: Option<Error>,
    /// The time of the next retry, in epoch milliseconds; 0 if there is none.
    pub retry_millis: i64,
}

impl RuleStats {
    /// Returns the leader indices whose replication failed to start and will be retried.
    pub fn failed_indices(&self) -> impl Iterator<Item = &str> {
        self.attempts
            .iter()
            .filter(|(_, attempt)| attempt.retry_millis > 0)
            .map(|(name, _)| name.as_str())
    }

    fn record(&mut self, leader_index: &str, attempt: Attempt) {
        if attempt.failure.is_none() {
            self.started += 1;
        }
        self.attempts.insert(leader_index.to_owned(), attempt);
        while self.attempts.len() > ATTEMPTS_MAX {
            let oldest = self
                .attempts
                .iter()
                .min_by_key(|(_, attempt)| attempt.at_millis)
                .map(|(name, _)| name.clone());
            if oldest
                .and_then(|name| self.attempts.remove(&name))
                .is_none()
            {
                return;
            }
        }
    }
}

impl RuleProgress {
    /// Returns the statistics of every rule, by rule key.
    pub fn all(&self) -> BTreeMap<String, RuleStats> {
        self.rules.lock().clone()
    }

    /// Returns the statistics of one rule.
    pub fn of(&self, key: &str) -> RuleStats {
        self.rules.lock().get(key).cloned().unwrap_or_default()
    }

    /// Drops the statistics of a rule that was deleted or now runs on another node.
    pub fn forget(&self, key: &str) {
        self.rules.lock().remove(key);
    }

    /// Retains the attempts for which `matters(leader_index, attempt)` is true.
    pub fn keep(&self, key: &str, matters: impl Fn(&str, &Attempt) -> bool) {
        if let Some(stats) = self.rules.lock().get_mut(key) {
            stats
                .attempts
                .retain(|leader, attempt| matters(leader, attempt));
        }
    }

    /// Records a poll of the leader.
    pub fn record_poll(&self, key: &str, failure: Option<Error>) {
        let mut rules = self.rules.lock();
        let stats = rules.entry(key.to_owned()).or_default();
        stats.looked_millis = clock::wall_millis();
        stats.failed_calls += u64::from(failure.is_some());
        stats.leader_failure = failure;
    }

    /// Records the outcome of a template sync.
    pub fn took_templates(&self, key: &str, failure: Option<Error>) {
        self.rules
            .lock()
            .entry(key.to_owned())
            .or_default()
            .template_failure = failure;
    }

    /// Records an attempt to start replication, including one that was ruled out beforehand.
    pub fn record(&self, key: &str, leader_index: &str, attempt: Attempt) {
        self.rules
            .lock()
            .entry(key.to_owned())
            .or_default()
            .record(leader_index, attempt);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_attempts_are_forgotten_first() {
        let mut stats = RuleStats::default();
        let attempt = |at_millis, failed: bool| Attempt {
            follower_index: "f".into(),
            at_millis,
            failure: failed.then(|| Error::internal("x")),
            retry_millis: i64::from(failed),
        };
        for at in 0..=ATTEMPTS_MAX {
            stats.record(&format!("l{at}"), attempt(at as i64, at % 2 == 1));
        }
        assert_eq!(stats.attempts.len(), ATTEMPTS_MAX);
        assert!(!stats.attempts.contains_key("l0") && stats.attempts.contains_key("l1"));
        assert_eq!((stats.started, stats.failed_indices().count()), (501, 500));
    }
}

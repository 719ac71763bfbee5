//! How the rules get on that follow new indices; written by their tasks, read by the statistics.

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tandem_common::Error;
use tandem_common::env::clock;

/// Of how many leader indices a rule remembers what became of them; beyond it the oldest go.
const ATTEMPTS_MAX: usize = 1_000;

/// How the rules get on that this node carries out.
#[derive(Debug, Default)]
pub struct RuleProgress {
    rules: Mutex<BTreeMap<String, RuleFigures>>,
}

/// How one rule gets on.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RuleFigures {
    /// Indices that it began to follow.
    pub started: u64,
    /// Calls to the leader that failed.
    pub failed_calls: u64,
    /// When it last looked, in milliseconds since 1970; 0 for never.
    pub looked_millis: i64,
    /// Why the leader did not answer, if it did not when it was last asked.
    pub leader_failure: Option<Error>,
    /// Why the leader's templates are not all as they are there.
    #[serde(default)]
    pub template_failure: Option<Error>,
    /// What became of leader indices, by their names.
    pub attempts: BTreeMap<String, Attempt>,
}

/// What became of one leader index.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Attempt {
    /// What it was to be called here.
    pub follower_index: String,
    /// When, in milliseconds since 1970.
    pub at_millis: i64,
    /// Why it is not followed; `None` when it is.
    pub failure: Option<Error>,
    /// When it is tried again, in milliseconds since 1970; 0 for not.
    pub retry_millis: i64,
}

impl RuleFigures {
    /// The leader indices that could not be started.
    pub fn failed_indices(&self) -> impl Iterator<Item = &str> {
        self.attempts.iter().filter(|(_, attempt)| attempt.retry_millis > 0).map(|(name, _)| name.as_str())
    }

    fn record(&mut self, leader_index: &str, attempt: Attempt) {
        if attempt.failure.is_none() {
            self.started += 1;
        }
        self.attempts.insert(leader_index.to_owned(), attempt);
        while self.attempts.len() > ATTEMPTS_MAX {
            let oldest = self.attempts.iter().min_by_key(|(_, attempt)| attempt.at_millis).map(|(name, _)| name.clone());
            if oldest.and_then(|name| self.attempts.remove(&name)).is_none() {
                return;
            }
        }
    }
}

impl RuleProgress {
    /// How every rule gets on, by its key.
    pub fn all(&self) -> BTreeMap<String, RuleFigures> {
        self.rules.lock().clone()
    }

    /// How one rule gets on.
    pub fn of(&self, key: &str) -> RuleFigures {
        self.rules.lock().get(key).cloned().unwrap_or_default()
    }

    /// Forgets a rule: it is gone, or another node carries it out.
    pub fn forget(&self, key: &str) {
        self.rules.lock().remove(key);
    }

    /// Keeps only the attempts that still matter, judged with the name of their leader index.
    pub fn keep(&self, key: &str, matters: impl Fn(&str, &Attempt) -> bool) {
        if let Some(figures) = self.rules.lock().get_mut(key) {
            figures.attempts.retain(|leader, attempt| matters(leader, attempt));
        }
    }

    /// The leader was asked.
    pub fn looked(&self, key: &str, failure: Option<Error>) {
        let mut rules = self.rules.lock();
        let figures = rules.entry(key.to_owned()).or_default();
        figures.looked_millis = clock::wall_millis();
        figures.failed_calls += u64::from(failure.is_some());
        figures.leader_failure = failure;
    }

    /// The leader's templates were taken over, or not.
    pub fn took_templates(&self, key: &str, failure: Option<Error>) {
        self.rules.lock().entry(key.to_owned()).or_default().template_failure = failure;
    }

    /// A start was attempted, or was seen to be impossible.
    pub fn record(&self, key: &str, leader_index: &str, attempt: Attempt) {
        self.rules.lock().entry(key.to_owned()).or_default().record(leader_index, attempt);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_oldest_attempts_are_forgotten_first() {
        let mut figures = RuleFigures::default();
        let attempt = |at_millis, failed: bool| Attempt {
            follower_index: "f".into(),
            at_millis,
            failure: failed.then(|| Error::internal("x")),
            retry_millis: i64::from(failed),
        };
        for at in 0..=ATTEMPTS_MAX {
            figures.record(&format!("l{at}"), attempt(at as i64, at % 2 == 1));
        }
        assert_eq!(figures.attempts.len(), ATTEMPTS_MAX);
        assert!(!figures.attempts.contains_key("l0") && figures.attempts.contains_key("l1"));
        assert_eq!((figures.started, figures.failed_indices().count()), (501, 500));
    }
}

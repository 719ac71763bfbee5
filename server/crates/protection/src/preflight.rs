//! The result of the preflight checks, which the REST API calls `trials`.

use crate::findings::{Findings, NAMED_MAX, with_rest};
use crate::observations::AGE_MAX;
use serde::{Deserialize, Serialize};
use std::time::Duration;
use tandem_api::problem::ProblemKind;
use tandem_common::Result;
use tandem_state::preflight::{About, Kind};

/// The last result of the preflight checks of a group, or of the followers of a leader that are in
/// no group.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Preflights {
    /// When they began, in epoch milliseconds.
    pub tried_at_millis: i64,
    /// How long ago that is.
    pub age: Duration,
    /// How many there were.
    pub count: usize,
    /// Whether the leader has run all that it had to. OpenSearch runs none.
    pub is_compared: bool,
    /// Those that fail here and not on the leader, by kind and subject.
    pub failed: Vec<FailedPreflight>,
    /// Whether something that they depend on has changed since.
    pub is_outdated: bool,
    /// Why this cluster could not run them.
    pub own_error: Option<String>,
    /// Why the leader could not, although its release has preflight checks.
    pub leader_error: Option<String>,
    /// Why this standby could not go on with its leader's archive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub archive_problem: Option<String>,
}

/// A preflight check that has failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedPreflight {
    /// What was tried.
    pub kind: Kind,
    /// On what; empty for the cluster.
    pub subject: String,
    /// Why it has failed.
    pub reason: String,
}

impl Preflights {
    /// Returns why the result does not tell how things are now. That the leader is away is a
    /// problem of its own.
    fn why_inconclusive(&self, findings: &Findings) -> Option<String> {
        if let Some(error) = &self.own_error {
            Some(format!("the preflight checks could not be run: {error}"))
        } else if self.age > AGE_MAX {
            Some(format!(
                "the last preflight checks are {} s old",
                self.age.as_secs()
            ))
        } else if self.is_outdated {
            Some("this cluster has changed since the last preflight checks".to_owned())
        } else if findings.is_reachable {
            self.leader_error
                .as_ref()
                .map(|error| format!("the leader has not run the preflight checks: {error}"))
        } else {
            None
        }
    }

    /// Returns a sentence for each kind of preflight check that has failed.
    fn sentences(&self) -> Vec<String> {
        let one = |failed: &FailedPreflight| match failed.subject.as_str() {
            "" => failed.reason.clone(),
            subject => format!("[{subject}] {}", failed.reason),
        };
        let of_kind = |all: &[FailedPreflight]| {
            let first: Vec<String> = all.iter().take(NAMED_MAX).map(one).collect();
            format!(
                "{}: {}",
                all[0].kind.failure(),
                with_rest(first.join("; "), all.len() - first.len())
            )
        };
        self.failed
            .chunk_by(|one, next| one.kind == next.kind)
            .map(of_kind)
            .chain(self.archive_problem.clone())
            .collect()
    }

    /// Removes what only an administrator may see: reasons name files, hosts and settings.
    pub fn withhold(&mut self, is_shown: &dyn Fn(&str) -> bool) {
        for failed in &mut self.failed {
            if failed.kind.about() != About::Index || !is_shown(&failed.subject) {
                (failed.subject, failed.reason) =
                    (String::new(), "an administrator sees why".to_owned());
            }
        }
        self.failed.dedup();
        if let Some(problem) = &mut self.archive_problem {
            "this cluster does not see the leader's archive: an administrator sees why"
                .clone_into(problem);
        }
    }
}

impl Findings {
    pub(crate) fn add_preflight(&mut self, result: &Result<Preflights>) {
        let mut preflights = match result {
            Ok(preflights) => preflights.clone(),
            Err(error) => {
                return self.add(
                    ProblemKind::PreflightMissing,
                    format!("the preflight checks have no result: {error}"),
                );
            }
        };
        // An index that does not follow has been reported with its cause.
        preflights.failed.retain(|failed| {
            failed.kind.about() != About::Index || !self.not_followed.contains_key(&failed.subject)
        });
        if let Some(reason) = preflights.why_inconclusive(self) {
            self.add(ProblemKind::PreflightMissing, reason);
        }
        for reason in preflights.sentences() {
            self.add(ProblemKind::PreflightFailed, reason);
        }
        self.preflights = Some(preflights);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_result_is_inconclusive_if_it_is_old_outdated_or_incomplete() {
        let reached = Findings {
            is_reachable: true,
            ..Findings::default()
        };
        let error = || Some("why".to_owned());
        assert_eq!(
            Preflights {
                age: AGE_MAX,
                ..Preflights::default()
            }
            .why_inconclusive(&reached),
            None
        );
        for preflights in [
            Preflights {
                age: AGE_MAX * 2,
                ..Preflights::default()
            },
            Preflights {
                is_outdated: true,
                ..Preflights::default()
            },
            Preflights {
                own_error: error(),
                ..Preflights::default()
            },
            Preflights {
                leader_error: error(),
                ..Preflights::default()
            },
        ] {
            assert!(
                preflights.why_inconclusive(&reached).is_some(),
                "{preflights:?}"
            );
        }
    }

    #[test]
    fn a_limited_user_sees_only_the_failures_of_its_indices() {
        let failed = |kind, subject: &str| FailedPreflight {
            kind,
            subject: subject.into(),
            reason: "why".into(),
        };
        let failed = vec![
            failed(Kind::Copies, "mine"),
            failed(Kind::Copies, "other"),
            failed(Kind::Channel, "mine"),
        ];
        let mut preflights = Preflights {
            failed,
            ..Preflights::default()
        };
        preflights.withhold(&|index| index == "mine");
        let copies =
            "indices have too few copies for a write: [mine] why; an administrator sees why";
        assert_eq!(
            preflights.sentences(),
            [
                copies,
                "notification channels may not be called: an administrator sees why"
            ]
        );
    }
}

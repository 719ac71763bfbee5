//! Readiness tries: a follower cluster runs [trials](tandem_action::trials) of its leader's work, and reports those that fail here and not
//! on the leader.
//!
//! `plan` chooses the trials, `compare` runs them on both clusters, `leader` is the other side of that, and `rounds` repeats it on the
//! cluster manager. Only readiness reads the result: no promotion waits for it.

mod archive;
mod compare;
mod leader;
mod plan;
mod rounds;

pub use archive::{ArchiveTrial, Leader, set_archive_trial};
pub(crate) use leader::{needs_of_standby, run_for_follower};
pub(crate) use rounds::{HANDLERS, start};

use super::{Findings, NAMED_MAX, Source, left_out, with_rest};
use plan::Scope;
use rounds::Want;
use serde::{Deserialize, Serialize};
use std::time::Duration;
use tandem_action::trials::{About, Kind};
use tandem_common::{Context, Subject};
use tandem_following::{CcrServices, roles};
use tandem_proto::history::WatchedIndex;
use tandem_security::access;
use tandem_state::ClusterState;
use tandem_state::groups::Group;

/// A result that is older than this does not count.
const AGE_MAX: Duration = Duration::from_secs(120);

/// The last result of the trials of a group, or of the followers of a leader that are in no group.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Trials {
    /// When they began, in epoch milliseconds.
    pub tried_at_millis: i64,
    /// How long ago that is.
    pub age: Duration,
    /// How many there were.
    pub count: usize,
    /// Whether the leader has run all that it had to. One of an earlier release, or OpenSearch, runs none.
    pub is_compared: bool,
    /// Those that fail here and not on the leader, by kind and subject.
    pub failed: Vec<FailedTrial>,
    /// Whether something that they depend on has changed since.
    is_outdated: bool,
    /// Why this cluster could not run them.
    own_error: Option<String>,
    /// Why the leader could not, although its release has trials.
    leader_error: Option<String>,
    /// Why this standby could not go on with its leader's archive.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    archive_problem: Option<String>,
}

/// A trial that has failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FailedTrial {
    /// What was tried.
    pub kind: Kind,
    /// On what; empty for the cluster.
    pub subject: String,
    /// Why it has failed.
    pub reason: String,
}

impl Trials {
    /// Returns why the result does not tell how things are now. That the leader is away is a problem of its own. Pure.
    fn doubt(&self, findings: &Findings) -> Option<String> {
        if let Some(error) = &self.own_error {
            Some(format!("the trials could not be run: {error}"))
        } else if self.age > AGE_MAX {
            Some(format!("the last trials are {} s old", self.age.as_secs()))
        } else if self.is_outdated {
            Some("this cluster has changed since the last trials".to_owned())
        } else {
            self.leader_error.as_ref().filter(|_| findings.is_reachable).map(|error| format!("the leader has not run the trials: {error}"))
        }
    }

    /// Returns a sentence for each kind of trial that has failed. Pure.
    fn sentences(&self) -> Vec<String> {
        let one = |failed: &FailedTrial| match failed.subject.as_str() {
            "" => failed.reason.clone(),
            subject => format!("[{subject}] {}", failed.reason),
        };
        let of_kind = |all: &[FailedTrial]| {
            let first: Vec<String> = all.iter().take(NAMED_MAX).map(one).collect();
            format!("{}: {}", all[0].kind.failure(), with_rest(first.join("; "), all.len() - first.len()))
        };
        self.failed.chunk_by(|one, next| one.kind == next.kind).map(of_kind).chain(self.archive_problem.clone()).collect()
    }

    /// Removes what only an administrator may see: reasons name files, hosts and settings.
    fn withhold(&mut self, is_shown: &dyn Fn(&str) -> bool) {
        for failed in &mut self.failed {
            if failed.kind.about() != About::Index || !is_shown(&failed.subject) {
                (failed.subject, failed.reason) = (String::new(), "an administrator sees why".to_owned());
            }
        }
        self.failed.dedup();
        if let Some(problem) = &mut self.archive_problem {
            "this cluster does not see the leader's archive: an administrator sees why".clone_into(problem);
        }
    }
}

impl Findings {
    /// Adds the result of the trials of a group or, without one, of the followers that are in none.
    #[tandem_common::boxed]
    pub(super) async fn add_trials(&mut self, services: &CcrServices, context: &Context, group: Option<&Group>, source: Source<'_>) {
        let want = match source {
            Source::Leader if self.is_reachable && matches!(context.subject, Subject::Node) => Want::Current,
            Source::Leader if self.is_reachable => Want::Recent,
            Source::Leader | Source::LastHeard(_) => Want::Last,
        };
        let scope = Scope { alias: self.leader_alias.clone(), group: group.map(|group| group.name.clone()) };
        let mut trials = match rounds::result(services, scope, want).await {
            Ok(trials) => trials,
            Err(error) => return self.add("trial", format!("the trials have no result: {error}")),
        };
        // An index that does not follow has been reported with its cause.
        trials.failed.retain(|failed| failed.kind.about() != About::Index || !self.not_followed.contains_key(&failed.subject));
        if !access::is_unlimited(&services.access, context) {
            trials.withhold(&roles::shown(services, context));
        }
        for reason in trials.doubt(self).into_iter().chain(trials.sentences()) {
            self.add("trial", reason);
        }
        self.trials = Some(trials);
    }

    /// Adds the leader's indices that the pattern of a standby matches and yet leaves out. Whoever asks about a standby means all of them.
    pub(super) fn add_left_out(&mut self, state: &ClusterState, group: &Group, listed: &[WatchedIndex], is_shown: &dyn Fn(&str) -> bool) {
        if !group.options.standby {
            return;
        }
        if let Some(names) = left_out::in_leader(state, group, listed, is_shown) {
            self.add("not_covered", format!("the pattern leaves out indices that are hidden or begin with a dot: {names}"));
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_result_is_in_doubt_if_it_is_old_outdated_or_incomplete() {
        let (reached, error) = (Findings { is_reachable: true, ..Findings::default() }, || Some("why".to_owned()));
        assert_eq!(Trials { age: AGE_MAX, ..Trials::default() }.doubt(&reached), None);
        for trials in [
            Trials { age: AGE_MAX * 2, ..Trials::default() },
            Trials { is_outdated: true, ..Trials::default() },
            Trials { own_error: error(), ..Trials::default() },
            Trials { leader_error: error(), ..Trials::default() },
        ] {
            assert!(trials.doubt(&reached).is_some(), "{trials:?}");
        }
    }

    #[test]
    fn a_limited_user_sees_only_the_failures_of_its_indices() {
        let failed = |kind, subject: &str| FailedTrial { kind, subject: subject.into(), reason: "why".into() };
        let failed = vec![failed(Kind::Copies, "mine"), failed(Kind::Copies, "other"), failed(Kind::Channel, "mine")];
        let mut trials = Trials { failed, ..Trials::default() };
        trials.withhold(&|index| index == "mine");
        let copies = "indices have too few copies for a write: [mine] why; an administrator sees why";
        assert_eq!(trials.sentences(), [copies, "notification channels may not be called: an administrator sees why"]);
    }
}

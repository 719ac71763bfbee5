//! The problems of a follower: a silent leader, a pause, and members that do not keep up.

use super::{Finder, of_group};
use crate::Assessment;
use crate::election::LeadStatus;
use crate::findings::describe_not_followed;
use crate::leadership::Leadership;
use crate::observations::Observations;
use std::collections::BTreeMap;
use tandem_api::problem::Severity::{Critical, Unknown, Warning};
use tandem_api::problem::{ProblemKind, Severity};
use tandem_api::protection::{PAIR_GROUP, ReplicaState};
use tandem_api::text::quoted;
use tandem_common::ErrorClass;
use tandem_state::groups::Group;
use tandem_state::pause_cause::PauseCause;

/// A standby that is further behind no longer counts as having the data.
const CRITICAL_LAG_SECONDS: f64 = 300.0;

/// What a follower can tell of a leader that does not answer it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaderSilence {
    /// It runs, and refuses this cluster. A failover would give a split brain.
    Refuses,
    /// A voter confirms that it still renews its leader lease.
    StillLeads,
    /// The witness is silent too, so this cluster may be the one that is cut off.
    WitnessToo,
    /// If it is lost, this cluster wins the election.
    FailsOverByItself,
    /// If it is lost, only an operator can promote a cluster.
    NeedsOperator,
}

/// Returns `None` unless this cluster follows a leader that has not answered.
pub(crate) fn leader_silence(
    group: &Group,
    seen: &Observations<'_>,
    assessment: &Assessment,
) -> Option<LeaderSilence> {
    if !group.is_followed() {
        return None;
    }
    let error = seen.group_survey(group).err()?;
    let is_witness_silent =
        assessment
            .election
            .as_ref()
            .is_some_and(|LeadStatus { record, report, .. }| {
                record.is_automatic()
                    && matches!(report.voters.get(&record.terms.witness.uuid), Some(Some(_)))
            });

    Some(if assessment.leadership == Leadership::TakingOver {
        // It has won the election, and follows only until its promotion is committed.
        LeaderSilence::FailsOverByItself
    } else if error.class() == ErrorClass::Forbidden {
        LeaderSilence::Refuses
    } else if seen.lease.is_cut_off_from_holder {
        LeaderSilence::StillLeads
    } else if is_witness_silent {
        LeaderSilence::WitnessToo
    } else if assessment.failover.would_happen {
        LeaderSilence::FailsOverByItself
    } else {
        LeaderSilence::NeedsOperator
    })
}

impl Finder<'_> {
    pub(super) fn following(&mut self) {
        let Self {
            here, peer, group, ..
        } = *self;
        let survey = self.seen.group_survey(group);
        if let Err(error) = &survey
            && let Some(silence) = leader_silence(group, self.seen, self.assessment)
        {
            let message = format!("{here} does not reach its leader {peer}: {error}");
            self.list.add(
                Critical,
                ProblemKind::LeaderUnreachable,
                &message,
                &self.advice_on_silence(silence),
            );
            if silence == LeaderSilence::NeedsOperator && group.leaders_partner.is_none() {
                self.promote();
            }
        }

        if let Some(cause) = group.pause_cause() {
            let message = format!(
                "the replication{} is paused in {here}: {}",
                of_group("of", group),
                group.reason
            );
            if cause == PauseCause::LeaderPutBack {
                let advice = format!(
                    "{here} has the newer state: fail over to keep it. To take the older state, run `tandem {} --force`.",
                    self.resume_command()
                );
                self.list
                    .add(Critical, ProblemKind::LeaderPutBack, &message, &advice);
                self.promote();
            } else {
                self.paused(ProblemKind::GroupPaused, &message, cause);
            }
            return;
        }

        // A silent leader is one problem, and not one for each index.
        let mut by_state: BTreeMap<ReplicaState, BTreeMap<String, String>> = BTreeMap::new();
        for (name, replica) in &self.assessment.replicas.0 {
            if survey.is_ok() || replica.state != ReplicaState::Disconnected {
                by_state
                    .entry(replica.state)
                    .or_default()
                    .insert(name.clone(), replica.blocker.clone().unwrap_or_default());
            }
        }
        for (state, indices) in by_state.iter().rev() {
            self.replicas(*state, indices);
        }
    }

    fn promotion_command(&self) -> String {
        if self.group.options.standby {
            format!("dr failover --to {}", quoted(self.here))
        } else {
            format!("replication promote --group {}", quoted(&self.group.name))
        }
    }

    fn promote(&mut self) {
        let words = self.promotion_command();
        let cost = format!(
            "{} becomes the leader. Data loss: {}.",
            self.here, self.assessment.data_loss.description
        );
        self.list.command(self.here, &words, Some(&cost));
    }

    /// Replication that does not flow is critical unless the voters count this cluster as in sync.
    fn severity_by_loss(&self) -> Severity {
        if self.assessment.failover.is_in_sync {
            Warning
        } else {
            Critical
        }
    }

    fn advice_on_silence(&self, silence: LeaderSilence) -> String {
        let Self {
            here, peer, group, ..
        } = *self;
        let check = format!("Check that {peer} runs, and the network to its transport port.");
        match (silence, &group.leaders_partner) {
            (LeaderSilence::Refuses, _) => format!(
                "{peer} runs, but refuses {here}. If {here} was replaced, stop it and wipe its disks. If the pair was removed there, \
                 run `tandem dr remove` here too. Otherwise restore its trust and permissions."
            ),
            (LeaderSilence::StillLeads, _) => {
                format!(
                    "{peer} still renews its leader lease, so do not fail over. Check the network between the two."
                )
            }
            (LeaderSilence::WitnessToo, _) => {
                let way_out = if self.seen.may_give_up_peer() {
                    let promotion = self.promotion_command();
                    format!(
                        "Only if you are certain that {peer} is down, run `tandem {promotion} --accept-two-leaders` at {here}."
                    )
                } else {
                    "If both stay away for five minutes, the status says how to go on without them."
                        .to_owned()
                };
                format!(
                    "The witness is unreachable too, so {here} may be the one that is cut off. Bring back either. {way_out}"
                )
            }
            (LeaderSilence::FailsOverByItself, _) => {
                format!(
                    "If {peer} is lost, {here} takes over by itself within seconds. Otherwise check the network between the two."
                )
            }
            (LeaderSilence::NeedsOperator, Some(partner)) => format!(
                "{check} If it is lost, {partner} is the cluster to fail over to, unless it leads. Then connect {here} to {partner}, and \
                 follow that with `tandem replication group edit {} --from CONNECTION` at {here}.",
                quoted(&group.name)
            ),
            (LeaderSilence::NeedsOperator, None) => format!("{check} If it is lost, fail over."),
        }
    }

    fn resume_command(&self) -> String {
        if self.group.name == PAIR_GROUP {
            "replication resume --all".to_owned()
        } else {
            format!("replication resume --group {}", quoted(&self.group.name))
        }
    }

    /// Adds one problem for all members in a state.
    fn replicas(&mut self, state: ReplicaState, indices: &BTreeMap<String, String>) {
        let Self {
            here, peer, group, ..
        } = *self;
        let mut message = format!(
            "in {here}, {}",
            describe_not_followed(indices, indices.len())
        );
        let (severity, kind, advice) = match state {
            ReplicaState::InSync
            | ReplicaState::Following
            | ReplicaState::OutOfSync
            | ReplicaState::LeaderDeleted => return,
            ReplicaState::Paused => {
                let causes = indices
                    .keys()
                    .filter_map(|name| self.state.replications.get(name)?.pause_cause());
                let cause = causes
                    .max_by_key(|cause| cause.needs_forced_resume())
                    .unwrap_or(PauseCause::Other);
                return self.paused(ProblemKind::FollowerPaused, &message, cause);
            }
            ReplicaState::Behind => {
                let lag = self.assessment.replicas.lag();
                message = format!(
                    "{here} is {:.0} s and at least {} operations behind {peer}",
                    lag.seconds, lag.operations
                );
                let severity = if lag.seconds > CRITICAL_LAG_SECONDS {
                    self.severity_by_loss()
                } else {
                    Warning
                };
                (
                    severity,
                    ProblemKind::FollowerLag,
                    "If that does not shrink, its disks or processors, or the link, are too slow for the writes.",
                )
            }
            ReplicaState::Missing
                if indices
                    .keys()
                    .any(|name| group.follow_errors().contains_key(name)) =>
            {
                (
                    Critical,
                    ProblemKind::GroupIncomplete,
                    "A failover would lack these. They are tried again once the cause is gone.",
                )
            }
            ReplicaState::Bootstrapping | ReplicaState::Resyncing | ReplicaState::Missing => (
                self.severity_by_loss(),
                ProblemKind::Copying,
                "This ends by itself when the copy is complete.",
            ),
            ReplicaState::Failed => (
                Critical,
                ProblemKind::FollowerFailed,
                "They are tried again once the cause is gone.",
            ),
            ReplicaState::Disconnected => (
                self.severity_by_loss(),
                ProblemKind::FollowerInterrupted,
                "It tries again by itself. The leader's index may lack a primary.",
            ),
            ReplicaState::Blocked => (
                Critical,
                ProblemKind::FollowerBlocked,
                "Replication resumes by itself once each primary shard is allocated and has disk space.",
            ),
            ReplicaState::Promoted => (
                Critical,
                ProblemKind::PartlyPromoted,
                "Promote all other indices too, or let these indices follow again.",
            ),
            ReplicaState::Unknown => (
                Unknown,
                ProblemKind::FollowerSilent,
                "Ask again. If this stays, a node hangs or is overloaded.",
            ),
        };
        self.list.add(severity, kind, &message, advice);
    }

    fn paused(&mut self, kind: ProblemKind, message: &str, cause: PauseCause) {
        let resume = self.resume_command();
        let mut advice = cause.advice().to_owned();
        if self.group.is_paused() && self.group.options.standby && self.state.security.is_some() {
            advice = format!(
                "{advice} Until then, users and tokens that were revoked at {} can still sign in at {}.",
                self.peer, self.here
            );
        }
        self.list.add(Critical, kind, message, &advice);
        if cause.needs_forced_resume() {
            let cost = format!(
                "{} takes the state of {}. What only it has is set aside.",
                self.here, self.peer
            );
            self.list
                .command(self.here, &format!("{resume} --force"), Some(&cost));
        } else {
            self.list.command(self.here, &resume, None);
        }
    }
}

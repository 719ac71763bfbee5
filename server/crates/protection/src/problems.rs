//! Says what is wrong with the replication and the failover of a group, each with its remedy. Causes come before their effects.

use crate::Assessment;
use crate::election::{self, LeadStatus};
use crate::findings::{describe_not_followed, named};
use crate::labels::ClusterLabels;
use crate::leadership::Leadership;
use crate::observations::Observations;
use crate::sync::GroupSynchronous;
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_api::client::segment;
use tandem_api::problem::Severity::{Critical, Unknown, Warning};
use tandem_api::problem::{Problem, ProblemKind, Remedy, RemedyCommand, Severity};
use tandem_api::protection::{PAIR_GROUP, ReplicaState};
use tandem_api::text::{confirmed_request, counted, quoted};
use tandem_cluster::lead::Objection;
use tandem_common::settings::catalogue::ALONE_AFTER;
use tandem_common::settings::catalogue::{CLUSTER_READ_ONLY, CLUSTER_READ_ONLY_ALLOW_DELETE};
use tandem_common::{ErrorClass, wording};
use tandem_state::ClusterState;
use tandem_state::groups::{Group, PromotedStandby, Unreplicated};
use tandem_state::pause_cause::PauseCause;
use tandem_state::synchronous::PartState;

/// A standby that is further behind no longer counts as having the data.
const CRITICAL_LAG_SECONDS: f64 = 300.0;
/// For how long the attempts of an automatic rejoin may fail before that is a problem.
const REJOIN_GRACE: Duration = Duration::from_secs(30);

/// Collects the problems that one cluster finds.
pub(crate) struct ProblemList<'a> {
    pub(crate) cluster: &'a str,
    pub(crate) found: Vec<Problem>,
}

impl<'a> ProblemList<'a> {
    pub(crate) fn new(cluster: &'a str) -> Self {
        Self { cluster, found: Vec::new() }
    }

    pub(crate) fn add(&mut self, severity: Severity, kind: ProblemKind, message: &str, advice: &str) -> &mut Self {
        let remedy = Remedy { advice: advice.to_owned(), commands: Vec::new() };
        self.found.push(Problem {
            kind,
            severity,
            cluster: self.cluster.to_owned(),
            message: wording::plain(message),
            remedy,
            caused_by: None,
        });
        self
    }

    /// Adds a command to the last problem. `words` is what follows `tandem`.
    pub(crate) fn command(&mut self, cluster: &str, words: &str, cost: Option<&str>) -> &mut Self {
        let command = RemedyCommand {
            command: format!("tandem {words}"),
            cluster: Some(cluster.to_owned()),
            cluster_uuid: None,
            cost: cost.map(str::to_owned),
        };
        if let Some(problem) = self.found.last_mut() {
            problem.remedy.commands.push(command);
        }
        self
    }

    /// Adds a command that works at either cluster of a pair.
    fn command_at_either(&mut self, words: &str) {
        if let Some(problem) = self.found.last_mut() {
            problem.remedy.commands.push(RemedyCommand {
                command: format!("tandem {words}"),
                cluster: None,
                cluster_uuid: None,
                cost: None,
            });
        }
    }

    /// Adds the command by which the `former` leader of a group follows the `new` one.
    pub(crate) fn rejoin(&mut self, group: &str, former: &str, new: &str) {
        let cost = format!(
            "{former} takes the state of {new}. Writes that only {former} has are set aside as lost writes, which can be replayed."
        );
        self.command(former, &rejoin_command(group), Some(&cost));
    }
}

/// Returns the words of the command that makes a former leader follow.
pub fn rejoin_command(group: &str) -> String {
    if group == PAIR_GROUP { "dr rejoin".to_owned() } else { format!("replication rejoin --group {}", quoted(group)) }
}

/// Returns what an operator calls the indices of a group. The owner of a pair has never made one, so it is not named.
pub(crate) fn of_group(preposition: &str, group: &Group) -> String {
    if group.name == PAIR_GROUP { String::new() } else { format!(" {preposition} the group {}", group.name) }
}

/// Ends the advice for a cluster that has been silent only briefly.
pub(crate) const LATER_ADVICE: &str =
    "If it stays away for five minutes, the status says how to go on without it. `tandem dr --help` has the commands.";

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
pub(crate) fn leader_silence(group: &Group, seen: &Observations<'_>, assessment: &Assessment) -> Option<LeaderSilence> {
    if !group.is_followed() {
        return None;
    }
    let error = seen.group_survey(group).err()?;
    let is_witness_silent = assessment.election.as_ref().is_some_and(|LeadStatus { record, report, .. }| {
        record.is_automatic() && matches!(report.voters.get(&record.terms.witness.uuid), Some(Some(_)))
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

struct Finder<'a> {
    state: &'a ClusterState,
    group: &'a Group,
    seen: &'a Observations<'a>,
    assessment: &'a Assessment,
    here: &'a str,
    peer: &'a str,
    list: ProblemList<'a>,
}

pub(crate) fn find(state: &ClusterState, group: &Group, seen: &Observations<'_>, assessment: &Assessment) -> Vec<Problem> {
    let ClusterLabels { here, peer } = &ClusterLabels::new(state, &group.peer);
    let mut finder = Finder { state, group, seen, assessment, here, peer, list: ProblemList::new(here) };
    finder.leadership();
    if group.is_followed() {
        finder.following();
    }
    // On a follower, anything that was found so far is the cause of being out of sync.
    if let Some(sync) = &assessment.sync
        && finder.list.found.is_empty()
    {
        finder.sync(sync);
    }
    finder.cluster_blocks();
    if let Some(election) = &assessment.election {
        finder.voters(election);
    }
    finder.list.found
}

impl Finder<'_> {
    fn leadership(&mut self) {
        let Self { here, peer, group, .. } = *self;
        let to_group = of_group("to", group);
        match self.assessment.leadership {
            _ if !self.seen.lease.has_cluster_manager => {
                let message = format!("a node of {here} has no cluster manager, so what it knows may be old");
                self.list.add(Unknown, ProblemKind::NoClusterManager, &message, &format!("Bring a majority of the nodes of {here} back."));
            }
            Leadership::Leading | Leadership::Following => {}
            Leadership::TakingOver if group.must_ask_standby() => {
                let message = format!("{here} has just started, and holds writes until it has asked whether {peer} has taken over");
                self.list.add(Critical, ProblemKind::LeaderChanging, &message, "This ends by itself within 5 s.");
            }
            Leadership::Deposed if group.is_replaced() => self.replaced(),
            Leadership::TakingOver | Leadership::HandingOver => {
                let message = format!("{here} pauses writes{to_group} while the leader changes");
                self.list.add(Critical, ProblemKind::LeaderChanging, &message, "This ends by itself, normally within seconds.");
            }
            Leadership::NoQuorum if self.state.unvalidated_reason(self.group).is_some() => {
                let message = format!("{here} takes no writes{to_group}: it was revived from one node, and may lack data");
                let advice = format!("Fail over to {peer}. If that is lost or further behind, run `tandem replication keep` at {here}.");
                self.list.add(Critical, ProblemKind::UnsafeBootstrap, &message, &advice);
            }
            Leadership::NoQuorum => {
                let message = format!("{here} takes no writes{to_group}, because neither {peer} nor the witness renews its lease");
                let mut advice =
                    format!("After a start this ends within seconds. Otherwise bring back {peer} or the witness. {peer} may lead by now.");
                let may_lead_alone = group.name == PAIR_GROUP && self.seen.may_give_up_peer();
                if may_lead_alone {
                    advice = format!("{advice} If you are certain that it does not, {here} can take writes without both.");
                } else if group.name == PAIR_GROUP {
                    advice = format!("{advice} {LATER_ADVICE}");
                }
                self.list.add(Critical, ProblemKind::LeadLost, &message, &advice);
                if may_lead_alone {
                    self.list.command(here, "dr lead-alone", Some(&format!("If {peer} leads after all, both clusters take writes.")));
                }
            }
            Leadership::Deposed => self.deposed(),
        }
    }

    fn deposed(&mut self) {
        let Self { here, peer, group, .. } = *self;
        let message = format!("{peer} is the leader{}, and {here} does not follow it yet", of_group("of", group));
        let election = self.assessment.election.as_ref();
        let rejoins_by_itself = election.is_some_and(|status| status.record.terms.rejoin);

        let mut advice = if rejoins_by_itself {
            format!("{here} follows by itself once it reaches {peer}.")
        } else {
            format!("Let {here} rejoin as soon as it reaches {peer}.")
        };
        if self.seen.may_give_up_peer() {
            advice = format!("{advice} {}", election::advice_without_successor(here, peer));
        }
        self.list.add(Critical, ProblemKind::LeadLost, &message, &advice);
        if !rejoins_by_itself {
            self.list.rejoin(&group.name, here, peer);
        }

        // A rejoin always fails while shards start, or while the other cluster is away or not yet promoted.
        let failure = election.and_then(|status| status.report.failure.as_ref().filter(|_| status.report.failing_for >= REJOIN_GRACE));
        if let Some(failure) = failure.filter(|_| rejoins_by_itself) {
            let advice = format!("It tries again by itself. Remove the cause, which `tandem doctor` at {here} may explain.");
            self.list.add(Warning, ProblemKind::RejoinFailed, &format!("{here} cannot rejoin: {failure}"), &advice);
        }
    }

    fn replaced(&mut self) {
        let Self { here, peer, group, .. } = *self;
        let data = match group.promoted_standby() {
            Some(PromotedStandby::Successor(Some(unreplicated))) => describe_unreplicated(unreplicated, here, peer),
            _ => format!("it is not known yet whether {here} has writes that {peer} lacks"),
        };
        let message = format!("{peer} has replaced {here}, which refuses writes and does not follow yet; {data}");
        let mut advice = format!("Let {here} rejoin as the standby.");
        if self.seen.may_give_up_peer() {
            advice = format!("{advice} If {peer} is lost for good, `tandem dr remove` at {here} lets {here} take writes again.");
        }
        self.list.add(Critical, ProblemKind::LeadLost, &message, &advice).rejoin(&group.name, here, peer);
    }

    fn cluster_blocks(&mut self) {
        let Self { here, state, group, .. } = *self;
        for setting in [&CLUSTER_READ_ONLY, &CLUSTER_READ_ONLY_ALLOW_DELETE].into_iter().filter(|setting| setting.get(state)) {
            let effect = if group.is_followed() { "can neither replicate nor take over" } else { "refuses writes" };
            let layer = if state.transient.get(setting.key).is_some() { "transient" } else { "persistent" };
            self.list.add(
                Critical,
                ProblemKind::ReadOnly,
                &format!("{here} {effect}, because {setting} is set"),
                "Lift the block if it is no longer wanted.",
            );
            self.list.command(here, &format!(r#"req PUT /_cluster/settings --body '{{"{layer}": {{"{setting}": null}}}}'"#), None);
        }
    }

    fn is_leader_silent(&self) -> bool {
        self.group.is_followed() && self.seen.group_survey(self.group).is_err()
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
        let cost = format!("{} becomes the leader. Data loss: {}.", self.here, self.assessment.data_loss.description);
        self.list.command(self.here, &words, Some(&cost));
    }

    /// Replication that does not flow is critical unless the voters count this cluster as in sync.
    fn severity_by_loss(&self) -> Severity {
        if self.assessment.failover.is_in_sync { Warning } else { Critical }
    }

    fn following(&mut self) {
        let Self { here, peer, group, .. } = *self;
        let survey = self.seen.group_survey(group);
        if let Err(error) = &survey
            && let Some(silence) = leader_silence(group, self.seen, self.assessment)
        {
            let message = format!("{here} does not reach its leader {peer}: {error}");
            self.list.add(Critical, ProblemKind::LeaderUnreachable, &message, &self.advice_on_silence(silence));
            if silence == LeaderSilence::NeedsOperator && group.leaders_partner.is_none() {
                self.promote();
            }
        }

        if group.is_paused() {
            let message = format!("the replication{} is paused in {here}: {}", of_group("of", group), group.reason);
            if PauseCause::of(&group.reason) == PauseCause::LeaderPutBack {
                let advice = format!(
                    "{here} has the newer state: fail over to keep it. To take the older state, run `tandem {} --force`.",
                    self.resume_command()
                );
                self.list.add(Critical, ProblemKind::LeaderPutBack, &message, &advice);
                self.promote();
            } else {
                self.paused(ProblemKind::GroupPaused, &message, PauseCause::of(&group.reason));
            }
            return;
        }

        // A silent leader is one problem, and not one for each index.
        let mut by_state: BTreeMap<ReplicaState, BTreeMap<String, String>> = BTreeMap::new();
        for (name, replica) in &self.assessment.replicas.0 {
            if survey.is_ok() || replica.state != ReplicaState::Disconnected {
                by_state.entry(replica.state).or_default().insert(name.clone(), replica.blocker.clone().unwrap_or_default());
            }
        }
        for (state, indices) in by_state.iter().rev() {
            self.replicas(*state, indices);
        }
    }

    fn advice_on_silence(&self, silence: LeaderSilence) -> String {
        let Self { here, peer, group, .. } = *self;
        let check = format!("Check that {peer} runs, and the network to its transport port.");
        match (silence, &group.leaders_partner) {
            (LeaderSilence::Refuses, _) => format!(
                "{peer} runs, but refuses {here}. If {here} was replaced, stop it and wipe its disks. If the pair was removed there, \
                 run `tandem dr remove` here too. Otherwise restore its trust and permissions."
            ),
            (LeaderSilence::StillLeads, _) => {
                format!("{peer} still renews its leader lease, so do not fail over. Check the network between the two.")
            }
            (LeaderSilence::WitnessToo, _) => {
                let way_out = if self.seen.may_give_up_peer() {
                    let promotion = self.promotion_command();
                    format!("Only if you are certain that {peer} is down, run `tandem {promotion} --accept-two-leaders` at {here}.")
                } else {
                    "If both stay away for five minutes, the status says how to go on without them.".to_owned()
                };
                format!("The witness is unreachable too, so {here} may be the one that is cut off. Bring back either. {way_out}")
            }
            (LeaderSilence::FailsOverByItself, _) => {
                format!("If {peer} is lost, {here} takes over by itself within seconds. Otherwise check the network between the two.")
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
        let Self { here, peer, group, .. } = *self;
        let mut message = format!("in {here}, {}", describe_not_followed(indices, indices.len()));
        let (severity, kind, advice) = match state {
            ReplicaState::InSync | ReplicaState::Following | ReplicaState::OutOfSync | ReplicaState::LeaderDeleted => return,
            ReplicaState::Paused => {
                let causes = indices.keys().filter_map(|name| self.state.replications.get(name)?.pause_cause());
                let cause = causes.max_by_key(|cause| cause.needs_forced_resume()).unwrap_or(PauseCause::Other);
                return self.paused(ProblemKind::FollowerPaused, &message, cause);
            }
            ReplicaState::Behind => {
                let lag = self.assessment.replicas.lag();
                message = format!("{here} is {:.0} s and at least {} operations behind {peer}", lag.seconds, lag.operations);
                let severity = if lag.seconds > CRITICAL_LAG_SECONDS { self.severity_by_loss() } else { Warning };
                (
                    severity,
                    ProblemKind::FollowerLag,
                    "If that does not shrink, its disks or processors, or the link, are too slow for the writes.",
                )
            }
            ReplicaState::Missing if indices.keys().any(|name| group.follow_errors().contains_key(name)) => {
                (Critical, ProblemKind::GroupIncomplete, "A failover would lack these. They are tried again once the cause is gone.")
            }
            ReplicaState::Bootstrapping | ReplicaState::Resyncing | ReplicaState::Missing => {
                (self.severity_by_loss(), ProblemKind::Copying, "This ends by itself when the copy is complete.")
            }
            ReplicaState::Failed => (Critical, ProblemKind::FollowerFailed, "They are tried again once the cause is gone."),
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
            ReplicaState::Promoted => {
                (Critical, ProblemKind::PartlyPromoted, "Promote all other indices too, or let these indices follow again.")
            }
            ReplicaState::Unknown => (Unknown, ProblemKind::FollowerSilent, "Ask again. If this stays, a node hangs or is overloaded."),
        };
        self.list.add(severity, kind, &message, advice);
    }

    fn paused(&mut self, kind: ProblemKind, message: &str, cause: PauseCause) {
        let resume = self.resume_command();
        let mut advice = cause.advice().to_owned();
        if self.group.is_paused() && self.group.options.standby && self.state.security.is_some() {
            advice =
                format!("{advice} Until then, users and tokens that were revoked at {} can still sign in at {}.", self.peer, self.here);
        }
        self.list.add(Critical, kind, message, &advice);
        if cause.needs_forced_resume() {
            let cost = format!("{} takes the state of {}. What only it has is set aside.", self.here, self.peer);
            self.list.command(self.here, &format!("{resume} --force"), Some(&cost));
        } else {
            self.list.command(self.here, &resume, None);
        }
    }

    fn sync(&mut self, sync: &GroupSynchronous) {
        let Self { here, peer, group, .. } = *self;
        let follower = if group.is_followed() { here } else { peer };
        let links = &self.seen.links;
        if links.is_replaced {
            let advice =
                format!("If {peer} was rebuilt, run `tandem protect` again with {here} first, or send _rejoin to the new cluster.");
            self.list.add(Critical, ProblemKind::FollowerReplaced, &format!("another cluster answers in the place of {peer}"), &advice);
        }
        if !sync.blocked.is_empty() {
            return self.refused_writes(sync);
        }

        let incomplete: Vec<String> = sync.incomplete.iter().cloned().collect();
        let which = if incomplete.is_empty() { "the cluster metadata".to_owned() } else { named(&incomplete, incomplete.len()) };
        let is_away = links.connected.is_empty() && !links.disconnected.is_empty();
        let advice = format!("{follower} catches up by itself once it is reachable and has no other problem.");
        match sync.state {
            PartState::Alone => {
                self.list.add(
                    Critical,
                    ProblemKind::SynchronousAlone,
                    &format!("writes are acknowledged without {follower}: {which}"),
                    &advice,
                );
            }
            PartState::Joining | PartState::Awaited => {
                let is_safe = self.assessment.failover.is_in_sync || self.state.is_group_complete(&group.name, &group.peer.uuid);
                let message = format!("{follower} is not in sync yet: {which}");
                self.list.add(if is_safe { Warning } else { Critical }, ProblemKind::SynchronousJoining, &message, &advice);
            }
            PartState::Complete => {}
        }
        if is_away && sync.state != PartState::Alone {
            self.list.add(
                Critical,
                ProblemKind::FollowerDisconnected,
                &format!("{follower} receives no writes{}", of_group("to", group)),
                &advice,
            );
        }
    }

    fn refused_writes(&mut self, sync: &GroupSynchronous) {
        let Self { here, peer, group, state, .. } = *self;
        let message = format!("writes are refused, because {peer} does not confirm them: {}", named(&sync.blocked, sync.blocked.len()));
        let mut advice = format!(
            "Bring {peer} back, or resume its replication. If it was restored from a disk backup, run `tandem replication keep` there. \
             To take writes without it, first make sure that it was not promoted."
        );
        // Without the witness too, the lease is about to end, and to stop waiting for the standby would not bring writes back.
        let election = self.assessment.election.as_ref().filter(|status| status.record.is_automatic());
        let is_witness_lost = election.is_some_and(|status| election::witness_failure(&status.record, &status.report).is_some());
        if group.name == PAIR_GROUP && is_witness_lost && self.seen.links.connected.is_empty() {
            let advice = format!("Bring back {peer} or the witness. {LATER_ADVICE}");
            self.list.add(Critical, ProblemKind::SynchronousMissing, &message, &advice);
            return;
        }
        if group.options.standby {
            advice = format!("{advice} Running `tandem protect` again, with `--without-standby stop`, later restores the wait.");
        }
        self.list.add(Critical, ProblemKind::SynchronousMissing, &message, &advice);

        let cost = format!("From now on, writes continue whenever {peer} is away, and are lost if {here} is lost meanwhile.");
        let mut indices: Vec<&str> = sync.blocked.iter().map(String::as_str).collect();
        // The option of the group also holds for future indices, but the setting of an index overrides it.
        if sync.alone_after == Some(None) {
            let path = format!("/_plugins/_replication/_group/{}/_alone_after?accept_data_loss=true", segment(&group.name));
            let request = || confirmed_request("PUT", &path, r#"{"alone_after": "1s"}"#, &cost);
            let words = if group.name == PAIR_GROUP { "dr lead-alone".to_owned() } else { request() };
            self.list.command(here, &words, Some(&cost));
            indices.retain(|name| state.indices.get(*name).is_some_and(|index| index.settings.get(ALONE_AFTER.key).is_some()));
        }
        if !indices.is_empty() {
            let path = format!("/{}/_settings?accept_data_loss=true", segment(&indices.join(",")));
            self.list.command(here, &confirmed_request("PUT", &path, &format!(r#"{{"{ALONE_AFTER}": "1s"}}"#), &cost), Some(&cost));
        }
    }

    fn voters(&mut self, election: &LeadStatus) {
        let Self { here, group, .. } = *self;
        let LeadStatus { record, report, .. } = election;
        if let Some(until) = self.state.maintenance_until(&group.name, self.seen.now_millis) {
            let message = format!("automatic failover is suspended for maintenance until {}", crate::events::clock_time(until));
            let advice = "It resumes by itself at that time. End the maintenance earlier when the work is done.";
            self.list.add(Warning, ProblemKind::Maintenance, &message, advice);
            // Only the leader changes the window.
            if !self.is_leader_silent() {
                self.list.command_at_either("dr maintenance off");
            }
        }
        if let Some((_, reason)) = report.fault.as_ref().filter(|_| report.is_handing_over) {
            let message = format!("{here} hands over to {}, because {reason}", self.peer);
            self.list.add(Critical, ProblemKind::LeaderChanging, &message, "This takes a few seconds.");
        }

        if let Some(failure) = election::witness_failure(record, report) {
            let severity = if report.voters.contains_key(&record.terms.witness.uuid) { Warning } else { Unknown };
            let advice = "Without it no cluster can take over, and writes stop if the standby is lost too. Start it again with its data.";
            self.list.add(severity, ProblemKind::WitnessLost, &failure, advice);
        }
        if let Some(Some(error)) = report.voters.get(&group.peer.uuid) {
            let message = format!("{here} gets no vote from {}: {error}", self.peer);
            self.list.add(Warning, ProblemKind::VoterUnreachable, &message, "Check that it runs, and the network to its transport port.");
        }
        for (voter, objection) in &report.objections {
            let message = format!("the voter {} refuses {here}: {}", record.name_of(voter), election::describe_objection(*objection));
            self.list.add(Warning, ProblemKind::VoterObjects, &message, advice_on_objection(*objection));
        }
        if election.is_forced {
            let message = format!("{here} leads without a quorum, because an operator forced it");
            self.list.add(Warning, ProblemKind::LeadForced, &message, "This ends when the witness or the other cluster is back.");
        }

        let failover = &self.assessment.failover;
        let is_explained =
            self.list.found.iter().any(|problem| problem.kind == ProblemKind::Maintenance || problem.kind.traits().ends_by_itself);
        if group.is_followed() && failover.is_automatic && !failover.would_happen && !is_explained {
            let message = format!("{here} would not become the leader{} by itself: {}", of_group("of", group), failover.reason);
            self.list.add(Warning, ProblemKind::NoTakeover, &message, "Until that is fixed, only a manual failover is possible.");
        }
    }
}

fn describe_unreplicated(Unreplicated { operations, other_indices }: Unreplicated, former: &str, new: &str) -> String {
    let indices = format!("{} that {new} lacks or that cannot be compared", counted(other_indices, "index"));
    match (operations, other_indices) {
        (0, 0) => format!("{new} has every write of {former}"),
        (_, 0) => format!("{former} has {} that {new} lacks", counted(operations, "write")),
        (0, _) => format!("{former} has {indices}"),
        (_, _) => format!("{former} has {} that {new} lacks, and {indices}", counted(operations, "write")),
    }
}

fn advice_on_objection(objection: Objection) -> &'static str {
    match objection {
        Objection::Waiting => "After a start this ends by itself within seconds.",
        Objection::Unsure => {
            "This ends once that voter has heard the other two. If one is lost for good, run `tandem replication keep` on that voter."
        }
        Objection::Behind => {
            "This ends once the leader has seen this cluster catch up. Bring the leader back if you can: a promotion may lose writes."
        }
        Objection::Cloned => "This does not end by itself. Stop the copy, and run `tandem replication keep` on the cluster that stays.",
        Objection::Barred => {
            "This does not end by itself. Stop this cluster, or start it with --new-identity. To keep it instead, stop the other, and \
             run `tandem replication keep` here."
        }
    }
}

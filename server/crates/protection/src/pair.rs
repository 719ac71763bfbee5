//! Joins the reports of two clusters into the status of their pair. The result does not depend on which of them asks.

use crate::data_loss;
use crate::labels::ClusterLabels;
use crate::observations::Observed;
use crate::problems::ProblemList;
use crate::site::{ArchiveReport, SiteReport, SiteRole};
use std::cmp::Reverse;
use std::collections::BTreeSet;
use tandem_api::problem::Problem;
use tandem_api::problem::Severity::{Critical, Note, Unknown, Warning};
use tandem_api::protection::{
    ArchiveSummary, DataLoss, FailoverOutlook, LossExtent, PairReplication, ProtectionState, ProtectionStatus, Site,
};
use tandem_common::units::iso_time;
use tandem_state::ClusterState;
use tandem_state::groups::{Group, Peer, PromotedStandby};

/// How many changes of the leader a status lists.
const EVENTS_MAX: usize = 10;
/// The kinds of problem that both clusters find. The status lists them once.
const FOUND_BY_BOTH: [&str; 6] =
    ["archive_stopped", "maintenance", "witness_lost", "leader_changing", "synchronous_alone", "synchronous_joining"];
/// The kinds that a healthy pair has for a moment when an index or a definition is created, changed or deleted.
const TRANSIENT_KINDS: [&str; 14] = [
    "copying",
    "follower_silent",
    "follower_interrupted",
    "follower_blocked",
    "follower_paused",
    "follower_disconnected",
    "synchronous_joining",
    "synchronous_missing",
    "no_takeover",
    "metadata_differs",
    "preflight_missing",
    "preflight_failed",
    "archive_behind",
    "no_evidence",
];
/// The kinds whose messages name no index, user, file or setting, so that anybody who may ask for the status may read them.
const PUBLIC_KINDS: [&str; 20] = [
    "revoked",
    "standby_cloned",
    "upgrade_pending",
    "users_unchecked",
    "no_standby",
    "two_leaders",
    "leader_unreachable",
    "standby_unreachable",
    "leader_changing",
    "lead_lost",
    "maintenance",
    "witness_lost",
    "voter_unreachable",
    "follower_lag",
    "follower_disconnected",
    "disk_full",
    "disk_slow",
    "disk_stalled",
    "disk_failing",
    "deletions_not_replicated",
];

/// The reports of both clusters.
#[derive(Clone, Debug)]
pub struct Reports {
    pub own: SiteReport,
    pub peer: PeerAnswer,
}

/// What the other cluster has answered.
#[derive(Clone, Debug)]
pub enum PeerAnswer {
    Report(Box<SiteReport>),
    /// No connection reaches it.
    Unreachable(String),
    /// It answers, but has no group with this cluster.
    NotPaired,
    /// It has revoked this cluster.
    Revoked,
    /// It answers, but gives no report.
    NoReport(String),
    /// It has nodes of a release that cannot report.
    NotUpgraded,
}

/// One cluster of the pair.
struct Member<'a> {
    identity: Peer,
    report: Option<&'a SiteReport>,
    is_reachable: Option<bool>,
}

impl Member<'_> {
    fn role(&self) -> Option<SiteRole> {
        self.report.map(|report| report.role)
    }

    fn site(&self) -> Site {
        let Peer { name, uuid } = self.identity.clone();
        Site { name, uuid, reachable: self.is_reachable, takes_writes: self.report.map(|report| report.takes_writes && !report.is_full) }
    }
}

/// Returns the status of a cluster that is in no pair.
pub fn without_pair(state: &ClusterState, archive: ArchiveReport) -> ProtectionStatus {
    let here = &state.cluster_name;
    let mut list = ProblemList::new(here);
    let witnessed = state.leads.votes.values().find(|vote| vote.record.is_automatic() && !vote.record.is_contender(&state.cluster_uuid));
    let mut message = format!("{here} has no standby");
    let advice = match witnessed.map(|vote| &vote.record.contenders) {
        Some([one, other]) => {
            message = format!("{here} is the witness of {} and {}, and has no standby of its own", one.name, other.name);
            "Ask one of those two for the status of their pair.".to_owned()
        }
        None if !state.global_blocks().is_empty() => {
            "It is read-only, as a former standby is. `tandem protect`, with the leader first, makes it a standby again.".to_owned()
        }
        None => "Start a second cluster in another region, and pair the two with `tandem protect`.".to_owned(),
    };
    list.add(Critical, "no_standby", &message, &advice);
    crate::site::add_unfinished_removal(&mut list, state);
    list.found.extend(archive.problems);
    let data_loss = match archive.summary.as_ref().and_then(|archive| archive.restorable_to.as_ref()) {
        Some(time) => data_loss::unknown(&format!("there is no standby, and the archive restores the state of {time}")),
        None if witnessed.is_some() && state.indices.is_empty() => {
            data_loss::unknown("a witness has no data, and knows nothing of the pair's")
        }
        None => data_loss::all("there is no standby; only what snapshots or other followers hold would remain"),
    };
    with_headline(ProtectionStatus {
        state: ProtectionState::Unprotected,
        headline: String::new(),
        answered_by: here.clone(),
        group: None,
        leader: Site { name: here.clone(), uuid: state.cluster_uuid.clone(), reachable: Some(true), takes_writes: None },
        standby: None,
        witness: None,
        replication: None,
        data_loss,
        failover: FailoverOutlook {
            automatic: false,
            would_happen: Some(false),
            reason: "there is no standby".into(),
            maintenance_until: None,
        },
        archive: archive.summary,
        problems: list.found,
        events: Vec::new(),
    })
}

/// Returns the status of the pair that `group` ties this cluster into.
pub fn combine(state: &ClusterState, group: &Group, reports: &Observed<Reports>, now_millis: i64) -> ProtectionStatus {
    let here = ClusterLabels::new(state, &group.peer).here;
    let mut list = ProblemList::new(&here);
    let (leader, standby) = orient(state, group, reports, &mut list);
    let is_split = add_split_brain(&mut list, state, group, &leader, &standby);
    if let Some((own, other)) = leader.report.zip(standby.report)
        && (own.is_synchronous, &own.patterns) != (other.is_synchronous, &other.patterns)
    {
        let message = format!("the two clusters have different configurations of the group {}", group.name);
        list.add(Warning, "setup_incomplete", &message, "A change was interrupted. Repeat it, or run `tandem protect` again.");
    }
    let synchronous = leader.report.map_or(group.options.synchronous, |report| report.is_synchronous);
    let mut problems = merge_problems(list.found, &leader, &standby);
    let data_loss = joint_data_loss(&leader, &standby);
    let allowed_loss = if synchronous { LossExtent::None } else { LossExtent::Bounded };
    let has_the_data = leader.report.is_some_and(|report| report.takes_writes)
        && standby.role() == Some(SiteRole::Standby)
        && data_loss.extent <= allowed_loss;
    let protection = match problems.first().map(|problem| problem.severity) {
        _ if is_split => ProtectionState::SplitBrain,
        Some(Critical) => ProtectionState::Unprotected,
        Some(Unknown) => ProtectionState::Unknown,
        Some(Warning) if has_the_data => ProtectionState::Degraded,
        None | Some(Note) if has_the_data && standby.report.is_some_and(|report| report.is_ready) => ProtectionState::Protected,
        None | Some(Note | Warning) => {
            let mut list = ProblemList::new(&here);
            let message = format!("nothing proves yet that {} has the data of {}", standby.identity.name, leader.identity.name);
            list.add(Unknown, "no_evidence", &message, "Ask again: the two clusters may have answered during a change.");
            problems.splice(0..0, list.found);
            ProtectionState::Unknown
        }
    };
    let answered = || [&leader, &standby].into_iter().filter_map(|member| member.report);
    let mut events: Vec<_> = answered().flat_map(|report| report.events.iter().cloned()).collect();
    events.sort_by_key(|event| Reverse(event.at_millis));
    events.truncate(EVENTS_MAX);
    // A silent leader has the latest change, and the earlier ones alone would contradict the status.
    if leader.report.is_none() {
        events.clear();
    }
    let witness = state.leads.record(&group.name).map(|record| record.terms.witness.clone());
    let reachable = answered().filter_map(|report| report.reaches_witness).min();
    let mut failover = outlook(state, group, &leader, &standby, now_millis);
    if problems.iter().any(|problem| problem.kind == "revoked") {
        failover.would_happen = Some(false);
        failover.reason = "the pair has ended".to_owned();
    }
    let without_standby = if group.options.alone_after.limit.is_some() { "continue" } else { "stop" };
    with_headline(ProtectionStatus {
        state: protection,
        headline: String::new(),
        answered_by: here.clone(),
        group: Some(group.name.clone()),
        leader: leader.site(),
        standby: Some(standby.site()),
        witness: witness.map(|Peer { name, uuid }| Site { name, uuid, reachable, takes_writes: Some(false) }),
        replication: Some(PairReplication {
            synchronous,
            without_standby: synchronous.then(|| without_standby.to_owned()),
            indices: answered().next().map_or(0, |report| report.indices),
        }),
        data_loss,
        failover,
        archive: match leader.report {
            Some(report) => report.archive.clone(),
            None => answered().find_map(|report| report.archive.clone()).map(|known| ArchiveSummary { state: "unknown".into(), ..known }),
        },
        problems,
        events,
    })
}

/// Returns the leader and the standby, and adds a problem if a report is missing.
fn orient<'a>(state: &ClusterState, group: &Group, reports: &'a Observed<Reports>, list: &mut ProblemList<'_>) -> (Member<'a>, Member<'a>) {
    let ClusterLabels { here, peer: other } = ClusterLabels::new(state, &group.peer);
    let identity = Peer { uuid: state.cluster_uuid.clone(), name: here.clone() };
    let mut own = Member { identity, report: None, is_reachable: Some(true) };
    let mut peer = Member { identity: Peer { uuid: group.peer.uuid.clone(), name: other.clone() }, report: None, is_reachable: None };
    let mut leads_here = !group.is_followed();
    match reports.evidence() {
        Err(error) => _ = list.add(Unknown, "no_evidence", &format!("the clusters have not been assessed: {error}"), "Ask again."),
        Ok(reports) => {
            own.report = Some(&reports.own);
            leads_here = reports.own.role >= SiteRole::StoppedLeader;
            peer.is_reachable = Some(!matches!(reports.peer, PeerAnswer::Unreachable(_)));
            let has_clone = group.promoted_standby() == Some(PromotedStandby::Clone);
            if has_clone {
                let message = format!("a promoted clone of {other} answers at its address, while {other} itself still follows {here}");
                let advice = format!("Stop the clone, or start it with --new-identity. Make sure that the address leads to {other}.");
                list.add(Unknown, "standby_cloned", &message, &advice);
            }

            match &reports.peer {
                // What the clone says is not about this pair.
                PeerAnswer::Report(report) if has_clone && report.role != SiteRole::Standby => {}
                PeerAnswer::Report(report) => {
                    peer.report = Some(report);
                    leads_here = (reports.own.role, reports.own.promotions, &own.identity.uuid)
                        > (report.role, report.promotions, &peer.identity.uuid);
                }
                PeerAnswer::Unreachable(_) if reports.own.problems.iter().any(|problem| problem.kind == "leader_unreachable") => {}
                PeerAnswer::Unreachable(error) => {
                    let role = if leads_here { "standby" } else { "leader" };
                    let mut advice = format!(
                        "Check that {other} runs, and the network to its transport port. If it is lost, replace it with `tandem protect`."
                    );
                    if leads_here && group.promotions > 0 && !state.has_automatic_failover(group) {
                        advice.push_str(if group.options.refuse_writes_if_replaced {
                            " If it was lost as the leader, it acts as one until it reaches this cluster: keep clients away until it has rejoined."
                        } else {
                            " If it was lost as the leader, it still acts as one when it returns: keep clients away until it has rejoined."
                        });
                    }
                    list.add(
                        Critical,
                        &format!("{role}_unreachable"),
                        &format!("{here} does not reach its {role} {other}: {error}"),
                        &advice,
                    );
                }
                PeerAnswer::NotPaired => {
                    let advice = "Run `tandem protect` again to pair them, or `tandem dr remove` to end the pair here too.";
                    list.add(Critical, "not_paired", &format!("{other} is no longer in a pair with {here}"), advice);
                }
                PeerAnswer::Revoked => {
                    let message = format!("{other} has revoked {here}, which was replaced or removed from the pair");
                    let advice = if leads_here {
                        format!(
                            "{here} has led, so it may have the only copy of some writes. To keep it as a separate cluster, run `tandem dr remove` \
                             here. Otherwise keep clients away from it, and save what {other} lacks before you retire it."
                        )
                    } else {
                        format!("Do not fail over to {here}. Stop it and wipe its disks, or pair it again with `tandem protect`.")
                    };
                    list.add(Critical, "revoked", &message, &advice);
                }
                PeerAnswer::NotUpgraded => {
                    let message = format!("{other} cannot report its status, because it has nodes of an earlier release");
                    list.add(
                        Unknown,
                        "upgrade_pending",
                        &message,
                        "Finish the upgrade. Until then, go by `tandem replication readiness` at the standby.",
                    );
                    if state.security.is_some() && group.options.forward_writes {
                        let message = format!(
                            "until {other} is upgraded, a deleted user or an old password can write through a standby that is paused or behind"
                        );
                        list.add(Warning, "users_unchecked", &message, "Finish the upgrade. Until then, do not leave the group paused.");
                    }
                }
                PeerAnswer::NoReport(why) => {
                    let advice = format!("Run `tandem doctor` at {other}.");
                    list.add(Unknown, "no_report", &format!("{other} does not report its status: {why}"), &advice);
                }
            }
        }
    }
    if leads_here { (own, peer) } else { (peer, own) }
}

/// Adds a problem if both clusters lead the group or one of its indices. Returns whether they do.
fn add_split_brain(list: &mut ProblemList<'_>, state: &ClusterState, group: &Group, leader: &Member<'_>, standby: &Member<'_>) -> bool {
    let mut new = &leader.identity.name;
    let mut former = &standby.identity.name;
    let both_lead = leader.role() == Some(SiteRole::Leader) && standby.role() == Some(SiteRole::Leader);
    let known = state.promotions.splits_with(&group.peer).map(|(_, split)| split);
    let known: Vec<_> = known.filter(|split| split.two_leaders_since().is_some() && !split.has_ended(state)).collect();
    // The last comparison of the two clusters stands until the other one reports again.
    let is_alone = leader.role() == Some(SiteRole::Leader) && standby.report.is_none() && group.promoted_standby().is_none();
    let last_known = known.iter().find(|split| is_alone && split.group() == Some(&group.name));
    if both_lead || last_known.is_some() {
        if last_known.is_some_and(|split| !split.is_promoted_here) {
            std::mem::swap(&mut new, &mut former);
        }
        let when = if both_lead { "act as the leader" } else { "acted as the leader at their last contact" };
        let message = format!("split brain: both {former} and {new} {when}, and neither gets the writes of the other");
        let advice = format!("{new} has taken over. Point all writers at it, and let {former} follow.");
        list.add(Critical, "two_leaders", &message, &advice).rejoin(&group.name, former, new);
        return true;
    }
    let is_partial = known.iter().filter_map(|split| split.indices()).any(|(index, _)| group.covers_name(&index.name));
    if is_partial {
        let message = format!("split brain: both {new} and {former} lead indices that were promoted without their group");
        list.add(Critical, "two_leaders", &message, "Promote the whole group, or let those indices follow again.");
    }
    is_partial
}

/// Returns the worst problems first, and among equals the likely cause.
fn merge_problems(mut problems: Vec<Problem>, leader: &Member<'_>, standby: &Member<'_>) -> Vec<Problem> {
    problems.extend([standby, leader].into_iter().filter_map(|member| member.report).flat_map(|report| report.problems.iter().cloned()));
    let has = |kind: &str| problems.iter().any(|problem| problem.kind == kind);
    let mut effects = Vec::new();
    if has("standby_unreachable") || has("leader_unreachable") {
        effects.extend(["voter_unreachable", "follower_disconnected"]);
    }
    if has("lead_lost") || has("group_paused") {
        effects.push("follower_disconnected");
    }
    if problems
        .iter()
        .any(|problem| problem.kind == "disk_full" && problem.severity == Critical && problem.cluster == standby.identity.name)
    {
        effects.extend(["follower_blocked", "preflight_failed"]);
    }
    // The checks of the failback call the witness.
    if has("witness_lost") {
        effects.push("setup_incomplete");
    }
    // The remedy for a missing follower would lift the fence of a former leader.
    if has("two_leaders") {
        effects.extend(["synchronous_missing", "synchronous_joining", "synchronous_alone", "follower_disconnected"]);
    }
    // Their remedies would repair a pair that has ended.
    if has("revoked") {
        effects.extend(["lead_lost", "leader_unreachable", "voter_unreachable", "witness_lost", "setup_incomplete"]);
        effects.extend(["group_paused", "follower_paused", "follower_disconnected", "synchronous_missing", "synchronous_alone"]);
    }
    problems.retain(|problem| !effects.contains(&problem.kind.as_str()));
    let is_cause = |problem: &Problem| {
        matches!(
            problem.kind.as_str(),
            "two_leaders"
                | "revoked"
                | "lead_lost"
                | "leader_changing"
                | "leader_unavailable"
                | "disk_full"
                | "disk_slow"
                | "disk_stalled"
                | "disk_failing"
                | "unsafe_bootstrap"
                | "read_only"
                | "witness_lost"
                | "archive_behind"
        )
    };
    problems.sort_by_key(|problem| Reverse((problem.severity, is_cause(problem))));
    let mut listed = BTreeSet::new();
    problems.retain(|problem| !FOUND_BY_BOTH.contains(&problem.kind.as_str()) || listed.insert(problem.kind.clone()));
    problems
}

fn joint_data_loss(leader: &Member<'_>, standby: &Member<'_>) -> DataLoss {
    let name = &standby.identity.name;
    match (leader.report, standby.report) {
        (_, Some(other)) if other.role != SiteRole::Standby => {
            data_loss::unknown(&format!("{name} does not follow {}", leader.identity.name))
        }
        (Some(own), Some(other)) if own.is_synchronous => match other.data_loss.extent {
            // The operations that the standby lacks have not been acknowledged.
            _ if own.is_in_sync && other.is_in_sync && own.patterns == other.patterns => data_loss::none(name),
            LossExtent::None if !own.is_in_sync => own.data_loss.clone(),
            LossExtent::None | LossExtent::Bounded | LossExtent::Unknown | LossExtent::All => other.data_loss.clone(),
        },
        (_, Some(other)) => other.data_loss.clone(),
        (Some(own), None) if own.data_loss.extent != LossExtent::None => own.data_loss.clone(),
        (_, None) => data_loss::unknown(&format!("{name} has not reported")),
    }
}

fn outlook(state: &ClusterState, group: &Group, leader: &Member<'_>, standby: &Member<'_>, now_millis: i64) -> FailoverOutlook {
    let automatic = state.has_automatic_failover(group);
    let name = &standby.identity.name;
    let needs_sync = state.leads.record(&group.name).is_some_and(|record| record.terms.max_loss.is_zero());
    let (would_happen, reason) = match standby.report {
        _ if !automatic => (Some(false), "the pair has no automatic failover, so an operator must run `tandem dr failover`".to_owned()),
        Some(report) if report.role != SiteRole::Standby => (Some(false), format!("{name} does not follow")),
        Some(SiteReport { failover: (false, reason), .. }) => (Some(false), reason.clone()),
        _ if needs_sync && leader.report.is_some_and(|report| !report.is_in_sync) => (Some(false), format!("{name} is not in sync")),
        Some(report) if report.problems.iter().any(|problem| problem.kind == "not_covered") => {
            (Some(true), "without the indices that are not replicated".to_owned())
        }
        Some(SiteReport { failover: (true, reason), .. }) => (Some(true), reason.clone()),
        None => (None, format!("{name} has not reported")),
    };
    FailoverOutlook { automatic, would_happen, reason, maintenance_until: state.maintenance_until(&group.name, now_millis).map(iso_time) }
}

fn with_headline(mut status: ProtectionStatus) -> ProtectionStatus {
    let leader = &status.leader.name;
    let standby = status.standby.as_ref().map_or("", |site| site.name.as_str());
    let worst = status.problems.first().map_or("", |problem| problem.message.as_str());
    status.headline = match status.state {
        ProtectionState::Protected if status.data_loss.extent == LossExtent::None => {
            format!("Protected: {leader} takes the writes, and {standby} has every acknowledged one")
        }
        ProtectionState::Protected => format!("Protected: {leader} takes the writes, and {standby} follows asynchronously"),
        ProtectionState::Degraded => format!("Degraded: {worst}"),
        ProtectionState::Unknown => format!("Unknown: {worst}"),
        ProtectionState::Unprotected if status.leader.takes_writes == Some(false) && !worst.contains("writes") => {
            format!("Unprotected: writes are refused; {worst}")
        }
        ProtectionState::Unprotected => format!("Unprotected: {worst}"),
        ProtectionState::SplitBrain => format!("Split brain: {worst}"),
    };
    status
}

/// Whether the problem that decides the state may be gone in a moment.
pub fn may_be_transient(status: &ProtectionStatus) -> bool {
    status.problems.first().is_some_and(|worst| TRANSIENT_KINDS.contains(&worst.kind.as_str()))
}

/// Removes what a user with limited permissions may not see. The verdict stays.
pub fn withhold_details(mut status: ProtectionStatus) -> ProtectionStatus {
    for problem in status.problems.iter_mut().filter(|problem| !PUBLIC_KINDS.contains(&problem.kind.as_str())) {
        problem.message = format!("{} reports [{}], whose details only an administrator sees", problem.cluster, problem.kind);
        // A command can name indices and repositories too.
        problem.remedy.commands.clear();
    }
    if status.failover.automatic && status.failover.would_happen == Some(false) {
        "see the problems".clone_into(&mut status.failover.reason);
    }
    with_headline(status)
}

//! Joins the reports of two clusters into the status of their pair. The result does not depend on
//! which of them asks.

use crate::data_loss;
use crate::former_leader::{self, Succession};
use crate::headline::{self, Background};
use crate::labels::ClusterLabels;
use crate::merge::merge;
use crate::observations::Observed;
use crate::problems::{ProblemList, of_group};
use crate::site::{ArchiveReport, SiteReport, SiteRole};
use std::cmp::Reverse;
use tandem_api::problem::ProblemKind;
use tandem_api::problem::Severity::{Critical, Note, Unknown, Warning};
use tandem_api::protection::{
    ArchiveSummary, DataLoss, FailoverOutlook, LeaderChange, LossExtent, PairReplication,
    ProtectionState, ProtectionStatus, Site,
};
use tandem_common::units::iso_time;
use tandem_state::ClusterState;
use tandem_state::groups::{Group, Peer, PromotedStandby};

/// How many changes of the leader a status lists.
const EVENTS_MAX: usize = 10;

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
        Site {
            name,
            uuid,
            reachable: self.is_reachable,
            takes_writes: self
                .report
                .map(|report| report.takes_writes && !report.is_full),
        }
    }
}

/// Returns the status of a cluster that is in no pair. `silent_leaders` are the connections through
/// which it follows indices, and that do not answer.
pub fn without_pair(
    state: &ClusterState,
    archive: ArchiveReport,
    silent_leaders: &[String],
    reader: Reader,
) -> ProtectionStatus {
    let here = &state.cluster_name;
    let mut list = ProblemList::new(here);
    let witnessed =
        state.leads.votes.values().find(|vote| {
            vote.record.is_automatic() && !vote.record.is_contender(&state.cluster_uuid)
        });
    let mut message = format!("{here} has no standby");
    let advice = match witnessed.map(|vote| &vote.record.contenders) {
        Some([one, other]) => {
            message = format!("{here} is the witness of {} and {}, and has no standby of its own", one.name, other.name);
            "Ask one of those two for the status of their pair: `tandem dr status`, with its --context or --url.".to_owned()
        }
        None if !silent_leaders.is_empty() => {
            message = format!("{here} is in no pair, and follows indices of {}, which does not answer", silent_leaders.join(" and "));
            "See `tandem replication status`. If that leader is lost, `tandem replication promote` opens its followers for writes.".to_owned()
        }
        None if !state.global_blocks().is_empty() => {
            "It is read-only, as a former standby is. `tandem protect`, with the leader first, makes it a standby again.".to_owned()
        }
        None => "Start a second cluster in another region, and pair the two with `tandem protect`.".to_owned(),
    };
    let is_mere_witness = witnessed.is_some() && state.indices.is_empty();
    list.add(
        if is_mere_witness { Note } else { Critical },
        ProblemKind::NoStandby,
        &message,
        &advice,
    );
    crate::site::add_unfinished_removal(&mut list, state);
    list.found.extend(archive.problems);

    let data_loss = match archive
        .summary
        .as_ref()
        .and_then(|archive| archive.restorable_to.as_ref())
    {
        Some(time) => data_loss::unknown(&format!(
            "there is no standby, and the archive restores the state of {time}"
        )),
        None if is_mere_witness => {
            data_loss::unknown("a witness has no data, and knows nothing of the pair's")
        }
        None => data_loss::all(
            "there is no standby; only what snapshots or other followers hold would remain",
        ),
    };

    let status = ProtectionStatus {
        state: ProtectionState::Unprotected,
        phase: None,
        headline: String::new(),
        answered_by: here.clone(),
        group: None,
        leader: Site {
            name: here.clone(),
            uuid: state.cluster_uuid.clone(),
            reachable: Some(true),
            takes_writes: None,
        },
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
    };
    headline::add(for_reader(status, reader), Background::default())
}

/// Who will read a status.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reader {
    Administrator,
    /// A user with limited permissions, who gets the same verdict without the names of indices,
    /// users, files and settings.
    Limited,
}

/// Returns the status of the pair that `group` ties this cluster into.
pub fn combine(
    state: &ClusterState,
    group: &Group,
    reports: &Observed<Reports>,
    reader: Reader,
    now_millis: i64,
) -> ProtectionStatus {
    let here = ClusterLabels::new(state, &group.peer).here;
    let mut list = ProblemList::new(&here);
    let (leader, standby) = orient(state, group, reports, &mut list);
    let is_split = add_split_brain(&mut list, state, group, &leader, &standby);
    if let Some((own, other)) = leader.report.zip(standby.report)
        && (own.is_synchronous, &own.patterns) != (other.is_synchronous, &other.patterns)
    {
        let message = format!(
            "the two clusters have different configurations{}",
            of_group("of", group)
        );
        list.add(
            Warning,
            ProblemKind::SetupIncomplete,
            &message,
            "A change was interrupted. Repeat it, or run `tandem protect` again.",
        );
    }

    // Once a cluster leads for certain, what its predecessor thinks of leases, shards and the
    // witness is out of date.
    let is_deposed = !is_split
        && leader
            .report
            .zip(standby.report)
            .is_some_and(|(own, other)| has_deposed(own, other));
    let is_in_switchover = [&leader, &standby].iter().any(|member| {
        member
            .report
            .is_some_and(|report| report.switchover.is_some())
    });
    let is_failover_off = standby.report.is_some_and(|report| report.is_failover_off);
    let rejoins_by_itself =
        (rejoins_by_itself(state, group) && !is_failover_off) || is_in_switchover;
    let mut events = leader_changes(&leader, &standby);
    for (member, is_leader) in [(&leader, true), (&standby, false)] {
        // Its writes are in doubt until it has rejoined, and then for as long as some that it has
        // set aside are undecided.
        let awaits_rejoin = |report: &SiteReport| {
            !is_leader && report.is_failover_off && report.role != SiteRole::Standby
        };
        if member.report.is_some_and(|report| {
            report.was_forced && (report.set_aside_writes > 0 || awaits_rejoin(report))
        }) {
            former_leader::doubt_failover_from_forced(&mut events, &member.identity.name);
        }
    }
    let mut problems = list.found;
    match standby.report {
        Some(report) if is_deposed => {
            let age_millis = events
                .first()
                .map_or(0, |event| now_millis - event.at_millis);
            let succession = Succession {
                group: &group.name,
                former: &standby.identity.name,
                leader: &leader.identity.name,
                rejoins_by_itself,
                age_millis,
            };
            problems.extend(former_leader::problems(report, succession));
        }
        Some(report) => problems.extend(report.problems.iter().cloned()),
        None => {}
    }
    problems.extend(
        leader
            .report
            .iter()
            .flat_map(|report| &report.problems)
            .cloned(),
    );
    let mut problems = merge(problems, &standby.identity.name);

    let synchronous = leader
        .report
        .map_or(group.options.synchronous, |report| report.is_synchronous);
    let data_loss = joint_data_loss(&leader, &standby);
    let allowed_loss = if synchronous {
        LossExtent::None
    } else {
        LossExtent::Bounded
    };
    let has_the_data = leader.report.is_some_and(|report| report.takes_writes)
        && standby.role() == Some(SiteRole::Standby)
        && data_loss.extent <= allowed_loss;
    let protection = match problems.first().map(|problem| problem.severity) {
        _ if is_split => ProtectionState::SplitBrain,
        Some(Critical) => ProtectionState::Unprotected,
        Some(Unknown) => ProtectionState::Unknown,
        Some(Warning) if has_the_data => ProtectionState::Degraded,
        None | Some(Note)
            if has_the_data && standby.report.is_some_and(|report| report.is_ready) =>
        {
            ProtectionState::Protected
        }
        None | Some(Note | Warning) => {
            let mut list = ProblemList::new(&here);
            let message = format!(
                "nothing proves yet that {} has the data of {}",
                standby.identity.name, leader.identity.name
            );
            list.add(
                Unknown,
                ProblemKind::NoEvidence,
                &message,
                "Ask again: the two clusters may have answered during a change.",
            );
            problems.splice(0..0, list.found);
            ProtectionState::Unknown
        }
    };

    let mut failover = outlook(state, group, &leader, &standby, now_millis);
    if problems
        .iter()
        .any(|problem| problem.kind == ProblemKind::Revoked)
    {
        failover.would_happen = Some(false);
        failover.reason = "the pair has ended".to_owned();
    }

    // The voters grant one lease at a time, so the lease of one cluster fences a silent other. Only
    // an operator can override that.
    let mut standby_site = standby.site();
    if !is_split && leader.report.is_some_and(|report| report.holds_lease) {
        standby_site.takes_writes.get_or_insert(false);
    }
    let standby_report = if is_deposed { None } else { standby.report };
    let current_reports = || leader.report.into_iter().chain(standby_report);
    let reachable = current_reports()
        .filter_map(|report| report.reaches_witness)
        .min();
    let witness = state
        .leads
        .record(&group.name)
        .map(|record| record.terms.witness.clone());

    let without_standby = if group.options.alone_after.limit.is_some() {
        "continue"
    } else {
        "stop"
    };
    let mut status = ProtectionStatus {
        state: protection,
        phase: None,
        headline: String::new(),
        answered_by: here.clone(),
        group: Some(group.name.clone()),
        leader: leader.site(),
        standby: Some(standby_site),
        witness: witness.map(|Peer { name, uuid }| Site {
            name,
            uuid,
            reachable,
            takes_writes: Some(false),
        }),
        replication: Some(PairReplication {
            synchronous,
            without_standby: synchronous.then(|| without_standby.to_owned()),
            indices: current_reports().next().map_or(0, |report| report.indices),
        }),
        data_loss,
        failover,
        archive: match leader.report {
            Some(report) => report.archive.clone(),
            None => standby
                .report
                .and_then(|report| report.archive.clone())
                .map(|known| ArchiveSummary {
                    state: "unknown".into(),
                    ..known
                }),
        },
        problems,
        events,
    };
    for member in [&leader, &standby] {
        if let Some(report) = member.report {
            former_leader::explain_set_aside_writes(&mut status, &member.identity.name, report);
        }
    }

    let background = Background {
        leader: leader.report,
        standby: standby.report,
        is_deposed,
        rejoins_by_itself,
        now_millis,
    };
    headline::add(for_reader(status, reader), background)
}

/// Whether a cluster leads in the place of the other, which does not follow it. A leader that has
/// only stopped, as for an election among its nodes, may be the newer one.
fn has_deposed(leader: &SiteReport, other: &SiteReport) -> bool {
    leader.role == SiteRole::Leader
        && match other.role {
            SiteRole::FormerLeader => true,
            SiteRole::StoppedLeader => leader.promotions > other.promotions,
            SiteRole::Standby | SiteRole::Leader => false,
        }
}

/// Returns the latest changes of the leader, the newest first.
fn leader_changes(leader: &Member<'_>, standby: &Member<'_>) -> Vec<LeaderChange> {
    // A silent leader has the latest change, and the earlier ones alone would contradict the
    // status.
    let Some(leaders) = leader.report else {
        return Vec::new();
    };
    let mut events: Vec<_> = leaders
        .events
        .iter()
        .chain(standby.report.iter().flat_map(|report| &report.events))
        .cloned()
        .collect();
    events.sort_by_key(|event| Reverse(event.at_millis));
    events.truncate(EVENTS_MAX);
    events
}

/// Returns the leader and the standby, and adds a problem if a report is missing.
fn orient<'a>(
    state: &ClusterState,
    group: &Group,
    reports: &'a Observed<Reports>,
    list: &mut ProblemList<'_>,
) -> (Member<'a>, Member<'a>) {
    let ClusterLabels { here, peer: other } = ClusterLabels::new(state, &group.peer);
    let identity = Peer {
        uuid: state.cluster_uuid.clone(),
        name: here.clone(),
    };
    let mut own = Member {
        identity,
        report: None,
        is_reachable: Some(true),
    };
    let mut peer = Member {
        identity: Peer {
            uuid: group.peer.uuid.clone(),
            name: other.clone(),
        },
        report: None,
        is_reachable: None,
    };
    let mut leads_here = !group.is_followed();
    match reports.evidence() {
        Err(error) => {
            _ = list.add(
                Unknown,
                ProblemKind::NoEvidence,
                &format!("the clusters have not been assessed: {error}"),
                "Ask again.",
            )
        }
        Ok(reports) => {
            own.report = Some(&reports.own);
            leads_here = reports.own.role >= SiteRole::StoppedLeader;
            peer.is_reachable = Some(!matches!(reports.peer, PeerAnswer::Unreachable(_)));
            let has_clone = group.promoted_standby() == Some(PromotedStandby::Clone);
            if has_clone {
                let message = format!(
                    "a promoted clone of {other} answers at its address, while {other} itself still follows {here}"
                );
                let advice = format!(
                    "Stop the clone, or start it with --new-identity. Make sure that the address leads to {other}."
                );
                list.add(Unknown, ProblemKind::StandbyCloned, &message, &advice);
            }

            match &reports.peer {
                // What the clone says is not about this pair.
                PeerAnswer::Report(report) if has_clone && report.role != SiteRole::Standby => {}
                PeerAnswer::Report(report) => {
                    peer.report = Some(report);
                    leads_here = (reports.own.role, reports.own.promotions, &own.identity.uuid)
                        > (report.role, report.promotions, &peer.identity.uuid);
                }
                PeerAnswer::Unreachable(_)
                    if reports
                        .own
                        .problems
                        .iter()
                        .any(|problem| problem.kind == ProblemKind::LeaderUnreachable) => {}
                PeerAnswer::Unreachable(error) => {
                    add_unreachable(list, state, group, &reports.own, error)
                }
                PeerAnswer::NotPaired => {
                    let advice = "Run `tandem protect` again to pair them, or `tandem dr remove` to end the pair here too.";
                    list.add(
                        Critical,
                        ProblemKind::NotPaired,
                        &format!("{other} is no longer in a pair with {here}"),
                        advice,
                    );
                }
                PeerAnswer::Revoked => {
                    let message = format!(
                        "{other} has revoked {here}, which was replaced or removed from the pair"
                    );
                    let advice = if leads_here {
                        format!(
                            "{here} has led, so it may have the only copy of some writes. To keep it as a separate cluster, run `tandem dr remove` \
                             here. Otherwise keep clients away from it, and save what {other} lacks before you retire it."
                        )
                    } else {
                        format!(
                            "Do not fail over to {here}. Stop it and wipe its disks, or pair it again with `tandem protect`."
                        )
                    };
                    list.add(Critical, ProblemKind::Revoked, &message, &advice);
                }
                PeerAnswer::NoReport(why) => {
                    let advice = format!("Run `tandem doctor` at {other}.");
                    list.add(
                        Unknown,
                        ProblemKind::NoReport,
                        &format!("{other} does not report its status: {why}"),
                        &advice,
                    );
                }
            }
        }
    }
    if leads_here { (own, peer) } else { (peer, own) }
}

fn add_unreachable(
    list: &mut ProblemList<'_>,
    state: &ClusterState,
    group: &Group,
    own: &SiteReport,
    error: &str,
) {
    let ClusterLabels { here, peer: other } = ClusterLabels::new(state, &group.peer);
    let mut advice = format!("Check that {other} runs, and the network to its transport port.");
    if own.role < SiteRole::StoppedLeader {
        list.add(
            Critical,
            ProblemKind::LeaderUnreachable,
            &format!("{here} does not reach its leader {other}: {error}"),
            &advice,
        );
        return;
    }

    let is_automatic = state.has_automatic_failover(group);
    if is_automatic && rejoins_by_itself(state, group) {
        advice.push_str(" When it is back, it catches up by itself.");
    } else if group.promotions > 0 && !is_automatic {
        advice.push_str(if state.refuses_writes_if_replaced(group) {
            " If it was lost as the leader, it acts as one until it reaches this cluster: keep clients away until it has rejoined."
        } else {
            " If it was lost as the leader, it still acts as one when it returns: keep clients away until it has rejoined."
        });
    }
    if own.may_give_up_peer {
        advice = format!(
            "{advice} If it is lost for good, start an empty cluster, and replace it with `tandem protect {here} NEW`."
        );
    }
    list.add(
        Critical,
        ProblemKind::StandbyUnreachable,
        &format!("{here} does not reach its standby {other}: {error}"),
        &advice,
    );
}

fn rejoins_by_itself(state: &ClusterState, group: &Group) -> bool {
    state
        .leads
        .record(&group.name)
        .is_some_and(|record| record.is_automatic() && record.terms.rejoin)
}

/// Adds a problem if both clusters lead the group or one of its indices. Returns whether they do.
fn add_split_brain(
    list: &mut ProblemList<'_>,
    state: &ClusterState,
    group: &Group,
    leader: &Member<'_>,
    standby: &Member<'_>,
) -> bool {
    let mut new = &leader.identity.name;
    let mut former = &standby.identity.name;
    let both_lead =
        leader.role() == Some(SiteRole::Leader) && standby.role() == Some(SiteRole::Leader);
    let known = state
        .promotions
        .splits_with(&group.peer)
        .map(|(_, split)| split);
    let known: Vec<_> = known
        .filter(|split| split.two_leaders_since().is_some() && !split.has_ended(state))
        .collect();
    // The last comparison of the two clusters stands until the other one reports again.
    let is_alone = leader.role() == Some(SiteRole::Leader)
        && standby.report.is_none()
        && group.promoted_standby().is_none();
    let last_known = known
        .iter()
        .find(|split| is_alone && split.group() == Some(&group.name));
    if both_lead || last_known.is_some() {
        if last_known.is_some_and(|split| !split.is_promoted_here) {
            std::mem::swap(&mut new, &mut former);
        }
        let when = if both_lead {
            "act as the leader"
        } else {
            "acted as the leader at their last contact"
        };
        let message = format!(
            "split brain: both {former} and {new} {when}, and neither gets the writes of the other"
        );
        let advice =
            format!("{new} has taken over. Point all writers at it, and let {former} follow.");
        list.add(Critical, ProblemKind::SplitBrain, &message, &advice)
            .rejoin(&group.name, former, new);
        return true;
    }

    let is_partial = known
        .iter()
        .filter_map(|split| split.indices())
        .any(|(index, _)| group.covers_name(&index.name));
    if is_partial {
        let message = format!(
            "split brain: both {new} and {former} lead indices that were promoted without the others"
        );
        list.add(
            Critical,
            ProblemKind::SplitBrain,
            &message,
            "Promote all other indices too, or let those indices follow again.",
        );
    }
    is_partial
}

fn joint_data_loss(leader: &Member<'_>, standby: &Member<'_>) -> DataLoss {
    let name = &standby.identity.name;
    match (leader.report, standby.report) {
        (_, Some(other)) if other.role != SiteRole::Standby => {
            data_loss::unknown(&format!("{name} does not follow {}", leader.identity.name))
        }
        (Some(own), Some(other)) if own.is_synchronous => match other.data_loss.extent {
            // The operations that the standby lacks have not been acknowledged.
            _ if own.is_in_sync && other.is_in_sync && own.patterns == other.patterns => {
                data_loss::none(name)
            }
            LossExtent::None if !own.is_in_sync => own.data_loss.clone(),
            LossExtent::None | LossExtent::Bounded | LossExtent::Unknown | LossExtent::All => {
                other.data_loss.clone()
            }
        },
        (_, Some(other)) => other.data_loss.clone(),
        (Some(own), None) if own.data_loss.extent != LossExtent::None => own.data_loss.clone(),
        (_, None) => data_loss::unknown(&format!("{name} has not reported")),
    }
}

fn outlook(
    state: &ClusterState,
    group: &Group,
    leader: &Member<'_>,
    standby: &Member<'_>,
    now_millis: i64,
) -> FailoverOutlook {
    let automatic = state.has_automatic_failover(group);
    let name = &standby.identity.name;
    let needs_sync = state
        .leads
        .record(&group.name)
        .is_some_and(|record| record.terms.max_loss.is_zero());
    let (would_happen, reason) = match standby.report {
        _ if !automatic => (
            Some(false),
            "the pair has no automatic failover, so an operator must run `tandem dr failover`"
                .to_owned(),
        ),
        Some(report) if report.role != SiteRole::Standby => {
            (Some(false), format!("{name} does not follow"))
        }
        Some(SiteReport {
            failover: (false, reason),
            ..
        }) => (Some(false), reason.clone()),
        _ if needs_sync && leader.report.is_some_and(|report| !report.is_in_sync) => {
            (Some(false), format!("{name} is not in sync"))
        }
        Some(report)
            if report
                .problems
                .iter()
                .any(|problem| problem.kind == ProblemKind::NotCovered) =>
        {
            (
                Some(true),
                "without the indices that are not replicated".to_owned(),
            )
        }
        Some(SiteReport {
            failover: (true, reason),
            ..
        }) => (Some(true), reason.clone()),
        None => (None, format!("{name} has not reported")),
    };
    FailoverOutlook {
        automatic,
        would_happen,
        reason,
        maintenance_until: state
            .maintenance_until(&group.name, now_millis)
            .map(iso_time),
    }
}

/// Whether the problem that decides the state may be gone in a moment.
pub fn may_be_transient(status: &ProtectionStatus) -> bool {
    status
        .problems
        .first()
        .is_some_and(|worst| worst.kind.traits().is_transient)
}

/// Removes what the reader may not see. The verdict stays.
fn for_reader(mut status: ProtectionStatus, reader: Reader) -> ProtectionStatus {
    if reader == Reader::Administrator {
        return status;
    }
    for problem in status
        .problems
        .iter_mut()
        .filter(|problem| !problem.kind.traits().is_public)
    {
        problem.message = format!(
            "{} reports [{}], whose details only an administrator sees",
            problem.cluster, problem.kind
        );
        // A command can name indices and repositories too.
        problem.remedy.commands.clear();
    }
    if status.failover.automatic && status.failover.would_happen == Some(false) {
        "see the problems".clone_into(&mut status.failover.reason);
    }
    status
}

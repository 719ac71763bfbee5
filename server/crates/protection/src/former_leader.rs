//! What the status of a pair says of a former leader, once the other cluster is known to lead.

use crate::events::clock_time;
use crate::problems::ProblemList;
use crate::site::{SiteReport, SiteRole};
use tandem_api::problem::Severity::{Critical, Note, Warning};
use tandem_api::problem::{Problem, ProblemKind, Subject};
use tandem_api::protection::{LeaderChange, LeaderChangeKind, ProtectionStatus};
use tandem_api::text::{AFTER_LOSSLESS_PROMOTION, counted};

/// The former leader of a switchover follows within seconds. It has no timeout for that, so after
/// this time it counts as stuck.
const FOLLOW_GRACE_MILLIS: i64 = 30_000;

/// A change of the leader.
#[derive(Clone, Copy)]
pub(crate) struct Succession<'a> {
    pub(crate) group: &'a str,
    pub(crate) former: &'a str,
    pub(crate) leader: &'a str,
    pub(crate) rejoins_by_itself: bool,
    /// How long ago the leader was promoted, in milliseconds.
    pub(crate) age_millis: i64,
}

/// Returns the problems of a former leader that still hold. It judges its shards, its voters and
/// its archive as a leader would, and it may not even know yet that it was deposed, so its remedies
/// would undo the failover.
pub(crate) fn problems(report: &SiteReport, succession: Succession<'_>) -> Vec<Problem> {
    let Succession {
        group,
        former,
        leader,
        rejoins_by_itself,
        age_millis,
    } = succession;
    let mut list = ProblemList::new(former);
    let own_view = report
        .problems
        .iter()
        .find(|problem| problem.kind == ProblemKind::LeadLost);

    if rejoins_by_itself && report.lacks_primaries() {
        let message =
            format!("{former} takes no writes, and follows {leader} when its shards have started");
        let advice = format!(
            "Bring back any missing node of {former}. Otherwise wait: what does not start is copied anew from {leader}. Do not allocate an \
             empty primary."
        );
        list.add(Critical, ProblemKind::LeadLost, &message, &advice);
    } else if rejoins_by_itself {
        let message = format!("{former} takes no writes, and is about to follow {leader}");
        list.add(
            Critical,
            ProblemKind::LeadLost,
            &message,
            &format!("This ends by itself. If it stays, run `tandem doctor` at {former}."),
        );
    } else {
        // A former leader that knows of its successor may also know which writes only it has.
        let message = match own_view {
            Some(problem) if report.role == SiteRole::FormerLeader => problem.message.clone(),
            _ => format!("{leader} leads, and {former} does not follow it yet"),
        };
        list.add(
            Critical,
            ProblemKind::LeadLost,
            &message,
            &format!("Let {former} rejoin as the standby."),
        )
        .rejoin(group, former, leader);
    }

    if let Some(detail) = report
        .switchover
        .as_ref()
        .map(|half| &half.detail)
        .filter(|detail| !detail.is_empty() && age_millis > FOLLOW_GRACE_MILLIS)
    {
        let advice = format!(
            "It tries again by itself. Remove the cause, which `tandem doctor` at {former} may explain."
        );
        list.add(
            Warning,
            ProblemKind::RejoinFailed,
            &format!("{former} has not finished the switchover: {detail}"),
            &advice,
        );
    }

    list.found.extend(
        report
            .problems
            .iter()
            .filter(|problem| problem.kind.traits().subject == Subject::Cluster)
            .cloned(),
    );
    list.found
}

/// Withdraws the proof that the last failover from `former` was lossless. It rests on the voters,
/// who did not know that `former` was forced to lead without them. `events` are newest first.
pub(crate) fn doubt_failover_from_forced(events: &mut [LeaderChange], former: &str) {
    let failover = events
        .iter_mut()
        .find(|event| event.leader != former && event.kind != LeaderChangeKind::Switchover);
    let Some(event) = failover.filter(|event| event.lossless) else {
        return;
    };
    event.lossless = false;
    event.description = format!(
        "{} took over at {}; acknowledged writes may have been lost, because {former} had been made to lead alone",
        event.leader,
        clock_time(event.at_millis)
    );
}

/// Rewords the note about the writes that a cluster has set aside, if its successor is proven to
/// have kept every acknowledged one.
pub(crate) fn explain_set_aside_writes(
    status: &mut ProtectionStatus,
    former: &str,
    report: &SiteReport,
) {
    if report.set_aside_writes == 0 || !status.was_succeeded_losslessly(former) {
        return;
    }
    for problem in status
        .problems
        .iter_mut()
        .filter(|problem| problem.kind == ProblemKind::LostWrites && problem.cluster == former)
        .filter(|problem| problem.severity == Note)
    {
        problem.message = format!(
            "{former} has set aside {} that nobody has replayed or discarded",
            counted(report.set_aside_writes, "write")
        );
        problem.remedy.advice = format!("{AFTER_LOSSLESS_PROMOTION} {}", problem.remedy.advice);
    }
}

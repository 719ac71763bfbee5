//! What the status of a pair says of a former leader, once the other cluster is known to lead.

use crate::problems::ProblemList;
use crate::site::{SiteReport, SiteRole};
use tandem_api::problem::Severity::{Critical, Note};
use tandem_api::problem::{Problem, ProblemKind, Subject};
use tandem_api::protection::LeaderChange;
use tandem_api::text::counted;

/// The names in a pair whose leader has changed.
#[derive(Clone, Copy)]
pub(crate) struct Succession<'a> {
    pub(crate) group: &'a str,
    pub(crate) former: &'a str,
    pub(crate) leader: &'a str,
    pub(crate) rejoins_by_itself: bool,
}

/// Returns the problems of a former leader that still hold. It judges its shards, its voters and its archive as a leader would, and it may
/// not even know yet that it was deposed, so its remedies would undo the failover.
pub(crate) fn problems(report: &SiteReport, succession: Succession<'_>) -> Vec<Problem> {
    let Succession { group, former, leader, rejoins_by_itself } = succession;
    let mut list = ProblemList::new(former);
    let own_view = report.problems.iter().find(|problem| problem.kind == ProblemKind::LeadLost);

    if rejoins_by_itself && report.lacks_primaries() {
        let message = format!("{former} takes no writes, and follows {leader} when its shards have started");
        let advice = format!(
            "Bring back any missing node of {former}. Otherwise wait: what does not start is copied anew from {leader}. Do not allocate an \
             empty primary."
        );
        list.add(Critical, ProblemKind::LeadLost, &message, &advice);
    } else if rejoins_by_itself {
        let message = format!("{former} takes no writes, and is about to follow {leader}");
        list.add(Critical, ProblemKind::LeadLost, &message, "This ends by itself.");
    } else {
        // A former leader that knows of its successor may also know which writes only it has.
        let message = match own_view {
            Some(problem) if report.role == SiteRole::FormerLeader => problem.message.clone(),
            _ => format!("{leader} leads, and {former} does not follow it yet"),
        };
        list.add(Critical, ProblemKind::LeadLost, &message, &format!("Let {former} rejoin as the standby.")).rejoin(group, former, leader);
    }

    list.found.extend(report.problems.iter().filter(|problem| problem.kind.traits().subject == Subject::Cluster).cloned());
    list.found
}

/// Rewords the note about the writes that a cluster has set aside, if it did so only after a lossless promotion of the other.
pub(crate) fn explain_set_aside_writes(problems: &mut [Problem], name: &str, report: &SiteReport, events: &[LeaderChange]) {
    let Some(set_aside) = report.set_aside else { return };
    let Some(promotion) = events.iter().find(|event| event.leader != name) else { return };
    if !promotion.lossless || set_aside.first_saved_millis < promotion.at_millis {
        return;
    }

    for problem in problems.iter_mut().filter(|problem| problem.kind == ProblemKind::LostWrites && problem.cluster == name) {
        problem.kind = ProblemKind::UnacknowledgedWrites;
        problem.severity = Note;
        problem.message = format!(
            "{name} has set aside {} when it rejoined; {} took over with every acknowledged one",
            counted(set_aside.pending, "write"),
            promotion.leader
        );
        problem.remedy.advice =
            "Their clients got an error or no answer, and may have sent them again. Look at them, then discard or replay them.".to_owned();
    }
}

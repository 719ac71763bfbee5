//! Prints the split brains that the server has recorded outside a pair.

use super::Severity::Problem;
use super::{Facts, Report};
use tandem_api::overview::TwoLeaders;
use tandem_api::protection::ProtectionState;

pub(super) fn check(facts: &Facts, report: &mut Report) {
    for found in TwoLeaders::among(&facts.replication.two_leaders) {
        let is_in_pair = facts
            .replication
            .pair
            .as_ref()
            .is_some_and(|pair| match found.group {
                Some(group) => pair.is_about(group),
                None => pair.state == ProtectionState::SplitBrain,
            });
        if is_in_pair {
            continue;
        }
        let (former, promoted) = if found.is_promoted_here {
            (found.peer, "this cluster")
        } else {
            ("this cluster", found.peer)
        };
        report.add(Problem, "two_leaders", found.sentence());
        report.advise(&format!("Neither gets the writes of the other. Point all writers at {promoted}, and let {former} follow:"));
        report.advise(&format!(
            "`tandem replication rejoin {} --url FORMER_LEADER --leader-url PROMOTED`",
            found.selection_at_former_leader()
        ));
        report
            .advise("Only if both are meant to go their own ways:")
            .command(&format!("replication separate {}", found.selection_here()));
    }
}

//! The checks for voters that run on copies of their data folders.

use super::Severity::Problem;
use super::{Facts, Report};
use std::collections::BTreeSet;
use tandem_api::overview::Group;

pub(super) fn check(facts: &Facts, report: &mut Report) {
    let votes = facts.votes.iter().flat_map(|votes| &votes.votes);
    let recorded = votes.clone().flat_map(|vote| vote.clones.iter().flatten());
    let clones: BTreeSet<&str> = facts
        .replication
        .groups
        .iter()
        .flat_map(Group::clones)
        .chain(recorded)
        .map(|clones| clones.reason.as_str())
        .collect();
    if !clones.is_empty() {
        report.add(
            Problem,
            "cluster_cloned",
            clones.into_iter().collect::<Vec<_>>().join("; "),
        );
        report.advise(
            "Neither takes over by itself. Stop the copy, or start it with --new-identity. Then, with --url of the one that stays:",
        );
        report.command("replication keep");
    }
    for vote in votes.filter(|vote| vote.abstains == Some(true)) {
        let group = &vote.group;
        report.add(
            Problem,
            "voter_copied",
            format!(
                "this cluster was started from a copy of its data, and does not vote on {group}"
            ),
        );
        report.advise("It votes again once it has heard the other two voters. If one of them is lost for good and this copy is current:");
        report.command("replication keep");
    }
}

//! The checks for voters that run on copies of their data folders.

use super::Severity::Problem;
use super::{Facts, Report};
use crate::answer::{items, text};
use std::collections::BTreeSet;

pub(super) fn check(facts: &Facts, report: &mut Report<'_>) {
    let votes = items(&facts.votes["votes"]);
    let leads = facts.replication.groups.iter().map(|group| group.lead());
    let clones: BTreeSet<&str> = leads.chain(votes).flat_map(|one| items(&one["clones"])).map(|clones| text(&clones["reason"])).collect();
    if !clones.is_empty() {
        report.add(Problem, "cluster_cloned", clones.into_iter().collect::<Vec<_>>().join("; "));
        report.advise(
            "Neither takes over by itself. Stop the copy, or start it with --new-identity. Then, with --url of the one that stays:",
        );
        report.command("replication keep");
    }
    for vote in votes.iter().filter(|vote| vote["abstains"] == true) {
        let group = text(&vote["group"]);
        report.add(Problem, "voter_copied", format!("this cluster was started from a copy of its data, and does not vote on {group}"));
        report.advise("It votes again once it has heard the other two voters. If one of them is lost for good and this copy is current:");
        report.command("replication keep");
    }
}

//! Prints the archive's problems, a running restore, and what is still off in a cluster that was
//! restored from one.

use super::Severity::Warning;
use super::{Facts, Report};
use std::collections::BTreeSet;
use tandem_api::archive::{RestoreState, RestoresJson};
use tandem_api::problem::ProblemKind;
use tandem_api::text::listed;

pub(super) fn check(facts: &Facts, report: &mut Report) {
    restoring(facts, report);
    restored(facts, report);
    for problem in facts
        .archive
        .iter()
        .flat_map(|archive| archive.problems.iter().flatten())
    {
        report.add_problem(problem);
        if problem.kind == ProblemKind::ArchiveBehind {
            report.command("archive status");
        }
    }
}

/// Returns the indices that are red only because a running restore has not finished them yet.
pub(super) fn being_restored(facts: &Facts) -> BTreeSet<&str> {
    let restores = facts
        .archive_restores
        .iter()
        .flat_map(|found| &found.restores);
    let running = restores.filter(|restore| restore.state == RestoreState::Running);
    let pending = running
        .flat_map(|restore| restore.pending_indices.iter().flatten())
        .map(String::as_str);
    // A copy that has failed, or that no node accepts, needs the advice for red indices.
    let is_blocked = |index: &str| {
        facts
            .explanations
            .iter()
            .filter(|found| found["index"] == index && found["primary"] == true)
            .any(|found| {
                found["can_allocate"]
                    .as_str()
                    .is_some_and(|verdict| !matches!(verdict, "throttled" | "yes"))
            })
    };
    pending.filter(|index| !is_blocked(index)).collect()
}

fn restoring(facts: &Facts, report: &mut Report) {
    let pending: Vec<&str> = being_restored(facts).into_iter().collect();
    if !pending.is_empty() {
        report.add(
            Warning,
            "restore_running",
            format!(
                "a restore from the archive is running, and has not finished {}",
                listed(&pending)
            ),
        );
        report.advise("Each index takes searches and writes as soon as it is whole. To see the time left:").command("archive status");
    }
}

fn restored(facts: &Facts, report: &mut Report) {
    let Some(RestoresJson { off, .. }) = &facts.archive_restores else {
        return;
    };
    if !off.is_empty() {
        report.add(
            Warning,
            "restored_cluster",
            format!(
                "this cluster was restored from an archive, and these are off: {}",
                off.join(", ")
            ),
        );
        report.advise("That is right for a test. If it takes the original's place, turn them on and start its archive.");
        report.command("archive turn-on");
    }
}

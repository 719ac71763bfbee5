//! Prints the archive's problems, and what is still off in a cluster that was restored from one.

use super::Severity::Warning;
use super::{Facts, Report};
use tandem_api::archive::{ARCHIVE_BEHIND, RestoresJson};

pub(super) fn check(facts: &Facts, report: &mut Report) {
    restored(facts, report);
    for problem in facts.archive.iter().flat_map(|archive| archive.problems.iter().flatten()) {
        report.add_problem(problem);
        if problem.kind == ARCHIVE_BEHIND {
            report.command("archive status");
        }
    }
}

fn restored(facts: &Facts, report: &mut Report) {
    let Some(RestoresJson { off, .. }) = &facts.archive_restores else { return };
    if !off.is_empty() {
        report.add(
            Warning,
            "restored_cluster",
            format!("this cluster was restored from an archive, and these are off: {}", off.join(", ")),
        );
        report.advise("That is right for a test. If it takes the original's place, turn them on and start its archive.");
        report.command("archive turn-on");
    }
}

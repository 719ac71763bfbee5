//! The checks of the archive, and of a cluster that was restored from one. A cluster without an archive has no finding.

use super::Severity::{Problem, Warning};
use super::{Facts, Report};
use crate::answer::{number, text, texts};
use crate::archive::{missing_past, reasons};
use crate::words::{listed, millis, quoted};

/// How long a first check, or one that is due, may take to end.
const CHECK_GRACE_MILLIS: u64 = 3_600_000;
/// How old the last check may be where none is scheduled.
const UNSCHEDULED_MAX_MILLIS: u64 = 30 * 24 * 3_600_000;

pub(super) fn check(facts: &Facts, report: &mut Report<'_>) {
    restored(facts, report);
    let (status, state) = (&facts.archive, text(&facts.archive["state"]));
    let start = format!("archive start {}", quoted(text(&status["repository"])));
    if state == "stopped" {
        report.add(Warning, "archive_stopped", "the archive is stopped, so no later time can be restored".to_owned()).command(&start);
    }
    if !matches!(state, "starting" | "running" | "incomplete" | "failing") {
        return;
    }
    let reasons = reasons(status);
    if !reasons.is_empty() {
        // An index that has just appeared is lacking until its base is stored.
        let is_closing = state == "starting" || (state == "incomplete" && number(&status["bases"]["running"]) > 0);
        let message = listed(&reasons.iter().map(String::as_str).collect::<Vec<_>>());
        report.add(if is_closing { Warning } else { Problem }, "archive_behind", message);
        report
            .advise("Writes go on. The archive catches up by itself once its repository and all primaries work.")
            .command("archive status");
    }
    if let Some(problem) = missing_past(status) {
        report.add(Problem, "archive_past_missing", problem);
        report.advise(
            "A restore from the right place lacks the writes since. Give every node that place, unless it is lost. Then begin anew.",
        );
        report.command(&format!("{start} --new-timeline"));
    }
    if let Some(warning) = status["warning"].as_str() {
        report.add(Warning, "archive_upkeep", format!("the archive has trouble: {warning}"));
        report.advise("It tries again by itself. Meanwhile it may fall behind, restores get slower, or the repository grows.");
    }
    let (last, age) = (&status["last_check"], |then: i64| u64::try_from(facts.now_millis.saturating_sub(then)).unwrap_or(0));
    let age_max = status["check_every_millis"].as_u64().map_or(UNSCHEDULED_MAX_MILLIS, |period| period.saturating_mul(2));
    let unchecked = last["at_millis"].as_i64().or_else(|| status["timeline_began_millis"].as_i64()).map_or(0, age);
    if let Some(problem) = last["problem"].as_str() {
        report.add(Problem, "archive_check_failed", format!("the last check of the archive has failed: {problem}"));
        report.advise(
            "If an object is damaged or missing, store every shard anew; in another repository, if this one refuses. Then check again.",
        );
        report.command(&format!("{start} --new-timeline")).command("archive check");
    } else if unchecked > age_max.saturating_add(CHECK_GRACE_MILLIS) {
        report.add(Warning, "archive_unchecked", format!("the archive has not been checked for {}", millis(unchecked)));
        report.command("archive check");
    }
}

fn restored(facts: &Facts, report: &mut Report<'_>) {
    let off = texts(&facts.archive_restores["off"]);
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

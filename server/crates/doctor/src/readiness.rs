//! Prints what `_readiness` says beyond the assessment.

use super::Severity::Warning;
use super::{Facts, Report};
use tandem_api::overview::ReadinessSubject;
use tandem_api::problem::ProblemKind;
use tandem_api::protection::{PAIR_GROUP, ProtectionState};
use tandem_api::replication::{ProblemJson, ReadinessJson};
use tandem_api::text::listed;

pub(super) fn check(facts: &Facts, report: &mut Report) {
    let Some(readiness) = &facts.readiness else {
        return;
    };
    let mut subjects = readiness.subjects();
    // Readiness is of one instant, such as that of a rollover. The status of a pair waits such a
    // moment out.
    if let Some(pair) = facts.replication.pair.as_ref().filter(|pair| {
        matches!(
            pair.state,
            ProtectionState::Protected | ProtectionState::SplitBrain
        )
    }) {
        subjects.retain(|subject| !subject.group_name().is_some_and(|name| pair.is_about(name)));
    }
    for subject in &subjects {
        missing(facts, subject, report);
    }
    // A script may look for this check alone.
    if !report.has("not_ready")
        && let Some(subject) = subjects
            .iter()
            .find(|subject| problems(subject).next().is_some())
    {
        let message = format!(
            "this cluster is not ready to take over from {}; the other findings say why",
            subject.findings.leader_alias
        );
        report
            .add(Warning, "not_ready", message)
            .command("replication readiness");
    }
    let is_pair_told = report.has("standby_not_ready");
    for standby in readiness.standbys.iter().flatten() {
        let Some(trouble) = standby.describe_not_ready() else {
            continue;
        };
        match facts
            .replication
            .pair
            .as_ref()
            .filter(|pair| pair.is_about(&standby.group))
        {
            Some(pair) if is_pair_told || pair.state == ProtectionState::Protected => {}
            // Without the standby's report, no other finding says why.
            Some(_) if !report.has(ProblemKind::NoReport.as_str()) => {
                let message = format!(
                    "{} is not ready to take over; the other findings say why",
                    standby.cluster_name
                );
                report.add(Warning, "standby_not_ready", message);
            }
            _ => {
                _ = report
                    .add(Warning, "standby_not_ready", trouble)
                    .advise("Run the doctor on that cluster, which says what to do.")
            }
        }
    }
    if facts.replication.pair.is_none() {
        leftovers(facts, readiness, report);
    }
}

/// `--max-lag` decides about the lag.
fn problems<'a>(subject: &ReadinessSubject<'a>) -> impl Iterator<Item = &'a ProblemJson> {
    subject
        .findings
        .problems
        .iter()
        .filter(|problem| ProblemKind::parse(&problem.kind) != ProblemKind::FollowerLag)
}

fn missing(facts: &Facts, subject: &ReadinessSubject<'_>, report: &mut Report) {
    let scope = subject
        .group_name()
        .filter(|name| *name != PAIR_GROUP)
        .map(|name| format!(" of the group {name}"))
        .unwrap_or_default();
    if let Some(known) = subject.describe_last_known() {
        // A leader whose indices are all in groups has nothing to add to those.
        if subject.group.is_some() || !subject.findings.will_be_missing.is_empty() {
            report
                .add(
                    Warning,
                    "not_ready",
                    format!("the leader{scope} cannot be compared now. {known}"),
                )
                .command("replication readiness");
        }
        return;
    }
    if subject
        .group_name()
        .is_some_and(|name| facts.replication.is_pair_group(name))
    {
        return;
    }

    // The assessment of the group or of each follower tells of these.
    let is_assessed = |kind| {
        matches!(
            kind,
            ProblemKind::NotFollowed | ProblemKind::NotInSync | ProblemKind::NoTakeover
        )
    };
    let untold = problems(subject).filter(|problem| {
        !is_assessed(ProblemKind::parse(&problem.kind)) && !report.mentions(&problem.reason)
    });
    let reasons: Vec<&str> = untold.map(|problem| problem.reason.as_str()).collect();
    if !reasons.is_empty() {
        let leader = &subject.findings.leader_alias;
        report.add(
            Warning,
            "not_ready",
            format!(
                "if {leader} were lost now, something{scope} would be missing: {}",
                reasons.join("; ")
            ),
        );
        report
            .advise("Follow or copy what is missing, unless that is meant.")
            .command("replication readiness");
    }
}

fn leftovers(facts: &Facts, readiness: &ReadinessJson, report: &mut Report) {
    let in_standbys = readiness
        .standbys
        .iter()
        .flatten()
        .filter_map(|standby| standby.describe_only_in_standby());
    for stranded in readiness
        .subjects()
        .iter()
        .filter_map(ReadinessSubject::describe_only_in_standby)
        .chain(in_standbys)
    {
        report.add(Warning, "only_in_standby", stranded);
        report.advise("Nothing replicates them. Copy what you need to the leader, or name them in the group's filters.exclude_index.");
    }
    let with_lost_writes = super::lost_writes::pending_retired(facts);
    let retired: Vec<&str> = readiness
        .retired
        .iter()
        .map(|one| one.index.as_str())
        .filter(|index| !with_lost_writes.contains(index))
        .collect();
    if !retired.is_empty() {
        report.add(
            Warning,
            "retired_index",
            format!("retired indices take up disk space: {}", listed(&retired)),
        );
        report
            .advise("Restore what you need of them, and purge the rest:")
            .command("dr undelete list");
    }
}

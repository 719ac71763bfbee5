//! Prints the server's assessment of a pair and of other groups.
//!
//! Scripts rely on the check names and severities of the manual, so a problem is reported under
//! those of its situation. Only what leaves a pair unprotected is always a problem.

use super::Severity::{Note, Problem as Failure, Warning};
use super::report::finding_severity;
use super::{Facts, Report, Severity, followers};
use std::time::Duration;
use tandem_api::overview::{Follower, Group};
use tandem_api::problem::{self, DoctorGrade, Problem, ProblemKind, Subject};
use tandem_api::protection::{LeaderChangeKind, ProtectionStatus};
use tandem_api::replication::ReplicationState;
use tandem_state::pause_cause::PauseCause;

/// For how long a failover is mentioned.
const RECENT_MILLIS: i64 = 7 * 24 * 3_600_000;

pub(super) fn check(facts: &Facts, lag_max: Duration, report: &mut Report) {
    if let Some(pair) = &facts.replication.pair {
        pair_problems(facts, pair, lag_max, report);
        recent_failovers(facts, pair, report);
    } else if facts.has_pair_status_failed {
        report
            .add(
                Warning,
                "no_evidence",
                "it is not known whether the pair is protected".to_owned(),
            )
            .advise("Ask again.");
    }
    for group in facts
        .replication
        .groups
        .iter()
        .filter(|group| !facts.replication.is_pair_group(&group.name))
    {
        // `--max-lag` decides about the lag, and blocks have their own check.
        for problem in group.problems().iter().filter(|problem| {
            !matches!(
                problem.kind,
                ProblemKind::FollowerLag | ProblemKind::ReadOnly
            )
        }) {
            let (severity, check) = classify(problem, &group.followers);
            report.add_problem_as(severity, check, problem, &problem.cluster);
        }
    }
}

fn pair_problems(facts: &Facts, pair: &ProtectionStatus, lag_max: Duration, report: &mut Report) {
    let group = facts
        .replication
        .groups
        .iter()
        .find(|group| pair.is_about(&group.name));
    let members = group.map_or(&[][..], |group| &group.followers);
    for problem in &pair.problems {
        let is_local = problem.cluster == pair.answered_by;
        // Other checks tell the same of this cluster, for each node, index or follower.
        let is_told = match &problem.kind {
            ProblemKind::LostWrites => is_local && super::lost_writes::has_pending(facts),
            ProblemKind::ReadOnly => is_local && report.has("block"),
            ProblemKind::DiskFull => is_local && report.has("disk"),
            ProblemKind::LeaderUnavailable => is_local && report.has("red_index"),
            ProblemKind::FollowerLag => members
                .iter()
                .any(|member| followers::lag_beyond(member, lag_max).is_some()),
            kind => {
                (*kind == ProblemKind::ArchiveStopped || kind.traits().subject == Subject::Archive)
                    && report.has(kind.as_str())
            }
        };
        if is_told {
            continue;
        }
        let (severity, check) = if is_local {
            classify(problem, members)
        } else {
            classify_remote(problem, pair)
        };
        let severity = if problem.severity == problem::Severity::Critical {
            Failure
        } else {
            severity
        };
        report.add_problem_as(
            severity,
            check,
            with_details(problem, group),
            &pair.answered_by,
        );
    }
}

/// The status of a pair has its details only for administrators. That of the group has them for
/// those who may see its indices.
fn with_details<'a>(problem: &'a Problem, group: Option<&'a Group>) -> &'a Problem {
    // Only the pair knows that a problem is an effect, and it withholds nothing of a public kind.
    if problem.caused_by.is_some() || problem.kind.traits().is_public {
        return problem;
    }
    let mut alike = group
        .into_iter()
        .flat_map(Group::problems)
        .filter(|own| own.kind == problem.kind && own.cluster == problem.cluster);
    match (alike.next(), alike.next()) {
        (Some(own), None) => own,
        _ => problem,
    }
}

/// Returns the severity and the check for a problem of this cluster.
fn classify<'a>(problem: &'a Problem, members: &[Follower]) -> (Severity, &'a str) {
    let is_paused_by_error = |member: &Follower| {
        member.state == ReplicationState::Paused
            && PauseCause::stored_or_parsed(None, &member.details.reason) != PauseCause::Requested
    };
    let has_failed = |member: &Follower| member.failure().is_some();
    let traits = problem.kind.traits();
    let check = traits.doctor_check.unwrap_or(problem.kind.as_str());

    // The followers tell some kinds apart more finely than the table does.
    match (&problem.kind, traits.doctor_grade) {
        (ProblemKind::FollowerBlocked, _)
            if members.iter().any(|member| member.unplaced().is_some()) =>
        {
            (Failure, "follower_unplaced")
        }
        (ProblemKind::FollowerBlocked | ProblemKind::Copying, _)
            if members.iter().any(has_failed) =>
        {
            (Failure, "follower_interrupted")
        }
        (ProblemKind::FollowerPaused, _) if !members.iter().any(is_paused_by_error) => {
            (Warning, check)
        }
        (ProblemKind::WitnessLost, _) if problem.severity == problem::Severity::Unknown => {
            (Warning, check)
        }
        (_, DoctorGrade::Failure) => (Failure, check),
        (_, DoctorGrade::Warning) => (Warning, check),
        (_, DoctorGrade::BySeverity) => (finding_severity(problem), check),
    }
}

/// The same for one that the other cluster of the pair has found.
fn classify_remote<'a>(problem: &'a Problem, pair: &ProtectionStatus) -> (Severity, &'a str) {
    let word = problem.kind.as_str();
    match &problem.kind {
        ProblemKind::OnlyInStandby => classify(problem, &[]),
        kind if kind.traits().subject == Subject::Pair => classify(problem, &[]),
        ProblemKind::DiskSlow | ProblemKind::DiskStalled | ProblemKind::DiskFailing => {
            (Warning, word)
        }
        _ if problem.severity == problem::Severity::Note => (Note, word),
        _ if pair.leader.name == pair.answered_by => (Warning, "standby_not_ready"),
        _ => (Warning, word),
    }
}

fn recent_failovers(facts: &Facts, pair: &ProtectionStatus, report: &mut Report) {
    for event in &pair.events {
        if event.kind != LeaderChangeKind::Switchover
            && facts.now_millis.saturating_sub(event.at_millis) < RECENT_MILLIS
        {
            report.add(Note, "recent_failover", event.description.clone());
        }
    }
}

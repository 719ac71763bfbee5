//! Prints the server's assessment of a pair and of other groups.
//!
//! Scripts rely on the check names and severities of release 0.11, so a problem keeps those that its situation had there.
//! Only what leaves a pair unprotected is always a problem.

use super::Severity::{Note, Problem as Failure, Warning};
use super::report::finding_severity;
use super::{Facts, Report, Severity, followers};
use std::time::Duration;
use tandem_api::overview::{Follower, Group};
use tandem_api::problem::{self, Problem};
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
        report.add(Warning, "no_evidence", "it is not known whether the pair is protected".to_owned()).advise("Ask again.");
    }
    for group in facts.replication.groups.iter().filter(|group| !facts.replication.is_pair_group(&group.name)) {
        // `--max-lag` decides about the lag, and blocks have their own check.
        for problem in group.problems().iter().filter(|problem| !matches!(problem.kind.as_str(), "follower_lag" | "read_only")) {
            let (severity, check) = classify(problem, &group.followers);
            report.add_problem_as(severity, check, problem, &problem.cluster);
        }
    }
}

fn pair_problems(facts: &Facts, pair: &ProtectionStatus, lag_max: Duration, report: &mut Report) {
    let group = facts.replication.groups.iter().find(|group| pair.is_about(&group.name));
    let members = group.map_or(&[][..], |group| &group.followers);
    for problem in &pair.problems {
        let is_local = problem.cluster == pair.answered_by;
        // Other checks tell the same of this cluster, for each node, index or follower.
        let is_told = match problem.kind.as_str() {
            "lost_writes" => is_local,
            "read_only" => is_local && report.has("block"),
            "disk_full" => is_local && report.has("disk"),
            "leader_unavailable" => is_local && report.has("red_index"),
            "follower_lag" => members.iter().any(|member| followers::lag_beyond(member, lag_max).is_some()),
            kind => kind.starts_with("archive_") && report.has(kind),
        };
        if is_told {
            continue;
        }
        let (severity, check) = if is_local { classify(problem, members) } else { classify_remote(problem, pair) };
        let severity = if problem.severity == problem::Severity::Critical { Failure } else { severity };
        report.add_problem_as(severity, check, with_details(problem, group), &pair.answered_by);
    }
}

/// The status of a pair has its details only for administrators. That of the group has them for those who may see its indices.
fn with_details<'a>(problem: &'a Problem, group: Option<&'a Group>) -> &'a Problem {
    let mut alike = group.into_iter().flat_map(Group::problems).filter(|own| own.kind == problem.kind && own.cluster == problem.cluster);
    match (alike.next(), alike.next()) {
        (Some(own), None) => own,
        _ => problem,
    }
}

/// Returns the severity and the check for a problem of this cluster.
fn classify<'a>(problem: &'a Problem, members: &[Follower]) -> (Severity, &'a str) {
    let is_paused_by_error =
        |member: &Follower| member.state == ReplicationState::Paused && PauseCause::of(&member.details.reason) != PauseCause::Requested;
    let kind = problem.kind.as_str();
    match kind {
        "leader_unreachable" => (Failure, "remote_unreachable"),
        "standby_unreachable" | "not_paired" => (Warning, "standby_not_ready"),
        "follower_blocked" if members.iter().any(|member| member.unplaced().is_some()) => (Failure, "follower_unplaced"),
        "follower_blocked" | "copying" if members.iter().any(|member| member.failure().is_some()) => (Failure, "follower_interrupted"),
        "follower_paused" if !members.iter().any(is_paused_by_error) => (Warning, kind),
        "witness_lost" if problem.severity != problem::Severity::Unknown => (Failure, kind),
        "follower_interrupted" => (Failure, kind),
        "follower_lag" | "group_paused" | "synchronous_joining" | "retired_index" | "only_in_standby" => (Warning, kind),
        // Release 0.11 had no check for these, and exited with 0.
        "leader_changing" | "follower_disconnected" | "follower_replaced" => (Warning, kind),
        "follower_blocked" | "copying" | "follower_silent" | "partly_promoted" | "not_covered" | "metadata_differs"
        | "preflight_failed" | "preflight_missing" | "setup_incomplete" => (Warning, "not_ready"),
        _ => (finding_severity(problem), kind),
    }
}

/// The same for one that the other cluster of the pair has found.
fn classify_remote<'a>(problem: &'a Problem, pair: &ProtectionStatus) -> (Severity, &'a str) {
    match problem.kind.as_str() {
        "witness_lost" | "synchronous_alone" | "synchronous_joining" | "maintenance" | "leader_changing" | "only_in_standby" => {
            classify(problem, &[])
        }
        kind @ ("disk_slow" | "disk_stalled" | "disk_failing") => (Warning, kind),
        kind if problem.severity == problem::Severity::Note => (Note, kind),
        _ if pair.leader.name == pair.answered_by => (Warning, "standby_not_ready"),
        kind => (Warning, kind),
    }
}

fn recent_failovers(facts: &Facts, pair: &ProtectionStatus, report: &mut Report) {
    for event in &pair.events {
        if event.kind != LeaderChangeKind::Switchover && facts.now_millis.saturating_sub(event.at_millis) < RECENT_MILLIS {
            report.add(Note, "recent_failover", event.description.clone());
        }
    }
}

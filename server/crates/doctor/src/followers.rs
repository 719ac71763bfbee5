//! Prints the state of each follower that no assessment of a group speaks for, and applies
//! `--max-lag` to all.

use super::Severity::{Problem, Warning};
use super::{Facts, Report};
use std::time::Duration;
use tandem_api::client::segment;
use tandem_api::overview::Follower;
use tandem_api::protection::{IndexProtection, ReplicaState};
use tandem_api::replication::LagJson;
use tandem_api::text::{counted, non_negative, quoted, seconds};
use tandem_state::pause_cause::PauseCause;

pub(super) fn check(facts: &Facts, lag_max: Duration, report: &mut Report) {
    for follower in &facts.replication.followers {
        let Some(protection) = &follower.own.protection else {
            continue;
        };
        // An unreachable cluster is one finding, not one for each of its followers.
        let is_cut_off =
            !follower.is_halted() && facts.remotes[follower.alias()]["connected"] == false;
        match &protection.reason {
            None => running(follower, lag_max, report),
            Some(_) if is_cut_off || facts.replication.is_assessed_with_group(follower) => {}
            Some(reason) => stopped(follower, protection, reason, report),
        }
    }
}

/// Returns the command-line arguments that select a follower.
pub(super) fn selection(follower: &Follower) -> String {
    follower.group().map_or_else(
        || quoted(&follower.index),
        |group| format!("--group {}", quoted(group)),
    )
}

/// Returns the lag of a running follower, if it is more than the caller allows.
pub(super) fn lag_beyond(follower: &Follower, lag_max: Duration) -> Option<&LagJson> {
    let is_running = follower
        .own
        .protection
        .as_ref()
        .is_some_and(|protection| protection.reason.is_none());
    follower
        .lag()
        .filter(|lag| is_running && lag.seconds > lag_max.as_secs_f64())
}

fn running(follower: &Follower, lag_max: Duration, report: &mut Report) {
    let index = &follower.index;
    if let Some(why) = follower.failure() {
        interrupted(
            format!(
                "the follower {index} gets nothing from {}: {why}",
                follower.alias()
            ),
            report,
        );
    } else if let Some(lag) = lag_beyond(follower, lag_max) {
        let operations = counted(non_negative(lag.operations), "operation");
        report.add(
            Warning,
            "follower_lag",
            format!(
                "the follower {index} is {} and {operations} behind",
                seconds(lag.seconds)
            ),
        );
        report.advise("If that does not shrink, the disks or processors here, or the link, are too slow for the leader's writes.");
        report.command(&format!(
            "replication status {} --watch",
            selection(follower)
        ));
    }
}

fn stopped(follower: &Follower, protection: &IndexProtection, reason: &str, report: &mut Report) {
    let index = &follower.index;
    let message = format!("the follower {index} {reason}");
    match protection.state {
        ReplicaState::Failed => {
            let leader = format!(
                "--from {} --leader-index {}",
                quoted(follower.alias()),
                quoted(&follower.details.leader_index)
            );
            report.add(Problem, "follower_failed", message);
            report
                .advise("Mend the cause, and start it again:")
                .command(&format!("replication start {} {leader}", quoted(index)));
        }
        ReplicaState::Paused => {
            let cause = PauseCause::stored_or_parsed(None, &follower.details.reason);
            let force = if cause.needs_forced_resume() {
                " --force"
            } else {
                ""
            };
            report.add(
                if cause == PauseCause::Requested {
                    Warning
                } else {
                    Problem
                },
                "follower_paused",
                message,
            );
            report.advise(cause.advice()).command(&format!(
                "replication resume {}{force}",
                selection(follower)
            ));
        }
        ReplicaState::Blocked if follower.unplaced().is_some() => {
            report.add(Problem, "follower_unplaced", message).advise(&format!(
                "Start or add a node that can take it. If a setting of the index is the cause, override it with \
                 `PUT /_plugins/_replication/{}/_update`.",
                segment(index)
            ));
        }
        state => match follower.failure() {
            Some(why) if !message.contains(&why) => {
                interrupted(format!("{message}: {why}"), report)
            }
            Some(_) => interrupted(message, report),
            None if state == ReplicaState::Disconnected => interrupted(message, report),
            None => {
                _ = report
                    .add(Warning, "not_ready", message)
                    .command("replication readiness")
            }
        },
    }
}

fn interrupted(message: String, report: &mut Report) {
    report.add(Problem, "follower_interrupted", message);
    report.advise("It tries again by itself. Run the doctor on the leader cluster, whose index may lack a primary.");
}

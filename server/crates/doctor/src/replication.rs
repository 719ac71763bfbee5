//! The checks of replication: connections, followers, rules, retention leases.

use super::Severity::{Problem, Warning};
use super::{Facts, Report};
use serde_json::json;
use std::time::Duration;
use tandem_api::client::segment;
use tandem_api::overview::{Follower, Overview};
use tandem_api::remotes;
use tandem_api::replication::{FollowerJson, ReplicationState, RetainedJson, RuleStatsJson};
use tandem_api::text::{counted, listed, millis, non_negative, quoted, seconds};
use tandem_api::untyped::entries;
use tandem_common::units::format_bytes;
use tandem_state::pause_cause::PauseCause;

/// A follower renews its lease far more often than this.
const RENEWAL_MILLIS_MAX: u64 = 10 * 60_000;

/// Returns the remedy for a paused follower, from docs/replication/README.md: the advice, and the options for `resume`.
fn remedy(cause: PauseCause) -> (&'static str, &'static str) {
    match cause {
        PauseCause::LeaderMissing => {
            ("The leader index is gone or was made anew. Keep this copy with `stop`, or take the new one:", " --force")
        }
        PauseCause::LeaderRestored => (
            "The leader index was restored, which a delayed group follows after its delay. Keep the newer documents with `stop`, or take \
             its state now:",
            " --force",
        ),
        PauseCause::HistoryLost => ("The leader has lost what was followed. Keep this side with `stop`, or take the leader's:", " --force"),
        PauseCause::LeaseExpired => ("Its retention lease has expired. Resume it; if that is refused, add --force:", ""),
        PauseCause::PermissionMissing => ("Grant its role the permission again, then:", ""),
        PauseCause::LeaderClosed => ("Open the leader index, then:", ""),
        PauseCause::ConnectionMissing => ("Add the connection again with `tandem remote add`, then:", ""),
        PauseCause::NotAllowed => ("Allow this cluster in plugins.replication.leader.allowed_followers of the leader, then:", ""),
        PauseCause::Requested | PauseCause::Lacking | PauseCause::LeaderPutBack | PauseCause::Other => {
            ("Resume it before its retention lease at the leader expires:", "")
        }
    }
}

pub(super) fn check(facts: &Facts, lag_max: Duration, report: &mut Report) {
    connections(facts, report);
    // A paused group is one finding.
    let is_paused = |name: &str| facts.replication.groups.iter().any(|group| group.name == name && group.is_paused());
    for follower in facts.replication.followers.iter().filter(|follower| !follower.group().is_some_and(is_paused)) {
        if facts.replication.is_held_deletion(follower) {
            continue;
        }
        // An unreachable cluster is one finding, not one for each of its followers.
        if follower.is_halted() || facts.remotes[follower.alias()]["connected"] != false {
            one_follower(follower, lag_max, report);
        }
    }
    rules(facts, report);
    leases(&facts.replication, report);
}

fn connections(facts: &Facts, report: &mut Report) {
    for (alias, connection) in entries(&facts.remotes).filter(|(_, connection)| connection["connected"] != true) {
        let followers: Vec<&Follower> = facts.replication.followers.iter().filter(|follower| follower.alias() == alias).collect();
        let message = format!("the cluster {alias} does not answer: {}", remotes::failure(connection));
        report.add(if followers.is_empty() { Warning } else { Problem }, "remote_unreachable", message);
        report
            .advise(&format!("Check that it runs, and the network to its transport port at {}.", listed(&remotes::addresses(connection))));
        if !followers.is_empty() {
            let names: Vec<&str> = followers.iter().map(|follower| follower.index.as_str()).collect();
            report.advise(&format!("Its followers get nothing, and go on by themselves when it is back: {}.", listed(&names)));
            // One command takes either indices or a group.
            let chosen: Vec<String> = match followers.iter().find(|follower| follower.group().is_some()) {
                Some(member) => vec![selection(member)],
                None => followers.iter().map(|follower| selection(follower)).collect(),
            };
            let chosen = if names.len() == facts.replication.followers.len() { "--all".to_owned() } else { chosen.join(" ") };
            report.advise("If it is lost, fail over; this shows the plan first:").command(&format!("replication promote {chosen}"));
        }
    }
}

/// Returns the command-line arguments that select a follower.
fn selection(follower: &Follower) -> String {
    follower.group().map_or_else(|| quoted(&follower.index), |group| format!("--group {}", quoted(group)))
}

fn one_follower(follower: &Follower, lag_max: Duration, report: &mut Report) {
    let index = &follower.index;
    let word = selection(follower);
    let why = &follower.details.reason;
    let failure = follower.failure();
    if follower.state == ReplicationState::Failed {
        report.add(Problem, "follower_failed", format!("the replication of {index} has failed: {why}"));
        let leader = format!("--from {} --leader-index {}", quoted(follower.alias()), quoted(&follower.details.leader_index));
        report.advise("Mend the cause, and start it again:").command(&format!("replication start {} {leader}", quoted(index)));
    } else if follower.state == ReplicationState::Paused {
        let cause = PauseCause::of(why);
        let severity = if cause == PauseCause::Requested { Warning } else { Problem };
        let (advice, options) = remedy(cause);
        report.add(severity, "follower_paused", format!("the follower {index} is paused: {why}"));
        report.advise(advice).command(&format!("replication resume {word}{options}"));
    } else if let Some(why) = follower.unplaced() {
        report.add(Problem, "follower_unplaced", format!("the follower {index} is incomplete, because {why}"));
        let overrides = match follower.group() {
            Some(group) => format!("replication group edit {} --setting KEY=VALUE", quoted(group)),
            None => format!("PUT /_plugins/_replication/{}/_update", segment(index)),
        };
        report.advise(&format!(
            "Start or add a node that can take it. If a setting of the index is the cause, override it with `{overrides}`."
        ));
    } else if follower.is_disconnected() || failure.is_some() {
        let why = failure.as_deref().unwrap_or("its leader does not answer");
        report.add(Problem, "follower_interrupted", format!("the follower {index} gets nothing from {}: {why}", follower.alias()));
        report.advise("It tries again by itself. Run the doctor on the leader cluster, whose index may lack a primary.");
    } else if let Some(lag) = follower.lag().filter(|lag| lag.seconds > lag_max.as_secs_f64()) {
        let message =
            format!("the follower {index} is {} and {} behind", seconds(lag.seconds), counted(non_negative(lag.operations), "operation"));
        report.add(Warning, "follower_lag", message);
        report.advise("If that does not shrink, the disks or processors here, or the link, are too slow for the leader's writes.");
        report.command(&format!("replication status {word} --watch"));
    }
}

fn rules(facts: &Facts, report: &mut Report) {
    for rule in facts.rules.iter().flat_map(|rules| &rules.autofollow_stats) {
        let RuleStatsJson { name, tandem: own, .. } = rule;
        for index in &rule.counters.failed_indices {
            let why = own.indices.get(index).and_then(|attempt| attempt.reason.as_deref()).unwrap_or("no reason is recorded");
            report.add(Warning, "rule_failed", format!("the auto-follow rule {name} could not start {index}: {why}"));
            let start = format!("replication start {} --from {}", quoted(index), quoted(&rule.leader_alias));
            report.advise("A rule never replicates onto an index that exists. To start it by hand:").command(&start);
        }
        if let Some(why) = &own.template_failure {
            report.add(Warning, "rule_failed", format!("the auto-follow rule {name} cannot copy templates and the like: {why}"));
            report.advise("Indices that are made after a failover would lack them. The rule tries again by itself.");
        }
    }
}

fn leases(replication: &Overview, report: &mut Report) {
    for (index, follower) in replication.leases() {
        let Some(&RetainedJson { expires_in_millis: left, renewed_millis_ago: age, .. }) = follower.first_lease() else { continue };
        // Less than a quarter of the lease is left.
        let is_near = left.saturating_mul(3) < age;
        if !is_near && age < RENEWAL_MILLIS_MAX {
            continue;
        }
        let FollowerJson { follower_cluster: cluster, follower_index: name, .. } = follower;
        let message = format!(
            "the retention lease of {cluster}:{name} on {index} expires in {}; it was last renewed {} ago",
            millis(left),
            millis(age)
        );
        report.add(if is_near { Problem } else { Warning }, "lease_expiring", message);
        report.advise(&format!("Resume or start that follower, or raise index.soft_deletes.retention_lease.period of {index}."));
        report.advise(&format!(
            "If it will not come back, release the {} that are retained for it. It then needs a resync to follow again:",
            format_bytes(follower.retained_bytes)
        ));
        let path = format!("/_plugins/_replication/{}/_forget_follower", segment(index));
        report.request("POST", &path, &json!({"follower_cluster": cluster, "follower_index": name}));
    }
}

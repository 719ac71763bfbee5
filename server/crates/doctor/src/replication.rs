//! The checks of replication: connections, rules, retention leases.

use super::Severity::{Problem, Warning};
use super::followers::selection;
use super::{Facts, Report};
use serde_json::json;
use tandem_api::client::segment;
use tandem_api::overview::{Follower, Overview};
use tandem_api::remotes;
use tandem_api::replication::{FollowerJson, RetainedJson, RuleStatsJson};
use tandem_api::text::{listed, millis, quoted};
use tandem_api::untyped::entries;
use tandem_common::units::format_bytes;

/// A follower renews its lease far more often than this.
const RENEWAL_MILLIS_MAX: u64 = 10 * 60_000;

pub(super) fn check(facts: &Facts, report: &mut Report) {
    connections(facts, report);
    rules(facts, report);
    leases(&facts.replication, report);
}

fn connections(facts: &Facts, report: &mut Report) {
    for (alias, connection) in
        entries(&facts.remotes).filter(|(_, connection)| connection["connected"] != true)
    {
        let connected = facts
            .replication
            .followers
            .iter()
            .filter(|follower| follower.alias() == alias);
        let (members, followers): (Vec<&Follower>, Vec<&Follower>) =
            connected.partition(|follower| facts.replication.is_assessed_with_group(follower));
        // The assessment of a group tells of its lost leader.
        if followers.is_empty() && !members.is_empty() {
            continue;
        }
        let message = format!(
            "the cluster {alias} does not answer: {}",
            remotes::failure(connection)
        );
        report.add(
            if followers.is_empty() {
                Warning
            } else {
                Problem
            },
            "remote_unreachable",
            message,
        );
        report.advise(&format!(
            "Check that it runs, and the network to its transport port at {}.",
            listed(&remotes::addresses(connection))
        ));
        if !followers.is_empty() {
            let names: Vec<&str> = followers
                .iter()
                .map(|follower| follower.index.as_str())
                .collect();
            report.advise(&format!(
                "Its followers get nothing, and go on by themselves when it is back: {}.",
                listed(&names)
            ));
            // One command takes either indices or a group.
            let chosen: Vec<String> =
                match followers.iter().find(|follower| follower.group().is_some()) {
                    Some(member) => vec![selection(member)],
                    None => followers
                        .iter()
                        .map(|follower| selection(follower))
                        .collect(),
                };
            let chosen = if names.len() == facts.replication.followers.len() {
                "--all".to_owned()
            } else {
                chosen.join(" ")
            };
            report
                .advise("If it is lost, fail over; this shows the plan first:")
                .command(&format!("replication promote {chosen}"));
        }
    }
}

fn rules(facts: &Facts, report: &mut Report) {
    for rule in facts.rules.iter().flat_map(|rules| &rules.autofollow_stats) {
        let RuleStatsJson {
            name, tandem: own, ..
        } = rule;
        for index in &rule.counters.failed_indices {
            let why = own
                .indices
                .get(index)
                .and_then(|attempt| attempt.reason.as_deref())
                .unwrap_or("no reason is recorded");
            report.add(
                Warning,
                "rule_failed",
                format!("the auto-follow rule {name} could not start {index}: {why}"),
            );
            let start = format!(
                "replication start {} --from {}",
                quoted(index),
                quoted(&rule.leader_alias)
            );
            report
                .advise("A rule never replicates onto an index that exists. To start it by hand:")
                .command(&start);
        }
        if let Some(why) = &own.template_failure {
            report.add(
                Warning,
                "rule_failed",
                format!("the auto-follow rule {name} cannot copy templates and the like: {why}"),
            );
            report.advise("Indices that are made after a failover would lack them. The rule tries again by itself.");
        }
    }
}

fn leases(replication: &Overview, report: &mut Report) {
    for (index, follower) in replication.leases() {
        let Some(&RetainedJson {
            expires_in_millis: left,
            renewed_millis_ago: age,
            ..
        }) = follower.first_lease()
        else {
            continue;
        };
        // Less than a quarter of the lease is left.
        let is_near = left.saturating_mul(3) < age;
        if !is_near && age < RENEWAL_MILLIS_MAX {
            continue;
        }
        let FollowerJson {
            follower_cluster: cluster,
            follower_index: name,
            ..
        } = follower;
        let message = format!(
            "the retention lease of {cluster}:{name} on {index} expires in {}; it was last renewed {} ago",
            millis(left),
            millis(age)
        );
        report.add(
            if is_near { Problem } else { Warning },
            "lease_expiring",
            message,
        );
        report.advise(&format!("Resume or start that follower, or raise index.soft_deletes.retention_lease.period of {index}."));
        report.advise(&format!(
            "If it will not come back, release the {} that are retained for it:",
            format_bytes(follower.retained_bytes)
        ));
        let path = format!("/_plugins/_replication/{}/_forget_follower", segment(index));
        let cost = format!(
            "The history that {cluster} lacks is deleted, so {name} needs a resync to follow again."
        );
        report.destructive_request(
            "POST",
            &path,
            &json!({"follower_cluster": cluster, "follower_index": name}),
            &cost,
        );
    }
}

//! The checks of synchronous followers, replication groups and automatic failover.

use super::Severity::{Problem, Warning};
use super::{Facts, Report};
use crate::answer::{items, text};
use crate::api::segment;
use crate::replication::{Group, Overview, last_known, of_standby, only_in_standby, subjects};
use crate::words::{listed, quoted};
use serde_json::json;
use std::collections::BTreeMap;
use tandem_common::settings::catalogue::ALONE_AFTER;
use tandem_state::pause_cause::PauseCause;

pub(super) fn check(facts: &Facts, report: &mut Report<'_>) {
    synchronous(facts, report);
    for group in &facts.replication.groups {
        let name = &group.name;
        if group.state() == "PAUSED" && PauseCause::of(text(&group.status["reason"])) == PauseCause::LeaderPutBack {
            report.add(Problem, "leader_put_back", format!("the group {name} is paused: {}", text(&group.status["reason"])));
            report
                .advise("This cluster has the newer state. To go on with it:")
                .command(&format!("replication promote --group {}", quoted(name)));
            report.advise("If the older state is what you want, resume the group with --force. What it gives up can be restored.");
        } else if group.state() == "PAUSED" {
            report.add(Warning, "group_paused", format!("the group {name} is paused: {}", text(&group.status["reason"])));
            report.advise("Resume it before its retention leases at the leader expire:");
            report.command(&format!("replication resume --group {}", quoted(name)));
        }
        for (index, why) in group.not_followed() {
            report.add(Problem, "group_incomplete", format!("the group {name} does not follow {index}: {why}"));
            report.advise("A promotion would lack that index. The group tries again by itself once the cause is gone.");
        }
        for (index, why) in group.missing().into_iter().filter(|(index, _)| facts.health["indices"][*index].is_null()) {
            report.add(Warning, "missing_index", format!("the group {name} was promoted without {index}: {why}"));
            report.advise("Make it again, or take it from the former leader, which retires it when it follows.");
        }
        for index in group.held_deletions() {
            let (word, delay) = (quoted(index), text(&group.status["tandem"]["delay"]["apply_delay"]));
            report.add(
                Warning,
                "held_deletion",
                format!("the leader has deleted {index}; the group {name} deletes it after its delay of {delay}"),
            );
            report.advise("If that was a mistake, open it here as it was before:");
            report.command(&format!("replication promote {word} --group {} --before-deletion-of {word}", quoted(name)));
        }
        if !group.lead().is_null() {
            failover(group, report);
        }
    }
    readiness(facts, report);
    operations(facts, report);
}

fn readiness(facts: &Facts, report: &mut Report<'_>) {
    for one in subjects(&facts.readiness) {
        // `--max-lag` decides about the lag.
        let problems = items(&one["problems"]).iter().filter(|problem| problem["kind"] != "lag");
        let reasons: Vec<&str> = problems.map(|problem| text(&problem["reason"])).collect();
        let of = one["group"].as_str().map(|name| format!(" of the group {name}")).unwrap_or_default();
        if let Some(known) = last_known(one) {
            report.add(Warning, "not_ready", format!("the leader{of} cannot be compared now. {known}")).command("replication readiness");
        } else if !reasons.is_empty() {
            let message =
                format!("if {} were lost now, something{of} would be missing: {}", text(&one["leader_alias"]), reasons.join("; "));
            report
                .add(Warning, "not_ready", message)
                .advise("Follow or copy what is missing, unless that is meant.")
                .command("replication readiness");
        }
    }
    let standbys = items(&facts.readiness["standbys"]);
    for trouble in standbys.iter().filter_map(of_standby) {
        report.add(Warning, "standby_not_ready", trouble).advise("Run the doctor on that cluster, which says what to do.");
    }
    for stranded in subjects(&facts.readiness).into_iter().chain(standbys).filter_map(only_in_standby) {
        report.add(Warning, "only_in_standby", stranded);
        report.advise("Nothing replicates them. Copy what you need to the leader, or name them in the group's filters.exclude_index.");
    }
    let retired: Vec<&str> = items(&facts.readiness["retired"]).iter().map(|one| text(&one["index"])).collect();
    if !retired.is_empty() {
        report.add(Warning, "retired_index", format!("retired indices take up disk space: {}", listed(&retired)));
        report.advise("Restore what you need of them, and purge the rest:").command("replication retired list");
    }
}

fn operations(facts: &Facts, report: &mut Report<'_>) {
    for operation in items(&facts.operations["operations"]).iter().filter(|operation| operation["state"] == "running") {
        let Some(step) = items(&operation["steps"]).iter().find(|step| step["state"] == "running") else { continue };
        let is_fence = operation["type"] == "handover" && matches!(text(&step["name"]), "stop_writes" | "hand_over" | "follow");
        let (severity, effect) = if is_fence { (Problem, "writes are stopped by the") } else { (Warning, "there is a running") };
        let waits = step["detail"].as_str().unwrap_or_else(|| text(&step["description"]));
        report.add(
            severity,
            "operation_running",
            format!("{effect} {} with {}: {waits}", text(&operation["type"]), text(&operation["peer"]["cluster_name"])),
        );
        report.advise("It goes on by itself. If the other cluster is lost, cancel it:");
        report.command(&format!("replication operations {} --cancel", quoted(text(&operation["id"]))));
    }
}

fn synchronous(facts: &Facts, report: &mut Report<'_>) {
    let here = text(&facts.health["cluster_name"]);
    let led = facts.replication.leases().map(|(index, follower)| (index, text(&follower["follower_cluster"]), follower));
    let followed = facts.replication.followers.iter().map(|follower| (follower.index.as_str(), here, &follower.status));
    let mut alike: BTreeMap<(&str, &str), Vec<&str>> = BTreeMap::new();
    for (index, cluster, status) in led.chain(followed) {
        alike.entry((Overview::part(status), cluster)).or_default().push(index);
    }
    for ((state, cluster), indices) in alike {
        let (names, indices) = (&indices, listed(&indices));
        if state == "alone" {
            report.add(
                Problem,
                "synchronous_alone",
                format!("writes are acknowledged without the synchronous follower {cluster}: {indices}"),
            );
            report.advise("They are lost if the leader is lost now. Bring that follower back: it catches up, and then counts again.");
        } else if state == "away" {
            report.add(Problem, "synchronous_missing", format!("writes are refused, because the follower {cluster} is away: {indices}"));
            report.advise(
                "Bring it back, or resume it. If it follows in a group, runs on a copy of its data, and no other copy was promoted, run \
                 `tandem replication keep` there. To go on without it, make sure that it was not promoted, then:",
            );
            advise_going_alone(facts, cluster, names, report);
        } else if state == "joining" {
            report.add(Warning, "synchronous_joining", format!("the synchronous follower {cluster} does not count yet: {indices}"));
            report.advise("It counts once it has caught up. If this stays, check that it follows these indices.");
        }
    }
}

/// Adds the commands that let writes to these indices go on without `follower`. That of a group also holds for its future indices.
fn advise_going_alone(facts: &Facts, follower: &str, indices: &[&str], report: &mut Report<'_>) {
    let mut rest = indices.to_vec();
    for group in facts.replication.groups.iter().filter(|group| !group.is_followed() && group.status["peer"]["cluster_name"] == follower) {
        // A group that cannot have the option does not show it. If it has one, the settings of these indices say otherwise.
        if group.status["tandem"]["synchronous"]["alone_after"] == "-1" && rest.iter().any(|index| group.has(index)) {
            report.command(&format!("replication group edit {} --alone-after 1s --accept-data-loss", quoted(&group.name)));
            rest.retain(|index| !group.has(index));
        }
    }
    if !rest.is_empty() {
        let path = format!("/{}/_settings?accept_data_loss=true", segment(&rest.join(",")));
        report.request("PUT", &path, &json!({ALONE_AFTER.key: "1s"}));
    }
}

/// Returns what ends a voter's objection of this type.
fn advice_on_objection(kind: &str) -> &'static str {
    match kind {
        "waiting" => "After a start this ends by itself within seconds.",
        "unsure" => {
            "This ends once that voter has heard the other two. If one is lost for good, run `tandem replication keep` on that voter."
        }
        "behind" => {
            "This ends once the leader has seen this cluster catch up. Bring the leader back if you can: a promotion may lose writes."
        }
        "cloned" => "This does not end by itself. Stop the copy, and run `tandem replication keep` on the cluster that stays.",
        "barred" => {
            "This does not end by itself. Stop this cluster, or start it with --new-identity. To keep it instead, stop the other, and \
             run `tandem replication keep` here."
        }
        _ => "Run the doctor on that voter.",
    }
}

fn failover(group: &Group, report: &mut Report<'_>) {
    let (name, lead) = (&group.name, group.lead());
    match text(&lead["state"]) {
        "no_quorum" => {
            report.add(Problem, "lead_lost", format!("the group {name} takes no writes, because no other voter renews its lead"));
            report
                .advise("Bring back the follower or the witness. Another cluster may lead by now: do not force this one before you know.");
        }
        "deposed" => {
            report.add(
                Problem,
                "lead_lost",
                format!("the group {name} is led by {}, and this cluster does not follow", text(&lead["leader"])),
            );
            report.advise("With failover.rejoin it follows by itself once it reaches the new leader. Otherwise:");
            report.command(&format!("replication rejoin --group {}", quoted(name)));
        }
        _ => {}
    }
    for voter in items(&lead["voters"]).iter().filter(|voter| voter["reachable"] == false) {
        let (role, why) = (text(&voter["role"]), text(&voter["error"]));
        let message = format!("the {role} [{}] of the group {name} does not answer: {why}", text(&voter["name"]));
        if role == "witness" {
            report.add(Problem, "witness_lost", message);
            report
                .advise("Without it no cluster can take over, and writes stop if the follower is lost too. Start it again with its data.");
        } else {
            report.add(Warning, "voter_unreachable", message).advise("Check that it runs, and the network to it.");
        }
    }
    for voter in items(&lead["voters"]).iter().filter(|voter| voter["objection"].is_string()) {
        let message = format!("the {} [{}] of the group {name} refuses this cluster", text(&voter["role"]), text(&voter["name"]));
        report.add(Warning, "voter_objects", format!("{message}: {}", text(&voter["objection"])));
        report.advise(advice_on_objection(text(&voter["objection_type"])));
    }
    if lead["takeover"]["eligible"] == false {
        let message = format!("this cluster would not take over the group {name}: {}", text(&lead["takeover"]["reason"]));
        report.add(Warning, "no_takeover", message).advise("If the leader is lost now, a person has to promote it.");
    }
}

//! The checks of synchronous followers, replication groups and automatic failover.

use super::Severity::{Problem, Warning};
use super::{Facts, Report};
use serde_json::json;
use std::collections::BTreeMap;
use tandem_api::client::segment;
use tandem_api::overview::ReadinessSubject;
use tandem_api::replication::{
    LeadJson, LeadershipState, OperationKind, OperationState, StandbyReadinessJson, StepName, SyncState, VoterRole,
};
use tandem_api::text::{listed, quoted};
use tandem_common::settings::catalogue::ALONE_AFTER;
use tandem_state::pause_cause::PauseCause;

pub(super) fn check(facts: &Facts, report: &mut Report) {
    synchronous(facts, report);
    for group in &facts.replication.groups {
        let name = &group.name;
        let reason = group.status.reason.as_deref().unwrap_or_default();
        if group.is_paused() && PauseCause::of(reason) == PauseCause::LeaderPutBack {
            report.add(Problem, "leader_put_back", format!("the group {name} is paused: {reason}"));
            report
                .advise("This cluster has the newer state. To go on with it:")
                .command(&format!("replication promote --group {}", quoted(name)));
            report.advise("If the older state is what you want, resume the group with --force. What it gives up can be restored.");
        } else if group.is_paused() {
            report.add(Warning, "group_paused", format!("the group {name} is paused: {reason}"));
            report.advise("Resume it before its retention leases at the leader expire:");
            report.command(&format!("replication resume --group {}", quoted(name)));
        }
        for (index, why) in group.not_followed() {
            report.add(Problem, "group_incomplete", format!("the group {name} does not follow {index}: {why}"));
            report.advise("A promotion would lack that index. The group tries again by itself once the cause is gone.");
        }
        for (index, why) in group.missing().filter(|(index, _)| facts.health["indices"][*index].is_null()) {
            report.add(Warning, "missing_index", format!("the group {name} was promoted without {index}: {why}"));
            report.advise("Make it again, or take it from the former leader, which retires it when it follows.");
        }
        for index in group.held_deletions() {
            let word = quoted(index);
            let delay = group.delay().and_then(|delay| delay.apply_delay.as_deref()).unwrap_or_default();
            report.add(
                Warning,
                "held_deletion",
                format!("the leader has deleted {index}; the group {name} deletes it after its delay of {delay}"),
            );
            report.advise("If that was a mistake, open it here as it was before:");
            report.command(&format!("replication promote {word} --group {} --before-deletion-of {word}", quoted(name)));
        }
        if let Some(lead) = group.leadership() {
            failover(name, lead, report);
        }
    }
    readiness(facts, report);
    operations(facts, report);
}

fn readiness(facts: &Facts, report: &mut Report) {
    let Some(readiness) = &facts.readiness else { return };
    for one in readiness.subjects() {
        // `--max-lag` decides about the lag.
        let problems = one.findings.problems.iter().filter(|problem| problem.kind != "lag");
        let reasons: Vec<&str> = problems.map(|problem| problem.reason.as_str()).collect();
        let of = one.group_name().map(|name| format!(" of the group {name}")).unwrap_or_default();
        if let Some(known) = one.describe_last_known() {
            report.add(Warning, "not_ready", format!("the leader{of} cannot be compared now. {known}")).command("replication readiness");
        } else if !reasons.is_empty() {
            let message = format!("if {} were lost now, something{of} would be missing: {}", one.findings.leader_alias, reasons.join("; "));
            report
                .add(Warning, "not_ready", message)
                .advise("Follow or copy what is missing, unless that is meant.")
                .command("replication readiness");
        }
    }
    let standbys = readiness.standbys.as_deref().unwrap_or_default();
    for trouble in standbys.iter().filter_map(StandbyReadinessJson::describe_not_ready) {
        report.add(Warning, "standby_not_ready", trouble).advise("Run the doctor on that cluster, which says what to do.");
    }
    let in_standbys = standbys.iter().filter_map(StandbyReadinessJson::describe_only_in_standby);
    for stranded in readiness.subjects().iter().filter_map(ReadinessSubject::describe_only_in_standby).chain(in_standbys) {
        report.add(Warning, "only_in_standby", stranded);
        report.advise("Nothing replicates them. Copy what you need to the leader, or name them in the group's filters.exclude_index.");
    }
    let retired: Vec<&str> = readiness.retired.iter().map(|one| one.index.as_str()).collect();
    if !retired.is_empty() {
        report.add(Warning, "retired_index", format!("retired indices take up disk space: {}", listed(&retired)));
        report.advise("Restore what you need of them, and purge the rest:").command("replication retired list");
    }
}

fn operations(facts: &Facts, report: &mut Report) {
    for operation in facts.operations.iter().flat_map(|all| &all.operations).filter(|operation| operation.state == OperationState::Running)
    {
        let Some(step) = operation.steps.iter().find(|step| step.state == OperationState::Running) else { continue };
        let Some(id) = &operation.id else { continue };
        let is_fence = operation.r#type == OperationKind::Handover
            && matches!(step.name, StepName::StopWrites | StepName::HandOver | StepName::Follow);
        let (severity, effect) = if is_fence { (Problem, "writes are stopped by the") } else { (Warning, "there is a running") };
        let waits = step.detail.as_deref().unwrap_or(&step.description);
        report.add(severity, "operation_running", format!("{effect} {} with {}: {waits}", operation.r#type, operation.peer.cluster_name));
        report.advise("It goes on by itself. If the other cluster is lost, cancel it:");
        report.command(&format!("replication operations {} --cancel", quoted(id)));
    }
}

fn synchronous(facts: &Facts, report: &mut Report) {
    let here = facts.cluster_name();
    let led = facts.replication.leases().map(|(index, follower)| (index, follower.follower_cluster.as_str(), follower.sync_word()));
    let followed =
        facts.replication.followers.iter().map(|follower| (follower.index.as_str(), here, follower.sync_state().map(SyncState::as_str)));
    let mut alike: BTreeMap<(&str, &str), Vec<&str>> = BTreeMap::new();
    for (index, cluster, status) in led.chain(followed) {
        alike.entry((status.unwrap_or_default(), cluster)).or_default().push(index);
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
fn advise_going_alone(facts: &Facts, follower: &str, indices: &[&str], report: &mut Report) {
    let mut rest = indices.to_vec();
    for group in facts.replication.groups.iter().filter(|group| !group.is_followed() && group.peer() == follower) {
        // A group that cannot have the option does not show it. If it has one, the settings of these indices say otherwise.
        if group.status.tandem.synchronous.as_ref().is_some_and(|synchronous| synchronous.alone_after.as_deref() == Some("-1"))
            && rest.iter().any(|index| group.has(index))
        {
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

fn failover(name: &str, lead: &LeadJson, report: &mut Report) {
    match lead.state {
        LeadershipState::NoQuorum => {
            report.add(Problem, "lead_lost", format!("the group {name} takes no writes, because no other voter renews its lead"));
            report
                .advise("Bring back the follower or the witness. Another cluster may lead by now: do not force this one before you know.");
        }
        LeadershipState::Deposed => {
            report.add(
                Problem,
                "lead_lost",
                format!("the group {name} is led by {}, and this cluster does not follow", lead.record.leader),
            );
            report.advise("With failover.rejoin it follows by itself once it reaches the new leader. Otherwise:");
            report.command(&format!("replication rejoin --group {}", quoted(name)));
        }
        _ => {}
    }
    for voter in lead.voters.iter().filter(|voter| voter.reachable == Some(false)) {
        let role = voter.voter.role;
        let why = voter.error.as_deref().unwrap_or_default();
        let message = format!("the {role} [{}] of the group {name} does not answer: {why}", voter.voter.name);
        if role == VoterRole::Witness {
            report.add(Problem, "witness_lost", message);
            report
                .advise("Without it no cluster can take over, and writes stop if the follower is lost too. Start it again with its data.");
        } else {
            report.add(Warning, "voter_unreachable", message).advise("Check that it runs, and the network to it.");
        }
    }
    for voter in &lead.voters {
        let (Some(objection), Some(kind)) = (&voter.objection, &voter.objection_type) else { continue };
        let message = format!("the {} [{}] of the group {name} refuses this cluster", voter.voter.role, voter.voter.name);
        report.add(Warning, "voter_objects", format!("{message}: {objection}"));
        report.advise(advice_on_objection(kind));
    }
    if let Some(takeover) = lead.takeover.as_ref().filter(|takeover| !takeover.eligible) {
        let message = format!("this cluster would not take over the group {name}: {}", takeover.reason);
        report.add(Warning, "no_takeover", message).advise("If the leader is lost now, a person has to promote it.");
    }
}

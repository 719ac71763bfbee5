//! The checks of data: red and yellow indices, blocks, snapshots.

use super::Severity::{Problem, Warning};
use super::{Facts, Report};
use serde_json::{Value, json};
use std::collections::{BTreeMap, BTreeSet};
use tandem_api::client::segment;
use tandem_api::text::{counted, listed, quoted};
use tandem_api::untyped::{entries, items, number, text, texts};
use tandem_common::wording::group_label;

const ALLOCATION: &str = "cluster.routing.allocation.enable";

/// Indices with the same problem, and the allocation explanation of the first.
type Alike<'a> = (Vec<&'a str>, Option<&'a Value>);

pub(super) fn check(facts: &Facts, report: &mut Report) {
    if facts.no_manager.is_none() {
        health(facts, report);
    }
    if let Some((value, kind)) = facts
        .setting(ALLOCATION)
        .filter(|(value, _)| !value.eq_ignore_ascii_case("all"))
    {
        report.add(
            Warning,
            "allocation_disabled",
            format!("{ALLOCATION} is {value}, so lost copies are not made again"),
        );
        report.advise("Once the maintenance is over:").request(
            "PUT",
            "/_cluster/settings",
            &reset(kind, ALLOCATION, "all".into()),
        );
    }
    blocks(facts, report);
    snapshots(facts, report);
}

/// Returns the request body that resets a cluster setting. A setting from the node configuration
/// can only be overridden.
fn reset(kind: &str, key: &str, default: Value) -> Value {
    if kind == "defaults" {
        json!({"persistent": {key: default}})
    } else {
        json!({kind: {key: null}})
    }
}

/// Returns why a copy is unassigned, and the deciders that say no.
fn obstacle(explanation: &Value) -> (String, BTreeSet<&str>) {
    let decisions = items(&explanation["node_allocation_decisions"])
        .iter()
        .flat_map(|node| items(&node["deciders"]));
    let refusals: Vec<&Value> = decisions
        .filter(|decider| decider["decision"] == "NO")
        .collect();
    let deciders: BTreeSet<&str> = refusals
        .iter()
        .map(|decider| text(&decider["decider"]))
        .collect();
    // Prefer other deciders to `same_shard`, which always rejects some node.
    let why = match refusals
        .iter()
        .find(|decider| decider["decider"] != "same_shard")
    {
        _ if explanation["can_allocate"] == "allocation_delayed" => {
            "its node has left, and is waited for"
        }
        Some(decider) => text(&decider["explanation"]),
        None if !refusals.is_empty() && explanation["can_allocate"] == "no" => {
            "every data node has a copy already"
        }
        None => text(&explanation["allocate_explanation"]),
    };
    (why.to_owned(), deciders)
}

fn health(facts: &Facts, report: &mut Report) {
    let being_restored = super::archive::being_restored(facts);
    // Indices with the same problem are one finding.
    let mut alike: BTreeMap<(&str, String), Alike<'_>> = BTreeMap::new();
    for (index, health) in
        entries(&facts.health["indices"]).filter(|(_, health)| health["status"] != "green")
    {
        if being_restored.contains(index) {
            continue;
        }
        let explanation = facts
            .explanations
            .iter()
            .find(|explanation| explanation["index"] == index);
        // While a primary is being recovered, only its replicas are unassigned.
        let explanation = explanation
            .filter(|explanation| health["status"] != "red" || explanation["primary"] != false);
        let why = match explanation {
            Some(explanation) => obstacle(explanation).0,
            None if number(&health["initializing_shards"]) > 0 => {
                "a copy is being recovered".to_owned()
            }
            None => "a copy is unassigned".to_owned(),
        };
        alike
            .entry((text(&health["status"]), why))
            .or_insert((Vec::new(), explanation))
            .0
            .push(index);
    }
    let status = text(&facts.health["status"]);
    if matches!(status, "red" | "yellow")
        && being_restored.is_empty()
        && !alike.keys().any(|(found, _)| *found == status)
    {
        let (severity, check) = if status == "red" {
            (Problem, "red_index")
        } else {
            (Warning, "yellow_index")
        };
        report.add(
            severity,
            check,
            format!("an index is {status} that this user may not see"),
        );
        report.advise("Run the doctor as a user who may monitor all indices.");
    }
    for ((status, why), (indices, explanation)) in &alike {
        let (severity, check, copy) = if *status == "red" {
            (Problem, "red_index", "primary")
        } else {
            (Warning, "yellow_index", "replica")
        };
        let verbs = if indices.len() == 1 {
            format!("is {status} and lacks")
        } else {
            format!("are {status} and lack")
        };
        report.add(
            severity,
            check,
            format!("{} {verbs} a {copy}: {why}", listed(indices)),
        );
        match explanation {
            Some(explanation) => advise_on(explanation, indices, facts, report),
            None => {
                _ = report
                    .advise("To see the copies and their recoveries:")
                    .command("cat shards")
                    .command("cat recovery")
            }
        }
    }
}

fn advise_on(explanation: &Value, indices: &[&str], facts: &Facts, report: &mut Report) {
    let info = &explanation["unassigned_info"];
    let deciders = obstacle(explanation).1;
    // The details say more than the reason, which is `ALLOCATION_FAILED` also where a resync has
    // replaced a copy.
    let why = info["details"].as_str().map_or_else(
        || text(&info["reason"]).to_lowercase().replace('_', " "),
        str::to_owned,
    );
    report.advise(&format!("Unassigned since {}: {why}.", text(&info["at"])));
    if explanation["can_allocate"] == "no_valid_shard_copy" {
        report.advise("Start the node that had the shard.");
        if indices
            .iter()
            .any(|index| facts.leader_for(index).is_none())
        {
            report.advise(
                "If it is lost for good, restore the index from a snapshot, or promote a follower.",
            );
        }
        for explanation in facts
            .explanations
            .iter()
            .filter(|explanation| indices.contains(&text(&explanation["index"])))
        {
            advise_new_copy(explanation, facts, report);
        }
    } else if explanation["can_allocate"] == "allocation_delayed" {
        report.advise(
            "Start that node again. After index.unassigned.node_left.delayed_timeout the copy is made elsewhere, if there is room.",
        );
    } else if deciders.contains("max_retry") {
        report
            .advise("Mend the cause of the failure, then try again:")
            .command("req POST '/_cluster/reroute?retry_failed=true' --quiet");
        if explanation["primary"] == true && info["last_allocation_status"] == "no_valid_shard_copy"
        {
            advise_new_copy(explanation, facts, report);
        }
    } else if deciders.contains("disk_threshold") {
        report.advise("Free or add disk space.");
    } else if deciders.iter().eq(&["same_shard"]) {
        advise_fewer_replicas(indices, facts, report);
    } else {
        let body = json!({"index": explanation["index"], "shard": explanation["shard"], "primary": explanation["primary"]});
        report.advise("To see what each node says:").request(
            "POST",
            "/_cluster/allocation/explain?pretty",
            &body,
        );
    }
}

/// Tells how a follower gets a lost shard back.
fn advise_new_copy(explanation: &Value, facts: &Facts, report: &mut Report) {
    let index = text(&explanation["index"]);
    let Some(leader) = facts.leader_for(index) else {
        return;
    };
    report.advise(&format!(
        "Do not delete {index}: a standby forwards that to its leader."
    ));
    let data_nodes = entries(&facts.node_stats["nodes"])
        .filter(|(_, node)| texts(&node["roles"]).contains(&"data"));
    let Some((node, _)) =
        data_nodes.max_by_key(|(_, node)| number(&node["fs"]["total"]["available_in_bytes"]))
    else {
        return;
    };
    let shard = &explanation["shard"];
    let allocation =
        json!({"index": index, "shard": shard, "node": node, "accept_data_loss": true});
    let cost = format!(
        "The lost copy of shard {shard} of {index} is given up for good, with any write that {leader} no longer has."
    );
    report.advise(&format!("If that copy is lost for good and {leader} has the shard, copy it anew. If that pauses it, resume it."));
    let path = "/_cluster/reroute?filter_path=acknowledged";
    report.destructive_request(
        "POST",
        path,
        &json!({"commands": [{"allocate_empty_primary": allocation}]}),
        &cost,
    );
}

/// A follower gets an override, because a change of its settings is refused, or is forwarded to the
/// leader.
fn advise_fewer_replicas(indices: &[&str], facts: &Facts, report: &mut Report) {
    let body = json!({"index.number_of_replicas": number(&facts.health["number_of_data_nodes"]).saturating_sub(1)});
    // The standby takes the leader's number of replicas, and keeps it when it leads again.
    if facts.replication.pair.is_some() && facts.standby_leader().is_none() {
        report
            .advise("Add a data node. Do not ask for fewer replicas here, unless the other cluster of the pair may lose its replicas too.");
        return;
    }
    report.advise("Add a data node, or ask for fewer replicas.");
    let own: Vec<&str> = indices
        .iter()
        .copied()
        .filter(|index| facts.leader_for(index).is_none())
        .collect();
    if !own.is_empty() {
        report.request(
            "PUT",
            &format!("/{}/_settings", segment(&own.join(","))),
            &body,
        );
    }
    let single: Vec<_> = indices
        .iter()
        .filter_map(|index| facts.follower(index))
        .filter(|follower| follower.group().is_none())
        .collect();
    if !single.is_empty() {
        report.advise("`_update` replaces all overrides of a follower, so add those that it has.");
    }
    for follower in single {
        report.request(
            "PUT",
            &format!(
                "/_plugins/_replication/{}/_update",
                segment(&follower.index)
            ),
            &body,
        );
    }
    for group in facts
        .replication
        .groups
        .iter()
        .filter(|group| group.is_followed())
    {
        let wanted = indices
            .iter()
            .filter(|index| group.has(index))
            .map(|index| number(&facts.health["indices"][*index]["number_of_replicas"]));
        let Some(wanted) = wanted.max() else { continue };
        // With a fixed number, the cluster would get no replicas when it grows.
        report.advise(&format!(
            "All followers in {} then get as many replicas as fit, up to {wanted}. {} keeps its own.",
            group_label(&group.name),
            group.peer()
        ));
        report.command(&format!(
            "replication group edit {} --setting index.auto_expand_replicas=0-{wanted}",
            quoted(&group.name)
        ));
    }
}

fn blocks(facts: &Facts, report: &mut Report) {
    for (id, block) in entries(&facts.state["blocks"]["global"]) {
        let key = match id {
            "6" => "cluster.blocks.read_only",
            "13" => "cluster.blocks.read_only_allow_delete",
            _ => continue,
        };
        let kind = facts.setting(key).map_or("persistent", |(_, kind)| kind);
        report.add(
            Problem,
            "block",
            format!(
                "the whole cluster is blocked: {}",
                text(&block["description"])
            ),
        );
        if id == "6" && facts.replication.pair.is_none() {
            report.advise("If this is a former standby, `tandem dr remove` has set it: keep it while clients may still have this address.");
        }
        report.advise("To lift the block:").request(
            "PUT",
            "/_cluster/settings",
            &reset(kind, key, false.into()),
        );
    }
    for (id, name) in [
        ("12", "read_only_allow_delete"),
        ("5", "read_only"),
        ("8", "write"),
        ("7", "read"),
        ("9", "metadata"),
    ] {
        let blocked =
            entries(&facts.state["blocks"]["indices"]).filter(|(_, blocks)| !blocks[id].is_null());
        let indices: Vec<&str> = blocked.map(|(index, _)| index).collect();
        let key = format!("index.blocks.{name}");
        let Some(first) = indices
            .iter()
            .find(|index| facts.leader_for(index).is_none())
            .or(indices.first())
        else {
            continue;
        };
        let message = format!(
            "{key} is set on {}: {}",
            counted(indices.len() as u64, "index"),
            listed(&indices)
        );
        if id == "12" {
            report.add(Problem, "block", message);
            report.advise(
                "A full disk sets it, and it goes when the disk is below the high watermark.",
            );
            // A follower never copies this block.
            if facts.leader_for(first).is_some() {
                continue;
            }
            report.advise("If it was set by hand:");
        } else {
            report.add(Warning, "block", message).advise(
                "An operator, a lifecycle policy or a failback has set it. If it is not wanted:",
            );
        }
        // Only the members of a group copy the other blocks.
        if facts
            .follower(first)
            .is_some_and(|follower| follower.group().is_none())
        {
            report.advise(&format!(
                "Put the overrides of {first} again without it, with `PUT /_plugins/_replication/{}/_update`.",
                segment(first)
            ));
        } else {
            let path = format!("/{}/_settings", segment(facts.name_at_leader(first)));
            report.request_at(facts.leader_for(first), "PUT", &path, &json!({key: null}));
        }
    }
}

fn snapshots(facts: &Facts, report: &mut Report) {
    for (repository, response) in &facts.snapshots {
        let verify = format!("snapshot repositories verify {}", quoted(repository));
        let snapshots = match response {
            Ok(response) => items(&response["snapshots"]),
            Err(error) => {
                report.add(
                    Problem,
                    "snapshot",
                    format!("the repository {repository} cannot be read: {error}"),
                );
                report
                    .advise("Check that every node reaches it:")
                    .command(&verify);
                continue;
            }
        };
        let ended = || {
            snapshots
                .iter()
                .filter(|snapshot| snapshot["state"] != "IN_PROGRESS")
        };
        let began = |snapshot: &&Value| number(&snapshot["start_time_in_millis"]);
        // A failure no longer matters once a later snapshot has succeeded.
        let Some(last) = ended()
            .max_by_key(began)
            .filter(|last| last["state"] != "SUCCESS")
        else {
            continue;
        };
        let why = [&last["reason"], &last["failures"][0]["reason"]]
            .into_iter()
            .find_map(Value::as_str)
            .unwrap_or("no reason is recorded");
        let name = text(&last["snapshot"]);
        let state = text(&last["state"]);
        report.add(
            if state == "FAILED" { Problem } else { Warning },
            "snapshot",
            format!("the last snapshot, {repository}/{name}, is {state}: {why}"),
        );
        let good = ended()
            .filter(|snapshot| snapshot["state"] == "SUCCESS")
            .max_by_key(began);
        report.advise(&good.map_or_else(
            || "There is no complete one.".to_owned(),
            |good| format!("The last complete one is of {}.", text(&good["start_time"])),
        ));
        report
            .advise("Mend the cause, and take another:")
            .command(&verify);
        report.command_at(
            facts.standby_leader(),
            &format!("snapshot create {}", quoted(repository)),
        );
    }
}

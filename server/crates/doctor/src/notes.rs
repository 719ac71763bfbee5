//! What is worth knowing although nothing fails.

use super::Severity::Note;
use super::{Facts, Report};
use serde_json::{Value, json};
use tandem_api::archive::ArchiveState;
use tandem_api::text::grouped;
use tandem_api::untyped::{entries, items, number};
use tandem_common::Result;
use tandem_common::settings::catalogue::MAX_SHARDS_PER_NODE;

/// From this percentage of the shard limit on, a cluster is near it.
const SHARDS_USED_PERCENT: u64 = 80;

pub(super) fn check(facts: &Facts, report: &mut Report) {
    // A witness has nothing to lose, and no limit.
    let data_nodes = number(&facts.health["number_of_data_nodes"]);
    if data_nodes > 0 {
        no_backup(facts, report);
        shard_limit(facts, data_nodes, report);
    }
}

/// Notes a missing second copy only if the caller could have seen each kind.
fn no_backup(facts: &Facts, report: &mut Report) {
    let is_unreplicated = facts.replication.sees_followed && facts.replication.is_empty();
    let is_unarchived = facts
        .archive
        .as_ref()
        .is_some_and(|archive| archive.state == ArchiveState::Off);
    let has_none = |listing: &Result<Value>| {
        listing.as_ref().is_ok_and(|listing| {
            items(&listing["snapshots"])
                .iter()
                .all(|snapshot| snapshot["state"] != "SUCCESS")
        })
    };
    let has_no_snapshot = !facts.missing.contains_key("snapshots")
        && facts.snapshots.iter().all(|(_, listing)| has_none(listing));
    if is_unreplicated && is_unarchived && has_no_snapshot {
        report.add(
            Note,
            "no_backup",
            "this cluster has no standby, archive or snapshot, so its data are lost with its disks"
                .to_owned(),
        );
        report.advise("For a standby: `tandem protect LEADER_URL STANDBY_URL`.");
        report.advise("For a continuous backup: `tandem snapshot repositories add NAME LOCATION`, then `tandem archive start NAME`.");
    }
}

fn shard_limit(facts: &Facts, data_nodes: u64, report: &mut Report) {
    let key = MAX_SHARDS_PER_NODE.key;
    let Some((value, kind)) = facts.setting(key) else {
        return;
    };
    let Ok(per_node) = value.parse::<u64>() else {
        return;
    };
    let limit = per_node.saturating_mul(data_nodes);
    let open = entries(&facts.health["indices"])
        .filter(|(index, _)| facts.state["metadata"]["indices"][*index]["state"] != "close");
    let copies: u64 = open
        .map(|(_, health)| {
            number(&health["number_of_shards"]) * (1 + number(&health["number_of_replicas"]))
        })
        .sum();
    if copies.saturating_mul(100) < limit.saturating_mul(SHARDS_USED_PERCENT) {
        return;
    }
    let message = format!(
        "{} of at most {} shard copies are open; at the limit no index can be added",
        grouped(copies),
        grouped(limit)
    );
    report.add(Note, "shard_limit", message);
    // A standby copies the persistent value from its leader, and refuses another.
    let is_standby = facts.standby_leader().is_some();
    report.advise(if is_standby {
        "Add a data node. If the nodes have memory to spare, override the leader's limit here, or raise it at the leader for good:"
    } else {
        "Add a data node, or give new indices fewer shards. If the nodes have memory to spare, raise the limit:"
    });
    let kind = if is_standby || kind == "transient" {
        "transient"
    } else {
        "persistent"
    };
    report.request(
        "PUT",
        "/_cluster/settings",
        &json!({kind: {key: copies.div_ceil(data_nodes).saturating_mul(2)}}),
    );
}

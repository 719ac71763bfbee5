//! Renders the responses about groups.

use super::super::autofollow::rule_json;
use super::super::failover::{promoted_json, verified_json};
use super::super::lead::{render_failover, render_lead};
use super::super::lifecycle::status_json;
use crate::framework::errors;
use serde_json::{Map, Value, json};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::Result;
use tandem_common::units::iso_time;
use tandem_replication::groups::{GroupStatus, PromotedGroup};
use tandem_replication::verify::VerifiedShard;
use tandem_state::groups::{Group, Moment};

/// Renders a group: its current state, and under `definition` the request body that would recreate it.
pub(super) fn group(group: &Group, members: &[String]) -> Value {
    let mut definition = rule_json(&group.rule);
    if let Some(fields) = definition.as_object_mut() {
        fields.retain(|key, value| key != "name" && key != "paused" && value.as_str() != Some(""));
    }
    let options = &group.options;
    definition["apply_delay"] = exact_time(options.apply_delay).into();
    definition["synchronous"] = options.synchronous.into();
    definition["forward_writes"] = options.forward_writes.into();
    if let Some(limit) = options.alone_after.limit.filter(|_| options.synchronous) {
        definition["alone_after"] = exact_time(limit).into();
    }
    if options.standby {
        definition["standby"] = true.into();
    }
    if let Some(failover) = &options.failover {
        definition["failover"] = render_failover(failover);
    }
    let mut body = head(group);
    body["paused"] = group.is_paused().into();
    body["indices"] = members.into();
    body["definition"] = definition;
    body
}

fn head(group: &Group) -> Value {
    json!({
        "name": group.name,
        "role": if group.is_followed() { "follower" } else { "leader" },
        "peer": {"cluster_name": group.peer.name, "cluster_uuid": group.peer.uuid},
        "promotions": group.promotions,
    })
}

/// Formats a duration in the largest unit that represents it exactly.
fn exact_time(time: Duration) -> String {
    let millis = time.as_millis();
    let units = [("d", 86_400_000), ("h", 3_600_000), ("m", 60_000)];
    match units.into_iter().find(|(_, size)| millis > 0 && millis.is_multiple_of(*size)) {
        Some((unit, size)) => format!("{}{unit}", millis / size),
        None if millis.is_multiple_of(1_000) => format!("{}s", millis / 1_000),
        None => format!("{millis}ms"),
    }
}

/// Renders `_status`.
pub(super) fn status(status: &GroupStatus, verbose: bool) -> Value {
    let group = &status.group;
    let mut body = head(group);
    body["status"] = status.status.as_str().into();
    if group.is_paused() {
        body["reason"] = group.reason.as_str().into();
    }
    let mut own = Map::new();
    if group.is_followed() {
        body["leader_alias"] = group.rule.leader_alias.as_str().into();
        own.insert("group".into(), progress(status));
    }
    if !status.retired.is_empty() {
        own.entry("group").or_insert_with(|| json!({}))["retired"] = super::super::retired::render(&status.retired);
    }
    if !group.missing.is_empty() {
        own.entry("group").or_insert_with(|| json!({}))["missing"] = json!(group.missing);
    }
    own.extend(status.synchronous.clone().map(|part| ("synchronous".to_owned(), part)));
    own.extend(status.delay.clone().map(|part| ("delay".to_owned(), part)));
    own.extend(status.lead.as_ref().map(|lead| ("lead".to_owned(), render_lead(lead))));
    body["tandem"] = own.into();
    let of_index = |index| if group.is_followed() { status_json(index, verbose) } else { json!({"status": status.status.as_str()}) };
    body["indices"] = status.indices.iter().map(|(name, index)| (name.clone(), of_index(index))).collect::<Map<_, _>>().into();
    body
}

/// Renders `tandem.group`.
fn progress(status: &GroupStatus) -> Value {
    let progress = &status.progress;
    let common = status.group.moments.common().map(|common| {
        let age_seconds = progress.age.map(|age| age.as_millis() as f64 / 1e3);
        json!({"moment": common.id, "at": iso_time(common.at_millis), "age_seconds": age_seconds})
    });
    let mut body = json!({"common": common});
    if !progress.waiting_for.is_empty() {
        body["waiting_for"] = json!(progress.waiting_for);
    }
    if !progress.not_followed.is_empty() {
        body["not_followed"] =
            progress.not_followed.iter().map(|(name, why)| (name.clone(), errors::item(why))).collect::<Map<_, _>>().into();
    }
    for replacement in status.group.replacements.values() {
        body["replacing"][&replacement.index] = replacement.sources.values().map(|source| source.index.clone()).collect();
    }
    if let Some((error, at_millis)) = &progress.failure {
        body["last_failure"] = errors::item(error);
        body["last_failure"]["at_millis"] = (*at_millis).into();
    }
    body
}

/// Renders `_moments`, oldest first.
pub(super) fn moments(group: &Group, verbose: bool) -> Value {
    let moments = &group.moments;
    let local = |name: &String| group.rule.follower_of(name).unwrap_or_else(|| name.clone());
    let one = |(position, moment): (usize, &Arc<Moment>)| {
        let mut body = json!({
            "moment": moment.id,
            "at": iso_time(moment.at_millis),
            "common": Some(moment.id) <= moments.common,
            "released": Some(moment.id) <= moments.released,
        });
        let next = moments.kept.get(position + 1);
        let deleted: Vec<String> = next.into_iter().flat_map(|next| moment.deleted_by(next)).map(|index| local(&index.name)).collect();
        if !deleted.is_empty() {
            body["before_deletion_of"] = deleted.into();
        }
        if let Some(from_millis) = moment.gap_from_millis {
            body["gap_from"] = iso_time(from_millis).into();
        }
        if verbose {
            body["indices"] =
                moment.indices.values().map(|index| (local(&index.name), json!(index.checkpoints))).collect::<Map<_, _>>().into();
        }
        body
    };
    json!({"name": group.name, "moments": moments.kept.iter().enumerate().map(one).collect::<Vec<_>>()})
}

/// Renders the report of a promotion.
pub(super) fn promoted(name: &str, report: &PromotedGroup) -> Value {
    let mut body = promoted_json(&report.indices);
    body["group"] = name.into();
    if !report.not_promoted.is_empty() {
        body["not_promoted"] = report.not_promoted.iter().map(|(index, why)| (index.clone(), json!(why))).collect::<Map<_, _>>().into();
    }
    if let Some(way_back) = &report.way_back {
        body["way_back"] = way_back.clone();
    }
    body
}

/// Turns a report into that of a dry run, in which nothing was promoted.
pub(super) fn as_dry_run(mut body: Value) -> Value {
    body["dry_run"] = true.into();
    body["promoted"] = 0.into();
    for index in body["indices"].as_object_mut().into_iter().flat_map(Map::values_mut) {
        index["promoted"] = false.into();
    }
    body
}

/// Renders `_verify`. A member that could not be compared is not equal.
pub(super) fn verified(name: &str, members: &[(String, Result<Vec<VerifiedShard>>)]) -> Value {
    let one = |(index, outcome): &(String, Result<Vec<VerifiedShard>>)| match outcome {
        Ok(shards) => (index.clone(), verified_json(index, shards)),
        Err(error) => (index.clone(), json!({"follower_index": index, "equal": false, "error": errors::item(error)})),
    };
    let indices: Map<String, Value> = members.iter().map(one).collect();
    let equal = indices.values().all(|index| index["equal"] == true);
    json!({"group": name, "equal": equal, "indices": indices})
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_delay_is_printed_without_rounding() {
        let printed = [0, 1_500, 90_000, 3_600_000, 172_800_000].map(|millis| exact_time(Duration::from_millis(millis)));
        assert_eq!(printed, ["0s", "1500ms", "90s", "1h", "2d"]);
    }
}

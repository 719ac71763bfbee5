//! `_recovery` and `_shard_stores`: the recoveries and the stores of shard copies.

use crate::cluster::cluster_state::node_json;
use crate::framework::call::INDICES;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::root::VERSION;
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value, json};
use tandem_action::monitor::nodes::{NodeDescription, host_of};
use tandem_action::monitor::recovery::{self, RecoverySource, SNAPSHOT, ShardRecovery, ShardStore};
use tandem_common::{Action, Error, Result};
use tandem_state::health::Health as HealthStatus;
use tandem_state::resolve::IndicesOptions;

const RECOVERY: &[&[&str]] = &[INDICES, &["detailed", "active_only"]];
const STORES: &[&[&str]] = &[INDICES, &["status"]];

/// The routes of this family.
pub(crate) fn routes() -> Vec<Route> {
    let mut routes = Vec::new();
    for path in ["/_recovery", "/{index}/_recovery"] {
        routes.push(Route::new(&[Method::GET], path, Action("indices:monitor/recovery"), RECOVERY, recoveries));
    }
    for path in ["/_shard_stores", "/{index}/_shard_stores"] {
        routes.push(Route::new(&[Method::GET], path, Action("indices:monitor/shard_stores"), STORES, stores));
    }
    routes
}

async fn recoveries(app: App, call: Call) -> Result<Response> {
    let options = IndicesOptions { expand_closed: true, ..IndicesOptions::default() };
    let (detailed, active_only) = (call.params.bool("detailed", false)?, call.params.bool("active_only", false)?);
    let human = call.params.bool("human", false)?;
    let mut shown = Map::new();
    for (index, shards) in recovery::execute(&app.services, &call.context, call.indices(options)?).await? {
        let shards: Vec<Value> =
            shards.iter().filter(|shard| !active_only || !shard.done).map(|shard| recovery_json(shard, detailed, human)).collect();
        if !shards.is_empty() {
            shown.insert(index, json!({"shards": shards}));
        }
    }
    Response::ok(&shown)
}

/// Formats a percentage as `_recovery` and `_cat/recovery` do. A total of zero gives 0.0%.
pub(crate) fn percent_text(part: u64, whole: u64) -> String {
    let share = if whole == 0 { 0.0 } else { part as f64 * 100.0 / whole as f64 };
    format!("{share:.1}%")
}

/// Returns the number of operations to recover, and the share that has arrived. The primary keeps writing, so both are known only at
/// the end. Until then they are -1, as in OpenSearch.
pub(crate) fn translog_total(recovery: &ShardRecovery) -> (i64, &'static str) {
    if recovery.done { (i64::try_from(recovery.numbers.operations).unwrap_or(i64::MAX), "100.0%") } else { (-1, "-1.0%") }
}

/// The current or last stage of a recovery.
pub(crate) fn stage(recovery: &ShardRecovery) -> &'static str {
    match recovery.done {
        true => "DONE",
        false if recovery.numbers.files_total > 0 => "INDEX",
        false => "INIT",
    }
}

/// Returns the duration of a recovery in milliseconds, or the elapsed time if it is still running.
pub(crate) fn took(recovery: &ShardRecovery) -> i64 {
    let end = if recovery.numbers.end_time > 0 { recovery.numbers.end_time } else { tandem_common::env::clock::wall_millis() };
    end.saturating_sub(recovery.numbers.start_time).max(0)
}

fn node_of_recovery(node: &NodeDescription) -> Value {
    let host = host_of(&node.transport_address);
    json!({"id": node.id, "host": host, "transport_address": node.transport_address, "ip": host, "name": node.name})
}

fn recovery_json(recovery: &ShardRecovery, detailed: bool, human: bool) -> Value {
    let numbers = &recovery.numbers;
    let mut body = json!({
        "id": recovery.shard, "type": recovery.source.as_str(), "stage": stage(recovery), "primary": recovery.primary,
    });
    let mut moments = vec![("start_time", numbers.start_time)];
    moments.extend((numbers.end_time > 0).then_some(("stop_time", numbers.end_time)));
    for (name, at) in moments {
        if human {
            body[name] = tandem_common::units::iso_time(at).into();
        }
        body[format!("{name}_in_millis")] = at.into();
    }
    body["total_time_in_millis"] = took(recovery).into();
    body["source"] = match &recovery.source {
        RecoverySource::Leader { index, copy, .. } => json!({
            "repository": recovery.source.repository(), "snapshot": SNAPSHOT, "version": VERSION, "index": index, "restoreUUID": copy,
            "isSearchableSnapshot": false, "remoteStoreIndexShallowCopy": false, "sourceRemoteStoreRepository": null,
            "sourceRemoteTranslogRepository": null,
        }),
        RecoverySource::Snapshot(source) => json!({
            "repository": source.repository, "snapshot": source.snapshot, "version": VERSION, "index": source.index,
            "restoreUUID": source.restore, "isSearchableSnapshot": false, "remoteStoreIndexShallowCopy": false,
            "sourceRemoteStoreRepository": null, "sourceRemoteTranslogRepository": null,
        }),
        _ => recovery.from.as_ref().map_or_else(|| json!({}), node_of_recovery),
    };
    body["target"] = node_of_recovery(&recovery.target);
    let mut files = json!({
        "total": numbers.files_total, "reused": 0, "recovered": numbers.files_recovered,
        "percent": percent_text(numbers.files_recovered, numbers.files_total),
    });
    if detailed {
        files["details"] = json!([]);
    }
    body["index"] = json!({
        "size": {
            "total_in_bytes": numbers.bytes_total, "reused_in_bytes": 0, "recovered_in_bytes": numbers.bytes_recovered,
            "percent": percent_text(numbers.bytes_recovered, numbers.bytes_total),
        },
        "files": files, "total_time_in_millis": took(recovery), "source_throttle_time_in_millis": 0,
        "target_throttle_time_in_millis": numbers.throttle_millis,
    });
    let (total, percent) = translog_total(recovery);
    body["translog"] = json!({
        "recovered": numbers.operations, "total": total, "percent": percent, "total_on_start": 0, "total_time_in_millis": 0,
    });
    body["verify_index"] = json!({"check_index_time_in_millis": 0, "total_time_in_millis": 0});
    body
}

async fn stores(app: App, call: Call) -> Result<Response> {
    let mut wanted = Vec::new();
    for name in call.params.list("status") {
        match name.as_str() {
            "all" => wanted.extend([HealthStatus::Green, HealthStatus::Yellow, HealthStatus::Red]),
            "green" => wanted.push(HealthStatus::Green),
            "yellow" => wanted.push(HealthStatus::Yellow),
            "red" => wanted.push(HealthStatus::Red),
            other => return Err(Error::illegal_argument(format!("unknown cluster health status [{other}]"))),
        }
    }
    if wanted.is_empty() {
        wanted = vec![HealthStatus::Yellow, HealthStatus::Red];
    }
    let options = IndicesOptions { expand_closed: true, ..IndicesOptions::default() };
    let found = recovery::shard_stores(&app.services.cluster, &call.context, call.indices(options)?, &wanted).await?;
    let mut indices = Map::new();
    for (index, shards) in found {
        let shards: Map<String, Value> = shards
            .iter()
            .map(|(shard, stores)| (shard.to_string(), json!({"stores": stores.iter().map(store_json).collect::<Vec<_>>()})))
            .collect();
        indices.insert(index, json!({"shards": shards}));
    }
    Response::ok(&json!({"indices": indices}))
}

fn store_json(store: &ShardStore) -> Value {
    let mut body = Map::from_iter([(store.node.id.to_string(), node_json(&store.node))]);
    body.extend(store.copy.allocation_id.as_ref().map(|id| ("allocation_id".to_owned(), json!(id))));
    body.insert("allocation".into(), if store.copy.primary { "primary" } else { "replica" }.into());
    Value::Object(body)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentages_have_one_decimal_place() {
        for (part, whole, text) in [(0, 0, "0.0%"), (1, 3, "33.3%"), (5, 5, "100.0%")] {
            assert_eq!(percent_text(part, whole), text);
        }
    }
}

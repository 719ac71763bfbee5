//! `_recovery` and `_shard_stores`: the recoveries and the stores of shard copies.

use crate::cluster::cluster_state::{DiscoveryNodeJson, node_json};
use crate::framework::call::INDICES;
use crate::framework::routes::Route;
use crate::framework::typed::{EmptyJson, Json, Named, Nullable, non_empty, response};
use crate::root::VERSION;
use crate::{App, Call};
use http::Method;
use tandem_action::monitor::nodes::{NodeDescription, host_of};
use tandem_action::monitor::recovery::{self, RecoverySource, SNAPSHOT, ShardRecovery, ShardStore};
use tandem_common::units::iso_time;
use tandem_common::{Action, Error, Result};
use tandem_state::health::Health as HealthStatus;
use tandem_state::resolve::IndicesOptions;

const RECOVERY: &[&[&str]] = &[INDICES, &["detailed", "active_only"]];
const STORES: &[&[&str]] = &[INDICES, &["status"]];

/// The routes of this family.
pub(crate) fn routes() -> Vec<Route> {
    let mut routes = Vec::new();
    for path in ["/_recovery", "/{index}/_recovery"] {
        routes.push(Route::typed(
            &[Method::GET],
            path,
            Action("indices:monitor/recovery"),
            RECOVERY,
            recoveries,
        ));
    }
    for path in ["/_shard_stores", "/{index}/_shard_stores"] {
        routes.push(Route::typed(
            &[Method::GET],
            path,
            Action("indices:monitor/shard_stores"),
            STORES,
            stores,
        ));
    }
    routes
}

async fn recoveries(app: App, call: Call) -> Result<Json<Named<IndexRecoveryJson>>> {
    let options = IndicesOptions {
        expand_closed: true,
        ..IndicesOptions::default()
    };
    let detailed = call.params.bool("detailed", false)?;
    let active_only = call.params.bool("active_only", false)?;
    let human = call.params.bool("human", false)?;
    let found = recovery::execute(&app.services, &call.context, call.indices(options)?).await?;
    let mut shown = Named::new();
    for (index, shards) in found {
        let shards = shards
            .iter()
            .filter(|shard| !active_only || !shard.done)
            .map(|shard| RecoveryJson::of(shard, detailed, human));
        if let Some(shards) = non_empty(shards) {
            shown.insert(index, IndexRecoveryJson { shards });
        }
    }
    Json::ok(&shown)
}

/// Formats a percentage as `_recovery` and `_cat/recovery` do. A total of zero gives 0.0%.
pub(crate) fn percent_text(part: u64, whole: u64) -> String {
    let share = if whole == 0 {
        0.0
    } else {
        part as f64 * 100.0 / whole as f64
    };
    format!("{share:.1}%")
}

/// Returns the number of operations to recover, and the share that has arrived. The primary keeps
/// writing, so both are known only at the end. Until then they are -1, as in OpenSearch.
pub(crate) fn translog_total(recovery: &ShardRecovery) -> (i64, &'static str) {
    if recovery.done {
        (
            i64::try_from(recovery.numbers.operations).unwrap_or(i64::MAX),
            "100.0%",
        )
    } else {
        (-1, "-1.0%")
    }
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
    let end = if recovery.numbers.end_time > 0 {
        recovery.numbers.end_time
    } else {
        tandem_common::env::clock::wall_millis()
    };
    end.saturating_sub(recovery.numbers.start_time).max(0)
}

#[response]
struct IndexRecoveryJson {
    shards: Vec<RecoveryJson>,
}

/// The current or last recovery of a shard copy.
#[response]
struct RecoveryJson {
    id: u32,
    r#type: &'static str,
    stage: &'static str,
    primary: bool,
    start_time: Option<String>,
    start_time_in_millis: i64,
    stop_time: Option<String>,
    stop_time_in_millis: Option<i64>,
    total_time_in_millis: i64,
    source: RecoverySourceJson,
    target: RecoveryNodeJson,
    index: RecoveredIndexJson,
    translog: RecoveredTranslogJson,
    verify_index: VerifyIndexJson,
}

#[response]
struct RecoveredIndexJson {
    size: RecoveredBytesJson,
    files: RecoveredFilesJson,
    total_time_in_millis: i64,
    source_throttle_time_in_millis: u64,
    target_throttle_time_in_millis: u64,
}

#[response]
struct RecoveredBytesJson {
    total_in_bytes: u64,
    reused_in_bytes: u64,
    recovered_in_bytes: u64,
    percent: String,
}

#[response]
struct RecoveredFilesJson {
    total: u64,
    reused: u64,
    recovered: u64,
    percent: String,
    details: Option<Vec<EmptyJson>>,
}

#[response]
struct RecoveredTranslogJson {
    recovered: u64,
    total: i64,
    percent: &'static str,
    total_on_start: u64,
    total_time_in_millis: u64,
}

#[response]
#[derive(Default)]
struct VerifyIndexJson {
    check_index_time_in_millis: u64,
    total_time_in_millis: u64,
}

impl RecoveryJson {
    fn of(recovery: &ShardRecovery, detailed: bool, human: bool) -> Self {
        let numbers = &recovery.numbers;
        let stop_millis = (numbers.end_time > 0).then_some(numbers.end_time);
        let size = RecoveredBytesJson {
            total_in_bytes: numbers.bytes_total,
            reused_in_bytes: numbers.bytes_reused,
            recovered_in_bytes: numbers.bytes_recovered - numbers.bytes_reused,
            percent: percent_text(numbers.bytes_recovered, numbers.bytes_total),
        };
        let files = RecoveredFilesJson {
            total: numbers.files_total,
            reused: numbers.files_reused,
            recovered: numbers.files_recovered - numbers.files_reused,
            percent: percent_text(numbers.files_recovered, numbers.files_total),
            details: detailed.then(Vec::new),
        };
        let (total, percent) = translog_total(recovery);
        Self {
            id: recovery.shard,
            r#type: recovery.source.as_str(),
            stage: stage(recovery),
            primary: recovery.primary,
            start_time: human.then(|| iso_time(numbers.start_time)),
            start_time_in_millis: numbers.start_time,
            stop_time: if human {
                stop_millis.map(iso_time)
            } else {
                None
            },
            stop_time_in_millis: stop_millis,
            total_time_in_millis: took(recovery),
            source: RecoverySourceJson::of(recovery),
            target: RecoveryNodeJson::of(&recovery.target),
            index: RecoveredIndexJson {
                size,
                files,
                total_time_in_millis: took(recovery),
                source_throttle_time_in_millis: 0,
                target_throttle_time_in_millis: numbers.throttle_millis,
            },
            translog: RecoveredTranslogJson {
                recovered: numbers.operations,
                total,
                percent,
                total_on_start: 0,
                total_time_in_millis: 0,
            },
            verify_index: VerifyIndexJson::default(),
        }
    }
}

/// A snapshot, a node, or neither. A leader is shown as a snapshot, as in OpenSearch.
#[response]
struct RecoverySourceJson {
    #[serde(flatten)]
    snapshot: Option<SnapshotSourceJson>,
    #[serde(flatten)]
    node: Option<RecoveryNodeJson>,
}

#[response]
#[derive(Default)]
#[serde(rename_all = "camelCase")]
struct SnapshotSourceJson {
    repository: Nullable<String>,
    snapshot: String,
    version: &'static str,
    index: String,
    #[serde(rename = "restoreUUID")]
    restore_uuid: String,
    is_searchable_snapshot: bool,
    remote_store_index_shallow_copy: bool,
    source_remote_store_repository: Nullable<String>,
    source_remote_translog_repository: Nullable<String>,
}

impl RecoverySourceJson {
    fn of(recovery: &ShardRecovery) -> Self {
        let of_snapshot = |repository: Option<String>,
                           snapshot: &str,
                           index: &str,
                           restore_uuid: &str| SnapshotSourceJson {
            repository,
            snapshot: snapshot.to_owned(),
            version: VERSION,
            index: index.to_owned(),
            restore_uuid: restore_uuid.to_owned(),
            ..SnapshotSourceJson::default()
        };
        let snapshot = match &recovery.source {
            RecoverySource::Leader { index, copy, .. } => {
                of_snapshot(recovery.source.repository(), SNAPSHOT, index, copy.as_str())
            }
            RecoverySource::Snapshot(source) => of_snapshot(
                Some(source.repository.clone()),
                &source.snapshot,
                &source.index,
                &source.restore,
            ),
            _ => {
                return Self {
                    snapshot: None,
                    node: recovery.from.as_ref().map(RecoveryNodeJson::of),
                };
            }
        };
        Self {
            snapshot: Some(snapshot),
            node: None,
        }
    }
}

#[response]
struct RecoveryNodeJson {
    id: String,
    host: String,
    transport_address: String,
    ip: String,
    name: String,
}

impl RecoveryNodeJson {
    fn of(node: &NodeDescription) -> Self {
        let address = &node.transport_address;
        Self {
            id: node.id.to_string(),
            host: host_of(address),
            transport_address: address.clone(),
            ip: host_of(address),
            name: node.name.clone(),
        }
    }
}

async fn stores(app: App, call: Call) -> Result<Json<StoresJson>> {
    let mut wanted = Vec::new();
    for name in call.params.list("status") {
        match name.as_str() {
            "all" => wanted.extend([HealthStatus::Green, HealthStatus::Yellow, HealthStatus::Red]),
            "green" => wanted.push(HealthStatus::Green),
            "yellow" => wanted.push(HealthStatus::Yellow),
            "red" => wanted.push(HealthStatus::Red),
            other => {
                return Err(Error::illegal_argument(format!(
                    "unknown cluster health status [{other}]"
                )));
            }
        }
    }
    if wanted.is_empty() {
        wanted = vec![HealthStatus::Yellow, HealthStatus::Red];
    }
    let options = IndicesOptions {
        expand_closed: true,
        ..IndicesOptions::default()
    };
    let found = recovery::shard_stores(
        &app.services.cluster,
        &call.context,
        call.indices(options)?,
        &wanted,
    )
    .await?;
    let mut indices = Named::new();
    for (index, shards) in found {
        let shards = shards.iter().map(|(shard, stores)| {
            (
                shard.to_string(),
                ShardStoresJson {
                    stores: stores.iter().map(CopyStoreJson::of).collect(),
                },
            )
        });
        indices.insert(
            index,
            IndexStoresJson {
                shards: shards.collect(),
            },
        );
    }
    Json::ok(&StoresJson { indices })
}

/// The nodes that hold the copies of each shard.
#[response]
struct StoresJson {
    indices: Named<IndexStoresJson>,
}

#[response]
struct IndexStoresJson {
    shards: Named<ShardStoresJson>,
}

#[response]
struct ShardStoresJson {
    stores: Vec<CopyStoreJson>,
}

/// A copy, with its node under the id of that node.
#[response]
struct CopyStoreJson {
    #[serde(flatten)]
    node: Named<DiscoveryNodeJson>,
    allocation_id: Option<String>,
    allocation: &'static str,
}

impl CopyStoreJson {
    fn of(ShardStore { node, copy }: &ShardStore) -> Self {
        Self {
            node: Named::from([(node.id.to_string(), node_json(node))]),
            allocation_id: copy.allocation_id.as_ref().map(ToString::to_string),
            allocation: if copy.primary { "primary" } else { "replica" },
        }
    }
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

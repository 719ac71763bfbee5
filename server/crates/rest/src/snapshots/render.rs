//! Renders repositories, snapshots and their status as OpenSearch does.

use crate::root::VERSION;
use serde_json::{Map, Value, json};
use tandem_action::snapshots::VERSION_ID;
use tandem_action::snapshots::get::SnapshotInfo;
use tandem_action::snapshots::status::{ShardStatus, SnapshotStatus, Stage};
use tandem_common::env::clock;
use tandem_common::units::iso_time;
use tandem_indices::recovery::progress::rate;
use tandem_state::ClusterState;
use tandem_state::snapshots::{
    FileCount, RepositoryMetadata, RunningSnapshot, ShardOutcome, ShardSnapshotStats,
};

pub(super) fn repository(metadata: &RepositoryMetadata) -> Value {
    json!({"type": metadata.kind, "settings": metadata.settings.to_nested_json()})
}

/// A snapshot under `verbose=false`.
pub(super) fn brief(info: &SnapshotInfo) -> Value {
    json!({
        "snapshot": info.header.name, "uuid": info.header.uuid, "indices": info.indices, "data_streams": info.data_streams(),
        "state": info.state.as_str(),
    })
}

pub(super) fn snapshot(info: &SnapshotInfo) -> Value {
    let header = &info.header;
    let mut shown = json!({
        "snapshot": header.name, "uuid": header.uuid, "version_id": VERSION_ID, "version": VERSION, "remote_store_index_shallow_copy": false,
        "indices": info.indices, "data_streams": info.data_streams(), "include_global_state": header.include_global_state,
    });
    if let Some(metadata) = &header.metadata {
        shown["metadata"] = metadata.clone();
    }
    if let Some(key_id) = &header.key_id {
        shown["tandem"]["key_id"] = key_id.as_str().into();
    }
    shown["state"] = info.state.as_str().into();
    if let Some(reason) = &info.reason {
        shown["reason"] = reason.as_str().into();
    }
    for (name, millis) in [
        ("start_time", header.start_millis),
        ("end_time", info.end_millis.unwrap_or(0)),
    ] {
        shown[name] = iso_time(millis).into();
        shown[format!("{name}_in_millis")] = millis.into();
    }
    shown["duration_in_millis"] = info
        .end_millis
        .map_or(0, |end| end.saturating_sub(header.start_millis).max(0))
        .into();
    let failures = info.failures.iter().map(|missing| {
        json!({
            "index": missing.index, "index_uuid": missing.index, "shard_id": missing.shard, "reason": missing.reason, "node_id": missing.node,
            "status": "INTERNAL_SERVER_ERROR",
        })
    });
    shown["failures"] = failures.collect();
    shown["shards"] = json!({"total": info.shards, "failed": info.failed_shards(), "successful": info.successful_shards});
    shown
}

pub(super) fn status(status: &SnapshotStatus) -> Value {
    let header = &status.info.header;
    let all = status
        .indices
        .values()
        .flatten()
        .collect::<Vec<&ShardStatus>>();
    let mut indices = Map::new();
    for (name, shards) in &status.indices {
        let shards: Vec<&ShardStatus> = shards.iter().collect();
        let each: Map<String, Value> = shards
            .iter()
            .enumerate()
            .map(|(number, shard)| (number.to_string(), shard_status(shard)))
            .collect();
        indices.insert(
            name.clone(),
            json!({"shards_stats": stages(&shards), "stats": stats(&sum(&shards)), "shards": each}),
        );
    }
    let millis = status
        .info
        .end_millis
        .unwrap_or_else(clock::wall_millis)
        .saturating_sub(header.start_millis)
        .max(0);
    json!({
        "snapshot": header.name, "repository": status.repository, "uuid": header.uuid, "state": status.state,
        "include_global_state": header.include_global_state, "shards_stats": stages(&all),
        "stats": stats(&ShardSnapshotStats { start_millis: header.start_millis, millis, ..sum(&all) }), "indices": indices,
    })
}

fn shard_status(shard: &ShardStatus) -> Value {
    let stage = match shard.stage {
        Stage::Init => "INIT",
        Stage::Started => "STARTED",
        Stage::Done => "DONE",
        Stage::Failure => "FAILURE",
    };
    let mut shown = json!({"stage": stage, "stats": stats(&shard.stats)});
    if let Some(node) = &shard.node {
        shown["node"] = node.as_str().into();
    }
    if let Some(reason) = &shard.reason {
        shown["reason"] = reason.as_str().into();
    }
    shown
}

fn stages(shards: &[&ShardStatus]) -> Value {
    let count = |stage: Stage| shards.iter().filter(|shard| shard.stage == stage).count();
    json!({
        "initializing": count(Stage::Init), "started": count(Stage::Started), "finalizing": 0, "done": count(Stage::Done),
        "failed": count(Stage::Failure), "total": shards.len(),
    })
}

/// Adds up the figures of shards. The time runs from the first start to the last end.
fn sum(shards: &[&ShardStatus]) -> ShardSnapshotStats {
    let begun = || {
        shards
            .iter()
            .map(|shard| shard.stats)
            .filter(|stats| stats.start_millis > 0)
    };
    let add = |part: fn(ShardSnapshotStats) -> FileCount| {
        let plus = |sum: FileCount, one: FileCount| FileCount {
            files: sum.files.saturating_add(one.files),
            bytes: sum.bytes.saturating_add(one.bytes),
        };
        begun().map(part).fold(FileCount::default(), plus)
    };
    let start_millis = begun().map(|stats| stats.start_millis).min().unwrap_or(0);
    let end_millis = begun()
        .map(|stats| stats.start_millis.saturating_add(stats.millis))
        .max()
        .unwrap_or(0);
    ShardSnapshotStats {
        total: add(|stats| stats.total),
        incremental: add(|stats| stats.incremental),
        processed: add(|stats| stats.processed),
        start_millis,
        millis: end_millis.saturating_sub(start_millis),
    }
}

/// `bytes_per_second` is Tandem's own.
fn stats(stats: &ShardSnapshotStats) -> Value {
    let files = |count: FileCount| json!({"file_count": count.files, "size_in_bytes": count.bytes});
    let mut shown = json!({"incremental": files(stats.incremental)});
    if stats.processed != stats.incremental {
        shown["processed"] = files(stats.processed);
    }
    shown["total"] = files(stats.total);
    shown["start_time_in_millis"] = stats.start_millis.into();
    shown["time_in_millis"] = stats.millis.into();
    shown["bytes_per_second"] = rate(stats.processed.bytes, stats.millis).into();
    shown
}

/// The `metadata.repositories` of the cluster state API.
pub(crate) fn repositories_json(state: &ClusterState) -> Value {
    Value::Object(
        state
            .snapshots
            .repositories
            .iter()
            .map(|(name, metadata)| (name.clone(), repository(metadata)))
            .collect(),
    )
}

/// The work in progress, as top-level sections of the cluster state API. Empty ones are left out.
pub(crate) fn in_progress_json(state: &ClusterState) -> Map<String, Value> {
    let all = &state.snapshots;
    let running = all.running.values().map(|snapshot| running_json(snapshot));
    let deletions = all.deletions.values().map(
        |deletion| json!({"repository": deletion.repository, "snapshots": deletion.snapshots}),
    );
    let restores = all.restores.values().map(|restore| {
        let indices: Vec<&str> =
            restore.indices.keys().filter_map(|uuid| state.index_by_uuid(uuid)).map(|index| index.name.as_str()).collect();
        json!({"repository": restore.repository, "snapshot": restore.snapshot, "state": "STARTED", "indices": indices})
    });
    let sections: [(&str, &str, Vec<Value>); 3] = [
        ("snapshots", "snapshots", running.collect()),
        (
            "snapshot_deletions",
            "snapshot_deletions",
            deletions.collect(),
        ),
        ("restore", "snapshots", restores.collect()),
    ];
    let filled = sections
        .into_iter()
        .filter(|(_, _, entries)| !entries.is_empty());
    filled
        .map(|(section, list, entries)| (section.to_owned(), json!({list: entries})))
        .collect()
}

fn running_json(snapshot: &RunningSnapshot) -> Value {
    let shards = snapshot.shards().map(|(index, shard, outcome)| {
        let state = match outcome {
            None => "INIT",
            Some(ShardOutcome::Done { .. }) => "SUCCESS",
            Some(ShardOutcome::Failed { .. }) => "FAILED",
        };
        json!({"index": index, "shard": shard, "state": state})
    });
    let header = &snapshot.header;
    json!({
        "repository": snapshot.repository, "snapshot": header.name, "uuid": header.uuid, "include_global_state": header.include_global_state,
        "partial": snapshot.partial, "state": if snapshot.stopped.is_none() { "STARTED" } else { "ABORTED" },
        "indices": snapshot.indices.keys().collect::<Vec<_>>(), "start_time_millis": header.start_millis, "shards": shards.collect::<Vec<_>>(),
    })
}

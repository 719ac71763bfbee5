//! `_cluster/state`: the cluster state in OpenSearch's format.

use crate::framework::call::{CLUSTER_MANAGER, INDICES};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::framework::typed::{Named, response};
use crate::indices::settings::shown;
use crate::monitor::nodes::ephemeral_id;
use crate::replication::plugin::state::{PersistentTasksJson, ReplicationMetadataJson};
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value, json};
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_action::monitor::cluster_state::{self, ClusterStateView};
use tandem_common::error::BlockReason;
use tandem_common::settings::split_list;
use tandem_common::units::{self, iso_time};
use tandem_common::{Action, Result};
use tandem_state::resolve::IndicesOptions;
use tandem_state::{ClusterState, DiscoveryNode, IndexMetadata, IndexState, ShardRouting};

const STATE: &[&[&str]] = &[
    CLUSTER_MANAGER,
    INDICES,
    &[
        "local",
        "metric",
        "flat_settings",
        "wait_for_metadata_version",
        "wait_for_timeout",
    ],
];
/// The default for `wait_for_timeout`.
const VERSION_WAIT: Duration = Duration::from_secs(60);
/// Matches all indices, including hidden and closed ones, and ignores missing ones.
const EVERY: IndicesOptions = IndicesOptions {
    ignore_unavailable: true,
    allow_no_indices: true,
    expand_open: true,
    expand_closed: true,
    expand_hidden: true,
};

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let action = Action("cluster:monitor/state");
    [
        "/_cluster/state",
        "/_cluster/state/{metric}",
        "/_cluster/state/{metric}/{index}",
    ]
    .into_iter()
    .map(|path| Route::new(&[Method::GET], path, action, STATE, state))
    .collect()
}

async fn state(app: App, call: Call) -> Result<Response> {
    let metrics = split_list(call.value("metric"));
    let all = metrics.is_empty() || metrics.iter().any(|metric| metric == "_all");
    let wanted = |metric: &str| all || metrics.iter().any(|named| named == metric);
    let flat = call.params.bool("flat_settings", false)?;
    let min_version = call
        .params
        .int("wait_for_metadata_version")?
        .and_then(|version| u64::try_from(version).ok());
    let mut context = call.context.clone();
    let wait = call
        .params
        .text("wait_for_timeout")
        .map(|text| units::parse_time(text, "wait_for_timeout"))
        .transpose()?
        .flatten();
    if min_version.is_some() {
        context.deadline = tandem_common::env::clock::now()
            + wait
                .unwrap_or(VERSION_WAIT)
                .min(crate::framework::call::TIMEOUT_MAX);
    }
    let Some(view) =
        cluster_state::execute(&app.services, &context, call.indices(EVERY)?, min_version).await?
    else {
        return Response::ok(
            &json!({"cluster_name": app.services.cluster.state().cluster_name, "wait_for_timed_out": true}),
        );
    };
    Response::ok(&view_json(&view, &wanted, flat))
}

/// Renders the requested metrics of the cluster state.
pub(crate) fn view_json(
    view: &ClusterStateView,
    wanted: &dyn Fn(&str) -> bool,
    flat: bool,
) -> Value {
    let state = &view.state;
    let mut body = json!({"cluster_name": state.cluster_name, "cluster_uuid": state.cluster_uuid});
    if wanted("version") {
        body["version"] = state.version.into();
        body["state_uuid"] = state_uuid(state).into();
    }
    for name in ["master_node", "cluster_manager_node"]
        .into_iter()
        .filter(|name| wanted(name))
    {
        body[name] = json!(view.manager);
    }
    if wanted("blocks") {
        body["blocks"] = blocks_json(view);
    }
    if wanted("nodes") {
        body["nodes"] = nodes_json(state);
    }
    if wanted("metadata") {
        body["metadata"] = metadata_json(view, flat);
    }
    if wanted("routing_table") {
        let shown = view.indices.iter().map(|index| {
            (
                index.name.clone(),
                json!({"shards": shards_json(state, index)}),
            )
        });
        body["routing_table"] = json!({"indices": shown.collect::<Map<_, _>>()});
    }
    if wanted("routing_nodes") {
        body["routing_nodes"] = routing_nodes_json(view);
    }
    if wanted("customs") && view.sees_all {
        for (name, entries) in crate::snapshots::in_progress_json(state) {
            body[name] = entries;
        }
    }
    body
}

/// Returns an id for this version of the state. It is the same on every node.
fn state_uuid(state: &ClusterState) -> String {
    format!("{}-{}", state.cluster_uuid, state.version)
}

/// Renders the nodes, keyed by id.
pub(crate) fn nodes_json(state: &ClusterState) -> Value {
    json!(
        state
            .nodes
            .values()
            .map(|node| (node.id.to_string(), node_json(node)))
            .collect::<Named<_>>()
    )
}

/// Renders one node.
pub(crate) fn node_json(node: &DiscoveryNode) -> DiscoveryNodeJson {
    DiscoveryNodeJson {
        name: node.name.clone(),
        ephemeral_id: ephemeral_id(node.session),
        transport_address: node.transport_address.clone(),
        attributes: node.attributes.clone().into_iter().collect(),
    }
}

#[response]
pub(crate) struct DiscoveryNodeJson {
    name: String,
    ephemeral_id: String,
    transport_address: String,
    attributes: Named<String>,
}

fn blocks_json(view: &ClusterStateView) -> Value {
    let mut indices = Map::new();
    let global = view.state.global_blocks();
    for index in &view.indices {
        let state = &view.state;
        let mut blocks: Vec<BlockReason> = Vec::new();
        for block in state
            .metadata_blocks(index)
            .into_iter()
            .chain(state.write_blocks(index))
            .chain(state.read_blocks(index))
        {
            if !blocks.contains(&block) && !global.contains(&block) {
                blocks.push(block);
            }
        }
        if index.state == IndexState::Close {
            blocks.push(BlockReason {
                id: 4,
                description: "index closed".into(),
                status_name: "FORBIDDEN".into(),
                leader: None,
            });
        }
        if !blocks.is_empty() {
            indices.insert(
                index.name.clone(),
                Value::Object(blocks.iter().map(block_json).collect()),
            );
        }
    }
    let mut body = Map::new();
    if !global.is_empty() {
        body.insert(
            "global".into(),
            Value::Object(global.iter().map(block_json).collect()),
        );
    }
    if !indices.is_empty() {
        body.insert("indices".into(), indices.into());
    }
    Value::Object(body)
}

fn block_json(block: &BlockReason) -> (String, Value) {
    let levels: &[&str] = match block.id {
        7 => &["read"],
        12 => &["metadata_write", "write"],
        8 => &["write"],
        9 => &["metadata_read", "metadata_write"],
        4 => &["read", "write"],
        _ => &["write", "metadata_write"],
    };
    (
        block.id.to_string(),
        json!({"description": block.description, "retryable": false, "levels": levels}),
    )
}

fn metadata_json(view: &ClusterStateView, flat: bool) -> Value {
    let state = &view.state;
    let voters = &view.coordination.voters;
    let mut body = json!({
        "cluster_uuid": state.cluster_uuid,
        "cluster_uuid_committed": !state.cluster_uuid.is_empty(),
        "cluster_coordination": {
            "term": view.coordination.raft_term, "last_committed_config": voters, "last_accepted_config": voters, "voting_config_exclusions": state.voting_exclusions,
        },
    });
    if !view.only_some {
        let legacy = |(name, template): (&String, &std::sync::Arc<_>)| {
            let mut shown = crate::indices::templates::legacy_json(template, flat);
            let mappings = shown["mappings"].take();
            shown["mappings"] = if mappings == json!({}) {
                mappings
            } else {
                json!({"_doc": mappings})
            };
            (name.clone(), shown)
        };
        body["templates"] = Value::Object(state.templates.legacy.iter().map(legacy).collect());
        if !state.persistent.is_empty() {
            body["settings"] = shown(&state.persistent, flat);
        }
        if !state.transient.is_empty() {
            body["transient_settings"] = shown(&state.transient, flat);
        }
        if view.sees_all && !(state.replications.is_empty() && state.follow_rules.is_empty()) {
            body["replication_metadata"] = json!(ReplicationMetadataJson::of(state));
            body["persistent_tasks"] = json!(PersistentTasksJson::of(state, view.manager.as_ref()));
        }
        if !state.scripts.is_empty() {
            body["stored_scripts"] = json!(state.scripts);
        }
        if !state.search_pipelines.is_empty() {
            let pipelines = state
                .search_pipelines
                .iter()
                .map(|(id, definition)| json!({"id": id, "config": definition}));
            body["search_pipeline"] = json!({"pipeline": pipelines.collect::<Value>()});
        }
        if !state.ingest_pipelines.is_empty() {
            let pipelines = state
                .ingest_pipelines
                .iter()
                .map(|(id, definition)| json!({"id": id, "config": definition}));
            body["ingest"] = json!({"pipeline": pipelines.collect::<Value>()});
        }
        let repositories = crate::snapshots::repositories_json(state);
        if repositories
            .as_object()
            .is_some_and(|repositories| !repositories.is_empty())
        {
            body["repositories"] = repositories;
        }
        if !state.templates.components.is_empty() {
            let one = |(name, template): (&String, &std::sync::Arc<_>)| {
                (
                    name.clone(),
                    crate::indices::templates::component_json(template),
                )
            };
            body["component_template"] = json!({"component_template": state.templates.components.iter().map(one).collect::<Map<_, _>>()});
        }
        if !state.templates.composable.is_empty() {
            let one = |(name, template): (&String, &std::sync::Arc<_>)| {
                (
                    name.clone(),
                    crate::indices::templates::composable_json(template),
                )
            };
            body["index_template"] = json!({"index_template": state.templates.composable.iter().map(one).collect::<Map<_, _>>()});
        }
    } else {
        body["templates"] = json!({});
    }
    body["indices"] = Value::Object(
        view.indices
            .iter()
            .map(|index| (index.name.clone(), index_json(index, flat)))
            .collect(),
    );
    let streams = data_streams_json(view);
    if !streams.is_empty() {
        body["data_stream"] = json!({"data_stream": streams});
    }
    body["index-graveyard"] = json!({"tombstones": []});
    body
}

/// Renders the data streams whose write index is shown.
fn data_streams_json(view: &ClusterStateView) -> Map<String, Value> {
    let shown: BTreeSet<&String> = view.indices.iter().map(|index| &index.name).collect();
    let streams = view.state.data_streams.iter().filter(|(_, stream)| {
        stream
            .indices
            .last()
            .is_some_and(|index| shown.contains(index))
    });
    streams
        .map(|(name, stream)| {
            (
                name.clone(),
                crate::streams::stream_json(&view.state, name, stream),
            )
        })
        .collect()
}

fn index_json(index: &IndexMetadata, flat: bool) -> Value {
    let mappings = match index.mapping.to_json() {
        Value::Object(fields) if fields.is_empty() => json!({}),
        mapping => json!({"_doc": mapping}),
    };
    let by_shard = |value: &dyn Fn(usize) -> Value| -> Map<String, Value> {
        (0..index.shards.len())
            .map(|shard| (shard.to_string(), value(shard)))
            .collect()
    };
    let shard = |at: usize| index.shards.get(at);
    let mut body = json!({
        "version": index.settings_version + index.aliases_version + index.mapping.version,
        "mapping_version": index.mapping.version, "settings_version": index.settings_version,
        "aliases_version": index.aliases_version, "routing_num_shards": index.number_of_routing_shards(),
        "state": if index.state == IndexState::Open { "open" } else { "close" },
        "settings": shown(&index.settings, flat), "mappings": mappings,
        "aliases": index.aliases.keys().collect::<Vec<_>>(),
        "primary_terms": by_shard(&|at| json!(shard(at).map(|shard| shard.primary_term.0))),
        "in_sync_allocations": by_shard(&|at| json!(shard(at).map(|shard| shard.in_sync.iter().collect::<Vec<_>>()))),
        "rollover_info": index.rollover_info.iter().map(|(name, info)| (name.clone(), info.to_json())).collect::<Map<_, _>>(),
        "system": false,
    });
    let old_tokens = Vec::from_iter(index.outdated_components());
    if !old_tokens.is_empty() {
        body["tandem"] = serde_json::to_value(OwnIndexJson { old_tokens }).unwrap_or_default();
    }
    body
}

#[response]
struct OwnIndexJson {
    /// The analysis components that keep the tokens of the releases before 0.11.
    old_tokens: Vec<&'static str>,
}

fn shards_json(state: &ClusterState, index: &IndexMetadata) -> Map<String, Value> {
    let copies = |copies: &Vec<ShardRouting>, shard: usize| -> Value {
        let counted = copies.iter().filter(|copy| !copy.is_target());
        counted
            .map(|copy| copy_json(copy, copies, &index.name, shard))
            .collect()
    };
    let shards = state.shards(&index.uuid);
    shards
        .iter()
        .enumerate()
        .map(|(shard, list)| (shard.to_string(), copies(list, shard)))
        .collect()
}

/// Renders the routing entry of one copy. `copies` holds all copies of the shard, to find a
/// relocation's source or target.
pub(crate) fn copy_json(
    copy: &ShardRouting,
    copies: &[ShardRouting],
    index: &str,
    shard: usize,
) -> Value {
    let target = copy.target_in(copies);
    let source = copy.source_in(copies);
    let mut body = json!({
        "state": if target.is_some() { "RELOCATING" } else { copy.state.as_str() },
        "primary": copy.primary || source.is_some_and(|source| source.primary), "searchOnly": false, "node": copy.node,
        "relocating_node": target.or(source).and_then(|other| other.node.as_ref()), "shard": shard, "index": index,
    });
    if !copy.is_started() {
        let kind = if copy.relocates.is_some() || !copy.primary {
            "PEER"
        } else {
            "EXISTING_STORE"
        };
        body["recovery_source"] = json!({"type": kind});
    }
    if copy.node.is_some()
        && let Some(id) = &copy.allocation_id
    {
        body["allocation_id"] = json!({"id": id});
        if let Some(relocation) = target.map_or(copy.relocates.as_ref(), |target| {
            target.allocation_id.as_ref()
        }) {
            body["allocation_id"]["relocation_id"] = json!(relocation);
        }
    }
    if let Some(why) = &copy.unassigned {
        let mut info = json!({
            "reason": why.reason.as_str(), "at": iso_time(why.at_millis), "delayed": why.delayed_until.is_some(),
            "allocation_status": why.last_attempt.as_str(),
        });
        if why.failed_attempts > 0 {
            info["failed_attempts"] = why.failed_attempts.into();
        }
        if !why.details.is_empty() {
            info["details"] = why.details.as_str().into();
        }
        body["unassigned_info"] = info;
    }
    body
}

fn routing_nodes_json(view: &ClusterStateView) -> Value {
    let mut unassigned = Vec::new();
    let mut nodes: Map<String, Value> = view
        .state
        .nodes
        .keys()
        .map(|node| (node.to_string(), json!([])))
        .collect();
    for index in &view.indices {
        let shards = view.state.shards(&index.uuid);
        for (shard, copies) in shards.iter().enumerate() {
            for copy in copies {
                let shown = copy_json(copy, copies, &index.name, shard);
                match copy
                    .node
                    .as_ref()
                    .map(|node| nodes.entry(node.to_string()).or_insert_with(|| json!([])))
                {
                    Some(Value::Array(list)) => list.push(shown),
                    _ => unassigned.push(shown),
                }
            }
        }
    }
    json!({"unassigned": unassigned, "nodes": nodes})
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Arc;
    use tandem_cluster::service::Coordination;
    use tandem_common::NodeId;
    use tandem_state::{Unassigned, UnassignedReason};

    #[test]
    fn only_the_metrics_that_are_asked_for_are_shown() {
        let state = ClusterState {
            cluster_name: "c".into(),
            cluster_uuid: "u".into(),
            version: 7,
            ..ClusterState::default()
        };
        let coordination = Coordination {
            raft_term: 3,
            voters: vec!["n".into()],
        };
        let view = ClusterStateView {
            state: Arc::new(state),
            indices: Vec::new(),
            only_some: false,
            manager: Some(NodeId("n".into())),
            coordination,
            sees_all: true,
        };
        let keys = |wanted: &dyn Fn(&str) -> bool| -> Vec<String> {
            view_json(&view, wanted, false)
                .as_object()
                .unwrap()
                .keys()
                .cloned()
                .collect()
        };
        assert_eq!(keys(&|_| false), ["cluster_name", "cluster_uuid"]);
        assert_eq!(
            keys(&|metric| metric == "version"),
            ["cluster_name", "cluster_uuid", "version", "state_uuid"]
        );
        assert_eq!(
            keys(&|metric| metric == "cluster_manager_node"),
            ["cluster_name", "cluster_uuid", "cluster_manager_node"]
        );
        assert_eq!(keys(&|metric| metric != "customs").len(), 11);
    }

    #[test]
    fn an_unassigned_copy_shows_its_reason() {
        let copy =
            ShardRouting::unassigned(false, Unassigned::new(UnassignedReason::IndexCreated, 0));
        let shown = copy_json(&copy, &[], "i", 3);
        assert_eq!(
            shown["unassigned_info"],
            json!({"reason": "INDEX_CREATED", "at": "1970-01-01T00:00:00.000Z", "delayed": false, "allocation_status": "no_attempt"})
        );
        assert_eq!(
            (&shown["shard"], &shown["recovery_source"]["type"]),
            (&json!(3), &json!("PEER"))
        );
        assert!(shown.get("allocation_id").is_none());
    }
}

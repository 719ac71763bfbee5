//! Cluster APIs: health, settings and remote clusters.

pub(crate) mod allocation;
pub(crate) mod cluster_state;
pub(crate) mod reroute_body;
pub(crate) mod routing;
mod zones;

use super::{App, Call};
use crate::framework::call::CLUSTER_MANAGER;
use crate::framework::errors;
use crate::framework::params::Params;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::indices::settings::shown;
use http::Method;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use tandem_action::admin::{cluster_settings, voting};
use tandem_action::monitor::health::{self, Attributes, HealthRequest, HealthResponse, IndexHealth, ShardCounts};
use tandem_action::monitor::{pending_tasks, remote_info};
use tandem_cluster::service::PendingChange;
use tandem_cluster::transport::RemoteMode;
use tandem_common::log::loggers;
use tandem_common::{Action, Context, Error, Result};
use tandem_security::access;
use tandem_state::health::{Health as HealthStatus, NodesOfValue};
use tandem_state::resolve::IndicesOptions;

const HEALTH: &[&[&str]] = &[
    CLUSTER_MANAGER,
    crate::framework::call::INDICES,
    &[
        "level",
        "local",
        "wait_for_status",
        "wait_for_nodes",
        "wait_for_active_shards",
        "wait_for_no_relocating_shards",
        "wait_for_no_initializing_shards",
        "wait_for_events",
        "awareness_attribute",
    ],
];
const SETTINGS: &[&[&str]] = &[CLUSTER_MANAGER, &["flat_settings", "include_defaults", "local"]];

const PENDING: &[&[&str]] = &[CLUSTER_MANAGER, &["local"]];
const EXCLUDE: &[&[&str]] = &[CLUSTER_MANAGER, &["node_ids", "node_names"]];

/// A missing index is not an error, because health waits for it. Neither is a wildcard without matches.
const LENIENT: IndicesOptions =
    IndicesOptions { ignore_unavailable: false, allow_no_indices: true, expand_open: true, expand_closed: true, expand_hidden: true };

/// The routes of this family.
pub(crate) fn routes() -> Vec<Route> {
    let health_action = Action("cluster:monitor/health");
    let mut routes = vec![
        Route::new(&[Method::GET], "/_cluster/health", health_action, HEALTH, health),
        Route::new(&[Method::GET], "/_cluster/health/{index}", health_action, HEALTH, health),
        Route::new(&[Method::GET], "/_cluster/settings", Action("cluster:monitor/settings"), SETTINGS, get_settings),
        Route::new(&[Method::PUT], "/_cluster/settings", Action("cluster:admin/settings/update"), SETTINGS, put_settings),
        Route::new(&[Method::GET], "/_cluster/pending_tasks", Action("cluster:monitor/task"), PENDING, pending_tasks),
        Route::new(
            &[Method::POST],
            "/_cluster/voting_config_exclusions",
            Action("cluster:admin/voting_config/add_exclusions"),
            EXCLUDE,
            exclude_voters,
        ),
        Route::new(
            &[Method::DELETE],
            "/_cluster/voting_config_exclusions",
            Action("cluster:admin/voting_config/clear_exclusions"),
            &[CLUSTER_MANAGER, &["wait_for_removal"]],
            clear_excluded_voters,
        ),
        Route::new(&[Method::GET], "/_remote/info", Action("cluster:monitor/remote/info"), &[], remote),
    ];
    routes.extend(zones::routes());
    routes
}

/// OpenSearch's default timeout for health. Other requests have twice that.
const HEALTH_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(30);

async fn health(app: App, call: Call) -> Result<Response> {
    check_events(call.params.text("wait_for_events"))?;
    let level = level(&call.params)?;
    let indices = call.indices(LENIENT)?;
    let attributes = match (level, call.params.text("awareness_attribute").filter(|name| !name.is_empty())) {
        (Level::Attributes, _) if !indices.names.is_empty() => {
            return Err(Error::invalid_request("awareness_attribute is not a supported parameter with index health"));
        }
        (Level::Attributes, Some(attribute)) => Attributes::One(attribute.to_owned()),
        (Level::Attributes, None) => Attributes::Awareness,
        _ => Attributes::None,
    };
    let request = HealthRequest {
        indices,
        attributes,
        wait_for_status: call.params.text("wait_for_status").map(status_named).transpose()?,
        wait_for_nodes: call.params.owned("wait_for_nodes"),
        wait_for_active_shards: call.active_shards()?,
        wait_for_no_relocating_shards: call.params.bool("wait_for_no_relocating_shards", false)?,
        wait_for_no_initializing_shards: call.params.bool("wait_for_no_initializing_shards", false)?,
        local: call.params.bool("local", false)?,
    };
    let context = with_wait(&call, HEALTH_TIMEOUT);
    let mut found = health::execute(&app.services, &context, request).await?;
    if matches!(level, Level::Indices | Level::Shards) {
        found.indices.retain(|name, _| access::sees(&app.services.access, &context, name));
    }
    let mut body = health_json(&found, level);
    super::certificates::add_health(&app, &call, &mut body).await;
    Response::json(if found.timed_out { 408 } else { 200 }, &body)
}

/// OpenSearch's default timeout for a change of the voting configuration.
const EXCLUSION_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(30);

/// Returns the context of a request, with `usual` as its default timeout.
fn with_wait(call: &Call, usual: std::time::Duration) -> Context {
    let mut context = call.context.clone();
    if call.params.get("timeout").is_none() {
        context.deadline = tandem_common::env::clock::now() + usual;
    }
    context
}

/// Validates `wait_for_events`. Tandem has one FIFO queue without priorities, so every response already comes after the pending events.
fn check_events(wanted: Option<&str>) -> Result<()> {
    match wanted.map(str::to_ascii_uppercase).as_deref() {
        None | Some("IMMEDIATE" | "URGENT" | "HIGH" | "NORMAL" | "LOW" | "LANGUID") => Ok(()),
        Some(other) => Err(Error::illegal_argument(format!("No enum constant org.opensearch.common.Priority.{other}"))),
    }
}

/// Reads `level`. As in OpenSearch, an unknown value means `cluster`.
fn level(params: &Params) -> Result<Level> {
    match params.text("level") {
        Some("awareness_attributes") => Ok(Level::Attributes),
        _ if params.text("awareness_attribute").is_some() => {
            Err(Error::invalid_request("level=awareness_attributes is required with awareness_attribute parameter"))
        }
        Some("indices") => Ok(Level::Indices),
        Some("shards") => Ok(Level::Shards),
        _ => Ok(Level::Cluster),
    }
}

fn status_named(name: &str) -> Result<HealthStatus> {
    match name.to_ascii_lowercase().as_str() {
        "green" => Ok(HealthStatus::Green),
        "yellow" => Ok(HealthStatus::Yellow),
        "red" => Ok(HealthStatus::Red),
        _ => Err(Error::illegal_argument(format!(
            "No enum constant org.opensearch.cluster.health.ClusterHealthStatus.{}",
            name.to_ascii_uppercase()
        ))),
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Level {
    Cluster,
    Indices,
    Shards,
    Attributes,
}

/// Returns the percentage of shard copies that are active, as OpenSearch computes it.
pub(crate) fn active_percent(counts: &ShardCounts) -> f64 {
    // A relocating copy counts as active.
    let all = counts.active + counts.initializing + counts.unassigned;
    if all == 0 { 100.0 } else { f64::from(counts.active) * 100.0 / f64::from(all) }
}

fn health_json(health: &HealthResponse, level: Level) -> Value {
    let shards = &health.shards;
    let mut body = json!({
        "cluster_name": health.cluster_name,
        "status": health.status.as_str(),
        "timed_out": health.timed_out,
        "number_of_nodes": health.number_of_nodes,
        "number_of_data_nodes": health.number_of_data_nodes,
        "discovered_master": health.discovered_cluster_manager,
        "discovered_cluster_manager": health.discovered_cluster_manager,
        "active_primary_shards": shards.active_primary,
        "active_shards": shards.active,
        "relocating_shards": shards.relocating,
        "initializing_shards": shards.initializing,
        "unassigned_shards": shards.unassigned,
        "delayed_unassigned_shards": shards.delayed,
        "number_of_pending_tasks": health.pending_changes,
        "number_of_in_flight_fetch": 0,
        "task_max_waiting_in_queue_millis": health.pending_millis,
        "active_shards_percent_as_number": active_percent(shards),
    });
    if matches!(level, Level::Indices | Level::Shards) {
        let indices: Map<String, Value> = health.indices.iter().map(|(name, index)| (name.clone(), index_json(index, level))).collect();
        body["indices"] = Value::Object(indices);
    }
    if level == Level::Attributes {
        let values = |values: &BTreeMap<String, NodesOfValue>| -> Map<String, Value> {
            values.iter().map(|(value, nodes)| (value.clone(), attribute_json(nodes))).collect()
        };
        let attributes: Map<String, Value> = health.attributes.iter().map(|(name, of)| (name.clone(), values(of).into())).collect();
        body["awareness_attributes"] = Value::Object(attributes);
    }
    body
}

/// An unassigned copy belongs to no attribute value, which OpenSearch shows as -1. All values have the same search weight.
fn attribute_json(nodes: &NodesOfValue) -> Value {
    let copies = &nodes.copies;
    json!({
        "active_shards": copies.active,
        "initializing_shards": copies.initializing,
        "relocating_shards": copies.relocating,
        "unassigned_shards": -1,
        "data_nodes": nodes.data_nodes,
        "weight": 1.0,
    })
}

fn index_json(index: &IndexHealth, level: Level) -> Value {
    let counts = &index.counts;
    let mut body = json!({
        "status": index.status.as_str(),
        "number_of_shards": index.number_of_shards,
        "number_of_replicas": index.number_of_replicas,
        "active_primary_shards": counts.active_primary,
        "active_shards": counts.active,
        "relocating_shards": counts.relocating,
        "initializing_shards": counts.initializing,
        "unassigned_shards": counts.unassigned,
    });
    if level == Level::Shards {
        let shard = |status: HealthStatus, counts: &ShardCounts| {
            json!({
                "status": status.as_str(),
                "primary_active": counts.active_primary > 0,
                "active_shards": counts.active,
                "relocating_shards": counts.relocating,
                "initializing_shards": counts.initializing,
                "unassigned_shards": counts.unassigned,
            })
        };
        let shards: Map<String, Value> =
            index.shards.iter().map(|(number, (status, counts))| (number.to_string(), shard(*status, counts))).collect();
        body["shards"] = Value::Object(shards);
    }
    body
}

async fn get_settings(app: App, call: Call) -> Result<Response> {
    let settings = cluster_settings::get(&app.services, &call.context).await?;
    let flat = call.params.bool("flat_settings", false)?;
    let mut body = json!({"persistent": shown(&settings.persistent, flat), "transient": shown(&settings.transient, flat)});
    if call.params.bool("include_defaults", false)? {
        body["defaults"] = shown(&settings.defaults, flat);
    }
    Response::ok(&body)
}

async fn put_settings(app: App, call: Call) -> Result<Response> {
    let body = call.required_json()?;
    let changed = cluster_settings::update(&app.services, &call.context, body).await?;
    call.context.warnings.extend(loggers::warnings(&changed.persistent).chain(loggers::warnings(&changed.transient)));
    let flat = call.params.bool("flat_settings", false)?;
    Response::ok(&json!({
        "acknowledged": true,
        "persistent": shown(&changed.persistent, flat),
        "transient": shown(&changed.transient, flat),
    }))
}

async fn pending_tasks(app: App, call: Call) -> Result<Response> {
    let shown = |change: &PendingChange| {
        let waited = tandem_common::units::format_time(std::time::Duration::from_millis(change.in_queue_millis));
        json!({
            "insert_order": change.order, "priority": change.priority, "source": change.source, "executing": change.executing,
            "time_in_queue_millis": change.in_queue_millis, "time_in_queue": waited,
        })
    };
    let changes = pending_tasks::execute(&app.services, &call.context).await?;
    Response::ok(&json!({"tasks": changes.iter().map(shown).collect::<Vec<_>>()}))
}

async fn exclude_voters(app: App, call: Call) -> Result<Response> {
    let context = with_wait(&call, EXCLUSION_TIMEOUT);
    voting::add(&app.services.cluster, &context, &call.params.list("node_ids"), &call.params.list("node_names")).await?;
    Ok(Response::text(""))
}

async fn clear_excluded_voters(app: App, call: Call) -> Result<Response> {
    let wait = call.params.bool("wait_for_removal", true)?;
    voting::clear(&app.services.cluster, &with_wait(&call, EXCLUSION_TIMEOUT), wait).await?;
    Ok(Response::text(""))
}

async fn remote(app: App, call: Call) -> Result<Response> {
    let clusters = remote_info::execute(&app.services, &call.context).await?;
    let shown = |cluster: &remote_info::RemoteInfo| (cluster.alias.clone(), remote_json(cluster));
    let mut all: Map<_, _> = clusters.iter().map(shown).collect();
    for connection in tandem_replication::bridge::connection_info(&app.services).await {
        let mut body = json!({"connected": connection.version.is_ok(), "mode": "rest", "url": connection.urls, "skip_unavailable": false});
        body["tandem"] = match &connection.version {
            Ok(version) => json!({"version": version.to_string()}),
            Err(error) => json!({"last_error": errors::item(error)}),
        };
        all.insert(connection.alias, body);
    }
    Response::ok(&all)
}

fn remote_json(cluster: &remote_info::RemoteInfo) -> Value {
    let contact = &cluster.contact;
    let settings = &cluster.settings;
    let (made, most) = (u32::from(contact.is_connected), settings.connections_max);
    let mut body = match settings.mode {
        RemoteMode::Sniff => json!({
            "connected": contact.is_connected, "mode": settings.mode.as_str(), "seeds": settings.addresses,
            "num_nodes_connected": made, "max_connections_per_cluster": most,
        }),
        RemoteMode::Proxy => json!({
            "connected": contact.is_connected, "mode": settings.mode.as_str(), "proxy_address": settings.addresses.first(),
            "server_name": settings.server_name, "num_proxy_sockets_connected": made, "max_proxy_socket_connections": most,
        }),
    };
    body["initial_connect_timeout"] = cluster.initial_connect_timeout.as_str().into();
    body["skip_unavailable"] = settings.skip_unavailable.into();
    // Figures that OpenSearch does not report.
    body["tandem"] = json!({"connections_made": contact.connects});
    if let Some(took) = contact.round_trip {
        body["tandem"]["round_trip_millis"] = (took.as_secs_f64() * 1_000.0).into();
    }
    if let Some((error, at)) = &contact.failure {
        body["tandem"]["last_error"] = errors::item(error);
        body["tandem"]["last_error"]["at_millis"] = (*at).into();
    }
    body
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    #[test]
    fn health_has_opensearchs_fields_in_its_order() {
        let counts = ShardCounts { active_primary: 3, active: 3, unassigned: 1, ..ShardCounts::default() };
        let index = IndexHealth {
            status: HealthStatus::Yellow,
            number_of_shards: 3,
            number_of_replicas: 1,
            counts,
            shards: BTreeMap::from([(0, (HealthStatus::Green, counts))]),
        };
        let health = HealthResponse {
            cluster_name: "c".into(),
            status: HealthStatus::Yellow,
            timed_out: false,
            number_of_nodes: 1,
            number_of_data_nodes: 1,
            discovered_cluster_manager: true,
            shards: counts,
            indices: BTreeMap::from([("i".to_owned(), index)]),
            attributes: Vec::new(),
            pending_changes: 0,
            pending_millis: 0,
        };
        let text = health_json(&health, Level::Cluster).to_string();
        assert!(
            text.starts_with(r#"{"cluster_name":"c","status":"yellow","timed_out":false,"number_of_nodes":1,"number_of_data_nodes":1,"#),
            "{text}"
        );
        assert!(text.ends_with(r#""active_shards_percent_as_number":75.0}"#), "{text}");
        assert_eq!(health_json(&health, Level::Shards)["indices"]["i"]["shards"]["0"]["primary_active"], true);
        assert!(health_json(&health, Level::Indices)["indices"]["i"].get("shards").is_none());
    }

    #[test]
    fn levels_are_read_as_opensearch_does() {
        let read = |query: &str| level(&Params::parse(query).unwrap());
        assert_eq!(read("level=shards").unwrap(), Level::Shards);
        assert_eq!(read("level=x").unwrap(), Level::Cluster);
        assert_eq!(read("level=awareness_attributes&awareness_attribute=zone").unwrap(), Level::Attributes);
        assert_eq!(
            read("awareness_attribute=zone").unwrap_err().to_string(),
            "Validation Failed: 1: level=awareness_attributes is required with awareness_attribute parameter;"
        );
    }

    #[test]
    fn an_unknown_status_is_refused_as_opensearch_does() {
        assert_eq!(
            status_named("purple").unwrap_err().to_string(),
            "No enum constant org.opensearch.cluster.health.ClusterHealthStatus.PURPLE"
        );
    }
}

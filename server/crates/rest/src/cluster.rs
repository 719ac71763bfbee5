//! Cluster APIs: health, settings and remote clusters.

pub(crate) mod allocation;
pub(crate) mod cluster_state;
mod health_response;
mod remotes;
pub(crate) mod reroute_body;
pub(crate) mod routing;
mod zones;

use super::{App, Call};
use crate::framework::call::CLUSTER_MANAGER;
use crate::framework::params::Params;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::framework::typed::{Json, response};
use crate::indices::settings::shown;
use health_response::HealthJson;
use http::Method;
use serde_json::json;
use tandem_action::admin::{cluster_settings, voting};
use tandem_action::monitor::health::{self, Attributes, HealthRequest, ShardCounts};
use tandem_action::monitor::pending_tasks;
use tandem_cluster::service::PendingChange;
use tandem_common::log::loggers;
use tandem_common::{Action, Context, Error, Result};
use tandem_security::access;
use tandem_state::health::Health as HealthStatus;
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
const SETTINGS: &[&[&str]] = &[
    CLUSTER_MANAGER,
    &["flat_settings", "include_defaults", "local"],
];

const PENDING: &[&[&str]] = &[CLUSTER_MANAGER, &["local"]];
const EXCLUDE: &[&[&str]] = &[CLUSTER_MANAGER, &["node_ids", "node_names"]];

/// A missing index is not an error, because health waits for it. Neither is a wildcard without
/// matches.
const LENIENT: IndicesOptions = IndicesOptions {
    ignore_unavailable: false,
    allow_no_indices: true,
    expand_open: true,
    expand_closed: true,
    expand_hidden: true,
};

/// The routes of this family.
pub(crate) fn routes() -> Vec<Route> {
    let health_action = Action("cluster:monitor/health");
    let mut routes = vec![
        Route::typed(
            &[Method::GET],
            "/_cluster/health",
            health_action,
            HEALTH,
            health,
        ),
        Route::typed(
            &[Method::GET],
            "/_cluster/health/{index}",
            health_action,
            HEALTH,
            health,
        ),
        Route::new(
            &[Method::GET],
            "/_cluster/settings",
            Action("cluster:monitor/settings"),
            SETTINGS,
            get_settings,
        ),
        Route::new(
            &[Method::PUT],
            "/_cluster/settings",
            Action("cluster:admin/settings/update"),
            SETTINGS,
            put_settings,
        ),
        Route::typed(
            &[Method::GET],
            "/_cluster/pending_tasks",
            Action("cluster:monitor/task"),
            PENDING,
            pending_tasks,
        ),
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
        Route::typed(
            &[Method::GET],
            "/_remote/info",
            Action("cluster:monitor/remote/info"),
            &[],
            remotes::info,
        ),
    ];
    routes.extend(zones::routes());
    routes
}

/// OpenSearch's default timeout for health. Other requests have twice that.
const HEALTH_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(30);

async fn health(app: App, call: Call) -> Result<Json<HealthJson>> {
    check_events(call.params.text("wait_for_events"))?;
    let level = level(&call.params)?;
    let indices = call.indices(LENIENT)?;
    let attributes = match (
        level,
        call.params
            .text("awareness_attribute")
            .filter(|name| !name.is_empty()),
    ) {
        (Level::Attributes, _) if !indices.names.is_empty() => {
            return Err(Error::invalid_request(
                "awareness_attribute is not a supported parameter with index health",
            ));
        }
        (Level::Attributes, Some(attribute)) => Attributes::One(attribute.to_owned()),
        (Level::Attributes, None) => Attributes::Awareness,
        _ => Attributes::None,
    };
    let request = HealthRequest {
        indices,
        attributes,
        wait_for_status: call
            .params
            .text("wait_for_status")
            .map(status_named)
            .transpose()?,
        wait_for_nodes: call.params.owned("wait_for_nodes"),
        wait_for_active_shards: call.active_shards()?,
        wait_for_no_relocating_shards: call.params.bool("wait_for_no_relocating_shards", false)?,
        wait_for_no_initializing_shards: call
            .params
            .bool("wait_for_no_initializing_shards", false)?,
        local: call.params.bool("local", false)?,
    };
    let context = with_wait(&call, HEALTH_TIMEOUT);
    let mut found = health::execute(&app.services, &context, request).await?;
    if matches!(level, Level::Indices | Level::Shards) {
        found
            .indices
            .retain(|name, _| access::sees(&app.services.access, &context, name));
    }
    let body = HealthJson::of(&found, level, super::certificates::health(&app));
    Json::with_status(if found.timed_out { 408 } else { 200 }, &body)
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

/// Validates `wait_for_events`. Tandem has one FIFO queue without priorities, so every response
/// already comes after the pending events.
fn check_events(wanted: Option<&str>) -> Result<()> {
    match wanted.map(str::to_ascii_uppercase).as_deref() {
        None | Some("IMMEDIATE" | "URGENT" | "HIGH" | "NORMAL" | "LOW" | "LANGUID") => Ok(()),
        Some(other) => Err(Error::illegal_argument(format!(
            "No enum constant org.opensearch.common.Priority.{other}"
        ))),
    }
}

/// Reads `level`. As in OpenSearch, an unknown value means `cluster`.
fn level(params: &Params) -> Result<Level> {
    match params.text("level") {
        Some("awareness_attributes") => Ok(Level::Attributes),
        _ if params.text("awareness_attribute").is_some() => Err(Error::invalid_request(
            "level=awareness_attributes is required with awareness_attribute parameter",
        )),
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
    if all == 0 {
        100.0
    } else {
        f64::from(counts.active) * 100.0 / f64::from(all)
    }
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
    call.context.warnings.extend(
        loggers::warnings(&changed.persistent).chain(loggers::warnings(&changed.transient)),
    );
    let flat = call.params.bool("flat_settings", false)?;
    Response::ok(&json!({
        "acknowledged": true,
        "persistent": shown(&changed.persistent, flat),
        "transient": shown(&changed.transient, flat),
    }))
}

/// The changes of the cluster state that wait on the cluster manager.
#[response]
struct PendingTasksJson {
    tasks: Vec<PendingTaskJson>,
}

#[response]
struct PendingTaskJson {
    insert_order: u64,
    priority: String,
    source: String,
    executing: bool,
    time_in_queue_millis: u64,
    time_in_queue: String,
}

async fn pending_tasks(app: App, call: Call) -> Result<Json<PendingTasksJson>> {
    let shown = |change: &PendingChange| PendingTaskJson {
        insert_order: change.order,
        priority: change.priority.clone(),
        source: change.source.clone(),
        executing: change.executing,
        time_in_queue_millis: change.in_queue_millis,
        time_in_queue: tandem_common::units::format_time(std::time::Duration::from_millis(
            change.in_queue_millis,
        )),
    };
    let changes = pending_tasks::execute(&app.services, &call.context).await?;
    Json::ok(&PendingTasksJson {
        tasks: changes.iter().map(shown).collect(),
    })
}

async fn exclude_voters(app: App, call: Call) -> Result<Response> {
    let context = with_wait(&call, EXCLUSION_TIMEOUT);
    voting::add(
        &app.services.cluster,
        &context,
        &call.params.list("node_ids"),
        &call.params.list("node_names"),
    )
    .await?;
    Ok(Response::text(""))
}

async fn clear_excluded_voters(app: App, call: Call) -> Result<Response> {
    let wait = call.params.bool("wait_for_removal", true)?;
    voting::clear(
        &app.services.cluster,
        &with_wait(&call, EXCLUSION_TIMEOUT),
        wait,
    )
    .await?;
    Ok(Response::text(""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn levels_are_read_as_opensearch_does() {
        let read = |query: &str| level(&Params::parse(query).unwrap());
        assert_eq!(read("level=shards").unwrap(), Level::Shards);
        assert_eq!(read("level=x").unwrap(), Level::Cluster);
        assert_eq!(
            read("level=awareness_attributes&awareness_attribute=zone").unwrap(),
            Level::Attributes
        );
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

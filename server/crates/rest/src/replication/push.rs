//! `_push`: keeps an index of OpenSearch or Elasticsearch current.

use super::changes::start_of;
use super::lifecycle::{CHANGE, required_fields_for};
use crate::framework::fields::Field;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::{Value, json};
use tandem_common::{Action, Error, Result};
use tandem_replication::bridge::changes::Start;
use tandem_replication::bridge::push::{self, PushRequest, ShardPush};
use tandem_state::push::PushVersions;

const PUSH: Action = Action("indices:admin/plugins/replication/index/push");
const STATUS: Action = Action("indices:admin/plugins/replication/index/status_check");
const PATH: &str = "/_plugins/_replication/{index}/_push";

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::new(&[Method::PUT], PATH, PUSH, CHANGE, put),
        Route::new(&[Method::GET], PATH, STATUS, &[&["timeout"]], status),
        Route::new(&[Method::DELETE], PATH, PUSH, CHANGE, stop),
        Route::new(&[Method::POST], "/_plugins/_replication/{index}/_push/_pause", PUSH, CHANGE, pause),
        Route::new(&[Method::POST], "/_plugins/_replication/{index}/_push/_resume", PUSH, CHANGE, resume),
    ]
}

/// Parses `versions`, and returns whether it is `keep`.
pub(super) fn keeps_versions(field: &Field<'_>) -> Result<bool> {
    match field.text()?.as_str() {
        "keep" => Ok(true),
        "sequence" => Ok(false),
        other => Err(Error::illegal_argument(format!("[versions] must be [sequence] or [keep], not [{other}]"))),
    }
}

fn read(call: &Call) -> Result<PushRequest> {
    let target = call.value("index").to_owned();
    let mut request = PushRequest { alias: String::new(), target, start: Start::Snapshot, keeps_versions: false, fences: false };
    for field in required_fields_for(call, "push", "request body is required")? {
        match field.name.as_str() {
            "target_alias" => request.alias = field.text()?,
            "target_index" => request.target = field.text()?,
            "from" => request.start = start_of(&field.text()?)?,
            "versions" => request.keeps_versions = keeps_versions(&field)?,
            _ => return Err(field.unknown()),
        }
    }
    if request.alias.is_empty() { Err(Error::invalid_request("target_alias is missing")) } else { Ok(request) }
}

async fn put(app: App, call: Call) -> Result<Response> {
    let request = read(&call)?;
    push::put(&app.services, &call.context, call.value("index"), &request).await?;
    Response::acknowledged(true)
}

async fn status(app: App, call: Call) -> Result<Response> {
    let (push, shards) = push::status(&app.services, &call.context, call.value("index")).await?;
    let status = match &push.paused {
        Some(_) => "PAUSED",
        None if shards.iter().any(|shard| shard.position.snapshot.is_some()) => "BOOTSTRAPPING",
        None => "SYNCING",
    };
    let one = |(number, shard): (usize, &ShardPush)| json!({"shard": number, "checkpoint": shard.position.snapshot.unwrap_or(shard.position.next) - 1, "pending": shard.pending});
    let mut body = json!({
        "status": status,
        "target_alias": push.alias,
        "target_index": push.target,
        "versions": if push.versions == PushVersions::Keep { "keep" } else { "sequence" },
        "detects_other_writers": !push.offsets.is_empty(),
        "stops_other_writers": push::stops_other_writers(&push),
        "pending": shards.iter().map(|shard| shard.pending).sum::<u64>(),
        "shards": shards.iter().enumerate().map(one).collect::<Vec<Value>>(),
    });
    if let Some(reason) = push.paused.as_ref().or_else(|| shards.iter().find_map(|shard| shard.failure.as_ref())) {
        body["reason"] = reason.as_str().into();
    }
    Response::ok(&body)
}

async fn stop(app: App, call: Call) -> Result<Response> {
    push::stop(&app.services, &call.context, call.value("index")).await?;
    Response::acknowledged(true)
}

async fn pause(app: App, call: Call) -> Result<Response> {
    push::pause(&app.services, &call.context, call.value("index")).await?;
    Response::acknowledged(true)
}

async fn resume(app: App, call: Call) -> Result<Response> {
    push::resume(&app.services, &call.context, call.value("index")).await?;
    Response::acknowledged(true)
}

//! `_push`: keeps an index of OpenSearch or Elasticsearch current.

use super::changes::start_of;
use crate::framework::fields::Field;
use crate::framework::routes::Route;
use crate::framework::typed::{AcknowledgedJson, Json, response};
use crate::replication::request::{CHANGE, required_fields_for};
use crate::{App, Call};
use http::Method;
use tandem_bridge::push::{self, PushRequest, ShardPush};
use tandem_common::{Action, Error, Result};
use tandem_following::changes::Start;
use tandem_state::push::PushVersions;

const PUSH: Action = Action("indices:admin/plugins/replication/index/push");
const STATUS: Action = Action("indices:admin/plugins/replication/index/status_check");
const PATH: &str = "/_plugins/_replication/{index}/_push";

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::typed(&[Method::PUT], PATH, PUSH, CHANGE, put),
        Route::typed(&[Method::GET], PATH, STATUS, &[&["timeout"]], status),
        Route::typed(&[Method::DELETE], PATH, PUSH, CHANGE, stop),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/{index}/_push/_pause",
            PUSH,
            CHANGE,
            pause,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/{index}/_push/_resume",
            PUSH,
            CHANGE,
            resume,
        ),
    ]
}

/// Parses `versions`, and returns whether it is `keep`.
pub(crate) fn keeps_versions(field: &Field<'_>) -> Result<bool> {
    match field.text()?.as_str() {
        "keep" => Ok(true),
        "sequence" => Ok(false),
        other => Err(Error::illegal_argument(format!(
            "[versions] must be [sequence] or [keep], not [{other}]"
        ))),
    }
}

fn read_request(call: &Call) -> Result<PushRequest> {
    let target = call.value("index").to_owned();
    let mut request = PushRequest {
        alias: String::new(),
        target,
        start: Start::Snapshot,
        keeps_versions: false,
        fences: false,
    };

    for field in required_fields_for(call, "push", "request body is required")? {
        match field.name.as_str() {
            "target_alias" => request.alias = field.text()?,
            "target_index" => request.target = field.text()?,
            "from" => request.start = start_of(&field.text()?)?,
            "versions" => request.keeps_versions = keeps_versions(&field)?,
            _ => return Err(field.unknown()),
        }
    }

    if request.alias.is_empty() {
        Err(Error::invalid_request("target_alias is missing"))
    } else {
        Ok(request)
    }
}

async fn put(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    let request = read_request(&call)?;
    push::put(&app.services, &call.context, call.value("index"), &request).await?;
    Json::acknowledged()
}

async fn status(app: App, call: Call) -> Result<Json<PushJson>> {
    let (push, shards) = push::status(&app.services, &call.context, call.value("index")).await?;

    let status = match &push.paused {
        Some(_) => "PAUSED",
        None if shards.iter().any(|shard| shard.position.snapshot.is_some()) => "BOOTSTRAPPING",
        None => "SYNCING",
    };

    let shard_json = |(number, shard): (usize, &ShardPush)| ShardPushJson {
        shard: number,
        checkpoint: shard.position.snapshot.unwrap_or(shard.position.next) - 1,
        pending: shard.pending,
    };

    Json::ok(&PushJson {
        status,
        target_alias: push.alias.clone(),
        target_index: push.target.clone(),
        versions: if push.versions == PushVersions::Keep {
            "keep"
        } else {
            "sequence"
        },
        detects_other_writers: !push.offsets.is_empty(),
        stops_other_writers: push::stops_other_writers(&push),
        pending: shards.iter().map(|shard| shard.pending).sum(),
        shards: shards.iter().enumerate().map(shard_json).collect(),
        reason: push
            .paused
            .clone()
            .or_else(|| shards.iter().find_map(|shard| shard.failure.clone())),
    })
}

async fn stop(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    push::stop(&app.services, &call.context, call.value("index")).await?;
    Json::acknowledged()
}

async fn pause(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    push::pause(&app.services, &call.context, call.value("index")).await?;
    Json::acknowledged()
}

async fn resume(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    push::resume(&app.services, &call.context, call.value("index")).await?;
    Json::acknowledged()
}

/// The status of a push.
#[response]
struct PushJson {
    status: &'static str,
    target_alias: String,
    target_index: String,
    versions: &'static str,
    detects_other_writers: bool,
    stops_other_writers: bool,
    pending: u64,
    shards: Vec<ShardPushJson>,
    reason: Option<String>,
}

#[response]
struct ShardPushJson {
    shard: usize,
    checkpoint: i64,
    pending: u64,
}

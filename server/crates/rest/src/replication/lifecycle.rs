//! Cross-cluster replication: `/_plugins/_replication/…`.

use crate::framework::errors;
use crate::framework::fields::{self, Field};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value, json};
use std::collections::BTreeMap;
use tandem_common::{Action, Error, Result, Settings, json as text};
use tandem_indices::recovery::progress::{rate, time_left};
use tandem_replication::api::{
    self, BootstrapDetails, Lag, LeaderContact, ReplicationStatus, ShardStatus, StartRequest, StatusDetails, SyncingDetails,
};
use tandem_replication::status::{FollowerState, of_all_followers};
use tandem_state::{DeltaOutcome, ShardDelta, UseRoles};

pub(super) const CHANGE: &[&[&str]] = &[&["cluster_manager_timeout"]];

/// The parameters that `_update` accepts. None of them changes what is updated.
const UPDATE: &[&[&str]] = &[&[
    "cluster_manager_timeout",
    "master_timeout",
    "timeout",
    "expand_wildcards",
    "ignore_unavailable",
    "allow_no_indices",
    "ignore_throttled",
]];

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    let start_params: &[&[&str]] = &[&["cluster_manager_timeout", "wait_for_restore"]];
    let action = |name| Action(name);
    vec![
        Route::new(
            &[Method::PUT],
            "/_plugins/_replication/{index}/_start",
            action("indices:admin/plugins/replication/index/start"),
            start_params,
            start,
        ),
        Route::new(
            &[Method::POST],
            "/_plugins/_replication/{index}/_stop",
            action("indices:admin/plugins/replication/index/stop"),
            CHANGE,
            stop,
        ),
        Route::new(
            &[Method::POST],
            "/_plugins/_replication/{index}/_pause",
            action("indices:admin/plugins/replication/index/pause"),
            CHANGE,
            pause,
        ),
        Route::new(
            &[Method::POST],
            "/_plugins/_replication/{index}/_resume",
            action("indices:admin/plugins/replication/index/resume"),
            CHANGE,
            resume,
        ),
        Route::new(
            &[Method::GET],
            "/_plugins/_replication/_status",
            action("indices:admin/plugins/replication/index/status_check"),
            &[&["verbose"]],
            status_of_all,
        ),
        Route::new(
            &[Method::GET],
            "/_plugins/_replication/{index}/_status",
            action("indices:admin/plugins/replication/index/status_check"),
            &[&["verbose"]],
            status,
        ),
        Route::new(
            &[Method::PUT],
            "/_plugins/_replication/{index}/_update",
            action("indices:admin/plugins/replication/index/update"),
            UPDATE,
            update,
        ),
    ]
}

async fn start(app: App, call: Call) -> Result<Response> {
    let request = match start_request(&call) {
        Ok(request) => request,
        Err(error) => return unread(error),
    };
    api::start(&app.services, &call.context, request).await?;
    Response::acknowledged(true)
}

async fn stop(app: App, call: Call) -> Result<Response> {
    const PARSER: &str = "StopReplicationRequestParser";
    match required_fields(&call, PARSER) {
        Ok(fields) => fields.first().map_or(Ok(()), |field| Err(field.unknown()))?,
        Err(error) => return unread(error),
    }
    let index = call.value("index");
    if index.is_empty() {
        return Err(Error::Replication { reason: "Error deleting replication metadata".into() });
    }
    api::stop(&app.services, &call.context, index).await?;
    Response::acknowledged(true)
}

async fn pause(app: App, call: Call) -> Result<Response> {
    const PARSER: &str = "PauseReplicationRequestParser";
    let mut reason = None;
    // Only `_pause` allows a missing body.
    let given = if call.body.is_empty() { Ok(Vec::new()) } else { fields::of_object(&call.body, PARSER) };
    let given = match given {
        Ok(given) => given,
        Err(error) => return unread(error),
    };
    for field in given {
        match field.name.as_str() {
            "reason" => reason = Some(field.text()?),
            _ => return Err(field.unknown()),
        }
    }
    api::pause(&app.services.cluster, &call.context, call.value("index"), reason).await?;
    Response::acknowledged(true)
}

async fn resume(app: App, call: Call) -> Result<Response> {
    const PARSER: &str = "ResumeReplicationRequestParser";
    let mut force = false;
    let given = match required_fields(&call, PARSER) {
        Ok(given) => given,
        Err(error) => return unread(error),
    };
    for field in given {
        match field.name.as_str() {
            "force_resume" => force = field.bool()?,
            _ => return Err(field.unknown()),
        }
    }
    api::resume(&app.services, &call.context, call.value("index"), force).await?;
    Response::acknowledged(true)
}

async fn update(app: App, call: Call) -> Result<Response> {
    if call.body.is_empty() {
        return Err(Error::parse("request body is required"));
    }
    let body = match text::parse(&call.body) {
        Ok(body) => body,
        Err(error) => return unread(error),
    };
    // The settings are at the top level or under `settings`. In the second case, other keys are ignored.
    let inner = match &body {
        Value::Object(fields) => fields.get("settings").filter(|inner| inner.is_object()).unwrap_or(&body),
        // An empty array means no settings.
        Value::Array(items) if items.is_empty() => &Value::Null,
        _ => return Err(Error::XContentParse { reason: "settings must be an object".into(), cause: None }),
    };
    api::update(&app.services.cluster, &call.context, call.value("index"), Settings::from_json(inner)?).await?;
    Response::acknowledged(true)
}

async fn status(app: App, call: Call) -> Result<Response> {
    let index = call.value("index");
    if index.is_empty() {
        return Err(Error::invalid_request("Index name must be specified to obtain replication status"));
    }
    let verbose = call.params.bool("verbose", false)?;
    let status = api::status(&app.services, &call.context, index).await?;
    Response::ok(&status_json(&status, verbose))
}

async fn status_of_all(app: App, call: Call) -> Result<Response> {
    let verbose = call.params.bool("verbose", false)?;
    let found = of_all_followers(&app.services, &call.context).await?;
    let indices: Map<String, Value> = found.into_iter().map(|(name, status)| (name, status_json(&status, verbose))).collect();
    Response::ok(&json!({"indices": indices}))
}

/// Maps a truncated JSON body to the error type that the replication plugin uses. Passes other errors through.
pub(super) fn unread(error: Error) -> Result<Response> {
    match error {
        Error::JsonEof { reason } => Ok(Response::failure(400, "unexpected_end_of_input_exception", &reason)),
        other => Err(other),
    }
}

fn required_fields<'c>(call: &'c Call, parser: &'static str) -> Result<Vec<Field<'c>>> {
    required_fields_for(call, parser, "request body or source parameter is required")
}

/// Parses the fields of the body. `missing` is the error message for a missing body.
pub(super) fn required_fields_for<'c>(call: &'c Call, parser: &'static str, missing: &str) -> Result<Vec<Field<'c>>> {
    if call.body.is_empty() {
        return Err(Error::parse(missing));
    }
    fields::of_object(&call.body, parser)
}

fn start_request(call: &Call) -> Result<StartRequest> {
    const PARSER: &str = "FollowIndexRequestParser";
    let mut request = StartRequest {
        follower_index: call.value("index").to_owned(),
        wait_for_restore: call.params.bool("wait_for_restore", false)?,
        ..StartRequest::default()
    };
    for field in required_fields(call, PARSER)? {
        match (field.name.as_str(), &field.value) {
            ("leader_alias", _) => request.leader_alias = Some(field.text()?),
            ("leader_index", _) => request.leader_index = Some(field.text()?),
            ("accept_filtered_source", _) => request.accepts_filtered_source = field.bool()?,
            ("settings", Value::Object(_)) => request.settings = Settings::from_json(&field.value)?,
            ("use_roles", Value::Object(_)) => (request.roles, request.half_roles) = use_roles(&field)?,
            ("settings" | "use_roles", _) => return Err(field.wrong_kind()),
            _ => return Err(field.unknown()),
        }
    }
    Ok(request)
}

/// Returns the roles of `use_roles`, and whether it lacks one of the two. An empty object is the same as none.
pub(super) fn use_roles(field: &Field<'_>) -> Result<(Option<UseRoles>, bool)> {
    const PARSER: &str = "UseRolesParser";
    const ROLES: [&str; 2] = ["leader_cluster_role", "follower_cluster_role"];
    let given = text::ObjectField::all(PARSER, &field.node)?;
    for role in &given {
        let cause = match role.text() {
            _ if !ROLES.contains(&role.key) => role.unknown(),
            Err(cause) if !role.node.is_null() => cause,
            _ => continue,
        };
        return Err(field.failed(role.node.location, cause));
    }
    let [leader, follower] = ROLES.map(|name| given.iter().filter(|role| role.key == name).find_map(|role| role.node.as_str()));
    let roles = leader.zip(follower).map(|(leader, follower)| UseRoles { leader: leader.to_owned(), follower: follower.to_owned() });
    let is_half = !given.is_empty() && roles.is_none();
    Ok((roles, is_half))
}

pub(super) fn status_json(status: &ReplicationStatus, verbose: bool) -> Value {
    let mut body = Map::new();
    body.insert("status".into(), status.status.as_str().into());
    let Some(details) = &status.details else { return Value::Object(body) };
    body.insert("reason".into(), details.reason.as_str().into());
    body.insert("leader_alias".into(), details.leader_alias.as_str().into());
    body.insert("leader_index".into(), details.leader_index.as_str().into());
    body.insert("follower_index".into(), details.follower_index.as_str().into());
    body.extend(details.syncing.map(|syncing| ("syncing_details".to_owned(), syncing_json(syncing))));
    body.extend(details.bootstrap.map(|bootstrap| ("bootstrap_details".to_owned(), bootstrap_json(bootstrap))));
    if verbose && (!details.shards.is_empty() || status.status == FollowerState::Running) {
        body.insert("shard_replication_details".into(), details.shards.iter().map(shard_json).collect());
    }
    // Fields that OpenSearch lacks go under `tandem`, so that strict clients find the format they know.
    let mut own = details.lag.map_or_else(|| json!({}), |lag| tandem_json(lag, &leaders_of(details)));
    if let Some(bootstrap) = details.bootstrap.filter(|_| status.status == FollowerState::Bootstrapping) {
        own["bootstrap"] = rate_json(bootstrap);
    }
    if !details.deltas.is_empty() {
        own["delta"] = deltas_json(&details.deltas);
        if let Some(failure) = failure_of(details) {
            own["last_failure"] = failure;
        }
    }
    if !details.unplaced.is_empty() {
        let copies = details.unplaced.iter().map(|copy| json!({"shard": copy.shard, "primary": copy.primary, "reason": copy.reason}));
        own["unplaced"] = copies.collect();
    }
    if let Some(name) = &details.group {
        own["group"] = json!({"name": name});
    }
    for (key, part) in [("synchronous", &details.synchronous), ("delay", &details.delay), ("rest_leader", &details.rest_leader)] {
        if let Some(part) = part {
            own[key] = part.clone();
        }
    }
    if own != json!({}) {
        body.insert("tandem".into(), own);
    }
    Value::Object(body)
}

fn syncing_json(syncing: SyncingDetails) -> Value {
    json!({
        "leader_checkpoint": syncing.leader_checkpoint,
        "follower_checkpoint": syncing.follower_checkpoint,
        "seq_no": syncing.seq_no,
    })
}

fn bootstrap_json(bootstrap: BootstrapDetails) -> Value {
    json!({
        "bytes_total": bootstrap.bytes_total,
        "bytes_recovered": bootstrap.bytes_recovered,
        "bytes_percent": bootstrap.bytes_percent,
        "files_total": bootstrap.files_total,
        "files_recovered": bootstrap.files_recovered,
        "files_percent": bootstrap.files_percent,
        "start_time": bootstrap.start_time,
        "running_time": bootstrap.running_time,
    })
}

/// Renders the transfer rate of a bootstrap and the estimated time left.
fn rate_json(bootstrap: BootstrapDetails) -> Value {
    let rate = rate(bootstrap.bytes_recovered, bootstrap.running_time);
    let left = time_left(bootstrap.bytes_total.saturating_sub(bootstrap.bytes_recovered), rate);
    json!({"bytes_per_second": rate, "seconds_left": left.map(|left| left.as_secs_f64())})
}

fn tandem_json(lag: Lag, leaders: &[&LeaderContact]) -> Value {
    let reachable = leaders.iter().all(|leader| leader.is_reachable);
    let mut body = json!({
        "lag": {"operations": lag.operations, "bytes": lag.bytes, "seconds": lag.seconds},
        "leader": if reachable { "reachable" } else { "unreachable" },
    });
    if let Some(oldest) = leaders.iter().filter_map(|leader| leader.answered_millis).min() {
        body["last_answer_millis"] = oldest.into();
    }
    if let Some(failure) = last_failure(leaders.iter().filter_map(|leader| Some((leader.failure.as_ref()?, leader.failed_millis)))) {
        body["last_failure"] = failure;
    }
    body
}

/// Returns the most recent failure of a bootstrapping shard.
fn failure_of(details: &StatusDetails) -> Option<Value> {
    last_failure(details.shards.iter().filter_map(|shard| match shard {
        ShardStatus::Bootstrapping { failure, failed_millis, .. } => Some((failure.as_ref()?, *failed_millis)),
        ShardStatus::Syncing { .. } => None,
    }))
}

/// The most recent of the failures of shards, with its time.
fn last_failure<'a>(failures: impl Iterator<Item = (&'a Error, Option<i64>)>) -> Option<Value> {
    let (error, at_millis) = failures.max_by_key(|(_, at_millis)| *at_millis)?;
    let mut shown = errors::item(error);
    if let Some(at_millis) = at_millis {
        shown["at_millis"] = at_millis.into();
    }
    Some(shown)
}

/// Renders the running and completed delta resyncs.
fn deltas_json(deltas: &BTreeMap<u32, ShardDelta>) -> Value {
    let shard = |(number, delta): (&u32, &ShardDelta)| match delta {
        ShardDelta::Wanted { .. } => json!({"shard": number, "state": "running"}),
        ShardDelta::Done(outcome) => delta_outcome_json(*number, outcome),
    };
    let done = deltas.values().all(|delta| delta.wanted().is_none());
    json!({"state": if done { "done" } else { "running" }, "shards": deltas.iter().map(shard).collect::<Vec<_>>()})
}

/// Renders the completed delta resync of a shard.
pub(super) fn delta_outcome_json(number: u32, outcome: &DeltaOutcome) -> Value {
    json!({
        "shard": number,
        "state": "done",
        "node": outcome.node,
        "shared": outcome.shared,
        "checkpoint": outcome.checkpoint,
        "documents": {
            "dropped": outcome.dropped,
            "brought_back": outcome.brought_back,
            "removed": outcome.removed,
            "fetched": outcome.fetched,
            "added": outcome.added,
        },
        "bytes_moved": outcome.bytes_moved,
        "bytes_total": outcome.bytes_total,
        "saved": outcome.saved,
    })
}

fn shard_json(shard: &ShardStatus) -> Value {
    match shard {
        ShardStatus::Syncing { shard_id, details, lag, leader } => {
            json!({"shard_id": shard_id, "syncing_task_details": syncing_json(*details), "tandem": tandem_json(*lag, &[leader])})
        }
        ShardStatus::Bootstrapping { shard_id, details, .. } => {
            json!({"shard_id": shard_id, "bootstrap_task_details": bootstrap_json(*details)})
        }
    }
}

/// Returns the leader contact state of each syncing shard.
fn leaders_of(details: &StatusDetails) -> Vec<&LeaderContact> {
    let syncing = details.shards.iter().filter_map(|shard| match shard {
        ShardStatus::Syncing { leader, .. } => Some(leader),
        ShardStatus::Bootstrapping { .. } => None,
    });
    syncing.collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::HashMap;

    fn call(body: &str) -> Call {
        Call { values: HashMap::from([("index", "f".to_owned())]), ..Call::of("", body) }
    }

    fn refusal(body: &str) -> String {
        start_request(&call(body)).unwrap_err().to_string()
    }

    #[test]
    fn a_status_reports_a_delta_resync_and_where_dropped_data_is_saved() {
        use tandem_state::DeltaOutcome;
        let outcome = DeltaOutcome { node: "n".into(), dropped: 2, saved: Some("/d/x.ndjson".into()), ..DeltaOutcome::default() };
        let shard = ShardStatus::Bootstrapping {
            shard_id: "[f][1]".into(),
            details: BootstrapDetails::default(),
            failure: Some(Error::illegal_argument("no")),
            failed_millis: Some(7),
        };
        let mut details = StatusDetails { shards: vec![shard], ..StatusDetails::default() };
        details.deltas = [(0, ShardDelta::Done(Box::new(outcome))), (1, ShardDelta::Wanted { id: 7 })].into();
        let own = status_json(&ReplicationStatus { status: FollowerState::Bootstrapping, details: Some(details.clone()) }, false)["tandem"]
            .clone();
        assert_eq!(own["delta"]["state"], "running");
        assert_eq!(own["delta"]["shards"][0]["documents"]["dropped"], 2);
        assert_eq!(own["delta"]["shards"][0]["saved"], "/d/x.ndjson");
        assert_eq!(own["delta"]["shards"][1], json!({"shard": 1, "state": "running"}));
        assert_eq!(own["last_failure"], json!({"type": "illegal_argument_exception", "reason": "no", "at_millis": 7}));
        details.deltas.remove(&1);
        let own = status_json(&ReplicationStatus { status: FollowerState::Paused, details: Some(details) }, false)["tandem"].clone();
        assert_eq!(own["delta"]["state"], "done");
    }

    #[tokio::test]
    async fn the_body_of_start_is_read_strictly() {
        let request =
            start_request(&call(r#"{"leader_alias":"a","leader_index":"l","settings":{"index":{"number_of_replicas":0}},"use_roles":{}}"#))
                .unwrap();
        assert_eq!((request.leader_alias.as_deref(), request.leader_index.as_deref(), request.half_roles), (Some("a"), Some("l"), false));
        assert_eq!(request.settings.text("index.number_of_replicas"), Some("0"));
        let body = r#"{"leader_alias":"a","leader_index":"leader_1","foo":1}"#;
        assert_eq!(refusal(body), "[1:47] [FollowIndexRequestParser] unknown field [foo]");
        assert_eq!(refusal("[]"), "[1:1] [FollowIndexRequestParser] Expected START_OBJECT but was: START_ARRAY");
        assert_eq!(refusal(""), "request body or source parameter is required");
        assert!(refusal(r#"{"leader_alias":5}"#).contains("leader_alias doesn't support values of type: VALUE_NUMBER"));
        assert!(start_request(&call(r#"{"use_roles":{"leader_cluster_role":"r"}}"#)).unwrap().half_roles);
        let numbered = r#"{"use_roles":{"leader_cluster_role":1,"follower_cluster_role":"r"}}"#;
        let refused = start_request(&call(numbered)).unwrap_err();
        assert_eq!(refused.to_string(), "[1:37] [FollowIndexRequestParser] failed to parse field [use_roles]");
        let cause = "[1:37] [UseRolesParser] leader_cluster_role doesn't support values of type: VALUE_NUMBER";
        assert_eq!(refused.cause().map(ToString::to_string).as_deref(), Some(cause));
    }

    #[test]
    fn the_remaining_bootstrap_time_follows_from_the_rate_so_far() {
        let copied = BootstrapDetails { bytes_total: 300, bytes_recovered: 100, running_time: 2_000, ..BootstrapDetails::default() };
        assert_eq!(rate_json(copied), json!({"bytes_per_second": 50, "seconds_left": 4.0}));
        let nothing_yet = BootstrapDetails { bytes_recovered: 0, ..copied };
        assert_eq!(rate_json(nothing_yet), json!({"bytes_per_second": 0, "seconds_left": null}));
    }

    #[test]
    fn a_status_keeps_opensearchs_shape_and_adds_only_its_own_object() {
        let nothing = ReplicationStatus { status: FollowerState::NotInProgress, details: None };
        assert_eq!(status_json(&nothing, true), json!({"status": "REPLICATION NOT IN PROGRESS"}));
        let syncing = SyncingDetails { leader_checkpoint: 19, follower_checkpoint: 19, seq_no: 20 };
        let leader = LeaderContact { is_reachable: true, ..LeaderContact::default() };
        let details = StatusDetails {
            reason: "User initiated".into(),
            leader_alias: "a".into(),
            leader_index: "l".into(),
            follower_index: "f".into(),
            syncing: Some(syncing),
            bootstrap: None,
            shards: vec![ShardStatus::Syncing { shard_id: "[f][0]".into(), details: syncing, lag: Lag::default(), leader }],
            lag: Some(Lag::default()),
            ..StatusDetails::default()
        };
        let status = ReplicationStatus { status: FollowerState::Syncing, details: Some(details) };
        assert_eq!(
            status_json(&status, false).to_string(),
            r#"{"status":"SYNCING","reason":"User initiated","leader_alias":"a","leader_index":"l","follower_index":"f","syncing_details":{"leader_checkpoint":19,"follower_checkpoint":19,"seq_no":20},"tandem":{"lag":{"operations":0,"bytes":0,"seconds":0.0},"leader":"reachable"}}"#
        );
        assert_eq!(status_json(&status, true)["shard_replication_details"][0]["shard_id"], "[f][0]");
    }
}

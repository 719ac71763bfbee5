//! The API of switchover, failback and rejoin: starting them, and `_operations`.

use crate::framework::fields::{self, Field};
use crate::framework::routes::Route;
use crate::framework::typed::{AcknowledgedJson, Json, error_json};
use crate::replication::plugin::autofollow::{ACTION as DEFINE, texts};
use crate::replication::plugin::status::finished_delta_json;
use crate::replication::recovery::promote::promotion_json;
use crate::replication::request::{unread, use_roles};
use crate::{App, Call};
use http::Method;
use std::cmp::Ordering;
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_api::replication::{
    OperationJson, OperationKind, OperationState, OperationsJson, PairJson, PeerJson, ResyncedJson,
    StartMethod, StepJson, StepName,
};
use tandem_common::env::clock;
use tandem_common::units::{iso_time, parse_time};
use tandem_common::{Action, Context, Error, Result};
use tandem_failover::switchover::{self, OperationRequest, Selection, Submitted};
use tandem_following::promote::Promoted;
use tandem_state::DeltaOutcome;
use tandem_state::groups::Peer;
use tandem_state::operations::{Kind, Operation, Outcome, Pair, Scope, Start, Step};

const PARSER: &str = "ReplicationOperationParser";
/// The default of `drain_timeout`.
const DRAIN: Duration = Duration::from_secs(60);
/// The default of `catch_up_timeout`.
const CATCH_UP: Duration = Duration::from_secs(24 * 3_600);
/// How long `wait_for_completion` waits without a `timeout`.
const WAIT: Duration = Duration::from_secs(30);

const START: Action = Action("indices:admin/plugins/replication/index/start");
const PROMOTE: Action = Action("indices:admin/plugins/replication/index/promote");
const STATUS: Action = Action("indices:admin/plugins/replication/index/status_check");
const BEGIN: &[&[&str]] = &[&[
    "cluster_manager_timeout",
    "dry_run",
    "timeout",
    "wait_for_completion",
]];
const ONE: &str = "/_plugins/_replication/_operations/{id}";

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    vec![
        // For a group.
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_group/{name}/_switchover",
            DEFINE,
            BEGIN,
            switchover,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_group/{name}/_failback",
            DEFINE,
            BEGIN,
            failback,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_group/{name}/_rejoin",
            DEFINE,
            BEGIN,
            rejoin,
        ),
        // For indices that are in no group.
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_switchover",
            PROMOTE,
            BEGIN,
            switchover,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_failback",
            PROMOTE,
            BEGIN,
            failback,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_rejoin",
            START,
            BEGIN,
            rejoin,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_allow_switchover",
            START,
            &[&["cluster_manager_timeout"]],
            allow,
        ),
        // The operations that these have started.
        Route::typed(
            &[Method::GET],
            "/_plugins/_replication/_operations",
            STATUS,
            &[],
            list,
        ),
        Route::typed(
            &[Method::GET],
            ONE,
            STATUS,
            &[&["timeout", "wait_for_completion"]],
            get,
        ),
        Route::typed(
            &[Method::DELETE],
            ONE,
            PROMOTE,
            &[&["cluster_manager_timeout", "force", "timeout"]],
            cancel,
        ),
    ]
}

async fn switchover(app: App, call: Call) -> Result<Json<OperationJson>> {
    begin(&app, &call, Kind::Switchover).await
}

async fn failback(app: App, call: Call) -> Result<Json<OperationJson>> {
    begin(&app, &call, Kind::Failback).await
}

async fn rejoin(app: App, call: Call) -> Result<Json<OperationJson>> {
    begin(&app, &call, Kind::Rejoin).await
}

async fn begin(app: &App, call: &Call, kind: Kind) -> Result<Json<OperationJson>> {
    let request = match read_request(call, kind) {
        Ok(request) => request,
        Err(error) => return unread(error),
    };
    let waits_for_completion = call.params.bool("wait_for_completion", false)?;

    // `timeout` is about the wait. A short one must not fail the checks.
    let Submitted {
        mut operation,
        warning_types,
    } = switchover::submit_request(&app.services, &within(call, WAIT), request).await?;
    // A dry run starts nothing, so its operation has no id.
    if waits_for_completion && !operation.id.is_empty() {
        operation = switchover::get(&app.services, &waiting(call)?, &operation.id, true).await?;
    }

    if !operation.id.is_empty() {
        // Even a response that has waited may come before the end, or tell of a failure.
        call.context.audit.mark_background();
        call.context.audit.add_subject("operation", &operation.id);
    }

    let warning_types = operation
        .id
        .is_empty()
        .then(|| warning_types.into_iter().map(str::to_owned).collect());
    Json::ok(&OperationJson {
        warning_types,
        ..render(app, &operation)
    })
}

fn within(call: &Call, limit: Duration) -> Context {
    Context {
        deadline: clock::now() + limit,
        ..call.context.clone()
    }
}

fn waiting(call: &Call) -> Result<Context> {
    Ok(within(
        call,
        call.params
            .time("timeout")?
            .map_or(WAIT, |_| call.context.timeout),
    ))
}

async fn list(app: App, call: Call) -> Result<Json<OperationsJson>> {
    let all = switchover::list(&app.services, &call.context)
        .iter()
        .map(|operation| render(&app, operation))
        .collect();
    Json::ok(&OperationsJson { operations: all })
}

async fn get(app: App, call: Call) -> Result<Json<OperationJson>> {
    let waits_for_completion = call.params.bool("wait_for_completion", false)?;
    Json::ok(&render(
        &app,
        &*switchover::get(
            &app.services,
            &waiting(&call)?,
            call.value("id"),
            waits_for_completion,
        )
        .await?,
    ))
}

async fn cancel(app: App, call: Call) -> Result<Json<OperationJson>> {
    let force = call.params.bool("force", false)?;
    Json::ok(&render(
        &app,
        &*switchover::cancel(&app.services, &call.context, call.value("id"), force).await?,
    ))
}

async fn allow(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    let mut cluster_uuid = String::new();
    let mut patterns = Vec::new();

    for field in fields::of_object(&call.required_body()?, PARSER)? {
        match field.name.as_str() {
            "cluster_uuid" => cluster_uuid = field.text()?,
            "indices" => patterns = texts("indices", Some(&field.value))?,
            _ => return Err(field.unknown()),
        }
    }

    switchover::allow(&app.services, &call.context, cluster_uuid, patterns).await?;
    Json::acknowledged()
}

fn read_request(call: &Call, kind: Kind) -> Result<OperationRequest> {
    let selection = match call.values.get("name") {
        Some(name) => Selection::Group(name.clone()),
        None => Selection::Indices {
            patterns: Vec::new(),
            leader_indices: BTreeMap::new(),
            with_rules: false,
            except_groups: Vec::new(),
        },
    };
    let dry_run = call.params.bool("dry_run", false)?;
    let mut request = OperationRequest {
        kind,
        selection,
        leader_alias: None,
        follower_alias: None,
        roles: None,
        drain_timeout: DRAIN,
        catch_up_timeout: CATCH_UP,
        dry_run,
    };

    let fields = if call.body.is_empty() {
        Vec::new()
    } else {
        fields::of_object(&call.body, PARSER)?
    };
    for field in fields {
        match (field.name.as_str(), &mut request.selection) {
            ("leader_alias", _) => request.leader_alias = Some(field.text()?),
            ("follower_alias", _) => request.follower_alias = Some(field.text()?),
            ("drain_timeout", _) => request.drain_timeout = time(&field)?,
            ("catch_up_timeout", _) => request.catch_up_timeout = time(&field)?,
            ("use_roles", _) if !field.value.is_object() => return Err(field.wrong_kind()),
            ("use_roles", _) => match use_roles(&field)? {
                (_, true) => {
                    return Err(Error::invalid_request(
                        "Need roles for leader_cluster_role and follower_cluster_role",
                    ));
                }
                (roles, false) => request.roles = roles,
            },
            ("indices", Selection::Indices { patterns, .. }) => {
                *patterns = texts("indices", Some(&field.value))?
            }
            ("leader_indices", Selection::Indices { leader_indices, .. }) => {
                *leader_indices =
                    serde_json::from_value(field.value.clone()).map_err(|_| field.wrong_kind())?;
            }
            ("except_groups", Selection::Indices { except_groups, .. }) => {
                *except_groups = texts("except_groups", Some(&field.value))?
            }
            ("rules", Selection::Indices { with_rules, .. }) => *with_rules = field.bool()?,
            _ => return Err(field.unknown()),
        }
    }

    if matches!(&request.selection, Selection::Indices { patterns, .. } if patterns.is_empty()) {
        return Err(Error::invalid_request("indices is required"));
    }
    Ok(request)
}

fn time(field: &Field<'_>) -> Result<Duration> {
    let time = parse_time(&field.text()?, &field.name)?.filter(|time| !time.is_zero());
    time.ok_or_else(|| Error::invalid_request(format!("{} must be positive", field.name)))
}

fn render(app: &App, operation: &Operation) -> OperationJson {
    let state = match (&operation.outcome, operation.ended_millis) {
        (Some(Outcome::Done), _) => OperationState::Done,
        _ if operation.id.is_empty() => OperationState::Planned,
        (Some(Outcome::Failed(_)), Some(_)) => OperationState::Failed,
        (Some(Outcome::Cancelled), Some(_)) => OperationState::Cancelled,
        (Some(Outcome::Cancelled), None) => OperationState::Cancelling,
        _ => OperationState::Running,
    };

    let here = app.services.cluster.state().cluster_name.clone();
    let step = |(position, step): (usize, &Step)| {
        let (name, description) = describe_step(*step, operation.kind, &here, &operation.peer.name);
        let state = match position.cmp(&operation.position) {
            Ordering::Less => OperationState::Done,
            Ordering::Equal if state == OperationState::Cancelling => OperationState::Running,
            Ordering::Equal if state != OperationState::Planned => state,
            _ => OperationState::Pending,
        };
        let has_detail = position == operation.position && !operation.detail.is_empty();
        StepJson {
            name,
            description,
            state,
            detail: has_detail.then(|| operation.detail.clone()),
        }
    };

    let (group, indices) = match &operation.scope {
        Scope::Group(definition) => (Some(&definition.group), None),
        Scope::Indices(indices) => (None, Some(indices.pairs.iter().map(pair_json).collect())),
    };
    let report = &operation.report;
    let is_started = !operation.id.is_empty();
    let resynced = report.resynced.iter().map(|(index, shards)| {
        (
            index.clone(),
            shards.iter().map(resynced_json).collect::<Vec<_>>(),
        )
    });
    let promoted = report
        .promotion
        .clone()
        .and_then(|promoted| serde_json::from_value::<Vec<Promoted>>(promoted).ok());

    OperationJson {
        id: is_started.then(|| operation.id.clone()),
        r#type: match operation.kind {
            Kind::Switchover => OperationKind::Switchover,
            Kind::Failback => OperationKind::Failback,
            Kind::Rejoin => OperationKind::Rejoin,
            Kind::Handover => OperationKind::Handover,
        },
        state,
        cancellable: state == OperationState::Running
            && operation.outcome.is_none()
            && !operation.is_committed(),
        leader_alias: operation.alias.clone(),
        peer: peer_json(&operation.peer),
        steps: operation.steps.iter().enumerate().map(step).collect(),
        warnings: operation.warnings.clone(),
        warning_types: None,
        group: group.map(|group| group.name.clone()),
        pattern: group.map(|group| group.rule.pattern.clone()),
        indices,
        started_at: is_started.then(|| iso_time(operation.started_millis)),
        ended_at: operation.ended_millis.map(iso_time),
        error: match &operation.outcome {
            Some(Outcome::Failed(error)) if state == OperationState::Failed => {
                Some(error_json(error))
            }
            _ => None,
        },
        resynced: operation
            .has_done(Step::CatchUp)
            .then(|| resynced.collect()),
        promotion: promoted.as_deref().map(promotion_json),
    }
}

pub(crate) fn peer_json(peer: &Peer) -> PeerJson {
    PeerJson {
        cluster_name: peer.name.clone(),
        cluster_uuid: peer.uuid.clone(),
    }
}

fn resynced_json((shard, outcome): &(u32, DeltaOutcome)) -> ResyncedJson {
    ResyncedJson {
        delta: finished_delta_json(*shard, outcome),
        dropped: outcome.dropped,
        brought_back: outcome.brought_back,
    }
}

fn pair_json(pair: &Pair) -> PairJson {
    let start = match pair.start {
        Start::Following => StartMethod::Following,
        Start::DeltaResync => StartMethod::DeltaResync,
        Start::Bootstrap => StartMethod::Bootstrap,
    };
    PairJson {
        index: pair.here.clone(),
        leader_index: pair.there.clone(),
        start,
    }
}

/// Returns the name and the description of a step.
fn describe_step(step: Step, kind: Kind, here: &str, there: &str) -> (StepName, String) {
    match step {
        Step::ReplacePeer => (
            StepName::ReplacePeer,
            format!("Put {here} in the place of the cluster that {there} has lost"),
        ),
        Step::Follow => (StepName::Follow, format!("Make {here} follow {there}")),
        Step::CatchUp => (
            StepName::CatchUp,
            format!("Wait until {here} has caught up with {there}"),
        ),
        Step::Protect => (
            StepName::Protect,
            format!("Wait until {there} acknowledges nothing without {here}"),
        ),
        Step::StopWrites => (
            StepName::StopWrites,
            format!(
                "Stop writes in {}",
                if kind == Kind::Handover { here } else { there }
            ),
        ),
        Step::Drain => (
            StepName::Drain,
            format!("Wait until {here} has every write"),
        ),
        Step::HandOver => (
            StepName::HandOver,
            format!("Wait until {there} has every write"),
        ),
        Step::Promote => (
            StepName::Promote,
            format!("Open the indices in {here} for writes"),
        ),
        Step::Reverse => (
            StepName::Reverse,
            format!("Wait until {there} follows {here}"),
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::HashMap;

    #[tokio::test]
    async fn indices_are_required_without_a_group_and_refused_with_one() {
        let of_group = |body| {
            read_request(
                &Call {
                    values: HashMap::from([("name", "shop".to_owned())]),
                    ..Call::of("", body)
                },
                Kind::Rejoin,
            )
        };
        assert!(of_group("").is_ok() && of_group(r#"{"indices":["a"]}"#).is_err());
        let plain = |body| read_request(&Call::of("", body), Kind::Failback);
        assert_eq!(
            plain(r#"{"indices":"a*","drain_timeout":"2s"}"#)
                .unwrap()
                .drain_timeout,
            Duration::from_secs(2)
        );
        for bad in [
            "",
            r#"{"indices":[]}"#,
            r#"{"indices":"a","drain_timeout":"0s"}"#,
            r#"{"indices":"a","leader_indices":["b"]}"#,
        ] {
            assert!(plain(bad).is_err(), "{bad}");
        }
    }
}

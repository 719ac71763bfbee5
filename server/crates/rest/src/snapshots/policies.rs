//! `_plugins/_sm/policies`: snapshot management.

use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::lifecycle::listing::{self, Listing, SortField};
use crate::{App, Call};
use http::Method;
use serde_json::{Value, json};
use std::sync::Arc;
use tandem_action::snapshots::policies;
use tandem_common::settings::split_list;
use tandem_common::{Action, Error, Result, pattern};
use tandem_mapping::field_types::with_plain_integers;
use tandem_state::ClusterState;
use tandem_state::command::lifecycle::Expected;
use tandem_state::snapshot_policies::{ExecutionStatus, SnapshotPolicy, Workflow};

/// `refresh` has no effect: a change is always visible once its response is sent.
const REFRESH: &[&str] = &["refresh"];
/// The version of OpenSearch's policy index whose fields are served.
const SCHEMA_VERSION: u32 = 21;

const SORT_FIELDS: &[SortField<(String, Arc<SnapshotPolicy>)>] = &[
    ("sm_policy.name", |(name, _)| name.clone()),
    ("sm_policy.description", |(_, policy)| {
        policy.definition["description"]
            .as_str()
            .unwrap_or_default()
            .to_owned()
    }),
    ("sm_policy.last_updated_time", |(_, policy)| {
        format!("{:020}", policy.updated_millis)
    }),
];

pub(super) fn routes() -> Vec<Route> {
    macro_rules! action {
        ($verb:literal) => {
            Action(concat!(
                "cluster:admin/opensearch/snapshot_management/policy/",
                $verb
            ))
        };
    }
    let one = "/_plugins/_sm/policies/{name}";
    vec![
        Route::new(
            &[Method::GET],
            "/_plugins/_sm/policies",
            action!("search"),
            &[listing::PARAMS],
            list,
        ),
        Route::new(&[Method::GET], one, action!("get"), &[], get),
        Route::new(&[Method::POST], one, action!("write"), &[REFRESH], create),
        Route::new(
            &[Method::PUT],
            one,
            action!("write"),
            &[&["if_seq_no", "if_primary_term"], REFRESH],
            update,
        ),
        Route::new(
            &[Method::DELETE],
            one,
            action!("delete"),
            &[REFRESH],
            delete,
        ),
        Route::new(
            &[Method::GET],
            "/_plugins/_sm/policies/{name}/_explain",
            action!("explain"),
            &[],
            explain,
        ),
        Route::new(
            &[Method::POST],
            "/_plugins/_sm/policies/{name}/_start",
            action!("start"),
            &[],
            start,
        ),
        Route::new(
            &[Method::POST],
            "/_plugins/_sm/policies/{name}/_stop",
            action!("stop"),
            &[],
            stop,
        ),
    ]
}

fn render(name: &str, policy: &SnapshotPolicy) -> Value {
    let mut shown = json!({"name": name, "schema_version": SCHEMA_VERSION});
    for (key, value) in policy.definition.as_object().into_iter().flatten() {
        shown[key] = value.clone();
    }
    shown["schedule"] =
        json!({"interval": {"start_time": policy.updated_millis, "period": 1, "unit": "Minutes"}});
    shown["enabled"] = policy.enabled_millis.is_some().into();
    shown["last_updated_time"] = policy.updated_millis.into();
    shown["enabled_time"] = policy.enabled_millis.into();
    json!({"_id": format!("{name}-sm-policy"), "_version": policy.version, "_seq_no": policy.seq_no, "_primary_term": 1, "sm_policy": shown})
}

async fn create(app: App, call: Call) -> Result<Response> {
    put(&app, &call, Expected::Absent, 201).await
}

async fn update(app: App, call: Call) -> Result<Response> {
    let number = |name| {
        Ok::<_, Error>(
            call.params
                .long(name)?
                .and_then(|number| u64::try_from(number).ok()),
        )
    };
    let (seq_no, term) = number("if_seq_no")?.zip(number("if_primary_term")?).ok_or_else(|| {
        Error::invalid_request("Sequence number and primary term must be provided when updating a snapshot management policy")
    })?;
    put(&app, &call, Expected::Numbers(seq_no, term), 200).await
}

async fn put(app: &App, call: &Call, expected: Expected, status: u16) -> Result<Response> {
    call.refresh()?;
    let sent = with_plain_integers(call.required_json()?);
    let stored = policies::put(
        &app.services,
        &call.context,
        call.value("name"),
        &sent,
        expected,
    )
    .await?;
    Response::json(status, &render(call.value("name"), &stored))
}

async fn get(app: App, call: Call) -> Result<Response> {
    Response::ok(&render(
        call.value("name"),
        app.services
            .cluster
            .state()
            .snapshots
            .policy(call.value("name"))?,
    ))
}

async fn list(app: App, call: Call) -> Result<Response> {
    let listing = Listing::of(&call)?;
    let found: Vec<_> = app
        .services
        .cluster
        .state()
        .snapshots
        .policies
        .clone()
        .into_iter()
        .filter(|(name, _)| listing.matches(name))
        .collect();
    let total = found.len();
    let shown: Vec<Value> = listing
        .page(found, SORT_FIELDS)?
        .iter()
        .map(|(name, policy)| render(name, policy))
        .collect();
    Response::ok(&json!({"policies": shown, "total_policies": total}))
}

/// OpenSearch keeps policies in an index, so clients expect the same response as for deleting a
/// document.
async fn delete(app: App, call: Call) -> Result<Response> {
    call.refresh()?;
    let deleted = policies::delete(&app.services, &call.context, call.value("name")).await?;
    Response::ok(&json!({
        "_index": ".opendistro-ism-config",
        "_id": format!("{}-sm-policy", call.value("name")),
        "_version": deleted.version + 1,
        "result": "deleted",
        "forced_refresh": true,
        "_shards": {"total": 1, "successful": 1, "failed": 0},
        "_seq_no": deleted.seq_no + 1,
        "_primary_term": 1,
    }))
}

async fn start(app: App, call: Call) -> Result<Response> {
    policies::start(&app.services, &call.context, call.value("name")).await?;
    Response::acknowledged(true)
}

async fn stop(app: App, call: Call) -> Result<Response> {
    policies::stop(&app.services, &call.context, call.value("name")).await?;
    Response::acknowledged(true)
}

async fn explain(app: App, call: Call) -> Result<Response> {
    let state = app.services.cluster.state();
    let wanted = split_list(call.value("name"));
    let mut shown = Vec::new();
    for (name, policy) in state
        .snapshots
        .policies
        .iter()
        .filter(|(name, _)| wanted.iter().any(|wanted| pattern::matches(wanted, name)))
    {
        let mut entry = json!({"name": name});
        for (key, workflow) in [
            ("creation", Workflow::Creation),
            ("deletion", Workflow::Deletion),
        ] {
            if let Some(progress) = progress(&state, name, workflow) {
                entry[key] = progress;
            }
        }
        entry["policy_seq_no"] = policy.seq_no.into();
        entry["policy_primary_term"] = 1.into();
        entry["enabled"] = policy.enabled_millis.is_some().into();
        shown.push(entry);
    }
    Response::ok(&json!({"policies": shown}))
}

fn progress(state: &ClusterState, name: &str, workflow: Workflow) -> Option<Value> {
    let latest = state.snapshots.execution(name, workflow);
    let current_state = match (workflow, latest.map(|latest| latest.status)) {
        (Workflow::Creation, Some(ExecutionStatus::InProgress)) => "CREATING",
        (Workflow::Creation, Some(ExecutionStatus::Retrying)) => "CREATION_CONDITION_MET",
        (Workflow::Creation, _) => "CREATION_START",
        (Workflow::Deletion, Some(ExecutionStatus::InProgress)) => "DELETING",
        (Workflow::Deletion, Some(ExecutionStatus::Retrying)) => "DELETION_CONDITION_MET",
        (Workflow::Deletion, _) => "DELETION_START",
    };
    let mut shown = json!({"current_state": current_state, "trigger": {"time": policies::next_time(state, name, workflow)?}});
    let Some(latest) = latest else {
        return Some(shown);
    };
    let mut execution = json!({"status": latest.status, "start_time": latest.start_millis});
    if let Some(end) = latest.end_millis {
        execution["end_time"] = end.into();
    }
    execution["info"] = json!({"message": latest.message});
    if let Some(cause) = &latest.cause {
        execution["info"]["cause"] = cause.as_str().into();
    }
    shown["latest_execution"] = execution;
    if latest.status == ExecutionStatus::Retrying {
        shown["retry"] =
            json!({"count": (policies::RETRIES_MAX + 1).saturating_sub(latest.failures)});
    }
    Some(shown)
}

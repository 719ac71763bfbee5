//! `_snapshot`: repositories, snapshots and restores.

mod body;
mod cat;
mod policies;
mod render;

pub(crate) use render::{in_progress_json, repositories_json};

use super::{App, Call, archive};
use crate::framework::call::CLUSTER_MANAGER;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use http::Method;
use serde_json::{Map, Value, json};
use tandem_action::snapshots::repositories::{self, Verification};
use tandem_action::snapshots::status::{self, StatusRequest};
use tandem_action::snapshots::{create, delete, get, restore, verify};
use tandem_common::settings::split_list;
use tandem_common::{Action, Result};
use tandem_repository::integrity::Damage;

const PUT_OR_POST: &[Method] = &[Method::PUT, Method::POST];
const WAIT: &[&str] = &["wait_for_completion"];
const LENIENT: &[&str] = &["ignore_unavailable"];

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let snapshot = "/_snapshot/{repository}/{snapshot}";
    let repository = "/_snapshot/{repository}";
    let list = Action("cluster:admin/repository/get");
    let watch = Action("cluster:admin/snapshot/status");
    let mut routes = vec![
        Route::new(
            &[Method::GET],
            "/_snapshot",
            list,
            &[CLUSTER_MANAGER, &["local"]],
            get_repositories,
        ),
        Route::new(
            &[Method::GET],
            repository,
            list,
            &[CLUSTER_MANAGER, &["local"]],
            get_repositories,
        ),
        Route::new(
            PUT_OR_POST,
            repository,
            Action("cluster:admin/repository/put"),
            &[CLUSTER_MANAGER, &["verify"]],
            put_repository,
        ),
        Route::new(
            &[Method::DELETE],
            repository,
            Action("cluster:admin/repository/delete"),
            &[CLUSTER_MANAGER],
            delete_repositories,
        ),
        Route::new(
            &[Method::POST],
            "/_snapshot/{repository}/_verify",
            Action("cluster:admin/repository/verify"),
            &[CLUSTER_MANAGER],
            verify,
        ),
        Route::new(
            &[Method::POST],
            "/_snapshot/{repository}/_cleanup",
            Action("cluster:admin/repository/_cleanup"),
            &[CLUSTER_MANAGER],
            cleanup,
        ),
        Route::new(
            PUT_OR_POST,
            snapshot,
            Action("cluster:admin/snapshot/create"),
            &[CLUSTER_MANAGER, WAIT],
            create_snapshot,
        ),
        Route::new(
            &[Method::GET],
            snapshot,
            Action("cluster:admin/snapshot/get"),
            &[CLUSTER_MANAGER, LENIENT, &["verbose"]],
            get_snapshots,
        ),
        Route::new(
            &[Method::DELETE],
            snapshot,
            Action("cluster:admin/snapshot/delete"),
            &[CLUSTER_MANAGER],
            delete_snapshots,
        ),
        Route::new(
            &[Method::PUT],
            "/_snapshot/{repository}/{snapshot}/_clone/{target_snapshot}",
            Action("cluster:admin/snapshot/clone"),
            &[CLUSTER_MANAGER],
            clone_snapshot,
        ),
        Route::new(
            &[Method::POST],
            "/_snapshot/{repository}/{snapshot}/_restore",
            Action("cluster:admin/snapshot/restore"),
            &[CLUSTER_MANAGER, WAIT],
            restore_snapshot,
        ),
        Route::new(
            &[Method::POST],
            "/_snapshot/{repository}/{snapshot}/_verify",
            Action("cluster:admin/snapshot/verify"),
            &[],
            verify_snapshot,
        ),
    ];
    for path in [
        "/_snapshot/_status",
        "/_snapshot/{repository}/_status",
        "/_snapshot/{repository}/{snapshot}/_status",
        // These are indices of the snapshot, not of the cluster, so the placeholder is not
        // `{index}`.
        "/_snapshot/{repository}/{snapshot}/{indices}/_status",
    ] {
        routes.push(Route::new(
            &[Method::GET],
            path,
            watch,
            &[CLUSTER_MANAGER, LENIENT],
            snapshot_status,
        ));
    }
    routes.extend(cat::routes());
    routes.extend(policies::routes());
    routes
}

async fn get_repositories(app: App, call: Call) -> Result<Response> {
    let found = repositories::get(
        &app.services.cluster.state(),
        &split_list(call.value("repository")),
    )?;
    Response::ok(
        &found
            .into_iter()
            .map(|(name, metadata)| (name, render::repository(&metadata)))
            .collect::<Map<String, Value>>(),
    )
}

async fn put_repository(app: App, call: Call) -> Result<Response> {
    let given = call.required_json()?;
    let verifies = call.params.bool("verify", true)? && body::flag(&given, "verify", true)?;
    let verification = if verifies {
        Verification::AllNodes
    } else {
        Verification::None
    };
    let name = call.value("repository");
    let metadata = body::repository(&given)?;
    tandem_state::archive_place::check_change(&app.services.cluster.state(), name, &metadata)?;
    let put = repositories::put(&app.services, &call.context, name, metadata, verification).await?;
    Response::acknowledged(put.acknowledged)
}

async fn delete_repositories(app: App, call: Call) -> Result<Response> {
    Response::acknowledged(
        repositories::delete(
            &app.services,
            &call.context,
            &split_list(call.value("repository")),
        )
        .await?
        .acknowledged,
    )
}

async fn verify(app: App, call: Call) -> Result<Response> {
    let nodes =
        repositories::verify(&app.services, &call.context, call.value("repository")).await?;
    let nodes: Map<String, Value> = nodes
        .into_iter()
        .map(|node| (node.id.to_string(), json!({"name": node.name})))
        .collect();
    Response::ok(&json!({"nodes": nodes}))
}

async fn cleanup(app: App, call: Call) -> Result<Response> {
    let removed =
        repositories::cleanup(&app.services, &call.context, call.value("repository")).await?;
    Response::ok(
        &json!({"results": {"deleted_bytes": removed.bytes, "deleted_blobs": removed.files}}),
    )
}

async fn create_snapshot(app: App, call: Call) -> Result<Response> {
    match create::execute(&app.services, &call.context, body::create(&call)?).await? {
        Some(info) => {
            if info.state != get::SnapshotState::Success {
                call.context.audit.mark_failed();
            }
            Response::ok(&json!({"snapshot": render::snapshot(&info)}))
        }
        None => Response::ok(&json!({"accepted": true})),
    }
}

async fn get_snapshots(app: App, call: Call) -> Result<Response> {
    let names = split_list(call.value("snapshot"));
    let lenient = call.params.bool("ignore_unavailable", false)?;
    let verbose = call.params.bool("verbose", true)?;
    let found = get::execute(
        &app.services,
        &call.context,
        call.value("repository"),
        &names,
        lenient,
    )
    .await?;
    let shown: Vec<Value> = found
        .iter()
        .map(|info| {
            if verbose {
                render::snapshot(info)
            } else {
                render::brief(info)
            }
        })
        .collect();
    Response::ok(&json!({"snapshots": shown}))
}

async fn delete_snapshots(app: App, call: Call) -> Result<Response> {
    delete::execute(
        &app.services,
        &call.context,
        call.value("repository"),
        &split_list(call.value("snapshot")),
    )
    .await?;
    Response::acknowledged(true)
}

async fn clone_snapshot(app: App, call: Call) -> Result<Response> {
    let indices = body::indices(&call.required_json()?, create::DEFAULT_OPTIONS)?;
    let source = call.value("snapshot");
    let target = call.value("target_snapshot");
    create::clone(
        &app.services,
        &call.context,
        call.value("repository"),
        source,
        target,
        indices,
    )
    .await?;
    Response::acknowledged(true)
}

async fn restore_snapshot(app: App, mut call: Call) -> Result<Response> {
    let request = body::restore(&call)?;
    let mut restore = restore::prepare(&app.services, &call.context, request).await?;
    archive::before_snapshot_restore(&app, &mut call, &mut restore).await;
    let Some(info) = restore.start(&app.services, &call.context).await? else {
        return Response::ok(&json!({"accepted": true}));
    };
    let shards = json!({"total": info.shards, "failed": info.failed_shards, "successful": info.shards.saturating_sub(info.failed_shards)});
    let mut answer = json!({"snapshot": {"snapshot": call.value("snapshot"), "indices": info.indices, "shards": shards}});
    if let Some(reason) = info.reason {
        answer["snapshot"]["tandem"]["reason"] = reason.into();
    }
    Response::ok(&answer)
}

async fn verify_snapshot(app: App, call: Call) -> Result<Response> {
    let key = body::key(&call.json_map()?.unwrap_or_default())?;
    let found = verify::execute(
        &app.services,
        &call.context,
        call.value("repository"),
        call.value("snapshot"),
        key,
    )
    .await?;
    let damage = |one: &Damage| json!({"index": one.index, "shard": one.shard, "object": one.key, "reason": one.fault.to_string()});
    Response::ok(&json!({
        "snapshot": call.value("snapshot"),
        "intact": found.damaged.is_empty(),
        "file_count": found.checked.files,
        "size_in_bytes": found.checked.bytes,
        "damaged": found.damaged.iter().map(damage).collect::<Vec<Value>>(),
    }))
}

async fn snapshot_status(app: App, call: Call) -> Result<Response> {
    let named = |name: &str| {
        Some(split_list(call.value(name)))
            .filter(|names| *names != ["_all"])
            .unwrap_or_default()
    };
    let request = StatusRequest {
        repository: Some(call.value("repository").to_owned()).filter(|name| !name.is_empty()),
        snapshots: named("snapshot"),
        indices: named("indices"),
        ignore_unavailable: call.params.bool("ignore_unavailable", false)?,
    };
    let found = status::execute(&app.services, &call.context, request).await?;
    Response::ok(&json!({"snapshots": found.iter().map(render::status).collect::<Vec<Value>>()}))
}

//! The API of replication groups: `/_plugins/_replication/_group/{name}`.

mod read;
mod render;

use super::autofollow::ACTION as DEFINE;
use super::lifecycle::{CHANGE, unread};
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::{Value, json};
use tandem_common::{Action, Result};
use tandem_replication::groups;

const PATH: &str = "/_plugins/_replication/_group/{name}";
const STATUS: Action = Action("indices:admin/plugins/replication/index/status_check");

/// Returns the routes of this module. A group needs the permissions of an auto-follow rule, plus those of the corresponding single-index
/// actions on its pattern.
pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::new(&[Method::GET], "/_plugins/_replication/_group", STATUS, &[], list),
        Route::new(&[Method::PUT], PATH, DEFINE, CHANGE, put),
        Route::new(&[Method::GET], PATH, STATUS, &[], get),
        Route::new(&[Method::DELETE], PATH, DEFINE, &[&["cluster_manager_timeout", "accept_data_loss"]], delete),
        Route::new(
            &[Method::PUT],
            "/_plugins/_replication/_group/{name}/_alone_after",
            DEFINE,
            &[&["cluster_manager_timeout", "accept_data_loss"]],
            set_alone_after,
        ),
        Route::new(
            &[Method::POST],
            "/_plugins/_replication/_group/{name}/_pause",
            Action("indices:admin/plugins/replication/index/pause"),
            CHANGE,
            pause,
        ),
        Route::new(
            &[Method::POST],
            "/_plugins/_replication/_group/{name}/_resume",
            Action("indices:admin/plugins/replication/index/resume"),
            CHANGE,
            resume,
        ),
        Route::new(
            &[Method::POST],
            "/_plugins/_replication/_group/{name}/_promote",
            Action("indices:admin/plugins/replication/index/promote"),
            &[&["cluster_manager_timeout", "drain_timeout", "dry_run"]],
            promote,
        ),
        Route::new(
            &[Method::GET],
            "/_plugins/_replication/_group/{name}/_verify",
            Action("indices:admin/plugins/replication/index/verify"),
            &[&["timeout", "full"]],
            verify,
        ),
        Route::new(&[Method::GET], "/_plugins/_replication/_group/{name}/_status", STATUS, &[&["verbose"]], status),
        Route::new(&[Method::GET], "/_plugins/_replication/_group/{name}/_moments", STATUS, &[&["verbose"]], moments),
    ]
}

async fn put(app: App, call: Call) -> Result<Response> {
    let request = match read::group(&call) {
        Ok(request) => request,
        Err(error) => return unread(error),
    };
    let joined = groups::put(&app.services, &call.context, request).await?;
    acknowledged([("resynced", joined.resynced), ("retired", joined.retired), ("replaced", joined.replaced)])
}

async fn get(app: App, call: Call) -> Result<Response> {
    let (group, members) = groups::get(&app.services, &call.context, call.value("name"))?;
    Response::ok(&render::group(&group, &members))
}

async fn list(app: App, call: Call) -> Result<Response> {
    let all: Vec<Value> = groups::list(&app.services, &call.context).iter().map(|(group, members)| render::group(group, members)).collect();
    Response::ok(&json!({"groups": all}))
}

async fn delete(app: App, call: Call) -> Result<Response> {
    let accept_data_loss = call.params.bool("accept_data_loss", false)?;
    groups::delete(&app.services, &call.context, call.value("name"), accept_data_loss).await?;
    Response::acknowledged(true)
}

async fn set_alone_after(app: App, call: Call) -> Result<Response> {
    let accept_data_loss = call.params.bool("accept_data_loss", false)?;
    let limit = match read::alone_after(&call) {
        Ok(limit) => limit,
        Err(error) => return unread(error),
    };
    groups::set_alone_after(&app.services, &call.context, call.value("name"), limit, accept_data_loss).await?;
    Response::acknowledged(true)
}

async fn pause(app: App, call: Call) -> Result<Response> {
    let reason = match read::reason(&call) {
        Ok(reason) => reason,
        Err(error) => return unread(error),
    };
    groups::pause(&app.services, &call.context, call.value("name"), reason).await?;
    Response::acknowledged(true)
}

async fn resume(app: App, call: Call) -> Result<Response> {
    let force = match read::force_resume(&call) {
        Ok(force) => force,
        Err(error) => return unread(error),
    };
    acknowledged([("still_paused", groups::resume(&app.services, &call.context, call.value("name"), force).await?)])
}

async fn promote(app: App, call: Call) -> Result<Response> {
    let request = match read::promotion(&call) {
        Ok(request) => request,
        Err(error) => return unread(error),
    };
    let (name, dry_run) = (call.value("name"), request.dry_run);
    let body = render::promoted(name, &groups::promote(&app.services, &call.context, name, request).await?);
    Response::ok(&if dry_run { render::as_dry_run(body) } else { body })
}

async fn verify(app: App, call: Call) -> Result<Response> {
    let name = call.value("name");
    let depth = super::failover::depth(&call)?;
    Response::ok(&render::verified(name, &groups::verify(&app.services, &call.context, name, depth).await?))
}

async fn status(app: App, call: Call) -> Result<Response> {
    let verbose = call.params.bool("verbose", false)?;
    Response::ok(&render::status(&groups::status(&app.services, &call.context, call.value("name")).await?, verbose))
}

async fn moments(app: App, call: Call) -> Result<Response> {
    let verbose = call.params.bool("verbose", false)?;
    let (group, _) = groups::get(&app.services, &call.context, call.value("name"))?;
    Response::ok(&render::moments(&group, verbose))
}

/// Acknowledges a request, with each list of indices that is not empty.
fn acknowledged(lists: impl IntoIterator<Item = (&'static str, Vec<String>)>) -> Result<Response> {
    let mut body = json!({"acknowledged": true});
    for (key, indices) in lists.into_iter().filter(|(_, indices)| !indices.is_empty()) {
        body[key] = indices.into();
    }
    Response::ok(&body)
}

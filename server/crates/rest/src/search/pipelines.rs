//! `_search/pipeline`: stores, returns and deletes search pipelines.

use crate::framework::call::CLUSTER_MANAGER;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use tandem_action::admin::search_pipelines;
use tandem_common::settings::split_list;
use tandem_common::{Action, Result};

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let one = "/_search/pipeline/{id}";
    let read = Action("cluster:admin/search/pipeline/get");
    vec![
        Route::new(
            &[Method::GET],
            "/_search/pipeline",
            read,
            &[CLUSTER_MANAGER],
            get,
        ),
        Route::new(&[Method::GET], one, read, &[CLUSTER_MANAGER], get),
        Route::new(
            &[Method::PUT],
            one,
            Action("cluster:admin/search/pipeline/put"),
            &[CLUSTER_MANAGER],
            put,
        ),
        Route::new(
            &[Method::DELETE],
            one,
            Action("cluster:admin/search/pipeline/delete"),
            &[CLUSTER_MANAGER],
            delete,
        ),
    ]
}

async fn get(app: App, call: Call) -> Result<Response> {
    let found = search_pipelines::get(&app.services.cluster.state(), &split_list(call.value("id")));
    Response::json(if found.is_empty() { 404 } else { 200 }, &found)
}

async fn put(app: App, call: Call) -> Result<Response> {
    let stored = search_pipelines::put(
        &app.services,
        &call.context,
        call.value("id").to_owned(),
        call.required_json()?,
    )
    .await?;
    Response::acknowledged(stored.acknowledged)
}

async fn delete(app: App, call: Call) -> Result<Response> {
    Response::acknowledged(
        search_pipelines::delete(&app.services, &call.context, call.value("id").to_owned())
            .await?
            .acknowledged,
    )
}

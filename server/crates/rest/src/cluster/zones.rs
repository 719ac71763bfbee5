//! Weighted routing and zone decommissioning. Neither can be set, so gets return nothing and
//! deletes have no effect.

use crate::framework::call::CLUSTER_MANAGER;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::json;
use tandem_common::settings::catalogue::AWARENESS;
use tandem_common::{Action, Error, Result};

const WEIGHTS: &str = "/_cluster/routing/awareness/{attribute}/weights";
const PARAMETERS: &[&[&str]] = &[CLUSTER_MANAGER];

pub(super) fn routes() -> Vec<Route> {
    let get: &[Method] = &[Method::GET];
    let put: &[Method] = &[Method::PUT];
    let delete: &[Method] = &[Method::DELETE];
    let status = "/_cluster/decommission/awareness/{attribute}/_status";
    let zone = "/_cluster/decommission/awareness/{attribute}/{value}";
    let delete_weights = Action("cluster:admin/routing/awareness/weights/delete");
    vec![
        Route::new(
            get,
            WEIGHTS,
            Action("cluster:admin/routing/awareness/weights/get"),
            &[CLUSTER_MANAGER, &["local"]],
            weights,
        ),
        Route::new(
            put,
            WEIGHTS,
            Action("cluster:admin/routing/awareness/weights/put"),
            PARAMETERS,
            refuse_weights,
        ),
        Route::new(delete, WEIGHTS, delete_weights, PARAMETERS, remove_weights),
        Route::new(
            delete,
            "/_cluster/routing/awareness/weights",
            delete_weights,
            PARAMETERS,
            remove_weights,
        ),
        Route::new(
            get,
            status,
            Action("cluster:admin/decommission/awareness/get"),
            PARAMETERS,
            nothing,
        ),
        Route::new(
            put,
            zone,
            Action("cluster:admin/decommission/awareness/put"),
            PARAMETERS,
            refuse_decommission,
        ),
        Route::new(
            delete,
            "/_cluster/decommission/awareness",
            Action("cluster:admin/decommission/awareness/delete"),
            PARAMETERS,
            removed,
        ),
    ]
}

async fn nothing(_app: App, _call: Call) -> Result<Response> {
    Response::ok(&json!({}))
}

async fn removed(_app: App, _call: Call) -> Result<Response> {
    Response::acknowledged(true)
}

fn check_attribute(app: &App, call: &Call) -> Result<()> {
    let attribute = call.value("attribute");
    if AWARENESS
        .get(&app.services.cluster_settings())
        .iter()
        .any(|known| known == attribute)
    {
        return Ok(());
    }
    Err(Error::invalid_request(format!(
        "invalid awareness attribute {attribute} requested for weighted routing"
    )))
}

async fn weights(app: App, call: Call) -> Result<Response> {
    check_attribute(&app, &call)?;
    Response::ok(&json!({}))
}

/// Weights that were never set have the version -1.
async fn remove_weights(_app: App, call: Call) -> Result<Response> {
    match call
        .json_map()?
        .and_then(|body| body["_version"].as_i64())
        .filter(|version| *version != -1)
    {
        Some(version) => {
            let reason = format!(
                "requested version is {version} but cluster weighted routing metadata is at a different version -1"
            );
            Err(Error::named(
                "unsupported_weighted_routing_state_exception",
                409,
                reason,
            ))
        }
        None => Response::acknowledged(true),
    }
}

async fn refuse_weights(app: App, call: Call) -> Result<Response> {
    check_attribute(&app, &call)?;
    Err(Error::illegal_argument(
        "weighted routing is not supported: searches go to the copies that answer fastest",
    ))
}

async fn refuse_decommission(_app: App, _call: Call) -> Result<Response> {
    Err(Error::illegal_argument(
        "decommissioning is not supported: empty a zone with [cluster.routing.allocation.exclude.*]",
    ))
}

//! The API of retired indices: `/_plugins/_replication/_retired`.

use super::lifecycle::CHANGE;
use crate::framework::respond::Response;
use crate::framework::routes::Route;
use crate::{App, Call};
use http::Method;
use serde_json::{Value, json};
use tandem_common::units::iso_time;
use tandem_common::{Action, Error, IndexUuid, Result};
use tandem_replication::retired::{self, RetiredIndex};

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    let (status, stop) = ("indices:admin/plugins/replication/index/status_check", "indices:admin/plugins/replication/index/stop");
    vec![
        Route::new(&[Method::GET], "/_plugins/_replication/_retired", Action(status), &[], list),
        Route::new(&[Method::POST], "/_plugins/_replication/_retired/{id}/_restore", Action(stop), CHANGE, restore),
        Route::new(&[Method::DELETE], "/_plugins/_replication/_retired/{id}", Action(stop), CHANGE, purge),
    ]
}

async fn list(app: App, call: Call) -> Result<Response> {
    Response::ok(&json!({"retired": render(&retired::list(&app.services, &call.context, None).await)}))
}

async fn restore(app: App, call: Call) -> Result<Response> {
    let name = match call.json()?.unwrap_or_else(|| json!({})).as_object().map(|body| (body.get("index"), body.len())) {
        Some((None, 0)) => None,
        Some((Some(Value::String(name)), 1)) => Some(name.clone()),
        _ => return Err(Error::illegal_argument("the body may only have [index], the name to restore the index under")),
    };
    let name = retired::restore(&app.services, &call.context, &IndexUuid(call.value("id").to_owned()), name).await?;
    Response::ok(&json!({"acknowledged": true, "index": name}))
}

async fn purge(app: App, call: Call) -> Result<Response> {
    retired::purge(&app.services, &call.context, &IndexUuid(call.value("id").to_owned())).await?;
    Response::acknowledged(true)
}

/// Renders a list of retired indices.
pub(super) fn render(indices: &[RetiredIndex]) -> Value {
    let one = |RetiredIndex { id, retired, bytes }: &RetiredIndex| {
        json!({
            "id": id,
            "index": retired.index,
            "group": retired.group,
            "reason": retired.reason.to_string(),
            "retired_at": iso_time(retired.at_millis),
            "size_in_bytes": bytes,
        })
    };
    indices.iter().map(one).collect()
}

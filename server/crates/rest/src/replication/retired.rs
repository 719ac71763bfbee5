//! The API of retired indices: `/_plugins/_replication/_retired`.

use super::request::CHANGE;
use crate::framework::routes::Route;
use crate::framework::typed::{AcknowledgedJson, Json, response};
use crate::{App, Call};
use http::Method;
use serde_json::{Map, Value};
use tandem_api::replication::RetiredJson;
use tandem_common::units::iso_time;
use tandem_common::{Action, Error, IndexUuid, Result};
use tandem_following::retired::{self, RetiredIndex};

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    let (status, stop) = ("indices:admin/plugins/replication/index/status_check", "indices:admin/plugins/replication/index/stop");
    vec![
        Route::typed(&[Method::GET], "/_plugins/_replication/_retired", Action(status), &[], list),
        Route::typed(&[Method::POST], "/_plugins/_replication/_retired/{id}/_restore", Action(stop), CHANGE, restore),
        Route::typed(&[Method::DELETE], "/_plugins/_replication/_retired/{id}", Action(stop), CHANGE, purge),
    ]
}

async fn list(app: App, call: Call) -> Result<Json<RetiredListJson>> {
    Json::ok(&RetiredListJson { retired: retired::list(&app.services, &call.context, None).await.iter().map(retired_json).collect() })
}

async fn restore(app: App, call: Call) -> Result<Json<RestoredIndexJson>> {
    let name = match call.json()?.unwrap_or_else(|| Map::new().into()).as_object().map(|body| (body.get("index"), body.len())) {
        Some((None, 0)) => None,
        Some((Some(Value::String(name)), 1)) => Some(name.clone()),
        _ => return Err(Error::illegal_argument("the body may only have [index], the name to restore the index under")),
    };
    let name = retired::restore(&app.services, &call.context, &IndexUuid(call.value("id").to_owned()), name).await?;
    Json::ok(&RestoredIndexJson { acknowledged: true, index: name })
}

async fn purge(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    retired::purge(&app.services, &call.context, &IndexUuid(call.value("id").to_owned())).await?;
    Json::acknowledged()
}

#[response]
struct RetiredListJson {
    retired: Vec<RetiredJson>,
}

pub(super) fn retired_json(RetiredIndex { id, retired, bytes }: &RetiredIndex) -> RetiredJson {
    RetiredJson {
        id: id.to_string(),
        index: retired.index.clone(),
        group: retired.group.clone(),
        reason: retired.reason.to_string(),
        retired_at: iso_time(retired.at_millis),
        size_in_bytes: *bytes,
    }
}

#[response]
struct RestoredIndexJson {
    acknowledged: bool,
    index: String,
}

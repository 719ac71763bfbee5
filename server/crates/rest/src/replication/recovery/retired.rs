//! The API of retired indices: `/_plugins/_replication/_retired`.

use crate::framework::routes::Route;
use crate::framework::typed::{AcknowledgedJson, Json};
use crate::replication::request::{CHANGE, typed_body};
use crate::{App, Call};
use http::Method;
use tandem_api::replication::RetiredJson;
use tandem_api::retired::{RestoredIndexJson, RetiredListJson};
use tandem_common::units::iso_time;
use tandem_common::{Action, IndexUuid, Result};
use tandem_following::retired::{self, RetiredIndex};

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let status = Action("indices:admin/plugins/replication/index/status_check");
    let stop = Action("indices:admin/plugins/replication/index/stop");

    vec![
        Route::typed(
            &[Method::GET],
            "/_plugins/_replication/_retired",
            status,
            &[],
            list,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_retired/{id}/_restore",
            stop,
            CHANGE,
            restore,
        ),
        Route::typed(
            &[Method::DELETE],
            "/_plugins/_replication/_retired/{id}",
            stop,
            CHANGE,
            purge,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_retired/_purge",
            stop,
            &[&["cluster_manager_timeout", "dry_run"]],
            purge_matching,
        ),
    ]
}

async fn list(app: App, call: Call) -> Result<Json<RetiredListJson>> {
    Json::ok(&RetiredListJson {
        retired: retired::list(&app.services, &call.context, None)
            .await
            .iter()
            .map(retired_json)
            .collect(),
    })
}

async fn restore(app: App, call: Call) -> Result<Json<RestoredIndexJson>> {
    let name = retired::restore(
        &app.services,
        &call.context,
        &IndexUuid(call.value("id").to_owned()),
        typed_body(&call)?,
    )
    .await?;
    Json::ok(&RestoredIndexJson {
        acknowledged: true,
        index: name,
    })
}

async fn purge(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    retired::purge(
        &app.services,
        &call.context,
        &IndexUuid(call.value("id").to_owned()),
    )
    .await?;
    Json::acknowledged()
}

async fn purge_matching(app: App, call: Call) -> Result<Json<RetiredListJson>> {
    let request = typed_body(&call)?;
    let purged = if call.params.bool("dry_run", false)? {
        retired::plan_purge(&app.services, &call.context, &request).await?
    } else {
        retired::purge_matching(&app.services, &call.context, &request).await?
    };
    Json::ok(&RetiredListJson {
        retired: purged.iter().map(retired_json).collect(),
    })
}

pub(crate) fn retired_json(RetiredIndex { id, retired, bytes }: &RetiredIndex) -> RetiredJson {
    RetiredJson {
        id: id.to_string(),
        index: retired.index.clone(),
        group: retired.group.clone(),
        reason: retired.reason.to_string(),
        retired_at: iso_time(retired.at_millis),
        size_in_bytes: *bytes,
    }
}

//! `_alter`: changes the mapping, settings or shards of an index while it takes writes.

use crate::framework::routes::Route;
use crate::framework::typed::Json;
use crate::replication::request::typed_body;
use crate::{App, Call};
use http::Method;
use tandem_alter::control::{self, ALTER, MONITOR};
use tandem_api::alter::{AlterList, AlterPlan, AlterStatus, ThrottleRequest};
use tandem_common::{Action, Result};

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::typed(
            &[Method::POST],
            "/{index}/_alter",
            Action(ALTER),
            &[&["dry_run", "timeout"]],
            start,
        ),
        Route::typed(
            &[Method::GET],
            "/{index}/_alter",
            Action(MONITOR),
            &[],
            status,
        ),
        Route::typed(
            &[Method::POST],
            "/{index}/_alter/_throttle",
            Action(ALTER),
            &[&["max_hold", "timeout"]],
            throttle,
        ),
        Route::typed(
            &[Method::POST],
            "/{index}/_alter/_cancel",
            Action(ALTER),
            &[&["timeout"]],
            cancel,
        ),
        Route::typed(
            &[Method::GET],
            "/_alter",
            Action("cluster:monitor/alter"),
            &[],
            list,
        ),
    ]
}

#[derive(serde::Serialize, schemars::JsonSchema)]
#[serde(untagged)]
enum PlannedOrStartedJson {
    Planned(Box<AlterPlan>),
    Started(Box<AlterStatus>),
}

async fn start(app: App, call: Call) -> Result<Json<PlannedOrStartedJson>> {
    let request = typed_body(&call)?;
    let response = if call.params.bool("dry_run", false)? {
        PlannedOrStartedJson::Planned(Box::new(
            control::dry_run(&app.services, &call.context, call.value("index"), &request).await?,
        ))
    } else {
        PlannedOrStartedJson::Started(Box::new(
            control::start(&app.services, &call.context, call.value("index"), &request).await?,
        ))
    };
    Json::ok(&response)
}

async fn status(app: App, call: Call) -> Result<Json<AlterStatus>> {
    Json::ok(&control::status(
        &app.services,
        &call.context,
        call.value("index"),
    )?)
}

async fn throttle(app: App, call: Call) -> Result<Json<AlterStatus>> {
    let max_hold = call.params.time("max_hold")?;
    let request: ThrottleRequest = typed_body(&call)?;
    // A request for a longer hold that does not name the rate leaves it as it is.
    let sets_rate = max_hold.is_none()
        || call
            .json()?
            .is_some_and(|body| body.get("documents_per_second").is_some());
    Json::ok(
        &control::throttle(
            &app.services,
            &call.context,
            call.value("index"),
            sets_rate.then_some(request),
            max_hold,
        )
        .await?,
    )
}

async fn cancel(app: App, call: Call) -> Result<Json<AlterStatus>> {
    Json::ok(&control::cancel(&app.services, &call.context, call.value("index")).await?)
}

async fn list(app: App, call: Call) -> Result<Json<AlterList>> {
    Json::ok(&control::list(&app.services, &call.context))
}

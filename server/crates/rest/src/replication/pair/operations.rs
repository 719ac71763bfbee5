//! The routes of `tandem dr` that change a pair. Either cluster takes them.

use super::protect::PROTECT;
use crate::framework::routes::Route;
use crate::framework::typed::Json;
use crate::replication::request::typed_body;
use crate::{App, Call};
use http::Method;
use tandem_api::pair_operations::{MaintenanceRequest, PairOperation};
use tandem_common::Result;
use tandem_common::units::parse_time;
use tandem_failover::pair::{self, PairAction, RunMode};

const MAINTENANCE: &str = "/_plugins/_replication/_protection/_maintenance";
const PARAMETERS: &[&[&str]] = &[&["dry_run"]];

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_protection/_failover",
            PROTECT,
            PARAMETERS,
            failover,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_protection/_switchover",
            PROTECT,
            PARAMETERS,
            switchover,
        ),
        Route::typed(
            &[Method::POST],
            MAINTENANCE,
            PROTECT,
            PARAMETERS,
            begin_maintenance,
        ),
        Route::typed(
            &[Method::DELETE],
            MAINTENANCE,
            PROTECT,
            PARAMETERS,
            end_maintenance,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_protection/_remove",
            PROTECT,
            PARAMETERS,
            remove,
        ),
    ]
}

async fn failover(app: App, call: Call) -> Result<Json<PairOperation>> {
    execute(&app, &call, PairAction::Failover(typed_body(&call)?)).await
}

async fn switchover(app: App, call: Call) -> Result<Json<PairOperation>> {
    execute(&app, &call, PairAction::Switchover(typed_body(&call)?)).await
}

async fn begin_maintenance(app: App, call: Call) -> Result<Json<PairOperation>> {
    let request: MaintenanceRequest = typed_body(&call)?;
    let duration = parse_time(&request.duration, "duration")?.unwrap_or_default();
    execute(&app, &call, PairAction::Maintenance(Some(duration))).await
}

async fn end_maintenance(app: App, call: Call) -> Result<Json<PairOperation>> {
    execute(&app, &call, PairAction::Maintenance(None)).await
}

async fn remove(app: App, call: Call) -> Result<Json<PairOperation>> {
    execute(&app, &call, PairAction::Remove(typed_body(&call)?)).await
}

async fn execute(app: &App, call: &Call, action: PairAction) -> Result<Json<PairOperation>> {
    let mode = if call.params.bool("dry_run", false)? {
        RunMode::DryRun
    } else {
        RunMode::Apply
    };
    Json::ok(&pair::execute(&app.services, &call.context, action, mode).await?)
}

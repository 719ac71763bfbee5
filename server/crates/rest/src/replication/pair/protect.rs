//! `_protection`: how a cluster introduces itself, and its share in protecting a leader by a
//! standby.

use crate::framework::routes::Route;
use crate::framework::typed::Json;
use crate::{App, Call};
use http::Method;
use std::time::Duration;
use tandem_api::pair_setup::{IntroductionJson, ProtectionShareJson};
use tandem_common::env::clock;
use tandem_common::{Action, Context, Error, Result};
use tandem_failover::pair::protect::{self, Introduction, Request};

const PATH: &str = "/_plugins/_replication/_protection";
pub(super) const PROTECT: Action = Action("cluster:admin/plugins/replication/protect");
/// How long a share may take. The standby's waits for the voters.
const SHARE_MAX: Duration = Duration::from_secs(90);

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::typed(&[Method::GET], PATH, PROTECT, &[], introduce),
        Route::typed(&[Method::POST], PATH, PROTECT, &[&["dry_run"]], share),
    ]
}

async fn introduce(app: App, call: Call) -> Result<Json<IntroductionJson>> {
    let Introduction {
        cluster_name,
        cluster_uuid,
        seeds,
        authority,
        without_standby,
        asynchronous,
        facts,
    } = protect::introduce(&app.services, &call.context).await?;

    let without_standby = without_standby.map(|choice| choice.as_str().to_owned());
    let facts = serde_json::to_value(facts).map_err(|error| Error::internal(error.to_string()))?;
    Json::ok(&IntroductionJson {
        cluster_name,
        cluster_uuid,
        seeds,
        authority,
        without_standby,
        asynchronous: Some(asynchronous),
        facts,
    })
}

async fn share(app: App, call: Call) -> Result<Json<ProtectionShareJson>> {
    let request: Request = serde_json::from_value(call.required_json()?)
        .map_err(|error| Error::illegal_argument(format!("the body is not valid: {error}")))?;

    let context = Context {
        deadline: clock::now() + SHARE_MAX,
        ..call.context.clone()
    };
    let dry_run = call.params.bool("dry_run", false)?;
    let share = if dry_run {
        protect::plan(&app.services, &context, request).await?
    } else {
        protect::apply(&app.services, &context, request).await?
    };

    Json::ok(&share)
}

//! `_protection`: how a cluster introduces itself, and its share in protecting a leader by a standby.

use crate::framework::routes::Route;
use crate::framework::typed::{Json, response};
use crate::{App, Call};
use http::Method;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Action, Context, Error, Result};
use tandem_failover::protect::{self, Facts, Introduction, Request, Share};

const PATH: &str = "/_plugins/_replication/_protection";
const PROTECT: Action = Action("cluster:admin/plugins/replication/protect");
/// How long a share may take. The standby's waits for the voters.
const SHARE_MAX: Duration = Duration::from_secs(90);

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    vec![Route::typed(&[Method::GET], PATH, PROTECT, &[], introduce), Route::typed(&[Method::POST], PATH, PROTECT, &[&["dry_run"]], share)]
}

async fn introduce(app: App, call: Call) -> Result<Json<IntroductionJson>> {
    let Introduction { cluster_name, cluster_uuid, seeds, authority, without_standby, facts } =
        protect::introduce(&app.services, &call.context).await?;
    let without_standby = without_standby.map(|choice| choice.as_str().to_owned());
    Json::ok(&IntroductionJson { cluster_name, cluster_uuid, seeds, authority, without_standby, facts })
}

async fn share(app: App, call: Call) -> Result<Json<ProtectionShareJson>> {
    let request: Request = serde_json::from_value(call.required_json()?)
        .map_err(|error| Error::illegal_argument(format!("the body is not valid: {error}")))?;
    let context = Context { deadline: clock::now() + SHARE_MAX, ..call.context.clone() };
    let dry_run = call.params.bool("dry_run", false)?;
    let Share { role, steps, obstacles, warnings } = match dry_run {
        true => protect::plan(&app.services, &context, request).await?,
        false => protect::apply(&app.services, &context, request).await?,
    };
    Json::ok(&ProtectionShareJson { role: role.as_str().to_owned(), steps, obstacles, warnings })
}

/// A cluster's description of itself, for the other clusters.
#[response]
struct IntroductionJson {
    cluster_name: String,
    cluster_uuid: String,
    seeds: Vec<String>,
    /// The authority that REST clients trust, in PEM, if the cluster has made it.
    authority: Option<String>,
    /// `stop` or `continue`, if it has the group.
    without_standby: Option<String>,
    /// To be passed on as it is.
    #[schemars(with = "std::collections::BTreeMap<String, serde_json::Value>")]
    facts: Facts,
}

/// What one cluster does or has done.
#[response]
struct ProtectionShareJson {
    /// `witness`, `leader` or `standby`. The clusters do their shares in that order.
    role: String,
    steps: Vec<String>,
    /// What a person has to put right first.
    obstacles: Vec<String>,
    /// What the steps take from the cluster.
    warnings: Vec<String>,
}

//! `POST /_plugins/_archive/_check`: restores a sample of the archive, and compares it with the
//! live shards.

use crate::framework::routes::Route;
use crate::framework::typed::Json;
use crate::{App, Call};
use http::Method;
use serde::Deserialize;
use tandem_action::security::caller::require_full_admin;
use tandem_api::archive::{ArchiveCheckJson, ArchiveCheckedShardJson, CheckResult};
use tandem_archive::check::{self, Compared, Report};
use tandem_common::units::iso_time;
use tandem_common::{Action, Error, Result};

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    vec![Route::typed(
        &[Method::POST],
        "/_plugins/_archive/_check",
        Action("cluster:admin/plugins/archive/check"),
        &[],
        run,
    )]
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Request {
    indices: Vec<String>,
}

async fn run(app: App, call: Call) -> Result<Json<ArchiveCheckJson>> {
    // It reads every index, and tells their names and sizes.
    require_full_admin(&app.services, &call.context, "checking the archive")?;
    let request = call
        .json()?
        .map(serde_json::from_value::<Request>)
        .transpose();
    let request = request
        .map_err(|error| Error::illegal_argument(format!("the body is not valid: {error}")))?
        .unwrap_or_default();
    let Report { check, sample } = check::run(&app.services, request.indices).await?;
    Json::ok(&ArchiveCheckJson {
        passed: check.problem.is_none(),
        at: iso_time(check.at_millis),
        at_millis: check.at_millis,
        mark: check.mark,
        shards: check.shards,
        documents: check.documents,
        took_millis: check.took_millis,
        problem: check.problem,
        sample: sample.into_iter().map(archive_checked_shard_json).collect(),
    })
}

fn archive_checked_shard_json(
    (index, shard, compared): (String, u32, Result<Compared>),
) -> ArchiveCheckedShardJson {
    let (result, reason) = match compared.as_ref().map(Compared::difference) {
        Ok(None) => (CheckResult::Equal, None),
        Ok(difference) => (CheckResult::Different, difference),
        Err(error) => (CheckResult::Failed, Some(error.to_string())),
    };
    let compared = compared.ok();
    ArchiveCheckedShardJson {
        index,
        shard,
        result,
        seq_no: compared.map(|one| one.checkpoint.0),
        documents: compared.map(|one| one.live.documents),
        reason,
    }
}

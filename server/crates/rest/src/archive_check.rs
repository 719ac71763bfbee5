//! `POST /_plugins/_archive/_check`: restores a sample of the archive, and compares it with the live shards.

use crate::framework::routes::Route;
use crate::framework::typed::{Json, response};
use crate::{App, Call};
use http::Method;
use serde::Deserialize;
use tandem_action::security::caller::require_full_admin;
use tandem_archive::check::{self, Compared, Report};
use tandem_common::units::iso_time;
use tandem_common::{Action, Error, Result};

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    vec![Route::typed(&[Method::POST], "/_plugins/_archive/_check", Action("cluster:admin/plugins/archive/check"), &[], run)]
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct Request {
    indices: Vec<String>,
}

async fn run(app: App, call: Call) -> Result<Json<ArchiveCheckJson>> {
    // It reads every index, and tells their names and sizes.
    require_full_admin(&app.services, &call.context, "checking the archive")?;
    let request = call.json()?.map(serde_json::from_value::<Request>).transpose();
    let request = request.map_err(|error| Error::illegal_argument(format!("the body is not valid: {error}")))?.unwrap_or_default();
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
        sample: sample.into_iter().map(ArchiveCheckedShardJson::of).collect(),
    })
}

/// What a check has found. The status is 200 whether or not it has passed.
#[response]
struct ArchiveCheckJson {
    passed: bool,
    at: String,
    at_millis: i64,
    /// The mark whose definitions and objects were checked; 0 if none has passed that.
    mark: u64,
    /// How many shards were compared.
    shards: u32,
    documents: u64,
    took_millis: u64,
    /// The first reason why it has not passed.
    problem: Option<String>,
    sample: Vec<ArchiveCheckedShardJson>,
}

#[response]
struct ArchiveCheckedShardJson {
    index: String,
    shard: u32,
    /// `equal`, `different`, or `failed` if the shard was not restored.
    result: &'static str,
    /// The operation at which both were compared.
    seq_no: Option<i64>,
    /// The documents of the live shard.
    documents: Option<u64>,
    reason: Option<String>,
}

impl ArchiveCheckedShardJson {
    fn of((index, shard, compared): (String, u32, Result<Compared>)) -> Self {
        let (result, reason) = match compared.as_ref().map(Compared::difference) {
            Ok(None) => ("equal", None),
            Ok(difference) => ("different", difference),
            Err(error) => ("failed", Some(error.to_string())),
        };
        let compared = compared.ok();
        Self {
            index,
            shard,
            result,
            seq_no: compared.map(|one| one.checkpoint.0),
            documents: compared.map(|one| one.live.documents),
            reason,
        }
    }
}

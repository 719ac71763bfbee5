//! The API of lost writes: `/_plugins/_replication/_lost_writes`.

mod render;

use crate::framework::routes::Route;
use crate::framework::typed::Json;
use crate::{App, Call};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::Method;
use render::{
    lost_discard_json, lost_list_json, lost_page_json, lost_purge_json, lost_replay_json,
};
use serde::Deserialize;
use serde::de::DeserializeOwned;
use tandem_api::replication::{
    LostDiscardJson, LostListJson, LostPageJson, LostPurgeJson, LostReplayJson,
};
use tandem_common::{Action, Error, Result, json};
use tandem_failover::recovery::deleted::lost_definitions;
use tandem_failover::recovery::lost_writes::{
    self, Cursor, Mark, Overwrite, ReplayRequest, Selection,
};

/// The number of writes in a page, unless `size` says otherwise.
const SIZE: usize = 100;
/// The most ids in a request.
const IDS_MAX: usize = 10_000;

/// Returns the routes of this module. They check the permissions on the index themselves, because
/// it may be gone.
pub(crate) fn routes() -> Vec<Route> {
    const PAGE: &[&[&str]] = &[&["size", "after", "id", "include_settled"]];
    const DRY_RUN: &[&[&str]] = &[&["dry_run"]];
    const REPLAY: Action = Action("lost_writes:replay");

    vec![
        Route::typed(
            &[Method::GET],
            "/_plugins/_replication/_lost_writes",
            Action("lost_writes:list"),
            &[],
            list,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_lost_writes/_replay",
            REPLAY,
            DRY_RUN,
            replay,
        ),
        // For one index.
        Route::typed(
            &[Method::GET],
            "/_plugins/_replication/_lost_writes/{name}",
            Action("lost_writes:read"),
            PAGE,
            read,
        ),
        Route::typed(
            &[Method::DELETE],
            "/_plugins/_replication/_lost_writes/{name}",
            Action("lost_writes:purge"),
            &[&["force"]],
            purge,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_lost_writes/{name}/_replay",
            REPLAY,
            DRY_RUN,
            replay,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_lost_writes/{name}/_discard",
            Action("lost_writes:discard"),
            &[],
            discard,
        ),
    ]
}

#[derive(Clone, Copy, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Conflicts {
    #[default]
    Report,
    Overwrite,
    Discard,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct ReplayBody {
    ids: Option<Vec<String>>,
    after: Option<String>,
    conflicts: Conflicts,
    if_seq_no: Option<i64>,
    target: Option<String>,
    include_discarded: bool,
}

#[derive(Default, Deserialize)]
#[serde(default, deny_unknown_fields)]
struct DiscardBody {
    ids: Option<Vec<String>>,
    after: Option<String>,
}

async fn list(app: App, call: Call) -> Result<Json<LostListJson>> {
    let listing = lost_writes::list(&app.services, &call.context).await;
    Json::ok(&lost_list_json(
        listing,
        lost_definitions(&app.services, &call.context),
    ))
}

async fn read(app: App, call: Call) -> Result<Json<LostPageJson>> {
    let selection = selection(
        call.params.get("id").map(|id| vec![id.to_owned()]),
        call.params.text("after"),
    )?;
    let size = call
        .params
        .int("size")?
        .map_or(SIZE, |size| usize::try_from(size).unwrap_or(0));
    let highest = if call.params.bool("include_settled", false)? {
        Mark::Replayed
    } else {
        Mark::Pending
    };

    let page = lost_writes::read(
        &app.services,
        &call.context,
        call.value("name"),
        selection,
        size,
        highest,
    )
    .await?;
    Json::ok(&lost_page_json(page))
}

async fn replay(app: App, call: Call) -> Result<Json<LostReplayJson>> {
    let body: ReplayBody = body_of(&call)?;
    let index = Some(call.value("name"))
        .filter(|name| !name.is_empty())
        .map(str::to_owned);
    if index.is_none() && (body.ids.is_some() || body.target.is_some()) {
        return Err(Error::illegal_argument(
            "[ids] and [target] need an index in the path",
        ));
    }

    let overwrite = match (body.conflicts, body.if_seq_no) {
        (Conflicts::Overwrite, None) => Overwrite::Always,
        (Conflicts::Overwrite, Some(seq_no))
            if body.ids.as_ref().is_some_and(|ids| ids.len() == 1) =>
        {
            Overwrite::Seen(seq_no)
        }
        (_, Some(_)) => {
            return Err(Error::illegal_argument(
                "[if_seq_no] needs one id in [ids], and [conflicts] to be [overwrite]",
            ));
        }
        (_, None) => Overwrite::Never,
    };

    let is_dry_run = call.params.bool("dry_run", false)?;
    let request = ReplayRequest {
        index,
        selection: selection(body.ids, body.after.as_deref())?,
        includes_discarded: body.include_discarded,
        target: body.target,
        overwrite,
        discards_conflicts: body.conflicts == Conflicts::Discard,
        is_dry_run,
    };

    let report = lost_writes::replay(&app.services, &call.context, request).await?;
    Json::ok(&lost_replay_json(report, is_dry_run))
}

async fn discard(app: App, call: Call) -> Result<Json<LostDiscardJson>> {
    let body: DiscardBody = body_of(&call)?;
    let selection = selection(body.ids, body.after.as_deref())?;
    let report =
        lost_writes::discard(&app.services, &call.context, call.value("name"), selection).await?;
    Json::ok(&lost_discard_json(&report))
}

async fn purge(app: App, call: Call) -> Result<Json<LostPurgeJson>> {
    let force = call.params.bool("force", false)?;
    let failures =
        lost_writes::purge(&app.services, &call.context, call.value("name"), force).await?;
    Json::ok(&lost_purge_json(&failures))
}

fn body_of<T: DeserializeOwned + Default>(call: &Call) -> Result<T> {
    match call.json()? {
        None => Ok(T::default()),
        Some(body) if body.is_object() => {
            serde_json::from_value(body).map_err(|error| Error::illegal_argument(error.to_string()))
        }
        Some(_) => Err(Error::illegal_argument("the body must be an object")),
    }
}

fn selection(ids: Option<Vec<String>>, after: Option<&str>) -> Result<Selection> {
    // An empty list must not stand for all documents.
    if ids
        .as_ref()
        .is_some_and(|ids| ids.is_empty() || ids.len() > IDS_MAX)
    {
        return Err(Error::illegal_argument(format!(
            "[ids] must have between 1 and {IDS_MAX} ids"
        )));
    }

    let decode = |text: &str| {
        let cursor = URL_SAFE_NO_PAD
            .decode(text)
            .ok()
            .and_then(|bytes| serde_json::from_slice::<Cursor>(&bytes).ok());
        cursor.ok_or_else(|| {
            Error::illegal_argument("[after] must be the [next] of an earlier response")
        })
    };
    Ok(Selection {
        ids: ids.unwrap_or_default(),
        after: after.map(decode).transpose()?,
    })
}

fn encode(cursor: Option<&Cursor>) -> Option<String> {
    Some(URL_SAFE_NO_PAD.encode(json::to_bytes(cursor?).ok()?))
}

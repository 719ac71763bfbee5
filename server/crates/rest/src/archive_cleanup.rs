//! Deletes what has expired from an archive, or a dead timeline.

use crate::framework::routes::Route;
use crate::framework::typed::Json;
use crate::{App, Call};
use http::Method;
use tandem_api::archive::ArchiveRemovedJson;
use tandem_archive::cleanup::{self, CleanupRequest, Removed};
use tandem_common::{Action, Error, Result};

const EXPIRE: Action = Action("cluster:admin/plugins/archive/expire");
const DELETE: Action = Action("cluster:admin/plugins/archive/timeline/delete");

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::typed(
            &[Method::POST],
            "/_plugins/_archive/_repository/{repository}/_expire",
            EXPIRE,
            &[&["retention", "dry_run"]],
            expire,
        ),
        Route::typed(
            &[Method::DELETE],
            "/_plugins/_archive/_repository/{repository}/_timeline/{id}",
            DELETE,
            &[&["dry_run"]],
            remove,
        ),
    ]
}

fn read(call: &Call) -> Result<CleanupRequest> {
    // A `dry_run` in the body must not be overlooked.
    if call
        .json()?
        .is_some_and(|body| body.as_object().is_none_or(|fields| !fields.is_empty()))
    {
        return Err(Error::illegal_argument(
            "this request takes parameters, and no body",
        ));
    }
    Ok(CleanupRequest {
        repository: call.value("repository").to_owned(),
        dry_run: call.params.bool("dry_run", false)?,
    })
}

async fn expire(app: App, call: Call) -> Result<Json<ArchiveRemovedJson>> {
    let request = read(&call)?;
    let retention = call
        .params
        .time("retention")?
        .ok_or_else(|| Error::illegal_argument("the parameter [retention] is required"))?;
    render(
        &request,
        cleanup::expire(&app.services, &call.context, &request, retention).await?,
    )
}

async fn remove(app: App, call: Call) -> Result<Json<ArchiveRemovedJson>> {
    let request = read(&call)?;
    render(
        &request,
        cleanup::remove_timeline(&app.services, &call.context, &request, call.value("id")).await?,
    )
}

fn render(request: &CleanupRequest, removed: Removed) -> Result<Json<ArchiveRemovedJson>> {
    let Removed {
        objects,
        bytes,
        timelines,
        partly_kept,
        notes,
    } = removed;
    let dry_run = request.dry_run;
    Json::ok(&ArchiveRemovedJson {
        acknowledged: !dry_run,
        dry_run,
        objects,
        size_in_bytes: bytes,
        timelines,
        partly_kept,
        notes,
    })
}

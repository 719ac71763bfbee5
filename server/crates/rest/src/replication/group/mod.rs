//! The API of replication groups: `/_plugins/_replication/_group/{name}`.

pub(super) mod drills;
pub(super) mod lead;
pub(super) mod operations;
mod read;
pub(super) mod readiness;
mod render;

use crate::framework::routes::Route;
use crate::framework::typed::{AcknowledgedJson, Json, non_empty};
use crate::replication::plugin::autofollow::ACTION as DEFINE;
use crate::replication::recovery::promote::into_dry_run;
use crate::replication::recovery::promotions::two_leaders;
use crate::replication::request::{CHANGE, unread};
use crate::{App, Call};
use http::Method;
use render::{MomentsJson, group_json, group_promotion_json, group_status_json, joined_json};
use tandem_api::replication::{
    GroupJson, GroupPlanJson, GroupPromotionJson, GroupStatusJson, GroupsJson, JoinedJson,
    ResumedJson,
};
use tandem_common::{Action, Result};
use tandem_failover::observe::readiness::missing_after_promotion;
use tandem_failover::{admin, group, switchover};

const PATH: &str = "/_plugins/_replication/_group/{name}";
const STATUS: Action = Action("indices:admin/plugins/replication/index/status_check");

/// Returns the routes of this module. A group needs the permissions of an auto-follow rule, plus
/// those of the corresponding single-index actions on its pattern.
pub(super) fn routes() -> Vec<Route> {
    vec![
        // The definition.
        Route::typed(
            &[Method::GET],
            "/_plugins/_replication/_group",
            STATUS,
            &[&["include_remembered"]],
            list,
        ),
        Route::typed(&[Method::PUT], PATH, DEFINE, CHANGE, put),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_group/{name}/_plan",
            DEFINE,
            &[],
            plan,
        ),
        Route::typed(&[Method::GET], PATH, STATUS, &[], get),
        Route::typed(
            &[Method::DELETE],
            PATH,
            DEFINE,
            &[&["cluster_manager_timeout", "accept_data_loss"]],
            delete,
        ),
        Route::typed(
            &[Method::PUT],
            "/_plugins/_replication/_group/{name}/_alone_after",
            DEFINE,
            &[&["cluster_manager_timeout", "accept_data_loss"]],
            set_alone_after,
        ),
        // Control of all members at once.
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_group/{name}/_pause",
            Action("indices:admin/plugins/replication/index/pause"),
            CHANGE,
            pause,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_group/{name}/_resume",
            Action("indices:admin/plugins/replication/index/resume"),
            CHANGE,
            resume,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_group/{name}/_promote",
            Action("indices:admin/plugins/replication/index/promote"),
            &[&["cluster_manager_timeout", "drain_timeout", "dry_run"]],
            promote,
        ),
        // Progress.
        Route::typed(
            &[Method::GET],
            "/_plugins/_replication/_group/{name}/_status",
            STATUS,
            &[&["verbose"]],
            status,
        ),
        Route::typed(
            &[Method::GET],
            "/_plugins/_replication/_group/{name}/_moments",
            STATUS,
            &[&["verbose"]],
            points,
        ),
    ]
}

async fn put(app: App, call: Call) -> Result<Json<JoinedJson>> {
    let request = match read::group(&call) {
        Ok(request) => request,
        Err(error) => return unread(error),
    };
    let joined = admin::put(&app.services, &call.context, request).await?;
    Json::ok(&joined_json(joined))
}

async fn plan(app: App, call: Call) -> Result<Json<GroupPlanJson>> {
    match read::group(&call) {
        Ok(request) => Json::ok(&GroupPlanJson {
            missing: admin::missing(&app.services, &call.context, request).await?,
        }),
        Err(error) => unread(error),
    }
}

async fn get(app: App, call: Call) -> Result<Json<GroupJson>> {
    let (group, members) = group::get(&app.services, &call.context, call.value("name"))?;
    Json::ok(&group_json(&group, members))
}

async fn list(app: App, call: Call) -> Result<Json<GroupsJson>> {
    let all = group::list(&app.services, &call.context)
        .into_iter()
        .map(|(group, members)| group_json(&group, members));
    let remembered = call
        .params
        .bool("include_remembered", false)?
        .then(|| switchover::remembered_groups(&app.services, &call.context));
    Json::ok(&GroupsJson {
        groups: all.collect(),
        remembered,
    })
}

async fn delete(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    let accept_data_loss = call.params.bool("accept_data_loss", false)?;
    admin::delete(
        &app.services,
        &call.context,
        call.value("name"),
        accept_data_loss,
    )
    .await?;
    Json::acknowledged()
}

async fn set_alone_after(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    let accept_data_loss = call.params.bool("accept_data_loss", false)?;
    let limit = match read::alone_after(&call) {
        Ok(limit) => limit,
        Err(error) => return unread(error),
    };

    group::set_alone_after(
        &app.services,
        &call.context,
        call.value("name"),
        limit,
        accept_data_loss,
    )
    .await?;
    Json::acknowledged()
}

async fn pause(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    let reason = match read::reason(&call) {
        Ok(reason) => reason,
        Err(error) => return unread(error),
    };
    group::pause(&app.services, &call.context, call.value("name"), reason).await?;
    Json::acknowledged()
}

async fn resume(app: App, call: Call) -> Result<Json<ResumedJson>> {
    let force = match read::force_resume(&call) {
        Ok(force) => force,
        Err(error) => return unread(error),
    };
    let still_paused =
        group::resume(&app.services, &call.context, call.value("name"), force).await?;
    Json::ok(&ResumedJson {
        acknowledged: true,
        still_paused: non_empty(still_paused),
    })
}

async fn promote(app: App, call: Call) -> Result<Json<GroupPromotionJson>> {
    let request = match read::promotion(&call) {
        Ok(request) => request,
        Err(error) => return unread(error),
    };

    let name = call.value("name");
    let dry_run = request.dry_run;
    let body = group_promotion_json(
        name,
        &admin::promote(&app.services, &call.context, name, request).await?,
    );
    if !dry_run {
        return Json::ok(&body);
    }

    // A dry run also tells what the promoted group would lack.
    let alias = app
        .services
        .cluster
        .state()
        .group(name)?
        .rule
        .leader_alias
        .clone();
    let missing = missing_after_promotion(&app.services, &call.context, &alias, Some(name)).await;
    Json::ok(&GroupPromotionJson {
        promotion: into_dry_run(body.promotion, missing),
        ..body
    })
}

async fn status(app: App, call: Call) -> Result<Json<GroupStatusJson>> {
    let verbose = call.params.bool("verbose", false)?;
    let status = admin::status(&app.services, &call.context, call.value("name")).await?;
    Json::ok(&group_status_json(
        &status,
        two_leaders(&app, &call, Some(&status.group.name)),
        verbose,
    ))
}

async fn points(app: App, call: Call) -> Result<Json<MomentsJson>> {
    let verbose = call.params.bool("verbose", false)?;
    let (group, _) = group::get(&app.services, &call.context, call.value("name"))?;
    Json::ok(&MomentsJson::of(
        &app.services.cluster.state(),
        &group,
        verbose,
    ))
}

//! `_promotions` lists the promotions of a cluster and the splits that they have left; `_separate`
//! ends a split.

use crate::framework::routes::Route;
use crate::framework::typed::{AcknowledgedJson, Json, non_empty};
use crate::replication::group::operations::peer_json;
use crate::replication::group::readiness::problems_of;
use crate::replication::request::CHANGE;
use crate::{App, Call};
use http::Method;
use tandem_api::replication::{
    PromotionRecordJson, PromotionsJson, RecordedReadinessJson, SplitJson,
};
use tandem_common::units::iso_time;
use tandem_common::{Action, Result};
use tandem_failover::observe::promotions::{self, Separated};
use tandem_following::promote::PROMOTE;
use tandem_state::promotions::{Promotion, Split};

const STATUS: Action = Action("indices:admin/plugins/replication/index/status_check");

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    vec![
        Route::typed(
            &[Method::GET],
            "/_plugins/_replication/_promotions",
            STATUS,
            &[],
            list,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/_group/{name}/_separate",
            Action(PROMOTE),
            CHANGE,
            separate_group,
        ),
        Route::typed(
            &[Method::POST],
            "/_plugins/_replication/{index}/_separate",
            Action(PROMOTE),
            CHANGE,
            separate_indices,
        ),
    ]
}

async fn list(app: App, call: Call) -> Result<Json<PromotionsJson>> {
    Json::ok(&PromotionsJson {
        promotions: promotions::history(&app.services, &call.context)
            .into_iter()
            .map(promotion_record_json)
            .collect(),
        splits: promotions::splits(&app.services, &call.context)
            .iter()
            .map(split_json)
            .collect(),
    })
}

async fn separate_group(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    promotions::separate(
        &app.services,
        &call.context,
        Separated::Group(call.value("name")),
    )
    .await?;
    Json::acknowledged()
}

async fn separate_indices(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    promotions::separate(
        &app.services,
        &call.context,
        Separated::Indices(call.value("index")),
    )
    .await?;
    Json::acknowledged()
}

/// Returns the `two_leaders` of a status: of one group, or of all groups and indices.
pub(crate) fn two_leaders(app: &App, call: &Call, group: Option<&str>) -> Option<Vec<SplitJson>> {
    let all = promotions::with_two_leaders(&app.services, &call.context);
    non_empty(
        all.iter()
            .filter(|split| group.is_none() || split.group() == group)
            .map(split_json),
    )
}

/// Returns the `two_leaders` of the status of one index.
pub(crate) fn two_leaders_of_index(app: &App, call: &Call, name: &str) -> Option<Vec<SplitJson>> {
    let all = promotions::with_two_leaders(&app.services, &call.context);
    let state = app.services.cluster.state();
    let index = state.indices.get(name)?;
    non_empty(
        all.iter()
            .filter(|split| split.has(&state, index))
            .map(split_json),
    )
}

fn promotion_record_json(promotion: Promotion) -> PromotionRecordJson {
    let readiness = promotion.readiness.map(|kept| RecordedReadinessJson {
        at: iso_time(kept.at_millis),
        problems: problems_of(&kept),
    });

    PromotionRecordJson {
        number: promotion.number,
        at: iso_time(promotion.at_millis),
        cause: promotion.occasion.cause.as_str().to_owned(),
        group: promotion.group,
        leader_alias: promotion.leader_alias,
        leader_cluster_uuid: promotion.leader_cluster,
        promoted: promotion.count,
        indices: promotion.indices,
        missing: non_empty(promotion.missing),
        last_readiness: readiness,
    }
}

fn split_json(split: &Split) -> SplitJson {
    let (index, peer_index) = split
        .indices()
        .map(|(here, there)| (here.name.clone(), there.name.clone()))
        .unzip();

    SplitJson {
        group: split.group().map(str::to_owned),
        index,
        peer_index,
        peer: peer_json(&split.peer),
        promoted_here: split.is_promoted_here,
        two_leaders: split.two_leaders_since().is_some(),
        since: split.two_leaders_since().map(iso_time),
    }
}

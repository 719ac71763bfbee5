//! `_promotions` lists the promotions of a cluster and the splits that they have left; `_separate` ends a split.

use super::operations::PeerJson;
use super::readiness::{ProblemJson, problems_of};
use super::request::CHANGE;
use crate::framework::routes::Route;
use crate::framework::typed::{AcknowledgedJson, Json, Named, non_empty, response};
use crate::{App, Call};
use http::Method;
use tandem_common::units::iso_time;
use tandem_common::{Action, Result};
use tandem_failover::promotions::{self, Separated};
use tandem_following::promote::PROMOTE;
use tandem_state::promotions::{Promotion, Split};

const STATUS: Action = Action("indices:admin/plugins/replication/index/status_check");

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    vec![
        Route::typed(&[Method::GET], "/_plugins/_replication/_promotions", STATUS, &[], list),
        Route::typed(&[Method::POST], "/_plugins/_replication/_group/{name}/_separate", Action(PROMOTE), CHANGE, separate_group),
        Route::typed(&[Method::POST], "/_plugins/_replication/{index}/_separate", Action(PROMOTE), CHANGE, separate_indices),
    ]
}

async fn list(app: App, call: Call) -> Result<Json<PromotionsJson>> {
    Json::ok(&PromotionsJson {
        promotions: promotions::history(&app.services, &call.context).into_iter().map(PromotionRecordJson::of).collect(),
        splits: promotions::splits(&app.services, &call.context).iter().map(SplitJson::of).collect(),
    })
}

async fn separate_group(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    promotions::separate(&app.services, &call.context, Separated::Group(call.value("name"))).await?;
    Json::acknowledged()
}

async fn separate_indices(app: App, call: Call) -> Result<Json<AcknowledgedJson>> {
    promotions::separate(&app.services, &call.context, Separated::Indices(call.value("index"))).await?;
    Json::acknowledged()
}

/// Returns the `two_leaders` of a status: of one group, or of all groups and indices.
pub(super) fn two_leaders(app: &App, call: &Call, group: Option<&str>) -> Option<Vec<SplitJson>> {
    let all = promotions::with_two_leaders(&app.services, &call.context);
    non_empty(all.iter().filter(|split| group.is_none() || split.group() == group).map(SplitJson::of))
}

/// Returns the `two_leaders` of the status of one index.
pub(super) fn two_leaders_of_index(app: &App, call: &Call, name: &str) -> Option<Vec<SplitJson>> {
    let (all, state) = (promotions::with_two_leaders(&app.services, &call.context), app.services.cluster.state());
    let index = state.indices.get(name)?;
    non_empty(all.iter().filter(|split| split.has(&state, index)).map(SplitJson::of))
}

/// The promotions of this cluster, newest first, and what it has in common with another cluster without following.
#[response]
struct PromotionsJson {
    promotions: Vec<PromotionRecordJson>,
    splits: Vec<SplitJson>,
}

#[response]
struct PromotionRecordJson {
    number: u64,
    at: String,
    /// `promote`, `takeover`, `switchover`, `stop` or `cutover`.
    cause: &'static str,
    group: Option<String>,
    leader_alias: String,
    leader_cluster_uuid: String,
    /// How many indices were promoted. `indices` names the first hundred.
    promoted: usize,
    indices: Vec<String>,
    missing: Option<Named<String>>,
    last_readiness: Option<RecordedReadinessJson>,
}

#[response]
struct RecordedReadinessJson {
    at: String,
    problems: Vec<ProblemJson>,
}

impl PromotionRecordJson {
    fn of(promotion: Promotion) -> Self {
        let readiness =
            promotion.readiness.map(|kept| RecordedReadinessJson { at: iso_time(kept.at_millis), problems: problems_of(&kept) });
        Self {
            number: promotion.number,
            at: iso_time(promotion.at_millis),
            cause: promotion.occasion.cause.as_str(),
            group: promotion.group,
            leader_alias: promotion.leader_alias,
            leader_cluster_uuid: promotion.leader_cluster,
            promoted: promotion.count,
            indices: promotion.indices,
            missing: non_empty(promotion.missing),
            last_readiness: readiness,
        }
    }
}

/// A group or an index that a promotion has left both in this cluster and in `peer`.
#[response]
pub(super) struct SplitJson {
    group: Option<String>,
    index: Option<String>,
    peer_index: Option<String>,
    peer: PeerJson,
    promoted_here: bool,
    /// Whether both take writes.
    two_leaders: bool,
    since: Option<String>,
}

impl SplitJson {
    fn of(split: &Split) -> Self {
        let (index, peer_index) = split.indices().map(|(here, there)| (here.name.clone(), there.name.clone())).unzip();
        Self {
            group: split.group().map(str::to_owned),
            index,
            peer_index,
            peer: PeerJson::of(&split.peer),
            promoted_here: split.is_promoted_here,
            two_leaders: split.two_leaders_since().is_some(),
            since: split.two_leaders_since().map(iso_time),
        }
    }
}

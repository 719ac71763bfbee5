//! `_status` of follower indices.

use super::promotions::{SplitJson, two_leaders, two_leaders_of_index};
use super::sections::{ConfirmedJson, DelayJson, RestLeaderJson};
use crate::framework::routes::Route;
use crate::framework::typed::{FailureJson, Json, Named, Nullable, non_empty, response};
use crate::{App, Call};
use http::Method;
use std::collections::BTreeMap;
use tandem_common::{Action, Error, Result};
use tandem_following::api::{self, BootstrapDetails, Lag, LeaderContact, ReplicationStatus, ShardStatus, StatusDetails, SyncingDetails};
use tandem_following::status::{FollowerState, of_all_followers};
use tandem_following::streams;
use tandem_indices::recovery::progress::{rate, time_left};
use tandem_state::allocation::unplaced::Unplaced;
use tandem_state::{DeltaOutcome, ShardDelta};

/// Returns the routes of this module.
pub(super) fn routes() -> Vec<Route> {
    let action = Action("indices:admin/plugins/replication/index/status_check");
    vec![
        Route::typed(&[Method::GET], "/_plugins/_replication/_status", action, &[&["verbose"]], status_of_all),
        Route::typed(&[Method::GET], "/_plugins/_replication/{index}/_status", action, &[&["verbose"]], status),
    ]
}

async fn status(app: App, call: Call) -> Result<Json<StatusJson>> {
    let index = call.value("index");
    if index.is_empty() {
        return Err(Error::invalid_request("Index name must be specified to obtain replication status"));
    }
    let verbose = call.params.bool("verbose", false)?;
    let index = streams::shown(&app.services.cluster.state(), index);
    let status = api::status(&app.services, &call.context, &index).await?;
    let mut body = StatusJson::of(&status, verbose);
    if let Some(splits) = two_leaders_of_index(&app, &call, &index) {
        body.tandem.get_or_insert_default().two_leaders = Some(splits);
    }
    Json::ok(&body)
}

async fn status_of_all(app: App, call: Call) -> Result<Json<StatusesJson>> {
    let verbose = call.params.bool("verbose", false)?;
    let statuses = StatusesJson::of(&of_all_followers(&app.services, &call.context).await?, verbose);
    let tandem = two_leaders(&app, &call, None).map(|two_leaders| OwnStatusesJson { two_leaders });
    Json::ok(&StatusesJson { tandem, ..statuses })
}

/// The status of several indices.
#[response]
pub(super) struct StatusesJson {
    indices: Named<StatusJson>,
    tandem: Option<OwnStatusesJson>,
}

#[response]
struct OwnStatusesJson {
    two_leaders: Vec<SplitJson>,
}

impl StatusesJson {
    pub(super) fn of(found: &[(String, ReplicationStatus)], verbose: bool) -> Self {
        Self { indices: found.iter().map(|(name, status)| (name.clone(), StatusJson::of(status, verbose))).collect(), tandem: None }
    }
}

/// The replication status of an index. One that is no follower has only `status`, unless it has two leaders.
#[response]
pub(super) struct StatusJson {
    status: &'static str,
    #[serde(flatten)]
    details: Option<DetailsJson>,
    tandem: Option<OwnStatusJson>,
}

#[response]
struct DetailsJson {
    reason: String,
    leader_alias: String,
    leader_index: String,
    follower_index: String,
    syncing_details: Option<SyncingJson>,
    bootstrap_details: Option<BootstrapJson>,
    shard_replication_details: Option<Vec<ShardStatusJson>>,
}

impl StatusJson {
    pub(super) fn bare(status: &'static str) -> Self {
        Self { status, details: None, tandem: None }
    }

    pub(super) fn of(status: &ReplicationStatus, verbose: bool) -> Self {
        let details = status.details.as_ref().map(|details| {
            let has_shards = verbose && (!details.shards.is_empty() || status.status == FollowerState::Running);
            DetailsJson {
                reason: details.reason.clone(),
                leader_alias: details.leader_alias.clone(),
                leader_index: details.leader_index.clone(),
                follower_index: details.follower_index.clone(),
                syncing_details: details.syncing.map(SyncingJson::of),
                bootstrap_details: details.bootstrap.map(BootstrapJson::of),
                shard_replication_details: has_shards.then(|| details.shards.iter().map(ShardStatusJson::of).collect()),
            }
        });
        let tandem = status.details.as_ref().map(|details| OwnStatusJson::of(status.status, details)).filter(|own| !own.is_empty());
        Self { status: status.status.as_str(), details, tandem }
    }
}

/// The fields that OpenSearch lacks. They have a key of their own, so that strict clients find the format that they know.
#[response]
#[derive(Default)]
struct OwnStatusJson {
    #[serde(flatten)]
    contact: Option<ContactJson>,
    bootstrap: Option<RateJson>,
    delta: Option<DeltaJson>,
    last_failure: Option<FailureJson>,
    unplaced: Option<Vec<UnplacedJson>>,
    group: Option<MembershipJson>,
    synchronous: Option<ConfirmedJson>,
    delay: Option<DelayJson>,
    rest_leader: Option<RestLeaderJson>,
    two_leaders: Option<Vec<SplitJson>>,
}

#[response]
struct UnplacedJson {
    shard: u32,
    primary: bool,
    reason: String,
}

#[response]
struct MembershipJson {
    name: String,
}

impl OwnStatusJson {
    fn of(state: FollowerState, details: &StatusDetails) -> Self {
        let mut contact = details.lag.map(|lag| ContactJson::of(lag, &leaders_of(details)));
        let mut last_failure = failure_of(details).filter(|_| !details.deltas.is_empty());
        // The failure of a delta resync takes the place of that of a syncing shard, which has the same key.
        if let Some(of_syncing) = contact.as_mut().and_then(|contact| contact.last_failure.as_mut())
            && let Some(of_resync) = last_failure.take()
        {
            *of_syncing = of_resync;
        }
        let unplaced = |copy: &Unplaced| UnplacedJson { shard: copy.shard, primary: copy.primary, reason: copy.reason.clone() };
        Self {
            contact,
            bootstrap: details.bootstrap.filter(|_| state == FollowerState::Bootstrapping).map(RateJson::of),
            delta: DeltaJson::of(&details.deltas),
            last_failure,
            unplaced: non_empty(details.unplaced.iter().map(unplaced)),
            group: details.group.clone().map(|name| MembershipJson { name }),
            synchronous: details.synchronous.as_ref().map(|status| ConfirmedJson::of(&status.noted, &status.confirmed)),
            delay: details.delay.as_ref().map(DelayJson::of),
            rest_leader: details.rest_leader.as_ref().map(RestLeaderJson::of),
            two_leaders: None,
        }
    }

    fn is_empty(&self) -> bool {
        matches!(
            self,
            Self {
                contact: None,
                bootstrap: None,
                delta: None,
                last_failure: None,
                unplaced: None,
                group: None,
                synchronous: None,
                delay: None,
                rest_leader: None,
                two_leaders: None
            }
        )
    }
}

/// Returns the leader contact state of each syncing shard.
fn leaders_of(details: &StatusDetails) -> Vec<&LeaderContact> {
    let syncing = details.shards.iter().filter_map(|shard| match shard {
        ShardStatus::Syncing { leader, .. } => Some(leader),
        ShardStatus::Bootstrapping { .. } => None,
    });
    syncing.collect()
}

/// Returns the most recent failure of a bootstrapping shard.
fn failure_of(details: &StatusDetails) -> Option<FailureJson> {
    most_recent(details.shards.iter().filter_map(|shard| match shard {
        ShardStatus::Bootstrapping { failure, failed_millis, .. } => Some((failure.as_ref()?, *failed_millis)),
        ShardStatus::Syncing { .. } => None,
    }))
}

fn most_recent<'a>(failures: impl Iterator<Item = (&'a Error, Option<i64>)>) -> Option<FailureJson> {
    failures.max_by_key(|(_, at_millis)| *at_millis).map(|(error, at_millis)| FailureJson::of(error, at_millis))
}

#[response]
struct SyncingJson {
    leader_checkpoint: i64,
    follower_checkpoint: i64,
    seq_no: i64,
}

impl SyncingJson {
    fn of(SyncingDetails { leader_checkpoint, follower_checkpoint, seq_no }: SyncingDetails) -> Self {
        Self { leader_checkpoint, follower_checkpoint, seq_no }
    }
}

#[response]
struct BootstrapJson {
    bytes_total: u64,
    bytes_recovered: u64,
    bytes_percent: f64,
    files_total: u64,
    files_recovered: u64,
    files_percent: f64,
    start_time: i64,
    running_time: i64,
}

impl BootstrapJson {
    fn of(bootstrap: BootstrapDetails) -> Self {
        let BootstrapDetails { bytes_total, bytes_recovered, bytes_percent, files_total, files_recovered, files_percent, .. } = bootstrap;
        let BootstrapDetails { start_time, running_time, .. } = bootstrap;
        Self { bytes_total, bytes_recovered, bytes_percent, files_total, files_recovered, files_percent, start_time, running_time }
    }
}

/// The transfer rate of a bootstrap, and the estimated time left.
#[response]
struct RateJson {
    bytes_per_second: u64,
    seconds_left: Nullable<f64>,
}

impl RateJson {
    fn of(bootstrap: BootstrapDetails) -> Self {
        let bytes_per_second = rate(bootstrap.bytes_recovered, bootstrap.running_time);
        let left = time_left(bootstrap.bytes_total.saturating_sub(bootstrap.bytes_recovered), bytes_per_second);
        Self { bytes_per_second, seconds_left: left.map(|left| left.as_secs_f64()) }
    }
}

/// The lag of syncing shards, and their contact with the leader.
#[response]
struct ContactJson {
    lag: LagJson,
    leader: &'static str,
    last_answer_millis: Option<i64>,
    last_failure: Option<FailureJson>,
}

#[response]
struct LagJson {
    operations: i64,
    bytes: u64,
    seconds: f64,
}

impl ContactJson {
    fn of(Lag { operations, bytes, seconds }: Lag, leaders: &[&LeaderContact]) -> Self {
        Self {
            lag: LagJson { operations, bytes, seconds },
            leader: if leaders.iter().all(|leader| leader.is_reachable) { "reachable" } else { "unreachable" },
            last_answer_millis: leaders.iter().filter_map(|leader| leader.answered_millis).min(),
            last_failure: most_recent(leaders.iter().filter_map(|leader| Some((leader.failure.as_ref()?, leader.failed_millis)))),
        }
    }
}

/// The running and completed delta resyncs of an index.
#[response]
struct DeltaJson {
    state: &'static str,
    shards: Vec<ShardDeltaJson>,
}

impl DeltaJson {
    fn of(deltas: &BTreeMap<u32, ShardDelta>) -> Option<Self> {
        let shard = |(number, delta): (&u32, &ShardDelta)| match delta {
            ShardDelta::Wanted { .. } => ShardDeltaJson { shard: *number, state: "running", outcome: None },
            ShardDelta::Done(outcome) => ShardDeltaJson::done(*number, outcome),
        };
        let is_done = deltas.values().all(|delta| delta.wanted().is_none());
        Some(Self { state: if is_done { "done" } else { "running" }, shards: non_empty(deltas.iter().map(shard))? })
    }
}

/// The delta resync of a shard. One that is running has only `shard` and `state`.
#[response]
pub(super) struct ShardDeltaJson {
    shard: u32,
    state: &'static str,
    #[serde(flatten)]
    outcome: Option<DeltaOutcomeJson>,
}

#[response]
struct DeltaOutcomeJson {
    node: String,
    shared: i64,
    checkpoint: i64,
    documents: DeltaDocumentsJson,
    bytes_moved: u64,
    bytes_total: u64,
    saved: Nullable<String>,
}

#[response]
struct DeltaDocumentsJson {
    dropped: u64,
    brought_back: u64,
    removed: u64,
    fetched: u64,
    added: u64,
}

impl ShardDeltaJson {
    pub(super) fn done(shard: u32, outcome: &DeltaOutcome) -> Self {
        let DeltaOutcome { shared, checkpoint, dropped, brought_back, removed, fetched, added, bytes_moved, bytes_total, .. } = *outcome;
        let documents = DeltaDocumentsJson { dropped, brought_back, removed, fetched, added };
        let (node, saved) = (outcome.node.clone(), outcome.saved.clone());
        Self {
            shard,
            state: "done",
            outcome: Some(DeltaOutcomeJson { node, shared, checkpoint, documents, bytes_moved, bytes_total, saved }),
        }
    }
}

/// A shard, which is either syncing or bootstrapping.
#[response]
#[derive(Default)]
struct ShardStatusJson {
    shard_id: String,
    syncing_task_details: Option<SyncingJson>,
    bootstrap_task_details: Option<BootstrapJson>,
    tandem: Option<ContactJson>,
}

impl ShardStatusJson {
    fn of(shard: &ShardStatus) -> Self {
        match shard {
            ShardStatus::Syncing { shard_id, details, lag, leader } => Self {
                shard_id: shard_id.clone(),
                syncing_task_details: Some(SyncingJson::of(*details)),
                tandem: Some(ContactJson::of(*lag, &[leader])),
                ..Self::default()
            },
            ShardStatus::Bootstrapping { shard_id, details, .. } => {
                Self { shard_id: shard_id.clone(), bootstrap_task_details: Some(BootstrapJson::of(*details)), ..Self::default() }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn shown(status: &ReplicationStatus, verbose: bool) -> Value {
        json!(StatusJson::of(status, verbose))
    }

    #[test]
    fn a_status_reports_a_delta_resync_and_where_dropped_data_is_saved() {
        let outcome = DeltaOutcome { node: "n".into(), dropped: 2, saved: Some("/d/x.ndjson".into()), ..DeltaOutcome::default() };
        let shard = ShardStatus::Bootstrapping {
            shard_id: "[f][1]".into(),
            details: BootstrapDetails::default(),
            failure: Some(Error::illegal_argument("no")),
            failed_millis: Some(7),
        };
        let mut details = StatusDetails { shards: vec![shard], ..StatusDetails::default() };
        details.deltas = [(0, ShardDelta::Done(Box::new(outcome))), (1, ShardDelta::Wanted { id: 7 })].into();
        let own =
            shown(&ReplicationStatus { status: FollowerState::Bootstrapping, details: Some(details.clone()) }, false)["tandem"].clone();
        assert_eq!(own["delta"]["state"], "running");
        assert_eq!(own["delta"]["shards"][0]["documents"]["dropped"], 2);
        assert_eq!(own["delta"]["shards"][0]["saved"], "/d/x.ndjson");
        assert_eq!(own["delta"]["shards"][1], json!({"shard": 1, "state": "running"}));
        assert_eq!(own["last_failure"], json!({"type": "illegal_argument_exception", "reason": "no", "at_millis": 7}));
        details.deltas.remove(&1);
        let own = shown(&ReplicationStatus { status: FollowerState::Paused, details: Some(details) }, false)["tandem"].clone();
        assert_eq!(own["delta"]["state"], "done");
    }

    #[test]
    fn the_remaining_bootstrap_time_follows_from_the_rate_so_far() {
        let copied = BootstrapDetails { bytes_total: 300, bytes_recovered: 100, running_time: 2_000, ..BootstrapDetails::default() };
        assert_eq!(json!(RateJson::of(copied)), json!({"bytes_per_second": 50, "seconds_left": 4.0}));
        let nothing_yet = BootstrapDetails { bytes_recovered: 0, ..copied };
        assert_eq!(json!(RateJson::of(nothing_yet)), json!({"bytes_per_second": 0, "seconds_left": null}));
    }

    #[test]
    fn a_status_keeps_opensearchs_shape_and_adds_only_its_own_object() {
        let nothing = ReplicationStatus { status: FollowerState::NotInProgress, details: None };
        assert_eq!(shown(&nothing, true), json!({"status": "REPLICATION NOT IN PROGRESS"}));
        let syncing = SyncingDetails { leader_checkpoint: 19, follower_checkpoint: 19, seq_no: 20 };
        let leader = LeaderContact { is_reachable: true, ..LeaderContact::default() };
        let details = StatusDetails {
            reason: "User initiated".into(),
            leader_alias: "a".into(),
            leader_index: "l".into(),
            follower_index: "f".into(),
            syncing: Some(syncing),
            bootstrap: None,
            shards: vec![ShardStatus::Syncing { shard_id: "[f][0]".into(), details: syncing, lag: Lag::default(), leader }],
            lag: Some(Lag::default()),
            ..StatusDetails::default()
        };
        let status = ReplicationStatus { status: FollowerState::Syncing, details: Some(details) };
        assert_eq!(
            shown(&status, false).to_string(),
            r#"{"status":"SYNCING","reason":"User initiated","leader_alias":"a","leader_index":"l","follower_index":"f","syncing_details":{"leader_checkpoint":19,"follower_checkpoint":19,"seq_no":20},"tandem":{"lag":{"operations":0,"bytes":0,"seconds":0.0},"leader":"reachable"}}"#
        );
        assert_eq!(shown(&status, true)["shard_replication_details"][0]["shard_id"], "[f][0]");
    }
}

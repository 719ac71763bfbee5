//! `_status` of follower indices.

use super::sections::{confirmed_json, delay_json, rest_leader_json};
use crate::framework::routes::Route;
use crate::framework::typed::{FailureJson, Json, failure_json, non_empty};
use crate::replication::recovery::promotions::{two_leaders, two_leaders_of_index};
use crate::{App, Call};
use http::Method;
use std::collections::BTreeMap;
use tandem_api::replication::{
    BootstrapJson, ContactJson, DeltaDocumentsJson, DeltaJson, DeltaOutcomeJson, DetailsJson,
    LagJson, MembershipJson, OwnStatusJson, OwnStatusesJson, RateJson, Reachability,
    ReplicationState, ResyncState, ShardDeltaJson, ShardStatusJson, StatusJson, StatusesJson,
    SyncingJson, UnplacedJson,
};
use tandem_common::{Action, Error, Result};
use tandem_following::api::{
    self, BootstrapDetails, Lag, LeaderContact, ReplicationStatus, ShardStatus, StatusDetails,
    SyncingDetails,
};
use tandem_following::status::{FollowerState, of_all_followers};
use tandem_following::streams;
use tandem_indices::recovery::progress::{rate, time_left};
use tandem_state::allocation::unplaced::Unplaced;
use tandem_state::{DeltaOutcome, ShardDelta};

/// Returns the routes of this module.
pub(crate) fn routes() -> Vec<Route> {
    let action = Action("indices:admin/plugins/replication/index/status_check");
    vec![
        Route::typed(
            &[Method::GET],
            "/_plugins/_replication/_status",
            action,
            &[&["verbose"]],
            status_of_all,
        ),
        Route::typed(
            &[Method::GET],
            "/_plugins/_replication/{index}/_status",
            action,
            &[&["verbose"]],
            status,
        ),
    ]
}

async fn status(app: App, call: Call) -> Result<Json<StatusJson>> {
    let index = call.value("index");
    if index.is_empty() {
        return Err(Error::invalid_request(
            "Index name must be specified to obtain replication status",
        ));
    }

    let verbose = call.params.bool("verbose", false)?;
    let index = streams::shown(&app.services.cluster.state(), index);
    let status = api::status(&app.services, &call.context, &index).await?;
    let mut body = status_json(&status, verbose);

    // The plain answer for a halted follower has exactly the keys of the plugin.
    body.tandem
        .take_if(|own| !verbose && has_only_protection(own));
    if let Some(splits) = two_leaders_of_index(&app, &call, &index) {
        body.tandem.get_or_insert_default().two_leaders = Some(splits);
    }
    Json::ok(&body)
}

async fn status_of_all(app: App, call: Call) -> Result<Json<StatusesJson>> {
    let verbose = call.params.bool("verbose", false)?;
    let statuses = statuses_json(
        &of_all_followers(&app.services, &call.context).await?,
        verbose,
    );
    let tandem = two_leaders(&app, &call, None).map(|two_leaders| OwnStatusesJson { two_leaders });
    Json::ok(&StatusesJson { tandem, ..statuses })
}

pub(super) fn statuses_json(found: &[(String, ReplicationStatus)], verbose: bool) -> StatusesJson {
    StatusesJson {
        indices: found
            .iter()
            .map(|(name, status)| (name.clone(), status_json(status, verbose)))
            .collect(),
        tandem: None,
    }
}

pub(crate) fn bare_status_json(status: ReplicationState) -> StatusJson {
    StatusJson {
        status,
        details: None,
        tandem: None,
    }
}

pub(crate) fn status_json(status: &ReplicationStatus, verbose: bool) -> StatusJson {
    let details = status.details.as_ref().map(|details| {
        let has_shards =
            verbose && (!details.shards.is_empty() || status.status == FollowerState::Running);
        DetailsJson {
            reason: details.reason.clone(),
            leader_alias: details.leader_alias.clone(),
            leader_index: details.leader_index.clone(),
            follower_index: details.follower_index.clone(),
            syncing_details: details.syncing.map(syncing_json),
            bootstrap_details: details.bootstrap.map(bootstrap_json),
            shard_replication_details: has_shards
                .then(|| details.shards.iter().map(shard_status_json).collect()),
        }
    });

    let tandem = status
        .details
        .as_ref()
        .map(|details| own_status_json(status.status, details));
    let tandem = tandem.filter(|own| own.protection.is_some() || !has_only_protection(own));
    StatusJson {
        status: follower_state(status.status),
        details,
        tandem,
    }
}

fn follower_state(state: FollowerState) -> ReplicationState {
    match state {
        FollowerState::NotInProgress => ReplicationState::NotInProgress,
        FollowerState::Running => ReplicationState::Running,
        FollowerState::Bootstrapping => ReplicationState::Bootstrapping,
        FollowerState::Syncing => ReplicationState::Syncing,
        FollowerState::Paused => ReplicationState::Paused,
        FollowerState::Failed => ReplicationState::Failed,
    }
}

fn own_status_json(state: FollowerState, details: &StatusDetails) -> OwnStatusJson {
    let mut contact = details
        .lag
        .map(|lag| contact_json(lag, &leaders_of(details)));
    let mut last_failure = if details.deltas.is_empty() {
        None
    } else {
        failure_of(details)
    };

    // The failure of a delta resync takes the place of that of a syncing shard, which has the same
    // key.
    if let Some(syncing_failure) = contact
        .as_mut()
        .and_then(|contact| contact.last_failure.as_mut())
        && let Some(resync_failure) = last_failure.take()
    {
        *syncing_failure = resync_failure;
    }

    let unplaced = |copy: &Unplaced| UnplacedJson {
        shard: copy.shard,
        primary: copy.primary,
        reason: copy.reason.clone(),
    };
    OwnStatusJson {
        contact,
        bootstrap: if state == FollowerState::Bootstrapping {
            details.bootstrap.map(rate_json)
        } else {
            None
        },
        delta: delta_json(&details.deltas),
        last_failure,
        unplaced: non_empty(details.unplaced.iter().map(unplaced)),
        group: details.group.clone().map(|name| MembershipJson { name }),
        synchronous: details
            .synchronous
            .as_ref()
            .map(|status| confirmed_json(&status.noted, &status.confirmed)),
        delay: details.delay.as_ref().map(delay_json),
        rest_leader: details.rest_leader.as_ref().map(rest_leader_json),
        two_leaders: None,
        protection: details.protection.clone(),
    }
}

fn has_only_protection(own: &OwnStatusJson) -> bool {
    matches!(
        own,
        OwnStatusJson {
            contact: None,
            bootstrap: None,
            delta: None,
            last_failure: None,
            unplaced: None,
            group: None,
            synchronous: None,
            delay: None,
            rest_leader: None,
            two_leaders: None,
            protection: _
        }
    )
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
        ShardStatus::Bootstrapping {
            failure,
            failed_millis,
            ..
        } => Some((failure.as_ref()?, *failed_millis)),
        ShardStatus::Syncing { .. } => None,
    }))
}

fn most_recent<'a>(
    failures: impl Iterator<Item = (&'a Error, Option<i64>)>,
) -> Option<FailureJson> {
    failures
        .max_by_key(|(_, at_millis)| *at_millis)
        .map(|(error, at_millis)| failure_json(error, at_millis))
}

fn syncing_json(
    SyncingDetails {
        leader_checkpoint,
        follower_checkpoint,
        seq_no,
    }: SyncingDetails,
) -> SyncingJson {
    SyncingJson {
        leader_checkpoint,
        follower_checkpoint,
        seq_no,
    }
}

fn bootstrap_json(bootstrap: BootstrapDetails) -> BootstrapJson {
    let BootstrapDetails {
        bytes_total,
        bytes_recovered,
        bytes_percent,
        files_total,
        files_recovered,
        files_percent,
        start_time,
        running_time,
        ..
    } = bootstrap;

    BootstrapJson {
        bytes_total,
        bytes_recovered,
        bytes_percent,
        files_total,
        files_recovered,
        files_percent,
        start_time,
        running_time,
    }
}

fn rate_json(bootstrap: BootstrapDetails) -> RateJson {
    let bytes_per_second = rate(bootstrap.bytes_recovered, bootstrap.running_time);
    let left = time_left(
        bootstrap
            .bytes_total
            .saturating_sub(bootstrap.bytes_recovered),
        bytes_per_second,
    );
    RateJson {
        bytes_per_second,
        seconds_left: left.map(|left| left.as_secs_f64()),
    }
}

fn contact_json(
    Lag {
        operations,
        bytes,
        seconds,
    }: Lag,
    leaders: &[&LeaderContact],
) -> ContactJson {
    let is_reachable = leaders.iter().all(|leader| leader.is_reachable);
    let failures = leaders
        .iter()
        .filter_map(|leader| Some((leader.failure.as_ref()?, leader.failed_millis)));

    ContactJson {
        lag: LagJson {
            operations,
            bytes,
            seconds,
        },
        leader: if is_reachable {
            Reachability::Reachable
        } else {
            Reachability::Unreachable
        },
        last_answer_millis: leaders
            .iter()
            .filter_map(|leader| leader.answered_millis)
            .min(),
        last_failure: most_recent(failures),
    }
}

fn delta_json(deltas: &BTreeMap<u32, ShardDelta>) -> Option<DeltaJson> {
    let shard = |(number, delta): (&u32, &ShardDelta)| match delta {
        ShardDelta::Wanted { .. } => ShardDeltaJson {
            shard: *number,
            state: ResyncState::Running,
            outcome: None,
        },
        ShardDelta::Done(outcome) => finished_delta_json(*number, outcome),
    };

    let is_done = deltas.values().all(|delta| delta.wanted().is_none());
    Some(DeltaJson {
        state: if is_done {
            ResyncState::Done
        } else {
            ResyncState::Running
        },
        shards: non_empty(deltas.iter().map(shard))?,
    })
}

pub(crate) fn finished_delta_json(shard: u32, outcome: &DeltaOutcome) -> ShardDeltaJson {
    let DeltaOutcome {
        shared,
        checkpoint,
        dropped,
        brought_back,
        removed,
        fetched,
        added,
        bytes_moved,
        bytes_total,
        ..
    } = *outcome;
    let documents = DeltaDocumentsJson {
        dropped,
        brought_back,
        removed,
        fetched,
        added,
    };
    let node = outcome.node.clone();
    let saved = outcome.saved.clone();

    ShardDeltaJson {
        shard,
        state: ResyncState::Done,
        outcome: Some(DeltaOutcomeJson {
            node,
            shared,
            checkpoint,
            documents,
            bytes_moved,
            bytes_total,
            saved,
        }),
    }
}

fn shard_status_json(shard: &ShardStatus) -> ShardStatusJson {
    match shard {
        ShardStatus::Syncing {
            shard_id,
            details,
            lag,
            leader,
        } => ShardStatusJson {
            shard_id: shard_id.clone(),
            syncing_task_details: Some(syncing_json(*details)),
            tandem: Some(contact_json(*lag, &[leader])),
            ..ShardStatusJson::default()
        },
        ShardStatus::Bootstrapping {
            shard_id, details, ..
        } => ShardStatusJson {
            shard_id: shard_id.clone(),
            bootstrap_task_details: Some(bootstrap_json(*details)),
            ..ShardStatusJson::default()
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn shown(status: &ReplicationStatus, verbose: bool) -> Value {
        json!(status_json(status, verbose))
    }

    #[test]
    fn a_status_reports_a_delta_resync_and_where_dropped_data_is_saved() {
        let outcome = DeltaOutcome {
            node: "n".into(),
            dropped: 2,
            saved: Some("/d/x.ndjson".into()),
            ..DeltaOutcome::default()
        };
        let shard = ShardStatus::Bootstrapping {
            shard_id: "[f][1]".into(),
            details: BootstrapDetails::default(),
            failure: Some(Error::illegal_argument("no")),
            failed_millis: Some(7),
        };
        let mut details = StatusDetails {
            shards: vec![shard],
            ..StatusDetails::default()
        };
        details.deltas = [
            (0, ShardDelta::Done(Box::new(outcome))),
            (
                1,
                ShardDelta::Wanted {
                    id: 7,
                    is_lossless: false,
                    keeps_mapping: false,
                },
            ),
        ]
        .into();
        let own = shown(
            &ReplicationStatus {
                status: FollowerState::Bootstrapping,
                details: Some(details.clone()),
            },
            false,
        )["tandem"]
            .clone();
        assert_eq!(own["delta"]["state"], "running");
        assert_eq!(own["delta"]["shards"][0]["documents"]["dropped"], 2);
        assert_eq!(own["delta"]["shards"][0]["saved"], "/d/x.ndjson");
        assert_eq!(
            own["delta"]["shards"][1],
            json!({"shard": 1, "state": "running"})
        );
        assert_eq!(
            own["last_failure"],
            json!({"type": "illegal_argument_exception", "reason": "no", "at_millis": 7})
        );
        details.deltas.remove(&1);
        let own = shown(
            &ReplicationStatus {
                status: FollowerState::Paused,
                details: Some(details),
            },
            false,
        )["tandem"]
            .clone();
        assert_eq!(own["delta"]["state"], "done");
    }

    #[test]
    fn the_remaining_bootstrap_time_follows_from_the_rate_so_far() {
        let copied = BootstrapDetails {
            bytes_total: 300,
            bytes_recovered: 100,
            running_time: 2_000,
            ..BootstrapDetails::default()
        };
        assert_eq!(
            json!(rate_json(copied)),
            json!({"bytes_per_second": 50, "seconds_left": 4.0})
        );
        let nothing_yet = BootstrapDetails {
            bytes_recovered: 0,
            ..copied
        };
        assert_eq!(
            json!(rate_json(nothing_yet)),
            json!({"bytes_per_second": 0, "seconds_left": null})
        );
    }

    #[test]
    fn a_status_keeps_opensearchs_shape_and_adds_only_its_own_object() {
        let nothing = ReplicationStatus {
            status: FollowerState::NotInProgress,
            details: None,
        };
        assert_eq!(
            shown(&nothing, true),
            json!({"status": "REPLICATION NOT IN PROGRESS"})
        );
        let syncing = SyncingDetails {
            leader_checkpoint: 19,
            follower_checkpoint: 19,
            seq_no: 20,
        };
        let leader = LeaderContact {
            is_reachable: true,
            ..LeaderContact::default()
        };
        let details = StatusDetails {
            reason: "User initiated".into(),
            leader_alias: "a".into(),
            leader_index: "l".into(),
            follower_index: "f".into(),
            syncing: Some(syncing),
            bootstrap: None,
            shards: vec![ShardStatus::Syncing {
                shard_id: "[f][0]".into(),
                details: syncing,
                lag: Lag::default(),
                leader,
            }],
            lag: Some(Lag::default()),
            ..StatusDetails::default()
        };
        let status = ReplicationStatus {
            status: FollowerState::Syncing,
            details: Some(details),
        };
        assert_eq!(
            shown(&status, false).to_string(),
            r#"{"status":"SYNCING","reason":"User initiated","leader_alias":"a","leader_index":"l","follower_index":"f","syncing_details":{"leader_checkpoint":19,"follower_checkpoint":19,"seq_no":20},"tandem":{"lag":{"operations":0,"bytes":0,"seconds":0.0},"leader":"reachable"}}"#
        );
        assert_eq!(
            shown(&status, true)["shard_replication_details"][0]["shard_id"],
            "[f][0]"
        );
    }
}

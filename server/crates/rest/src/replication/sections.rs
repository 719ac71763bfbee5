//! The sections of a status that tell of synchronous writes, a delay and a REST leader.

use crate::framework::typed::{Nullable, response};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tandem_common::units::{format_time, iso_time};
use tandem_failover::synchronous::{GroupSynchronous, PartStatus};
use tandem_following::sections::{DelayStatus, RestLeaderStatus, SynchronousState};
use tandem_state::groups::Moment;

/// Whether the leader's writes wait for a follower, and since when.
#[response]
pub(super) struct SynchronousJson {
    state: String,
    since: Option<String>,
    since_millis: Option<i64>,
}

impl SynchronousJson {
    pub(super) fn of(state: &SynchronousState) -> Self {
        Self { state: state.state.clone(), since: state.since.clone(), since_millis: state.since_millis }
    }
}

/// A synchronous follower index, and what it has confirmed.
#[response]
pub(super) struct ConfirmedJson {
    #[serde(flatten)]
    state: SynchronousJson,
    /// The sum over the shards, like the other checkpoints of a status.
    confirmed: i64,
    shards: Vec<ConfirmedShardJson>,
}

#[response]
struct ConfirmedShardJson {
    shard: u32,
    confirmed: i64,
}

impl ConfirmedJson {
    pub(super) fn of(state: &SynchronousState, shards: &[(u32, i64)]) -> Self {
        Self {
            state: SynchronousJson::of(state),
            confirmed: shards.iter().map(|(_, confirmed)| confirmed).sum(),
            shards: shards.iter().map(|&(shard, confirmed)| ConfirmedShardJson { shard, confirmed }).collect(),
        }
    }
}

/// A synchronous follower index, as its leader sees it.
#[response]
pub(super) struct AwaitedJson {
    #[serde(flatten)]
    confirmed: ConfirmedJson,
    unconfirmed_operations: i64,
    connected: bool,
    waiting_writes: u64,
    alone_after: String,
}

impl AwaitedJson {
    pub(super) fn of(status: &PartStatus) -> Self {
        let shards: Vec<(u32, i64)> = status.shards.iter().map(|&(shard, confirmed, _)| (shard, confirmed)).collect();
        Self {
            confirmed: ConfirmedJson::of(&SynchronousState::new(status.part.state, Some(status.part.since_millis)), &shards),
            unconfirmed_operations: status.shards.iter().map(|&(_, confirmed, last)| (last - confirmed).max(0)).sum(),
            connected: status.is_connected,
            waiting_writes: status.waits.waiting,
            alone_after: limit_text(status.alone_after),
        }
    }
}

fn limit_text(alone_after: Option<Duration>) -> String {
    alone_after.map_or_else(|| "-1".to_owned(), format_time)
}

/// The weakest state among the indices of a synchronous group. Only the leader shows `connected` and `waiting_writes`.
#[response]
pub(super) struct GroupSynchronousJson {
    #[serde(flatten)]
    weakest: SynchronousJson,
    incomplete_indices: BTreeSet<String>,
    alone_after: Option<String>,
    reason: Option<String>,
    connected: Option<bool>,
    waiting_writes: Option<u64>,
}

impl GroupSynchronousJson {
    pub(super) fn of(status: &GroupSynchronous) -> Self {
        Self {
            weakest: SynchronousJson::of(&status.weakest),
            incomplete_indices: status.incomplete.clone(),
            alone_after: status.alone_after.map(limit_text),
            reason: status.reason.clone(),
            connected: status.is_connected,
            waiting_writes: status.waiting_writes,
        }
    }
}

/// The id of a moment, and its time on the leader.
#[response]
pub(super) struct MomentLabelJson {
    moment: u64,
    at: String,
}

impl MomentLabelJson {
    pub(super) fn of(moment: &Moment) -> Self {
        Self { moment: moment.id, at: iso_time(moment.at_millis) }
    }
}

/// What a delayed group, or one of its indices, holds back.
#[response]
pub(super) struct DelayJson {
    apply_delay: Nullable<String>,
    released: Nullable<MomentLabelJson>,
    earliest: Nullable<MomentLabelJson>,
    resynced: Vec<String>,
    held_operations: u64,
    held_bytes: u64,
    held_deletions: Vec<String>,
}

impl DelayJson {
    pub(super) fn of(status: &DelayStatus) -> Self {
        Self {
            apply_delay: status.apply_delay.map(format_time),
            released: status.released.as_deref().map(MomentLabelJson::of),
            earliest: status.earliest.as_deref().map(MomentLabelJson::of),
            resynced: status.resynced.clone(),
            held_operations: status.held_operations,
            held_bytes: status.held_bytes,
            held_deletions: status.held_deletions.clone(),
        }
    }
}

/// The progress of an index whose leader is followed over its REST API.
#[response]
pub(super) struct RestLeaderJson {
    leader_documents: u64,
    follower_documents: u64,
    write_lag_millis: Nullable<u64>,
    delete_lag_millis: Nullable<u64>,
    ignored_values: BTreeMap<String, u64>,
    failure: Option<String>,
}

impl RestLeaderJson {
    pub(super) fn of(status: &RestLeaderStatus) -> Self {
        Self {
            leader_documents: status.leader_documents,
            follower_documents: status.follower_documents,
            write_lag_millis: status.write_lag_millis,
            delete_lag_millis: status.delete_lag_millis,
            ignored_values: status.ignored_values.clone(),
            failure: status.failure.clone(),
        }
    }
}

//! The sections of a status that tell of synchronous writes, a delay and a REST leader.

use std::time::Duration;
use tandem_api::replication::{
    AwaitedJson, ConfirmedJson, ConfirmedShardJson, DelayJson, GroupSynchronousJson,
    MomentLabelJson, RestLeaderJson, SyncState, SynchronousJson,
};
use tandem_common::units::{format_time, iso_time};
use tandem_failover::group::synchronous::{GroupSynchronous, PartStatus};
use tandem_following::sections::{DelayStatus, RestLeaderStatus, SynchronousState};
use tandem_state::groups::ConsistentPoint;

pub(crate) fn synchronous_json(state: &SynchronousState) -> SynchronousJson {
    SynchronousJson {
        state: SyncState::from_word(&state.state).unwrap_or(SyncState::Unknown),
        since: state.since.clone(),
        since_millis: state.since_millis,
    }
}

pub(super) fn confirmed_json(state: &SynchronousState, shards: &[(u32, i64)]) -> ConfirmedJson {
    ConfirmedJson {
        state: synchronous_json(state),
        confirmed: shards.iter().map(|(_, confirmed)| confirmed).sum(),
        shards: shards
            .iter()
            .map(|&(shard, confirmed)| ConfirmedShardJson { shard, confirmed })
            .collect(),
    }
}

pub(super) fn awaited_json(status: &PartStatus) -> AwaitedJson {
    let state = SynchronousState::new(status.part.state, Some(status.part.since_millis));
    let shards: Vec<(u32, i64)> = status
        .shards
        .iter()
        .map(|&(shard, confirmed, _)| (shard, confirmed))
        .collect();
    let unconfirmed_operations = status
        .shards
        .iter()
        .map(|&(_, confirmed, last)| (last - confirmed).max(0))
        .sum();

    AwaitedJson {
        confirmed: confirmed_json(&state, &shards),
        unconfirmed_operations,
        connected: status.is_connected,
        waiting_writes: status.waits.waiting,
        alone_after: limit_text(status.alone_after),
    }
}

fn limit_text(alone_after: Option<Duration>) -> String {
    alone_after.map_or_else(|| "-1".to_owned(), format_time)
}

pub(crate) fn group_synchronous_json(status: &GroupSynchronous) -> GroupSynchronousJson {
    GroupSynchronousJson {
        weakest: synchronous_json(&status.weakest),
        incomplete_indices: status.incomplete.clone(),
        alone_after: status.alone_after.map(limit_text),
        reason: status.reason.clone(),
        connected: status.is_connected,
        waiting_writes: status.waiting_writes,
    }
}

pub(crate) fn point_label_json(point: &ConsistentPoint) -> MomentLabelJson {
    MomentLabelJson {
        moment: point.id,
        at: iso_time(point.at_millis),
    }
}

pub(crate) fn delay_json(status: &DelayStatus) -> DelayJson {
    DelayJson {
        apply_delay: status.apply_delay.map(format_time),
        released: status.released.as_deref().map(point_label_json),
        earliest: status.earliest.as_deref().map(point_label_json),
        resynced: status.resynced.clone(),
        held_operations: status.held_operations,
        held_bytes: status.held_bytes,
        held_deletions: status.held_deletions.clone(),
    }
}

pub(super) fn rest_leader_json(status: &RestLeaderStatus) -> RestLeaderJson {
    RestLeaderJson {
        leader_documents: status.leader_documents,
        follower_documents: status.follower_documents,
        write_lag_millis: status.write_lag_millis,
        delete_lag_millis: status.delete_lag_millis,
        ignored_values: status.ignored_values.clone(),
        failure: status.failure.clone(),
    }
}

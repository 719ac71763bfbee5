//! The loop on the cluster manager that purges what was deleted, when its time has passed or a disk
//! needs the room.

use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::DISK_CHECK_INTERVAL;
use tandem_common::{Action, Context, IndexUuid, log};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::command::{Command, DeleteIndex};
use tandem_state::drills::{Ending, Phase};
use tandem_state::lost_parts::LostPart;

const ACTION: Action = Action("internal:replication/deleted/purge");
const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The time for the files of a purged index to go, and for a measurement of the disks to be
/// committed.
const SETTLE_TIME: Duration = Duration::from_secs(3);
/// The old index of an online reindex does not expire sooner, because it redirects the requests in
/// flight.
const SWITCHED_MILLIS_MIN: i64 = 60_000;

/// Starts the loop.
pub fn start(services: &CcrServices) {
    let owned = services.clone();
    services.tasks.spawn("purge-deleted", async move {
        // While disks stay full, each round purges twice as many indices as the one before.
        let mut batch = 1usize;
        let mut measured = clock::now();
        loop {
            clock::sleep(POLL_INTERVAL).await;
            let state = owned.cluster.state();
            if !owned.cluster.is_manager()
                || (state.deleted_definitions.is_empty()
                    && state.deleted_indices().next().is_none())
            {
                continue;
            }

            let mut commands = expired(&state, clock::wall_millis());
            let interval = DISK_CHECK_INTERVAL
                .get(&owned.cluster_settings())
                .or_else(|| DISK_CHECK_INTERVAL.default_value());
            let settling = interval.unwrap_or_default() + SETTLE_TIME;
            if commands.is_empty()
                && clock::now() >= measured
                && !has_dropped_branch(&state, settling)
            {
                let uuids = in_the_way(&state, batch);
                batch = if uuids.is_empty() {
                    1
                } else {
                    batch.saturating_mul(2)
                };
                for uuid in &uuids {
                    log::warn!(
                        index = state.retired[uuid].index,
                        "a deleted index is purged early, because a disk needs the room"
                    );
                    measured = clock::now() + settling;
                }
                if !uuids.is_empty() {
                    commands.push(Command::DeleteIndex(DeleteIndex { uuids }));
                }
            }

            drop(state);
            for command in commands {
                if let Err(error) = owned
                    .cluster
                    .submit(&Context::background(ACTION), command)
                    .await
                {
                    log::debug!(%error, "deleted indices or cluster metadata are purged later");
                }
            }
        }
    });
}

/// Whether the branch of a DR drill has just been dropped to make room. That may have been enough.
fn has_dropped_branch(state: &ClusterState, within: Duration) -> bool {
    let dropped = state
        .drills
        .all
        .iter()
        .filter(|drill| drill.phase == Phase::Ended(Ending::Disk));
    dropped
        .filter_map(|drill| drill.ended_millis)
        .any(|ended| clock::wall_since(ended) < within)
}

/// Returns the commands that purge what has expired. Pure.
fn expired(state: &ClusterState, now_millis: i64) -> Vec<Command> {
    let is_due = |at_millis| {
        state
            .expiry_of(at_millis)
            .is_some_and(|expiry| expiry <= now_millis)
    };
    let has_just_switched = |at_millis: i64, uuid: &IndexUuid| {
        state.is_altered(uuid) && now_millis - at_millis < SWITCHED_MILLIS_MIN
    };
    let is_index_due = |uuid: &IndexUuid| {
        state
            .expiry_of_index(&state.retired[uuid])
            .is_some_and(|expiry| expiry <= now_millis)
    };
    let indices = state
        .purgeable_indices()
        .into_iter()
        .filter(|(at_millis, uuid)| is_index_due(uuid) && !has_just_switched(*at_millis, uuid));
    let uuids: Vec<IndexUuid> = indices.map(|(_, uuid)| uuid.clone()).collect();
    let due = state
        .deleted_definitions
        .0
        .iter()
        .filter(|one| is_due(one.at_millis));
    let settled = due.filter(|one| {
        !one.is_lost
            || LostPart::in_state(&one.definition, state).is_some_and(|part| part.is_back())
    });
    let ids: Vec<String> = settled.map(|one| one.id.clone()).collect();
    let indices = (!uuids.is_empty()).then_some(Command::DeleteIndex(DeleteIndex { uuids }));
    indices
        .into_iter()
        .chain((!ids.is_empty()).then_some(Command::PurgeDefinitions(ids)))
        .collect()
}

/// Returns up to `count` of the oldest deleted indices that have a copy on a disk that needs room.
/// Pure.
fn in_the_way(state: &ClusterState, count: usize) -> Vec<IndexUuid> {
    let nodes = state.nodes_in_need_of_room();
    let is_there = |uuid: &&IndexUuid| {
        state
            .shards(uuid)
            .iter()
            .flatten()
            .filter_map(|copy| copy.node.as_ref())
            .any(|id| nodes.contains(id))
    };
    // The old index of an online reindex may be the only original of its documents.
    let mut indices = state.purgeable_indices();
    indices.sort_by_key(|(_, uuid)| state.is_altered(uuid));
    indices
        .into_iter()
        .map(|(_, uuid)| uuid)
        .filter(is_there)
        .take(count)
        .cloned()
        .collect()
}

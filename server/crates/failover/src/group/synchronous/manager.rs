//! The loop on the cluster manager that reconciles the sync state of each synchronous follower with
//! the settings, the rules and the reports of the primaries.

use super::decide::Case;
use super::requests::{Goal, reports};
use super::{ACTION, command, together};
use crate::group::activity;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Context, IndexUuid, Result, log};
use tandem_following::CcrServices;
use tandem_state::command::synchronous::{SetFollowerPart, SynchronousCommand};
use tandem_state::groups::Waited;
use tandem_state::synchronous::{FollowerIndex, PartState};
use tandem_state::{ClusterState, IndexMetadata};

/// The minimum pause between two rounds, however often the cluster state changes.
const PAUSE_MIN: Duration = Duration::from_millis(20);
/// The pause while idle. A node can become the cluster manager without a cluster state change.
const IDLE_PAUSE: Duration = Duration::from_secs(2);
/// The maximum number of changes in one command.
const CHANGES_MAX: usize = 256;

/// When this node first saw each sync state as `Awaited`, by the epoch of that state.
type AwaitedSince = BTreeMap<u64, Instant>;

/// What a round has found. It says when the next one is needed, which visits every index.
#[derive(Clone, Copy)]
enum Found {
    /// Nothing to do until the cluster state changes.
    Nothing,
    /// Nothing to do until the cluster state changes, or a write waits. The activity of the cluster
    /// before the round, if that is known.
    NoStalls(Option<u64>),
    /// Sync states that change or depend on reports.
    Work,
}

/// Starts the background task.
pub fn start(services: &CcrServices) {
    let owned = services.clone();
    services.tasks.spawn("synchronous-followers", async move {
        let mut states = owned.cluster.watch();
        let mut awaited = AwaitedSince::new();
        let mut last: Option<(u64, Found)> = None;
        loop {
            let state = states.borrow_and_update().clone();
            let before = last
                .take()
                .filter(|(version, _)| *version == state.version)
                .map_or(Found::Work, |(_, found)| found);
            if owned.cluster.is_manager() {
                last = Some((
                    state.version,
                    round_if_needed(&owned, &state, before, &mut awaited).await,
                ));
            }
            let pause = if matches!(last, None | Some((_, Found::Nothing))) {
                IDLE_PAUSE
            } else {
                clock::until_tick()
            };
            drop(state);
            match clock::timeout(pause, states.changed()).await {
                Some(Err(_)) => return,
                Some(Ok(())) => clock::sleep(PAUSE_MIN).await,
                None => {}
            }
        }
    });
}

/// `before` is the result of the last round in the same cluster state.
async fn round_if_needed(
    services: &CcrServices,
    state: &ClusterState,
    before: Found,
    awaited: &mut AwaitedSince,
) -> Found {
    let activity = match before {
        Found::Nothing => return before,
        Found::NoStalls(known) => match activity::of_cluster(services, state).await {
            now if now.is_some() && now == known => return before,
            now => now,
        },
        Found::Work => None,
    };
    round(services, state, activity, awaited)
        .await
        .unwrap_or_else(|error| {
            log::warn!(%error, "the sync states of synchronous followers could not be changed");
            Found::Work
        })
}

/// Returns the current and the desired sync state of the follower `key`.
pub(super) fn case<'a>(
    state: &'a ClusterState,
    index: &IndexMetadata,
    key: &'a str,
    wanted: Option<FollowerIndex>,
) -> Case<'a> {
    let part = state.synchronous.part(&index.uuid, key);
    Case {
        key,
        part,
        wanted,
        alone_after: state.alone_after(index, key),
        shards: index.shards.len(),
    }
}

/// Takes one step for every sync state. `activity` is that of the cluster just before.
#[tandem_common::boxed]
async fn round(
    services: &CcrServices,
    state: &ClusterState,
    activity: Option<u64>,
    awaited: &mut AwaitedSince,
) -> Result<Found> {
    let context = Context::background(ACTION);
    if state.obsolete_synchronous() != (Vec::new(), Vec::new()) {
        services
            .cluster
            .submit(&context, command(SynchronousCommand::Prune))
            .await?;
        return Ok(Found::Work);
    }

    let mut parts: Vec<(&IndexMetadata, String, Option<FollowerIndex>)> = Vec::new();
    let mut goals: BTreeMap<IndexUuid, Goal> = BTreeMap::new();
    for index in state.indices.values() {
        let mut wanted = state.synchronous_followers(index);
        let keys: BTreeSet<String> = wanted
            .keys()
            .chain(state.synchronous.parts_of(&index.uuid).map(|(key, _)| key))
            .cloned()
            .collect();
        for key in keys {
            let wanted = wanted.remove(&key);
            if let Some(goal) = case(state, index, &key, wanted.clone()).goal()
                && state.is_replicable(index)
            {
                goals
                    .entry(index.uuid.clone())
                    .and_modify(|other| *other = goal.max(*other))
                    .or_insert(goal);
            }
            parts.push((&**index, key, wanted));
        }
    }

    let goals: Vec<(IndexUuid, Goal)> = goals.into_iter().collect();
    let reports = reports(services, &context, state, &goals).await;

    let mut changes = Vec::new();
    let mut before = std::mem::take(awaited);
    // One index may fall back to asynchronous replication while the follower is up. The follower
    // counts as down only if it has not confirmed the metadata either.
    let away = state.groups.values().filter(|group| {
        group
            .awaited_metadata()
            .is_some_and(|part| !part.is_awaited())
    });
    let waited: BTreeMap<&String, Waited> = away
        .map(|group| (&group.name, state.waited_for_follower(group)))
        .collect();
    for (index, key, wanted) in parts {
        let mut case = case(state, index, &key, wanted);
        // A follower that is catching up keeps all its time to get in sync.
        let is_complete = case
            .part
            .is_some_and(|part| part.state == PartState::Complete);
        let group = state
            .group_of_leader(index)
            .filter(|group| is_complete && group.peer.uuid == key);
        if let Some(waited) = group.and_then(|group| waited.get(&group.name)) {
            case.alone_after = case.alone_after.map(|limit| waited.shorten(limit));
        }

        let mut awaited_for = Duration::ZERO;
        if let Some(part) = case.part.filter(|part| part.state == PartState::Awaited) {
            let since = before.remove(&part.epoch).unwrap_or_else(clock::now);
            awaited.insert(part.epoch, since);
            awaited_for = clock::now().saturating_duration_since(since);
        }
        changes.extend(
            case.change(
                &index.uuid,
                reports
                    .get(&index.uuid)
                    .map(Vec::as_slice)
                    .unwrap_or_default(),
                awaited_for,
            ),
        );
    }

    together::amend(state, &mut changes, clock::wall_millis());
    for some in changes.chunks(CHANGES_MAX) {
        some.iter().for_each(|change| log(state, change));
        services
            .cluster
            .submit(
                &context,
                command(SynchronousCommand::SetFollowerParts(some.to_vec())),
            )
            .await?;
    }

    if !changes.is_empty() {
        return Ok(Found::Work);
    }
    Ok(match goals.iter().map(|(_, goal)| *goal).max() {
        None => Found::Nothing,
        Some(Goal::Stalls) if reports.is_empty() => Found::NoStalls(activity),
        Some(_) => Found::Work,
    })
}

fn log(state: &ClusterState, change: &SetFollowerPart) {
    let Some(IndexMetadata { name: index, .. }) =
        state.index_by_uuid(&change.index).map(|index| &**index)
    else {
        return;
    };
    let key = change.cluster.as_str();
    let part = state.synchronous.part(&change.index, key);
    let follower = part.map_or(key, |part| part.shown(key));
    match (
        part.map(|part| part.state),
        change.next.as_ref().map(|(next, _)| *next),
    ) {
        (Some(PartState::Complete), Some(PartState::Alone)) => {
            log::warn!(
                index,
                follower,
                "a synchronous follower does not confirm; writes are acknowledged without it"
            );
        }
        (Some(PartState::Awaited), Some(PartState::Complete)) => {
            log::info!(index, follower, "a synchronous follower is complete")
        }
        (_, None) => log::info!(index, follower, "a follower is no longer synchronous"),
        _ => {}
    }
}

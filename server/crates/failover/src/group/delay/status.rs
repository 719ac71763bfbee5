//! `tandem.delay` in the status of a group or of one of its indices.

use super::release::missing_at;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_action::monitor::copy_stats::primary_stats;
use tandem_common::{Context, IndexUuid};
use tandem_following::CcrServices;
use tandem_following::sections::DelayStatus;
use tandem_shard::ShardStats;
use tandem_state::groups::{ConsistentPoint, Group};
use tandem_state::{ClusterState, IndexMetadata};

/// The statistics of primaries, by follower index and shard.
pub(super) type Primaries = BTreeMap<(IndexUuid, u32), ShardStats>;

/// Asks the started primaries of these indices for their statistics. Those that do not answer are
/// left out.
pub(super) async fn primaries(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    uuids: Vec<IndexUuid>,
) -> Primaries {
    let all = primary_stats(services, context, state, uuids)
        .await
        .into_iter();
    all.filter(|((uuid, shard), _)| state.is_primary_started(uuid, *shard))
        .map(|(key, copy)| (key, copy.stats))
        .collect()
}

/// Returns what a group holds back; `None` if it has no delay.
#[tandem_common::boxed]
pub async fn status(
    services: &CcrServices,
    context: &Context,
    group: &Group,
) -> Option<DelayStatus> {
    if !group.is_delayed() {
        return None;
    }
    let state = services.cluster.state();
    let uuids = state
        .followers_of(group)
        .into_iter()
        .map(|(_, entry)| entry.follower_uuid.clone())
        .collect();
    Some(describe(services, context, &state, Some(group), uuids).await)
}

/// Returns what one follower index holds back; `None` if it has no delay.
#[tandem_common::boxed]
pub async fn index_status(
    services: &CcrServices,
    context: &Context,
    index: &str,
) -> Option<DelayStatus> {
    let state = services.cluster.state();
    let uuid = state
        .indices
        .get(index)
        .filter(|index| state.holds_back(index))?
        .uuid
        .clone();
    Some(
        describe(
            services,
            context,
            &state,
            state.group_of_follower(index).map(Arc::as_ref),
            vec![uuid],
        )
        .await,
    )
}

/// `group` is `None` for an index whose group was promoted without it.
async fn describe(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    group: Option<&Group>,
    uuids: Vec<IndexUuid>,
) -> DelayStatus {
    let primaries = primaries(services, context, state, uuids.clone()).await;
    // A consistent point may have been released meanwhile, and the primaries would seem to be ahead
    // of the earlier state.
    let latest = services.cluster.state();
    let state: &ClusterState = &latest;
    let group = group.map(|group| state.groups.get(&group.name).map_or(group, Arc::as_ref));

    let missing = group
        .and_then(|group| Some(missing_at(state, group, group.points.newest()?)))
        .unwrap_or_default();
    let held_deletions: Vec<String> = missing
        .into_iter()
        .filter(|(_, entry)| uuids.contains(&entry.follower_uuid))
        .map(|(name, _)| name.clone())
        .collect();
    let (earliest, resynced) = group
        .map(|group| reach(state, group, &uuids, &primaries))
        .unwrap_or_default();

    let held = || primaries.values().filter_map(|stats| stats.held);
    DelayStatus {
        apply_delay: group.map(|group| group.options.apply_delay),
        released: group.and_then(|group| group.points.released()).cloned(),
        earliest,
        resynced,
        held_operations: held().map(|held| held.operations).sum(),
        held_bytes: held().map(|held| held.bytes).sum(),
        held_deletions,
    }
}

/// Returns the oldest consistent point at which these indices can be opened, and the names of those
/// that are past the oldest kept one. Pure.
fn reach(
    state: &ClusterState,
    group: &Group,
    uuids: &[IndexUuid],
    primaries: &Primaries,
) -> (Option<Arc<ConsistentPoint>>, Vec<String>) {
    let Some(oldest) = group.points.kept.first() else {
        return (None, Vec::new());
    };
    let indices: Vec<&IndexMetadata> = uuids
        .iter()
        .filter_map(|uuid| state.index_by_uuid(uuid))
        .map(Arc::as_ref)
        .collect();

    // The node of a primary may apply a release before this one does, so being as far as the due
    // consistent point is no sign of a copy.
    let due = if group.is_paused() {
        None
    } else {
        group.points.due(group.options.apply_delay)
    };
    let is_ahead = |index: &IndexMetadata| {
        group.is_delayed()
            && [oldest, due.unwrap_or(oldest)]
                .into_iter()
                .all(|point| is_past(state, index, point, primaries))
    };
    let lost = indices
        .iter()
        .filter(|index| is_resynced_since(state, index, oldest) || is_ahead(index));
    let mut resynced: Vec<String> = lost.map(|index| index.name.clone()).collect();
    resynced.sort();

    let is_lost = |point: &ConsistentPoint| {
        indices.iter().any(|index| {
            is_resynced_since(state, index, point) || is_past(state, index, point, primaries)
        })
    };
    (
        group
            .points
            .kept
            .iter()
            .find(|point| resynced.is_empty() || !is_lost(point))
            .cloned(),
        resynced,
    )
}

/// Whether a delta resync has brought an index to a later state of its leader, so that `point` does
/// not apply to it.
pub(super) fn is_resynced_since(
    state: &ClusterState,
    index: &IndexMetadata,
    point: &ConsistentPoint,
) -> bool {
    state
        .delays
        .journals
        .get(&index.uuid)
        .is_some_and(|journal| journal.first_point > point.id)
}

/// Whether a shard of an index has applied, or was copied with, operations that `point` lacks.
fn is_past(
    state: &ClusterState,
    index: &IndexMetadata,
    point: &ConsistentPoint,
    primaries: &Primaries,
) -> bool {
    let Some(entry) = state.replications.get(&index.name) else {
        return false;
    };
    (0..index.number_of_shards()).any(|shard| {
        let applied = primaries
            .get(&(index.uuid.clone(), shard))
            .and_then(|stats| last_applied(state, index, shard, stats));
        point
            .seq_no(&entry.leader_uuid, shard)
            .zip(applied)
            .is_some_and(|(cut_at, applied)| cut_at.0 < applied)
    })
}

/// Returns the last operation that a shard cannot give up; `None` while it has no ceiling.
pub(super) fn last_applied(
    state: &ClusterState,
    index: &IndexMetadata,
    shard: u32,
    primary: &ShardStats,
) -> Option<i64> {
    state
        .ceiling(index, shard)
        .map(|ceiling| ceiling.0.max(primary.global_checkpoint))
}

//! `tandem.delay` in the status of a group or of one of its indices.

use super::release::missing_at;
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_action::requests::primary_stats;
use tandem_common::{Context, IndexUuid};
use tandem_following::CcrServices;
use tandem_following::sections::DelayStatus;
use tandem_shard::ShardStats;
use tandem_state::ClusterState;
use tandem_state::groups::Group;

/// The statistics of primaries, by follower index and shard.
pub(super) type Primaries = BTreeMap<(IndexUuid, u32), ShardStats>;

/// Asks the started primaries of these indices for their statistics. Those that do not answer are left out.
pub(super) async fn primaries(services: &CcrServices, context: &Context, state: &ClusterState, uuids: Vec<IndexUuid>) -> Primaries {
    let all = primary_stats(services, context, state, uuids).await.into_iter();
    all.filter(|((uuid, shard), _)| state.is_primary_started(uuid, *shard)).map(|(key, copy)| (key, copy.stats)).collect()
}

/// Returns what a group holds back; `None` if it has no delay.
#[tandem_common::boxed]
pub async fn status(services: &CcrServices, context: &Context, group: &Group) -> Option<DelayStatus> {
    if !group.is_delayed() {
        return None;
    }
    let state = services.cluster.state();
    let uuids = state.followers_of(group).into_iter().map(|(_, entry)| entry.follower_uuid.clone()).collect();
    Some(describe(services, context, &state, Some(group), uuids).await)
}

/// Returns what one follower index holds back; `None` if it has no delay.
#[tandem_common::boxed]
pub async fn index_status(services: &CcrServices, context: &Context, index: &str) -> Option<DelayStatus> {
    let state = services.cluster.state();
    let uuid = state.indices.get(index).filter(|index| state.holds_back(index))?.uuid.clone();
    Some(describe(services, context, &state, state.group_of_follower(index).map(Arc::as_ref), vec![uuid]).await)
}

/// `group` is `None` for an index whose group was promoted without it.
async fn describe(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    group: Option<&Group>,
    uuids: Vec<IndexUuid>,
) -> DelayStatus {
    let missing = group.and_then(|group| Some(missing_at(state, group, group.moments.newest()?))).unwrap_or_default();
    let held_deletions: Vec<String> =
        missing.into_iter().filter(|(_, entry)| uuids.contains(&entry.follower_uuid)).map(|(name, _)| name.clone()).collect();
    let kept = group.map(|group| group.moments.kept.as_slice()).unwrap_or_default();
    // A delta resync has brought these indices to their leader's state of that time, so the moments before it do not apply to them.
    let first_moment = |uuid: &IndexUuid| {
        let first = state.delays.journals.get(uuid)?.first_moment;
        Some((&state.index_by_uuid(uuid).filter(|_| kept.first().is_some_and(|oldest| oldest.id < first))?.name, first))
    };
    let resynced: BTreeMap<&String, u64> = uuids.iter().filter_map(first_moment).collect();
    let earliest = kept.iter().find(|moment| resynced.values().all(|first| moment.id >= *first));
    let primaries = primaries(services, context, state, uuids).await;
    let held = || primaries.values().filter_map(|stats| stats.held);
    DelayStatus {
        apply_delay: group.map(|group| group.options.apply_delay),
        released: group.and_then(|group| group.moments.released()).cloned(),
        earliest: earliest.cloned(),
        resynced: resynced.into_keys().cloned().collect(),
        held_operations: held().map(|held| held.operations).sum(),
        held_bytes: held().map(|held| held.bytes).sum(),
        held_deletions,
    }
}

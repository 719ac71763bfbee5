//! Whether the indices of this cluster could take writes, by the committed state. The election
//! decides by [`unfitness`] too.

use std::sync::Arc;
use std::time::Duration;
use tandem_common::settings::catalogue::BLOCKS_READ_ONLY_ALLOW_DELETE;
use tandem_state::allocation::unplaced;
use tandem_state::groups::Group;
use tandem_state::view::SyncState;
use tandem_state::{ClusterState, DiskLevel, IndexMetadata, IndexState};

/// The maximum apply delay with which a follower can still be promoted quickly enough to take over.
pub const DELAY_MAX: Duration = Duration::from_secs(60);

/// Returns why the indices of a group could not take writes, now or after a promotion.
pub fn unfitness(state: &ClusterState, group: &Group) -> Option<String> {
    if !group.is_followed() {
        let mut shards = open_members(state, group)
            .into_iter()
            .flat_map(|index| active_primaries(state, index))
            .peekable();
        return (shards.peek().is_some() && !shards.any(|is_active| is_active))
            .then(|| "no primary shard is active".to_owned());
    }
    if group.is_paused() {
        return Some("replication is paused".into());
    }
    if group.options.apply_delay > DELAY_MAX {
        return Some("replication is delayed by more than a minute".into());
    }
    state
        .followers_of(group)
        .into_iter()
        .find_map(|(name, entry)| {
            // An index with no shard that has ever started has confirmed no writes, so an in-sync
            // standby does not need it. Nor does it need one whose first copy is under way: before
            // that takes a write, the leader tells the voters.
            let index = state
                .index_by_uuid(&entry.follower_uuid)
                .filter(|index| index.shards.iter().any(|shard| !shard.in_sync.is_empty()))?;
            if !state.can_be_promoted(index)
                && !state.cached_sync(name).is_some_and(|sync| sync.is_awaited)
            {
                return None;
            }
            let problem = if !entry.is_running() {
                "is paused"
            } else if entry.is_resyncing() {
                "is being resynced"
            } else if state.sync_state(name) == Some(SyncState::Abandoned) {
                "is about to be copied anew"
            } else if !state.can_be_promoted(index) || has_lost_primary(state, index) {
                "has a primary shard that is not active"
            } else {
                return None;
            };
            Some(format!("index [{name}] {problem}"))
        })
}

/// Whether every index of a group could take writes, now or after a promotion.
pub fn is_ready(state: &ClusterState, group: &Group) -> bool {
    let is_active = |index: &&Arc<IndexMetadata>| {
        index.state != IndexState::Open || has_all_primaries(state, index)
    };
    unfitness(state, group).is_none()
        && state.members_of(group).iter().all(is_active)
        && (!group.is_followed() || state.unfollowed_indices(group).is_empty())
}

pub fn open_members<'a>(state: &'a ClusterState, group: &Group) -> Vec<&'a IndexMetadata> {
    let members = state.members_of(group).into_iter().map(|index| &**index);
    members
        .filter(|index| index.state == IndexState::Open && index.all_shards_have_started())
        .collect()
}

fn active_primaries<'a>(
    state: &'a ClusterState,
    index: &'a IndexMetadata,
) -> impl Iterator<Item = bool> + 'a {
    (0..index.number_of_shards()).map(move |shard| state.is_primary_started(&index.uuid, shard))
}

pub fn has_all_primaries(state: &ClusterState, index: &IndexMetadata) -> bool {
    active_primaries(state, index).all(|is_active| is_active)
}

/// Whether a shard that has had a copy has no active primary.
pub fn has_lost_primary(state: &ClusterState, index: &IndexMetadata) -> bool {
    active_primaries(state, index)
        .zip(&index.shards)
        .any(|(is_active, shard)| !is_active && !shard.in_sync.is_empty())
}

/// Returns why this cluster has no room for a follower: no node takes one of its primaries, or a
/// disk is full.
pub(crate) fn lack_of_room(state: &ClusterState, index: &IndexMetadata) -> Option<String> {
    if let Some(primary) = unplaced::primary(state, index) {
        return Some(format!("lacks a shard: {primary}"));
    }
    if is_on_full_disk(state, index) {
        return Some("cannot replicate: it is on a full disk".to_owned());
    }
    block_set_by_hand(state, index).map(|why| format!("cannot replicate: it {why}"))
}

/// Whether an index takes no writes until there is room on a node that holds it.
///
/// The flood-stage block lasts until the disks are below the high watermark. An index that is
/// created on a full disk has no block.
pub fn is_on_full_disk(state: &ClusterState, index: &IndexMetadata) -> bool {
    let full = if BLOCKS_READ_ONLY_ALLOW_DELETE.get(&index.settings) {
        DiskLevel::High
    } else {
        DiskLevel::Flood
    };
    let mut nodes = state
        .shards(&index.uuid)
        .iter()
        .flatten()
        .filter_map(|copy| copy.node.as_ref());
    !state.disks.is_empty()
        && nodes.any(|node| state.disks.get(node).is_some_and(|disk| disk.level >= full))
}

/// Returns the cause and the cure if an index has the flood-stage block although its disks have
/// room, as when it was set by hand.
pub fn block_set_by_hand(state: &ClusterState, index: &IndexMetadata) -> Option<String> {
    let is_by_hand =
        BLOCKS_READ_ONLY_ALLOW_DELETE.get(&index.settings) && !is_on_full_disk(state, index);
    is_by_hand.then(|| {
        format!(
            "has [{BLOCKS_READ_ONLY_ALLOW_DELETE}] although its disks have room; set it to null with PUT /{}/_settings in cluster [{}]",
            index.name, state.cluster_name
        )
    })
}

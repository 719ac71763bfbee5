//! Decides whether an index is on a full disk, and keeps such a follower from joining. A shard that lacks nothing would become complete,
//! and then confirm no write.

use tandem_cluster::ClusterService;
use tandem_common::settings::catalogue::BLOCKS_READ_ONLY_ALLOW_DELETE;
use tandem_common::{Error, Result};
use tandem_state::{ClusterState, DISK_BLOCK, DiskLevel, IndexMetadata, ReplicationEntry, resolve};

/// Whether an index takes no writes until there is room on a node that holds it. Pure.
///
/// The flood-stage block lasts until the disks are below the high watermark. An index that is created on a full disk has no block.
pub(crate) fn is_on_full_disk(state: &ClusterState, index: &IndexMetadata) -> bool {
    let full = if BLOCKS_READ_ONLY_ALLOW_DELETE.get(&index.settings) { DiskLevel::High } else { DiskLevel::Flood };
    let mut nodes = state.shards(&index.uuid).iter().flatten().filter_map(|copy| copy.node.as_ref());
    !state.disks.is_empty() && nodes.any(|node| state.disks.get(node).is_some_and(|disk| disk.level >= full))
}

/// Returns the cause and the cure if an index has the flood-stage block although its disks have room, as when it was set by hand. Pure.
pub(crate) fn block_set_by_hand(state: &ClusterState, index: &IndexMetadata) -> Option<String> {
    let is_by_hand = BLOCKS_READ_ONLY_ALLOW_DELETE.get(&index.settings) && !is_on_full_disk(state, index);
    is_by_hand.then(|| {
        format!(
            "has [{BLOCKS_READ_ONLY_ALLOW_DELETE}] although its disks have room; set it to null with PUT /{}/_settings in cluster [{}]",
            index.name, state.cluster_name
        )
    })
}

/// Checks the follower `name`, for which no write of the leader waits yet. It runs for each batch.
///
/// # Errors
/// A 429, to be retried, if its group or rule is synchronous and it is on a full disk or has the block of one.
pub(crate) fn refuse_to_join_when_full(cluster: &ClusterService, name: &str, entry: &ReplicationEntry) -> Result<()> {
    let state = cluster.state();
    let Some(index) = state.indices.get(name) else { return Ok(()) };
    if !BLOCKS_READ_ONLY_ALLOW_DELETE.get(&index.settings) && !is_on_full_disk(&state, index) {
        return Ok(());
    }
    let mut rules = state.follow_rules.values().filter(|rule| rule.synchronous && rule.leader_alias == entry.leader_alias);
    let is_synchronous = state.group_of_follower(name).is_some_and(|group| group.options.synchronous)
        || rules.any(|rule| rule.follower_of(entry.leader_name()).is_some_and(|follower| follower == name));
    if !is_synchronous {
        return Ok(());
    }
    resolve::refuse_blocked(name, state.write_blocks(index).into_iter().filter(|block| block.id == DISK_BLOCK).collect())?;
    Err(Error::Rejected { reason: format!("a disk that holds [{name}] is above the flood-stage watermark") })
}

//! Keeps a follower whose disk is full from joining. A shard that lacks nothing would become complete, and then confirm no write.

use tandem_cluster::ClusterService;
use tandem_common::{Error, Result};
use tandem_state::{DISK_BLOCK, DiskLevel, ReplicationEntry, resolve};

/// Checks a shard on this node of the follower `name`, for which no write of the leader waits yet.
///
/// # Errors
/// A 429, to be retried, if its group or rule is synchronous and it has no room.
pub(crate) fn refuse_to_join_when_full(cluster: &ClusterService, name: &str, entry: &ReplicationEntry) -> Result<()> {
    let (state, node) = (cluster.state(), cluster.local_node());
    let mut rules = state.follow_rules.values().filter(|rule| rule.synchronous && rule.leader_alias == entry.leader_alias);
    let is_synchronous = state.group_of_follower(name).is_some_and(|group| group.options.synchronous)
        || rules.any(|rule| rule.follower_of(entry.leader_name()).is_some_and(|follower| follower == name));
    let Some(index) = state.indices.get(name).filter(|_| is_synchronous) else { return Ok(()) };
    resolve::refuse_blocked(name, state.write_blocks(index).into_iter().filter(|block| block.id == DISK_BLOCK).collect())?;
    // An index that is created on a disk which is full already has no block.
    if state.disks.get(&node.id).is_some_and(|disk| disk.level == DiskLevel::Flood) {
        return Err(Error::Rejected { reason: format!("the disk of node [{}] is above the flood-stage watermark", node.name) });
    }
    Ok(())
}

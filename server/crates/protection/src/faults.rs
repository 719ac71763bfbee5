//! Finds the faults for which a leader hands over. Overload, a lost node whose shards have
//! replicas, and a user's block are none.

use crate::fitness::open_members;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tandem_cluster::lead::Fault;
use tandem_common::NodeId;
use tandem_common::settings::catalogue::{
    ALLOCATION_MAX_RETRIES, BLOCKS_READ_ONLY, BLOCKS_READ_ONLY_ALLOW_DELETE, BLOCKS_WRITE,
    NODE_LEFT_DELAY,
};
use tandem_state::allocation::unplaced;
use tandem_state::groups::Group;
use tandem_state::{
    ClusterState, DiscoveryNode, DiskLevel, IndexMetadata, ShardRouting, Unassigned,
};

/// The shortest wait for missing nodes that probably return, before their indices are copied anew.
const MISSING_NODES_WAIT: Duration = Duration::from_secs(15 * 60);

/// What a node says about itself.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct NodeCondition {
    /// Its disk is stalled, or returns errors.
    pub has_failed_disk: bool,
    /// Its disk has no space left.
    pub is_full: bool,
    /// Its disk is above the high watermark.
    pub is_low_on_disk: bool,
    pub is_stopping: bool,
}

pub type NodeConditions = BTreeMap<NodeId, NodeCondition>;

impl NodeCondition {
    pub fn can_write(&self) -> bool {
        !self.has_failed_disk && !self.is_full
    }
}

/// Returns the gravest reason why this cluster could not take all writes of a group, with its
/// description.
pub fn find(
    state: &ClusterState,
    group: &Group,
    nodes: &NodeConditions,
) -> Option<(Fault, String)> {
    let managers = || {
        state
            .nodes
            .values()
            .filter(|node| node.is_manager_eligible())
    };
    let failed: Vec<&str> = managers()
        .filter(|node| nodes.get(&node.id).is_some_and(|node| node.has_failed_disk))
        .map(|node| node.name.as_str())
        .collect();
    if !failed.is_empty() && failed.len() * 2 >= managers().count() {
        return Some((
            Fault::DiskFailed,
            format!("the disk of [{}] is stalled or fails", failed.join(", ")),
        ));
    }
    let shards = open_members(state, group)
        .into_iter()
        .flat_map(|index| (0..index.number_of_shards()).map(move |shard| (index, shard)));
    let faulty = shards.filter_map(|(index, shard)| {
        Some((shard_fault(state, index, shard, nodes)?, &index.name, shard))
    });
    let Some((fault, index, shard)) = faulty.min() else {
        return without_room(state, group).map(|index| {
            (
                Fault::DiskFull,
                format!("no disk has room for the new index [{index}]"),
            )
        });
    };
    let problem = match fault {
        Fault::DiskFailed => "is only on disks that are stalled or fail",
        Fault::ShardLost | Fault::ReadOnlyShardMissing => "has no usable copy",
        Fault::DiskFull => "is on a full disk",
        Fault::ShardRecovering => "is still recovering",
    };
    Some((fault, format!("shard [{index}][{shard}] {problem}")))
}

fn shard_fault(
    state: &ClusterState,
    index: &IndexMetadata,
    shard: u32,
    nodes: &NodeConditions,
) -> Option<Fault> {
    let primary = state.primary(&index.uuid, shard)?;
    if !primary.is_started() {
        let has_failed = primary
            .unassigned
            .as_ref()
            .is_some_and(|why| why.failed_attempts > 0);
        let is_recovering = !has_failed && (primary.is_assigned() || primary.is_throttled());
        return Some(if is_recovering {
            Fault::ShardRecovering
        } else if !has_failed && is_read_only(index) {
            Fault::ReadOnlyShardMissing
        } else {
            Fault::ShardLost
        });
    }
    let copies = state.copies(&index.uuid, shard);
    let condition = |copy: &ShardRouting| {
        copy.node
            .as_ref()
            .and_then(|node| nodes.get(node))
            .copied()
            .unwrap_or_default()
    };
    let is_flooded = |node: &NodeId| {
        state
            .disks
            .get(node)
            .is_some_and(|disk| disk.level == DiskLevel::Flood)
    };
    let has_flood_block = || {
        copies
            .iter()
            .filter_map(|copy| copy.node.as_ref())
            .any(is_flooded)
            && BLOCKS_READ_ONLY_ALLOW_DELETE.get(&index.settings)
    };
    let fault = if copies
        .iter()
        .filter(|copy| copy.is_started())
        .all(|copy| condition(copy).has_failed_disk)
    {
        Fault::DiskFailed
    } else if condition(primary).is_full || has_flood_block() {
        Fault::DiskFull
    } else {
        return None;
    };
    (!is_read_only(index)).then_some(fault)
}

fn is_read_only(index: &IndexMetadata) -> bool {
    BLOCKS_WRITE.get(&index.settings) || BLOCKS_READ_ONLY.get(&index.settings)
}

/// Returns a new index that no node takes, if all disks are above the high watermark.
fn without_room<'a>(state: &'a ClusterState, group: &Group) -> Option<&'a str> {
    let is_high = |node: &DiscoveryNode| {
        state
            .disks
            .get(&node.id)
            .is_some_and(|disk| disk.level >= DiskLevel::High)
    };
    if state.disks.is_empty()
        || !state
            .nodes
            .values()
            .filter(|node| node.is_data())
            .all(is_high)
    {
        return None;
    }
    let mut new = state
        .members_of(group)
        .into_iter()
        .filter(|index| !index.all_shards_have_started());
    new.find(|index| unplaced::primary(state, index).is_some())
        .map(|index| index.name.as_str())
}

/// Whether a shard of an index has no copy that is likely to start again: it has failed each
/// attempt, or its node has stayed away. An absence counts only within `uptime`, because the whole
/// cluster may have been down before.
pub fn is_beyond_recovery(
    state: &ClusterState,
    index: &IndexMetadata,
    now_millis: i64,
    uptime: Duration,
) -> bool {
    unassigned_primaries(state, index).any(|why| {
        if why
            .last_node
            .as_ref()
            .is_some_and(|node| state.nodes.contains_key(node))
        {
            return why.failed_attempts >= ALLOCATION_MAX_RETRIES.get(&index.settings).max(1);
        }
        let away = Duration::from_millis(u64::try_from(now_millis - why.at_millis).unwrap_or(0));
        away.min(uptime) >= wait_for_node(state, index)
            && state.nodes.values().any(DiscoveryNode::is_data)
    })
}

/// A former leader replicates nothing while it waits, so it gives one missing node no more time
/// than a replica would. Several missing nodes are probably a region that is still starting.
fn wait_for_node(state: &ClusterState, index: &IndexMetadata) -> Duration {
    let delay = NODE_LEFT_DELAY.get(&index.settings).unwrap_or_default();
    let copies = state.shards(&index.uuid).iter().flatten();
    let last_nodes = copies.filter_map(|copy| copy.unassigned.as_ref()?.last_node.as_ref());
    let missing: BTreeSet<&NodeId> = last_nodes
        .filter(|node| !state.nodes.contains_key(*node))
        .collect();
    if state.is_leader_index(index) && missing.len() <= 1 {
        delay
    } else {
        delay.max(MISSING_NODES_WAIT)
    }
}

/// Returns why each primary that has had a copy is on no node.
fn unassigned_primaries<'a>(
    state: &'a ClusterState,
    index: &'a IndexMetadata,
) -> impl Iterator<Item = &'a Unassigned> {
    let filled = (0..)
        .zip(&index.shards)
        .filter(|(_, shard)| !shard.in_sync.is_empty());
    let primaries = filled.filter_map(|(shard, _)| state.primary(&index.uuid, shard));
    primaries
        .filter(|primary| !primary.is_assigned() && !primary.is_throttled())
        .filter_map(|primary| primary.unassigned.as_ref())
}

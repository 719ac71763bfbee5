//! Records the faults of disks, and takes shard copies off the disks that take no writes.

use super::Facts;
use super::shards::copies_of;
use crate::allocation::{Scope, allocate};
use crate::{ClusterState, DiskLevel, FaultyDisk, ShardRouting, Unassigned, UnassignedReason};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::settings::catalogue::BLOCKS_READ_ONLY_ALLOW_DELETE;
use tandem_common::{IndexUuid, NodeId, Result};

/// Lists the disks that have a fault, and unassigns the [dispensable
/// copies](ClusterState::has_dispensable_copies) on them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UpdateFaultyDisks {
    /// The faults by node.
    pub disks: BTreeMap<NodeId, FaultyDisk>,
}

impl UpdateFaultyDisks {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        state.faulty_disks.clone_from(&self.disks);
        for (uuid, shard, node) in dispensable_copies(state) {
            let details = state
                .blocking_disk_fault(&node)
                .map(|fault| format!("the disk of its node {fault}"))
                .unwrap_or_default();
            // A stall may end within seconds, and copying all shards of the node could stall the
            // next one.
            let may_return = state
                .blocking_disk_fault(&node)
                .is_some_and(crate::DiskFault::is_outage);
            let delayed_until = match state.index_by_uuid(&uuid) {
                Some(index) if may_return => {
                    Some(facts.at_millis + super::nodes::delay_millis(&index.settings))
                }
                _ => None,
            };
            let copies = copies_of(state, &uuid, shard)?;
            copies.retain(|copy| !copy.is_target() || copy.node.as_ref() != Some(&node));
            // As when a node leaves, the copy stays in sync until its primary writes without it.
            if let Some(copy) = copies
                .iter_mut()
                .find(|copy| copy.node.as_ref() == Some(&node))
            {
                copy.unassign(Unassigned {
                    details,
                    delayed_until,
                    ..Unassigned::new(UnassignedReason::AllocationFailed, facts.at_millis)
                });
            }
            if has_reached(state, &node, DiskLevel::Flood) {
                release_flood_block(state, &uuid);
            }
        }
        allocate(state, facts, Scope::All);
        Ok(())
    }
}

impl ClusterState {
    /// Whether a disk that takes no writes has a copy of a shard that is new, or is started and in
    /// sync on a disk that does.
    pub fn has_dispensable_copies(&self) -> bool {
        self.faulty_disks
            .values()
            .any(|disk| disk.fault.stops_writes())
            && !dispensable_copies(self).is_empty()
    }

    /// Whether a data node other than `node` has a disk that takes writes.
    pub fn has_room_beside(&self, node: &NodeId) -> bool {
        self.nodes
            .values()
            .any(|other| other.is_data() && other.id != *node && self.disk_takes_writes(&other.id))
    }

    fn disk_takes_writes(&self, node: &NodeId) -> bool {
        self.blocking_disk_fault(node).is_none() && !has_reached(self, node, DiskLevel::Flood)
    }
}

fn dispensable_copies(state: &ClusterState) -> Vec<(IndexUuid, u32, NodeId)> {
    let takes_writes = |node: &NodeId| state.disk_takes_writes(node);
    let has_other_node = state
        .nodes
        .values()
        .any(|node| node.is_data() && takes_writes(&node.id));
    let mut found = Vec::new();
    for index in state.indices.values() {
        for ((number, copies), shard) in (0u32..).zip(state.shards(&index.uuid)).zip(&index.shards)
        {
            let can_serve = |copy: &ShardRouting| {
                copy.is_started()
                    && copy
                        .allocation_id
                        .as_ref()
                        .is_some_and(|id| shard.in_sync.contains(id))
                    && copy.node.as_ref().is_some_and(takes_writes)
            };
            if copies.iter().any(can_serve) || (shard.in_sync.is_empty() && has_other_node) {
                let faulty = copies
                    .iter()
                    .filter_map(|copy| copy.node.as_ref())
                    .filter(|node| state.blocking_disk_fault(node).is_some());
                found.extend(faulty.map(|node| (index.uuid.clone(), number, node.clone())));
            }
        }
    }
    found
}

pub(super) fn has_reached(state: &ClusterState, node: &NodeId, level: DiskLevel) -> bool {
    state
        .disks
        .get(node)
        .is_some_and(|disk| disk.level >= level)
}

/// Releases the flood-stage block of an index that has no copy left on a disk at that stage.
pub(super) fn release_flood_block(state: &mut ClusterState, uuid: &IndexUuid) {
    if state
        .shards(uuid)
        .iter()
        .flatten()
        .filter_map(|copy| copy.node.as_ref())
        .any(|node| has_reached(state, node, DiskLevel::Flood))
    {
        return;
    }
    let blocked = state
        .index_by_uuid(uuid)
        .filter(|index| BLOCKS_READ_ONLY_ALLOW_DELETE.get(&index.settings));
    let name = blocked.map(|index| index.name.clone());
    if let Some(index) = name
        .and_then(|name| state.indices.get_mut(&name))
        .map(Arc::make_mut)
    {
        Arc::make_mut(&mut index.settings).remove(BLOCKS_READ_ONLY_ALLOW_DELETE.key);
        index.settings_version += 1;
    }
}

//! Records the usage of disks and the sizes of shards, by which allocation knows what fits where.

use super::Facts;
use super::shards::copies_of;
use crate::allocation::{Scope, allocate, sizes};
use crate::{ClusterState, CopyState, DiskUsage, ShardRouting, Unassigned, UnassignedReason};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tandem_common::{AllocationId, Error, IndexUuid, NodeId, Result};

/// The disks of so many absent nodes are remembered, so that a restart does not suspend their
/// margins.
const ABSENT_NODES_MAX: usize = 256;

/// Records what the cluster manager has polled. [`crate::allocation::sizes::update_for`] decides
/// when that is worth a command.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct UpdateDiskUsage {
    /// The disks of the nodes that have answered.
    pub disks: BTreeMap<NodeId, DiskUsage>,
    /// The shards whose sizes have changed, with their bytes.
    pub shards: BTreeMap<IndexUuid, Vec<(u32, u64)>>,
    /// The files that nodes still have of shards with an unassigned copy: the index, the shard, the
    /// node and the bytes.
    pub leftovers: Vec<(IndexUuid, u32, NodeId, u64)>,
}

/// A node gives back an initializing copy for which it has no room, before it has copied anything.
///
/// That is no failed attempt: with these figures the deciders refuse the node too, so it cannot
/// repeat itself.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardRefused {
    /// The index.
    pub uuid: IndexUuid,
    /// The shard.
    pub shard: u32,
    /// The copy.
    pub allocation_id: AllocationId,
    /// What the node has found.
    pub shortage: DiskShortage,
}

/// The figures by which a copy does not fit on a disk.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskShortage {
    /// The size of the whole copy.
    pub shard_bytes: u64,
    /// How much of that the node has already.
    pub present_bytes: u64,
    /// The disk, with the other copies that are arriving.
    pub disk: DiskUsage,
}

impl UpdateDiskUsage {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        self.record(state);
        allocate(state, facts, Scope::All);
        Ok(())
    }

    pub(crate) fn record(&self, state: &mut ClusterState) {
        let ClusterState {
            nodes, disk_usage, ..
        } = state;
        disk_usage.extend(self.disks.iter().map(|(node, disk)| (node.clone(), *disk)));
        if disk_usage.len() > nodes.len() + ABSENT_NODES_MAX {
            disk_usage.retain(|node, _| nodes.contains_key(node));
        }
        for (uuid, shards) in &self.shards {
            for (shard, bytes) in shards {
                // The index may have been deleted since the poll.
                if let Ok(copies) = copies_of(state, uuid, *shard) {
                    set_size(copies, *bytes);
                }
            }
        }
        for (uuid, shard, node, bytes) in &self.leftovers {
            let Ok(copies) = copies_of(state, uuid, *shard) else {
                continue;
            };
            for position in 0..copies.len() {
                if sizes::would_need_less(copies, &copies[position], node, *bytes) {
                    copies[position].bytes_on_nodes.insert(node.clone(), *bytes);
                }
            }
        }
    }
}

impl ShardRefused {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let DiskShortage {
            shard_bytes,
            present_bytes,
            disk,
        } = self.shortage;
        let is_meant = |copy: &ShardRouting| {
            copy.state == CopyState::Initializing
                && copy.allocation_id.as_ref() == Some(&self.allocation_id)
        };
        let copies = copies_of(state, &self.uuid, self.shard)?;
        let found = copies
            .iter()
            .position(is_meant)
            .and_then(|position| Some((position, copies[position].node.clone()?)));
        let Some((position, node)) = found else {
            return Err(Error::IllegalState {
                reason: format!("the copy [{}] is no longer expected", self.allocation_id),
            });
        };

        set_size(copies, shard_bytes);
        if copies[position].is_target() {
            copies.remove(position);
        } else {
            // The reason stays: to the recovery limits and to a restore, this is still the same
            // first attempt.
            let copy = &mut copies[position];
            let reason = copy
                .unassigned
                .as_ref()
                .map_or(UnassignedReason::AllocationFailed, |why| why.reason);
            let details = format!("node [{node}] has no room for the shard");
            copy.unassign(Unassigned {
                details,
                ..Unassigned::new(reason, facts.at_millis)
            });
            copy.bytes_on_nodes.insert(node.clone(), present_bytes);
        }

        let usage = DiskUsage {
            arriving: disk.arriving,
            ..state.disk_usage_with(&node, disk.total, disk.available)
        };
        state.disk_usage.insert(node, usage);
        // The node may have more room than was recorded, which concerns every copy that waits.
        allocate(state, facts, Scope::All);
        Ok(())
    }
}

fn set_size(copies: &mut [ShardRouting], bytes: u64) {
    copies.iter_mut().for_each(|copy| copy.shard_bytes = bytes);
}

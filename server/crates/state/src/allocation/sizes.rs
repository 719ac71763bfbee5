//! The sizes of shards, and the room that disks have for them. Pure.
//!
//! The cluster state has both only roughly, so that it does not change with each write. A node
//! therefore checks again before it copies files, and [refuses](crate::command::ShardRefused) a
//! copy that does not fit. Below feature level 13 the state has neither.

use super::watermarks::Watermarks;
use super::{Scope, allocate};
use crate::command::{Facts, UpdateDiskUsage};
use crate::{
    ClusterState, DiskLevel, DiskUsage, IndexMetadata, IndexOrigin, IndexRouting, ShardRouting,
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::ops::Range;
use tandem_common::settings::catalogue::DISK_THRESHOLD;
use tandem_common::{IndexUuid, NodeId};

/// Fewer bytes are neither recorded nor checked. Such a shard goes by the watermarks alone, like a
/// new one.
pub const COUNTED_BYTES_MIN: u64 = 1 << 20;
/// A size or a room is recorded anew once it has changed by this part of itself.
const DRIFT_PART: u64 = 8;
/// The change of a shard's size must also exceed this part of the smallest room, or it could hardly
/// decide anything.
const ROOM_PART: u64 = 256;
/// The data of a node are recorded anew once they have changed by this part, and by
/// [`DATA_DRIFT_MIN`]. They only scale the margins.
const DATA_DRIFT_PART: u64 = 32;
const DATA_DRIFT_MIN: u64 = 1 << 30;

/// What a data node has measured.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DiskReport {
    /// Its disk. `enforced_from` is left to the cluster manager.
    pub usage: DiskUsage,
    /// The bytes of its shards that have at least [`COUNTED_BYTES_MIN`].
    pub shards: BTreeMap<IndexUuid, Vec<(u32, u64)>>,
}

impl DiskReport {
    fn bytes_of(&self, uuid: &IndexUuid, shard: u32) -> u64 {
        self.shards
            .get(uuid)
            .into_iter()
            .flatten()
            .find(|(number, _)| *number == shard)
            .map_or(0, |(_, bytes)| *bytes)
    }
}

/// Returns the recorded size of a shard; 0 if it is small or unknown.
pub fn shard_bytes(copies: &[ShardRouting]) -> u64 {
    copies
        .iter()
        .map(|copy| copy.shard_bytes)
        .max()
        .unwrap_or(0)
}

/// Returns the bytes that a node has to receive for `copy`, which is one of `copies`.
pub(crate) fn bytes_needed(copies: &[ShardRouting], copy: &ShardRouting, node: &NodeId) -> u64 {
    if let Some(present) = copy.bytes_on_nodes.get(node) {
        return shard_bytes(copies).saturating_sub(*present);
    }
    // A node that comes back has the files already, and may well lack the room for a second set.
    let is_home = !copy.is_assigned()
        && copy
            .unassigned
            .as_ref()
            .is_some_and(|why| why.last_node.as_ref() == Some(node));
    // A restore fails once no node takes it, and the recorded room may be a poll old. So each node
    // is asked once, as for a bootstrap.
    if is_home || copy.rank.is_some() {
        0
    } else {
        shard_bytes(copies)
    }
}

/// Whether an unassigned copy would need less of a node than is recorded, given that the node has
/// `present` bytes of its shard.
pub(crate) fn would_need_less(
    copies: &[ShardRouting],
    copy: &ShardRouting,
    node: &NodeId,
    present: u64,
) -> bool {
    !copy.is_assigned()
        && shard_bytes(copies).saturating_sub(present) < bytes_needed(copies, copy, node)
}

/// Returns the bytes of further copies that a disk takes, beside those that are arriving.
pub(super) fn room(watermarks: &Watermarks, disk: &DiskUsage, data_nodes: usize) -> u64 {
    // The watermarks do not keep shards from the only node, as in OpenSearch. It refuses just what
    // cannot be completed.
    let room = if data_nodes > 1 {
        watermarks.room_below(DiskLevel::High, disk)
    } else {
        disk.available
    };
    room.saturating_sub(disk.arriving)
}

/// Returns the source shards that hold the documents of a target shard of a resize. One shard count
/// is a multiple of the other.
pub fn source_shards(shard: u32, targets: u32, sources: u32) -> Range<u32> {
    let first = shard * sources / targets.max(1);
    first..first + (sources / targets.max(1)).max(1)
}

impl ClusterState {
    /// Returns the bytes of further copies that such a disk takes in this cluster; `None` if the
    /// watermarks are off, or the file system reports no size.
    pub fn room_for_copies(&self, disk: &DiskUsage) -> Option<u64> {
        (DISK_THRESHOLD.get(self) && disk.total > 0)
            .then(|| room(&Watermarks::new(self), disk, self.data_nodes() as usize))
    }

    /// Gives the shards of a new index the sizes of their sources, if it is the target of a resize.
    pub(crate) fn expect_resized_shards(&self, index: &IndexMetadata, routing: &mut IndexRouting) {
        let IndexOrigin::Resize { uuid, .. } = &index.origin else {
            return;
        };
        let source_count = self
            .index_by_uuid(uuid)
            .map_or(0, |source| source.number_of_shards());
        for (shard, copies) in (0u32..).zip(&mut routing.shards) {
            let Some(primary) = copies.first_mut() else {
                continue;
            };
            let sources = source_shards(shard, index.number_of_shards(), source_count);
            let bytes_of = |source: u32| shard_bytes(self.copies(uuid, source));
            primary.shard_bytes = sources.clone().map(bytes_of).fold(0, u64::saturating_add);
            // The node of the first source links its files, which takes no space.
            if let Some(node) = self.primary_node(uuid, sources.start)
                && bytes_of(sources.start) > 0
            {
                primary
                    .bytes_on_nodes
                    .insert(node.clone(), bytes_of(sources.start));
            }
        }
    }
}

/// Returns the command that records the reports of the nodes, unless the cluster state is near
/// enough to them.
pub fn update_for(
    state: &ClusterState,
    reports: &BTreeMap<NodeId, DiskReport>,
    now_millis: i64,
) -> Option<UpdateDiskUsage> {
    let watermarks = Watermarks::new(state);
    let room_of = |disk: &DiskUsage| room(&watermarks, disk, state.data_nodes() as usize);
    let mut update = UpdateDiskUsage::default();
    let mut is_due = false;

    for (node, report) in reports {
        let recorded = state.disk_usage.get(node);
        let mut disk = DiskUsage {
            enforced_from: recorded.and_then(|recorded| recorded.enforced_from),
            ..report.usage
        };
        disk.enforced_from = Watermarks::enforced_from(&disk);
        is_due |= recorded.is_none_or(|recorded| {
            recorded.enforced_from != disk.enforced_from
                || has_drifted(room_of(recorded), room_of(&disk), COUNTED_BYTES_MIN)
                || has_drifted(recorded.available, disk.available, COUNTED_BYTES_MIN)
                || recorded.data.abs_diff(disk.data)
                    > (recorded.data / DATA_DRIFT_PART).max(DATA_DRIFT_MIN)
        });
        update.disks.insert(node.clone(), disk);
    }

    // A disk without any room refuses every size alike.
    let smallest_room = update
        .disks
        .values()
        .map(room_of)
        .filter(|room| *room > 0)
        .min()
        .unwrap_or(0);
    let change_min = (smallest_room / ROOM_PART).max(COUNTED_BYTES_MIN);
    let mut has_sizes = false;
    for (uuid, routing) in &state.routing {
        for (shard, copies) in (0u32..).zip(&routing.shards) {
            let recorded = shard_bytes(copies);
            if recorded > 0 {
                has_sizes = true;
                update
                    .leftovers
                    .extend(leftovers(reports, uuid, shard, copies));
            }
            let Some(bytes) =
                reported_bytes(reports, uuid, shard, copies).filter(|bytes| *bytes != recorded)
            else {
                continue;
            };
            let is_far_off = has_drifted(recorded, bytes, change_min);
            is_due |= is_far_off;
            if is_far_off || (recorded > 0 && copies.iter().any(|copy| !copy.is_assigned())) {
                update
                    .shards
                    .entry(uuid.clone())
                    .or_default()
                    .push((shard, bytes));
            }
        }
    }

    // A copy must not wait for ever because the last bytes that it lacked were too few to be
    // recorded.
    (is_due || (has_sizes && places_a_copy(state, &update, now_millis))).then_some(update)
}

fn has_drifted(recorded: u64, now: u64, change_min: u64) -> bool {
    recorded.abs_diff(now) >= (recorded / DRIFT_PART).max(change_min)
}

/// Returns the size of a shard's primary, if that has started and its node has reported.
fn reported_bytes(
    reports: &BTreeMap<NodeId, DiskReport>,
    uuid: &IndexUuid,
    shard: u32,
    copies: &[ShardRouting],
) -> Option<u64> {
    let primary = copies
        .iter()
        .find(|copy| copy.primary && copy.is_started())?;
    Some(reports.get(primary.node.as_ref()?)?.bytes_of(uuid, shard))
}

/// Returns the files that other nodes have of a shard with a copy that no node takes. A recovery
/// would reuse or delete them, and nothing else does while that copy is missing. So they must not
/// keep it from their node, as after `auto_expand_replicas` has forgotten that node.
fn leftovers(
    reports: &BTreeMap<NodeId, DiskReport>,
    uuid: &IndexUuid,
    shard: u32,
    copies: &[ShardRouting],
) -> Vec<(IndexUuid, u32, NodeId, u64)> {
    let Some(copy) = copies
        .iter()
        .find(|copy| !copy.is_assigned() && !copy.is_throttled())
    else {
        return Vec::new();
    };
    let others = reports
        .iter()
        .filter(|(node, _)| copies.iter().all(|copy| copy.node.as_ref() != Some(*node)));
    let present = others.map(|(node, report)| (node, report.bytes_of(uuid, shard)));
    let useful = present.filter(|(node, bytes)| would_need_less(copies, copy, node, *bytes));
    useful
        .map(|(node, bytes)| (uuid.clone(), shard, node.clone(), bytes))
        .collect()
}

fn places_a_copy(state: &ClusterState, update: &UpdateDiskUsage, now_millis: i64) -> bool {
    let assigned = |state: &ClusterState| {
        state
            .routing
            .values()
            .flat_map(|routing| routing.shards.iter().flatten())
            .filter(|copy| copy.is_assigned())
            .count()
    };
    let mut tried = state.clone();
    update.record(&mut tried);
    allocate(&mut tried, &mut Facts::new(0, now_millis), Scope::All);
    assigned(&tried) > assigned(state)
}

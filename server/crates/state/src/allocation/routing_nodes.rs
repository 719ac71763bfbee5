//! The deciders' view of the nodes: their shard copies and their ongoing recoveries.

use super::rules::Rules;
use super::sizes;
use crate::recovery_order::RestoreWave;
use crate::{
    ClusterState, CopyState, DiscoveryNode, DiskFault, DiskPressure, DiskUsage, IndexMetadata,
    ShardRouting, UnassignedReason,
};
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::{IndexUuid, NodeId, Settings};

/// One data node.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct NodeView {
    pub(crate) node: DiscoveryNode,
    /// The copies on the node, excluding relocation sources.
    pub(crate) copies: usize,
    /// Incoming peer recoveries.
    pub(crate) incoming: usize,
    /// Outgoing peer recoveries.
    pub(crate) outgoing: usize,
    /// The primaries that the node is opening or creating.
    pub(crate) initial_primaries: usize,
    /// The primaries that it is restoring or bootstrapping. They take long, so they are counted
    /// apart from those.
    pub(crate) copied_primaries: usize,
    /// Those of them that hold up the rest of a restore.
    pub(crate) first_wave: usize,
    pub(crate) disk: Option<DiskPressure>,
    /// The fault for which its disk takes no documents.
    pub(crate) disk_fault: Option<DiskFault>,
    /// `None` if its disk has not been measured or reports no size, or the watermarks are off.
    pub(crate) space: Option<NodeSpace>,
}

/// The disk of a node, with the bytes of further copies that it takes.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) struct NodeSpace {
    pub(crate) usage: DiskUsage,
    pub(crate) room: u64,
}

impl NodeView {
    pub(crate) fn has_room_for(&self, bytes: u64) -> bool {
        self.space.is_none_or(|space| bytes <= space.room)
    }
}

/// A number of copies, and how many of them are primaries.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Tally {
    pub(crate) copies: usize,
    pub(crate) primaries: usize,
}

impl Tally {
    fn add(&mut self, copy: &ShardRouting, by: isize) {
        shift(&mut self.copies, by);
        shift(&mut self.primaries, if copy.primary { by } else { 0 });
    }
}

/// All data nodes, and the cluster-wide counts.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct RoutingNodes {
    pub(crate) rules: Rules,
    pub(crate) nodes: BTreeMap<NodeId, NodeView>,
    /// For each awareness attribute of the rules, the number of values that nodes have or that are
    /// forced.
    pub(crate) awareness_values: Vec<usize>,
    /// Relocating copies.
    pub(crate) relocating: usize,
    /// The unassigned copies of open indices.
    pub(crate) unassigned: Tally,
    /// The inactive copies of open indices. Relocating copies are active.
    pub(crate) inactive: Tally,
    /// The unassigned primaries that have a rank.
    pub(crate) queued: usize,
}

/// A copy, with the context that the deciders need.
#[derive(Clone, Copy)]
pub(crate) struct Subject<'a> {
    pub(crate) index: &'a IndexMetadata,
    pub(crate) shard: u32,
    /// All copies of the shard.
    pub(crate) copies: &'a [ShardRouting],
    pub(crate) copy: &'a ShardRouting,
    /// The number of copies of the index per node, excluding relocation sources.
    pub(crate) of_index: &'a BTreeMap<NodeId, usize>,
    /// Whether a reroute command moves the copy.
    pub(crate) by_hand: bool,
}

impl Subject<'_> {
    /// Whether the copy is a primary that never had data.
    pub(crate) fn is_new_primary(&self) -> bool {
        let shard = self.index.shards.get(self.shard as usize);
        self.copy.primary
            && !self.copy.is_assigned()
            && shard.is_some_and(|shard| shard.in_sync.is_empty())
    }

    /// Returns the bytes that a node has to receive for the copy; 0 if they are few or unknown.
    pub(crate) fn bytes_needed(&self, node: &NodeId) -> u64 {
        sizes::bytes_needed(self.copies, self.copy, node)
    }

    /// Returns the node where the copy last failed.
    pub(crate) fn failed_at(&self) -> Option<&NodeId> {
        self.copy
            .unassigned
            .as_ref()
            .filter(|why| why.failed_attempts > 0)
            .and_then(|why| why.last_node.as_ref())
    }

    /// Returns the node of the shard's primary, if the primary is started.
    pub(crate) fn primary_node(&self) -> Option<&NodeId> {
        self.copies
            .iter()
            .find(|copy| copy.primary && copy.is_started())
            .and_then(|copy| copy.node.as_ref())
    }
}

impl RoutingNodes {
    /// Returns the nodes and the rules, with nothing counted and no space on their disks.
    pub(super) fn without_copies(state: &ClusterState) -> Self {
        let settings: Settings = state.effective_settings();
        let view = |node: &DiscoveryNode| NodeView {
            node: node.clone(),
            copies: 0,
            incoming: 0,
            outgoing: 0,
            initial_primaries: 0,
            copied_primaries: 0,
            first_wave: 0,
            disk: state.disks.get(&node.id).copied(),
            disk_fault: state.blocking_disk_fault(&node.id),
            space: None,
        };
        let rules = Rules::of(&settings);
        let data = || state.nodes.values().filter(|node| node.is_data());
        let count_values = |attribute: &String| {
            let forced = rules.forced_values.get(attribute).into_iter().flatten();
            data()
                .filter_map(|node| node.attributes.get(attribute))
                .chain(forced)
                .collect::<BTreeSet<_>>()
                .len()
        };
        Self {
            awareness_values: rules.awareness.iter().map(count_values).collect(),
            rules,
            nodes: data().map(|node| (node.id.clone(), view(node))).collect(),
            relocating: 0,
            unassigned: Tally::default(),
            inactive: Tally::default(),
            queued: 0,
        }
    }

    pub(crate) fn of(state: &ClusterState) -> Self {
        let mut routing_nodes = Self::without_copies(state);
        let closed = state
            .indices
            .values()
            .filter(|index| !state.allocates(index));
        let closed: BTreeSet<&IndexUuid> = closed.map(|index| &index.uuid).collect();
        for (uuid, routing) in &state.routing {
            let open = closed.is_empty() || !closed.contains(uuid);
            routing
                .shards
                .iter()
                .for_each(|copies| routing_nodes.count(copies, open, 1));
        }
        routing_nodes.read_space(state);
        routing_nodes
    }

    /// Takes the space on the disks from the state.
    pub(super) fn read_space(&mut self, state: &ClusterState) {
        let data_nodes = self.nodes.len();
        for (id, view) in &mut self.nodes {
            let usage = state
                .disk_usage
                .get(id)
                .filter(|usage| self.rules.disk && usage.total > 0);
            view.space = usage.map(|usage| NodeSpace {
                usage: *usage,
                room: sizes::room(&self.rules.watermarks, usage, data_nodes),
            });
        }
    }

    /// Counts the bytes of a copy that is allocated to a node as arriving there.
    pub(crate) fn reserve(&mut self, node: &NodeId, bytes: u64) {
        if let Some(space) = self
            .nodes
            .get_mut(node)
            .and_then(|view| view.space.as_mut())
        {
            space.usage.arriving = space.usage.arriving.saturating_add(bytes);
            space.room = space.room.saturating_sub(bytes);
        }
    }

    /// Keeps the reservations in the state. They last until the disk is measured again, which a
    /// start of the copy does not do.
    pub(crate) fn store_arriving(&self, state: &mut ClusterState) {
        for (id, usage) in &mut state.disk_usage {
            if let Some(space) = self.nodes.get(id).and_then(|view| view.space) {
                usage.arriving = space.usage.arriving;
            }
        }
    }

    /// Leaves out the copies of branches, so that a drill neither moves a real copy nor keeps one
    /// from its node.
    pub(crate) fn without_branches(mut self, state: &ClusterState) -> Self {
        state
            .branches()
            .flat_map(|index| state.shards(&index.uuid))
            .for_each(|copies| self.count(copies, true, -1));
        self
    }

    /// Adds the copies of a shard to the counts if `by` is 1, or subtracts them if it is -1.
    pub(crate) fn count(&mut self, copies: &[ShardRouting], open: bool, by: isize) {
        for copy in copies {
            self.count_copy(copies, copy, open, by);
        }
    }

    fn count_copy(&mut self, copies: &[ShardRouting], copy: &ShardRouting, open: bool, by: isize) {
        let Some(node) = &copy.node else {
            if open {
                self.unassigned.add(copy, by);
                if copy.rank.is_some() {
                    shift(&mut self.queued, by);
                }
            }
            return;
        };
        if copy.is_target() {
            shift(&mut self.relocating, by);
        } else if copy.state == CopyState::Initializing && open {
            self.inactive.add(copy, by);
        }
        if copy.target_in(copies).is_none()
            && let Some(view) = self.nodes.get_mut(node)
        {
            shift(&mut view.copies, by);
        }
        if open {
            self.count_recovery(copies, copy, by);
        }
    }

    /// Counts the recovery of an initializing copy against the nodes involved.
    fn count_recovery(&mut self, copies: &[ShardRouting], copy: &ShardRouting, by: isize) {
        if copy.state != CopyState::Initializing {
            return;
        }
        let Some(node) = copy.node.as_ref() else {
            return;
        };
        if copy.primary {
            if let Some(view) = self.nodes.get_mut(node) {
                shift(
                    if copy.rank.is_some() {
                        &mut view.copied_primaries
                    } else {
                        &mut view.initial_primaries
                    },
                    by,
                );
                if holds_up_restore(copy) {
                    shift(&mut view.first_wave, by);
                }
            }
            return;
        }
        if let Some(view) = self.nodes.get_mut(node) {
            shift(&mut view.incoming, by);
        }
        let primary = copies
            .iter()
            .find(|copy| copy.primary)
            .and_then(|copy| copy.node.as_ref());
        if let Some(view) = primary.and_then(|primary| self.nodes.get_mut(primary)) {
            shift(&mut view.outgoing, by);
        }
    }

    /// Records that a copy was allocated.
    pub(crate) fn placed(&mut self, copies: &[ShardRouting], copy: &ShardRouting) {
        if let Some(view) = copy.node.as_ref().and_then(|node| self.nodes.get_mut(node)) {
            view.copies += 1;
        }
        // The source of a relocation no longer counts.
        if let Some(source) = copy.source_in(copies) {
            self.relocating += 1;
            if let Some(view) = source
                .node
                .as_ref()
                .and_then(|node| self.nodes.get_mut(node))
            {
                view.copies = view.copies.saturating_sub(1);
            }
        } else {
            self.inactive.add(copy, 1);
        }
        self.count_recovery(copies, copy, 1);
    }

    /// Counts the copies of an index per node, excluding relocation sources.
    pub(crate) fn of_index(shards: &[Vec<ShardRouting>]) -> BTreeMap<NodeId, usize> {
        let mut counts: BTreeMap<NodeId, usize> = BTreeMap::new();
        for copies in shards {
            let staying = copies
                .iter()
                .filter(|copy| copy.target_in(copies).is_none());
            for node in staying.filter_map(|copy| copy.node.clone()) {
                *counts.entry(node).or_default() += 1;
            }
        }
        counts
    }
}

/// A copy that has failed may never succeed, so nothing waits for it.
pub(super) fn holds_up_restore(copy: &ShardRouting) -> bool {
    let has_failed = copy
        .unassigned
        .as_ref()
        .is_some_and(|why| why.reason == UnassignedReason::AllocationFailed);
    !has_failed
        && copy
            .rank
            .is_some_and(|rank| rank.wave == Some(RestoreWave::First))
}

fn shift(count: &mut usize, by: isize) {
    *count = count.saturating_add_signed(by);
}

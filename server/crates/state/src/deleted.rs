//! What replication has deleted and can still bring back. A deleted index is stored as a
//! [retired](crate::retired) one that expires.

use super::allocation::deciders::{Verdict, may_allocate};
use super::allocation::routing_nodes::{NodeView, RoutingNodes, Subject};
use super::allocation::sizes;
use super::definitions::Change;
use super::lost_parts::Part;
use super::retired::Retired;
use super::{ClusterState, DiskLevel, FilledFrom, IndexMetadata, ShardRouting};
use serde::{Deserialize, Serialize};
use std::cell::LazyCell;
use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use tandem_common::settings::catalogue::KEEP_DELETED;
use tandem_common::{IndexUuid, NodeId, feature_level};

/// The most bytes of deleted definitions in the cluster state. Beyond that the oldest go.
const BYTES_MAX: usize = 32 << 20;
/// What an entry costs besides its name and its text.
const ENTRY_BYTES: usize = 128;

/// The deleted definitions, oldest first.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeletedDefinitions(pub VecDeque<Arc<DeletedDefinition>>);

/// A definition as it was before it was deleted or replaced.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct DeletedDefinition {
    /// A random id.
    pub id: String,
    /// The change that brings it back. Without a text, it repeats a deletion that a failover has
    /// undone.
    pub definition: Change,
    /// Whether the leader's definition of that name took its place.
    pub is_replaced: bool,
    /// Whether this cluster gave it up to follow after a failover. It may be a lost write, so it
    /// does not expire.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_lost: bool,
    /// When, in epoch milliseconds.
    pub at_millis: i64,
}

impl DeletedDefinition {
    /// Whether it only notes that an alias, a setting or an index was removed. That is evidence for
    /// a rejoin, and is not listed.
    pub fn is_note(&self) -> bool {
        !self.is_replaced && Part::of(&self.definition).is_some()
    }

    /// Whether its restore deletes a definition or an index again.
    pub fn is_deletion(&self) -> bool {
        self.definition.text.is_none() || Part::of(&self.definition) == Some(Part::Index)
    }
}

impl DeletedDefinitions {
    /// Whether there are none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Adds definitions, and drops the oldest beyond the limit.
    pub(crate) fn extend(&mut self, deleted: Vec<DeletedDefinition>) {
        self.0.extend(deleted.into_iter().map(Arc::new));
        let size = |Change { name, text, .. }: &Change| {
            ENTRY_BYTES + name.len() + text.as_ref().map_or(0, |text| text.len())
        };
        let mut bytes: usize = self.0.iter().map(|one| size(&one.definition)).sum();
        while bytes > BYTES_MAX
            && let Some(oldest) = self.0.pop_front()
        {
            bytes -= size(&oldest.definition);
        }
    }
}

impl ClusterState {
    /// Iterates over the deleted indices that can be restored.
    pub fn deleted_indices(&self) -> impl Iterator<Item = (&IndexUuid, &Arc<Retired>)> {
        self.retired.iter().filter(|(_, retired)| retired.expires)
    }

    /// Iterates over the retired indices, which stay until they are purged.
    pub fn retired_indices(&self) -> impl Iterator<Item = (&IndexUuid, &Arc<Retired>)> {
        self.retired.iter().filter(|(_, retired)| !retired.expires)
    }

    /// Returns when something that was deleted at this time is purged, in epoch milliseconds;
    /// `None` if it is kept.
    pub fn expiry_of(&self, at_millis: i64) -> Option<i64> {
        Some(at_millis.saturating_add(i64::try_from(KEEP_DELETED.get(self)?.as_millis()).ok()?))
    }

    /// The same for a deleted index. One that the archive still lacks stays for as long as the
    /// archive would have kept it.
    pub fn expiry_of_index(&self, retired: &Retired) -> Option<i64> {
        let expiry = self.expiry_of(retired.at_millis)?;
        match self.written_archive() {
            Some(archive) if retired.awaits_archive => {
                let retention_millis = i64::try_from(archive.retention.as_millis()).ok()?;
                Some(expiry.max(retired.at_millis.saturating_add(retention_millis)))
            }
            _ => Some(expiry),
        }
    }

    /// Returns the deleted indices that may be purged without a person, oldest first, each with the
    /// time of its deletion. What may be the source of an unfinished copy is not among them.
    pub fn purgeable_indices(&self) -> Vec<(i64, &IndexUuid)> {
        let is_source = |uuid: &IndexUuid| self.groups.values().any(|group| group.has_source(uuid));
        let is_free = |uuid: &IndexUuid| !is_source(uuid) && !self.snapshots.is_snapshotting(uuid);
        let held: BTreeSet<&IndexUuid> = self
            .replications
            .keys()
            .flat_map(|name| self.deleted_sources_of(name))
            .collect();
        let free = self
            .deleted_indices()
            .filter(|(uuid, _)| is_free(uuid) && !held.contains(uuid));
        Vec::from_iter(
            free.map(|(uuid, retired)| (retired.at_millis, uuid))
                .collect::<BTreeSet<_>>(),
        )
    }

    /// Iterates over the deleted indices that a follower may replace, if its first copy is
    /// unfinished or has failed: it has their name, was resized from them, or is awaited by them.
    /// One that was restored or resized also replaces those whose aliases it has.
    pub fn deleted_sources_of<'a>(
        &'a self,
        follower: &'a str,
    ) -> impl Iterator<Item = &'a IndexUuid> {
        let entry = self.replications.get(follower);
        let copy = entry.and_then(|entry| {
            self.indices
                .get(follower)
                .filter(|index| entry.follows(index))
        });
        let is_complete = copy.is_some_and(|copy| copy.all_shards_have_started());
        let entry = if is_complete { None } else { entry };
        entry.into_iter().flat_map(move |entry| {
            let is_taken = move |name: &String| name == follower || copy.is_some_and(|copy| copy.aliases.contains_key(name));
            let has_filled = move |(connection, index): &(String, String)| {
                *connection == entry.leader_alias && matches!(&entry.filled_from, Some(FilledFrom::Index(source)) if source == index)
            };
            let is_source = move |retired: &Retired| {
                let shares_alias = entry.filled_from.is_some() && retired.aliases.keys().any(is_taken);
                let is_awaited = retired.awaits.contains(&entry.leader_uuid);
                is_taken(&retired.index) || shares_alias || is_awaited || retired.leader.as_ref().is_some_and(has_filled)
            };
            self.deleted_indices().filter(move |(_, retired)| is_source(retired)).map(|(uuid, _)| uuid)
        })
    }

    /// Returns the nodes that need room on their disks: those at the high watermark, those that
    /// only the low one keeps from taking a copy, and those that would take a copy without the
    /// deleted indices that may be purged.
    pub fn nodes_in_need_of_room(&self) -> BTreeSet<&NodeId> {
        if self.feature_level < feature_level::DISK_USAGE {
            return self.nodes_in_need_of_room_by_watermarks();
        }
        let mut nodes: BTreeSet<&NodeId> = self
            .disks
            .iter()
            .filter(|(_, disk)| disk.level >= DiskLevel::High)
            .map(|(node, _)| node)
            .collect();
        let waiting = self.copies_without_node();
        if waiting.is_empty() {
            return nodes;
        }

        let purgeable = self.purgeable_indices();
        let routing_nodes = LazyCell::new(|| RoutingNodes::of(self).without_branches(self));
        for node in self.nodes.keys() {
            let is_on_node = |copies: &[ShardRouting]| {
                copies.iter().any(|copy| copy.node.as_ref() == Some(node))
            };
            let deleted = purgeable
                .iter()
                .flat_map(|(_, uuid)| self.shards(uuid))
                .filter(|copies| is_on_node(copies));
            let deleted_bytes = deleted
                .map(|copies| sizes::shard_bytes(copies))
                .fold(0, u64::saturating_add);
            let room = self
                .disk_usage
                .get(node)
                .and_then(|disk| self.room_for_copies(disk))
                .unwrap_or(u64::MAX);
            let lacks_room = |one: &&WaitingCopy<'_>| {
                let missing = sizes::bytes_needed(one.copies, one.copy, node).saturating_sub(room);
                !is_on_node(one.copies)
                    && (self.disks.contains_key(node) || (1..=deleted_bytes).contains(&missing))
            };
            if waiting
                .iter()
                .filter(lacks_room)
                .any(|one| one.is_allowed_given_room(self, &routing_nodes, node))
            {
                nodes.insert(node);
            }
        }
        nodes
    }

    /// The rule below feature level 13, which asks no decider. It ends drills while commands are
    /// applied, so it cannot change.
    fn nodes_in_need_of_room_by_watermarks(&self) -> BTreeSet<&NodeId> {
        let could_take_copy = |node: &NodeId| {
            let mut shards = self
                .routing
                .iter()
                .filter(|(uuid, _)| !self.retired.contains_key(*uuid))
                .flat_map(|(_, index)| &index.shards);
            shards.any(|copies| {
                copies.iter().any(|copy| !copy.is_assigned())
                    && copies.iter().all(|copy| copy.node.as_ref() != Some(node))
            })
        };
        self.disks
            .iter()
            .filter(|(node, disk)| disk.level >= DiskLevel::High || could_take_copy(node))
            .map(|(node, _)| node)
            .collect()
    }

    /// Returns the copies that no node takes. One that waits for its turn, its node or its primary
    /// is not short of room.
    fn copies_without_node(&self) -> Vec<WaitingCopy<'_>> {
        let is_refused = |copy: &&ShardRouting| {
            let is_delayed = copy
                .unassigned
                .as_ref()
                .is_some_and(|why| why.delayed_until.is_some());
            !copy.is_assigned()
                && !copy.is_throttled()
                && !is_delayed
                && (!copy.primary || copy.rank.is_some())
        };
        let mut waiting = Vec::new();
        for index in self
            .indices
            .values()
            .filter(|index| !self.retired.contains_key(&index.uuid) && self.allocates(index))
        {
            for (shard, copies) in (0u32..).zip(self.shards(&index.uuid)) {
                waiting.extend(copies.iter().filter(is_refused).map(|copy| WaitingCopy {
                    index,
                    shard,
                    copies,
                    copy,
                }));
            }
        }
        waiting
    }
}

/// An unassigned copy, with all copies of its shard.
struct WaitingCopy<'a> {
    index: &'a IndexMetadata,
    shard: u32,
    copies: &'a [ShardRouting],
    copy: &'a ShardRouting,
}

impl WaitingCopy<'_> {
    /// Whether the deciders would let it go to a node if that had an empty disk.
    fn is_allowed_given_room(
        &self,
        state: &ClusterState,
        routing_nodes: &RoutingNodes,
        node: &NodeId,
    ) -> bool {
        let Self {
            index,
            shard,
            copies,
            copy,
        } = *self;
        let Some(view) = routing_nodes.nodes.get(node) else {
            return false;
        };
        let of_index = RoutingNodes::of_index(state.shards(&index.uuid));
        let subject = Subject {
            index,
            shard,
            copies,
            copy,
            of_index: &of_index,
            by_hand: false,
        };
        may_allocate(
            routing_nodes,
            &subject,
            &NodeView {
                disk: None,
                space: None,
                ..view.clone()
            },
        ) != Verdict::No
    }
}

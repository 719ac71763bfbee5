//! Moments. A moment is a consistent cut of a group, with one sequence number per shard. If write A was acknowledged before
//! write B began, then every moment that includes B also includes A.
//!
//! Indices are identified by their UUID in the leader cluster, because a moment may name an index that is not followed yet.

use super::super::LeaderVersions;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::{IndexUuid, SeqNo};

/// The maximum number of moments that a group keeps.
pub const MOMENTS_MAX: usize = 512;
/// The maximum number of sequence numbers in all groups of a cluster.
pub const SEQ_NOS_MAX: usize = 200_000;

/// The indices of a moment, by the UUID of the leader index. Moments share the entries that did not change.
pub type IndexPositions = BTreeMap<IndexUuid, Arc<IndexPosition>>;

/// A consistent state of all indices of a group.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Moment {
    /// The number of the moment in this cluster, from 1.
    pub id: u64,
    /// The wall clock of the cluster that took it, in epoch milliseconds. Only a label, never used to measure delays.
    pub at_millis: i64,
    /// The follower's total time in contact with the leader when the moment was stored, in monotonic milliseconds. Delays are measured on
    /// this clock.
    pub heard_millis: u64,
    /// The indices that the group had on the leader. An index that an earlier moment has and this one lacks was deleted.
    pub indices: IndexPositions,
    /// Set if a gap follows: from this time on the leader's clock until the next moment, the leader's state is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gap_from_millis: Option<i64>,
}

/// One leader index in a moment.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct IndexPosition {
    /// The name of the leader index.
    pub name: String,
    /// The global checkpoint of each shard. Empty if the index was closed.
    pub checkpoints: Vec<SeqNo>,
    /// The versions of its settings and aliases.
    pub versions: LeaderVersions,
    /// The version of its mapping.
    pub mapping_version: u64,
    /// The aliases for which it was the write index. A follower has that flag turned off until it is promoted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub write_aliases: Vec<String>,
}

/// The moments of a group.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Moments {
    /// Oldest first. The list starts at the released moment, or at the common checkpoint if the group has no delay.
    pub kept: Vec<Arc<Moment>>,
    /// The id of the last stored moment; 0 if there was none.
    pub last_id: u64,
    /// The id of the common checkpoint: the newest moment whose sequence numbers are all confirmed.
    pub common: Option<u64>,
    /// The id of the newest moment that a delayed group has released.
    pub released: Option<u64>,
}

impl Moment {
    /// Returns the sequence number of a shard of a leader index.
    pub fn seq_no(&self, leader: &IndexUuid, shard: u32) -> Option<SeqNo> {
        self.indices.get(leader)?.checkpoints.get(shard as usize).copied()
    }

    /// Returns the number of sequence numbers.
    pub fn seq_no_count(&self) -> usize {
        self.indices.values().map(|index| index.checkpoints.len().max(1)).sum()
    }

    /// Returns the indices of this moment that `next` lacks.
    pub fn deleted_by<'a>(&'a self, next: &'a Moment) -> impl Iterator<Item = &'a Arc<IndexPosition>> {
        self.indices.iter().filter(|(uuid, _)| !next.indices.contains_key(*uuid)).map(|(_, index)| index)
    }
}

impl Moments {
    /// Looks up a moment by id.
    pub fn get(&self, id: u64) -> Option<&Arc<Moment>> {
        self.kept.binary_search_by_key(&id, |moment| moment.id).ok().map(|position| &self.kept[position])
    }

    /// The newest moment.
    pub fn newest(&self) -> Option<&Arc<Moment>> {
        self.kept.last()
    }

    /// The common checkpoint.
    pub fn common(&self) -> Option<&Arc<Moment>> {
        self.get(self.common?)
    }

    /// The newest released moment.
    pub fn released(&self) -> Option<&Arc<Moment>> {
        self.get(self.released?)
    }

    /// Whether the newest moment has anything that the released one lacks.
    pub fn holds_back(&self) -> bool {
        self.newest().map(|moment| &moment.indices) != self.released().map(|moment| &moment.indices)
    }

    /// Returns the moment to release next: the newest one that is at least `delay` older than the last stored moment and not after the
    /// common checkpoint. `None` if it is already released.
    pub fn due(&self, delay: Duration) -> Option<&Arc<Moment>> {
        let until = self.newest()?.heard_millis.checked_sub(u64::try_from(delay.as_millis()).ok()?)?;
        let due = self.kept.iter().rev().find(|moment| Some(moment.id) <= self.common && moment.heard_millis <= until)?;
        (Some(due.id) > self.released).then_some(due)
    }

    /// Records that a moment is released, and drops those before it.
    pub fn release(&mut self, id: u64) {
        self.released = self.released.max(Some(id));
        self.kept.retain(|moment| moment.id >= id);
    }

    /// Records that the leader's state is unknown from this time until the moment after the one at `position`.
    pub(crate) fn note_gap(&mut self, position: usize, from_millis: i64) {
        if let Some(moment) = self.kept.get_mut(position).map(Arc::make_mut) {
            moment.gap_from_millis = Some(moment.gap_from_millis.map_or(from_millis, |known| known.min(from_millis)));
        }
    }

    /// Drops the unreleased moments that `is_void` selects, and leaves gaps in their place. Returns whether there were any.
    pub(crate) fn void(&mut self, is_void: impl Fn(&Moment) -> bool) -> bool {
        let count = self.kept.len();
        for moment in std::mem::take(&mut self.kept) {
            if Some(moment.id) <= self.released || !is_void(&moment) {
                self.kept.push(moment);
            } else if let Some(before) = self.kept.len().checked_sub(1) {
                self.note_gap(before, moment.at_millis);
            }
        }
        self.common = self.kept.iter().map(|moment| moment.id).rfind(|id| Some(*id) <= self.common);
        self.kept.len() < count
    }

    /// Drops all moments. Their numbers are not used again.
    pub fn clear(&mut self) {
        *self = Moments { last_id: self.last_id, ..Moments::default() };
    }
}

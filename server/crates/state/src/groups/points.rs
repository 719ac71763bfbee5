//! Consistent points. Each is a cut through a group, with one sequence number per shard. If write A
//! was acknowledged before write B began, then every consistent point that includes B also includes
//! A.
//!
//! Indices are identified by their UUID in the leader cluster, because a consistent point may name
//! an index that is not followed yet.

use super::super::LeaderVersions;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::{IndexUuid, SeqNo};

/// The maximum number of consistent points that a group keeps.
pub const POINTS_MAX: usize = 512;
/// The maximum number of sequence numbers in all groups of a cluster.
pub const SEQ_NOS_MAX: usize = 200_000;

/// The indices of a consistent point, by the UUID of the leader index. Points share the entries
/// that did not change.
pub type IndexPositions = BTreeMap<IndexUuid, Arc<IndexPosition>>;

/// A consistent state of all indices of a group.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ConsistentPoint {
    /// The number of the consistent point in this cluster, from 1.
    pub id: u64,
    /// The wall clock of the cluster that took it, in epoch milliseconds. Only a label, never used
    /// to measure delays.
    pub at_millis: i64,
    /// The follower's total time in contact with the leader when the consistent point was stored,
    /// in monotonic milliseconds. Delays are measured on this clock.
    pub heard_millis: u64,
    /// The indices that the group had on the leader. An index that an earlier point has and this
    /// one lacks was deleted.
    pub indices: IndexPositions,
    /// Set if a gap follows: from this time on the leader's clock until the next consistent point,
    /// the leader's state is unknown.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gap_from_millis: Option<i64>,
}

/// One leader index in a consistent point.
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
    /// The aliases for which it was the write index. A follower has that flag turned off until it
    /// is promoted.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub write_aliases: Vec<String>,
}

/// The consistent points of a group.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ConsistentPoints {
    /// Oldest first. The list starts at the released consistent point, or at the common checkpoint
    /// if the group has no delay.
    pub kept: Vec<Arc<ConsistentPoint>>,
    /// The id of the last stored consistent point; 0 if there was none.
    pub last_id: u64,
    /// The id of the common checkpoint: the newest consistent point whose sequence numbers are all
    /// confirmed.
    pub common: Option<u64>,
    /// The id of the newest consistent point that a delayed group has released.
    pub released: Option<u64>,
}

impl ConsistentPoint {
    /// Returns the sequence number of a shard of a leader index.
    pub fn seq_no(&self, leader: &IndexUuid, shard: u32) -> Option<SeqNo> {
        self.indices
            .get(leader)?
            .checkpoints
            .get(shard as usize)
            .copied()
    }

    /// Returns the number of sequence numbers.
    pub fn seq_no_count(&self) -> usize {
        self.indices
            .values()
            .map(|index| index.checkpoints.len().max(1))
            .sum()
    }

    /// Returns the indices of this consistent point that `next` lacks.
    pub fn deleted_by<'a>(
        &'a self,
        next: &'a ConsistentPoint,
    ) -> impl Iterator<Item = &'a Arc<IndexPosition>> {
        self.indices
            .iter()
            .filter(|(uuid, _)| !next.indices.contains_key(*uuid))
            .map(|(_, index)| index)
    }
}

impl ConsistentPoints {
    /// Looks up a consistent point by id.
    pub fn get(&self, id: u64) -> Option<&Arc<ConsistentPoint>> {
        self.kept
            .binary_search_by_key(&id, |point| point.id)
            .ok()
            .map(|position| &self.kept[position])
    }

    /// The newest consistent point.
    pub fn newest(&self) -> Option<&Arc<ConsistentPoint>> {
        self.kept.last()
    }

    /// The common checkpoint.
    pub fn common(&self) -> Option<&Arc<ConsistentPoint>> {
        self.get(self.common?)
    }

    /// The newest released consistent point.
    pub fn released(&self) -> Option<&Arc<ConsistentPoint>> {
        self.get(self.released?)
    }

    /// Whether the newest consistent point has anything that the released one lacks.
    pub fn holds_back(&self) -> bool {
        self.newest().map(|point| &point.indices) != self.released().map(|point| &point.indices)
    }

    /// Returns the consistent point to release next: the newest one that is at least `delay` older
    /// than the last stored one and not after the common checkpoint. `None` if it is already
    /// released.
    pub fn due(&self, delay: Duration) -> Option<&Arc<ConsistentPoint>> {
        let until = self
            .newest()?
            .heard_millis
            .checked_sub(u64::try_from(delay.as_millis()).ok()?)?;
        let due = self
            .kept
            .iter()
            .rev()
            .find(|point| Some(point.id) <= self.common && point.heard_millis <= until)?;
        (Some(due.id) > self.released).then_some(due)
    }

    /// Records that a consistent point is released, and drops those before it.
    pub fn release(&mut self, id: u64) {
        self.released = self.released.max(Some(id));
        self.kept.retain(|point| point.id >= id);
    }

    /// Records that the leader's state is unknown from this time until the consistent point after
    /// the one at `position`.
    pub(crate) fn note_gap(&mut self, position: usize, from_millis: i64) {
        if let Some(point) = self.kept.get_mut(position).map(Arc::make_mut) {
            point.gap_from_millis = Some(
                point
                    .gap_from_millis
                    .map_or(from_millis, |known| known.min(from_millis)),
            );
        }
    }

    /// Drops the unreleased consistent points that `is_void` selects, and leaves gaps in their
    /// place. Returns whether there were any.
    pub(crate) fn void(&mut self, is_void: impl Fn(&ConsistentPoint) -> bool) -> bool {
        let count = self.kept.len();
        for point in std::mem::take(&mut self.kept) {
            if Some(point.id) <= self.released || !is_void(&point) {
                self.kept.push(point);
            } else if let Some(before) = self.kept.len().checked_sub(1) {
                self.note_gap(before, point.at_millis);
            }
        }
        self.common = self
            .kept
            .iter()
            .map(|point| point.id)
            .rfind(|id| Some(*id) <= self.common);
        self.kept.len() < count
    }

    /// Drops all consistent points. Their numbers are not used again.
    pub fn clear(&mut self) {
        *self = ConsistentPoints {
            last_id: self.last_id,
            ..ConsistentPoints::default()
        };
    }
}

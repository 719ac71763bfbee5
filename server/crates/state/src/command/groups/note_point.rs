//! Stores the consistent points of a group, advances its common checkpoint, and keeps the points
//! within their bounds.

use super::super::delay;
use super::stale;
use crate::groups::{ConsistentPoint, IndexPosition, POINTS_MAX, SEQ_NOS_MAX};
use crate::{ClusterState, IndexMetadata};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tandem_common::{IndexUuid, Result};

/// Stores a consistent point, or advances the common checkpoint, or both.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct NotePoint {
    /// The group.
    pub group: String,
    /// The group's epoch as the submitter saw it.
    pub epoch: u64,
    /// The id of the last consistent point as the submitter saw it. `point` is relative to that
    /// one, and gets the next id.
    pub after: u64,
    /// The new consistent point, if there is one.
    #[serde(rename = "moment")]
    pub point: Option<NewPoint>,
    /// The id of the newest consistent point that is confirmed on every shard, if it has advanced.
    /// It may be the new point.
    pub common: Option<u64>,
    /// The leader indices that no longer exist and whose followers leave the group.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub deleted: Vec<IndexUuid>,
}

/// A consistent point, encoded as its difference from the previous one.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct NewPoint {
    /// The wall clock of the cluster that took it, in epoch milliseconds.
    pub at_millis: i64,
    /// How long the follower has been in contact with the leader since the previous consistent
    /// point, in milliseconds.
    pub elapsed_millis: u64,
    /// The indices that are new or have changed.
    pub changed: BTreeMap<IndexUuid, IndexPosition>,
    /// The indices that are gone.
    pub gone: Vec<IndexUuid>,
    /// The metadata of the leader indices whose versions have changed. Only a delayed group asks
    /// for them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub metadata: Vec<Arc<IndexMetadata>>,
    /// Set if the leader changed while it was not heard: from when on the previous consistent point
    /// may not have been its state.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub gap_from_millis: Option<i64>,
}

impl NewPoint {
    /// Applies this difference to `before` and returns the full consistent point.
    pub fn after(&self, before: Option<&Arc<ConsistentPoint>>, id: u64) -> ConsistentPoint {
        let mut indices = before
            .map(|point| point.indices.clone())
            .unwrap_or_default();
        indices.retain(|uuid, _| !self.gone.contains(uuid));
        indices.extend(
            self.changed
                .iter()
                .map(|(uuid, position)| (uuid.clone(), Arc::new(position.clone()))),
        );
        let heard_millis = before
            .map_or(0, |point| point.heard_millis)
            .saturating_add(self.elapsed_millis);
        ConsistentPoint {
            id,
            at_millis: self.at_millis,
            heard_millis,
            indices,
            gap_from_millis: None,
        }
    }
}

impl NotePoint {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let group = state.followed_group(&self.group)?;
        if group.epoch != self.epoch || group.points.last_id != self.after {
            return Err(stale(&self.group));
        }
        let may_hold_back = group.may_hold_back();
        let seq_nos_max = SEQ_NOS_MAX
            / state
                .groups
                .values()
                .filter(|group| group.is_followed())
                .count()
                .max(1);
        let points = &mut state.group_mut(&self.group)?.points;
        if let Some(new) = &self.point {
            if let Some((before, from_millis)) =
                points.kept.len().checked_sub(1).zip(new.gap_from_millis)
            {
                points.note_gap(before, from_millis);
            }
            points.last_id += 1;
            let point = new.after(points.newest(), points.last_id);
            points.kept.push(Arc::new(point));
        }
        points.common = points
            .common
            .max(self.common.filter(|id| points.get(*id).is_some()));
        if !may_hold_back && let Some(common) = points.common {
            points.kept.retain(|point| point.id >= common);
        }
        points.thin(POINTS_MAX, seq_nos_max);
        self.note_departures(state)?;
        if let Some(new) = &self.point {
            delay::note_point(state, &self.group, &new.metadata);
        }
        Ok(())
    }

    /// Records the deleted leader indices in the group, and drops the records that are no longer
    /// referenced.
    fn note_departures(&self, state: &mut ClusterState) -> Result<()> {
        let followed: BTreeSet<IndexUuid> = state
            .replications
            .values()
            .map(|entry| entry.leader_uuid.clone())
            .collect();
        let group = state.group_mut(&self.group)?;
        group.deleted.extend(self.deleted.iter().cloned());
        group.deleted.retain(|leader| followed.contains(leader));
        let newest = group.points.newest();
        group
            .promoted
            .retain(|leader| newest.is_none_or(|point| point.indices.contains_key(leader)));
        Ok(())
    }
}

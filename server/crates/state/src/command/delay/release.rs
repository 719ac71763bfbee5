//! Releases what a delayed group holds back: deletions, metadata and operations, in one step.

use super::super::retired::delete_with_leader;
use super::super::{DeleteIndex, Facts};
use super::{journal, metadata, names};
use crate::ClusterState;
use crate::groups::ConsistentPoint;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::wording::named_group;
use tandem_common::{Error, IndexUuid, PrimaryTerm, Result};

/// Brings the members of a group to the state that their leaders had at a consistent point.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ReleasePoint {
    /// The group.
    pub group: String,
    /// The group's epoch as the submitter saw it.
    pub epoch: u64,
    /// The consistent point to release. It must be due, and the group must not be paused. `None`
    /// releases everything and ends the delay, which requires `apply_delay` to be zero.
    #[serde(rename = "moment")]
    pub point: Option<u64>,
    /// The follower indices to delete: the consistent point lacks their leader indices, and the
    /// leader cluster has confirmed that they are gone.
    pub deleted: Vec<IndexUuid>,
    /// The highest op term in the translogs of each of them. With it, the index is kept as deleted.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub highest_op_terms: BTreeMap<IndexUuid, PrimaryTerm>,
}

impl ReleasePoint {
    /// Applies the command. On error, `state` may be partly changed, so the caller passes a copy.
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let group = Arc::clone(state.followed_group(&self.group)?);
        let due = group
            .points
            .due(group.options.apply_delay)
            .map(|due| due.id);
        let point = self
            .point
            .and_then(|id| group.points.get(id))
            .filter(|point| Some(point.id) > group.points.released);
        let is_allowed = match self.point {
            Some(id) => point.is_some() && Some(id) <= due && !group.is_paused(),
            None => !group.is_delayed(),
        };
        if group.epoch != self.epoch || !is_allowed {
            return Err(Error::IllegalState {
                reason: format!("{} was changed meanwhile", named_group(&self.group)),
            });
        }
        for name in journal::members(state, &self.group) {
            let Some(uuid) = state.indices.get(&name).map(|index| index.uuid.clone()) else {
                continue;
            };
            if let Some(term) = self.highest_op_terms.get(&uuid) {
                delete_with_leader(state, facts, (&uuid, *term), &self.group)?;
            } else if self.deleted.contains(&uuid) {
                state.replications.remove(&name);
                DeleteIndex { uuids: vec![uuid] }.apply(state)?;
            }
        }
        journal::forget_deleted(state);
        let points = &mut state.group_mut(&self.group)?.points;
        match point {
            Some(point) => points.release(point.id),
            None => points.released = None,
        }
        names::give_free_names(state, &self.group);
        for name in journal::members(state, &self.group) {
            match point {
                Some(point) => release_up_to(state, facts, &name, point),
                None => release_all(state, Some(&mut *facts), &name),
            }
        }
        Ok(())
    }
}

/// Raises the ceilings of a follower to the checkpoints of a consistent point, and applies the
/// metadata of that point.
fn release_up_to(state: &mut ClusterState, facts: &mut Facts, name: &str, point: &ConsistentPoint) {
    journal::begin_holding(state, name);
    let Some(entry) = state.replications.get(name).cloned() else {
        return;
    };
    let Some(leader) = point.indices.get(&entry.leader_uuid) else {
        return;
    };
    let Some(journal) = state
        .journal_mut(&entry.follower_uuid)
        .filter(|journal| journal.first_point <= point.id)
    else {
        return;
    };
    journal.raise(&leader.checkpoints);
    let position = journal.position_at(leader);
    journal.metadata.drain(..position);
    if position > 0
        && let Some(leader) = journal.metadata.first().cloned()
    {
        metadata::take_settings(state, Some(facts), name, &leader);
        metadata::take_mapping(state, name, &leader);
    }
    journal::settle_aliases(state, name);
}

/// Ends the journal of a follower, which lifts its ceilings, and applies the newest metadata.
pub(super) fn release_all(state: &mut ClusterState, facts: Option<&mut Facts>, name: &str) {
    let Some(index) = state
        .indices
        .get(name)
        .filter(|index| state.delays.journals.contains_key(&index.uuid))
        .cloned()
    else {
        return;
    };
    let journal = Arc::make_mut(&mut state.delays)
        .journals
        .remove(&index.uuid);
    let Some(leader) = journal.as_ref().and_then(|journal| journal.metadata.last()) else {
        return;
    };
    metadata::take_settings(state, facts, name, leader);
    metadata::take_mapping(state, name, leader);
    if !index.is_held() {
        metadata::take_aliases(state, name, leader);
    }
}

/// See [`super::DelayCommand::Lift`].
pub(super) fn lift(state: &mut ClusterState, facts: &mut Facts, follower: &IndexUuid) {
    let name = state
        .index_by_uuid(follower)
        .map(|index| index.name.clone());
    if let Some(name) = name.filter(|name| state.group_of_follower(name).is_none()) {
        release_all(state, Some(facts), &name);
    }
}

/// See [`super::DelayCommand::TakeOverrides`].
pub(super) fn take_overrides(state: &mut ClusterState, facts: &mut Facts, follower: &IndexUuid) {
    let name = state
        .index_by_uuid(follower)
        .map(|index| index.name.clone());
    let released = state
        .delays
        .journals
        .get(follower)
        .and_then(|journal| journal.metadata.first())
        .cloned();
    if let (Some(name), Some(released)) = (name, released) {
        metadata::take_settings(state, Some(facts), &name, &released);
    }
}

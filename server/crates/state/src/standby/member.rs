//! The definition that gives a member of a standby group the age of its leader index and its place
//! in its policy.

use crate::definitions::Change;
use crate::groups::Group;
use crate::lifecycle::ManagedIndex;
use crate::streams::RolloverInfo;
use crate::{ClusterState, IndexMetadata};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::settings::catalogue::CREATION_DATE;
use tandem_common::{IndexUuid, Result};

/// What lifecycle policies know of a member.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Member {
    /// When the leader index was created, in epoch milliseconds.
    pub creation_date: i64,
    /// Its rollovers.
    pub rollover_info: BTreeMap<String, RolloverInfo>,
    /// Its policy and progress.
    pub managed: Option<Arc<ManagedIndex>>,
    /// Whether its policy was removed.
    pub is_removed: bool,
}

impl Member {
    /// Returns the name of a member's definition. It has the leader's UUID, so that a new index
    /// does not pass for its predecessor.
    pub fn name(index: &str, leader_uuid: &IndexUuid) -> String {
        format!("{index}/{leader_uuid}")
    }

    /// Returns the name and the definition of an index, if it is a member.
    pub(crate) fn of(
        state: &ClusterState,
        group: &Group,
        index: &IndexMetadata,
    ) -> Option<(String, Member)> {
        let leader_uuid = match state
            .replications
            .get(&index.name)
            .filter(|entry| entry.follows(index))
        {
            Some(entry) => group
                .has_follower(&index.name, entry)
                .then_some(&entry.leader_uuid)?,
            None => (!group.is_followed() && group.covers(index)).then_some(&index.uuid)?,
        };
        let member = Member {
            creation_date: index.creation_date,
            rollover_info: index.rollover_info.clone(),
            managed: state.lifecycle.managed.get(&index.uuid).cloned(),
            is_removed: state.lifecycle.removed.contains(&index.uuid),
        };
        Some((Member::name(&index.name, leader_uuid), member))
    }

    /// Applies a change. Does nothing if the leader index is not followed.
    pub(crate) fn write(state: &mut ClusterState, change: &Change) -> Result<()> {
        change
            .read()?
            .into_iter()
            .for_each(|member| set_member(state, &change.name, member));
        Ok(())
    }
}

fn set_member(state: &mut ClusterState, key: &str, member: Member) {
    let Some((name, leader_uuid)) = key
        .split_once('/')
        .filter(|(name, _)| state.is_standby_member(name))
    else {
        return;
    };
    let Some(entry) = state
        .replications
        .get(name)
        .filter(|entry| entry.leader_uuid.as_str() == leader_uuid)
    else {
        return;
    };
    let Some(index) = state
        .indices
        .get_mut(name)
        .filter(|index| entry.follows(index))
    else {
        return;
    };
    if index.creation_date != member.creation_date || index.rollover_info != member.rollover_info {
        let index = Arc::make_mut(index);
        (index.creation_date, index.rollover_info) = (member.creation_date, member.rollover_info);
        Arc::make_mut(&mut index.settings).set(CREATION_DATE.key, member.creation_date.to_string());
    }
    let lifecycle = Arc::make_mut(&mut state.lifecycle);
    lifecycle
        .managed
        .retain(|uuid, _| *uuid != index.uuid && state.routing.contains_key(uuid));
    lifecycle.removed.remove(&index.uuid);
    if member.is_removed {
        lifecycle.removed.insert(index.uuid.clone());
    }
    lifecycle.count_on_from(member.managed.as_ref().map(|managed| managed.revision));
    lifecycle
        .managed
        .extend(member.managed.map(|managed| (index.uuid.clone(), managed)));
}

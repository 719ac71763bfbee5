//! Maintains the journals: starts one for each member of a delayed group, adds the leader's
//! metadata, and drops unused versions.

use super::super::replication::stale;
use super::{metadata, names};
use crate::delay::Journal;
use crate::{ClusterState, IndexMetadata};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::{IndexUuid, Result, SeqNo, feature_level};

/// Adds the leader's metadata to a journal. A shard submits this before it stores an operation that
/// needs the mapping, so that its whole translog can be applied without the leader.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NoteMetadata {
    /// The follower index.
    pub follower: IndexUuid,
    /// The metadata of its leader index.
    pub leader: Arc<IndexMetadata>,
}

impl NoteMetadata {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let index = state
            .index_by_uuid(&self.follower)
            .filter(|index| state.holds_back(index));
        let name = index
            .map(|index| index.name.clone())
            .ok_or_else(|| stale(&self.leader.name))?;
        if state
            .replications
            .get(&name)
            .is_none_or(|entry| entry.leader_uuid != self.leader.uuid)
        {
            return Err(stale(&name));
        }
        begin_holding(state, &name);
        if let Some(journal) = state.journal_mut(&self.follower) {
            journal.add(&self.leader);
        }
        thin(state, &name);
        Ok(())
    }
}

/// Raises the ceilings of a new journal to the global checkpoints that the primaries had when the
/// journal began. Otherwise a lagging replica would show fewer operations than its primary until
/// the first release.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct LevelCeilings {
    /// The follower index.
    pub follower: IndexUuid,
    /// The journal's first consistent point as the submitter saw it, which a delta resync changes.
    #[serde(rename = "first_moment")]
    pub first_point: u64,
    /// The global checkpoint of each primary.
    pub checkpoints: Vec<SeqNo>,
}

impl LevelCeilings {
    pub(super) fn apply(&self, state: &mut ClusterState) {
        if let Some(journal) = state
            .journal_mut(&self.follower)
            .filter(|journal| journal.first_point == self.first_point)
        {
            journal.raise(&self.checkpoints);
            journal.is_levelled = true;
        }
    }
}

/// Starts the journal of a follower index, if it is a member of a delayed group and has none.
pub(in crate::command) fn begin_holding(state: &mut ClusterState, name: &str) {
    let (Some(index), Some(entry)) = (state.indices.get(name), state.replications.get(name)) else {
        return;
    };
    if state.delays.journals.contains_key(&index.uuid) || !state.holds_back(index) {
        return;
    }
    let uuid = index.uuid.clone();
    let journal = Journal::begin(index, entry);
    Arc::make_mut(&mut state.delays)
        .journals
        .insert(uuid, Arc::new(journal));
    names::hide_if_held(state, name);
    settle_aliases(state, name);
}

/// Updates the journals of a group after it has stored a consistent point. `changed` is the
/// leader's metadata that changed at that point.
pub(in crate::command) fn note_point(
    state: &mut ClusterState,
    group: &str,
    changed: &[Arc<IndexMetadata>],
) {
    forget_deleted(state);
    names::give_free_names(state, group);
    for name in members(state, group) {
        begin_holding(state, &name);
        let Some(entry) = state.replications.get(&name).cloned() else {
            continue;
        };
        if let Some(leader) = changed
            .iter()
            .find(|leader| leader.uuid == entry.leader_uuid)
            && let Some(journal) = state.journal_mut(&entry.follower_uuid)
        {
            journal.add(leader);
        }
        thin(state, &name);
        settle_aliases(state, &name);
    }
}

/// Starts the journal of an index that follows again. The consistent points that its group has by
/// now may be of the history that it gave up.
pub(in crate::command) fn note_following_again(state: &mut ClusterState, name: &str) {
    let Some(first_point) = state
        .group_of_follower(name)
        .map(|group| group.points.last_id + 1)
    else {
        return;
    };
    if state.feature_level < feature_level::DELAY_ACROSS_FORKS {
        return;
    }
    let Some(follower) = state.indices.get(name).map(|index| index.uuid.clone()) else {
        return;
    };
    if state.delays.journals.contains_key(&follower) {
        // It has followed another leader until now.
        Arc::make_mut(&mut state.delays).journals.remove(&follower);
    }
    begin_holding(state, name);
    if let Some(journal) = state.journal_mut(&follower) {
        journal.first_point = first_point;
    }
}

/// Restarts the journal of a follower, because a delta resync brings `shards` to the leader's
/// current state, possibly in another history.
pub(in crate::command) fn note_resync(state: &mut ClusterState, name: &str, shards: &[u32]) {
    let Some(entry) = state.replications.get(name).cloned() else {
        return;
    };
    let first_point = state
        .group_of_follower(name)
        .map_or(0, |group| group.points.last_id + 1);
    let Some(journal) = state.journal_mut(&entry.follower_uuid) else {
        return;
    };
    journal.first_point = first_point;
    journal.ceilings.fill(SeqNo::NONE);
    journal.is_levelled = false;
    journal.forks.retain(|fork| !shards.contains(&fork.shard));
    journal.metadata.truncate(1);
    // Versions from different histories are not comparable, so the leader's next metadata must
    // count as newer.
    if let Some(base) = journal.metadata.first_mut().map(Arc::make_mut) {
        (base.settings_version, base.aliases_version, base.mapping) = (1, 0, Arc::default());
    }
}

/// Returns the names of the members of a group that have an index.
pub(super) fn members(state: &ClusterState, group: &str) -> Vec<String> {
    let Some(group) = state.groups.get(group) else {
        return Vec::new();
    };
    let followers = state.followers_of(group).into_iter();
    followers
        .filter(|(name, entry)| {
            state
                .indices
                .get(*name)
                .is_some_and(|index| entry.follows(index))
        })
        .map(|(name, _)| name.clone())
        .collect()
}

/// Drops the journals and cuts of indices that no longer exist.
pub(super) fn forget_deleted(state: &mut ClusterState) {
    let delays = &mut state.delays;
    let routing = &state.routing;
    if delays
        .journals
        .keys()
        .chain(delays.cuts.keys())
        .any(|uuid| !routing.contains_key(uuid))
    {
        let delays = Arc::make_mut(delays);
        delays.journals.retain(|uuid, _| routing.contains_key(uuid));
        delays.cuts.retain(|uuid, _| routing.contains_key(uuid));
    }
}

/// Keeps a journal within its bound: one version for each consistent point of the group, and two
/// more.
pub(super) fn thin(state: &mut ClusterState, name: &str) {
    let (Some(entry), Some(group)) = (
        state.replications.get(name).cloned(),
        state.group_of_follower(name).cloned(),
    ) else {
        return;
    };
    if state
        .delays
        .journals
        .get(&entry.follower_uuid)
        .is_some_and(|journal| journal.metadata.len() > 2)
        && let Some(journal) = state.journal_mut(&entry.follower_uuid)
    {
        journal.thin(
            group
                .points
                .kept
                .iter()
                .filter_map(|point| point.indices.get(&entry.leader_uuid)),
        );
    }
}

/// Gives a delayed follower its released aliases. An index gets no aliases until its creation is
/// released and it has its real name. An alias therefore covers the same indices as it did on the
/// leader at the released consistent point.
pub(in crate::command) fn settle_aliases(state: &mut ClusterState, name: &str) {
    let (Some(index), Some(entry)) = (state.indices.get(name), state.replications.get(name)) else {
        return;
    };
    let Some(released) = state
        .delays
        .journals
        .get(&index.uuid)
        .and_then(|journal| journal.metadata.first())
        .cloned()
    else {
        return;
    };
    let oldest = state
        .group_of_follower(name)
        .and_then(|group| group.points.kept.first());
    if index.is_held()
        || oldest.is_some_and(|point| !point.indices.contains_key(&entry.leader_uuid))
    {
        metadata::drop_aliases(state, name);
    } else {
        metadata::take_aliases(state, name, &released);
    }
}

//! Keeps the regular indices of this cluster out of the data streams that a group follows. Pure.
//!
//! A stream is made up of the indices that have its name in theirs, so a local one would add its
//! documents, and might take the writes.

use super::compare::Differences;
use super::watch::LeaderState;
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::IndexUuid;
use tandem_state::groups::Group;
use tandem_state::streams::split_backing_name;
use tandem_state::{ClusterState, IndexMetadata};

/// Returns the stream of a backing index, if this cluster has one of that name without any
/// follower.
pub(super) fn local_stream<'a>(state: &ClusterState, index: &'a str) -> Option<&'a str> {
    let (name, _) = split_backing_name(index)?;
    let stream = state.data_streams.get(name)?;
    state
        .backing_indices(stream)
        .all(|backing| state.is_leader_index(backing) && !backing.is_branch())
        .then_some(name)
}

/// Returns the regular indices that the leader lacks, and that are in a followed stream or have the
/// name of a new one. `begun` has the names of the backing indices that begin to follow.
pub(super) fn strays(
    state: &ClusterState,
    group: &Group,
    there: &LeaderState,
    found: &Differences<'_>,
    begun: &[String],
) -> Vec<IndexUuid> {
    // In a delayed group, such an index was promoted alone to undo a mistake.
    if group.is_delayed() {
        return Vec::new();
    }

    let is_removed = |uuid: &IndexUuid| found.removed.iter().any(|(removed, _)| removed == uuid);
    let members = state
        .followers_of(group)
        .into_iter()
        .filter(|(_, entry)| !is_removed(&entry.follower_uuid));
    let mut streams: BTreeSet<&str> = members
        .filter_map(|(name, _)| state.data_stream_of(name))
        .map(|(name, _)| name.as_str())
        .collect();
    let new: BTreeSet<&str> = begun
        .iter()
        .filter_map(|name| split_backing_name(name))
        .map(|(stream, _)| stream)
        .collect();
    streams.extend(new.iter().copied());
    if streams.is_empty() {
        return Vec::new();
    }

    let backing = streams
        .iter()
        .filter_map(|name| state.data_streams.get(*name))
        .flat_map(|stream| state.backing_indices(stream));
    let namesakes = new.iter().filter_map(|name| state.indices.get(*name));
    let on_leader: BTreeSet<String> = there
        .indices
        .iter()
        .filter_map(|index| group.rule.follower_of(&index.name))
        .collect();
    let local = Group::new(
        group.name.clone(),
        group.local_rule(),
        group.options.clone(),
    );
    let is_stray = |index: &&Arc<IndexMetadata>| {
        let is_settled = on_leader.contains(&index.name)
            || found.spared.contains(&index.uuid)
            || is_removed(&index.uuid);
        state.is_leader_index(index) && local.covers(index) && !is_settled
    };
    backing
        .chain(namesakes)
        .filter(is_stray)
        .map(|index| index.uuid.clone())
        .collect()
}

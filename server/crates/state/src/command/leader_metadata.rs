//! Applies the leader's metadata to a member of a group: as the group has taken it, or as a delay
//! releases it from a journal.
//!
//! Nothing here fails, because the operations that are released with the metadata depend on it. An
//! index is not closed for a static setting: each node reopens its copies when it sees one change.

use super::{Facts, UpdateIndexSettings};
use crate::{AliasMetadata, ClusterState, IndexMetadata, IndexState};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::feature_level;
use tandem_common::settings::catalogue::{
    AUTO_EXPAND_REPLICAS, INDEX_HIDDEN, NUMBER_OF_REPLICAS, VERIFIED_BEFORE_CLOSE,
};

/// Applies the mapping, unless the follower has a newer one.
pub(super) fn take_mapping(state: &mut ClusterState, name: &str, leader: &IndexMetadata) {
    if let Some(index) = state
        .indices
        .get_mut(name)
        .filter(|index| index.mapping.version < leader.mapping.version)
    {
        Arc::make_mut(index).replace_mapping(&leader.mapping);
    }
}

/// Applies the settings, with the follower's overrides. The replica count is unchanged if `facts`
/// is `None` or more replicas do not fit.
pub(super) fn take_settings(
    state: &mut ClusterState,
    facts: Option<&mut Facts>,
    name: &str,
    leader: &IndexMetadata,
) {
    let is_member = state
        .replications
        .get(name)
        .is_some_and(|entry| entry.is_in_group());
    if is_member {
        take_state(state, name, leader);
    }
    change_settings(state, facts, name, leader);
    if is_member && state.feature_level >= feature_level::OVERRIDES_BY_CLUSTER {
        remember_replaced_values(state, name, leader);
        remember_leader_placement(state, name, leader);
    }
}

fn remember_replaced_values(state: &mut ClusterState, name: &str, leader: &IndexMetadata) {
    let Some(entry) = state.replications.get(name) else {
        return;
    };
    let mut replaced = crate::overrides::replaced_values(&leader.settings, &entry.overrides);
    // A journal begins with the follower's own metadata. If release 0.12 began it, that has the
    // overrides in place of the leader's values.
    if entry.follower_uuid == leader.uuid {
        let known = replaced
            .iter()
            .filter(|(key, _)| leader.settings.get(key) != entry.overrides.get(key));
        replaced = known
            .map(|(key, value)| (key.to_owned(), value.clone()))
            .collect();
    }
    if let Some(index) = state
        .indices
        .get_mut(name)
        .filter(|index| index.shared_settings != replaced)
        .map(Arc::make_mut)
    {
        index.shared_settings = replaced;
        index.settings_version += 1;
    }
}

fn remember_leader_placement(state: &mut ClusterState, name: &str, leader: &IndexMetadata) {
    let (Some(index), Some(entry)) = (state.indices.get(name), state.replications.get_mut(name))
    else {
        return;
    };
    let placement = crate::overrides::only_shown(leader, &index.settings, &entry.overrides);
    if entry
        .taken
        .as_ref()
        .is_some_and(|taken| taken.leader_placement != placement)
        && let Some(taken) = &mut Arc::make_mut(entry).taken
    {
        taken.leader_placement = placement;
    }
}

fn change_settings(
    state: &mut ClusterState,
    facts: Option<&mut Facts>,
    name: &str,
    leader: &IndexMetadata,
) {
    let (Some(index), Some(entry)) = (state.indices.get(name), state.replications.get_mut(name))
    else {
        return;
    };
    let mut changes = match entry.taken {
        Some(_) => leader.changes_for_member(&entry.overrides, &index.settings),
        None => leader.changes_for_follower(&entry.overrides, &index.settings),
    };
    if state.feature_level < feature_level::FOLLOWER_PLACEMENT {
        leader.copy_node_filters(&entry.overrides, &index.settings, &mut changes);
    }
    if index.is_held() {
        changes.remove(INDEX_HIDDEN.key);
    }
    if entry.taken_over.settings != leader.settings_version {
        Arc::make_mut(entry).taken_over.settings = leader.settings_version;
    }
    let mut update = UpdateIndexSettings {
        uuids: vec![index.uuid.clone()],
        changes,
        preserve_existing: false,
        release: None,
    };
    if update.changes.is_empty() || facts.is_some_and(|facts| update.apply(state, facts).is_ok()) {
        return;
    }
    update.changes.remove(NUMBER_OF_REPLICAS.key);
    update.changes.remove(AUTO_EXPAND_REPLICAS.key);
    if !update.changes.is_empty()
        && let Some(index) = state.indices.get_mut(name).map(Arc::make_mut)
    {
        Arc::make_mut(&mut index.settings).apply(&update.changes);
        index.settings_version += 1;
    }
}

/// Opens or closes the index. Its stores stay open, because the last operations before the leader
/// closed its index may be under way.
fn take_state(state: &mut ClusterState, name: &str, leader: &IndexMetadata) {
    let Some(shared) = state.indices.get_mut(name) else {
        return;
    };
    match leader.state {
        IndexState::Close => state.kept_open.insert(shared.uuid.clone()),
        IndexState::Open => state.kept_open.remove(&shared.uuid),
    };
    if shared.state != leader.state {
        set_state(Arc::make_mut(shared), leader.state);
    }
}

/// Marks an index as open or closed, and leaves its copies where they are.
pub(super) fn set_state(index: &mut IndexMetadata, to: IndexState) {
    index.state = to;
    index.settings_version += 1;
    match to {
        IndexState::Close => {
            _ = Arc::make_mut(&mut index.settings).set(VERIFIED_BEFORE_CLOSE.key, "true")
        }
        IndexState::Open => {
            Arc::make_mut(&mut index.settings).remove(VERIFIED_BEFORE_CLOSE.key);
        }
    }
}

/// Applies the aliases, except those whose name is taken by a local index or data stream, and the
/// rollovers that have moved them.
pub(super) fn take_aliases(state: &mut ClusterState, name: &str, leader: &IndexMetadata) {
    let is_taken_with_group = state
        .replications
        .get(name)
        .is_some_and(|entry| entry.is_in_group());
    if let Some(index) = state
        .indices
        .get_mut(name)
        .filter(|index| is_taken_with_group && index.rollover_info != leader.rollover_info)
    {
        Arc::make_mut(index)
            .rollover_info
            .clone_from(&leader.rollover_info);
    }
    let mut aliases = if is_taken_with_group {
        leader.aliases_for_member()
    } else {
        leader.replicated_aliases()
    };
    aliases.retain(|alias, _| {
        !state.indices.contains_key(alias) && !state.data_streams.contains_key(alias)
    });
    set_aliases(state, name, aliases, leader.aliases_version);
}

/// Removes all aliases of an index.
pub(super) fn drop_aliases(state: &mut ClusterState, name: &str) {
    set_aliases(state, name, BTreeMap::new(), 0);
}

fn set_aliases(
    state: &mut ClusterState,
    name: &str,
    aliases: BTreeMap<String, AliasMetadata>,
    version: u64,
) {
    if let Some(index) = state
        .indices
        .get_mut(name)
        .filter(|index| index.aliases != aliases)
        .map(Arc::make_mut)
    {
        index.aliases = aliases;
        index.aliases_version += 1;
    }
    if let Some(entry) = state
        .replications
        .get_mut(name)
        .filter(|entry| entry.taken_over.aliases != version)
    {
        Arc::make_mut(entry).taken_over.aliases = version;
    }
}

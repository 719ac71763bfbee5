//! Provisional names. A leader index that is deleted and recreated within the delay has two
//! followers, and only one can have the name. The other is a hidden index without aliases, called
//! `.held-<uuid>`; its `index.provided_name` is the real name.

use super::journal::members;
use super::metadata;
use crate::alter::{final_name, is_staged};
use crate::streams::split_backing_name;
use crate::{ClusterState, index_names};
use std::sync::Arc;
use tandem_common::settings::catalogue::{INDEX_HIDDEN, PROVIDED_NAME};

/// Hides an index that has a provisional name.
pub(super) fn hide_if_held(state: &mut ClusterState, name: &str) {
    if let Some(index) = state
        .indices
        .get_mut(name)
        .filter(|index| index.is_held() && !index.is_hidden())
        .map(Arc::make_mut)
    {
        Arc::make_mut(&mut index.settings).set(INDEX_HIDDEN.key, "true");
        index.settings_version += 1;
    }
}

/// Renames the provisionally named members of a group whose real name is now free. If several wait
/// for the same name, it goes to the one whose leader index is the oldest.
pub(super) fn give_free_names(state: &mut ClusterState, group: &str) {
    let Some(points) = state.groups.get(group).map(|group| &group.points) else {
        return;
    };
    let mut waiting: Vec<(usize, String, String)> = Vec::new();
    for name in members(state, group) {
        let (Some(index), Some(entry)) = (state.indices.get(&name), state.replications.get(&name))
        else {
            continue;
        };
        if (index.is_held() || (index.is_staged() && !is_staged(&entry.leader_index)))
            && let Some(first) = points
                .kept
                .iter()
                .position(|point| point.indices.contains_key(&entry.leader_uuid))
        {
            waiting.push((first, final_name(index.wanted_name()).to_owned(), name));
        }
    }
    waiting.sort();
    for (_, wanted, name) in waiting {
        rename(state, &name, &wanted);
    }
}

/// Renames an index, with its replication if it has one, unless the new name is taken. Its nodes
/// reopen its copies.
pub(super) fn rename(state: &mut ClusterState, from: &str, to: &str) {
    if index_names::refuse_taken(state, to).is_err() || state.replications.contains_key(to) {
        return;
    }
    if is_staged(from) {
        return crate::command::alter::take_final_name(state, from);
    }
    let Some(real_name) = state
        .indices
        .get(from)
        .map(|index| index.wanted_name().to_owned())
    else {
        return;
    };
    let Some(index) = super::super::retired::rename(state, from, to) else {
        return;
    };
    let settings = Arc::make_mut(&mut index.settings);
    settings.set(PROVIDED_NAME.key, real_name.as_str());
    // A backing index is hidden under any name.
    if to == real_name && split_backing_name(to).is_none() {
        settings.remove(INDEX_HIDDEN.key);
    }
    if let Some(mut entry) = state.replications.remove(from) {
        // A new epoch restarts the replication tasks, which still use the old name.
        Arc::make_mut(&mut entry).epoch += 1;
        state.replications.insert(to.to_owned(), entry);
    }
    state.release_backing_index(from);
    state.adopt_backing_index(to);
    if to != real_name {
        hide_if_held(state, to);
        metadata::drop_aliases(state, to);
    }
}

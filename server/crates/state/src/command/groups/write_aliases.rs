//! Gives aliases their write indices when a group changes direction. A follower is never a write index, and an alias has at most one.

use crate::{ClusterState, IndexMetadata};
use std::collections::BTreeSet;
use std::sync::Arc;

/// Turns on each write flag that a regular index has from its former leader, unless the alias has a write index. Where two groups in
/// opposite directions share an alias, each cluster thus keeps its own, and gets it back with a failback.
pub(in crate::command) fn resume(state: &mut ClusterState) {
    let (mut taken, mut waiting) = (BTreeSet::new(), Vec::new());
    for index in state.indices.values().filter(|index| state.is_leader_index(index)) {
        for (name, alias) in &index.aliases {
            if alias.is_write_index == Some(true) {
                taken.insert(name.clone());
            } else if alias.writes_when_promoted {
                waiting.push((index.name.clone(), name.clone()));
            }
        }
    }
    for (index, alias) in waiting {
        if taken.insert(alias.clone()) {
            turn_on(state, &index, &alias);
        }
    }
}

/// Makes a promoted index the write index of these aliases, unless an alias already has one.
pub(super) fn restore(state: &mut ClusterState, name: &str, aliases: &[String]) {
    for alias in aliases {
        let is_taken = state.alias(alias).iter().any(|index| index.aliases[alias].is_write_index == Some(true));
        if !is_taken && state.indices.get(name).is_some_and(|index| index.aliases.contains_key(alias)) {
            turn_on(state, name, alias);
        }
    }
}

/// Undoes the rollovers to an index that is dropped because its first copy is not complete: each of its aliases goes back to the index
/// that was last rolled over under it.
pub(super) fn roll_back(state: &mut ClusterState, dropped: &IndexMetadata) {
    for (name, alias) in &dropped.aliases {
        let rolled = state.indices.values().filter_map(|index| Some((index.rollover_info.get(name)?.time, index)));
        let is_live = |(_, index): &(i64, &Arc<IndexMetadata>)| !state.is_retired(index) && state.is_leader_index(index);
        let Some(before) = rolled.filter(is_live).max_by_key(|(time, _)| *time).map(|(_, index)| index.name.clone()) else { continue };
        let was_written = alias.writes_when_promoted || (alias.is_write_index.is_none() && state.alias(name).is_empty());
        if let Some(index) = state.indices.get_mut(&before).filter(|_| was_written).map(Arc::make_mut) {
            index.rollover_info.remove(name);
            index.aliases.insert(name.clone(), alias.clone());
            index.aliases_version += 1;
        }
    }
}

fn turn_on(state: &mut ClusterState, index: &str, alias: &str) {
    if let Some(index) = state.indices.get_mut(index).map(Arc::make_mut) {
        let alias = index.aliases.entry(alias.to_owned()).or_default();
        (alias.is_write_index, alias.writes_when_promoted) = (Some(true), false);
        index.aliases_version += 1;
    }
}

//! Gives aliases their write indices when a group changes direction. A follower is never a write
//! index, and an alias has at most one.

use crate::write_aliases::{Handover, decide};
use crate::{ClusterState, IndexMetadata};
use std::sync::Arc;

/// Turns on each write flag that a regular index has from its former leader, unless the alias has a
/// write index. Where two groups in opposite directions share an alias, each cluster thus keeps its
/// own, and gets it back with a failback.
pub(in crate::command) fn resume(state: &mut ClusterState) {
    let regular: Vec<&Arc<IndexMetadata>> = state
        .indices
        .values()
        .filter(|index| state.is_leader_index(index))
        .collect();
    let mut claims = Vec::new();
    for &index in &regular {
        claims.extend(
            index
                .aliases
                .iter()
                .filter(|(_, alias)| alias.writes_when_promoted)
                .map(|(name, _)| (index, name)),
        );
    }
    let handovers = decide(regular, claims);
    apply(state, handovers);
}

/// Makes a promoted index the write index of these aliases, unless an alias already has one.
pub(super) fn restore(state: &mut ClusterState, name: &str, aliases: &[String]) {
    let Some(index) = state.indices.get(name) else {
        return;
    };
    let handovers = decide(
        state.indices.values(),
        aliases.iter().map(|alias| (index, alias)),
    );
    apply(state, handovers);
}

/// Undoes the rollovers to an index that is dropped because its first copy is not complete: each of
/// its aliases goes back to the index that was last rolled over under it.
pub(super) fn roll_back(state: &mut ClusterState, dropped: &IndexMetadata) {
    for (name, alias) in &dropped.aliases {
        let rolled = state
            .indices
            .values()
            .filter_map(|index| Some((index.rollover_info.get(name)?.time, index)));
        let is_live = |(_, index): &(i64, &Arc<IndexMetadata>)| {
            !state.is_retired(index) && state.is_leader_index(index)
        };
        let Some(before) = rolled
            .filter(is_live)
            .max_by_key(|(time, _)| *time)
            .map(|(_, index)| index.name.clone())
        else {
            continue;
        };
        let was_written = alias.writes_when_promoted
            || (alias.is_write_index.is_none() && state.alias(name).is_empty());
        if was_written && let Some(index) = state.indices.get_mut(&before).map(Arc::make_mut) {
            index.rollover_info.remove(name);
            index.aliases.insert(name.clone(), alias.clone());
            index.aliases_version += 1;
        }
    }
}

fn apply(state: &mut ClusterState, handovers: Vec<Handover>) {
    for Handover {
        index,
        alias,
        metadata,
    } in handovers
    {
        if let Some(index) = state.indices.get_mut(&index).map(Arc::make_mut) {
            index.aliases.insert(alias, metadata);
            index.aliases_version += 1;
        }
    }
}

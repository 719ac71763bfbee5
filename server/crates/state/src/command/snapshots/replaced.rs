//! Keeps a closed index while a snapshot is restored over it, and brings it back if the restore
//! fails. A deletion meanwhile is how a restore is cancelled, so it leaves the closed index among
//! the [deleted](crate::deleted) ones.
//!
//! The restored index takes no write before it is whole, so nothing is lost by going back.

use super::restore::keep_strict;
use crate::allocation::{Scope, allocate};
use crate::command::synchronous;
use crate::facts::Facts;
use crate::push::Push;
use crate::snapshots::{ReplacedIndex, Restore};
use crate::{
    AliasMetadata, ClusterState, IndexMetadata, IndexRouting, Unassigned, UnassignedReason,
};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::{IndexUuid, feature_level};

/// Remembers a closed index that a restore is about to replace.
pub(super) fn keep(state: &mut ClusterState, closed: &Arc<IndexMetadata>, facts: &Facts) {
    if state.feature_level < feature_level::KEPT_UNTIL_RESTORED
        || closed.shards.iter().all(|shard| shard.in_sync.is_empty())
    {
        return;
    }
    let Some(routing) = state.routing.get(&closed.uuid) else {
        return;
    };

    let mut routing = IndexRouting::clone(routing);
    for copies in &mut routing.shards {
        copies.retain(|copy| !copy.is_target());
        for copy in copies.iter_mut().filter(|copy| copy.is_assigned()) {
            copy.unassign(Unassigned::new(
                UnassignedReason::IndexReopened,
                facts.at_millis,
            ));
        }
    }
    let was_kept_open = state.kept_open.contains(&closed.uuid);
    let push = state.pushes.get(&closed.uuid).cloned();
    let replaced = ReplacedIndex {
        index: Arc::clone(closed),
        routing,
        was_kept_open,
        push,
    };
    Arc::make_mut(&mut state.snapshots)
        .replaced
        .insert(closed.uuid.clone(), Arc::new(replaced));
}

/// Gives up the closed index that had this UUID, because its replacement is whole or was deleted.
/// Returns it.
pub(in crate::command) fn forget(
    state: &mut ClusterState,
    uuid: &IndexUuid,
) -> Option<Arc<ReplacedIndex>> {
    if !state.snapshots.replaced.contains_key(uuid) {
        return None;
    }
    Arc::make_mut(&mut state.snapshots).replaced.remove(uuid)
}

/// Says which closed indices come back at the end of a restore, and why. The failures of their
/// shards go with their replacements.
pub(super) fn failure(state: &ClusterState, restore: &Restore) -> Option<String> {
    let replaced = restore
        .indices
        .keys()
        .filter(|uuid| state.snapshots.replaced.contains_key(*uuid));
    let failed: Vec<&Arc<IndexMetadata>> = replaced
        .filter_map(|uuid| state.index_by_uuid(uuid))
        .collect();
    let first = failed.first()?;
    let (shard, _) = (0u32..)
        .zip(&first.shards)
        .find(|(_, shard)| shard.in_sync.is_empty())?;

    let unassigned = state.primary(&first.uuid, shard)?.unassigned.as_ref()?;
    let cause = if unassigned.details.is_empty() {
        "no node accepts it"
    } else {
        &unassigned.details
    };
    let mut reason = format!(
        "[{}] is closed and unchanged, because shard [{shard}] was not restored: {cause}",
        first.name
    );
    if failed.len() > 1 {
        reason.push_str(&format!(
            ". [{}] closed indices in all were not replaced",
            failed.len()
        ));
    }
    Some(reason)
}

/// Puts a closed index back in the place of the one whose restore has failed.
pub(super) fn bring_back(state: &mut ClusterState, facts: &mut Facts, uuid: &IndexUuid) {
    let Some(replaced) = forget(state, uuid) else {
        return;
    };
    let Some(failed) = state.index_by_uuid(uuid).cloned() else {
        return;
    };
    let before = state.clone();

    let (index, routing) = returning(state, &replaced, &failed);
    state.routing.insert(uuid.clone(), routing);
    state.indices.insert(failed.name.clone(), index);
    if replaced.was_kept_open {
        state.kept_open.insert(uuid.clone());
    }
    resume_push(state, &replaced);
    synchronous::index_filled(state, &before, &failed.name, true, facts);
    allocate(state, facts, Scope::All);
}

/// Returns a closed index as it takes the place of its `failed` replacement, with its routing.
pub(in crate::command) fn returning(
    state: &ClusterState,
    replaced: &ReplacedIndex,
    failed: &IndexMetadata,
) -> (Arc<IndexMetadata>, Arc<IndexRouting>) {
    let mut index = IndexMetadata::clone(&replaced.index);
    // The index may have been retired meanwhile.
    index.name.clone_from(&failed.name);
    let has_new_aliases = failed.aliases_version > index.aliases_version + 1;
    index.aliases = if has_new_aliases {
        failed.aliases.clone()
    } else {
        free_aliases(state, &index)
    };
    index.aliases_version = failed.aliases_version + 1;
    index.settings_version = failed.settings_version + 1;
    for (shard, restored) in index.shards.iter_mut().zip(&failed.shards) {
        shard.primary_term = shard.primary_term.max(restored.primary_term);
    }
    keep_strict(state, failed, &mut index);

    let routing = IndexRouting {
        index: index.name.clone(),
        ..replaced.routing.clone()
    };
    (Arc::new(index), Arc::new(routing))
}

/// Undoes the pause that the restore gave a push. One that was put meanwhile has read the
/// replacement, so it ends instead.
fn resume_push(state: &mut ClusterState, replaced: &ReplacedIndex) {
    let uuid = &replaced.index.uuid;
    let Some(present) = state.pushes.get(uuid) else {
        return;
    };
    if !present.has_lost_history {
        state.end_pushed_history(uuid, "has come back after a failed restore");
        return;
    }

    if let Some(former) = replaced
        .push
        .as_ref()
        .filter(|former| former.epoch.wrapping_add(1) == present.epoch)
    {
        let resumed = Push {
            epoch: present.epoch.wrapping_add(1),
            ..Push::clone(former)
        };
        state.pushes.insert(uuid.clone(), Arc::new(resumed));
    }
}

/// Returns the aliases of an index, as far as other indices have not taken their names or their
/// writes during the restore.
fn free_aliases(state: &ClusterState, index: &IndexMetadata) -> BTreeMap<String, AliasMetadata> {
    let mut aliases = index.aliases.clone();
    aliases.retain(|name, _| {
        !state.indices.contains_key(name) && !state.data_streams.contains_key(name)
    });
    for (name, alias) in aliases
        .iter_mut()
        .filter(|(_, alias)| alias.is_write_index == Some(true))
    {
        let others = state.alias(name);
        let is_taken = others.iter().any(|other| {
            other.uuid != index.uuid && other.aliases[name].is_write_index == Some(true)
        });
        alias.is_write_index = Some(!is_taken);
    }
    aliases
}

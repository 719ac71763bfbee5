//! The deletions of indices and the resets of their settings that a rejoin undoes.
//!
//! The leader of a group notes each of them. Without that evidence, they would look like what the
//! new leader has added.

use crate::command::{Command, Facts};
use crate::definitions::Change;
use crate::deleted::DeletedDefinition;
use crate::lost_parts::{self, Part};
use crate::{ClusterState, IndexMetadata};
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::{Settings, feature_level};

/// Returns the notes of the members of a group that `command` is about to delete, and of the
/// settings that it is about to reset.
pub(in crate::command) fn notes_of(state: &ClusterState, command: &Command) -> Vec<Change> {
    if state.feature_level < feature_level::LOST_WRITES || state.groups.is_empty() {
        return Vec::new();
    }
    let is_led = |index: &&Arc<IndexMetadata>| state.group_of_leader(index).is_some();
    let deleted = command.deleted_indices(state).into_iter().filter(is_led);
    let mut notes: Vec<Change> = deleted
        .map(|index| lost_parts::deletion(&index.name, &[]))
        .collect();
    if let Command::UpdateIndexSettings(update) = command
        && !update.preserve_existing
    {
        for index in update
            .uuids
            .iter()
            .filter_map(|uuid| state.index_by_uuid(uuid))
            .filter(is_led)
        {
            let mut after = Settings::clone(&index.settings);
            after.apply(&update.changes);
            let reset = index
                .settings
                .iter()
                .filter(|(key, _)| after.get(key).is_none() && !lost_parts::is_of_one_cluster(key));
            notes.extend(
                reset.map(|(key, _)| lost_parts::removal(Part::Settings, &index.name, [key])),
            );
        }
    }
    notes
}

/// Keeps notes, in place of earlier ones that say the same.
pub(in crate::command) fn keep_notes(
    state: &mut ClusterState,
    facts: &mut Facts,
    notes: Vec<Change>,
) {
    if notes.is_empty() {
        return;
    }
    let names: BTreeSet<&String> = notes.iter().map(|note| &note.name).collect();
    let kept = Arc::make_mut(&mut state.deleted_definitions);
    kept.0.retain(|one| {
        !(one.is_note() && names.contains(&one.definition.name) && notes.contains(&one.definition))
    });
    let at_millis = facts.at_millis;
    let record = |definition| DeletedDefinition {
        id: facts.allocation_id().0,
        definition,
        is_replaced: false,
        is_lost: false,
        at_millis,
    };
    kept.extend(notes.into_iter().map(record).collect());
}

/// Returns the change that resets the settings again which this cluster had reset, and which an
/// index has got back by becoming `after`.
pub(super) fn lost_resets(
    state: &ClusterState,
    before: &IndexMetadata,
    after: &IndexMetadata,
    overrides: &Settings,
) -> Option<Change> {
    let notes = state
        .deleted_definitions
        .0
        .iter()
        .filter(|one| one.is_note() && one.definition.name == before.name);
    let mut keys: BTreeSet<String> = notes
        .flat_map(|one| lost_parts::removed(Part::Settings, &one.definition))
        .collect();
    keys.retain(|key| {
        before.settings.get(key).is_none()
            && after.settings.get(key).is_some()
            && overrides.get(key).is_none()
    });
    (!keys.is_empty()).then(|| {
        lost_parts::removal(
            Part::Settings,
            &before.name,
            keys.iter().map(String::as_str),
        )
    })
}

/// Keeps the deletion of an index as a lost one, if its new follower `name` brings it back. An
/// index that `leader` has got since then is another one.
pub(in crate::command) fn keep_lost_deletion(
    state: &mut ClusterState,
    facts: &mut Facts,
    name: &str,
    leader: &IndexMetadata,
) {
    let is_noted = |one: &Arc<DeletedDefinition>| {
        let is_deletion = one.is_note() && Part::of(&one.definition) == Some(Part::Index);
        is_deletion && one.definition.name == name && leader.creation_date <= one.at_millis
    };
    if !state.deleted_definitions.0.iter().any(is_noted) {
        return;
    }
    let Some(follower) = state.indices.get(name) else {
        return;
    };
    let definition = lost_parts::deletion(name, &[leader.uuid.as_str(), follower.uuid.as_str()]);
    let id = facts.allocation_id().0;
    let kept = Arc::make_mut(&mut state.deleted_definitions);
    kept.0.retain(|one| !is_noted(one));
    kept.extend(vec![DeletedDefinition {
        id,
        definition,
        is_replaced: true,
        is_lost: true,
        at_millis: facts.at_millis,
    }]);
}

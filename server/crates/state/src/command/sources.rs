//! Keeps the aliases of a follower outside a group in their place while what replaces it is not complete.
//!
//! As in a group, every follower first gets the aliases of its leader index, and then they move back to the sources that remain.

use super::groups::{keep_aliases, set_free_aliases};
use super::replication::entry_at;
use crate::groups::Replacements;
use crate::{ClusterState, ReplicationEntry};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::Result;

/// Records what replaces a follower. Once nothing is left, its aliases move in one step.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NoteReplacements {
    /// The follower index's name.
    pub follower_index: String,
    /// The epoch of the replication entry that the submitter saw.
    pub epoch: u64,
    /// As [`ReplicationEntry::replaced_by`].
    pub replacements: Replacements,
    /// Whether its leader index is gone.
    pub is_deleted: bool,
}

impl NoteReplacements {
    /// Whether the command would leave the entry as it is.
    pub fn is_empty_for(&self, entry: &ReplicationEntry) -> bool {
        self.replacements == entry.replaced_by && (!self.is_deleted || entry.aliases_due.as_ref().is_some_and(BTreeMap::is_empty))
    }

    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let entry = entry_at(state, &self.follower_index, self.epoch)?;
        entry.replaced_by.clone_from(&self.replacements);
        if self.is_deleted {
            entry.aliases_due = Some(BTreeMap::new());
        }
        place_aliases(state);
        Ok(())
    }
}

/// Gives the followers the aliases of their leader indices, except those that stay with a source.
pub(super) fn place_aliases(state: &mut ClusterState) {
    let moved: Vec<String> =
        state.replications.iter().filter(|(_, entry)| entry.aliases_due.is_some()).map(|(name, _)| name.clone()).collect();
    for name in moved {
        let Some(entry) = state.replications.get_mut(&name).map(Arc::make_mut) else { continue };
        let uuid = entry.follower_uuid.clone();
        // A group that was put meanwhile has given its members their aliases.
        if let Some(due) = entry.aliases_due.take().filter(|_| entry.taken.is_none()) {
            set_free_aliases(state, &uuid, due);
        }
    }
    let sources = state.replications.iter().filter(|(_, entry)| !entry.replaced_by.is_empty() && entry.taken.is_none());
    let sources: Vec<(String, Replacements)> = sources.map(|(name, entry)| (name.clone(), entry.replaced_by.clone())).collect();
    for (source, replacements) in &sources {
        for name in replacements.values().map(|replacement| &replacement.index).chain([source]) {
            let aliases = state.indices.get(name).map(|index| index.aliases.clone());
            if let Some(entry) = state.replications.get_mut(name).filter(|entry| entry.aliases_due.is_none()) {
                Arc::make_mut(entry).aliases_due = aliases;
            }
        }
        keep_aliases(state, replacements);
    }
}

/// Before a source is deleted: has the copies fetch their aliases again if its name is among them, since they had to leave that one out.
pub(super) fn free_name(state: &mut ClusterState, source: &str) {
    let replacements = state.replications.get(source).map(|entry| entry.replaced_by.clone()).unwrap_or_default();
    for replacement in replacements.values().filter(|replacement| replacement.aliases.contains(source)) {
        if let Some(entry) = state.replications.get_mut(&replacement.index).map(Arc::make_mut) {
            (entry.taken_over.aliases, entry.epoch) = (0, entry.epoch + 1);
        }
    }
}

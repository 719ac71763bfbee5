//! The commands that sync a follower index with its leader: its settings, its aliases, and its deletion.

use super::delete_index::DeleteIndex;
use super::replication::{entry_of, stale};
use super::{Facts, UpdateIndexSettings};
use crate::state::{AliasMetadata, ClusterState, IndexState, LeaderVersions, ReplicationState};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::{Error, Result, Settings};

/// Copies the settings and aliases of a leader index to its follower. The submitter has computed the differences.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SyncFollower {
    /// The follower index's name.
    pub follower_index: String,
    /// The epoch of the replication entry that the submitter saw.
    pub epoch: u64,
    /// The changed settings; null removes one.
    pub changes: Settings,
    /// Whether a changed setting is read only when a store is opened. The index is then closed, and reopened once that is observed.
    pub reopen: bool,
    /// All aliases.
    pub aliases: BTreeMap<String, AliasMetadata>,
    /// The versions of the leader's metadata that this corresponds to.
    pub taken_over: LeaderVersions,
}

/// Replaces the settings that override the leader's. The next [`SyncFollower`] applies them.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ChangeOverrides {
    /// The follower index's name.
    pub follower_index: String,
    /// All of them.
    pub overrides: Settings,
}

/// The leader index was deleted, so its follower is to be deleted too.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct AbandonReplication {
    /// The follower index's name.
    pub follower_index: String,
    /// The epoch of the replication entry that the submitter saw.
    pub epoch: u64,
}

impl SyncFollower {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let entry = entry_of(state, &self.follower_index)?;
        if entry.epoch != self.epoch || entry.state != ReplicationState::Running {
            return Err(stale(&self.follower_index));
        }
        let uuid = entry.follower_uuid.clone();
        // A slow answer of the leader must not undo a newer one.
        let newer = LeaderVersions {
            settings: self.taken_over.settings.max(entry.taken_over.settings),
            aliases: self.taken_over.aliases.max(entry.taken_over.aliases),
        };
        if newer != self.taken_over {
            return Ok(());
        }
        // An alias cannot have the name of an index that is here.
        let aliases: BTreeMap<String, AliasMetadata> = self
            .aliases
            .iter()
            .filter(|(name, _)| !state.indices.contains_key(*name))
            .map(|(name, alias)| (name.clone(), alias.clone()))
            .collect();
        let index = state.indices.values_mut().find(|index| index.uuid == uuid);
        let index = index.map(Arc::make_mut).ok_or_else(|| Error::IndexNotFound { index: self.follower_index.clone() })?;
        if index.aliases != aliases {
            index.aliases = aliases;
            index.aliases_version += 1;
        }
        if self.reopen {
            index.state = IndexState::Close;
        }
        Arc::make_mut(entry_of(state, &self.follower_index)?).taken_over = newer;
        if self.changes.is_empty() {
            return Ok(());
        }
        UpdateIndexSettings { uuids: vec![uuid], changes: self.changes.clone(), preserve_existing: false }.apply(state, facts)
    }
}

impl ChangeOverrides {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let entry = entry_of(state, &self.follower_index)?;
        if entry.state == ReplicationState::Failed {
            return Err(Error::IllegalState { reason: format!("Cannot update settings when in {} state", entry.state.as_str()) });
        }
        let entry = Arc::make_mut(entry);
        entry.overrides = self.overrides.clone();
        // The task of this epoch waits for changes on the leader, whereas that of the next epoch starts with a comparison.
        entry.taken_over.settings = 0;
        entry.epoch += 1;
        Ok(())
    }
}

impl AbandonReplication {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let entry = entry_of(state, &self.follower_index)?;
        if entry.epoch != self.epoch {
            return Err(stale(&self.follower_index));
        }
        let uuid = entry.follower_uuid.clone();
        state.replications.remove(&self.follower_index);
        DeleteIndex { uuids: vec![uuid] }.apply(state)
    }
}

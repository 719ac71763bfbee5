//! The commands that sync a follower index with its leader: its settings, its aliases, and its
//! deletion.

use super::delete_index::DeleteIndex;
use super::replication::{entry_at, entry_of, stale};
use super::{Facts, UpdateIndexSettings, overrides};
use crate::lineage::StatePosition;
use crate::node_filters::{names_nodes, stays_with};
use crate::{
    AliasMetadata, ClusterState, IndexMetadata, IndexState, LeaderVersions, ReplicationState,
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::settings::catalogue::{
    ALONE_AFTER, AUTO_EXPAND_REPLICAS, BLOCKS_METADATA, BLOCKS_READ, BLOCKS_READ_ONLY,
    BLOCKS_READ_ONLY_ALLOW_DELETE, BLOCKS_WRITE, INDEX_ALLOCATION_ENABLE, INDEX_REBALANCE_ENABLE,
    LEADER_INDEX, LEASE_PRUNING, NUMBER_OF_REPLICAS, READ_CONSISTENCY, RETENTION_LEASE_PERIOD,
    SYNCHRONOUS_FOLLOWERS, WAIT_FOR_ACTIVE_SHARDS, scope_of,
};
use tandem_common::settings::{Definition, SettingScope, SettingValue};
use tandem_common::{Error, IndexUuid, PrimaryTerm, Result, Settings};

/// Leader settings that are never replicated, because they are about its own nodes and followers.
/// Overrides may set some of them.
const NOT_COPIED: &[&Definition] = &[
    BLOCKS_READ_ONLY_ALLOW_DELETE.definition(),
    INDEX_REBALANCE_ENABLE.definition(),
    INDEX_ALLOCATION_ENABLE.definition(),
    LEADER_INDEX.definition(),
    SYNCHRONOUS_FOLLOWERS.definition(),
];

/// Leader settings that only the members of a group take, so that they hold after a promotion.
const COPIED_IN_GROUPS: &[&Definition] = &[
    BLOCKS_READ_ONLY.definition(),
    BLOCKS_READ.definition(),
    BLOCKS_WRITE.definition(),
    BLOCKS_METADATA.definition(),
    RETENTION_LEASE_PERIOD.definition(),
    WAIT_FOR_ACTIVE_SHARDS.definition(),
    LEASE_PRUNING.definition(),
    ALONE_AFTER.definition(),
    READ_CONSISTENCY.definition(),
];

/// Whether a setting can change after the index is created.
fn can_change(key: &str) -> bool {
    !matches!(
        scope_of(key),
        Some(SettingScope::IndexPrivate | SettingScope::IndexFinal)
    )
}

/// The parts of a leader's metadata that a follower copies.
impl IndexMetadata {
    /// Returns the settings that are replicated.
    pub fn replicated_settings(&self) -> Settings {
        self.settings_except(COPIED_IN_GROUPS)
    }

    fn settings_except(&self, left_out: &[&Definition]) -> Settings {
        let is_left_out = |key: &str| {
            NOT_COPIED
                .iter()
                .chain(left_out)
                .any(|setting| setting.key == key)
        };
        let wanted = |key: &str| {
            !is_left_out(key)
                && !stays_with(self, key)
                && scope_of(key) != Some(SettingScope::IndexPrivate)
        };
        self.settings
            .iter()
            .filter(|(key, _)| wanted(key))
            .map(|(key, value)| (key.to_owned(), value.clone()))
            .collect()
    }

    /// Returns the versions of the settings and of the aliases.
    pub fn versions(&self) -> LeaderVersions {
        LeaderVersions {
            settings: self.settings_version,
            aliases: self.aliases_version,
        }
    }

    /// Returns the aliases with `is_write_index` turned off.
    pub fn replicated_aliases(&self) -> BTreeMap<String, AliasMetadata> {
        let mut aliases = self.aliases_for_member();
        aliases
            .values_mut()
            .for_each(|alias| alias.writes_when_promoted = false);
        aliases
    }

    /// Returns the aliases with `is_write_index` turned off until a promotion.
    pub(super) fn aliases_for_member(&self) -> BTreeMap<String, AliasMetadata> {
        let mut aliases = self.aliases.clone();
        for alias in aliases
            .values_mut()
            .filter(|alias| alias.is_write_index == Some(true))
        {
            (alias.is_write_index, alias.writes_when_promoted) = (Some(false), true);
        }
        aliases
    }

    /// Returns the changes that make a follower's settings equal to these plus the overrides. Null
    /// removes a setting.
    pub fn changes_for_follower(&self, overrides: &Settings, follower: &Settings) -> Settings {
        self.changes(self.replicated_settings(), overrides, follower)
    }

    /// As [`Self::changes_for_follower`], for a member of a group.
    pub(super) fn changes_for_member(&self, overrides: &Settings, follower: &Settings) -> Settings {
        self.changes(self.settings_except(&[]), overrides, follower)
    }

    /// Adds the changes that give a follower its leader's filters that name nodes, as nodes below
    /// feature level 11 do.
    pub(super) fn copy_node_filters(
        &self,
        overrides: &Settings,
        follower: &Settings,
        changes: &mut Settings,
    ) {
        let mut wanted = Settings::clone(&self.settings);
        wanted.apply(overrides);
        for (key, _) in wanted
            .iter()
            .chain(follower.iter())
            .filter(|(key, _)| names_nodes(key))
        {
            let value = wanted
                .get(key)
                .filter(|value| **value != SettingValue::Null);
            if value != follower.get(key) {
                changes.insert(key, value.cloned().unwrap_or(SettingValue::Null));
            }
        }
    }

    fn changes(&self, mut wanted: Settings, overrides: &Settings, follower: &Settings) -> Settings {
        wanted.apply(overrides);
        let expands = AUTO_EXPAND_REPLICAS.text(&wanted) != "false";
        // These are about the follower's own disks and nodes, so leave them alone.
        let own = |key: &str| {
            (key == BLOCKS_READ_ONLY_ALLOW_DELETE.key || stays_with(self, key))
                && overrides.get(key).is_none()
        };
        let compared =
            |key: &str| can_change(key) && !own(key) && !(expands && key == NUMBER_OF_REPLICAS.key);
        let mut changes = Settings::new();
        for (key, value) in wanted
            .iter()
            .filter(|(key, value)| compared(key) && follower.get(key) != Some(*value))
        {
            if *value != SettingValue::Null || follower.get(key).is_some() {
                changes.insert(key, value.clone());
            }
        }
        for (key, _) in follower.iter().filter(|(key, _)| {
            compared(key) && *key != LEADER_INDEX.key && wanted.get(key).is_none()
        }) {
            changes.insert(key, SettingValue::Null);
        }
        changes
    }
}

/// Copies the settings and aliases of a leader index to its follower. The submitter has computed
/// the differences.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SyncFollower {
    /// The follower index's name.
    pub follower_index: String,
    /// The epoch of the replication entry that the submitter saw.
    pub epoch: u64,
    /// The changed settings; null removes one.
    pub changes: Settings,
    /// Whether a changed setting is read only when a store is opened. The index is then closed, and
    /// reopened once that is observed.
    pub reopen: bool,
    /// All aliases.
    pub aliases: BTreeMap<String, AliasMetadata>,
    /// Those of them that another index keeps from the follower, each with that index.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub aliases_withheld: BTreeMap<String, IndexUuid>,
    /// The versions of the leader's metadata that this corresponds to.
    pub taken_over: LeaderVersions,
    /// The state of the leader that it is from, for a follower outside groups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader_position: Option<StatePosition>,
}

/// Replaces the settings that override the leader's. Dynamic ones apply at once, and the others
/// with the next [`SyncFollower`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ChangeOverrides {
    /// The follower index's name.
    pub follower_index: String,
    /// The complete set of overrides.
    pub overrides: Settings,
}

/// Deletes a follower index because its leader index was deleted.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct AbandonReplication {
    /// The follower index's name.
    pub follower_index: String,
    /// The epoch of the replication entry that the submitter saw.
    pub epoch: u64,
    /// The highest op term in its translogs. With it, the index is kept as deleted.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub highest_op_term: Option<PrimaryTerm>,
    /// The state of the leader that lacks the index.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub position: Option<StatePosition>,
}

impl SyncFollower {
    /// Builds the command for a follower whose settings are `own`.
    pub fn new(
        follower: &str,
        epoch: u64,
        leader: &IndexMetadata,
        overrides: &Settings,
        own: &Settings,
    ) -> Self {
        let changes = leader.changes_for_follower(overrides, own);
        let reopen = changes
            .iter()
            .any(|(key, _)| scope_of(key) == Some(SettingScope::IndexStatic));
        let aliases = leader.replicated_aliases();
        let taken_over = leader.versions();
        Self {
            follower_index: follower.to_owned(),
            epoch,
            changes,
            reopen,
            aliases,
            aliases_withheld: BTreeMap::new(),
            taken_over,
            leader_position: None,
        }
    }

    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let entry = entry_of(state, &self.follower_index)?;
        if entry.epoch != self.epoch
            || entry.state != ReplicationState::Running
            || entry.is_in_group()
        {
            return Err(stale(&self.follower_index));
        }
        let entry = Arc::clone(entry);
        let uuid = entry.follower_uuid.clone();
        // A delay has begun since the submitter read the state.
        if state.delays.journals.contains_key(&uuid) {
            return Err(stale(&self.follower_index));
        }
        // A late response from the leader must not undo a newer one.
        let newer = LeaderVersions {
            settings: self.taken_over.settings.max(entry.taken_over.settings),
            aliases: self.taken_over.aliases.max(entry.taken_over.aliases),
        };
        if newer != self.taken_over {
            return Ok(());
        }
        // An alias cannot have the name of a local index.
        let aliases: BTreeMap<String, AliasMetadata> = self
            .aliases
            .iter()
            .filter(|(name, _)| !state.indices.contains_key(*name))
            .map(|(name, alias)| (name.clone(), alias.clone()))
            .collect();
        let takes_aliases = !state.migration_places_aliases(&self.follower_index);
        let index = state
            .indices
            .matching_mut(|index| index.uuid == uuid)
            .next();
        let index = index
            .map(Arc::make_mut)
            .ok_or_else(|| Error::IndexNotFound {
                index: self.follower_index.clone(),
            })?;
        if takes_aliases && index.aliases != aliases {
            index.aliases = aliases;
            index.aliases_version += 1;
        }
        if self.reopen {
            index.state = IndexState::Close;
        }
        let entry = entry_at(state, &self.follower_index, self.epoch)?;
        (entry.taken_over, entry.aliases_due) = (
            newer,
            (!self.aliases_withheld.is_empty()).then(|| self.aliases.clone()),
        );
        entry.aliases_withheld.extend(self.aliases_withheld.clone());
        state.advance_follower(&self.follower_index, self.leader_position.as_ref());
        if self.changes.is_empty() {
            return Ok(());
        }
        UpdateIndexSettings {
            uuids: vec![uuid],
            changes: self.changes.clone(),
            preserve_existing: false,
            release: None,
        }
        .apply(state, facts)
    }
}

impl ChangeOverrides {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let entry = entry_of(state, &self.follower_index)?;
        if entry.state == ReplicationState::Failed {
            return Err(Error::IllegalState {
                reason: format!(
                    "Cannot update settings when in {} state",
                    entry.state.as_str()
                ),
            });
        }
        overrides::apply_now(
            state,
            facts,
            &self.follower_index,
            &self.overrides,
            overrides::is_dynamic,
        )?;
        let entry = Arc::make_mut(entry_of(state, &self.follower_index)?);
        entry.overrides = self.overrides.clone();
        // The current task only waits for changes on the leader. A new epoch starts a new task,
        // which first compares the settings.
        entry.taken_over.settings = 0;
        entry.epoch += 1;
        Ok(())
    }
}

impl AbandonReplication {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        let entry = entry_of(state, &self.follower_index)?;
        if entry.epoch != self.epoch {
            return Err(stale(&self.follower_index));
        }
        let uuid = entry.follower_uuid.clone();
        let Some(term) = self.highest_op_term else {
            state.replications.remove(&self.follower_index);
            return DeleteIndex { uuids: vec![uuid] }.apply(state);
        };
        let group = state
            .group_of_follower(&self.follower_index)
            .map(|group| group.name.clone())
            .unwrap_or_default();
        let mut changed = state.clone();
        entry_at(&mut changed, &self.follower_index, self.epoch)?
            .leader_position
            .clone_from(&self.position);
        super::sources::free_name(&mut changed, &self.follower_index);
        super::retired::delete_with_leader(&mut changed, facts, (&uuid, term), &group)?;
        changed.replications.remove(&self.follower_index);
        *state = changed;
        Ok(())
    }
}

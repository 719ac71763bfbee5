//! Keeps the names that a migration selects as the old cluster has them, for as long as that leads.

use super::retired::{delete_with_leader, retire};
use super::snapshots::SnapshotCommand;
use super::{AliasChange, Command, Facts, UpdateAliases, changed_by};
use crate::migration::{Migration, Phase};
use crate::retired::RetiredReason;
use crate::{ClusterState, IndexMetadata, IndexOrigin, IndexState, write_aliases};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::settings::catalogue::{BLOCKS_READ_ONLY, BLOCKS_WRITE};
use tandem_common::{Error, IndexUuid, PrimaryTerm, Result, Settings, feature_level};

/// Drops copies, and changes aliases and definitions, at once, so that no search sees half of a
/// swap.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct MigrationStep {
    /// The connection to the old cluster.
    pub alias: String,
    /// The phase that the submitter has seen.
    pub phase: Phase,
    /// The copies that give up their names.
    pub dropped: Vec<DroppedCopy>,
    /// The changes of the aliases of the others.
    pub aliases: Vec<AliasChange>,
    /// The commands that store and delete definitions. One that fails is passed over, so that it
    /// cannot hold the rest up.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub definitions: Vec<Command>,
}

/// A copy that gives up its name. Its documents are kept.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct DroppedCopy {
    /// The index.
    pub uuid: IndexUuid,
    /// The highest op term in its translogs.
    pub highest_op_term: PrimaryTerm,
    /// Why it is retired, and stays until it is purged. Without a reason it counts as deleted, and
    /// expires.
    pub reason: Option<RetiredReason>,
}

impl MigrationStep {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        if state
            .migrations
            .get(&self.alias)
            .is_none_or(|migration| migration.phase != self.phase)
        {
            return Err(Error::IllegalState {
                reason: format!("the migration from [{}] has gone on", self.alias),
            });
        }
        let mut changed = state.clone();
        for DroppedCopy {
            uuid,
            highest_op_term,
            reason,
        } in &self.dropped
        {
            match reason {
                Some(reason) => retire(
                    &mut changed,
                    facts,
                    (uuid, *highest_op_term),
                    "",
                    reason.clone(),
                )?,
                None => delete_with_leader(&mut changed, facts, (uuid, *highest_op_term), "")?,
            }
        }
        UpdateAliases {
            changes: self.aliases.clone(),
        }
        .apply(&mut changed)?;
        for command in &self.definitions {
            let _ = command.apply(&mut changed, facts);
        }
        *state = changed;
        Ok(())
    }
}

/// Refuses a change that would never reach the old cluster, although that leads or is about to.
pub(super) fn refuse_fenced(state: &ClusterState, command: &Command) -> Result<()> {
    if state.feature_level < feature_level::MIGRATION_PATTERN || state.migrations.is_empty() {
        return Ok(());
    }
    let find = |is_it: &dyn Fn(&Arc<Migration>) -> bool| {
        state
            .migrations
            .iter()
            .find(|(_, one)| is_it(one))
            .map(|(alias, _)| alias)
    };
    if let Some(index) = command
        .created_index()
        .filter(|index| !matches!(index.origin, IndexOrigin::Leader { .. }))
        && let Some(alias) =
            find(&|migration| !migration.phase.leads_here() && migration.selects(&index.name))
    {
        let reason = format!(
            "index [{}] cannot be created here while [{alias}] takes the writes of a migration that selects it; create it there, or \
             exclude it from the migration",
            index.name
        );
        return Err(Error::Forbidden { reason });
    }
    if let Command::Snapshot(snapshot) = command
        && let SnapshotCommand::StartRestore(restore) = &**snapshot
    {
        for index in &restore.indices {
            if let Some(alias) = find(&|migration| would_take_writes(state, migration, index)) {
                let reason = format!(
                    "index [{}] cannot be restored here while [{alias}] takes the writes of a migration to it or to its write alias; \
                     restore it there, or without aliases under a name that the migration does not select",
                    index.name
                );
                return Err(Error::Forbidden { reason });
            }
        }
    }
    if disturbs_rollback(state, command) {
        for name in changed_by(state, command).0 {
            let is_going_back = |migration: &Migration| {
                matches!(migration.phase, Phase::DrainingPush | Phase::Restoring)
            };
            let is_new = matches!(command, Command::RestoreRetired(_));
            let is_its = |migration: &Migration| {
                migration.indices.contains_key(&name) || (is_new && migration.selects(&name))
            };
            if let Some(alias) = find(&|migration| is_going_back(migration) && is_its(migration)) {
                return Err(Error::Forbidden {
                    reason: format!(
                        "index [{name}] cannot be changed while it is rolled back to [{alias}]"
                    ),
                });
            }
        }
    }
    Ok(())
}

/// Whether a restored index would take writes that belong to the old cluster. It has the blocks of
/// its snapshot, not of what it replaces.
fn would_take_writes(
    state: &ClusterState,
    migration: &Migration,
    restored: &IndexMetadata,
) -> bool {
    let replaced = state.indices.get(&restored.name);
    if replaced.is_some_and(|index| migration.has_left(index) && BLOCKS_WRITE.get(&index.settings))
    {
        return true;
    }
    if migration.phase.leads_here() {
        return false;
    }
    let is_own = |index: &Arc<IndexMetadata>| {
        migration
            .ledger
            .own
            .as_ref()
            .map_or(!migration.has(index), |own| own.contains(&index.uuid))
    };
    let is_moving = |alias: &String| {
        state
            .indices
            .values()
            .any(|index| index.aliases.contains_key(alias) && migration.has(index))
    };
    (migration.selects(&restored.name) && !replaced.is_some_and(is_own))
        || write_aliases::of(restored).iter().any(is_moving)
}

/// Whether a command changes what a rollback has checked or sent, or the blocks that it relies on.
fn disturbs_rollback(state: &ClusterState, command: &Command) -> bool {
    match command {
        Command::UpdateAliases(_) | Command::DeleteIndex(_) | Command::RestoreRetired(_) => true,
        Command::SetIndexState(change) => change.state != IndexState::Open,
        Command::UpdateIndexSettings(update) => update
            .uuids
            .iter()
            .filter_map(|uuid| state.index_by_uuid(uuid))
            .any(|index| {
                let mut after = Settings::clone(&index.settings);
                after.apply(&update.changes);
                (BLOCKS_WRITE.get(&index.settings) && !BLOCKS_WRITE.get(&after))
                    || BLOCKS_READ_ONLY.get(&index.settings) != BLOCKS_READ_ONLY.get(&after)
            }),
        _ => false,
    }
}

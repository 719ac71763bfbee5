//! Keeps the names that a migration selects as the old cluster has them, for as long as that leads.

use super::retired::{delete_with_leader, retire};
use super::{AliasChange, Command, Facts, UpdateAliases, changed_by};
use crate::migration::{Migration, Phase};
use crate::retired::RetiredReason;
use crate::{ClusterState, IndexOrigin};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::{Error, IndexUuid, PrimaryTerm, Result, feature_level};

/// Drops copies, and changes aliases and definitions, at once, so that no search sees half of a swap.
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
    /// The commands that store and delete definitions. One that fails is passed over, so that it cannot hold the rest up.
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
    /// Why it is retired, and stays until it is purged. Without a reason it counts as deleted, and expires.
    pub reason: Option<RetiredReason>,
}

impl MigrationStep {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        if state.migrations.get(&self.alias).is_none_or(|migration| migration.phase != self.phase) {
            return Err(Error::IllegalState { reason: format!("the migration from [{}] has gone on", self.alias) });
        }
        let mut changed = state.clone();
        for DroppedCopy { uuid, highest_op_term, reason } in &self.dropped {
            match reason {
                Some(reason) => retire(&mut changed, facts, (uuid, *highest_op_term), "", reason.clone())?,
                None => delete_with_leader(&mut changed, facts, (uuid, *highest_op_term), "")?,
            }
        }
        UpdateAliases { changes: self.aliases.clone() }.apply(&mut changed)?;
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
    let find = |is_it: &dyn Fn(&Arc<Migration>) -> bool| state.migrations.iter().find(|(_, one)| is_it(one)).map(|(alias, _)| alias);
    if let Some(index) = command.created_index().filter(|index| !matches!(index.origin, IndexOrigin::Leader { .. }))
        && let Some(alias) = find(&|migration| !migration.phase.leads_here() && migration.selects(&index.name))
    {
        let reason = format!(
            "index [{}] cannot be created here while [{alias}] takes the writes of a migration that selects it; create it there, or \
             exclude it from the migration",
            index.name
        );
        return Err(Error::Forbidden { reason });
    }
    if matches!(command, Command::UpdateAliases(_) | Command::DeleteIndex(_)) {
        for name in changed_by(state, command).0 {
            let is_going_back = |migration: &Migration| matches!(migration.phase, Phase::DrainingPush | Phase::Restoring);
            if let Some(alias) = find(&|migration| is_going_back(migration) && migration.indices.contains_key(&name)) {
                return Err(Error::Forbidden { reason: format!("index [{name}] cannot be changed while it is rolled back to [{alias}]") });
            }
        }
    }
    Ok(())
}

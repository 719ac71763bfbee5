//! Changes pushes and migrations. Each change replaces a whole entry, and only the one that its
//! submitter has seen.

use crate::ClusterState;
use crate::migration::Migration;
use crate::push::Push;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::{Error, IndexUuid, Result};

/// Puts, changes or removes the push of an index.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ChangePush {
    /// The index.
    pub uuid: IndexUuid,
    /// The epoch of the present push; `None` if there must be none.
    pub seen: Option<u64>,
    /// The push from now on.
    pub push: Option<Push>,
}

/// Puts, changes or removes a migration.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ChangeMigration {
    /// The connection to the old cluster.
    pub alias: String,
    /// The revision of the present migration; `None` if there must be none.
    pub seen: Option<u64>,
    /// The migration from now on. Its revision is set here.
    pub migration: Option<Migration>,
}

fn changed(what: &str) -> Error {
    Error::named(
        "version_conflict_engine_exception",
        409,
        format!("{what} was changed meanwhile"),
    )
}

impl ChangePush {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let index = state
            .index_by_uuid(&self.uuid)
            .ok_or_else(|| Error::IndexNotFound {
                index: self.uuid.to_string(),
            })?;
        if state.pushes.get(&self.uuid).map(|push| push.epoch) != self.seen {
            return Err(changed(&format!("the push of [{}]", index.name)));
        }
        let before = state.pushes.remove(&self.uuid);
        if let Some(mut push) = self.push.clone() {
            // The task of another shard may have stored its number since the submitter looked.
            for (shard, count) in before
                .iter()
                .flat_map(|before| before.snapshot_documents.iter().enumerate())
            {
                push.raise_snapshot_documents(shard, *count);
            }
            state.pushes.insert(self.uuid.clone(), Arc::new(push));
        }
        Ok(())
    }
}

impl ChangeMigration {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        if state
            .migrations
            .get(&self.alias)
            .map(|migration| migration.revision)
            != self.seen
        {
            return Err(changed(&format!("the migration from [{}]", self.alias)));
        }
        let revision = self.seen.map_or(0, |seen| seen + 1);
        match &self.migration {
            Some(migration) => state.migrations.insert(
                self.alias.clone(),
                Arc::new(Migration {
                    revision,
                    ..migration.clone()
                }),
            ),
            None => state.migrations.remove(&self.alias),
        };
        Ok(())
    }
}

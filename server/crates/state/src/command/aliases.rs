//! Adds and removes aliases. The changes of one command are atomic.

use super::DeleteIndex;
use crate::{AliasMetadata, ClusterState, index_names};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::{Error, IndexUuid, Result, budget};

/// Changes aliases. The submitter has validated and expanded the names; the checks that depend on
/// the state are made here.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct UpdateAliases {
    /// The changes, in order.
    pub changes: Vec<AliasChange>,
}

/// One change.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum AliasChange {
    /// Adds an alias to an index, or replaces its definition.
    Add {
        /// The index.
        uuid: IndexUuid,
        /// The alias.
        alias: String,
        /// The definition of the alias.
        metadata: AliasMetadata,
    },
    /// Removes an alias from an index, if present.
    Remove {
        /// The index.
        uuid: IndexUuid,
        /// The alias.
        alias: String,
    },
    /// Deletes an index, so that an alias can take its name.
    RemoveIndex {
        /// The index.
        uuid: IndexUuid,
    },
}

impl UpdateAliases {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let mut changed = state.clone();
        for change in &self.changes {
            budget::spend(1 + changed.indices.len() / 16);
            match change {
                AliasChange::RemoveIndex { uuid } => DeleteIndex {
                    uuids: vec![uuid.clone()],
                }
                .apply(&mut changed)?,
                AliasChange::Add {
                    uuid,
                    alias,
                    metadata,
                } => {
                    let index = index_mut(&mut changed, uuid)?;
                    if index.aliases.get(alias) != Some(metadata) {
                        index.aliases.insert(alias.clone(), metadata.clone());
                        index.aliases_version += 1;
                    }
                }
                AliasChange::Remove { uuid, alias } => {
                    let index = index_mut(&mut changed, uuid)?;
                    if index.aliases.remove(alias).is_some() {
                        index.aliases_version += 1;
                    }
                }
            }
        }
        let mut checked = BTreeSet::new();
        for change in &self.changes {
            if let AliasChange::Add { alias, .. } = change
                && checked.insert(alias)
            {
                budget::spend(changed.indices.len());
                check(&changed, alias)?;
            }
        }
        *state = changed;
        Ok(())
    }
}

fn index_mut<'a>(
    state: &'a mut ClusterState,
    uuid: &IndexUuid,
) -> Result<&'a mut crate::IndexMetadata> {
    let index = state
        .indices
        .matching_mut(|index| index.uuid == *uuid)
        .next();
    index
        .map(Arc::make_mut)
        .ok_or_else(|| Error::IndexNotFound {
            index: uuid.to_string(),
        })
}

/// Checks that the indices of an alias are consistent with each other.
fn check(state: &ClusterState, alias: &str) -> Result<()> {
    if let Some(index) = state.indices.get(alias) {
        return Err(Error::AliasIsIndex {
            name: alias.to_owned(),
            uuid: index.uuid.clone(),
        });
    }
    if state.data_streams.contains_key(alias) {
        return Err(index_names::name_clash(alias));
    }
    let with = |wanted: fn(&AliasMetadata) -> bool, is: bool| -> Vec<&str> {
        let of = state.alias(alias).into_iter();
        of.filter(|index| index.aliases.get(alias).is_some_and(wanted) == is)
            .map(|index| index.name.as_str())
            .collect()
    };
    let writes = with(|metadata| metadata.is_write_index == Some(true), true);
    if writes.len() > 1 {
        return Err(Error::illegal_argument(format!(
            "alias [{alias}] has more than one write index [{}]",
            writes.join(",")
        )));
    }
    let hidden = |metadata: &AliasMetadata| metadata.is_hidden == Some(true);
    let hides = with(hidden, true);
    let shows = with(hidden, false);
    if !hides.is_empty() && !shows.is_empty() {
        return Err(Error::illegal_argument(format!(
            "alias [{alias}] has is_hidden set to true on indices [{}] but does not have is_hidden set to true on indices [{}]; alias must have the same is_hidden setting on all indices",
            hides.join(","),
            shows.join(",")
        )));
    }
    Ok(())
}

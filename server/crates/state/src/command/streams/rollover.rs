//! Rollover. One change creates the new index and makes it the write index, so a writer always
//! finds exactly one write index.

use crate::command::{AliasChange, CreateIndex, Facts, UpdateAliases};
use crate::streams::RolloverInfo;
use crate::{AliasMetadata, ClusterState, IndexMetadata, index_names};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::{Error, IndexUuid, Result};

/// Gives an alias or a data stream a new write index.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Rollover {
    /// The alias or data stream.
    pub target: String,
    /// The write index against which the submitter evaluated the conditions.
    pub old: IndexUuid,
    /// The new write index.
    pub index: CreateIndex,
    /// The rollover conditions that the old index has met, by name.
    pub met_conditions: BTreeMap<String, String>,
}

impl Rollover {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        // Of two concurrent rollovers, the second usually fails here, as in OpenSearch.
        index_names::refuse_taken(state, &self.index.name)?;
        let old = Arc::clone(index_names::write_index(state, &self.target)?);
        if old.uuid != self.old {
            return Err(Error::illegal_argument(format!(
                "the write index of [{}] has changed to [{}] meanwhile",
                self.target, old.name
            )));
        }
        let mut changed = state.clone();
        self.index.apply(&mut changed, facts)?;
        match old.aliases.get(&self.target) {
            Some(alias) => UpdateAliases {
                changes: self.alias_changes(&old, alias),
            }
            .apply(&mut changed)?,
            None => changed.adopt_backing_index(&self.index.name),
        }
        if let Some(old) = changed.indices.get_mut(&old.name) {
            let info = RolloverInfo {
                time: facts.at_millis,
                met_conditions: self.met_conditions.clone(),
            };
            Arc::make_mut(old)
                .rollover_info
                .insert(self.target.clone(), info);
        }
        *state = changed;
        Ok(())
    }

    /// An alias with `is_write_index: true` stays on the old index for reads. Any other alias moves
    /// to the new index.
    fn alias_changes(&self, old: &IndexMetadata, metadata: &AliasMetadata) -> Vec<AliasChange> {
        let uuid = old.uuid.clone();
        let alias = self.target.clone();
        let of_old = match metadata.is_write_index {
            Some(true) => AliasChange::Add {
                uuid,
                alias,
                metadata: AliasMetadata {
                    is_write_index: Some(false),
                    ..metadata.clone()
                },
            },
            _ => AliasChange::Remove { uuid, alias },
        };
        vec![
            of_old,
            AliasChange::Add {
                uuid: self.index.uuid.clone(),
                alias: self.target.clone(),
                metadata: metadata.clone(),
            },
        ]
    }
}

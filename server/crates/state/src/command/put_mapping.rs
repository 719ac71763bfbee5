//! Mapping updates. They are merged here rather than by the submitter, so that two shards that see
//! a new field at the same time agree on its type.

use super::feature_level::check_merged_mapping;
use crate::ClusterState;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::sync::Arc;
use tandem_common::{Error, IndexUuid, Result};
use tandem_mapping::{Mapping, MappingRules};

/// Merges a mapping body into the mappings of several indices, atomically.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PutMapping {
    /// The indices.
    pub uuids: Vec<IndexUuid>,
    /// `{"properties": …}` as text, which preserves JSON numbers and ordering.
    pub body: String,
}

/// Replaces a follower's mapping with a newer one from the leader. The versions are copied too, so
/// that they mean the same in both clusters. Also stores a mapping that the submitter has merged
/// because [`PutMapping`] cannot merge it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ReplaceMapping {
    /// The follower index.
    pub uuid: IndexUuid,
    /// The leader's mapping.
    pub mapping: Mapping,
    /// The state of the leader that it is from, for a follower outside groups.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub leader_position: Option<Box<crate::lineage::StatePosition>>,
}

impl PutMapping {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let body: Value = tandem_common::json::parse(self.body.as_bytes())?;
        let mut merged = Vec::new();
        for uuid in &self.uuids {
            let Some(index) = state.index_by_uuid(uuid) else {
                return Err(Error::IndexNotFound {
                    index: uuid.to_string(),
                });
            };
            let mapping = index
                .mapping
                .merge(&body, &MappingRules::of_command(&index.settings))?;
            check_merged_mapping(state, &mapping)?;
            merged.push((index.name.clone(), mapping));
        }
        for (name, mapping) in merged {
            if let Some(index) = state.indices.get_mut(&name)
                && *index.mapping != mapping
            {
                Arc::make_mut(index).mapping = mapping.into_shared();
            }
        }
        Ok(())
    }
}

impl ReplaceMapping {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let index = state
            .indices
            .matching_mut(|index| index.uuid == self.uuid)
            .next();
        let Some(index) = index else {
            return Err(Error::IndexNotFound {
                index: self.uuid.to_string(),
            });
        };
        // A late response from the leader must not remove newer fields.
        if self.mapping.version > index.mapping.version {
            Arc::make_mut(index).replace_mapping(&self.mapping);
            let name = index.name.clone();
            state.advance_follower(&name, self.leader_position.as_deref());
        }
        Ok(())
    }
}

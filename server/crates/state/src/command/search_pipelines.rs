//! Search pipelines. The submitter has already validated them.

use crate::ClusterState;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::sync::Arc;
use tandem_common::{Error, Result, pattern};

/// Stores a search pipeline, replacing any with the same id.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PutSearchPipeline {
    /// The pipeline's id.
    pub id: String,
    /// The definition as it was sent.
    pub definition: Value,
}

/// Deletes search pipelines.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct DeleteSearchPipelines {
    /// An id or a wildcard pattern.
    pub pattern: String,
}

impl PutSearchPipeline {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        state
            .search_pipelines
            .insert(self.id.clone(), Arc::new(self.definition.clone()));
        Ok(())
    }
}

impl DeleteSearchPipelines {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let before = state.search_pipelines.len();
        state
            .search_pipelines
            .retain(|id, _| !pattern::matches(&self.pattern, id));
        if state.search_pipelines.len() == before && self.pattern != "*" {
            return Err(Error::ResourceNotFound {
                reason: format!("pipeline [{}] is missing", self.pattern),
            });
        }
        Ok(())
    }
}

//! Changes ingest pipelines. The submitter has already validated them.

use super::Facts;
use crate::state::ClusterState;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::sync::Arc;
use tandem_common::{Error, Result, pattern};

/// Changes ingest pipelines.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum IngestCommand {
    /// Stores a pipeline, replacing any with the same id.
    Put {
        /// The pipeline's id.
        id: String,
        /// The definition as it was sent.
        definition: Value,
    },
    /// Deletes pipelines.
    Delete {
        /// An id or a wildcard pattern.
        pattern: String,
    },
}

impl IngestCommand {
    /// The source of the command in `_cluster/pending_tasks`.
    pub(super) fn source(&self) -> String {
        match self {
            IngestCommand::Put { id, .. } => format!("put-pipeline-{id}"),
            IngestCommand::Delete { pattern } => format!("delete-pipeline-{pattern}"),
        }
    }

    pub(super) fn apply(&self, state: &mut ClusterState, _facts: &mut Facts) -> Result<()> {
        match self {
            IngestCommand::Put { id, definition } => {
                // Shippers store their pipelines at every start. The same `Arc` keeps the compiled pipeline and its statistics.
                if state.ingest_pipelines.get(id).is_none_or(|known| **known != *definition) {
                    state.ingest_pipelines.insert(id.clone(), Arc::new(definition.clone()));
                }
            }
            IngestCommand::Delete { pattern: wanted } => {
                let before = state.ingest_pipelines.len();
                state.ingest_pipelines.retain(|id, _| !pattern::matches(wanted, id));
                if state.ingest_pipelines.len() == before && wanted != "*" {
                    return Err(Error::ResourceNotFound { reason: format!("pipeline [{wanted}] is missing") });
                }
            }
        }
        Ok(())
    }
}

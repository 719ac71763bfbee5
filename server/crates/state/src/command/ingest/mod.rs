//! Changes ingest pipelines. The submitter has already validated them.

use super::Facts;
use crate::ClusterState;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::sync::Arc;
use tandem_common::settings::catalogue::{DEFAULT_PIPELINE, FINAL_PIPELINE};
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
                state.awaited_pipelines.remove(id);
                // Log shippers store their pipelines at every start. Keeping the same `Arc`
                // preserves the compiled pipeline and its statistics.
                if state
                    .ingest_pipelines
                    .get(id)
                    .is_none_or(|known| **known != *definition)
                {
                    state
                        .ingest_pipelines
                        .insert(id.clone(), Arc::new(definition.clone()));
                }
            }
            IngestCommand::Delete { pattern: wanted } => {
                let before = state.ingest_pipelines.len();
                state
                    .ingest_pipelines
                    .retain(|id, _| !pattern::matches(wanted, id));
                if state.ingest_pipelines.len() == before && wanted != "*" {
                    return Err(Error::ResourceNotFound {
                        reason: format!("pipeline [{wanted}] is missing"),
                    });
                }
            }
        }
        Ok(())
    }
}

/// Records the pipelines that indices and templates refer to when an upgrade enables ingest
/// pipelines. Earlier releases stored those settings but ignored them, and the upgrade must not
/// make writes to those indices fail.
pub(super) fn await_named_pipelines(state: &mut ClusterState) {
    let templates = &state.templates;
    let of_indices = state.indices.values().map(|index| &*index.settings);
    let of_components = templates
        .components
        .values()
        .filter_map(|component| component.template.settings.as_ref());
    let of_composable = templates
        .composable
        .values()
        .filter_map(|composable| composable.template.as_ref()?.settings.as_ref());
    let of_legacy = templates.legacy.values().map(|legacy| &legacy.settings);
    for settings in of_indices
        .chain(of_components)
        .chain(of_composable)
        .chain(of_legacy)
    {
        for id in [
            DEFAULT_PIPELINE.text(settings),
            FINAL_PIPELINE.text(settings),
        ] {
            if id != DEFAULT_PIPELINE.default && !state.ingest_pipelines.contains_key(id) {
                state.awaited_pipelines.insert(id.to_owned());
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::Command;
    use super::super::tests::{cluster_with, create, facts, joined_as};
    use super::*;
    use serde_json::json;

    #[test]
    fn a_pipeline_that_was_named_before_the_upgrade_is_awaited_until_it_is_stored() {
        let mut index = create("a", 1, 0);
        index.settings.set(DEFAULT_PIPELINE.key, "of-index");
        let mut state = cluster_with(&[joined_as("n1", 1), Command::CreateIndex(index)]);
        let legacy = Arc::make_mut(&mut state.templates)
            .legacy
            .entry("t".to_owned())
            .or_default();
        Arc::make_mut(legacy)
            .settings
            .set(FINAL_PIPELINE.key, "of-template");
        joined_as("n1", 2).apply(&mut state, &mut facts()).unwrap();
        assert!(state.awaited_pipelines.is_empty());

        state.feature_level = 3;
        joined_as("n1", 3).apply(&mut state, &mut facts()).unwrap();
        assert_eq!(
            Vec::from_iter(&state.awaited_pipelines),
            ["of-index", "of-template"]
        );
        let put = IngestCommand::Put {
            id: "of-index".to_owned(),
            definition: json!({"processors": []}),
        };
        put.apply(&mut state, &mut facts()).unwrap();
        assert_eq!(Vec::from_iter(&state.awaited_pipelines), ["of-template"]);
    }
}

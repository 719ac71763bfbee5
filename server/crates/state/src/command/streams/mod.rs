//! Creates and deletes data streams, rolls over data streams and aliases, and creates the targets
//! of resizes.

mod resize;
mod rollover;
#[cfg(test)]
mod tests;

pub use resize::Resize;
pub(super) use resize::refuse_sources_in_use;
pub use rollover::Rollover;

use super::{CreateIndex, DeleteIndex, Facts};
use crate::{ClusterState, index_names};
use serde::{Deserialize, Serialize};
use tandem_common::{Error, Result};

/// Rolls over or resizes an index, or changes data streams.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum StreamCommand {
    /// Creates a data stream.
    Create {
        /// Its name.
        name: String,
        /// Its first backing index.
        index: Box<CreateIndex>,
    },
    /// Deletes data streams with their backing indices. Unknown names are ignored.
    Delete {
        /// Their names.
        names: Vec<String>,
    },
    /// Gives an alias or a data stream a new write index.
    Rollover(Box<Rollover>),
    /// Creates an index that is filled from another one.
    Resize(Box<Resize>),
}

impl StreamCommand {
    /// The source of the command in `_cluster/pending_tasks`.
    pub(super) fn source(&self) -> String {
        match self {
            StreamCommand::Create { name, .. } => format!("create-data-stream [{name}]"),
            StreamCommand::Delete { names } => format!("remove-data-stream [{}]", names.join(",")),
            StreamCommand::Rollover(command) => format!(
                "rollover_index of [{}] to target [{}]",
                command.target, command.index.name
            ),
            StreamCommand::Resize(command) => {
                format!("create-index [{}], cause [resize]", command.index.name)
            }
        }
    }

    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        match self {
            StreamCommand::Create { name, index } => create(name, index, state, facts),
            StreamCommand::Delete { names } => {
                let streams = names.iter().filter_map(|name| state.data_streams.get(name));
                let uuids = streams
                    .flat_map(|stream| state.backing_indices(stream))
                    .map(|index| index.uuid.clone())
                    .collect();
                DeleteIndex { uuids }.remove(state)
            }
            StreamCommand::Rollover(command) => command.apply(state, facts),
            StreamCommand::Resize(command) => command.apply(state, facts),
        }
    }
}

fn create(
    name: &str,
    index: &CreateIndex,
    state: &mut ClusterState,
    facts: &mut Facts,
) -> Result<()> {
    if state.data_streams.contains_key(name) {
        return Err(Error::AlreadyExists {
            reason: format!("data_stream [{name}] already exists"),
        });
    }
    if index_names::exists(state, name) || index.aliases.contains_key(name) {
        return Err(index_names::name_clash(name));
    }
    // The template may have changed since the submitter read it.
    state.templates.for_stream(state.name_for_templates(name))?;
    index.apply(state, facts)?;
    state.adopt_backing_index(&index.name);
    Ok(())
}

//! Stored scripts. The submitter has already validated them.

use crate::ClusterState;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::script::StoredScript;
use tandem_common::{Error, Result};

/// Stores a script, replacing any with the same id.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct PutScript {
    /// The script's id.
    pub id: String,
    /// The script.
    pub script: StoredScript,
}

/// Deletes a stored script.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct DeleteScript {
    /// The script's id.
    pub id: String,
}

impl PutScript {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        Arc::make_mut(&mut state.scripts).insert(self.id.clone(), self.script.clone());
        Ok(())
    }
}

impl DeleteScript {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let missing = || Error::ResourceNotFound {
            reason: format!(
                "stored script [{}] does not exist and cannot be deleted",
                self.id
            ),
        };
        Arc::make_mut(&mut state.scripts)
            .remove(&self.id)
            .ok_or_else(missing)?;
        Ok(())
    }
}

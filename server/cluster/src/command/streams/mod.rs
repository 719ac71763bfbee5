//! Rolls over or resizes an index, or changes data streams.

use super::Facts;
use crate::state::ClusterState;
use serde::{Deserialize, Serialize};
use tandem_common::Result;

/// Rolls over or resizes an index, or changes data streams.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum StreamCommand {}

impl StreamCommand {
    /// The source of the command in `_cluster/pending_tasks`.
    pub(super) fn source(&self) -> String {
        match *self {}
    }

    pub(super) fn apply(&self, _state: &mut ClusterState, _facts: &mut Facts) -> Result<()> {
        match *self {}
    }
}

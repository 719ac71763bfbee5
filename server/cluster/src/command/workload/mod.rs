//! Changes workload groups.

use super::Facts;
use crate::state::ClusterState;
use serde::{Deserialize, Serialize};
use tandem_common::Result;

/// Changes workload groups.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum WorkloadCommand {}

impl WorkloadCommand {
    /// The source of the command in `_cluster/pending_tasks`.
    pub(super) fn source(&self) -> String {
        match *self {}
    }

    pub(super) fn apply(&self, _state: &mut ClusterState, _facts: &mut Facts) -> Result<()> {
        match *self {}
    }
}

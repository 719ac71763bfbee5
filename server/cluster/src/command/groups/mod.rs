//! The commands of replication groups.

use super::Facts;
use crate::state::ClusterState;
use serde::{Deserialize, Serialize};
use tandem_common::Result;

/// Changes replication groups or their moments.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum GroupCommand {}

impl GroupCommand {
    pub(super) fn apply(&self, _state: &mut ClusterState, _facts: &mut Facts) -> Result<()> {
        match *self {}
    }
}

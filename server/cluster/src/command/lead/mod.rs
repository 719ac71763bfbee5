//! The commands of automatic failover.

use super::Facts;
use crate::state::ClusterState;
use serde::{Deserialize, Serialize};
use tandem_common::Result;

/// Changes the lead of a group, or the vote of this cluster.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum LeadCommand {}

impl LeadCommand {
    pub(super) fn apply(&self, _state: &mut ClusterState, _facts: &mut Facts) -> Result<()> {
        match *self {}
    }
}

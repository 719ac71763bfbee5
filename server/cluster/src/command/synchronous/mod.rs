//! The commands of synchronous followers.

use super::Facts;
use crate::state::ClusterState;
use serde::{Deserialize, Serialize};
use tandem_common::Result;

/// Changes the part that a synchronous follower has in the writes of an index.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum SynchronousCommand {}

impl SynchronousCommand {
    pub(super) fn apply(&self, _state: &mut ClusterState, _facts: &mut Facts) -> Result<()> {
        match *self {}
    }
}

//! The commands of delayed followers.

use super::Facts;
use crate::state::ClusterState;
use serde::{Deserialize, Serialize};
use tandem_common::Result;

/// Changes what a delayed follower holds back.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum DelayCommand {}

impl DelayCommand {
    pub(super) fn apply(&self, _state: &mut ClusterState, _facts: &mut Facts) -> Result<()> {
        match *self {}
    }
}

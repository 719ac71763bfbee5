//! Sets the option `alone_after` of a group, on either side.

use crate::ClusterState;
use crate::command::FenceRelease;
use crate::groups::AloneAfter;
use serde::{Deserialize, Serialize};
use tandem_common::Result;

/// Stores a value, unless the group has a later one. No task restarts for it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SetAloneAfter {
    /// The group.
    pub group: String,
    /// The value.
    pub alone_after: AloneAfter,
    /// Why it may lift a write fence. Nodes below feature level 12 do not read it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub release: Option<FenceRelease>,
}

impl SetAloneAfter {
    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        let version = state.version;
        let group = state.group_mut(&self.group)?;
        group.options.alone_after = group.options.alone_after.or_later(self.alone_after);
        // This answers the follower's poll, and its next confirmation then says that it has the
        // value.
        if let Some(part) = &mut group.confirmed {
            part.changed = version + 1;
        }
        Ok(())
    }
}

//! On the leader of a synchronous group: records how far its follower has the metadata.

use crate::ClusterState;
use crate::groups::MetadataPart;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use tandem_common::Result;

/// Records that the follower has committed the metadata of a version of this cluster's state.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ConfirmMetadata {
    /// The group.
    pub group: String,
    /// The UUID of the follower cluster.
    pub follower: String,
    /// The version.
    pub version: u64,
    /// The indices that it could not take.
    pub unfollowed: BTreeSet<String>,
    /// As [`MetadataPart::keeps_sources`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub keeps_sources: bool,
}

impl ConfirmMetadata {
    /// Returns the metadata sync state after this command, or `None` if it changes nothing.
    pub fn next_part(&self, state: &ClusterState) -> Option<MetadataPart> {
        let group = state.groups.get(&self.group)?;
        if group.is_followed()
            || !group.options.synchronous
            || group.peer.uuid != self.follower
            || self.version > state.version
        {
            return None;
        }
        let next = match &group.confirmed {
            Some(part) => part.after_confirmation(self.version, &self.unfollowed),
            // The follower has just been upgraded. It stays an in-sync standby, and changes wait
            // for it from now on.
            None => MetadataPart {
                is_awaited: true,
                unfollowed: self.unfollowed.clone(),
                ..MetadataPart::joining(state.version)
            },
        };
        let next = MetadataPart {
            keeps_sources: self.keeps_sources,
            ..next
        };
        (Some(&next) != group.confirmed.as_ref()).then_some(next)
    }

    pub(super) fn apply(&self, state: &mut ClusterState) -> Result<()> {
        if let Some(next) = self.next_part(state) {
            state.group_mut(&self.group)?.confirmed = Some(next);
        }
        Ok(())
    }
}

/// Records that a change is about to be acknowledged without the follower, unless that has
/// confirmed the last one meanwhile.
pub(super) fn go_alone(state: &mut ClusterState, group: &str) -> Result<()> {
    if let Some(part) = state
        .group_mut(group)?
        .confirmed
        .as_mut()
        .filter(|part| part.confirmed < part.changed)
    {
        part.is_awaited = false;
    }
    Ok(())
}

/// Records a change of metadata that is not in the cluster state. The files are read for each
/// version that the follower gets, so it has them once it confirms this one.
pub(super) fn note_changed_files(state: &mut ClusterState, group: &str) -> Result<()> {
    let version = state.version + 1;
    if let Some(part) = &mut state.group_mut(group)?.confirmed {
        part.changed = version;
    }
    Ok(())
}

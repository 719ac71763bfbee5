//! Hidden indices in replication. Patterns leave them out, but an index that is hidden while it is
//! replicated stays in: otherwise its writes would stop waiting for the follower and for the lead,
//! while that follower may still take over.

use crate::alter::final_name;
use crate::streams::split_backing_name;
use crate::{ClusterState, IndexMetadata};
use std::sync::Arc;
use tandem_common::{IndexUuid, feature_level};

impl IndexMetadata {
    /// Whether the patterns of groups and rules skip the index because it is hidden. A backing
    /// index goes by its data stream instead.
    pub fn is_hidden_from_replication(&self) -> bool {
        self.is_hidden()
            && !self.stays_replicated
            && split_backing_name(final_name(&self.name)).is_none()
    }

    /// Sets [`Self::stays_replicated`] after the settings have changed. `stays` is
    /// [`ClusterState::stays_if_hidden`] from before.
    pub(crate) fn note_hiding(&mut self, stays: bool) {
        self.stays_replicated =
            stays && self.is_hidden() && split_backing_name(final_name(&self.name)).is_none();
    }
}

impl ClusterState {
    /// Whether patterns still match an index if it is hidden after its next change.
    pub(crate) fn stays_if_hidden(&self, index: &IndexMetadata) -> bool {
        if index.is_hidden() {
            return index.stays_replicated;
        }
        self.feature_level >= feature_level::REPLACEMENTS
            && (!self.is_leader_index(index)
                || self.group_of_leader(index).is_some()
                || !self.asking_followers(index).is_empty())
    }

    /// Lets patterns match those of these indices that are hidden.
    pub(crate) fn keep_replicated(&mut self, uuids: &[IndexUuid]) {
        for index in self
            .indices
            .matching_mut(|index| uuids.contains(&index.uuid) && index.is_hidden_from_replication())
        {
            Arc::make_mut(index).stays_replicated = true;
        }
    }
}

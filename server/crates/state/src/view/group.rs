//! The state of a group, and of the leader indices that have no member in it.

use crate::ClusterState;
use crate::groups::Group;
use std::collections::BTreeMap;
use tandem_common::IndexUuid;

impl Group {
    /// Whether the follower of this leader index was promoted without the rest of the group.
    pub fn has_promoted(&self, leader_index: &IndexUuid) -> bool {
        self.promoted.contains(leader_index)
    }

    /// Whether this leader index is deleted, while its follower still exists outside the group.
    pub fn has_lost(&self, leader_index: &IndexUuid) -> bool {
        self.deleted.contains(leader_index)
    }

    /// Whether both versions of a group know of the same deleted leader indices.
    pub fn has_same_deletions(&self, other: &Group) -> bool {
        self.deleted == other.deleted
    }

    /// Returns why the follower could not apply the metadata of a leader index, by follower name.
    pub fn follow_errors(&self) -> &BTreeMap<String, String> {
        &self.unfollowed
    }

    /// Whether the follower has to compare its metadata again although the leader reports no
    /// change.
    pub fn is_unsettled(&self) -> bool {
        !(self.unfollowed.is_empty() && self.replacements.is_empty() && self.promoted.is_empty())
    }
}

impl ClusterState {
    /// Whether voters decide which cluster takes the writes of a group.
    pub fn has_automatic_failover(&self, group: &Group) -> bool {
        self.candidacy(&group.name)
            .is_some_and(|candidacy| candidacy.record().is_automatic())
    }
}

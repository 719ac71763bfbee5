//! What the writes of a leader index wait for.

use crate::groups::Group;
use crate::synchronous::{FollowerPart, PartState};
use crate::{ClusterState, IndexMetadata};
use tandem_common::{IndexUuid, planted};

/// Keeps an index from acknowledging writes while another cluster may have taken it over.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WriteFence {
    /// The leader index.
    pub index: IndexUuid,
    /// The name or UUID by which the index knows the other cluster.
    pub cluster: String,
    /// How it works.
    pub kind: FenceKind,
}

/// How a [`WriteFence`] works.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FenceKind {
    /// Every write waits without a time limit for an in-sync follower. A promoted follower confirms
    /// none.
    InSyncFollower,
    /// The first write to a restored or resized index waits without a time limit until the follower
    /// follows that index.
    NewIndex,
    /// The other cluster has won the leader lease.
    Lease,
}

impl ClusterState {
    /// Returns the fences of an index. A follower and a retired index have none, because they take
    /// no writes anyway.
    pub fn write_fences(&self, index: &IndexMetadata) -> Vec<WriteFence> {
        let mut fences = Vec::new();
        if !self.is_leader_index(index) || self.is_retired(index) {
            return fences;
        }
        let fence = |cluster: &str, kind| WriteFence {
            index: index.uuid.clone(),
            cluster: cluster.to_owned(),
            kind,
        };
        for (key, part) in self.synchronous.parts_of(&index.uuid) {
            if part.state == PartState::Complete && self.alone_after(index, key).is_none() {
                fences.push(fence(key, FenceKind::InSyncFollower));
            }
        }
        if let Some(candidacy) = self
            .lead_over(&index.name)
            .filter(|candidacy| !candidacy.is_holder())
        {
            fences.push(fence(candidacy.other(), FenceKind::Lease));
        }
        planted!(NewIndexFenceUnguarded, return fences);
        if let Some(group) = self
            .group_of_leader(index)
            .filter(|group| self.is_fenced(group, index) && group.awaited_metadata().is_some())
        {
            fences.push(fence(&group.peer.uuid, FenceKind::NewIndex));
        }
        fences
    }

    /// Whether an index was restored or resized in a synchronous group, and has neither been copied
    /// nor taken a write since.
    pub fn awaits_first_write(&self, index: &IndexUuid) -> bool {
        self.synchronous.fenced.contains(index)
    }

    /// Returns the group whose follower the first write to such an index still waits for. `version`
    /// is that of the state in which the write arrived: later changes of metadata do not count,
    /// because they may never pause.
    pub fn first_write_blocker(&self, index: &IndexMetadata, version: u64) -> Option<&Group> {
        let group = self.group_of_leader(index)?;
        let is_strict = self.alone_after(index, &group.peer.uuid).is_none();
        (is_strict && !group.awaited_metadata()?.follows(&index.name, version)).then_some(group)
    }

    /// Returns the sync state that a leader can vouch for. After a restore, the stored one is about
    /// the copy that was replaced.
    pub fn follower_sync_state(&self, index: &IndexMetadata, part: &FollowerPart) -> PartState {
        let group = self
            .group_of_leader(index)
            .filter(|group| group.peer.uuid == part.follower.cluster_uuid);
        let is_stale = part.state == PartState::Complete
            && group.is_some_and(|group| self.is_fenced(group, index));
        if is_stale {
            PartState::Awaited
        } else {
            part.state
        }
    }
}

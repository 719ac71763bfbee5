//! The word in a group's `status`. As with OpenSearch's followers it says what the group is doing,
//! not how safe the data are.

use crate::Assessment;
use crate::leadership::Leadership;
use tandem_api::protection::ReplicaState;
use tandem_api::replication::ReplicationState;
use tandem_state::groups::Group;

/// What the task of a followed group knows besides the states of its members, best first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Progress {
    Steady,
    /// Something is being copied, or the group has no common checkpoint yet.
    Starting,
    /// An index cannot be followed.
    Stuck,
}

impl Assessment {
    pub fn activity(&self, group: &Group, task: Progress) -> ReplicationState {
        if !group.is_followed() {
            return match self.leadership {
                Leadership::Leading => ReplicationState::Leading,
                Leadership::TakingOver => ReplicationState::TakingOver,
                Leadership::HandingOver => ReplicationState::HandingOver,
                Leadership::NoQuorum => ReplicationState::NoQuorum,
                Leadership::Deposed | Leadership::Following => ReplicationState::Deposed,
            };
        }
        let members = self.replicas.0.values().map(|replica| match replica.state {
            ReplicaState::Paused | ReplicaState::Failed | ReplicaState::Blocked => Progress::Stuck,
            ReplicaState::Bootstrapping | ReplicaState::Resyncing | ReplicaState::Unknown => {
                Progress::Starting
            }
            ReplicaState::InSync
            | ReplicaState::Following
            | ReplicaState::OutOfSync
            | ReplicaState::Behind
            | ReplicaState::Disconnected => Progress::Steady,
            // These are no working members.
            ReplicaState::LeaderDeleted | ReplicaState::Promoted | ReplicaState::Missing => {
                Progress::Steady
            }
        });
        match members.fold(task, Progress::max) {
            _ if group.is_paused() => ReplicationState::Paused,
            Progress::Stuck => ReplicationState::Degraded,
            Progress::Starting => ReplicationState::Bootstrapping,
            Progress::Steady => ReplicationState::Syncing,
        }
    }
}

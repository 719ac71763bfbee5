//! What the two clusters of a group are called in problems and in the status of a pair.

use tandem_state::ClusterState;
use tandem_state::groups::Group;

/// The names of the clusters. If both have the same, each gets the start of its UUID, because a remedy must reach the right one.
pub(super) struct ClusterLabels {
    pub(super) here: String,
    pub(super) peer: String,
}

impl ClusterLabels {
    pub(super) fn new(state: &ClusterState, group: &Group) -> Self {
        let name = &state.cluster_name;
        if *name == group.peer.name {
            return Self { here: format!("{name}/{:.6}", state.cluster_uuid), peer: format!("{name}/{:.6}", group.peer.uuid) };
        }
        Self { here: name.clone(), peer: group.peer.name.clone() }
    }
}

//! What the two clusters of a group are called in problems and in the status of a pair.

use tandem_state::ClusterState;
use tandem_state::groups::Peer;

/// The names of the clusters. If both have the same, each gets the start of its UUID, because a
/// remedy must reach the right one.
pub struct ClusterLabels {
    pub here: String,
    pub peer: String,
}

impl ClusterLabels {
    pub fn new(state: &ClusterState, peer: &Peer) -> Self {
        let name = &state.cluster_name;
        if *name == peer.name {
            return Self {
                here: format!("{name}/{:.6}", state.cluster_uuid),
                peer: format!("{name}/{:.6}", peer.uuid),
            };
        }
        Self {
            here: name.clone(),
            peer: peer.name.clone(),
        }
    }
}

//! The record of a pair that is being removed. It outlives the group, so that an interrupted
//! removal can be finished.

use crate::groups::Peer;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// What this cluster needs to finish the removal of its pair.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PairRemoval {
    /// The other cluster.
    pub peer: Peer,
    /// Whether this cluster was the standby.
    pub is_standby: bool,
    /// The aliases of the connections to the other cluster.
    pub peer_aliases: BTreeSet<String>,
    /// Those of the connections to the witness that nothing else uses.
    pub witness_aliases: BTreeSet<String>,
    /// The id of the lead record, until its witness has been dismissed.
    pub lead_id: Option<String>,
    /// Whether other replication between the two clusters needs their connections and their trust.
    pub keeps_link: bool,
    /// Whether failover is switched off without the voters, so that the other cluster may still
    /// depend on the witness.
    pub is_forced: bool,
    /// Whether both clusters have dropped the group. From then on the other cluster may no longer
    /// accept calls.
    pub are_both_detached: bool,
}

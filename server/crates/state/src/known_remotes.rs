//! What this cluster has learnt about the other clusters of its groups, so that it still reaches
//! them after a restart.

use serde::{Deserialize, Serialize};

/// What the cluster behind a connection has last announced.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct KnownRemote {
    /// The configured addresses of the connection. The entry is void once they change, because they
    /// may then mean another cluster.
    pub seeds: Vec<String>,
    /// The UUID of the cluster.
    pub cluster_uuid: String,
    /// The transport addresses of its nodes.
    pub addresses: Vec<String>,
    /// The fingerprints of its CAs. They tell a pinned CA from a pinned node certificate, and grant
    /// no trust.
    pub ca_fingerprints: Vec<String>,
}

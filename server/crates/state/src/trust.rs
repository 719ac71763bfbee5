//! The remote clusters that may call this one, and the open pairing invitations.

use super::ClusterState;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use tandem_tls::RemoteCertificates;

/// The default role of a remote cluster.
pub const DEFAULT_REMOTE_ROLE: &str = "cross_cluster_replication_leader_full_access";

/// Trusted clusters and pairing codes. It holds secrets, so it must never be rendered in full in a
/// response.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Trust {
    /// The trusted clusters by their UUIDs.
    pub clusters: BTreeMap<String, TrustedCluster>,
    /// The pairing codes that were not used yet.
    pub invitations: Vec<Invitation>,
}

/// A remote cluster whose nodes may call this one.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct TrustedCluster {
    /// Its cluster name.
    pub name: String,
    /// How its nodes are recognized.
    pub certificates: RemoteCertificates,
    /// The roles that its calls have here.
    pub roles: BTreeSet<String>,
}

/// A pairing code that one other cluster may redeem.
#[derive(Clone, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Invitation {
    /// The key that both sides derive from the code.
    pub key: String,
    /// When it expires, in epoch milliseconds.
    pub expires_millis: i64,
    /// The roles that the other cluster gets.
    pub roles: BTreeSet<String>,
}

impl fmt::Debug for Invitation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Invitation")
            .field("expires_millis", &self.expires_millis)
            .finish_non_exhaustive()
    }
}

/// Returns the trusted clusters by their UUIDs. A cluster without users has none.
pub fn trusted_clusters(state: &ClusterState) -> &BTreeMap<String, TrustedCluster> {
    static NONE: BTreeMap<String, TrustedCluster> = BTreeMap::new();
    state
        .security
        .as_ref()
        .map_or(&NONE, |document| &document.trust.clusters)
}

/// Returns the roles of `Subject::RemoteCluster { uuid, .. }`.
///
/// The listener has already rejected untrusted clusters. So a cluster without an entry has either
/// presented a certificate listed in `nodes_dn`, or called without TLS in dual mode. It gets the
/// default roles.
pub fn remote_roles(state: &ClusterState, uuid: &str) -> BTreeSet<String> {
    trusted_clusters(state)
        .get(uuid)
        .map_or_else(default_remote_roles, |cluster| cluster.roles.clone())
}

/// Returns the default roles of a remote cluster.
pub fn default_remote_roles() -> BTreeSet<String> {
    BTreeSet::from([DEFAULT_REMOTE_ROLE.to_owned()])
}

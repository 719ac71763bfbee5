//! Authenticates callers on the transport port.
//!
//! An open node (one without security) trusts the caller's headers. On a secured node the
//! certificate decides. The headers can only select the trusted cluster to verify it against, or
//! downgrade a node of this cluster to a remote cluster.

use http::HeaderMap;
use parking_lot::Mutex;
use std::net::IpAddr;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use tandem_cluster::is_another_cluster;
use tandem_cluster::transport::{CLUSTER_NAME_KEY, CLUSTER_UUID_KEY, MEMBER_KEY};
use tandem_common::env::rng;
use tandem_common::{Error, Subject};
use tandem_state::ClusterState;
use tandem_state::security::SecurityDocument;
use tandem_state::trust::trusted_clusters;
use tandem_tls::{Caller, Chain, RemoteCertificates, Tls};

/// The other end of one connection.
pub(crate) struct Peer {
    pub(crate) address: IpAddr,
    /// Identifies the connection. Never 0.
    pub(crate) connection: u64,
    proof: Proof,
    attempts: AtomicUsize,
}

enum Proof {
    /// This node is open, and requires no proof.
    NotNeeded,
    Plain(Arc<Tls>),
    Anonymous,
    Node,
    /// A certificate that is not a node's.
    Other(Box<Outsider>),
}

struct Outsider {
    tls: Arc<Tls>,
    chain: Chain,
    why_no_node: String,
    /// Verifying a chain takes far longer than a call, so it is repeated only when the security
    /// document has changed.
    last: Mutex<Option<Verdict>>,
}

struct Verdict {
    document: Arc<SecurityDocument>,
    uuid: String,
    name: Option<String>,
    /// Whether this or an earlier document has accepted the connection for that UUID.
    was_accepted: bool,
}

/// The identity of a caller.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Identity {
    /// It may call every service: it has a node's certificate, or the connection may go without
    /// TLS.
    Insider(Subject),
    /// A trusted cluster.
    Remote(Subject),
    /// A trusted cluster whose CAs have changed since it opened this connection. It may have a new
    /// certificate by now.
    Outdated,
    /// An unauthenticated caller, with the reason.
    Stranger(String),
}

impl Peer {
    /// A peer of an open node.
    pub(crate) fn of_open_node(address: IpAddr) -> Self {
        Self {
            address,
            connection: rng::next_u64().max(1),
            proof: Proof::NotNeeded,
            attempts: AtomicUsize::new(0),
        }
    }

    /// Creates a peer that presented `caller` in its handshake.
    pub(crate) fn new(address: IpAddr, tls: &Arc<Tls>, caller: Caller) -> Self {
        let proof = match caller {
            Caller::Plain => Proof::Plain(Arc::clone(tls)),
            Caller::Anonymous => Proof::Anonymous,
            Caller::Certified(chain) => match tls.check_node(&chain) {
                Ok(()) => Proof::Node,
                Err(why_no_node) => Proof::Other(Box::new(Outsider {
                    tls: Arc::clone(tls),
                    chain: *chain,
                    why_no_node,
                    last: Mutex::default(),
                })),
            },
        };
        Self {
            address,
            connection: rng::next_u64().max(1),
            proof,
            attempts: AtomicUsize::new(0),
        }
    }

    /// Counts an attempt with a token or a code, and returns how many this connection has made
    /// before.
    pub(crate) fn count_attempt(&self) -> usize {
        self.attempts.fetch_add(1, Ordering::Relaxed)
    }

    /// Whether the connection uses TLS.
    pub(crate) fn is_encrypted(&self) -> bool {
        !matches!(self.proof, Proof::NotNeeded | Proof::Plain(_))
    }

    /// Whether this peer can currently call only `Enrolment`.
    pub(crate) fn is_stranger(&self, state: &ClusterState) -> bool {
        match &self.proof {
            Proof::NotNeeded | Proof::Node => false,
            Proof::Plain(tls) => !tls.is_dual_mode(),
            Proof::Anonymous => true,
            Proof::Other(outsider) => !state.security.as_ref().is_some_and(|document| {
                document
                    .trust
                    .clusters
                    .values()
                    .any(|cluster| outsider.is_of(&cluster.certificates))
                    || outsider.listed_in(document).is_some()
            }),
        }
    }

    /// Returns the identity of a call with these headers.
    pub(crate) fn identify(&self, state: &ClusterState, headers: &HeaderMap) -> Identity {
        if state
            .revoked_clusters
            .contains(text(headers, CLUSTER_UUID_KEY))
        {
            let here = &state.cluster_name;
            return Identity::Stranger(Error::revocation_reason(here));
        }
        let claimed = || claimed(&state.membership_id(), headers);
        match &self.proof {
            Proof::NotNeeded => Identity::Insider(claimed()),
            Proof::Plain(tls) if tls.is_dual_mode() => Identity::Insider(claimed()),
            Proof::Plain(_) => Identity::Stranger(
                "this node is secured, and the caller does not use TLS".to_owned(),
            ),
            Proof::Anonymous => {
                Identity::Stranger("the caller has shown no certificate".to_owned())
            }
            // As in OpenSearch, clusters that share their certificates are distinguished by their
            // headers.
            Proof::Node => match claimed() {
                Subject::Node => Identity::Insider(Subject::Node),
                remote => Identity::Remote(remote),
            },
            Proof::Other(outsider) => {
                let uuid = text(headers, CLUSTER_UUID_KEY);
                match state
                    .security
                    .as_ref()
                    .and_then(|document| outsider.name_as(document, uuid))
                {
                    Some(name) => Identity::Remote(Subject::RemoteCluster {
                        uuid: uuid.to_owned(),
                        name,
                    }),
                    None if trusted_clusters(state).contains_key(uuid)
                        && outsider.was_accepted() =>
                    {
                        Identity::Outdated
                    }
                    None => Identity::Stranger(format!(
                        "{}; nor is it that of a trusted remote cluster",
                        outsider.why_no_node
                    )),
                }
            }
        }
    }
}

impl Outsider {
    fn was_accepted(&self) -> bool {
        self.last
            .lock()
            .as_ref()
            .is_some_and(|verdict| verdict.was_accepted)
    }

    fn is_of(&self, certificates: &RemoteCertificates) -> bool {
        self.tls.is_of_remote(&self.chain, certificates)
    }

    /// Returns the name of the `nodesdn` entry that lists this certificate.
    fn listed_in(&self, document: &SecurityDocument) -> Option<String> {
        let holds = |nodes_dn: &[String]| {
            self.is_of(&RemoteCertificates {
                trusted_cas: String::new(),
                nodes_dn: nodes_dn.to_vec(),
            })
        };
        document
            .nodes_dn
            .iter()
            .find(|(_, nodes_dn)| holds(nodes_dn))
            .map(|(name, _)| name.clone())
    }

    /// Returns the name of the cluster `uuid`, if the certificate belongs to one of its nodes.
    fn name_as(&self, document: &Arc<SecurityDocument>, uuid: &str) -> Option<String> {
        let mut last = self.last.lock();
        if let Some(verdict) = last
            .as_ref()
            .filter(|verdict| Arc::ptr_eq(&verdict.document, document) && verdict.uuid == uuid)
        {
            return verdict.name.clone();
        }
        let name = match document.trust.clusters.get(uuid) {
            Some(cluster) => self
                .is_of(&cluster.certificates)
                .then(|| cluster.name.clone()),
            None => self.listed_in(document),
        };
        let was_accepted = name.is_some()
            || last
                .as_ref()
                .is_some_and(|verdict| verdict.was_accepted && verdict.uuid == uuid);
        *last = Some(Verdict {
            document: Arc::clone(document),
            uuid: uuid.to_owned(),
            name: name.clone(),
            was_accepted,
        });
        name
    }
}

fn text<'a>(headers: &'a HeaderMap, key: &str) -> &'a str {
    headers
        .get(key)
        .and_then(|value| value.to_str().ok())
        .unwrap_or_default()
}

/// Returns the subject that the headers claim. `cluster_uuid` is empty before this node has joined
/// a cluster.
fn claimed(cluster_uuid: &str, headers: &HeaderMap) -> Subject {
    let uuid = text(headers, CLUSTER_UUID_KEY);
    if headers.contains_key(MEMBER_KEY) && !is_another_cluster(uuid, cluster_uuid) {
        return Subject::Node;
    }
    Subject::RemoteCluster {
        uuid: uuid.to_owned(),
        name: text(headers, CLUSTER_NAME_KEY).to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_member_header_counts_only_within_one_cluster() {
        let remote = |uuid: &str| Subject::RemoteCluster {
            uuid: uuid.to_owned(),
            name: String::new(),
        };
        for (member, uuid, expected) in [
            (true, "ours", Subject::Node),
            (true, "", Subject::Node),
            (true, "theirs", remote("theirs")),
            (false, "ours", remote("ours")),
        ] {
            let mut headers = HeaderMap::new();
            headers.insert(CLUSTER_UUID_KEY, uuid.parse().unwrap());
            if member {
                headers.insert(MEMBER_KEY, 1.into());
            }
            assert_eq!(claimed("ours", &headers), expected, "{headers:?}");
        }
    }
}

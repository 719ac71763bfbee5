//! Access control for the gRPC services: a gate admits a call only if its caller may use the
//! service.
//!
//! Only a gate gives a call its [`Subject`], and no handler runs without one, so a service that
//! lacks a gate rejects every call.

use crate::identity::{Identity, Peer};
use std::sync::Arc;
use tandem_cluster::ClusterService;
use tandem_cluster::transport::status;
use tandem_common::{Error, Subject};
use tandem_security::audit;
use tandem_state::command::unsafe_bootstrap::cluster_uuid_in;
use tonic::service::Interceptor;
use tonic::{Request, Status};

/// The maximum number of calls with a token or a code per connection. Together with the connection
/// limit, it bounds the work that unauthenticated callers can cause.
const ATTEMPTS_MAX: usize = 2;

/// The callers that may use a service.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum OpenTo {
    /// The nodes of this cluster, also before this process has joined it.
    Coordination,
    /// The nodes of this cluster.
    Nodes,
    /// The nodes of this cluster, and trusted remote clusters.
    NodesAndRemotes,
    /// Any caller that uses TLS. The handlers require a secret.
    Strangers,
}

/// The gate of one service.
#[derive(Clone)]
pub(super) struct Gate {
    pub(super) cluster: ClusterService,
    pub(super) open_to: OpenTo,
}

impl Interceptor for Gate {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        let peer = request
            .extensions()
            .get::<Arc<Peer>>()
            .ok_or_else(|| Status::unauthenticated("the connection has no peer"))?;
        let subject = self
            .admit(peer, &request)
            .map_err(|error| status::from_error(&error))?;
        request.extensions_mut().insert(subject);
        Ok(request)
    }
}

impl Gate {
    pub(super) fn admit(&self, peer: &Peer, request: &Request<()>) -> Result<Subject, Error> {
        // Before the join the cluster state may be stale: it may lack indices and trusted clusters.
        let is_early = matches!(self.open_to, OpenTo::Nodes | OpenTo::NodesAndRemotes)
            && !self.cluster.is_member();
        if is_early {
            return Err(Error::ShardNotReady {
                reason: "the node has not joined its cluster yet".into(),
            });
        }
        if self.open_to == OpenTo::Strangers {
            if peer.count_attempt() >= ATTEMPTS_MAX {
                return Err(refuse(peer, "too many attempts on one connection"));
            }
            let nobody = Subject::RemoteCluster {
                uuid: String::new(),
                name: String::new(),
            };
            return if peer.is_encrypted() {
                Ok(nobody)
            } else {
                Err(refuse(peer, "enrolment and pairing need TLS on both sides"))
            };
        }
        match peer.identify(&self.cluster.state(), request.metadata().as_ref()) {
            // The state of this node stands still. This error makes the other cluster connect to
            // another node.
            Identity::Remote(_) | Identity::Insider(Subject::RemoteCluster { .. })
                if self.cluster.is_withdrawn() =>
            {
                Err(Error::unreachable("the disk of this node does not work"))
            }
            Identity::Insider(subject) => Ok(subject),
            Identity::Remote(subject) if self.open_to == OpenTo::NodesAndRemotes => Ok(subject),
            Identity::Remote(Subject::RemoteCluster { uuid, .. })
                if cluster_uuid_in(&uuid) == self.cluster.state().cluster_uuid =>
            {
                Err(refuse(
                    peer,
                    "an unsafe bootstrap has separated the two nodes; run `tandem node detach-cluster` on the one left out",
                ))
            }
            Identity::Remote(_) => Err(refuse(
                peer,
                "the caller belongs to another cluster, and this service is for the nodes of this one",
            )),
            // This error makes the caller connect again, where a 403 would pause its followers.
            Identity::Outdated => Err(Error::unreachable(
                "the certificate of this connection is no longer trusted",
            )),
            Identity::Stranger(why) => Err(refuse(peer, &why)),
        }
    }
}

fn refuse(peer: &Peer, why: &str) -> Error {
    audit::refused_peer(Some(peer.address), why);
    Error::named(
        "security_exception",
        403,
        format!("the call is refused: {why}"),
    )
}

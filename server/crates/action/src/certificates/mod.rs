//! The certificates of the nodes, dual mode, and the trust between clusters.

mod dual_mode;
pub mod pairing;
pub mod remotes;
mod rotation;
pub mod trusted;

pub(crate) use dual_mode::check_settings;

use super::Services;
use super::ask::{STATS_TIMEOUT, ask};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_cluster::ClusterService;
use tandem_common::{Context, Error, NodeId, Result, blocking, log, outside};
use tandem_proto::cluster as wire;
use tandem_tls::{Description, Port, Tls};

/// The certificates of one node. Each list starts with the node's own certificate, and is empty
/// without TLS.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct NodeCertificates {
    /// Those of the REST port.
    pub http: Vec<Description>,
    /// Those of the transport port.
    pub transport: Vec<Description>,
    /// Whether the node is in dual mode.
    pub is_dual_mode: bool,
}

/// Starts applying the cluster state to the TLS of this node. Called once the node has joined its
/// cluster.
pub fn start(services: &Services) {
    dual_mode::start(services);
    rotation::start(services);
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// The node's certificates.
    GetCertificates -> NodeCertificates, "Certificate/List" => "Certificate/List" { Ok(local(&services.cluster)) }
}

/// Returns the certificates of this node.
pub fn local(cluster: &ClusterService) -> NodeCertificates {
    cluster
        .tls()
        .map_or_else(NodeCertificates::default, |tls| NodeCertificates {
            http: tls.certificates(Port::Http),
            transport: tls.certificates(Port::Transport),
            is_dual_mode: tls.is_dual_mode(),
        })
}

/// Asks `nodes` for their certificates. The outcomes are in the order of the nodes.
///
/// # Errors
/// Never fails: a node that does not respond has an error in its own entry.
#[tandem_common::boxed]
pub async fn list(
    services: &Services,
    context: &Context,
    nodes: &[NodeId],
) -> Result<Vec<Result<NodeCertificates>>> {
    let asked: Vec<_> = nodes
        .iter()
        .map(|node| ask(services, context, node, GetCertificates, STATS_TIMEOUT))
        .collect();
    Ok(tandem_common::join_all(asked).await)
}

/// Makes this node read the files of `port` again, or issue a new certificate for it.
///
/// # Errors
/// The new certificate cannot be used; the old one then stays.
#[tandem_common::boxed]
pub async fn reload(services: &Services, port: Port) -> Result<()> {
    let tls = tls_of(&services.cluster)?;
    outside::read_files(
        &format!("the certificates of {}", port.as_str()),
        move || tls.reload(port),
    )
    .await
}

/// Sends the cluster's certificate authority to a new node that presents a join token issued by
/// this node.
///
/// # Errors
/// `security_exception` for a token that is not valid.
#[tandem_common::boxed]
pub async fn answer_enrol(
    cluster: &ClusterService,
    request: wire::EnrolRequest,
) -> Result<wire::EnrolResponse> {
    let tls = tls_of(cluster)?;
    let authority = blocking::run(move || {
        Ok(tls
            .redeem(&request.secret)?
            .map(|authority| authority.own().clone()))
    })
    .await?;
    let refused = || {
        Error::named(
            "security_exception",
            403,
            "the join token is used, expired, or was made on another node",
        )
    };
    let authority = authority.ok_or_else(refused)?;
    log::info!("a new node has used a join token");
    Ok(wire::EnrolResponse {
        certificate: authority.certificate,
        key: authority.key,
    })
}

fn tls_of(cluster: &ClusterService) -> Result<Arc<Tls>> {
    cluster
        .tls()
        .cloned()
        .ok_or_else(|| Error::illegal_argument("this node has no TLS"))
}

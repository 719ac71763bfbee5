//! The names and ports of the demo's nodes.

use std::net::{Ipv4Addr, SocketAddr};
use std::ops::Range;
use tandem_common::env::net::{self, TcpListener};
use tandem_common::{Error, Result};

pub(super) const CLUSTERS: [&str; 2] = ["east", "west"];
pub(super) const NODES: [&str; 7] = [
    "east-1", "east-2", "east-3", "west-1", "west-2", "west-3", "witness",
];
/// The node that only the protected demo runs. It is a cluster of its own, of the same name.
pub(super) const WITNESS: usize = 6;
/// The highest first port that leaves room for the others.
pub(super) const FIRST_MAX: i64 = 65_430;
/// How far the transport port of a node is above its REST port.
const TRANSPORT_OFFSET: u16 = 100;
const CONTROL_OFFSET: u16 = 6;
/// Both ports of the witness follow the control port, so that the highest port of the demo stays
/// what it is without one.
const WITNESS_OFFSET: u16 = 7;

/// Returns the nodes of a cluster, as indices into [`NODES`].
pub(super) fn nodes_of(cluster: usize) -> Range<usize> {
    3 * cluster..3 * cluster + 3
}

/// All ports of the demo, derived from the first one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Ports(pub(super) u16);

impl Ports {
    pub(super) fn http(self, node: usize) -> u16 {
        self.0
            + if node == WITNESS {
                WITNESS_OFFSET
            } else {
                node as u16
            }
    }

    pub(super) fn transport(self, node: usize) -> u16 {
        self.http(node) + if node == WITNESS { 1 } else { TRANSPORT_OFFSET }
    }

    pub(super) fn control(self) -> u16 {
        self.0 + CONTROL_OFFSET
    }

    pub(super) fn url(self, node: usize) -> String {
        format!("http://127.0.0.1:{}", self.http(node))
    }

    pub(super) fn control_url(self) -> String {
        format!("http://127.0.0.1:{}", self.control())
    }

    /// The transport addresses of a cluster.
    pub(super) fn seeds(self, cluster: usize) -> Vec<String> {
        nodes_of(cluster).map(|node| self.seed(node)).collect()
    }

    pub(super) fn seed(self, node: usize) -> String {
        format!("127.0.0.1:{}", self.transport(node))
    }

    /// Finds free ports for the first `nodes` nodes. Uses the requested ones if given; otherwise
    /// tries those of the last start, then the defaults, then higher ones. Also returns the
    /// listener of the control endpoint, which keeps another demo from the same ports.
    pub(super) async fn choose(
        asked: Option<u16>,
        last: Option<Ports>,
        nodes: usize,
    ) -> Result<(Ports, TcpListener)> {
        if let Some(ports) = asked.map(Ports) {
            let refusal = |error| {
                Error::illegal_argument(format!(
                    "{error}; without --port the demo takes ports that are free"
                ))
            };
            return Ok((ports, ports.reserve(nodes).await.map_err(refusal)?));
        }
        // The odd hundreds are for the transport ports.
        let usual = (9_200..10_000u16)
            .step_by(10)
            .filter(|port| (port / 100).is_multiple_of(2))
            .map(Ports);
        for ports in last.into_iter().chain(usual) {
            if let Ok(control) = ports.reserve(nodes).await {
                return Ok((ports, control));
            }
        }
        Err(Error::illegal_argument(
            "no ports are free from 9200 to 9999; name others with --port",
        ))
    }

    async fn reserve(self, nodes: usize) -> std::io::Result<TcpListener> {
        let listen = |port: u16| net::listen(SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
        let control = listen(self.control()).await?;
        for port in (0..nodes).flat_map(|node| [self.http(node), self.transport(node)]) {
            listen(port).await?;
        }
        Ok(control)
    }
}

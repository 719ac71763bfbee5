//! The names and ports of the demo's nodes.

use std::net::{Ipv4Addr, SocketAddr};
use std::ops::Range;
use tandem_common::env::net::{self, TcpListener};
use tandem_common::{Error, Result};

pub(super) const CLUSTERS: [&str; 2] = ["east", "west"];
pub(super) const NODES: [&str; 6] = ["east-1", "east-2", "east-3", "west-1", "west-2", "west-3"];
/// The highest first port that leaves room for the others.
pub(super) const FIRST_MAX: i64 = 65_430;
/// How far the transport port of a node is above its REST port.
const TRANSPORT_OFFSET: u16 = 100;
const CONTROL_OFFSET: u16 = 6;

/// Returns the nodes of a cluster, as indices into [`NODES`].
pub(super) fn nodes_of(cluster: usize) -> Range<usize> {
    3 * cluster..3 * cluster + 3
}

/// All ports of the demo, derived from the first one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Ports(pub(super) u16);

impl Ports {
    pub(super) fn http(self, node: usize) -> u16 {
        self.0 + node as u16
    }

    pub(super) fn transport(self, node: usize) -> u16 {
        self.http(node) + TRANSPORT_OFFSET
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
        nodes_of(cluster).map(|node| format!("127.0.0.1:{}", self.transport(node))).collect()
    }

    /// Finds free ports. Uses the requested ones if given; otherwise tries those of the last start, then the defaults, then higher ones.
    /// Also returns the listener of the control endpoint, which keeps another demo from choosing the same ports.
    pub(super) async fn choose(asked: Option<u16>, last: Option<Ports>) -> Result<(Ports, TcpListener)> {
        if let Some(ports) = asked.map(Ports) {
            let refusal = |error| Error::illegal_argument(format!("{error}; without --port the demo takes ports that are free"));
            return Ok((ports, ports.reserve().await.map_err(refusal)?));
        }
        // The odd hundreds are for the transport ports.
        let usual = (9_200..10_000u16).step_by(10).filter(|port| (port / 100).is_multiple_of(2)).map(Ports);
        for ports in last.into_iter().chain(usual) {
            if let Ok(control) = ports.reserve().await {
                return Ok((ports, control));
            }
        }
        Err(Error::illegal_argument("no ports are free from 9200 to 9999; name others with --port"))
    }

    async fn reserve(self) -> std::io::Result<TcpListener> {
        let listen = |port: u16| net::listen(SocketAddr::from((Ipv4Addr::LOCALHOST, port)));
        let control = listen(self.control()).await?;
        for port in (0..NODES.len()).flat_map(|node| [self.http(node), self.transport(node)]) {
            listen(port).await?;
        }
        Ok(control)
    }
}

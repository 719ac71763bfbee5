//! The bind and publish addresses of the listeners.

use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use tandem_common::config::{Config, PortRange};
use tandem_common::env::net::{self, TcpListener};
use tandem_common::settings::catalogue::PUBLISH_HOST;
use tandem_common::{Error, Result};

/// Listens on the first free port of `ports` at `host`.
///
/// # Errors
/// The host does not resolve, or no port is free.
pub(crate) async fn listen(host: &str, ports: PortRange) -> Result<TcpListener> {
    let ip = resolve(host).await?;
    let mut failure = Error::internal("no port to listen on");
    for port in ports.first..=ports.last {
        match net::listen(SocketAddr::new(ip, port)).await {
            Ok(listener) => return Ok(listener),
            Err(error) => failure = error.into(),
        }
    }
    Err(failure)
}

/// Returns the publish address: `transport.publish_host` if set, else the bound address. A wildcard is replaced by the host's address.
///
/// # Errors
/// `transport.publish_host` does not resolve.
pub(crate) async fn published(bound: SocketAddr, config: &Config) -> Result<SocketAddr> {
    let told = PUBLISH_HOST.get(config);
    if !told.is_empty() {
        return Ok(SocketAddr::new(resolve(&told).await?, bound.port()));
    }
    if !bound.ip().is_unspecified() {
        return Ok(bound);
    }
    // Other containers reach a container by its hostname.
    let own_name = std::env::var("HOSTNAME").unwrap_or_default();
    let ip = if own_name.is_empty() { None } else { resolve(&own_name).await.ok() };
    Ok(SocketAddr::new(ip.unwrap_or(IpAddr::V4(Ipv4Addr::LOCALHOST)), bound.port()))
}

async fn resolve(host: &str) -> Result<IpAddr> {
    let plain = host.trim_start_matches('[').trim_end_matches(']');
    if let Ok(ip) = plain.parse() {
        return Ok(ip);
    }
    match net::resolve(&format!("{host}:0")).await {
        Ok(address) => Ok(address.ip()),
        Err(error) => Err(Error::illegal_argument(format!("the host [{host}] has no address: {error}"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_first_free_port_of_a_range_is_bound() {
        let taken = listen("127.0.0.1", PortRange { first: 0, last: 0 }).await.unwrap();
        let port = taken.local_addr().unwrap().port();
        assert!(listen("127.0.0.1", PortRange { first: port, last: port }).await.is_err());
        let range = PortRange { first: port, last: port.saturating_add(50) };
        let next = listen("127.0.0.1", range).await.unwrap().local_addr().unwrap().port();
        assert!(next > port && next <= range.last);
    }

    #[tokio::test]
    async fn a_wildcard_address_is_not_published() {
        let config = Config::of([("transport.publish_host", "10.1.2.3")]).unwrap();
        let bound = "0.0.0.0:9300".parse().unwrap();
        assert_eq!(published(bound, &config).await.unwrap(), "10.1.2.3:9300".parse().unwrap());
        assert!(!published(bound, &Config::default()).await.unwrap().ip().is_unspecified());
    }
}

//! The bind and publish addresses of the listeners.

use std::io::ErrorKind;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};
use std::time::Duration;
use tandem_cluster::transport::with_port;
use tandem_common::env::clock;
use tandem_common::env::net::{self, Interface, TcpListener};
use tandem_common::{Backoff, Error, Result, log, retry};
use tandem_config::{Config, PortRange};
use tandem_tls::{Options, Port};

/// How long a node waits for DNS to know its own name. In Kubernetes that takes some seconds.
const NAME_WAIT: Duration = Duration::from_secs(120);
const NAME_PAUSE: Duration = Duration::from_millis(250);
/// How long the lookup of `$HOSTNAME` may take. The node can do without it.
const HOSTNAME_LIMIT: Duration = Duration::from_secs(2);
/// How often a node checks that its published address is still its own.
const WATCH_INTERVAL: Duration = Duration::from_secs(1);
const LOOPBACK: IpAddr = IpAddr::V4(Ipv4Addr::LOCALHOST);

/// The addresses of one port.
#[derive(Clone, Debug)]
pub(crate) struct PortAddresses {
    /// A bound address: one beyond loopback, if there is any.
    pub(crate) bound: SocketAddr,
    /// The `host:port` that others are told.
    pub(crate) published: String,
    /// The bound and the published addresses.
    pub(crate) ips: Vec<IpAddr>,
}

/// Why a port is not open.
enum Failure {
    /// DNS lacks the name, or has an address of another machine for it.
    NotYet(Error),
    Final(Error),
}

/// Binds a port and chooses its published address.
///
/// # Errors
/// A host has no address on this machine, or no port is free.
pub(crate) async fn open(config: &Config, port: Port) -> Result<(TcpListener, PortAddresses)> {
    let ports = if port == Port::Http {
        config.http_ports()?
    } else {
        config.transport_ports()?
    };
    let deadline = clock::now() + NAME_WAIT;
    let mut is_told = false;
    let should_retry = |failure: &Failure| match failure {
        Failure::NotYet(error) if clock::now() < deadline => {
            if !std::mem::replace(&mut is_told, true) {
                log::warn!(%error, "waiting for DNS to have the address of this node");
            }
            true
        }
        _ => false,
    };
    let opened = retry(
        Backoff::constant(NAME_PAUSE),
        || try_open(config, port, ports),
        should_retry,
    )
    .await;
    opened.map_err(|(Failure::NotYet(error) | Failure::Final(error))| error)
}

async fn try_open(
    config: &Config,
    port: Port,
    ports: PortRange,
) -> Result<(TcpListener, PortAddresses), Failure> {
    let interfaces = net::interfaces();
    let mut ips = bind_addresses(config, port, &interfaces).await?;
    let (host, ip) = publish_host(config, port, &ips, &interfaces).await?;
    let listener = listen(&ips, ports).await.map_err(|error| {
        let is_stale = error.kind() == ErrorKind::AddrNotAvailable
            && config.bind_hosts(port).iter().any(|host| is_name(host));
        if is_stale {
            Failure::NotYet(error.into())
        } else {
            Failure::Final(error.into())
        }
    })?;
    let bound = listener
        .local_addr()
        .map_err(|error| Failure::Final(error.into()))?;
    ips.push(ip);
    let published = format!(
        "{host}:{}",
        config.publish_port(port).unwrap_or_else(|| bound.port())
    );
    Ok((
        listener,
        PortAddresses {
            bound,
            published,
            ips,
        },
    ))
}

/// Listens on the first port of `ports` that is free at all of `ips`.
async fn listen(ips: &[IpAddr], ports: PortRange) -> std::io::Result<TcpListener> {
    for port in ports.first..ports.last {
        if let Ok(listener) = listen_at(ips, port).await {
            return Ok(listener);
        }
    }
    listen_at(ips, ports.last).await
}

async fn listen_at(ips: &[IpAddr], port: u16) -> std::io::Result<TcpListener> {
    let mut listener = net::listen(SocketAddr::new(
        ips.first().copied().unwrap_or(LOOPBACK),
        port,
    ))
    .await?;
    let port = listener.local_addr()?.port();
    for ip in ips.iter().skip(1) {
        listener = listener.and(net::listen(SocketAddr::new(*ip, port)).await?);
    }
    Ok(listener)
}

/// Returns the addresses to bind, the best one for others first.
async fn bind_addresses(
    config: &Config,
    port: Port,
    interfaces: &[Interface],
) -> Result<Vec<IpAddr>, Failure> {
    let mut ips = Vec::new();
    for host in config.bind_hosts(port) {
        // Earlier releases bound these to everything, and clients on loopback may rely on it.
        let is_wildcard = config.is_upgraded && ["_site_", "_global_"].contains(&host.as_str());
        ips.extend(resolve(if is_wildcard { "0.0.0.0" } else { &host }, interfaces).await?);
    }
    // A wildcard covers the other addresses, which could not be bound beside it. That of IPv6
    // covers IPv4 too.
    if let Some(wildcard) = ips.iter().copied().filter(IpAddr::is_unspecified).max() {
        ips.retain(|ip| *ip == wildcard || (wildcard.is_ipv4() && ip.is_ipv6()));
    }
    ips.sort_by_key(|ip| (!ip.is_unspecified(), rank(*ip, interfaces)));
    ips.dedup();
    Ok(ips)
}

/// Returns the host to publish as it is written before a port, and its present address.
async fn publish_host(
    config: &Config,
    port: Port,
    bound: &[IpAddr],
    interfaces: &[Interface],
) -> Result<(String, IpAddr), Failure> {
    let mut candidates = Vec::new();
    for host in config.publish_hosts(port) {
        let ips = resolve(&host, interfaces).await?;
        let is_elsewhere =
            |ip: &&IpAddr| !ip.is_loopback() && !interfaces.is_empty() && !is_own(**ip, interfaces);
        // Either a router forwards that address, or DNS still has the old one. Peers look a name up
        // whenever they connect.
        if is_name(&host)
            && let Some(ip) = ips.first().filter(is_elsewhere)
        {
            return Ok((host, *ip));
        }
        candidates.extend(ips);
    }
    let told = candidates
        .into_iter()
        .filter(|ip| !ip.is_unspecified())
        .min_by_key(|ip| rank(*ip, interfaces));
    let ip = match told.or(bound.first().copied()).unwrap_or(LOOPBACK) {
        wildcard if wildcard.is_unspecified() => {
            instead_of_wildcard(config, wildcard, interfaces).await
        }
        ip => ip,
    };
    Ok((
        if ip.is_ipv6() {
            format!("[{ip}]")
        } else {
            ip.to_string()
        },
        ip,
    ))
}

async fn instead_of_wildcard(
    config: &Config,
    wildcard: IpAddr,
    interfaces: &[Interface],
) -> IpAddr {
    let is_bound = |ip: &IpAddr| wildcard.is_ipv6() || ip.is_ipv4();
    // A container in several networks is known to the others by the address of its host name.
    if let Some(name) = std::env::var("HOSTNAME")
        .ok()
        .filter(|name| !name.is_empty() && !interfaces.is_empty())
        && let Some(Ok(found)) =
            clock::timeout(HOSTNAME_LIMIT, net::resolve_all(&format!("{name}:0"))).await
        && let Some(ip) = found
            .iter()
            .map(SocketAddr::ip)
            .find(|ip| is_bound(ip) && is_routable(*ip) && is_own(*ip, interfaces))
    {
        return ip;
    }
    // Earlier releases published loopback. The certificates of a cluster on one machine may name
    // nothing else.
    let is_local = |seed: &String| {
        seed.starts_with("localhost")
            || with_port(seed)
                .parse::<SocketAddr>()
                .is_ok_and(|at| at.ip().is_loopback())
    };
    let seeds = config.seed_hosts();
    if config.is_upgraded
        && (!seeds.is_empty() || Options::are_given(&config.settings()))
        && seeds.iter().all(is_local)
    {
        return LOOPBACK;
    }
    let running = interfaces
        .iter()
        .filter(|interface| interface.is_running)
        .map(|interface| interface.ip);
    running
        .filter(|ip| is_bound(ip) && is_routable(*ip))
        .min_by_key(|ip| rank(*ip, interfaces))
        .unwrap_or(LOOPBACK)
}

/// Resolves once the machine has lost the published transport address and has another to publish,
/// and returns that.
pub(crate) async fn moved(config: &Config, transport: &PortAddresses) -> IpAddr {
    let own = transport
        .published
        .parse::<SocketAddr>()
        .map(|address| address.ip());
    let Some(own) = own
        .ok()
        .filter(|ip| !ip.is_loopback() && is_own(*ip, &net::interfaces()))
    else {
        return std::future::pending().await;
    };
    loop {
        clock::sleep(WATCH_INTERVAL).await;
        let interfaces = net::interfaces();
        if !is_own(own, &interfaces)
            && let Ok(bound) = bind_addresses(config, Port::Transport, &interfaces).await
            && let Ok((_, new)) = publish_host(config, Port::Transport, &bound, &interfaces).await
            && !new.is_loopback()
            && is_own(new, &interfaces)
        {
            return new;
        }
    }
}

async fn resolve(host: &str, interfaces: &[Interface]) -> Result<Vec<IpAddr>, Failure> {
    if is_name(host) {
        return match net::resolve_all(&format!("{host}:0")).await {
            // A name may also have addresses of other machines, or of a protocol that this one
            // lacks.
            Ok(found) => Ok(found
                .iter()
                .map(SocketAddr::ip)
                .min_by_key(|ip| !is_own(*ip, interfaces))
                .into_iter()
                .collect()),
            Err(error) => Err(Failure::NotYet(Error::illegal_argument(format!(
                "the host [{host}] has no address: {error}"
            )))),
        };
    }
    let ips = host
        .parse()
        .map_or_else(|_| special(host, interfaces), |ip| vec![ip]);
    if ips.is_empty() {
        let known: Vec<String> = interfaces
            .iter()
            .map(|interface| format!("{} {}", interface.name, interface.ip))
            .collect();
        let reason = format!(
            "no interface has an address for [{host}]; this machine has [{}]",
            known.join(", ")
        );
        return Err(Failure::Final(Error::illegal_argument(reason)));
    }
    Ok(ips)
}

/// Whether `host` is for DNS to resolve.
fn is_name(host: &str) -> bool {
    host.parse::<IpAddr>().is_err()
        && !["0", "localhost"].contains(&host)
        && !(host.starts_with('_') && host.ends_with('_'))
}

/// Returns the addresses of one of OpenSearch's special values: `_local_`, `_site_`, `_global_` or
/// `_INTERFACE_`, each also with `:ipv4` or `:ipv6`.
fn special(host: &str, interfaces: &[Interface]) -> Vec<IpAddr> {
    let value = host.trim_matches('_');
    let (name, family) = value
        .rsplit_once(':')
        .filter(|(_, family)| ["ipv4", "ipv6"].contains(family))
        .unwrap_or((value, ""));
    let fits = |interface: &&Interface| match name {
        "site" => interface.is_running && is_site_local(interface.ip),
        "global" => {
            interface.is_running && is_routable(interface.ip) && !is_site_local(interface.ip)
        }
        // An address that is local to a link cannot be bound without its scope.
        _ => {
            interface.name == name
                && (interface.ip.is_ipv4()
                    || interface.ip.is_loopback()
                    || is_routable(interface.ip))
        }
    };
    match (name, family) {
        ("0" | "all", _) => vec![Ipv4Addr::UNSPECIFIED.into()],
        ("local", "ipv6") => vec![Ipv6Addr::LOCALHOST.into()],
        ("local" | "localhost", _) => vec![LOOPBACK],
        _ => {
            let ips = interfaces.iter().filter(fits).map(|interface| interface.ip);
            ips.filter(|ip| family.is_empty() || ip.is_ipv4() == (family == "ipv4"))
                .collect()
        }
    }
}

/// Orders addresses as OpenSearch does, but prefers the interface of the default route to, say, a
/// bridge of containers.
fn rank(ip: IpAddr, interfaces: &[Interface]) -> (bool, bool, bool, bool, bool, IpAddr) {
    let is_default = interfaces
        .iter()
        .any(|interface| interface.ip == ip && interface.is_default);
    (
        ip.is_loopback(),
        !is_routable(ip),
        ip.is_ipv6(),
        !is_default,
        is_site_local(ip),
        ip,
    )
}

fn is_own(ip: IpAddr, interfaces: &[Interface]) -> bool {
    interfaces.iter().any(|interface| interface.ip == ip)
}

fn is_routable(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => !ip.is_loopback() && !ip.is_link_local(),
        IpAddr::V6(ip) => !ip.is_loopback() && !ip.is_unicast_link_local(),
    }
}

fn is_site_local(ip: IpAddr) -> bool {
    match ip {
        IpAddr::V4(ip) => ip.is_private(),
        IpAddr::V6(ip) => ip.is_unique_local(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn machine() -> Vec<Interface> {
        let all = [
            ("lo", "127.0.0.1"),
            ("docker0", "172.17.0.1"),
            ("eth0", "fe80::1"),
            ("eth0", "192.168.1.5"),
            ("eth1", "2001:db8::5"),
        ];
        all.map(|(name, ip)| Interface {
            name: name.into(),
            ip: ip.parse().unwrap(),
            is_running: true,
            is_default: name == "eth0",
        })
        .into()
    }

    #[tokio::test]
    async fn the_first_free_port_of_a_range_is_bound() {
        let taken = listen(&[LOOPBACK], PortRange { first: 0, last: 0 })
            .await
            .unwrap();
        let port = taken.local_addr().unwrap().port();
        assert!(
            listen(
                &[LOOPBACK],
                PortRange {
                    first: port,
                    last: port
                }
            )
            .await
            .is_err()
        );
        let range = PortRange {
            first: port,
            last: port.saturating_add(50),
        };
        let next = listen(&[LOOPBACK], range)
            .await
            .unwrap()
            .local_addr()
            .unwrap()
            .port();
        assert!(next > port && next <= range.last);
    }

    #[tokio::test]
    async fn hosts_are_bound_and_published_as_in_opensearch() {
        for (settings, bound, published) in [
            (&[("network.host", "0")][..], "0.0.0.0", "192.168.1.5"),
            (
                &[("network.host", "_local_,_site_")],
                "192.168.1.5 172.17.0.1 127.0.0.1",
                "192.168.1.5",
            ),
            (
                &[("network.host", "_global:ipv6_")],
                "2001:db8::5",
                "[2001:db8::5]",
            ),
            (&[("network.host", "_eth0_")], "192.168.1.5", "192.168.1.5"),
            (
                &[
                    ("network.bind_host", "0.0.0.0"),
                    ("network.publish_host", "_docker0_"),
                ],
                "0.0.0.0",
                "172.17.0.1",
            ),
            (
                &[
                    ("transport.host", "0.0.0.0"),
                    ("network.publish_host", "10.1.2.3"),
                ],
                "0.0.0.0",
                "10.1.2.3",
            ),
        ] {
            let config = Config::of(settings.iter().copied()).unwrap();
            let ips = bind_addresses(&config, Port::Transport, &machine())
                .await
                .ok()
                .unwrap();
            let (host, _) = publish_host(&config, Port::Transport, &ips, &machine())
                .await
                .ok()
                .unwrap();
            assert_eq!(
                (
                    ips.iter()
                        .map(IpAddr::to_string)
                        .collect::<Vec<_>>()
                        .join(" "),
                    host
                ),
                (bound.into(), published.into())
            );
        }
    }
}

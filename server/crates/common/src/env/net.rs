//! Sockets.

use super::{clock, simulation};
use crate::log;
use crate::outside::Outside;
use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use procfs_core::FromRead as _;
use procfs_core::net::RouteEntries;
use std::fmt;
use std::io;
use std::net::{IpAddr, SocketAddr, ToSocketAddrs as _};
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// The pause after a failed `accept`.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// How long an address of a name may be silent before the next one is tried too.
const NEXT_ADDRESS_DELAY: Duration = Duration::from_millis(250);

/// How long a name server may take.
const LOOKUP_LIMIT: Duration = Duration::from_secs(30);

/// The lookups of nodes, by host.
static NODE_LOOKUPS: Outside = Outside::new("lookup", 32, 2);
/// The lookups of other servers. They are apart, so that the names of webhooks cannot hold up those
/// of nodes.
static SERVER_LOOKUPS: Outside = Outside::new("lookup", 32, 2);

/// A listening socket.
pub struct TcpListener(Listening);

enum Listening {
    /// One socket for each address; never empty.
    Real(Vec<tokio::net::TcpListener>),
    Simulated(Box<dyn simulation::Listener>),
}

/// One end of a connection.
pub struct TcpStream(Connected, Option<Direction>, Option<Arc<ByteCounts>>);

enum Connected {
    Real(tokio::net::TcpStream),
    Simulated(Box<dyn simulation::Stream>),
}

/// Which side has opened a connection of the transport port.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Direction {
    /// The peer.
    Accepted,
    /// This process.
    Connected,
}

/// The traffic of this process with other nodes and clusters.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TransportStats {
    /// The accepted connections that are open.
    pub server_open: u64,
    /// The connections that this process has ever opened.
    pub outbound_total: u64,
    /// The number of reads that returned data.
    pub rx_count: u64,
    /// The bytes received.
    pub rx_bytes: u64,
    /// The number of writes.
    pub tx_count: u64,
    /// The bytes sent.
    pub tx_bytes: u64,
}

/// The bytes that some connections have carried, as on the wire.
#[derive(Debug, Default)]
pub struct ByteCounts {
    received: AtomicU64,
    sent: AtomicU64,
    /// The counts of a larger set of connections, which get these bytes too.
    whole: Option<Arc<ByteCounts>>,
}

impl ByteCounts {
    /// Returns new counts for some of the connections that `whole` counts.
    pub fn part_of(whole: &Arc<Self>) -> Arc<Self> {
        Arc::new(Self {
            whole: Some(Arc::clone(whole)),
            ..Self::default()
        })
    }

    /// The bytes received.
    pub fn received(&self) -> u64 {
        self.received.load(Ordering::Relaxed)
    }

    /// The bytes sent.
    pub fn sent(&self) -> u64 {
        self.sent.load(Ordering::Relaxed)
    }
}

static SERVER_OPEN: AtomicU64 = AtomicU64::new(0);
static OUTBOUND_TOTAL: AtomicU64 = AtomicU64::new(0);
/// Each array holds the number of calls and the number of bytes.
static RECEIVED: [AtomicU64; 2] = [const { AtomicU64::new(0) }; 2];
static SENT: [AtomicU64; 2] = [const { AtomicU64::new(0) }; 2];

/// Returns the traffic statistics of the [metered](TcpStream::metered) connections.
pub fn transport_stats() -> TransportStats {
    let read = |counter: &AtomicU64| counter.load(Ordering::Relaxed);
    TransportStats {
        server_open: read(&SERVER_OPEN),
        outbound_total: read(&OUTBOUND_TOTAL),
        rx_count: read(&RECEIVED[0]),
        rx_bytes: read(&RECEIVED[1]),
        tx_count: read(&SENT[0]),
        tx_bytes: read(&SENT[1]),
    }
}

/// Listens on `address`; port 0 lets the system choose.
pub async fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let listening = match simulation::world() {
        Some(world) => world.listen(address).await.map(Listening::Simulated),
        None => tokio::net::TcpListener::bind(address)
            .await
            .map(|socket| Listening::Real(vec![socket])),
    };
    listening.map(TcpListener).map_err(|error| {
        io::Error::new(error.kind(), format!("cannot listen on {address}: {error}"))
    })
}

/// Connects to `host:port` with `TCP_NODELAY` set.
pub async fn connect(address: &str) -> io::Result<TcpStream> {
    let connected = match simulation::world() {
        Some(world) => match world.resolve(address) {
            Ok(resolved) => world.connect(resolved).await.map(Connected::Simulated),
            Err(error) => Err(error),
        },
        None => connect_by(&NODE_LOOKUPS, address)
            .await
            .map(Connected::Real),
    };
    let failed = |error: io::Error| {
        io::Error::new(
            error.kind(),
            ConnectFailure(format!("cannot connect to {address}: {error}")),
        )
    };
    let stream = connected.map(TcpStream::of).map_err(failed)?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

#[derive(Debug, thiserror::Error)]
#[error("{0}")]
struct ConnectFailure(String);

/// Whether an error is that of [`connect`], and not one of a later step such as a handshake.
pub fn is_connect_failure(error: &io::Error) -> bool {
    error
        .get_ref()
        .is_some_and(|inner| inner.is::<ConnectFailure>())
}

/// Connects to the `host:port` of a server that is no node, for a library that would otherwise
/// resolve it on the blocking pool.
pub async fn connect_to_server(address: &str) -> io::Result<std::net::TcpStream> {
    connect_by(&SERVER_LOOKUPS, address).await?.into_std()
}

async fn connect_by(lookups: &'static Outside, address: &str) -> io::Result<tokio::net::TcpStream> {
    connect_to_any(look_up(lookups, address).await?).await
}

/// Connects to the first of the addresses that answers. One may be silent, as a lost zone of a load
/// balancer is, so the next is tried after a moment while the earlier attempts go on (RFC 8305).
async fn connect_to_any(addresses: Vec<SocketAddr>) -> io::Result<tokio::net::TcpStream> {
    let mut untried = addresses.into_iter();
    let mut attempts = FuturesUnordered::new();
    let mut failure = io::Error::new(io::ErrorKind::NotFound, "the name has no address");
    loop {
        attempts.extend(untried.next().map(tokio::net::TcpStream::connect));
        let ended = if untried.len() == 0 {
            Some(attempts.next().await)
        } else {
            clock::timeout(NEXT_ADDRESS_DELAY, attempts.next()).await
        };
        match ended {
            Some(Some(Ok(stream))) => return Ok(stream),
            Some(Some(Err(error))) => failure = error,
            Some(None) => return Err(failure),
            None => {}
        }
    }
}

async fn look_up(lookups: &'static Outside, address: &str) -> io::Result<Vec<SocketAddr>> {
    if let Ok(literal) = address.parse() {
        return Ok(vec![literal]);
    }
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    let address = address.to_owned();
    lookups
        .run(host, LOOKUP_LIMIT, move || {
            address.to_socket_addrs().map(Iterator::collect)
        })
        .await?
}

/// Resolves the `host:port` of a server that is no node to all of its addresses.
pub async fn resolve_server(address: &str) -> io::Result<Vec<SocketAddr>> {
    look_up(&SERVER_LOOKUPS, address).await
}

/// Resolves `host:port`; the first address wins.
pub async fn resolve(address: &str) -> io::Result<SocketAddr> {
    resolve_all(address)
        .await?
        .first()
        .copied()
        .ok_or_else(|| io::Error::new(io::ErrorKind::NotFound, format!("no address for {address}")))
}

/// Resolves `host:port` to all of its addresses.
pub async fn resolve_all(address: &str) -> io::Result<Vec<SocketAddr>> {
    if let Some(world) = simulation::world() {
        return Ok(vec![world.resolve(address)?]);
    }
    look_up(&NODE_LOOKUPS, address).await
}

/// The name of this machine, if it has one. A simulated host has none.
pub fn host_name() -> Option<String> {
    nix::unistd::gethostname()
        .ok()?
        .into_string()
        .ok()
        .filter(|name| !name.is_empty() && !simulation::is_active())
}

/// An address of one of this machine's network interfaces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Interface {
    /// The name of the interface.
    pub name: String,
    /// The address.
    pub ip: IpAddr,
    /// Whether the interface is up and has a link.
    pub is_running: bool,
    /// Whether a default route leads through it.
    pub is_default: bool,
}

/// Returns the addresses of all interfaces; none in a simulation, or if the process may not ask.
pub fn interfaces() -> Vec<Interface> {
    if simulation::is_active() {
        return Vec::new();
    }
    let routes = RouteEntries::from_file("/proc/net/route")
        .map(|routes| routes.0)
        .unwrap_or_default();
    let default_route = routes
        .iter()
        .find(|route| route.destination.is_unspecified() && route.mask.is_unspecified());
    let default = default_route.map(|route| route.iface.as_str());
    let of = |found: nix::ifaddrs::InterfaceAddress| {
        let address = found.address?;
        let ip = address
            .as_sockaddr_in()
            .map(|v4| IpAddr::V4(v4.ip()))
            .or_else(|| Some(IpAddr::V6(address.as_sockaddr_in6()?.ip())))?;
        let is_running = found
            .flags
            .contains(nix::net::if_::InterfaceFlags::IFF_RUNNING);
        Some(Interface {
            ip,
            is_running,
            is_default: default == Some(found.interface_name.as_str()),
            name: found.interface_name,
        })
    };
    nix::ifaddrs::getifaddrs()
        .into_iter()
        .flatten()
        .filter_map(of)
        .collect()
}

/// Returns the host name that the resolver has for an address.
pub async fn reverse_lookup(address: IpAddr) -> Option<String> {
    if simulation::world().is_some() {
        return None;
    }
    NODE_LOOKUPS
        .run(&address.to_string(), LOOKUP_LIMIT, move || {
            dns_lookup::lookup_addr(&address).ok()
        })
        .await
        .ok()
        .flatten()
}

impl fmt::Debug for TcpListener {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("TcpListener")
            .field(&self.local_addr().ok())
            .finish()
    }
}

impl TcpListener {
    /// Accepts the next connection, retrying after each error. Retries are paced, because without
    /// free file descriptors `accept` fails immediately until one is closed. Cancel-safe.
    pub async fn next_connection(&self) -> (TcpStream, SocketAddr) {
        let mut logged = false;
        loop {
            match self.accept().await {
                Ok(accepted) => return accepted,
                Err(error) if !std::mem::replace(&mut logged, true) => {
                    log::warn!(%error, "cannot accept a connection")
                }
                Err(_) => {}
            }
            clock::sleep(ACCEPT_PAUSE).await;
        }
    }

    /// Accepts the next connection, and returns it with the peer's address. Cancel-safe.
    pub async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        match &self.0 {
            Listening::Real(sockets) => {
                let first_ready = |context: &mut Context<'_>| {
                    sockets
                        .iter()
                        .map(|socket| socket.poll_accept(context))
                        .find(Poll::is_ready)
                        .unwrap_or(Poll::Pending)
                };
                let (stream, from) = std::future::poll_fn(first_ready).await?;
                Ok((TcpStream::of(Connected::Real(stream)), from))
            }
            Listening::Simulated(listener) => {
                let (stream, from) = listener.accept().await?;
                Ok((TcpStream::of(Connected::Simulated(stream)), from))
            }
        }
    }

    /// Also accepts the connections of `other`. A simulated host has only one address.
    #[must_use]
    pub fn and(mut self, other: TcpListener) -> Self {
        if let (Listening::Real(sockets), Listening::Real(more)) = (&mut self.0, other.0) {
            sockets.extend(more);
        }
        self
    }

    /// The local address; the first, if there are several.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        match &self.0 {
            Listening::Real(sockets) => sockets[0].local_addr(),
            Listening::Simulated(listener) => listener.local_addr(),
        }
    }
}

impl Drop for TcpStream {
    fn drop(&mut self) {
        if self.1 == Some(Direction::Accepted) {
            SERVER_OPEN.fetch_sub(1, Ordering::Relaxed);
        }
    }
}

impl TcpStream {
    fn of(connected: Connected) -> Self {
        Self(connected, None, None)
    }

    /// Counts this connection in [`transport_stats`].
    #[must_use]
    pub fn metered(mut self, direction: Direction) -> Self {
        let counter = if direction == Direction::Accepted {
            &SERVER_OPEN
        } else {
            &OUTBOUND_TOTAL
        };
        counter.fetch_add(1, Ordering::Relaxed);
        self.1 = Some(direction);
        self
    }

    /// Adds the further bytes of this connection to `counts`.
    pub fn count_in(&mut self, counts: Arc<ByteCounts>) {
        self.2 = Some(counts);
    }

    fn count(
        &self,
        [calls, total]: &[AtomicU64; 2],
        own: fn(&ByteCounts) -> &AtomicU64,
        bytes: usize,
    ) {
        for counts in std::iter::successors(self.2.as_ref(), |counts| counts.whole.as_ref()) {
            own(counts).fetch_add(bytes as u64, Ordering::Relaxed);
        }
        if self.1.is_some() && bytes > 0 {
            calls.fetch_add(1, Ordering::Relaxed);
            total.fetch_add(bytes as u64, Ordering::Relaxed);
        }
    }

    fn count_sent(&self, polled: Poll<io::Result<usize>>) -> Poll<io::Result<usize>> {
        if let Poll::Ready(Ok(bytes)) = &polled {
            self.count(&SENT, |counts| &counts.sent, *bytes);
        }
        polled
    }

    /// Limits the unsent bytes in the kernel's buffer, so that an urgent message does not queue for
    /// long on a slow connection.
    pub fn set_unsent_max(&self, bytes: u32) -> io::Result<()> {
        match &self.0 {
            #[cfg(target_os = "linux")]
            Connected::Real(stream) => socket2::SockRef::from(stream).set_tcp_notsent_lowat(bytes),
            _ => Ok(()),
        }
    }

    /// Waits for the next byte, and returns it without consuming it.
    pub async fn peek_byte(&mut self) -> io::Result<u8> {
        let Connected::Real(stream) = &mut self.0 else {
            return Err(io::ErrorKind::Unsupported.into());
        };
        let mut byte = [0];
        if stream.peek(&mut byte).await? == 0 {
            Err(io::ErrorKind::UnexpectedEof.into())
        } else {
            Ok(byte[0])
        }
    }

    /// Sets `TCP_NODELAY`.
    pub fn set_nodelay(&self, nodelay: bool) -> io::Result<()> {
        match &self.0 {
            Connected::Real(stream) => stream.set_nodelay(nodelay),
            Connected::Simulated(_) => Ok(()),
        }
    }
}

impl AsyncRead for TcpStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let before = buffer.filled().len();
        let polled = match &mut self.0 {
            Connected::Real(stream) => Pin::new(stream).poll_read(context, buffer),
            Connected::Simulated(stream) => Pin::new(stream).poll_read(context, buffer),
        };
        self.count(
            &RECEIVED,
            |counts| &counts.received,
            buffer.filled().len() - before,
        );
        polled
    }
}

impl AsyncWrite for TcpStream {
    fn poll_write(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let polled = match &mut self.0 {
            Connected::Real(stream) => Pin::new(stream).poll_write(context, bytes),
            Connected::Simulated(stream) => Pin::new(stream).poll_write(context, bytes),
        };
        self.count_sent(polled)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.0 {
            Connected::Real(stream) => Pin::new(stream).poll_flush(context),
            Connected::Simulated(stream) => Pin::new(stream).poll_flush(context),
        }
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.0 {
            Connected::Real(stream) => Pin::new(stream).poll_shutdown(context),
            Connected::Simulated(stream) => Pin::new(stream).poll_shutdown(context),
        }
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let polled = match &mut self.0 {
            Connected::Real(stream) => Pin::new(stream).poll_write_vectored(context, parts),
            Connected::Simulated(stream) => Pin::new(stream).poll_write_vectored(context, parts),
        };
        self.count_sent(polled)
    }

    fn is_write_vectored(&self) -> bool {
        match &self.0 {
            Connected::Real(stream) => stream.is_write_vectored(),
            Connected::Simulated(stream) => stream.is_write_vectored(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns a listener whose queue is full, so that the kernel answers no further connection,
    /// and what fills it.
    async fn silent() -> (tokio::net::TcpListener, Vec<tokio::net::TcpStream>) {
        let socket = tokio::net::TcpSocket::new_v4().unwrap();
        socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let listener = socket.listen(1).unwrap();
        let mut queued = Vec::new();
        while let Some(stream) = clock::timeout(
            NEXT_ADDRESS_DELAY,
            tokio::net::TcpStream::connect(listener.local_addr().unwrap()),
        )
        .await
        {
            queued.push(stream.unwrap());
        }
        (listener, queued)
    }

    #[tokio::test]
    async fn a_name_is_reached_behind_a_silent_address_and_one_that_refuses() {
        let (silent, _queued) = silent().await;
        let bound = tokio::net::TcpSocket::new_v4().unwrap();
        bound.bind(([127, 0, 0, 1], 0).into()).unwrap();
        let refusing = bound.local_addr().unwrap();
        let sound = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();

        let addresses = vec![
            silent.local_addr().unwrap(),
            refusing,
            sound.local_addr().unwrap(),
        ];
        let stream = clock::timeout(Duration::from_secs(20), connect_to_any(addresses))
            .await
            .unwrap()
            .unwrap();
        assert_eq!(stream.peer_addr().unwrap(), sound.local_addr().unwrap());
        assert_eq!(
            connect_to_any(vec![refusing, refusing])
                .await
                .unwrap_err()
                .kind(),
            io::ErrorKind::ConnectionRefused
        );
        assert_eq!(
            connect_to_any(Vec::new()).await.unwrap_err().kind(),
            io::ErrorKind::NotFound
        );
    }
}

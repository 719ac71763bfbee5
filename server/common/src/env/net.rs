//! Sockets.

use super::{clock, simulation};
use std::fmt;
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// The pause after a connection could not be accepted.
const ACCEPT_PAUSE: Duration = Duration::from_millis(100);

/// A socket that others connect to.
pub struct TcpListener(Listening);

enum Listening {
    Real(tokio::net::TcpListener),
    Simulated(Box<dyn simulation::Listener>),
}

/// One end of a connection.
pub struct TcpStream(Connected);

enum Connected {
    Real(tokio::net::TcpStream),
    Simulated(Box<dyn simulation::Stream>),
}

/// Listens on `address`; port 0 lets the system choose.
pub async fn listen(address: SocketAddr) -> io::Result<TcpListener> {
    let listening = match simulation::world() {
        Some(world) => world.listen(address).await.map(Listening::Simulated),
        None => tokio::net::TcpListener::bind(address).await.map(Listening::Real),
    };
    listening.map(TcpListener).map_err(|error| io::Error::new(error.kind(), format!("cannot listen on {address}: {error}")))
}

/// Connects to `host:port`, with small packets sent at once.
pub async fn connect(address: &str) -> io::Result<TcpStream> {
    let connected = match simulation::world() {
        Some(world) => match world.resolve(address) {
            Ok(resolved) => world.connect(resolved).await.map(Connected::Simulated),
            Err(error) => Err(error),
        },
        None => tokio::net::TcpStream::connect(address).await.map(Connected::Real),
    };
    let stream = connected.map(TcpStream).map_err(|error| io::Error::new(error.kind(), format!("cannot connect to {address}: {error}")))?;
    stream.set_nodelay(true)?;
    Ok(stream)
}

/// Resolves `host:port`; the first address wins.
pub async fn resolve(address: &str) -> io::Result<SocketAddr> {
    if let Some(world) = simulation::world() {
        return world.resolve(address);
    }
    tokio::net::lookup_host(address)
        .await?
        .next()
        .ok_or_else(|| io::Error::new(io::ErrorKind::NotFound, format!("no address for {address}")))
}

impl fmt::Debug for TcpListener {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("TcpListener").field(&self.local_addr().ok()).finish()
    }
}

impl TcpListener {
    /// The next connection, however long accepting fails: out of file descriptors it fails at once until one is closed. Cancel-safe.
    pub async fn next_connection(&self) -> TcpStream {
        let mut logged = false;
        loop {
            match self.accept().await {
                Ok((stream, _)) => return stream,
                Err(error) if !std::mem::replace(&mut logged, true) => tracing::warn!(%error, "cannot accept a connection"),
                Err(_) => {}
            }
            clock::sleep(ACCEPT_PAUSE).await;
        }
    }

    /// The next connection, and where it comes from. Cancel-safe.
    pub async fn accept(&self) -> io::Result<(TcpStream, SocketAddr)> {
        match &self.0 {
            Listening::Real(listener) => {
                let (stream, from) = listener.accept().await?;
                Ok((TcpStream(Connected::Real(stream)), from))
            }
            Listening::Simulated(listener) => {
                let (stream, from) = listener.accept().await?;
                Ok((TcpStream(Connected::Simulated(stream)), from))
            }
        }
    }

    /// Where it listens.
    pub fn local_addr(&self) -> io::Result<SocketAddr> {
        match &self.0 {
            Listening::Real(listener) => listener.local_addr(),
            Listening::Simulated(listener) => listener.local_addr(),
        }
    }
}

impl TcpStream {
    /// Limits the unsent bytes in the kernel's buffer, so that an urgent message does not queue for long on a slow connection.
    pub fn set_unsent_max(&self, bytes: u32) -> io::Result<()> {
        match &self.0 {
            #[cfg(target_os = "linux")]
            Connected::Real(stream) => socket2::SockRef::from(stream).set_tcp_notsent_lowat(bytes),
            _ => Ok(()),
        }
    }

    /// Whether small packets are sent at once.
    pub fn set_nodelay(&self, nodelay: bool) -> io::Result<()> {
        match &self.0 {
            Connected::Real(stream) => stream.set_nodelay(nodelay),
            Connected::Simulated(_) => Ok(()),
        }
    }
}

impl AsyncRead for TcpStream {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        match &mut self.0 {
            Connected::Real(stream) => Pin::new(stream).poll_read(context, buffer),
            Connected::Simulated(stream) => Pin::new(stream).poll_read(context, buffer),
        }
    }
}

impl AsyncWrite for TcpStream {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        match &mut self.0 {
            Connected::Real(stream) => Pin::new(stream).poll_write(context, bytes),
            Connected::Simulated(stream) => Pin::new(stream).poll_write(context, bytes),
        }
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

    fn poll_write_vectored(mut self: Pin<&mut Self>, context: &mut Context<'_>, parts: &[io::IoSlice<'_>]) -> Poll<io::Result<usize>> {
        match &mut self.0 {
            Connected::Real(stream) => Pin::new(stream).poll_write_vectored(context, parts),
            Connected::Simulated(stream) => Pin::new(stream).poll_write_vectored(context, parts),
        }
    }

    fn is_write_vectored(&self) -> bool {
        match &self.0 {
            Connected::Real(stream) => stream.is_write_vectored(),
            Connected::Simulated(stream) => stream.is_write_vectored(),
        }
    }
}

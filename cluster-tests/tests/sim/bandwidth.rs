//! Limits the traffic between simulated hosts in ways that turmoil cannot: by bandwidth, or by who
//! has opened the connection.
//!
//! Connections take turns, and no router queues or drops packets.

use std::cell::RefCell;
use std::io;
use std::net::IpAddr;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::time::Sleep;
use turmoil::net::TcpStream;

/// The most bytes that a connection sends in one turn.
const TURN_BYTES: usize = 8 << 10;
/// How often a blocked connection looks whether it is free again.
const BLOCKED_POLL_INTERVAL: Duration = Duration::from_millis(200);

/// One direction of a link that several hosts share.
struct Bottleneck {
    from: Vec<IpAddr>,
    to: Vec<IpAddr>,
    megabits_per_second: u64,
    /// When the bytes sent so far will have been transmitted.
    free_at: Duration,
}

thread_local! {
    static BOTTLENECKS: RefCell<Vec<Bottleneck>> = const { RefCell::new(Vec::new()) };
    /// The pairs of a client and a server between which no request passes.
    static BLOCKED: RefCell<Vec<(IpAddr, IpAddr)>> = const { RefCell::new(Vec::new()) };
}

/// Limits the sum of the traffic from some hosts to others, also on open connections.
pub(crate) fn limit(from: &[IpAddr], to: &[IpAddr], megabits_per_second: u64) {
    let bottleneck = Bottleneck {
        from: from.to_vec(),
        to: to.to_vec(),
        megabits_per_second,
        free_at: Duration::ZERO,
    };
    BOTTLENECKS.with_borrow_mut(|all| all.push(bottleneck));
}

/// Holds back what `client` sends on the connections that it opens to `server`.
pub(crate) fn block(client: IpAddr, server: IpAddr) {
    BLOCKED.with_borrow_mut(|all| all.push((client, server)));
}

pub(crate) fn remove_limits() {
    BLOCKED.with_borrow_mut(Vec::clear);
    BOTTLENECKS.with_borrow_mut(Vec::clear);
}

/// A connection whose writes obey the limits.
pub(crate) struct LimitedStream {
    stream: TcpStream,
    from: IpAddr,
    to: IpAddr,
    /// Whether this end has opened the connection.
    is_client: bool,
    /// Ends when the previous write has been transmitted.
    transmission: Option<Pin<Box<Sleep>>>,
}

impl LimitedStream {
    pub(crate) fn accepted(stream: TcpStream) -> io::Result<Self> {
        Ok(Self {
            from: stream.local_addr()?.ip(),
            to: stream.peer_addr()?.ip(),
            is_client: false,
            stream,
            transmission: None,
        })
    }

    pub(crate) fn opened(stream: TcpStream) -> io::Result<Self> {
        Ok(Self {
            is_client: true,
            ..Self::accepted(stream)?
        })
    }
}

impl AsyncRead for LimitedStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_read(context, buffer)
    }
}

impl AsyncWrite for LimitedStream {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        loop {
            if let Some(transmission) = &mut this.transmission {
                ready!(transmission.as_mut().poll(context));
                this.transmission = None;
            }
            if !this.is_client || !BLOCKED.with_borrow(|all| all.contains(&(this.from, this.to))) {
                break;
            }
            this.transmission = Some(Box::pin(tokio::time::sleep(BLOCKED_POLL_INTERVAL)));
        }

        BOTTLENECKS.with_borrow_mut(|all| -> Poll<io::Result<usize>> {
            let Some(link) = all
                .iter_mut()
                .find(|link| link.from.contains(&this.from) && link.to.contains(&this.to))
            else {
                return Pin::new(&mut this.stream).poll_write(context, bytes);
            };
            let written = ready!(
                Pin::new(&mut this.stream)
                    .poll_write(context, &bytes[..bytes.len().min(TURN_BYTES)])
            )?;
            let now = turmoil::sim_elapsed().unwrap_or_default();
            link.free_at = link.free_at.max(now)
                + Duration::from_micros(written as u64 * 8 / link.megabits_per_second);
            this.transmission = Some(Box::pin(tokio::time::sleep(link.free_at - now)));
            Poll::Ready(Ok(written))
        })
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.stream).poll_shutdown(context)
    }
}

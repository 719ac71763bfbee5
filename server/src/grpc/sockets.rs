//! The connections of the gRPC listener, with their handshakes, adapted for tonic.

use crate::identity::Peer;
use futures::future::BoxFuture;
use futures::stream::{BoxStream, StreamExt as _};
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_cluster::transport::enrolment;
use tandem_common::env::clock;
use tandem_common::env::net::{Direction, TcpListener, TcpStream};
use tandem_rest::connections::{Connections, Slot, share_of_descriptors};
use tandem_security::audit;
use tandem_tls::{Stream, Tls};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::Semaphore;
use tonic::transport::server::Connected;

/// The limit on a connection's unsent bytes, so that the reply to a ping queues behind no more than
/// this.
const UNSENT_MAX: u32 = 64 << 10;
/// How many handshakes run at once. The one that has taken longest makes room for a new one.
const HANDSHAKES_MAX: usize = 512;
/// Handshakes take at most one in this many file descriptors, and so do untrusted callers.
const DESCRIPTORS_SHARE: usize = 16;
/// Without TLS, the handshake counts as over once the caller has sent this much: more than HTTP/2's
/// preface and settings.
const HANDSHAKE_BYTES: usize = 128;
/// The maximum number of open connections from untrusted callers. Further ones are closed.
const STRANGERS_MAX: usize = 128;
/// How long such a connection is kept open: enough for one `Enrolment` call.
const STRANGER_LIFETIME: Duration = enrolment::LIMIT.saturating_add(Duration::from_secs(2));

/// How much such a connection may send: the largest messages of two such calls, and their frames.
/// It bounds the calls that it can cancel.
const STRANGER_BYTES_MAX: usize = 2 * super::enrolment::MESSAGE_BYTES_MAX + (16 << 10);

/// A connection of another node or cluster.
pub(super) struct Socket {
    stream: Stream,
    peer: Arc<Peer>,
    life: Life,
}

enum Life {
    Unlimited,
    /// Until the connection is evicted, unless the missing bytes of the handshake arrive first.
    Handshake {
        evicted: BoxFuture<'static, ()>,
        missing: usize,
        _slot: Slot,
    },
    /// Until the time is up, or the caller has sent all the bytes that it may.
    Stranger {
        end: BoxFuture<'static, ()>,
        bytes_left: usize,
    },
    Over,
}

impl Life {
    fn count_received(&mut self, bytes: usize) {
        match self {
            Life::Handshake { missing, .. } if bytes >= *missing => *self = Life::Unlimited,
            Life::Stranger { bytes_left, .. } if bytes >= *bytes_left => *self = Life::Over,
            Life::Handshake { missing: left, .. }
            | Life::Stranger {
                bytes_left: left, ..
            } => *left -= bytes,
            Life::Unlimited | Life::Over => {}
        }
    }
}

/// The stream of accepted connections.
pub(super) fn accepted(
    listener: TcpListener,
    cluster: ClusterService,
) -> BoxStream<'static, io::Result<Socket>> {
    let newcomers = Connections::new(share_of_descriptors(DESCRIPTORS_SHARE, HANDSHAKES_MAX));
    let connections = futures::stream::unfold(
        (listener, newcomers),
        |(listener, mut newcomers)| async move {
            let (socket, from) = listener.next_connection().await;
            let slot = newcomers.admit().await;
            Some(((socket, from, slot), (listener, newcomers)))
        },
    );
    let Some(tls) = cluster.tls().cloned() else {
        let plain = |(socket, from, slot): (TcpStream, SocketAddr, Slot)| -> io::Result<Socket> {
            let life = Life::Handshake {
                evicted: Box::pin(slot.eviction().cancelled_owned()),
                missing: HANDSHAKE_BYTES,
                _slot: slot,
            };
            Ok(Socket {
                stream: Stream::plain(configured(socket)?),
                peer: Arc::new(Peer::of_open_node(from.ip())),
                life,
            })
        };
        return connections.map(plain).boxed();
    };
    let strangers = Arc::new(Semaphore::new(share_of_descriptors(
        DESCRIPTORS_SHARE,
        STRANGERS_MAX,
    )));
    let handshakes = connections.map(move |(socket, from, slot)| {
        let handshake = Box::pin(secured(
            socket,
            from,
            Arc::clone(&tls),
            cluster.clone(),
            Arc::clone(&strangers),
        ));
        async move {
            let socket = slot.eviction().run_until_cancelled(handshake).await;
            drop(slot);
            socket.flatten()
        }
    });
    // One more than there are slots, so that the listener is still asked when all are taken.
    handshakes
        .buffer_unordered(HANDSHAKES_MAX + 1)
        .filter_map(|socket| std::future::ready(socket.map(Ok)))
        .boxed()
}

async fn secured(
    socket: TcpStream,
    from: SocketAddr,
    tls: Arc<Tls>,
    cluster: ClusterService,
    strangers: Arc<Semaphore>,
) -> Option<Socket> {
    let socket = configured(socket).ok()?;
    let (stream, caller) = tls
        .accept_transport(socket)
        .await
        .inspect_err(|error| refused_handshake(from, error))
        .ok()?;
    let peer = Arc::new(Peer::new(from.ip(), &tls, caller));
    if !peer.is_stranger(&cluster.state()) {
        return Some(Socket {
            stream,
            peer,
            life: Life::Unlimited,
        });
    }
    let permit = strangers.try_acquire_owned().ok()?;
    let end = Box::pin(async move {
        clock::sleep(STRANGER_LIFETIME).await;
        drop(permit);
    });
    Some(Socket {
        stream,
        peer,
        life: Life::Stranger {
            end,
            bytes_left: STRANGER_BYTES_MAX,
        },
    })
}

fn refused_handshake(from: SocketAddr, error: &io::Error) {
    // An immediate EOF is only a probe that checks whether the port is open.
    if error.kind() != io::ErrorKind::UnexpectedEof {
        audit::refused_peer(Some(from.ip()), &error.to_string());
    }
}

fn configured(socket: TcpStream) -> io::Result<TcpStream> {
    // tonic sets no options on sockets that it is given. Without this, small responses wait 40 ms
    // for an acknowledgement.
    socket.set_nodelay(true)?;
    socket.set_unsent_max(UNSENT_MAX)?;
    Ok(socket.metered(Direction::Accepted))
}

impl Socket {
    /// Returns the stream, unless the life of the connection is over.
    fn alive(&mut self, context: &mut Context<'_>) -> io::Result<Pin<&mut Stream>> {
        if let Life::Stranger { end, .. } | Life::Handshake { evicted: end, .. } = &mut self.life
            && end.as_mut().poll(context).is_ready()
        {
            self.life = Life::Over;
        }
        if matches!(self.life, Life::Over) {
            Err(io::ErrorKind::TimedOut.into())
        } else {
            Ok(Pin::new(&mut self.stream))
        }
    }
}

impl Connected for Socket {
    type ConnectInfo = Arc<Peer>;

    fn connect_info(&self) -> Self::ConnectInfo {
        Arc::clone(&self.peer)
    }
}

impl AsyncRead for Socket {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        let socket = self.get_mut();
        let before = buffer.filled().len();
        let polled = socket.alive(context)?.poll_read(context, buffer);
        socket.life.count_received(buffer.filled().len() - before);
        polled
    }
}

impl AsyncWrite for Socket {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.get_mut().alive(context)?.poll_write(context, bytes)
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.get_mut().alive(context)?.poll_flush(context)
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.get_mut().alive(context)?.poll_shutdown(context)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.get_mut()
            .alive(context)?
            .poll_write_vectored(context, parts)
    }

    fn is_write_vectored(&self) -> bool {
        self.stream.is_write_vectored()
    }
}

//! The connections of the gRPC listener, adapted for tonic.

use futures::Stream;
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll};
use tandem_common::env::net::{TcpListener, TcpStream};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tonic::transport::server::Connected;

/// The limit on a connection's unsent bytes, so that the reply to a ping queues behind no more than this.
const UNSENT_MAX: u32 = 64 << 10;

/// A connection of another node or cluster.
pub(super) struct Socket(TcpStream);

/// The stream of accepted connections.
pub(super) fn accepted(listener: TcpListener) -> impl Stream<Item = io::Result<Socket>> {
    futures::stream::unfold(listener, |listener| async { Some((configured(listener.next_connection().await), listener)) })
}

fn configured(socket: TcpStream) -> io::Result<Socket> {
    // tonic sets no options on sockets that it is given: without this, small answers wait 40 ms for an acknowledgement.
    socket.set_nodelay(true)?;
    socket.set_unsent_max(UNSENT_MAX)?;
    Ok(Socket(socket))
}

impl Connected for Socket {
    type ConnectInfo = ();

    /// No connection info is needed, because each call carries its caller's identity.
    fn connect_info(&self) -> Self::ConnectInfo {}
}

impl AsyncRead for Socket {
    fn poll_read(mut self: Pin<&mut Self>, context: &mut Context<'_>, buffer: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(context, buffer)
    }
}

impl AsyncWrite for Socket {
    fn poll_write(mut self: Pin<&mut Self>, context: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(context, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(context)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(context)
    }

    fn poll_write_vectored(mut self: Pin<&mut Self>, context: &mut Context<'_>, parts: &[io::IoSlice<'_>]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write_vectored(context, parts)
    }

    fn is_write_vectored(&self) -> bool {
        self.0.is_write_vectored()
    }
}

//! A connection with or without TLS.

use super::admission::Admission;
use std::io;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::{Context, Poll};
use tandem_common::env::net::TcpStream;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio_rustls::TlsStream;

/// One end of a connection.
pub struct Stream(Kind);

enum Kind {
    Plain(TcpStream),
    /// A plain connection that is usable only while the dual mode flag is true.
    Tolerated(TcpStream, Arc<AtomicBool>),
    Encrypted(Box<TlsStream<TcpStream>>),
    /// An accepted connection that is usable only while the CA of the client's certificate is
    /// trusted.
    Certified(Box<TlsStream<TcpStream>>, Box<Admission>),
}

trait Io: AsyncRead + AsyncWrite + Unpin {}

impl<T: AsyncRead + AsyncWrite + Unpin> Io for T {}

impl Stream {
    /// A connection without TLS.
    pub fn plain(socket: TcpStream) -> Self {
        Self(Kind::Plain(socket))
    }

    /// A connection without TLS that breaks when dual mode ends.
    pub(crate) fn tolerated(socket: TcpStream, dual_mode: &Arc<AtomicBool>) -> Self {
        Self(Kind::Tolerated(socket, Arc::clone(dual_mode)))
    }

    pub(crate) fn encrypted(stream: TlsStream<TcpStream>) -> Self {
        Self(Kind::Encrypted(Box::new(stream)))
    }

    /// An accepted connection, with the client's certificate if it has shown one.
    pub(crate) fn accepted(stream: TlsStream<TcpStream>, admission: Option<Admission>) -> Self {
        match admission {
            Some(admission) => Self(Kind::Certified(Box::new(stream), Box::new(admission))),
            None => Self::encrypted(stream),
        }
    }

    /// Returns the socket below any encryption.
    pub fn socket_mut(&mut self) -> &mut TcpStream {
        match &mut self.0 {
            Kind::Plain(socket) | Kind::Tolerated(socket, _) => socket,
            Kind::Encrypted(stream) | Kind::Certified(stream, _) => stream.get_mut().0,
        }
    }

    fn io(&mut self) -> io::Result<Pin<&mut dyn Io>> {
        let io: &mut dyn Io = match &mut self.0 {
            Kind::Plain(socket) => socket,
            Kind::Tolerated(socket, dual_mode) => {
                if !dual_mode.load(Ordering::Relaxed) {
                    return Err(io::Error::new(
                        io::ErrorKind::ConnectionAborted,
                        "dual mode has ended",
                    ));
                }
                socket
            }
            Kind::Encrypted(stream) => &mut **stream,
            Kind::Certified(stream, admission) => {
                if admission.is_withdrawn() {
                    return Err(io::Error::new(
                        io::ErrorKind::ConnectionAborted,
                        "the CA of the client is no longer trusted",
                    ));
                }
                &mut **stream
            }
        };
        Ok(Pin::new(io))
    }
}

impl AsyncRead for Stream {
    fn poll_read(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.get_mut().io()?.poll_read(context, buffer)
    }
}

impl AsyncWrite for Stream {
    fn poll_write(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        bytes: &[u8],
    ) -> Poll<io::Result<usize>> {
        self.get_mut().io()?.poll_write(context, bytes)
    }

    fn poll_flush(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.get_mut().io()?.poll_flush(context)
    }

    fn poll_shutdown(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.get_mut().io()?.poll_shutdown(context)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
        parts: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.get_mut().io()?.poll_write_vectored(context, parts)
    }

    fn is_write_vectored(&self) -> bool {
        match &self.0 {
            Kind::Plain(socket) | Kind::Tolerated(socket, _) => socket.is_write_vectored(),
            Kind::Encrypted(stream) | Kind::Certified(stream, _) => stream.is_write_vectored(),
        }
    }
}

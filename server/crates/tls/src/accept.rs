//! The server's side of a handshake.

use super::admission::Admission;
use super::trust::Side;
use super::{Chain, PeerCertificate, Stream, Tls};
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::env::net::TcpStream;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio_rustls::{TlsAcceptor, TlsStream};

/// The timeout of a client's handshake.
const HANDSHAKE_LIMIT: Duration = Duration::from_secs(10);
/// The first byte of every TLS connection.
const HANDSHAKE_RECORD: u8 = 0x16;
/// How much of a plain HTTP request is drained, so that the client receives the hint instead of a
/// connection reset.
const DRAINED_BYTES_MAX: u64 = 1 << 20;
const HINT: &str = "{\"error\":{\"type\":\"illegal_argument_exception\",\"reason\":\"this port speaks TLS: use https:// instead of http://\"},\"status\":400}\n";

/// How a client on the transport port has identified itself.
#[derive(Clone, Debug)]
pub enum Caller {
    /// It does not use TLS.
    Plain,
    /// It has no certificate.
    Anonymous,
    /// It holds the key of a certificate that is not verified yet.
    Certified(Box<Chain>),
}

impl Tls {
    /// Accepts a connection on the REST port, and returns the client's certificate if it presented
    /// one.
    ///
    /// # Errors
    /// The handshake fails or takes too long. Plain HTTP is answered with a hint first.
    #[tandem_common::boxed]
    pub async fn accept_http(
        &self,
        mut socket: TcpStream,
    ) -> io::Result<(Stream, Option<PeerCertificate>)> {
        let Some(loaded) = &self.http else {
            return Ok((Stream::plain(socket), None));
        };
        let handshake = async move {
            if socket.peek_byte().await? != HANDSHAKE_RECORD {
                send_https_hint(socket).await;
                return Err(io::Error::other("plain HTTP was sent to the HTTPS port"));
            }
            let loaded = loaded.load_full();
            let stream = TlsAcceptor::from(Arc::clone(&loaded.server))
                .accept(socket)
                .await?;
            let chain = client_chain(stream.get_ref().1);
            let peer = chain.as_ref().map(|chain| PeerCertificate {
                subject_dn: chain.leaf.subject_dn.clone(),
            });
            let admission = chain.map(|chain| Admission::new(chain, loaded));
            Ok((Stream::accepted(TlsStream::Server(stream), admission), peer))
        };
        clock::timeout(HANDSHAKE_LIMIT, handshake)
            .await
            .unwrap_or_else(|| Err(handshake_timeout_error()))
    }

    /// Accepts a connection on the transport port. The code that serves the connection must verify
    /// the returned [`Caller`].
    ///
    /// # Errors
    /// The handshake fails or takes too long.
    #[tandem_common::boxed]
    pub async fn accept_transport(&self, mut socket: TcpStream) -> io::Result<(Stream, Caller)> {
        let handshake = async move {
            if socket.peek_byte().await? != HANDSHAKE_RECORD {
                let stream = if self.is_dual_mode() {
                    Stream::tolerated(socket, &self.dual_mode)
                } else {
                    Stream::plain(socket)
                };
                return Ok((stream, Caller::Plain));
            }
            let loaded = self.transport.load_full();
            let stream = TlsAcceptor::from(Arc::clone(&loaded.server))
                .accept(socket)
                .await?;
            let chain = client_chain(stream.get_ref().1);
            let caller = chain.clone().map_or(Caller::Anonymous, |chain| {
                Caller::Certified(Box::new(chain))
            });
            let admission = chain.map(|chain| Admission::new(chain, loaded));
            Ok::<_, io::Error>((
                Stream::accepted(TlsStream::Server(stream), admission),
                caller,
            ))
        };
        clock::timeout(HANDSHAKE_LIMIT, handshake)
            .await
            .unwrap_or_else(|| Err(handshake_timeout_error()))
    }
}

fn client_chain(connection: &rustls::ServerConnection) -> Option<Chain> {
    Chain::new(connection.peer_certificates()?, Side::Client)
}

fn handshake_timeout_error() -> io::Error {
    io::Error::new(io::ErrorKind::TimedOut, "the TLS handshake took too long")
}

async fn send_https_hint(mut socket: TcpStream) {
    let length = HINT.len();
    let response = format!(
        "HTTP/1.1 400 Bad Request\r\ncontent-type: application/json\r\ncontent-length: {length}\r\nconnection: close\r\n\r\n{HINT}"
    );
    if socket.write_all(response.as_bytes()).await.is_ok() && socket.shutdown().await.is_ok() {
        tokio::io::copy(&mut socket.take(DRAINED_BYTES_MAX), &mut tokio::io::sink())
            .await
            .ok();
    }
}

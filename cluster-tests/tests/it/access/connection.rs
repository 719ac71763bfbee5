//! One TLS connection for thousands of requests without a body. A handshake for each would take
//! most of a test's time.

use rustls::pki_types::ServerName;
use rustls::{ClientConnection, StreamOwned};
use std::io::{self, BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tandem_cluster_tests::client::{Request, Response, SimTransport, tls_config};
use tandem_cluster_tests::process::TestNode;
use tandem_tls::Issued;

/// A connection that several clients share.
#[derive(Debug)]
pub(crate) struct KeptOpen {
    stream: Mutex<BufReader<StreamOwned<ClientConnection, TcpStream>>>,
    opened: Instant,
}

impl KeptOpen {
    /// Connects to the REST port of a secured node.
    pub(super) fn to(node: &TestNode) -> Self {
        Self::with_certificate(node, None)
    }

    /// Connects as a client that may show a certificate.
    pub(crate) fn with_certificate(node: &TestNode, certificate: Option<&Issued>) -> Self {
        let socket = TcpStream::connect(node.url().trim_start_matches("https://")).unwrap();
        socket.set_nodelay(true).unwrap();
        let config = tls_config(
            &std::fs::read_to_string(node.ca_file()).unwrap(),
            certificate,
        )
        .unwrap();
        let connection = ClientConnection::new(
            Arc::new(config),
            ServerName::from(socket.peer_addr().unwrap().ip()),
        )
        .unwrap();
        Self {
            stream: Mutex::new(BufReader::new(StreamOwned::new(connection, socket))),
            opened: Instant::now(),
        }
    }
}

impl SimTransport for KeptOpen {
    fn send(&self, address: &str, request: &Request, limit: Duration) -> io::Result<Response> {
        let mut stream = self.stream.lock().unwrap();
        stream.get_ref().sock.set_read_timeout(Some(limit))?;
        let message = String::from_utf8_lossy(&request.message(address)).replacen(
            "Connection: close\r\n",
            "",
            1,
        );
        stream.get_mut().write_all(message.as_bytes())?;
        stream.get_mut().flush()?;
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            if stream.read_line(&mut head)? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
        let length: Option<usize> = head
            .to_lowercase()
            .lines()
            .find_map(|line| line.strip_prefix("content-length: ")?.parse().ok());
        let mut body = vec![0; length.filter(|_| request.method != "HEAD").unwrap_or(0)];
        stream.read_exact(&mut body)?;
        Response::read(request, &[head.into_bytes(), body].concat())
    }

    fn pause(&self, duration: Duration) {
        std::thread::sleep(duration);
    }

    fn now(&self) -> Duration {
        self.opened.elapsed()
    }
}

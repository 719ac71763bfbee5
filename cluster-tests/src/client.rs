//! A small blocking HTTP/1.1 client for tests.
//!
//! Each request uses its own connection with `Connection: close`, so the response is the whole
//! stream. A wrong `Content-Length`, a body after HEAD or a connection left open therefore fails
//! this request instead of the next one. The client adds only `Host`, `Connection` and
//! `Content-Length`, because the tests also cover requests *without* a content type.

use std::{
    fmt, io,
    io::{Read, Write},
    net::{TcpStream, ToSocketAddrs},
    sync::Arc,
    time::Duration,
};

use crate::emulation::stretched;
use crate::history::RunClock;
use base64::Engine as _;
use flate2::read::GzDecoder;
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, ServerName};
use serde_json::Value;
use tandem_tls::Issued;

/// The idle timeout of a connection.
const SILENCE_LIMIT: Duration = Duration::from_secs(60);

/// A client for one server.
#[derive(Clone, Debug)]
pub struct Client {
    address: String,
    silence_limit: Duration,
    way: Option<Arc<dyn SimTransport>>,
    is_https: bool,
    /// The certificate authorities, in PEM.
    trusted: String,
    certificate: Option<Issued>,
    /// Default headers, which a request may override.
    headers: Vec<(String, String)>,
}

/// Carries the requests and the clock of a client thread into the simulation.
pub trait SimTransport: fmt::Debug + Send + Sync {
    /// Sends a request to `host:port` and waits for the response, up to the timeout.
    ///
    /// # Errors
    /// No response.
    fn send(&self, address: &str, request: &Request, limit: Duration) -> io::Result<Response>;

    /// Waits.
    fn pause(&self, duration: Duration);

    /// The simulated time since an arbitrary start.
    fn now(&self) -> Duration;
}

/// A request. The target is the percent-encoded path with its query string.
#[derive(Clone, Debug, Default)]
pub struct Request {
    pub method: String,
    pub target: String,
    pub headers: Vec<(String, String)>,
    pub body: Option<Vec<u8>>,
    /// Whether to send the body with chunked encoding instead of a `Content-Length`.
    pub chunked: bool,
}

/// A response, with a gzip body decompressed.
#[derive(Clone, Debug, Default)]
pub struct Response {
    pub status: u16,
    pub headers: Vec<(String, String)>,
    pub body: Vec<u8>,
}

impl Client {
    /// Takes `http://host:port` or `https://host:port`, with or without a slash at the end.
    pub fn new(url: &str) -> Result<Self, String> {
        let rest = url
            .strip_prefix("http://")
            .or_else(|| url.strip_prefix("https://"));
        let address = rest
            .ok_or_else(|| format!("[{url}] does not start with http:// or https://"))?
            .trim_end_matches('/');
        if address.contains('/') || !address.contains(':') {
            return Err(format!("[{url}] is not of the form http://host:port"));
        }
        Ok(Self {
            address: address.to_owned(),
            silence_limit: stretched(SILENCE_LIMIT),
            way: None,
            is_https: url.starts_with("https://"),
            trusted: String::new(),
            certificate: None,
            headers: Vec::new(),
        })
    }

    /// Returns a client that trusts these certificate authorities.
    #[must_use]
    pub fn trusting(self, pem: &str) -> Self {
        Self {
            trusted: pem.to_owned(),
            ..self
        }
    }

    /// Returns a client that presents a client certificate.
    #[must_use]
    pub fn with_certificate(self, issued: &Issued) -> Self {
        Self {
            certificate: Some(issued.clone()),
            ..self
        }
    }

    /// Returns a client that sends this header with every request.
    #[must_use]
    pub fn with_header(mut self, name: &str, value: &str) -> Self {
        self.headers
            .retain(|(before, _)| !before.eq_ignore_ascii_case(name));
        self.headers.push((name.to_owned(), value.to_owned()));
        self
    }

    /// Returns a client that signs in with a password.
    #[must_use]
    pub fn as_user(self, name: &str, password: &str) -> Self {
        let pair = base64::engine::general_purpose::STANDARD.encode(format!("{name}:{password}"));
        self.with_header("Authorization", &format!("Basic {pair}"))
    }

    /// Returns a client with this idle timeout.
    #[must_use]
    pub fn with_silence_limit(self, silence_limit: Duration) -> Self {
        Self {
            silence_limit,
            ..self
        }
    }

    /// Returns a client that is connected to a simulation.
    #[must_use]
    pub fn through(self, way: Arc<dyn SimTransport>) -> Self {
        Self {
            way: Some(way),
            ..self
        }
    }

    /// Sleeps on the server's clock, which may be simulated.
    pub fn pause(&self, duration: Duration) {
        match &self.way {
            Some(way) => way.pause(duration),
            None => std::thread::sleep(duration),
        }
    }

    /// Starts a stopwatch on the server's clock.
    pub fn clock(&self) -> RunClock {
        self.way
            .as_ref()
            .map_or_else(RunClock::start, |way| RunClock::through(way.clone()))
    }

    pub fn send(&self, request: &Request) -> io::Result<Response> {
        let is_missing = |(name, _): &&(String, String)| {
            !request
                .headers
                .iter()
                .any(|(own, _)| own.eq_ignore_ascii_case(name))
        };
        let more: Vec<_> = self.headers.iter().filter(is_missing).cloned().collect();
        let completed = (!more.is_empty()).then(|| Request {
            headers: [request.headers.clone(), more].concat(),
            ..request.clone()
        });
        let request = completed.as_ref().unwrap_or(request);
        if let Some(way) = &self.way {
            return way.send(&self.address, request, self.silence_limit);
        }
        let address = self
            .address
            .to_socket_addrs()?
            .next()
            .ok_or_else(|| io::Error::other(format!("[{}] has no address", self.address)))?;
        let mut stream = TcpStream::connect_timeout(&address, self.silence_limit)?;
        stream.set_read_timeout(Some(self.silence_limit))?;
        stream.set_write_timeout(Some(self.silence_limit))?;
        stream.set_nodelay(true)?;
        let message = request.message(&self.address);
        let mut answer = Vec::new();
        if self.is_https {
            let config = Arc::new(tls_config(&self.trusted, self.certificate.as_ref())?);
            let connection = rustls::ClientConnection::new(config, ServerName::from(address.ip()))
                .map_err(io::Error::other)?;
            let mut stream = rustls::StreamOwned::new(connection, stream);
            stream.write_all(&message)?;
            stream.flush()?;
            stream.read_to_end(&mut answer)?;
        } else {
            stream.write_all(&message)?;
            stream.read_to_end(&mut answer)?;
        }
        Response::read(request, &answer)
    }

    /// Sends JSON or no body, and returns the response body. A body that is not JSON is returned as
    /// a string.
    ///
    /// # Panics
    /// When the request fails, or is not answered with `status`.
    pub fn must(&self, status: u16, method: &str, target: &str, body: Option<&Value>) -> Value {
        let response = self
            .send(&json_request(method, target, body))
            .unwrap_or_else(|error| panic!("{method} {target}: {error}"));
        assert_eq!(response.status, status, "{method} {target}: {response}");
        serde_json::from_slice(&response.body).unwrap_or_else(|_| Value::String(response.text()))
    }

    /// Sends JSON or no body, and parses the response as JSON.
    pub fn json(
        &self,
        method: &str,
        target: &str,
        body: Option<&Value>,
    ) -> io::Result<(u16, Value)> {
        let response = self.send(&json_request(method, target, body))?;
        let value = if response.body.is_empty() {
            Value::Null
        } else {
            serde_json::from_slice(&response.body)?
        };
        Ok((response.status, value))
    }
}

pub fn json_request(method: &str, target: &str, body: Option<&Value>) -> Request {
    let mut request = Request {
        method: method.to_owned(),
        target: target.to_owned(),
        ..Request::default()
    };
    if let Some(body) = body {
        request
            .headers
            .push(("Content-Type".to_owned(), "application/json".to_owned()));
        request.body = Some(body.to_string().into_bytes());
    }
    request
}

/// Returns a TLS client configuration that trusts the authorities in `trusted` and presents the
/// certificate `own`.
///
/// # Errors
/// A certificate or the key cannot be read.
pub fn tls_config(trusted: &str, own: Option<&Issued>) -> io::Result<rustls::ClientConfig> {
    let mut roots = rustls::RootCertStore::empty();
    roots.add_parsable_certificates(CertificateDer::pem_slice_iter(trusted.as_bytes()).flatten());
    let builder = rustls::ClientConfig::builder_with_provider(tandem_tls::provider());
    let builder = builder
        .with_safe_default_protocol_versions()
        .map_err(io::Error::other)?
        .with_root_certificates(roots);
    let Some(own) = own else {
        return Ok(builder.with_no_client_auth());
    };
    let certified = tandem_tls::certified(own).map_err(io::Error::other)?;
    Ok(
        builder
            .with_client_cert_resolver(Arc::new(rustls::sign::SingleCertAndKey::from(certified))),
    )
}

impl Request {
    /// Returns the bytes of a request.
    pub fn message(&self, host: &str) -> Vec<u8> {
        let mut head = format!(
            "{} {} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n",
            self.method, self.target
        );
        for (name, value) in &self.headers {
            head.push_str(&format!("{name}: {value}\r\n"));
        }
        let mut body = self.body.clone().unwrap_or_default();
        if self.chunked {
            head.push_str("Transfer-Encoding: chunked\r\n");
            body = cut_into_chunks(&body);
        } else if self.body.is_some() {
            head.push_str(&format!("Content-Length: {}\r\n", body.len()));
        }
        head.push_str("\r\n");
        let mut message = head.into_bytes();
        message.extend_from_slice(&body);
        message
    }
}

impl Response {
    /// Parses the bytes of a response.
    ///
    /// # Errors
    /// The response is incomplete or malformed.
    pub fn read(request: &Request, answer: &[u8]) -> io::Result<Self> {
        parse_answer(&request.method, answer)
            .map_err(|problem| io::Error::new(io::ErrorKind::InvalidData, problem))
    }

    pub fn header(&self, name: &str) -> Option<&str> {
        self.headers
            .iter()
            .find(|(found, _)| found.eq_ignore_ascii_case(name))
            .map(|(_, value)| value.as_str())
    }

    pub fn text(&self) -> String {
        String::from_utf8_lossy(&self.body).into_owned()
    }
}

impl fmt::Display for Response {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const SHOWN_CHARACTERS: usize = 1_200;
        let text = self.text();
        let shown: String = text.chars().take(SHOWN_CHARACTERS).collect();
        write!(
            f,
            "{} {shown}{}",
            self.status,
            if shown.len() < text.len() { " …" } else { "" }
        )
    }
}

fn parse_answer(method: &str, answer: &[u8]) -> Result<Response, String> {
    if answer.is_empty() {
        return Err("the connection was closed without an answer".to_owned());
    }
    let end = find(answer, b"\r\n\r\n").ok_or("the head of the answer has no end")?;
    let head =
        std::str::from_utf8(&answer[..end]).map_err(|_| "the head of the answer is not UTF-8")?;
    let rest = &answer[end + 4..];

    let mut lines = head.split("\r\n");
    let status_line = lines.next().unwrap_or_default();
    let status = status_line
        .strip_prefix("HTTP/1.")
        .and_then(|line| line.strip_prefix("1 ").or_else(|| line.strip_prefix("0 ")))
        .and_then(|line| line.get(..3))
        .and_then(|code| code.parse().ok())
        .ok_or_else(|| format!("[{status_line}] is not a status line"))?;
    let mut headers = Vec::new();
    for line in lines {
        let (name, value) = line
            .split_once(':')
            .ok_or_else(|| format!("[{line}] is not a header"))?;
        headers.push((name.trim().to_owned(), value.trim().to_owned()));
    }

    let mut response = Response {
        status,
        headers,
        body: Vec::new(),
    };
    response.body = if method == "HEAD" {
        if !rest.is_empty() {
            return Err(format!("{} bytes follow the answer to a HEAD", rest.len()));
        }
        Vec::new()
    } else if response
        .header("transfer-encoding")
        .is_some_and(|value| value.eq_ignore_ascii_case("chunked"))
    {
        join_chunks(rest)?
    } else if let Some(length) = response.header("content-length") {
        let length: usize = length
            .parse()
            .map_err(|_| format!("Content-Length is [{length}]"))?;
        if length != rest.len() {
            return Err(format!(
                "Content-Length is {length}, but {} bytes came",
                rest.len()
            ));
        }
        rest.to_vec()
    } else {
        rest.to_vec()
    };
    if response.header("content-encoding") == Some("gzip") && !response.body.is_empty() {
        let mut unpacked = Vec::new();
        GzDecoder::new(response.body.as_slice())
            .read_to_end(&mut unpacked)
            .map_err(|error| format!("bad gzip body: {error}"))?;
        response.body = unpacked;
    }
    Ok(response)
}

/// Small chunks, so that even a short body has several.
fn cut_into_chunks(body: &[u8]) -> Vec<u8> {
    const CHUNK_BYTES: usize = 7;
    let mut chunks = Vec::new();
    for chunk in body.chunks(CHUNK_BYTES) {
        chunks.extend_from_slice(format!("{:x}\r\n", chunk.len()).as_bytes());
        chunks.extend_from_slice(chunk);
        chunks.extend_from_slice(b"\r\n");
    }
    chunks.extend_from_slice(b"0\r\n\r\n");
    chunks
}

fn join_chunks(mut rest: &[u8]) -> Result<Vec<u8>, String> {
    let mut body = Vec::new();
    loop {
        let line_end = find(rest, b"\r\n").ok_or("a chunk has no size line")?;
        let line =
            std::str::from_utf8(&rest[..line_end]).map_err(|_| "a chunk size is not UTF-8")?;
        let digits = line.split(';').next().unwrap_or_default().trim();
        let size = usize::from_str_radix(digits, 16)
            .map_err(|_| format!("[{line}] is not a chunk size"))?;
        rest = &rest[line_end + 2..];
        if size == 0 {
            return Ok(body);
        }
        if rest.len() < size + 2 || &rest[size..size + 2] != b"\r\n" {
            return Err("a chunk is cut short".to_owned());
        }
        body.extend_from_slice(&rest[..size]);
        rest = &rest[size + 2..];
    }
}

fn find(haystack: &[u8], needle: &[u8]) -> Option<usize> {
    haystack
        .windows(needle.len())
        .position(|window| window == needle)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_answer_is_split_into_status_headers_and_body() {
        let response = parse_answer(
            "GET",
            b"HTTP/1.1 404 Not Found\r\nX-A: b\r\ncontent-length: 2\r\n\r\n{}",
        )
        .unwrap();
        assert_eq!(
            (
                response.status,
                response.header("x-a"),
                response.text().as_str()
            ),
            (404, Some("b"), "{}")
        );
    }

    #[test]
    fn chunks_are_joined() {
        let answer = b"HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n2;x=y\r\nde\r\n0\r\n\r\n";
        assert_eq!(parse_answer("GET", answer).unwrap().text(), "abcde");
    }

    #[test]
    fn chunked_encoding_round_trips() {
        for body in [&b""[..], b"short", b"a body of several chunks"] {
            assert_eq!(join_chunks(&cut_into_chunks(body)).unwrap(), body);
        }
    }

    #[test]
    fn a_body_that_does_not_fit_its_length_is_refused() {
        let answer = b"HTTP/1.1 200 OK\r\nContent-Length: 3\r\n\r\n{}";
        assert!(
            parse_answer("GET", answer)
                .unwrap_err()
                .contains("2 bytes came")
        );
    }

    #[test]
    fn a_body_after_a_head_is_refused() {
        let answer = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}";
        assert!(parse_answer("HEAD", answer).unwrap_err().contains("HEAD"));
        assert!(parse_answer("HEAD", &answer[..answer.len() - 2]).is_ok());
    }

    #[test]
    fn only_urls_with_a_port_are_accepted() {
        assert!(Client::new("http://127.0.0.1:9200/").is_ok());
        assert!(Client::new("127.0.0.1:9200").is_err());
        assert!(Client::new("http://localhost").is_err());
    }
}

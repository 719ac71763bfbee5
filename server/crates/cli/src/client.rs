//! The HTTP/1.1 client: one request per connection.
//!
//! It drives hyper itself, because `reqwest` differs in two ways that cannot be configured:
//!
//! - A node refuses a body that is too large, or whose sender is not signed in, without reading it.
//!   `reqwest` then may report the broken pipe and lose the response, but `tandem load` needs the
//!   413 to split its batch, and to know that nothing was written.
//! - `reqwest` resolves the path segments `.` and `..`, even escaped ones. Both are valid ids, so
//!   `DELETE /orders/_doc/%2E%2E` would be sent as `DELETE /orders/`.

use http::HeaderMap;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Bytes;
use hyper::client::conn::http1;
use hyper_util::rt::TokioIo;
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use std::error::Error as _;
use std::time::Duration;
use tandem_common::env::{clock, net};
use tandem_common::{Error, Result};
use tandem_tls::{Issued, Stream};
use tokio::io::{self, AsyncRead, AsyncReadExt as _, AsyncWrite};

/// The maximum size of a response, which is held in memory.
const ANSWER_BYTES_MAX: u64 = 1 << 30;
/// The size of the queue between hyper and the socket.
const QUEUE_BYTES: usize = 64 << 10;
/// The characters that a request target must not contain.
const ESCAPED: &AsciiSet = &CONTROLS.add(b' ').add(b'"').add(b'<').add(b'>').add(b'`');

/// An HTTP request.
#[derive(Clone, Debug, Default)]
pub(crate) struct Request {
    /// `GET` and so on.
    pub(crate) method: String,
    /// `http://host:port` or `https://host:port`, optionally with a path prefix.
    pub(crate) url: String,
    /// The path with its query.
    pub(crate) path: String,
    /// The body; none is sent when it is empty.
    pub(crate) body: Vec<u8>,
    /// The type of the body.
    pub(crate) content_type: String,
    /// Whether to ask for JSON where the default is text.
    pub(crate) accepts_json: bool,
}

/// The trusted certificate authorities and the credentials of the client.
#[derive(Default)]
pub(crate) struct Access {
    /// The certificate authorities, in PEM; `None` for those of the system.
    pub(crate) trusted: Option<Vec<u8>>,
    /// A client certificate.
    pub(crate) certificate: Option<Issued>,
    /// The value of the header `authorization`.
    pub(crate) authorization: Option<String>,
}

/// An HTTP response.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Response {
    /// The HTTP status.
    pub(crate) status: u16,
    headers: HeaderMap,
    /// The body.
    pub(crate) body: Vec<u8>,
}

impl Response {
    /// The texts of the `Warning` headers.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let values = self
            .headers
            .get_all("warning")
            .into_iter()
            .map(|value| String::from_utf8_lossy(value.as_bytes()));
        values
            .filter_map(|value| Some(value.split_once('"')?.1.strip_suffix('"')?.to_owned()))
            .collect()
    }

    /// The value of a header.
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        str::from_utf8(self.headers.get(name)?.as_bytes()).ok()
    }
}

/// Why a request got no response.
pub(crate) enum Failure {
    /// No socket could be opened. The error names the address.
    NoConnection(Error),
    Other(Error),
}

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        Failure::Other(error)
    }
}

impl From<Failure> for Error {
    fn from(failure: Failure) -> Self {
        match failure {
            Failure::NoConnection(error) | Failure::Other(error) => error,
        }
    }
}

/// Sends `request` and waits for the whole response.
///
/// # Errors
/// The connection fails, no response arrives within `limit`, or the response is not HTTP.
pub(crate) async fn send(
    request: &Request,
    access: &Access,
    limit: Duration,
) -> std::result::Result<Response, Failure> {
    let exchange = async {
        let (authority, prefix) = split_url(&request.url)?;
        let stream = if request.url.starts_with("https://") {
            tandem_tls::connect_https(
                &authority,
                access.trusted.as_deref(),
                access.certificate.as_ref(),
            )
            .await
            .map_err(not_connected)?
        } else {
            Stream::plain(net::connect(&authority).await.map_err(not_connected)?)
        };
        let path = if request.path.starts_with('/') {
            request.path.clone()
        } else {
            format!("/{}", request.path)
        };
        if [&request.method, &request.content_type]
            .iter()
            .any(|text| text.contains(char::is_control))
        {
            return Err(Failure::Other(Error::illegal_argument(
                "a method or content type must not contain control characters",
            )));
        }
        let target = utf8_percent_encode(&(prefix + &path), ESCAPED).to_string();
        let mut head = http::Request::builder()
            .method(request.method.as_str())
            .uri(target);
        head = head.header("host", authority).header("connection", "close");
        if let Some(authorization) = &access.authorization {
            head = head.header("authorization", authorization.as_str());
        }
        if request.accepts_json {
            head = head.header("accept", "application/json");
        }
        if !request.body.is_empty() {
            head = head.header("content-type", request.content_type.as_str());
        }
        if !request.body.is_empty() || matches!(request.method.as_str(), "POST" | "PUT") {
            head = head.header("content-length", request.body.len());
        }
        let message = head.body(Full::new(Bytes::copy_from_slice(&request.body)));
        let message = message.map_err(|error| {
            Error::illegal_argument(format!("the request is not HTTP: {error}"))
        })?;
        Box::pin(round_trip(stream, message))
            .await
            .map_err(Failure::Other)
    };
    clock::timeout(limit, exchange).await.unwrap_or_else(|| {
        Err(Failure::Other(Error::Timeout {
            reason: format!("no answer within {limit:?}"),
        }))
    })
}

async fn round_trip(
    stream: impl AsyncRead + AsyncWrite,
    request: http::Request<Full<Bytes>>,
) -> Result<Response> {
    let broken = || Error::illegal_argument("the answer is not HTTP");
    let failed = |error: hyper::Error| match error
        .source()
        .and_then(|source| source.downcast_ref::<io::Error>())
    {
        Some(source) => Error::unreachable(source.to_string()),
        None => broken(),
    };
    // A server may reject a body before reading it. hyper would give up at the broken pipe and lose
    // the response, so it writes to a queue.
    let (reader, mut writer) = io::split(stream);
    let (queue, mut queued) = io::duplex(QUEUE_BYTES);
    let (mut sender, connection) =
        http1::handshake(TokioIo::new(io::join(reader.take(ANSWER_BYTES_MAX), queue)))
            .await
            .map_err(failed)?;
    let response = sender.send_request(request);
    let receive = async {
        let (head, body) = response.await.map_err(failed)?.into_parts();
        let cut_off = |_| {
            if head.headers.contains_key("content-length") {
                Error::unreachable("the answer breaks off")
            } else {
                broken()
            }
        };
        let body = Vec::from(body.collect().await.map_err(cut_off)?.to_bytes());
        Ok(Response {
            status: head.status.as_u16(),
            headers: head.headers,
            body,
        })
    };
    let drive = async {
        _ = tokio::join!(connection, io::copy(&mut queued, &mut writer));
        std::future::pending::<Result<Response>>().await
    };
    tokio::select! {
        received = receive => received,
        never = drive => never,
    }
}

fn not_connected(error: io::Error) -> Failure {
    if net::is_connect_failure(&error) {
        return Failure::NoConnection(Error::unreachable(error.to_string()));
    }
    let advice = match error
        .get_ref()
        .and_then(|inner| inner.downcast_ref::<rustls::Error>())
    {
        Some(rustls::Error::InvalidCertificate(_)) => {
            "; --cacert names the CA certificate, which a node keeps in tls/ca.pem of its data"
        }
        // Our own refusal, which is a sentence without the prefix of rustls.
        Some(rustls::Error::Other(refusal)) => {
            let mut reason = refusal.to_string();
            if reason.ends_with("is not trusted") {
                reason.push_str("; if the CA has changed, give the new tls/ca.pem with --cacert, also to `tandem context set`");
            }
            return Failure::Other(Error::unreachable(reason));
        }
        Some(rustls::Error::InvalidMessage(_)) => "; the server may speak plain http://",
        _ => "",
    };
    Failure::Other(Error::unreachable(format!("{error}{advice}")))
}

/// Splits `http://host:port/prefix` into host and port, and the prefix without a trailing slash.
pub(crate) fn split_url(url: &str) -> Result<(String, String)> {
    let rest = match url.split_once("://") {
        Some(("http" | "https", rest)) => rest,
        Some((scheme, _)) => {
            return Err(Error::illegal_argument(format!(
                "[{scheme}] is not supported, only http and https are"
            )));
        }
        None => url,
    };
    let (authority, prefix) = rest
        .split_once('/')
        .map_or((rest, String::new()), |(authority, path)| {
            (authority, format!("/{path}"))
        });
    let has_port = authority
        .rsplit_once(':')
        .is_some_and(|(_, port)| port.parse::<u16>().is_ok());
    let authority = if has_port {
        authority.to_owned()
    } else {
        format!("{authority}:9200")
    };
    Ok((authority, prefix.trim_end_matches('/').to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::io::AsyncWriteExt as _;

    #[test]
    fn urls_may_leave_out_scheme_port_and_path() {
        for (url, authority, prefix) in [
            ("http://a:1/x/", "a:1", "/x"),
            ("http://a", "a:9200", ""),
            ("127.0.0.1:9201", "127.0.0.1:9201", ""),
            ("http://[::1]:9200/", "[::1]:9200", ""),
        ] {
            assert_eq!(
                split_url(url).unwrap(),
                (authority.to_owned(), prefix.to_owned()),
                "{url}"
            );
        }
        assert!(split_url("ftp://a").is_err());
    }

    #[test]
    fn a_refused_certificate_is_told_in_our_words_alone() {
        let refusal = rustls::Error::Other(rustls::OtherError(std::sync::Arc::new(
            io::Error::other("it is not trusted"),
        )));
        let message = Error::from(not_connected(io::Error::new(
            io::ErrorKind::InvalidData,
            refusal,
        )))
        .to_string();
        assert!(
            message.starts_with("it is not trusted; if the CA has changed"),
            "{message}"
        );
    }

    /// Calls a server that reads the start of the request, sends `response` and closes the
    /// connection.
    async fn call(body_bytes: usize, response: &str) -> Result<Response> {
        let (client, mut server) = io::duplex(1 << 10);
        let serve = async move {
            server.read_u8().await.unwrap();
            server.write_all(response.as_bytes()).await.unwrap();
        };
        let request = http::Request::post("/")
            .body(Full::new(Bytes::from(vec![0_u8; body_bytes])))
            .unwrap();
        tokio::join!(Box::pin(round_trip(client, request)), serve).0
    }

    #[tokio::test]
    async fn a_response_counts_although_the_body_was_not_read() {
        let response = call(1 << 20, "HTTP/1.1 413 No\r\nContent-Length: 2\r\n\r\nno")
            .await
            .unwrap();
        assert_eq!(
            (
                response.status,
                response.header("content-length"),
                response.body.as_slice()
            ),
            (413, Some("2"), &b"no"[..])
        );
    }

    #[tokio::test]
    async fn an_id_of_dots_is_sent_as_it_is() {
        let listener = net::listen(([127, 0, 0, 1], 0).into()).await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let request = Request {
            method: "DELETE".to_owned(),
            url,
            path: "/orders/_doc/..".to_owned(),
            ..Request::default()
        };
        let expected = "DELETE /orders/_doc/.. HTTP/1.1";

        // The server hangs up after it has read the request line.
        let serve = async {
            let mut socket = listener.accept().await.unwrap().0;
            let mut line = vec![0; expected.len()];
            socket.read_exact(&mut line).await.unwrap();
            line
        };
        let access = Access::default();
        let (_, line) = tokio::join!(
            Box::pin(send(&request, &access, Duration::from_secs(20))),
            serve
        );

        assert_eq!(line, expected.as_bytes());
    }

    #[tokio::test]
    async fn a_broken_response_is_an_error() {
        for (response, reason) in [
            ("nonsense", "is not HTTP"),
            (
                "HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\nshort",
                "breaks off",
            ),
        ] {
            assert!(
                call(0, response)
                    .await
                    .unwrap_err()
                    .to_string()
                    .contains(reason),
                "{response}"
            );
        }
    }
}

//! A minimal HTTP/1.1 client: one request per connection.

use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use std::time::Duration;
use tandem_common::env::{clock, net};
use tandem_common::{Error, Result};
use tandem_tls::{Issued, Stream};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

/// The maximum size of a response, which is held in memory.
const ANSWER_BYTES_MAX: u64 = 1 << 30;
/// The characters that would end a request target.
const ESCAPED: &AsciiSet = &CONTROLS.add(b' ');

/// An HTTP request.
#[derive(Debug, Default)]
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
    /// The status line and the headers.
    head: String,
    /// The body.
    pub(crate) body: Vec<u8>,
}

impl Response {
    /// The value of a header.
    pub(crate) fn header(&self, name: &str) -> Option<&str> {
        self.head
            .lines()
            .filter_map(|line| line.split_once(':'))
            .find(|(key, _)| key.eq_ignore_ascii_case(name))
            .map(|(_, value)| value.trim())
    }
}

/// Sends `request` and waits for the whole response.
///
/// # Errors
/// The connection fails, no response arrives within `limit`, or the response is not HTTP.
pub(crate) async fn send(request: &Request, access: &Access, limit: Duration) -> Result<Response> {
    let exchange = async {
        let (authority, prefix) = split_url(&request.url)?;
        let unreachable = |error: std::io::Error| Error::unreachable(error.to_string());
        let mut stream = if request.url.starts_with("https://") {
            tandem_tls::connect_https(&authority, access.trusted.as_deref(), access.certificate.as_ref()).await.map_err(untrusted)?
        } else {
            Stream::plain(net::connect(&authority).await.map_err(unreachable)?)
        };
        let path = if request.path.starts_with('/') { request.path.clone() } else { format!("/{}", request.path) };
        if [&request.method, &request.content_type].iter().any(|text| text.contains(char::is_control)) {
            return Err(Error::illegal_argument("a method or content type must not contain control characters"));
        }
        let target = utf8_percent_encode(&(prefix + &path), ESCAPED).to_string();
        let mut head = format!("{} {target} HTTP/1.1\r\nhost: {authority}\r\nconnection: close\r\n", request.method);
        if let Some(authorization) = &access.authorization {
            head.push_str(&format!("authorization: {authorization}\r\n"));
        }
        if request.accepts_json {
            head.push_str("accept: application/json\r\n");
        }
        if !request.body.is_empty() {
            head.push_str(&format!("content-type: {}\r\n", request.content_type));
        }
        if !request.body.is_empty() || matches!(request.method.as_str(), "POST" | "PUT") {
            head.push_str(&format!("content-length: {}\r\n", request.body.len()));
        }
        head.push_str("\r\n");
        stream.write_all(head.as_bytes()).await.map_err(unreachable)?;
        // A server may reject a body before reading it. Its response then takes precedence over the broken pipe error.
        let sent = stream.write_all(&request.body).await.and(stream.flush().await);
        let mut bytes = Vec::new();
        let received = stream.take(ANSWER_BYTES_MAX).read_to_end(&mut bytes).await;
        if bytes.is_empty() {
            sent.map_err(unreachable)?;
            received.map_err(unreachable)?;
        }
        parse(&bytes, request.method == "HEAD")
    };
    clock::timeout(limit, exchange).await.unwrap_or_else(|| Err(Error::Timeout { reason: format!("no answer within {limit:?}") }))
}

fn untrusted(error: std::io::Error) -> Error {
    let advice = match error.get_ref().and_then(|inner| inner.downcast_ref::<rustls::Error>()) {
        Some(rustls::Error::InvalidCertificate(_)) => "; --cacert names the authority, which a node keeps in tls/ca.pem of its data",
        Some(rustls::Error::InvalidMessage(_)) => "; the server may speak plain http://",
        _ => "",
    };
    Error::unreachable(format!("{error}{advice}"))
}

/// Splits `http://host:port/prefix` into host and port, and the prefix without a trailing slash.
pub(crate) fn split_url(url: &str) -> Result<(String, String)> {
    let rest = match url.split_once("://") {
        Some(("http" | "https", rest)) => rest,
        Some((scheme, _)) => return Err(Error::illegal_argument(format!("[{scheme}] is not supported, only http and https are"))),
        None => url,
    };
    let (authority, prefix) = rest.split_once('/').map_or((rest, String::new()), |(authority, path)| (authority, format!("/{path}")));
    let has_port = authority.rsplit_once(':').is_some_and(|(_, port)| port.parse::<u16>().is_ok());
    let authority = if has_port { authority.to_owned() } else { format!("{authority}:9200") };
    Ok((authority, prefix.trim_end_matches('/').to_owned()))
}

/// Parses a response that was read until the connection closed.
fn parse(bytes: &[u8], is_head: bool) -> Result<Response> {
    let broken = || Error::illegal_argument("the answer is not HTTP");
    let end = bytes.windows(4).position(|window| window == b"\r\n\r\n").ok_or_else(broken)?;
    let head = std::str::from_utf8(&bytes[..end]).map_err(|_| broken())?;
    let rest = &bytes[end + 4..];
    let status = head.split_whitespace().nth(1).and_then(|status| status.parse().ok()).ok_or_else(broken)?;
    let empty = Response { status, head: head.to_owned(), body: Vec::new() };
    if status == 100 {
        return parse(rest, is_head);
    }
    if is_head {
        return Ok(empty);
    }
    if empty.header("transfer-encoding").is_some_and(|coding| coding.eq_ignore_ascii_case("chunked")) {
        return Ok(Response { body: unchunk(rest).ok_or_else(broken)?, ..empty });
    }
    let cut_off = || Error::unreachable("the answer breaks off");
    let body = match empty.header("content-length") {
        Some(length) => rest.get(..length.parse().map_err(|_| broken())?).ok_or_else(cut_off)?,
        None => rest,
    };
    Ok(Response { body: body.to_vec(), ..empty })
}

fn unchunk(mut rest: &[u8]) -> Option<Vec<u8>> {
    let mut body = Vec::new();
    loop {
        let line_end = rest.windows(2).position(|window| window == b"\r\n")?;
        let size = std::str::from_utf8(&rest[..line_end]).ok()?.split(';').next()?.trim();
        let size = usize::from_str_radix(size, 16).ok()?;
        rest = &rest[line_end + 2..];
        if size == 0 {
            return Some(body);
        }
        body.extend_from_slice(rest.get(..size)?);
        rest = rest.get(size.checked_add(2)?..)?;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_may_leave_out_scheme_port_and_path() {
        for (url, authority, prefix) in [
            ("http://a:1/x/", "a:1", "/x"),
            ("http://a", "a:9200", ""),
            ("127.0.0.1:9201", "127.0.0.1:9201", ""),
            ("http://[::1]:9200/", "[::1]:9200", ""),
        ] {
            assert_eq!(split_url(url).unwrap(), (authority.to_owned(), prefix.to_owned()), "{url}");
        }
        assert!(split_url("ftp://a").is_err());
    }

    #[test]
    fn responses_are_framed_by_length_chunks_or_connection_close() {
        assert_eq!(parse(b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nokxx", false).unwrap().body, b"ok");
        assert_eq!(
            parse(b"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n2\r\nok\r\n1\r\n!\r\n0\r\n\r\n", false).unwrap().body,
            b"ok!"
        );
        assert_eq!(parse(b"HTTP/1.1 200 OK\r\n\r\nall", false).unwrap().body, b"all");
        assert_eq!(parse(b"HTTP/1.1 404 No\r\ncontent-length: 9\r\n\r\n", true).unwrap().status, 404);
        for broken in [&b"nonsense"[..], b"HTTP/1.1 200 OK\r\ncontent-length: 9\r\n\r\nshort"] {
            assert!(parse(broken, false).is_err());
        }
    }
}

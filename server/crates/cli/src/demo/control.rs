//! The control endpoint, by which the console stops and starts the demo's nodes and adds documents.
//!
//! Any web page can make a browser call a loopback port. So a request is rejected if its `Origin` is not one of the demo's nodes, or if its
//! `Host` is not this endpoint (DNS rebinding). A request without an `Origin` is safe: either it does not come from a page, or it is a
//! `GET` whose response the page cannot read.

use super::orders::INDEX;
use super::ports::{CLUSTERS, NODES, Ports, nodes_of};
use super::supervisor::Demo;
use crate::error_json;
use futures::stream::{self, StreamExt as _};
use serde_json::{Value, json};
use std::io;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::env::net::{TcpListener, TcpStream};
use tandem_common::{Error, Result};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

/// The connections that are served at once. Further ones wait in the accept backlog.
const CONNECTIONS_MAX: usize = 64;
/// The maximum size of a request head. It must fit the cookies of other programs on the same host.
const HEAD_BYTES_MAX: usize = 32 << 10;
const HEADERS_MAX: usize = 64;
/// The timeout for a client to send its request, or to read the response.
const CLIENT_WAIT_MAX: Duration = Duration::from_secs(10);
/// The number of documents that `POST /documents` adds.
const DOCUMENTS: u64 = 1_000;

/// The relevant parts of a request. Requests have no body.
#[derive(Debug, Default)]
struct Request {
    method: String,
    path: String,
    host: String,
    origin: Option<String>,
}

/// Serves for as long as it is polled.
pub(super) async fn serve(listener: &TcpListener, demo: &Demo<'_>) {
    let connections = stream::repeat(()).then(|()| listener.next_connection());
    // Errors are ignored: a client that has disconnected needs no response.
    connections.for_each_concurrent(CONNECTIONS_MAX, |(socket, _)| async move { _ = exchange(socket, demo).await }).await;
}

async fn exchange(mut socket: TcpStream, demo: &Demo<'_>) -> io::Result<()> {
    let Some(request) = clock::timeout(CLIENT_WAIT_MAX, read(&mut socket)).await.transpose()? else { return Ok(()) };
    let mut headers = String::new();
    let outcome = match request.and_then(|request| admit(request, demo.ports)) {
        Ok(request) => {
            headers.extend(request.origin.iter().map(|origin| format!("access-control-allow-origin: {origin}\r\n")));
            headers.push_str("access-control-allow-methods: GET, POST\r\naccess-control-allow-headers: content-type\r\n");
            Box::pin(act(&request, demo)).await
        }
        Err(error) => Err(error),
    };
    let (status, body) = match outcome {
        Ok(body) => (200, body),
        Err(error) => {
            let mut body = error_json(&error);
            body["status"] = error.status().into();
            (error.status(), body)
        }
    };
    let (body, phrase) = (body.to_string(), http::StatusCode::from_u16(status).ok().and_then(|status| status.canonical_reason()));
    let response = format!(
        "HTTP/1.1 {status} {}\r\ncontent-type: application/json\r\ncontent-length: {}\r\nx-content-type-options: nosniff\r\n\
         cache-control: no-store\r\nvary: origin\r\nconnection: close\r\n{headers}\r\n{body}",
        phrase.unwrap_or_default(),
        body.len()
    );
    let sent = async {
        socket.write_all(response.as_bytes()).await?;
        socket.shutdown().await?;
        // Closing with unread bytes would reset the connection, and the response might be lost.
        (&mut socket).take(HEAD_BYTES_MAX as u64).read_to_end(&mut Vec::new()).await.map(drop)
    };
    clock::timeout(CLIENT_WAIT_MAX, sent).await.unwrap_or(Ok(()))
}

/// Reads a request head. The inner error is for the client.
async fn read(socket: &mut TcpStream) -> io::Result<Result<Request>> {
    let mut bytes = Vec::with_capacity(1 << 10);
    while bytes.len() < HEAD_BYTES_MAX {
        if socket.read_buf(&mut bytes).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        if let Some(request) = parse(&bytes).transpose() {
            return Ok(request);
        }
    }
    Ok(Err(Error::illegal_argument("the request is too large")))
}

/// `None` while the head is incomplete.
fn parse(bytes: &[u8]) -> Result<Option<Request>> {
    let mut headers = [httparse::EMPTY_HEADER; HEADERS_MAX];
    let mut head = httparse::Request::new(&mut headers);
    if head.parse(bytes).map_err(|error| Error::illegal_argument(format!("the request is not HTTP: {error}")))?.is_partial() {
        return Ok(None);
    }
    let header = |name: &str| {
        head.headers
            .iter()
            .find(|header| header.name.eq_ignore_ascii_case(name))
            .map(|header| String::from_utf8_lossy(header.value).into_owned())
    };
    let path = head.path.unwrap_or_default().split('?').next().unwrap_or_default().to_owned();
    Ok(Some(Request {
        method: head.method.unwrap_or_default().to_owned(),
        path,
        host: header("host").unwrap_or_default(),
        origin: header("origin"),
    }))
}

fn admit(request: Request, ports: Ports) -> Result<Request> {
    let is_at = |authority: &str, port: u16| ["127.0.0.1", "localhost"].iter().any(|host| authority == format!("{host}:{port}"));
    let is_node =
        |origin: &str| origin.strip_prefix("http://").is_some_and(|rest| (0..NODES.len()).any(|node| is_at(rest, ports.http(node))));
    if is_at(&request.host, ports.control()) && request.origin.as_deref().is_none_or(is_node) {
        return Ok(request);
    }
    Err(Error::named("security_exception", 403, "only the console of the demo's own nodes may call this endpoint"))
}

async fn act(request: &Request, demo: &Demo<'_>) -> Result<Value> {
    let place = |names: &[&str], name: &str| names.iter().position(|known| *known == name);
    let unknown = || Error::named("resource_not_found_exception", 404, format!("there is no [{}]", request.path));
    let unavailable = |reason: String| Error::named("unavailable_exception", 503, reason);
    let parts: Vec<&str> = request.path.trim_matches('/').split('/').collect();
    let (mut nodes, verb) = match parts.as_slice() {
        [verb @ ("state" | "documents")] => (0..0, *verb),
        ["clusters", name, verb @ ("start" | "stop")] => (nodes_of(place(&CLUSTERS, name).ok_or_else(unknown)?), *verb),
        ["nodes", name, verb @ ("start" | "stop")] => (place(&NODES, name).map(|node| node..node + 1).ok_or_else(unknown)?, *verb),
        _ => return Err(unknown()),
    };
    match (request.method.as_str(), verb) {
        ("OPTIONS", _) => return Ok(json!({})),
        ("GET", "state") => {}
        ("POST", "start" | "stop" | "documents") if !demo.is_ready.get() => return Err(unavailable("the demo is starting".to_owned())),
        ("POST", "start") => nodes.try_for_each(|node| demo.nodes.start(node))?,
        ("POST", "stop") => demo.nodes.kill(nodes),
        ("POST", "documents") => {
            let cluster = demo.writer.write(demo, DOCUMENTS).await.map_err(|error| unavailable(error.to_string()))?;
            return Ok(json!({"added": DOCUMENTS, "cluster": cluster, "index": INDEX}));
        }
        (method, _) => return Err(Error::named("method_not_allowed_exception", 405, format!("[{}] does not take {method}", request.path))),
    }
    Ok(demo.state())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_pages_of_the_demo_may_call() {
        let is_admitted = |headers: &str| {
            let request = parse(format!("POST /documents HTTP/1.1\r\n{headers}\r\n\r\n").as_bytes()).unwrap().unwrap();
            admit(request, Ports(9_200)).is_ok()
        };
        assert!(is_admitted("Host: 127.0.0.1:9206"));
        assert!(is_admitted("host: localhost:9206\r\nOrigin: http://localhost:9205"));
        assert!(!is_admitted("Host: example.org:9206"));
        assert!(!is_admitted("Origin: http://127.0.0.1:9200"));
        for origin in ["null", "", "http://127.0.0.1:9207", "https://127.0.0.1:9200", "http://127.0.0.1:9200.example.org"] {
            assert!(!is_admitted(&format!("Host: 127.0.0.1:9206\r\nOrigin: {origin}")), "{origin}");
        }
    }
}

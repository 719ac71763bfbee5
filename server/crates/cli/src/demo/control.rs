//! The control endpoint, by which the console stops and starts the demo's nodes and adds documents.
//!
//! Any web page can make a browser call a loopback port. So a request is rejected if its `Origin`
//! is not one of the demo's nodes, or if its `Host` is not this endpoint (DNS rebinding). A request
//! without an `Origin` is safe: either it does not come from a page, or it is a `GET` whose
//! response the page cannot read.

use super::orders::INDEX;
use super::ports::{CLUSTERS, NODES, Ports, nodes_of};
use super::supervisor::Demo;
use crate::error_json;
use futures::stream::{self, StreamExt as _};
use http::{HeaderMap, Request, Response};
use hyper::body::Incoming;
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper_util::rt::{TokioIo, TokioTimer};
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
/// The headers of every response.
const HEADERS: [(&str, &str); 5] = [
    ("content-type", "application/json"),
    ("x-content-type-options", "nosniff"),
    ("cache-control", "no-store"),
    ("vary", "origin"),
    ("connection", "close"),
];

/// Serves for as long as it is polled.
pub(super) async fn serve(listener: &TcpListener, demo: &Demo<'_>) {
    let connections = stream::repeat(()).then(|()| listener.next_connection());
    // Errors are ignored: a client that has disconnected needs no response.
    connections
        .for_each_concurrent(CONNECTIONS_MAX, |(socket, _)| async move {
            _ = exchange(socket, demo).await
        })
        .await;
}

async fn exchange(mut socket: TcpStream, demo: &Demo<'_>) -> io::Result<()> {
    let mut server = http1::Builder::new();
    server
        .timer(TokioTimer::new())
        .header_read_timeout(CLIENT_WAIT_MAX)
        .max_buf_size(HEAD_BYTES_MAX)
        .max_headers(HEADERS_MAX);
    // With `half_close`, an action is completed even if its client has left.
    server.keep_alive(false).half_close(true);
    // The response is buffered, because hyper's own response to a malformed request does not say
    // what is wrong.
    let mut response = Vec::<u8>::new();
    let service = service_fn(|request: Request<Incoming>| respond(request, demo));
    let served = server
        .serve_connection(
            TokioIo::new(tokio::io::join(&mut socket, &mut response)),
            service,
        )
        .await;
    match served {
        Err(error) if error.is_parse_too_large() => {
            response = malformed("the request is too large")
        }
        Err(error) if error.is_parse() => {
            response = malformed(&format!("the request is not HTTP: {error}"))
        }
        served => served.map_err(io::Error::other)?,
    }
    let sent = async {
        socket.write_all(&response).await?;
        socket.shutdown().await?;
        // Closing with unread bytes would reset the connection, and the response might be lost.
        (&mut socket)
            .take(HEAD_BYTES_MAX as u64)
            .read_to_end(&mut Vec::new())
            .await?;
        Ok(())
    };
    clock::timeout(CLIENT_WAIT_MAX, sent)
        .await
        .unwrap_or(Ok(()))
}

fn malformed(reason: &str) -> Vec<u8> {
    let body = failure(&Error::illegal_argument(reason));
    let headers = HEADERS.map(|(name, value)| format!("{name}: {value}\r\n"));
    format!(
        "HTTP/1.1 400 Bad Request\r\ncontent-length: {}\r\n{}\r\n{body}",
        body.len(),
        headers.concat()
    )
    .into_bytes()
}

fn failure(error: &Error) -> String {
    let mut body = error_json(error);
    body["status"] = error.status().into();
    body.to_string()
}

async fn respond(request: Request<Incoming>, demo: &Demo<'_>) -> http::Result<Response<String>> {
    let mut response = HEADERS
        .into_iter()
        .fold(Response::builder(), |response, (name, value)| {
            response.header(name, value)
        });
    let outcome = match admit(request.headers(), demo.ports, demo.nodes.count) {
        Ok(()) => {
            if let Some(origin) = request.headers().get("origin") {
                response = response.header("access-control-allow-origin", origin);
            }
            response = response
                .header("access-control-allow-methods", "GET, POST")
                .header("access-control-allow-headers", "content-type");
            Box::pin(act(request.method().as_str(), request.uri().path(), demo)).await
        }
        Err(error) => Err(error),
    };
    match outcome {
        Ok(body) => response.body(body.to_string()),
        Err(error) => response.status(error.status()).body(failure(&error)),
    }
}

fn admit(headers: &HeaderMap, ports: Ports, nodes: usize) -> Result<()> {
    let [host, origin] = ["host", "origin"].map(|name| {
        headers
            .get(name)
            .map(|value| value.to_str().unwrap_or_default())
    });
    let is_at = |authority: &str, port: u16| {
        ["127.0.0.1", "localhost"]
            .iter()
            .any(|host| authority == format!("{host}:{port}"))
    };
    let is_node = |origin: &str| {
        origin
            .strip_prefix("http://")
            .is_some_and(|rest| (0..nodes).any(|node| is_at(rest, ports.http(node))))
    };
    if is_at(host.unwrap_or_default(), ports.control()) && origin.is_none_or(is_node) {
        return Ok(());
    }
    Err(Error::named(
        "security_exception",
        403,
        "only the console of the demo's own nodes may call this endpoint",
    ))
}

async fn act(method: &str, path: &str, demo: &Demo<'_>) -> Result<Value> {
    let position = |names: &[&str], name: &str| names.iter().position(|known| *known == name);
    let unknown = || {
        Error::named(
            "resource_not_found_exception",
            404,
            format!("there is no [{path}]"),
        )
    };
    let unavailable = |reason: String| Error::named("unavailable_exception", 503, reason);
    let parts: Vec<&str> = path.trim_matches('/').split('/').collect();
    let (mut nodes, verb) = match parts.as_slice() {
        [verb @ ("state" | "documents")] => (0..0, *verb),
        ["clusters", name, verb @ ("start" | "stop")] => (
            nodes_of(position(&CLUSTERS, name).ok_or_else(unknown)?),
            *verb,
        ),
        ["nodes", name, verb @ ("start" | "stop")] => (
            position(&NODES[..demo.nodes.count], name)
                .map(|node| node..node + 1)
                .ok_or_else(unknown)?,
            *verb,
        ),
        _ => return Err(unknown()),
    };
    match (method, verb) {
        ("OPTIONS", _) => return Ok(json!({})),
        ("GET", "state") => {}
        ("POST", "start" | "stop" | "documents") if !demo.is_ready.get() => {
            return Err(unavailable("the demo is starting".to_owned()));
        }
        ("POST", "start") => nodes.try_for_each(|node| demo.nodes.start(node))?,
        ("POST", "stop") => demo.nodes.kill(nodes),
        ("POST", "documents") => {
            let cluster = demo
                .writer
                .write(demo, DOCUMENTS)
                .await
                .map_err(|error| unavailable(error.to_string()))?;
            return Ok(json!({"added": DOCUMENTS, "cluster": cluster, "index": INDEX}));
        }
        _ => {
            return Err(Error::named(
                "method_not_allowed_exception",
                405,
                format!("[{path}] does not take {method}"),
            ));
        }
    }
    Ok(demo.state())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_pages_of_the_demo_may_call() {
        let is_admitted = |headers: &str| {
            let pairs = headers.lines().map(|line| line.split_once(": ").unwrap());
            let request = pairs.fold(Request::builder(), |request, (name, value)| {
                request.header(name, value)
            });
            admit(request.headers_ref().unwrap(), Ports(9_200), 6).is_ok()
        };
        assert!(is_admitted("Host: 127.0.0.1:9206"));
        assert!(is_admitted(
            "host: localhost:9206\r\nOrigin: http://localhost:9205"
        ));
        assert!(!is_admitted("Host: example.org:9206"));
        assert!(!is_admitted("Origin: http://127.0.0.1:9200"));
        for origin in [
            "null",
            "",
            "http://127.0.0.1:9207",
            "https://127.0.0.1:9200",
            "http://127.0.0.1:9200.example.org",
        ] {
            assert!(
                !is_admitted(&format!("Host: 127.0.0.1:9206\r\nOrigin: {origin}")),
                "{origin}"
            );
        }
    }
}

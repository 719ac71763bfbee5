//! A JSON client for the REST API of one node. A status of 400 or above becomes an error that keeps the server's type and status.

use super::answer::{reason, text};
use super::client::{Access, Failure, Request, Response, send};
use super::progress::POLL_INTERVAL;
use super::words::quoted;
use futures::future::BoxFuture;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::escape::escaped;
use tandem_common::{Backoff, Error, ErrorKind, Result, retry};

/// The default response timeout. [`Api::within`] overrides it.
const ANSWER_WAIT_MAX: Duration = Duration::from_secs(120);
/// How long [`Api::poll`] retries a node that does not respond, such as during an election.
const OUTAGE_MAX: Duration = Duration::from_secs(30);
/// The characters that are escaped in a path segment. Commas and wildcards are not.
const SEGMENT: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'*').remove(b',');

/// Serves a request inside a node. It takes the method, the path with its query and the body, and returns the status and the body.
pub type Transport = Arc<dyn Fn(String, String, Vec<u8>) -> BoxFuture<'static, Result<(u16, Vec<u8>)>> + Send + Sync>;

/// A node, and the credentials for it.
#[derive(Clone)]
pub(crate) struct Api {
    url: String,
    access: Arc<Access>,
    limit: Duration,
    /// The connection options, each preceded by a space, for the commands that are suggested to the user.
    options: String,
    /// What takes the place of a socket. It has its own credentials and timeouts.
    transport: Option<Transport>,
}

impl Api {
    pub(crate) fn new(url: String, access: Access) -> Self {
        Self { url, access: Arc::new(access), limit: ANSWER_WAIT_MAX, options: String::new(), transport: None }
    }

    /// Returns a client for the node that this code runs in.
    pub(crate) fn through(transport: Transport) -> Self {
        Self { transport: Some(transport), ..Self::new("this node".to_owned(), Access::default()) }
    }

    /// Returns this client with the given connection options and their values, for suggested commands.
    pub(crate) fn reached_by(self, options: &[(&str, String)]) -> Self {
        Self { options: options.iter().map(|(name, value)| format!(" {name} {}", quoted(value))).collect(), ..self }
    }

    /// Returns a client for the same node with a different response timeout.
    pub(crate) fn within(&self, limit: Duration) -> Self {
        Self { limit, ..self.clone() }
    }

    /// The URL of the node.
    pub(crate) fn url(&self) -> &str {
        &self.url
    }

    /// The certificate authorities by which the node is verified, in PEM; `None` without TLS, and for those of the system.
    pub(crate) fn authorities(&self) -> Option<&[u8]> {
        self.access.trusted.as_deref().filter(|_| self.url.starts_with("https://"))
    }

    /// Formats a command for the user to run against this node: `tandem WORDS --url URL`.
    pub(crate) fn command(&self, words: &str) -> String {
        format!("tandem {words}{}", self.options)
    }

    /// Sends a request, and returns a response below status 400.
    pub(crate) async fn send(&self, method: &str, path: &str, body: Vec<u8>) -> Result<Response> {
        if let Some(transport) = &self.transport {
            let (status, body) = transport(method.to_owned(), path.to_owned(), body).await?;
            return if status < 400 { Ok(Response::without_headers(status, body)) } else { Err(refusal(status, &body)) };
        }
        let request = Request {
            method: method.to_owned(),
            url: self.url.clone(),
            path: path.to_owned(),
            body,
            content_type: "application/json".to_owned(),
            ..Request::default()
        };
        // A command may call two clusters, so these errors include the URL.
        let response = Box::pin(send(&request, &self.access, self.limit)).await.map_err(|failure| match failure {
            Failure::NoConnection(error) => error,
            Failure::Other(Error::Timeout { reason }) => Error::Timeout { reason: format!("{}: {reason}", self.url) },
            Failure::Other(other) => Error::unreachable(format!("{}: {other}", self.url)),
        })?;
        if response.status == 401 {
            let reason = format!("{} wants a user and password that it knows: see --user and --password-file", self.url);
            return Err(Error::named("security_exception", 401, reason));
        }
        if response.status < 400 { Ok(response) } else { Err(refusal(response.status, &response.body)) }
    }

    /// Sends a request with an optional JSON body, and returns the response.
    pub(crate) async fn call(&self, method: &str, path: &str, body: Option<&Value>) -> Result<Value> {
        let response = self.send(method, path, body.map(|body| body.to_string().into_bytes()).unwrap_or_default()).await?;
        serde_json::from_slice(&response.body).map_err(|_| Error::parse(format!("the answer of {} is not JSON; is it a node?", self.url)))
    }

    /// `GET`.
    pub(crate) async fn get(&self, path: &str) -> Result<Value> {
        self.call("GET", path, None).await
    }

    /// `GET` for polling loops. Retries during a short outage.
    pub(crate) async fn poll(&self, path: &str) -> Result<Value> {
        let deadline = clock::now() + OUTAGE_MAX;
        let is_outage = |error: &Error| matches!(error.status(), 429 | 500..) && clock::now() < deadline;
        retry(Backoff::constant(POLL_INTERVAL), || self.get(path), is_outage).await
    }
}

/// Escapes a name for use in a path or a query.
pub(crate) fn segment(name: &str) -> String {
    utf8_percent_encode(name, SEGMENT).to_string()
}

fn refusal(status: u16, body: &[u8]) -> Error {
    /// The maximum length shown of an error response that is not from Tandem, such as a proxy's error page.
    const SHOWN_MAX: usize = 200;
    let response: Value = serde_json::from_slice(body).unwrap_or_default();
    let why =
        [reason(&response["error"]), text(&response["message"]).to_owned()].into_iter().find(|why| !why.is_empty()).unwrap_or_else(|| {
            format!("status {status}: {}", String::from_utf8_lossy(body).trim().chars().take(SHOWN_MAX).collect::<String>())
        });
    // OpenSearch has no type for an unknown route: its error is a string, where others are objects.
    if status == 400 && response["error"].is_string() {
        return ErrorKind::UnknownRoute.because(escaped(&why, &[]));
    }
    Error::named(response["error"]["type"].as_str().unwrap_or("exception"), status, escaped(&why, &[]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_keeps_type_and_status() {
        let error = refusal(404, br#"{"error": {"type": "index_not_found_exception", "reason": "no\nindex"}}"#);
        assert_eq!((error.type_name(), error.status(), error.to_string().as_str()), ("index_not_found_exception", 404, "no\\u000aindex"));
        assert_eq!(refusal(502, b"Bad Gateway\n").to_string(), "status 502: Bad Gateway");
        assert!(refusal(400, br#"{"error": "no handler found for uri [/_x] and method [GET]"}"#).is(ErrorKind::UnknownRoute));
        assert!(!refusal(400, b"Bad Request").is(ErrorKind::UnknownRoute));
    }

    #[test]
    fn a_name_cannot_escape_its_path_segment() {
        assert_eq!(segment("a-*,b/../c?d#%"), "a-*,b%2F..%2Fc%3Fd%23%25");
    }
}

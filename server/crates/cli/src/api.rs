//! A JSON client for the REST API of one node. A status of 400 or above becomes an error that keeps
//! the server's type and status.

use super::client::{Access, Failure, Request, Response, send};
use super::progress::POLL_INTERVAL;
use super::words::quoted;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;
pub(crate) use tandem_api::client::segment;
use tandem_api::client::{self, Client, refusal};
use tandem_common::env::clock;
use tandem_common::{Backoff, Error, Result, retry};

/// The default response timeout. [`Api::within`] overrides it.
const ANSWER_WAIT_MAX: Duration = Duration::from_secs(120);
/// How long [`Api::poll`] retries a node that does not respond, such as during an election.
const OUTAGE_MAX: Duration = Duration::from_secs(30);

/// A node, and the credentials for it.
#[derive(Clone)]
pub(crate) struct Api {
    url: String,
    access: Arc<Access>,
    limit: Duration,
    /// The connection options, each preceded by a space, for the commands that are suggested to the
    /// user.
    options: String,
    /// The end of the message if TLS or the sign-in fails.
    sign_in_advice: String,
}

impl Api {
    pub(crate) fn new(url: String, access: Access) -> Self {
        Self {
            url,
            access: Arc::new(access),
            limit: ANSWER_WAIT_MAX,
            options: String::new(),
            sign_in_advice: String::new(),
        }
    }

    /// Returns this client with an end for the message if TLS or the sign-in fails.
    pub(crate) fn with_sign_in_advice(self, sign_in_advice: String) -> Self {
        Self {
            sign_in_advice,
            ..self
        }
    }

    /// Returns this client with the given connection options and their values, for suggested
    /// commands.
    pub(crate) fn reached_by(self, options: &[(&str, String)]) -> Self {
        Self {
            options: options
                .iter()
                .map(|(name, value)| format!(" {name} {}", quoted(value)))
                .collect(),
            ..self
        }
    }

    /// Returns a client for the same node with a different response timeout.
    pub(crate) fn within(&self, limit: Duration) -> Self {
        Self {
            limit,
            ..self.clone()
        }
    }

    /// The URL of the node.
    pub(crate) fn url(&self) -> &str {
        &self.url
    }

    /// The certificate authorities by which the node is verified, in PEM; `None` without TLS, and
    /// for those of the system.
    pub(crate) fn authorities(&self) -> Option<&[u8]> {
        if !self.url.starts_with("https://") {
            return None;
        }
        self.access.trusted.as_deref()
    }

    /// Formats a command for the user to run against this node: `tandem WORDS --url URL`.
    pub(crate) fn command(&self, words: &str) -> String {
        format!("tandem {words}{}", self.options)
    }

    /// Adds the connection options to a command that this node has suggested.
    pub(crate) fn with_options(&self, command: &str) -> String {
        format!("{command}{}", self.options)
    }

    /// Sends a request, and returns a response below status 400.
    pub(crate) async fn send(&self, method: &str, path: &str, body: Vec<u8>) -> Result<Response> {
        let request = Request {
            method: method.to_owned(),
            url: self.url.clone(),
            path: path.to_owned(),
            body,
            content_type: "application/json".to_owned(),
            ..Request::default()
        };
        // A command may call two clusters, so these errors include the URL.
        let response = Box::pin(send(&request, &self.access, self.limit))
            .await
            .map_err(|failure| match failure {
                Failure::NoConnection(error) => error,
                Failure::Other(Error::Timeout { reason }) => Error::Timeout {
                    reason: format!("{}: {reason}", self.url),
                },
                Failure::Other(other) => {
                    Error::unreachable(format!("{}: {other}{}", self.url, self.sign_in_advice))
                }
            })?;
        if response.status == 401 {
            let reason = format!(
                "{} wants a user and password that it knows: see --user and --password-file{}",
                self.url, self.sign_in_advice
            );
            return Err(Error::named("security_exception", 401, reason));
        }
        if response.status < 400 {
            Ok(response)
        } else {
            Err(refusal(response.status, &response.body))
        }
    }

    /// Sends a request with an optional JSON body, and returns the response.
    pub(crate) async fn call(
        &self,
        method: &str,
        path: &str,
        body: Option<&Value>,
    ) -> Result<Value> {
        serde_json::from_slice(&self.fetch(method, path, body).await?).map_err(|_| {
            Error::parse(format!(
                "the answer of {} is not JSON; is it a node?",
                self.url
            ))
        })
    }

    /// `GET`.
    pub(crate) async fn get(&self, path: &str) -> Result<Value> {
        self.call("GET", path, None).await
    }

    /// Sends a request with an optional JSON body, and reads the response as a `T`.
    pub(crate) async fn request<T: DeserializeOwned>(
        &self,
        method: &str,
        path: &str,
        body: Option<&Value>,
    ) -> Result<T> {
        client::request(self, method, path, body).await
    }

    /// `GET` of a `T`.
    pub(crate) async fn read<T: DeserializeOwned>(&self, path: &str) -> Result<T> {
        client::read(self, path).await
    }

    /// `GET` for polling loops. Retries during a short outage.
    pub(crate) async fn poll(&self, path: &str) -> Result<Value> {
        self.poll_as(path).await
    }

    /// As [`Self::poll`], for a `T`.
    pub(crate) async fn poll_as<T: DeserializeOwned>(&self, path: &str) -> Result<T> {
        let deadline = clock::now() + OUTAGE_MAX;
        let is_outage =
            |error: &Error| matches!(error.status(), 429 | 500..) && clock::now() < deadline;
        let body = retry(
            Backoff::constant(POLL_INTERVAL),
            || self.fetch("GET", path, None),
            is_outage,
        )
        .await?;
        client::decode(path, &body)
    }
}

#[tandem_common::boxed]
impl Client for Api {
    async fn fetch(&self, method: &str, path: &str, body: Option<&Value>) -> Result<Vec<u8>> {
        let body = body
            .map(|body| body.to_string().into_bytes())
            .unwrap_or_default();
        Ok(self.send(method, path, body).await?.body)
    }
}

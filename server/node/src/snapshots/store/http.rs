//! Sends the requests of `s3` and `url` stores, with bounded retries and bounded responses. All of them are idempotent.
//!
//! Errors never hold the URL or the whole response, because a signed URL is a credential.

use super::RECORD_BYTES_MAX;
use bytes::{Bytes, BytesMut};
use reqwest::header::{CONTENT_LENGTH, ETAG, RANGE};
use reqwest::{Client, Method, StatusCode, Url};
use std::error::Error as _;
use std::time::Duration;
use tandem_common::env::{clock, http};
use tandem_common::{Backoff, Error, Result};

/// The maximum number of attempts per request. The backoffs add up to about six seconds.
const ATTEMPTS_MAX: u32 = 6;
const RETRY_FIRST: Duration = Duration::from_millis(200);
const RETRY_MAX: Duration = Duration::from_secs(4);
const RETRY_SPREAD: Duration = Duration::from_millis(100);
/// The base timeout of a request.
const REQUEST_LIMIT: Duration = Duration::from_secs(50);
/// The timeout grows by one second for each multiple of this many bytes transferred.
const SLOWEST_RATE: u64 = 64 << 10;
/// The maximum number of bytes read from an error response.
const ERROR_BYTES_MAX: u64 = 16 << 10;

/// One request.
pub(super) struct Request<'a> {
    pub(super) method: Method,
    pub(super) url: Url,
    /// The key of the object, for messages.
    pub(super) key: &'a str,
    pub(super) headers: &'a [(&'static str, String)],
    pub(super) body: Bytes,
    /// The offset and length of the wanted part.
    pub(super) range: Option<(u64, u64)>,
}

/// A final response, which is not retried.
pub(super) struct Response {
    pub(super) status: StatusCode,
    pub(super) etag: Option<String>,
    /// Its `Content-Length`.
    pub(super) length: Option<u64>,
    pub(super) body: Bytes,
}

/// Builds a client that follows no redirect. Blocking.
pub(super) fn client(trusted_pem: Option<&[u8]>) -> Result<Client> {
    http::client(trusted_pem)?.build().map_err(|error| Error::internal(described(error)))
}

impl<'a> Request<'a> {
    pub(super) fn new(method: Method, url: Url, key: &'a str) -> Self {
        Self { method, url, key, headers: &[], body: Bytes::new(), range: None }
    }

    /// Sends the request, and fails unless it succeeds.
    pub(super) async fn succeed(&self, client: &Client) -> Result<Response> {
        let response = self.send(client).await?;
        if response.status.is_success() { Ok(response) } else { Err(self.failure(&refusal(&response))) }
    }

    /// Like [`Self::succeed`], but returns `None` if there is no such object.
    pub(super) async fn find(&self, client: &Client) -> Result<Option<Response>> {
        let response = self.send(client).await?;
        match response.status {
            status if status.is_success() => Ok(Some(response)),
            StatusCode::NOT_FOUND if code_of(&response.body) != Some("NoSuchBucket") => Ok(None),
            _ => Err(self.failure(&refusal(&response))),
        }
    }

    pub(super) fn failure(&self, detail: &str) -> Error {
        Error::internal(format!("{} of [{}] failed: {detail}", self.method, self.key))
    }

    async fn send(&self, client: &Client) -> Result<Response> {
        let mut backoff = Backoff::new(RETRY_FIRST, RETRY_MAX, RETRY_SPREAD);
        let moved = self.body.len() as u64 + self.range.map_or(0, |(_, length)| length);
        let limit = REQUEST_LIMIT + Duration::from_secs(moved / SLOWEST_RATE);
        let mut attempts = 1;
        loop {
            let detail = match clock::timeout(limit, self.attempt(client)).await {
                Some(Ok(response)) if is_retryable(&response) => refusal(&response),
                Some(Ok(response)) => return Ok(response),
                Some(Err(detail)) => detail,
                None => format!("no response within [{}] seconds", limit.as_secs()),
            };
            if attempts == ATTEMPTS_MAX {
                return Err(self.failure(&detail));
            }
            tracing::debug!(key = self.key, detail, "a request to a repository is sent again");
            attempts += 1;
            clock::sleep(backoff.step()).await;
        }
    }

    async fn attempt(&self, client: &Client) -> Result<Response, String> {
        let mut request = client.request(self.method.clone(), self.url.clone());
        for (name, value) in self.headers {
            request = request.header(*name, value.as_str());
        }
        if let Some((offset, length)) = self.range {
            request = request.header(RANGE, format!("bytes={offset}-{}", offset + length - 1));
        }
        if self.method == Method::PUT || self.method == Method::POST {
            request = request.header(CONTENT_LENGTH, self.body.len()).body(self.body.clone());
        }
        let mut response = request.send().await.map_err(described)?;
        let status = response.status();
        let etag = response.headers().get(ETAG).and_then(|value| value.to_str().ok()).map(str::to_owned);
        let length = response.headers().get(CONTENT_LENGTH).and_then(|value| value.to_str().ok()?.parse::<u64>().ok());
        let (mut skip, wanted) = match (status, self.range) {
            (StatusCode::PARTIAL_CONTENT, Some((_, length))) => (0, length),
            // A simple web server ignores the range and sends the whole object.
            (StatusCode::OK, Some(range)) => range,
            _ if status.is_success() => (0, RECORD_BYTES_MAX),
            _ => (0, ERROR_BYTES_MAX),
        };
        let mut body = BytesMut::new();
        while let Some(mut chunk) = response.chunk().await.map_err(described)? {
            let skipped = skip.min(chunk.len() as u64);
            skip -= skipped;
            body.extend_from_slice(&chunk.split_off(skipped as usize));
            if body.len() as u64 > wanted {
                body.truncate(wanted as usize);
                break;
            }
        }
        Ok(Response { status, etag, length, body: body.freeze() })
    }
}

fn is_retryable(response: &Response) -> bool {
    let busy = [StatusCode::TOO_MANY_REQUESTS, StatusCode::REQUEST_TIMEOUT].contains(&response.status);
    let timed_out = response.status == StatusCode::BAD_REQUEST && code_of(&response.body) == Some("RequestTimeout");
    response.status.is_server_error() || busy || timed_out
}

fn refusal(response: &Response) -> String {
    let status = response.status.as_u16();
    code_of(&response.body).map_or_else(|| format!("status [{status}]"), |code| format!("status [{status}], [{code}]"))
}

/// Returns the error code in a response of S3, such as `AccessDenied`.
pub(super) fn code_of(body: &[u8]) -> Option<&str> {
    let code = str::from_utf8(body).ok()?.split_once("<Code>")?.1.split_once("</Code>")?.0;
    (code.len() < 64 && code.bytes().all(|byte| byte.is_ascii_alphanumeric() || byte == b'.')).then_some(code)
}

/// Describes an error by its innermost cause.
fn described(error: reqwest::Error) -> String {
    let error = error.without_url();
    let innermost = std::iter::successors(error.source(), |cause| (*cause).source()).last();
    innermost.map_or_else(|| error.to_string(), |cause| format!("{error}: {cause}"))
}

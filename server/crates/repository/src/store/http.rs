//! Reads objects from a web server, with bounded retries and bounded responses. Errors never hold
//! the URL.

use super::RECORD_BYTES_MAX;
use bytes::{Bytes, BytesMut};
use reqwest::header::RANGE;
use reqwest::{Client, StatusCode, Url};
use std::error::Error as _;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Backoff, Error, Result, log};
use tandem_tls::http;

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
pub(super) const ERROR_BYTES_MAX: u64 = 16 << 10;

/// A request for one object.
pub(super) struct Request<'a> {
    pub(super) url: Url,
    /// The key of the object, for messages.
    pub(super) key: &'a str,
    /// The offset and length of the wanted part.
    pub(super) range: Option<(u64, u64)>,
}

/// Builds a client that follows no redirect and uses no proxy. Blocking.
pub(super) fn client() -> Result<Client> {
    http::client(None)?
        .build()
        .map_err(|error| Error::internal(described(error)))
}

/// The timeout of a request that moves this many bytes.
pub(super) fn time_limit(bytes: u64) -> Duration {
    REQUEST_LIMIT + Duration::from_secs(bytes / SLOWEST_RATE)
}

impl Request<'_> {
    /// Sends the request, and fails unless there is such an object.
    pub(super) async fn succeed(&self, client: &Client) -> Result<Bytes> {
        self.find(client)
            .await?
            .ok_or_else(|| self.failure("status [404]"))
    }

    /// Sends the request; `None` if there is no such object.
    pub(super) async fn find(&self, client: &Client) -> Result<Option<Bytes>> {
        let mut backoff = Backoff::new(RETRY_FIRST, RETRY_MAX, RETRY_SPREAD);
        let limit = time_limit(self.range.map_or(0, |(_, length)| length));
        let mut attempts = 1;
        loop {
            let (detail, may_pass) = match clock::timeout(limit, self.attempt(client)).await {
                Some(Ok((status, body))) if status.is_success() => return Ok(Some(body)),
                Some(Ok((StatusCode::NOT_FOUND, _))) => return Ok(None),
                Some(Ok((status, _))) => (
                    format!("status [{}]", status.as_u16()),
                    is_retryable(status),
                ),
                Some(Err(detail)) => (detail, true),
                None => (
                    format!("no response within [{}] seconds", limit.as_secs()),
                    true,
                ),
            };
            if !may_pass || attempts == ATTEMPTS_MAX {
                return Err(self.failure(&detail));
            }
            log::debug!(
                key = self.key,
                detail,
                "a request to a repository is sent again"
            );
            attempts += 1;
            clock::sleep(backoff.step()).await;
        }
    }

    fn failure(&self, detail: &str) -> Error {
        Error::internal(format!("GET of [{}] failed: {detail}", self.key))
    }

    async fn attempt(&self, client: &Client) -> Result<(StatusCode, Bytes), String> {
        let mut request = client.get(self.url.clone());
        if let Some((offset, length)) = self.range {
            request = request.header(RANGE, format!("bytes={offset}-{}", offset + length - 1));
        }
        let mut response = request.send().await.map_err(described)?;
        let status = response.status();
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
        Ok((status, body.freeze()))
    }
}

fn is_retryable(status: StatusCode) -> bool {
    status.is_server_error()
        || [StatusCode::TOO_MANY_REQUESTS, StatusCode::REQUEST_TIMEOUT].contains(&status)
}

/// Describes an error by its innermost cause.
pub(super) fn described(error: reqwest::Error) -> String {
    let error = error.without_url();
    let innermost = std::iter::successors(error.source(), |cause| (*cause).source()).last();
    innermost.map_or_else(|| error.to_string(), |cause| format!("{error}: {cause}"))
}

//! Sends the requests of `object_store`, which repeats those that fail in a way that may pass.
//!
//! Each upload gets a `Content-MD5`: it is the one checksum that every store verifies, and Object
//! Lock demands one. The library cannot add it, and a signature must cover it, so requests are
//! signed here. Of an error response only the code and the message are kept, because the rest may
//! quote a session token.

use super::PART_BYTES;
use super::answer::{self, element};
use super::s3::Signer;
use crate::store::RECORD_BYTES_MAX;
use crate::store::http::{ERROR_BYTES_MAX, described, time_limit};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::{Bytes, BytesMut};
use md5::{Digest as _, Md5};
use object_store::azure::{AzureAuthorizer, AzureCredentialProvider};
use object_store::client::{
    HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse,
    HttpResponseBody, HttpService,
};
use object_store::{BackoffConfig, ClientOptions, RetryConfig};
use reqwest::header::{HeaderMap, HeaderValue, RANGE};
use reqwest::{Client, Method, StatusCode};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Result, blocking};

/// The waits are random. They add up to at least 15 seconds, and typically to more than a minute.
pub(super) const RETRIES: RetryConfig = RetryConfig {
    backoff: BackoffConfig {
        init_backoff: Duration::from_millis(500),
        max_backoff: Duration::from_secs(5),
        base: 3.0,
    },
    max_retries: 30,
    retry_timeout: Duration::from_secs(600),
};
/// The retries of a request for credentials.
pub(super) const FEW_RETRIES: RetryConfig = RetryConfig {
    max_retries: 5,
    ..RETRIES
};
/// A server that has never answered is given up after this many failures, because its address is
/// probably wrong.
const FIRST_FAILURES_MAX: u32 = 3;
/// The codes of status 400 for an upload that was damaged or stalled on its way.
const PASSING_CODES: [&str; 4] = [
    "BadDigest",
    "XAmzContentSHA256Mismatch",
    "Md5Mismatch",
    "RequestTimeout",
];
/// The codes of status 404 that do not mean a missing object.
const MISSING_BUCKET_CODES: [&str; 2] = ["NoSuchBucket", "ContainerNotFound"];
const MESSAGE_CHARS_MAX: usize = 400;

/// The headers and values of an object that cannot be read before it is thawed. A thawed copy
/// expires, so it counts too. Every class of Google Cloud Storage can be read at once.
const ARCHIVE_CLASSES: [(&str, &str); 5] = [
    ("x-amz-storage-class", "GLACIER"),
    ("x-amz-storage-class", "DEEP_ARCHIVE"),
    ("x-amz-archive-status", "ARCHIVE_ACCESS"),
    ("x-amz-archive-status", "DEEP_ARCHIVE_ACCESS"),
    ("x-ms-access-tier", "Archive"),
];

/// Marks the response about an object in an archive class. The library passes on the extensions of
/// a response, but not its headers.
#[derive(Clone, Copy, Debug)]
pub(super) struct Archived;

/// Whom a transport talks to.
#[derive(Debug)]
pub(super) enum Server {
    /// A service that hands out credentials. Its requests are sent as they are.
    Credentials,
    /// Its signature is a token, which the library has added.
    Gcs,
    S3(Signer),
    /// With the name of the account.
    Azure(AzureCredentialProvider, String),
}

#[derive(Clone, Debug)]
pub(super) struct Transport(Arc<Inner>);

#[derive(Debug)]
struct Inner {
    http: Client,
    server: Server,
    has_answered: AtomicBool,
    failures: AtomicU32,
}

impl Transport {
    pub(super) fn new(http: Client, server: Server) -> Self {
        Self(Arc::new(Inner {
            http,
            server,
            has_answered: AtomicBool::new(false),
            failures: AtomicU32::new(0),
        }))
    }

    /// The transport to a metadata service. It is local, so it is never reached through a proxy.
    /// Blocking.
    pub(super) fn to_metadata_service() -> Result<Self> {
        Ok(Self::new(
            crate::store::http::client()?,
            Server::Credentials,
        ))
    }
}

impl HttpConnector for Transport {
    fn connect(&self, _options: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

#[async_trait::async_trait]
impl HttpService for Transport {
    async fn call(&self, request: HttpRequest) -> Result<HttpResponse, HttpError> {
        let (head, body) = request.into_parts();
        let body = HttpResponseBody::new(body).bytes().await?;
        let mut request = HttpRequest::from_parts(head, body.clone().into());
        self.0
            .sign(&mut request, body.clone())
            .await
            .map_err(|error| lasting(error.to_string()))?;
        let limit = time_limit(if request.headers().contains_key(RANGE) {
            PART_BYTES
        } else {
            body.len() as u64
        });
        let late = || Err(format!("no response within [{}] seconds", limit.as_secs()));
        match clock::timeout(limit, self.0.exchange(request, body))
            .await
            .unwrap_or_else(late)
        {
            Ok(response) => response,
            Err(why) if self.0.has_answered.load(Ordering::Relaxed) => Err(passing(why)),
            Err(why) if self.0.failures.fetch_add(1, Ordering::Relaxed) < FIRST_FAILURES_MAX => {
                Err(passing(why))
            }
            Err(why) => {
                self.0.failures.store(0, Ordering::Relaxed);
                Err(lasting(why))
            }
        }
    }
}

impl Inner {
    async fn sign(&self, request: &mut HttpRequest, body: Bytes) -> Result<()> {
        let is_upload =
            request.method() == Method::PUT && !matches!(self.server, Server::Credentials);
        let mut sha256 = None;
        if is_upload {
            let is_s3 = matches!(self.server, Server::S3(_));
            let digests = move || {
                Ok((
                    STANDARD.encode(Md5::digest(&body)),
                    is_s3.then(|| ring::digest::digest(&ring::digest::SHA256, &body)),
                ))
            };
            let (md5, digest) = blocking::run(digests).await?;
            request.headers_mut().insert(
                "content-md5",
                HeaderValue::from_str(&md5).expect("Base64 is valid in a header"),
            );
            sha256 = digest;
        }
        match &self.server {
            Server::S3(signer) => {
                signer
                    .sign(request, sha256.as_ref().map(ring::digest::Digest::as_ref))
                    .await
            }
            Server::Azure(provider, account) => {
                let credential = provider.get_credential().await.map_err(super::failed)?;
                AzureAuthorizer::new(&credential, account)
                    .try_authorize(request)
                    .map_err(super::failed)
            }
            Server::Gcs | Server::Credentials => Ok(()),
        }
    }

    /// Reads the whole response, so that a connection that breaks in its middle is retried too. The
    /// outer error is that of the network.
    async fn exchange(
        &self,
        request: HttpRequest,
        body: Bytes,
    ) -> Result<Result<HttpResponse, HttpError>, String> {
        let (head, _) = request.into_parts();
        let is_listing = head.uri.query().is_some_and(answer::asks_for_listing);
        let is_range = head.headers.contains_key(RANGE);
        let mut request = self
            .http
            .request(head.method.clone(), head.uri.to_string())
            .headers(head.headers);
        if head.method == Method::PUT || head.method == Method::POST {
            request = request.body(body);
        }
        let mut response = request.send().await.map_err(described)?;
        self.has_answered.store(true, Ordering::Relaxed);
        let status = response.status();
        let mut body = BytesMut::new();
        while let Some(chunk) = response.chunk().await.map_err(described)? {
            body.extend_from_slice(&chunk);
            if !status.is_success() && body.len() as u64 > ERROR_BYTES_MAX {
                break;
            }
            if body.len() as u64 > RECORD_BYTES_MAX {
                return Ok(Err(lasting("the response is too large".to_owned())));
            }
        }
        // The library believes these statuses, so they must come from the store. A range of a file
        // may hold anything.
        let is_believed = (status.is_success() || status == StatusCode::NOT_FOUND) && !is_range;
        if is_believed && !matches!(self.server, Server::Credentials) {
            let fault = match is_listing && status.is_success() {
                true => answer::listing_fault(&String::from_utf8_lossy(&body)),
                false => answer::is_web_page(&body).then_some("the answer is a web page"),
            };
            if let Some(fault) = fault {
                return Ok(Err(lasting(format!(
                    "status [{}], but {fault}",
                    status.as_u16()
                ))));
            }
        }
        // The answer to a HEAD has no body to tell by. Nothing is removed on its word: a file that
        // it calls missing is copied anew. Some stores answer the DELETE of a missing object
        // without a code.
        let is_foreign = status == StatusCode::NOT_FOUND
            && head.method != Method::HEAD
            && head.method != Method::DELETE
            && !matches!(self.server, Server::Credentials)
            && !answer::says_no_such_object(&String::from_utf8_lossy(&body));
        let body = if status.is_success() {
            Ok(body.freeze())
        } else {
            refusal(status, &String::from_utf8_lossy(&body))
        };
        let body = match body {
            Ok(text) if is_foreign => {
                let text = String::from_utf8_lossy(&text);
                Err(lasting(format!(
                    "status [404], but the store does not say that the object is missing: {text}"
                )))
            }
            body => body,
        };
        Ok(body.map(|body| {
            let mut answer = HttpResponse::new(body.into());
            (*answer.status_mut(), *answer.headers_mut()) =
                (status, std::mem::take(response.headers_mut()));
            if is_archived(answer.headers()) {
                answer.extensions_mut().insert(Archived);
            }
            answer
        }))
    }
}

fn is_archived(headers: &HeaderMap) -> bool {
    let has = |name: &str, class: &str| {
        headers
            .get(name)
            .is_some_and(|value| value.as_bytes().eq_ignore_ascii_case(class.as_bytes()))
    };
    ARCHIVE_CLASSES.iter().any(|(name, class)| has(name, class))
}

/// Returns the body that the library gets for an error response, or an error if the library would
/// misjudge the response.
fn refusal(status: StatusCode, body: &str) -> Result<Bytes, HttpError> {
    let code = element(body, "Code").unwrap_or_default();
    let text = if code.is_empty() {
        body.to_owned()
    } else {
        format!("[{code}] {}", element(body, "Message").unwrap_or_default())
    };
    let text: String = text
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ")
        .chars()
        .take(MESSAGE_CHARS_MAX)
        .collect();
    let with_status = || format!("status [{}], {text}", status.as_u16());
    if PASSING_CODES.contains(&code) {
        Err(passing(with_status()))
    } else if status.is_redirection()
        || status == StatusCode::NOT_IMPLEMENTED
        || MISSING_BUCKET_CODES.contains(&code)
    {
        Err(lasting(with_status()))
    } else {
        Ok(Bytes::from(text))
    }
}

/// An error that the library retries for any method. All requests of a repository are idempotent.
fn passing(why: String) -> HttpError {
    HttpError::new_boxed(HttpErrorKind::Request, why.into())
}

/// An error that the library does not retry.
fn lasting(why: String) -> HttpError {
    HttpError::new_boxed(HttpErrorKind::Unknown, why.into())
}

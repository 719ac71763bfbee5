//! The store of an `s3` repository: a prefix in a bucket of Amazon S3 or a compatible server.

use super::http::{self, Request, code_of};
use super::s3_client::S3Client;
use super::{Source, Store};
use crate::snapshots::options::flag;
use bytes::Bytes;
use futures::future::BoxFuture;
use reqwest::{Client, Method, Url};
use rusty_s3::actions::{CreateMultipartUpload, ListObjectsV2};
use rusty_s3::signing::sign;
use rusty_s3::{Credentials, S3Action};
use std::time::Duration;
use tandem_common::env::{clock, fs};
use tandem_common::units::iso_time;
use tandem_common::{Error, Result, Settings};

/// How long a signature is valid. It covers all attempts of a request.
const SIGNED_FOR: Duration = Duration::from_secs(3_600);
/// A larger file is uploaded in parts of this size.
const PART_BYTES: u64 = 8 << 20;
/// S3's limit on the number of parts. A file beyond 80 GB uses larger parts.
const PARTS_MAX: u64 = 10_000;
/// The maximum number of objects in one listing.
const LISTED_MAX: usize = 20_000_000;

/// The settings of a repository that become headers of each new object, sorted by header as the signature needs them.
const HEADERS: [(&str, &str); 4] = [
    ("canned_acl", "x-amz-acl"),
    ("server_side_encryption_type", "x-amz-server-side-encryption"),
    ("server_side_encryption_kms_key_id", "x-amz-server-side-encryption-aws-kms-key-id"),
    ("storage_class", "x-amz-storage-class"),
];

pub(super) struct S3 {
    http: Client,
    client: S3Client,
    /// Empty, or ends with a slash.
    base_path: String,
    object_headers: Vec<(&'static str, String)>,
}

impl S3 {
    /// Opens the store. Blocking.
    pub(super) fn open(settings: &Settings, node: &Settings) -> Result<Self> {
        let client = S3Client::of(settings, node, &|name| std::env::var(name).ok().filter(|value| !value.is_empty()))?;
        let trusted = client.ca_file.as_deref().map(fs::read).transpose()?;
        let parts: Vec<&str> = settings.text("base_path").unwrap_or_default().split('/').filter(|part| !part.is_empty()).collect();
        if parts.iter().any(|part| [".", ".."].contains(part) || part.contains('\\')) {
            return Err(Error::illegal_argument("base_path must not contain [.], [..] or a backslash"));
        }
        let base_path = parts.iter().flat_map(|part| [*part, "/"]).collect();
        Ok(Self { http: http::client(trusted.as_deref())?, client, base_path, object_headers: object_headers(settings)? })
    }

    fn object(&self, key: &str) -> String {
        format!("{}{key}", self.base_path)
    }

    /// Signs a request that creates an object.
    fn sign_new(&self, method: rusty_s3::Method, credentials: &Credentials, object: &str, query: Option<(&str, &str)>) -> Result<Url> {
        // Parsed from text, because the library has its own version of jiff.
        let now = iso_time(clock::wall_millis()).parse().map_err(|_| Error::internal("the clock is out of range"))?;
        let (bucket, headers) = (&self.client.bucket, self.object_headers.iter().map(|(name, value)| (*name, value.as_str())));
        let (key, secret, token) = (credentials.key(), credentials.secret(), credentials.token());
        Ok(sign(
            &now,
            method,
            bucket.object_url(object),
            key,
            secret,
            token,
            bucket.region(),
            SIGNED_FOR.as_secs(),
            query.into_iter(),
            headers,
        ))
    }

    async fn get_request<'a>(&self, key: &'a str) -> Result<Request<'a>> {
        let (credentials, object) = (self.client.credentials().await?, self.object(key));
        Ok(Request::new(Method::GET, self.client.bucket.get_object(Some(&credentials), &object).sign(SIGNED_FOR), key))
    }

    async fn upload_in_parts(&self, key: &str, length: u64, source: &dyn Source) -> Result<()> {
        let (credentials, object) = (self.client.credentials().await?, self.object(key));
        // The library's own action sends `uploads=1`, which not every server understands.
        let url = self.sign_new(rusty_s3::Method::Post, &credentials, &object, Some(("uploads", "")))?;
        let request = Request { headers: &self.object_headers, ..Request::new(Method::POST, url, key) };
        let response = request.succeed(&self.http).await?;
        let begun = CreateMultipartUpload::parse_response(&String::from_utf8_lossy(&response.body))
            .map_err(|error| request.failure(&format!("the response cannot be read: {error}")))?;
        let sent = self.send_parts(key, begun.upload_id(), length, source).await;
        if sent.is_err() {
            let url = self.client.bucket.abort_multipart_upload(Some(&credentials), &object, begun.upload_id()).sign(SIGNED_FOR);
            if let Err(error) = Request::new(Method::DELETE, url, key).find(&self.http).await {
                tracing::warn!(%error, "the parts of a failed upload were not removed");
            }
        }
        sent
    }

    async fn send_parts(&self, key: &str, upload: &str, length: u64, source: &dyn Source) -> Result<()> {
        let (bucket, object) = (&self.client.bucket, self.object(key));
        let part_bytes = PART_BYTES.max(length.div_ceil(PARTS_MAX));
        let mut etags: Vec<String> = Vec::new();
        for (number, offset) in (1u16..).zip((0..length).step_by(part_bytes as usize)) {
            let body = source.read(offset, part_bytes.min(length - offset)).await?;
            let credentials = self.client.credentials().await?;
            let url = bucket.upload_part(Some(&credentials), &object, number, upload).sign(SIGNED_FOR);
            let request = Request { body, ..Request::new(Method::PUT, url, key) };
            etags.push(request.succeed(&self.http).await?.etag.ok_or_else(|| request.failure("the response has no ETag"))?);
        }
        let credentials = self.client.credentials().await?;
        let (url, body) = {
            let action = bucket.complete_multipart_upload(Some(&credentials), &object, upload, etags.iter().map(String::as_str));
            (action.sign(SIGNED_FOR), Bytes::from(action.body()))
        };
        let request = Request { body, ..Request::new(Method::POST, url, key) };
        let completed = request.succeed(&self.http).await;
        // The response is inconclusive, so check the object. S3 may report an error with status 200, and rejects the retry of a completion
        // that succeeded.
        if self.length(key).await? == Some(length) {
            return Ok(());
        }
        Err(request.failure(code_of(&completed?.body).unwrap_or("the object is not there after its upload")))
    }

    async fn list_all(&self, folder: &str) -> Result<Vec<(String, u64)>> {
        let (mut found, mut token) = (Vec::new(), None::<String>);
        loop {
            let credentials = self.client.credentials().await?;
            let url = {
                let mut action = self.client.bucket.list_objects_v2(Some(&credentials));
                action.with_prefix(self.object(folder));
                if let Some(token) = token.clone() {
                    action.with_continuation_token(token);
                }
                action.sign(SIGNED_FOR)
            };
            let request = Request::new(Method::GET, url, folder);
            let response = request.succeed(&self.http).await?;
            let page = ListObjectsV2::parse_response(&String::from_utf8_lossy(&response.body))
                .map_err(|error| request.failure(&format!("the listing cannot be read: {error}")))?;
            for object in &page.contents {
                found.extend(object.key.strip_prefix(&self.base_path).map(|key| (key.to_owned(), object.size.unwrap_or(0))));
            }
            if page.next_continuation_token.is_none() {
                return Ok(found);
            }
            if page.next_continuation_token == token || found.len() > LISTED_MAX {
                return Err(request.failure("the listing does not end"));
            }
            token = page.next_continuation_token;
        }
    }
}

fn object_headers(settings: &Settings) -> Result<Vec<(&'static str, String)>> {
    let encrypted = flag(settings, "server_side_encryption")? == Some(true);
    let mut headers = Vec::new();
    for (key, header) in HEADERS {
        let value = match (key, settings.text(key).filter(|text| !text.is_empty())) {
            ("server_side_encryption_type", None) if encrypted => "AES256".to_owned(),
            (_, None) | ("server_side_encryption_type", Some("bucket_default")) => continue,
            ("storage_class", Some(class)) => class.to_ascii_uppercase(),
            (_, Some(value)) => value.to_owned(),
        };
        // Objects in an archive class cannot be read back by a request.
        if !value.bytes().all(|byte| byte.is_ascii_graphic()) || ["GLACIER", "DEEP_ARCHIVE"].contains(&value.as_str()) {
            return Err(Error::illegal_argument(format!("[{value}] is not supported as [{key}]")));
        }
        headers.push((header, value));
    }
    Ok(headers)
}

impl Store for S3 {
    fn get<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<Option<Bytes>>> {
        Box::pin(async move { Ok(self.get_request(key).await?.find(&self.http).await?.map(|response| response.body)) })
    }

    fn read<'a>(&'a self, key: &'a str, offset: u64, length: u64) -> BoxFuture<'a, Result<Bytes>> {
        Box::pin(async move {
            let request = Request { range: Some((offset, length)), ..self.get_request(key).await? };
            Ok(request.succeed(&self.http).await?.body)
        })
    }

    fn list<'a>(&'a self, folder: &'a str) -> BoxFuture<'a, Result<Vec<(String, u64)>>> {
        Box::pin(self.list_all(folder))
    }

    fn length<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<Option<u64>>> {
        Box::pin(async move {
            let (credentials, object) = (self.client.credentials().await?, self.object(key));
            let url = self.client.bucket.head_object(Some(&credentials), &object).sign(SIGNED_FOR);
            Ok(Request::new(Method::HEAD, url, key).find(&self.http).await?.and_then(|response| response.length))
        })
    }

    fn put<'a>(&'a self, key: &'a str, bytes: Bytes) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let (credentials, object) = (self.client.credentials().await?, self.object(key));
            let url = self.sign_new(rusty_s3::Method::Put, &credentials, &object, None)?;
            let request = Request { headers: &self.object_headers, body: bytes, ..Request::new(Method::PUT, url, key) };
            request.succeed(&self.http).await.map(drop)
        })
    }

    fn upload<'a>(&'a self, key: &'a str, length: u64, source: &'a dyn Source) -> BoxFuture<'a, Result<()>> {
        if length > PART_BYTES {
            return Box::pin(self.upload_in_parts(key, length, source));
        }
        Box::pin(async move { self.put(key, source.read(0, length).await?).await })
    }

    fn remove<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<()>> {
        Box::pin(async move {
            let (credentials, object) = (self.client.credentials().await?, self.object(key));
            let url = self.client.bucket.delete_object(Some(&credentials), &object).sign(SIGNED_FOR);
            Request::new(Method::DELETE, url, key).find(&self.http).await.map(drop)
        })
    }
}

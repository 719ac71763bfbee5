//! `ListObjectVersions` of S3, which `object_store` lacks. A bucket without versioning lists one
//! version of each object.

use super::LISTED_MAX;
use super::transport::Transport;
use bytes::Bytes;
use object_store::client::{HttpRequest, HttpRequestBody, HttpService as _};
use reqwest::{StatusCode, Url};
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Backoff, Error, Result, retry};
use tandem_mapping::field_types::{DateFormat, Rounding, parse_date_math};

/// A page has up to a thousand versions.
const PAGES_MAX: usize = LISTED_MAX / 1_000;
/// For how long a request is repeated after transient errors, and the pause in between.
const RETRY_TIMEOUT: Duration = Duration::from_secs(15);
const RETRY_PAUSE: Duration = Duration::from_secs(1);

#[derive(Clone)]
pub(super) struct Versions {
    /// The URL of the bucket.
    pub(super) url: Url,
    pub(super) transport: Transport,
}

/// What a prefix had at a time.
#[derive(Default)]
pub(super) struct Listed {
    pub(super) objects: BTreeMap<String, Version>,
    pub(super) folders: BTreeSet<String>,
    /// The time of the last delete marker of each key until then.
    deleted: BTreeMap<String, i64>,
}

pub(super) struct Version {
    pub(super) id: Option<String>,
    pub(super) length: u64,
    written_millis: i64,
}

/// `IsTruncated` is required, so that no other document passes for an empty page.
#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Page {
    is_truncated: bool,
    next_key_marker: Option<String>,
    next_version_id_marker: Option<String>,
    #[serde(default)]
    version: Vec<Entry>,
    #[serde(default)]
    delete_marker: Vec<Entry>,
    #[serde(default)]
    common_prefixes: Vec<CommonPrefix>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct Entry {
    key: String,
    version_id: Option<String>,
    last_modified: String,
    #[serde(default)]
    size: u64,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct CommonPrefix {
    prefix: String,
}

impl Versions {
    /// Lists the versions that were current at a time.
    pub(super) async fn list(
        &self,
        prefix: &str,
        delimiter: Option<&str>,
        millis: i64,
    ) -> Result<Listed> {
        let mut first = self.url.clone();
        first
            .query_pairs_mut()
            .append_pair("versions", "")
            .append_pair("prefix", prefix);
        if let Some(delimiter) = delimiter {
            first.query_pairs_mut().append_pair("delimiter", delimiter);
        }
        let mut url = first.clone();
        let mut listed = Listed::default();
        for _ in 0..PAGES_MAX {
            let page = parse(&self.request(&url).await?)?;
            listed.add(&page, millis)?;
            if !page.is_truncated {
                return Ok(listed.without_deleted());
            }
            let key = page
                .next_key_marker
                .filter(|key| !key.is_empty())
                .ok_or_else(|| unlisted("a page does not lead to the next"))?;
            url.clone_from(&first);
            url.query_pairs_mut().append_pair("key-marker", &key);
            if let Some(id) = page.next_version_id_marker.filter(|id| !id.is_empty()) {
                url.query_pairs_mut().append_pair("version-id-marker", &id);
            }
        }
        Err(unlisted("the listing does not end"))
    }

    async fn request(&self, url: &Url) -> Result<Bytes> {
        let deadline = clock::now() + RETRY_TIMEOUT;
        let (status, body) = retry(
            Backoff::constant(RETRY_PAUSE),
            || self.send(url),
            |_| clock::now() < deadline,
        )
        .await?;
        if status.is_success() {
            Ok(body)
        } else {
            Err(refusal(status, &body))
        }
    }

    /// An error is transient.
    async fn send(&self, url: &Url) -> Result<(StatusCode, Bytes)> {
        let mut request = HttpRequest::new(HttpRequestBody::empty());
        *request.uri_mut() = url.as_str().parse().map_err(unlisted)?;
        let response = self.transport.call(request).await.map_err(unlisted)?;
        let status = response.status();
        let body = response.into_body().bytes().await.map_err(unlisted)?;
        if status.is_server_error() {
            Err(refusal(status, &body))
        } else {
            Ok((status, body))
        }
    }
}

fn refusal(status: StatusCode, body: &[u8]) -> Error {
    unlisted(format!(
        "status [{}], {}",
        status.as_u16(),
        String::from_utf8_lossy(body)
    ))
}

impl Listed {
    /// The versions of a key come newest first, also across pages.
    fn add(&mut self, page: &Page, millis: i64) -> Result<()> {
        let format = DateFormat::default();
        let written =
            |entry: &Entry| parse_date_math(&entry.last_modified, &format, 0, Rounding::Down, None);
        for entry in &page.version {
            let written_millis = written(entry)?;
            if written_millis <= millis {
                let id = entry.version_id.clone().filter(|id| !id.is_empty());
                self.objects.entry(entry.key.clone()).or_insert(Version {
                    id,
                    length: entry.size,
                    written_millis,
                });
            }
        }
        for entry in &page.delete_marker {
            let written_millis = written(entry)?;
            if written_millis <= millis {
                self.deleted
                    .entry(entry.key.clone())
                    .or_insert(written_millis);
            }
        }
        self.folders.extend(
            page.common_prefixes
                .iter()
                .map(|folder| folder.prefix.clone()),
        );
        Ok(())
    }

    fn without_deleted(mut self) -> Self {
        self.objects.retain(|key, version| {
            self.deleted
                .get(key)
                .is_none_or(|millis| *millis < version.written_millis)
        });
        self
    }
}

fn parse(body: &[u8]) -> Result<Page> {
    let text = String::from_utf8_lossy(body);
    // A server that ignores `versions` answers with a plain listing.
    if !text.contains("<ListVersionsResult") {
        return Err(unlisted("the answer is no listing of versions"));
    }
    quick_xml::de::from_str(&text).map_err(unlisted)
}

fn unlisted(why: impl std::fmt::Display) -> Error {
    Error::internal(format!(
        "the object versions were not listed, which needs [s3:ListBucketVersions]: {why}"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn later_versions_and_delete_markers_are_ignored() {
        let entries = [
            ("DeleteMarker", "a", 8),
            ("Version", "a", 5),
            ("Version", "a", 1),
            ("DeleteMarker", "b", 4),
            ("Version", "b", 2),
        ];
        let entries = entries.map(|(kind, key, second)| {
            let time = format!("<LastModified>1970-01-01T00:00:0{second}.000Z</LastModified>");
            format!("<{kind}><Key>{key}</Key><VersionId>{key}{second}</VersionId>{time}</{kind}>")
        });
        let body = format!(
            "<ListVersionsResult><IsTruncated>false</IsTruncated>{}</ListVersionsResult>",
            entries.concat()
        );
        for (second, expected) in [(0, ""), (3, "a1b2"), (4, "a1"), (7, "a5"), (9, "")] {
            let mut listed = Listed::default();
            listed
                .add(&parse(body.as_bytes()).unwrap(), second * 1_000)
                .unwrap();
            let ids: String = listed
                .without_deleted()
                .objects
                .into_values()
                .filter_map(|version| version.id)
                .collect();
            assert_eq!(ids, expected, "{second}");
        }
        assert!(
            parse(b"<ListBucketResult><IsTruncated>false</IsTruncated></ListBucketResult>")
                .is_err()
        );
    }
}

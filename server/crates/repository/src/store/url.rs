//! The store of a `url` repository: another repository's folder, read from a web server or through
//! a `file:` URL.

use super::Store;
use super::folder::Folder;
use super::http::{self, Request};
use crate::layout::{self, CATALOG_LIST};
use bytes::Bytes;
use futures::future::BoxFuture;
use reqwest::{Client, Url};
use tandem_common::settings::catalogue::{REPOSITORY_PATHS, REPOSITORY_URLS};
use tandem_common::{Error, Result, Settings, pattern};

struct Web {
    client: Client,
    /// Its path ends with a slash.
    root: Url,
}

/// Opens the store if the node's settings allow the URL. Blocking.
pub(super) fn open(text: &str, node: &Settings) -> Result<Box<dyn Store>> {
    let mut root = Url::parse(text)
        .map_err(|error| Error::illegal_argument(format!("the url is not valid: {error}")))?;
    if !root.username().is_empty()
        || root.password().is_some()
        || root.query().is_some()
        || root.fragment().is_some()
    {
        return Err(Error::illegal_argument(
            "the url must have no credentials, query or fragment",
        ));
    }
    let outside = || {
        let paths = REPOSITORY_PATHS.key;
        let urls = REPOSITORY_URLS.key;
        Error::illegal_argument(format!(
            "file url [{text}] doesn't match any of the locations specified by {paths} or {urls}"
        ))
    };
    match root.scheme() {
        "file" => {
            let path = root.to_file_path().map_err(|()| outside())?;
            return Ok(Box::new(Folder::open(&path, node).map_err(|_| outside())?));
        }
        "http" | "https" => {}
        other => {
            return Err(Error::illegal_argument(format!(
                "unsupported url protocol [{other}] from URL [{text}]"
            )));
        }
    }
    if !root.path().ends_with('/') {
        let path = format!("{}/", root.path());
        root.set_path(&path);
    }
    if !REPOSITORY_URLS
        .get(node)
        .iter()
        .any(|allowed| allows(allowed, &root))
    {
        return Err(outside());
    }
    Ok(Box::new(Web {
        client: http::client()?,
        root,
    }))
}

/// Matches scheme, authority and path separately, so that a wildcard in the host cannot match part
/// of the path, or the reverse. A pattern without a path allows every path.
fn allows(allowed: &str, url: &Url) -> bool {
    let Some((scheme, rest)) = allowed.split_once("://") else {
        return false;
    };
    let (authority, path) = rest.split_once('/').unwrap_or((rest, "*"));
    let own_path = url.path().trim_start_matches('/');
    // A server may decode these into separators and dots, and so leave the allowed path.
    let escapes = ["%2f", "%5c", "%2e", "%25"]
        .iter()
        .any(|escape| own_path.to_ascii_lowercase().contains(escape));
    let with_port = format!(
        "{}:{}",
        url.host_str().unwrap_or_default(),
        url.port_or_known_default().unwrap_or_default()
    );
    pattern::matches(scheme, url.scheme())
        && (pattern::matches(authority, url.authority()) || authority == with_port)
        && (pattern::matches(path, own_path)
            || pattern::matches(path, own_path.trim_end_matches('/')))
        && !escapes
}

impl Web {
    fn request<'a>(&self, key: &'a str) -> Request<'a> {
        let mut url = self.root.clone();
        url.set_path(&format!("{}{key}", self.root.path()));
        Request {
            url,
            key,
            range: None,
        }
    }
}

impl Store for Web {
    fn get<'a>(&'a self, key: &'a str) -> BoxFuture<'a, Result<Option<Bytes>>> {
        Box::pin(async move { self.request(key).find(&self.client).await })
    }

    fn read<'a>(&'a self, key: &'a str, offset: u64, length: u64) -> BoxFuture<'a, Result<Bytes>> {
        Box::pin(async move {
            Request {
                range: Some((offset, length)),
                ..self.request(key)
            }
            .succeed(&self.client)
            .await
        })
    }

    /// A web server cannot list objects, so this reads the list that the writers maintain. It has
    /// only the manifests.
    fn list<'a>(&'a self, _folder: &'a str) -> BoxFuture<'a, Result<Vec<(String, u64)>>> {
        Box::pin(async move {
            let Some(bytes) = self.get(CATALOG_LIST).await? else {
                return Ok(Vec::new());
            };
            let keys: Vec<String> = layout::decode(CATALOG_LIST, &bytes)?;
            Ok(keys.into_iter().map(|key| (key, 0)).collect())
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wildcard_stays_within_its_part_of_the_url() {
        for (allowed, url, expected) in [
            ("http://snapshot.*", "http://snapshot.test/", true),
            (
                "http://*.example.org/backups/*",
                "http://a.example.org/backups/one/",
                true,
            ),
            (
                "http://*.example.org/backups/*",
                "http://other.test/x.example.org/backups/one/",
                false,
            ),
            (
                "http://*.example.org/backups/*",
                "http://a.example.org/backups/../private/",
                false,
            ),
            (
                "http://*.example.org/backups/*",
                "http://a.example.org/backups/..%2Fprivate/",
                false,
            ),
            (
                "http://a.example.org/backups",
                "http://a.example.org/backups/",
                true,
            ),
            (
                "http://a.example.org:80",
                "http://a.example.org/backups/",
                true,
            ),
            ("http://a.example.org", "http://a.example.org:9200/", false),
            ("https://a.example.org", "http://a.example.org/", false),
            ("*", "http://a.example.org/", false),
        ] {
            assert_eq!(
                allows(allowed, &Url::parse(url).unwrap()),
                expected,
                "{allowed} {url}"
            );
        }
    }
}

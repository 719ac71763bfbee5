//! A remote server as the source of `_reindex`: OpenSearch, or Elasticsearch from 1.0 on.
//!
//! Requests go only to a host and port of `reindex.remote.allowlist`, which is compared with the
//! URL that the client connects to. The password and the headers appear in no description, log or
//! error.

mod client;
mod scroll;

pub use client::{Client, TlsFiles};
pub(super) use scroll::RemoteScroll;

use reqwest::Url;
use serde_json::{Map, Value};
use std::fmt;
use std::time::Duration;
use tandem_common::settings::catalogue::{REINDEX_ALLOWLIST, REINDEX_WHITELIST};
use tandem_common::{Error, Result, Settings};
use tandem_tls::http;

/// The default of both timeouts.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The `remote` of a request.
#[derive(Clone)]
pub struct Remote {
    url: Url,
    /// The user for basic authentication.
    pub username: Option<String>,
    /// The password of that user.
    pub password: Option<String>,
    /// Headers for every request.
    pub headers: Vec<(String, String)>,
    /// The read timeout.
    pub socket_timeout: Duration,
    /// The connect timeout.
    pub connect_timeout: Duration,
    /// The body of the search as the request gave it. The query is in the server's own dialect.
    pub search: Map<String, Value>,
}

impl Remote {
    /// Parses `scheme://host:port` with an optional path.
    ///
    /// # Errors
    /// Any other form.
    pub fn at(host: &str) -> Result<Self> {
        if host.contains('@') {
            return Err(Error::illegal_argument(
                "[host] must not contain credentials; use [username] and [password]",
            ));
        }
        // A parsed URL does not say whether it named its scheme's default port.
        let port = host
            .split('/')
            .nth(2)
            .and_then(|authority| authority.rsplit_once(':')?.1.parse::<u16>().ok());
        let is_plain = |url: &Url| {
            ["http", "https"].contains(&url.scheme())
                && url.query().is_none()
                && url.fragment().is_none()
        };
        let url = Url::parse(host)
            .ok()
            .filter(|url| is_plain(url) && port.is_some() && url.port_or_known_default() == port);
        let malformed = || {
            format!(
                "[host] must be of the form [scheme]://[host]:[port](/[pathPrefix])? but was [{host}]"
            )
        };
        url.map(Self::new)
            .ok_or_else(|| Error::illegal_argument(malformed()))
    }

    /// The server at `url`, without credentials.
    pub fn new(url: Url) -> Self {
        Self {
            url,
            username: None,
            password: None,
            headers: Vec::new(),
            socket_timeout: TIMEOUT,
            connect_timeout: TIMEOUT,
            search: Map::new(),
        }
    }

    fn host_and_port(&self) -> (&str, u16) {
        (
            self.url.host_str().unwrap_or_default(),
            self.url.port_or_known_default().unwrap_or_default(),
        )
    }

    fn address(&self) -> String {
        http::address(&self.url)
    }

    pub(super) fn check_allowed(&self, settings: &Settings) -> Result<()> {
        let allowlist = [
            REINDEX_ALLOWLIST.get(settings),
            REINDEX_WHITELIST.get(settings),
        ]
        .concat();
        http::require_allowed(&self.url, &allowlist, REINDEX_ALLOWLIST.key)
    }
}

impl fmt::Display for Remote {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (host, port) = self.host_and_port();
        if self.url.scheme() != "http" {
            write!(out, "scheme={} ", self.url.scheme())?;
        }
        write!(out, "host={host} port={port}")?;
        if self.url.path() != "/" {
            write!(out, " pathPrefix={}", self.url.path())?;
        }
        self.search
            .get("query")
            .map_or(Ok(()), |query| write!(out, " query={query}"))?;
        self.username
            .as_ref()
            .map_or(Ok(()), |username| write!(out, " username={username}"))?;
        self.password
            .as_ref()
            .map_or(Ok(()), |_| out.write_str(" password=<<>>"))
    }
}

impl fmt::Debug for Remote {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, out)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_needs_a_scheme_and_a_port_and_has_no_credentials() {
        for host in [
            "old:9200",
            "http://old",
            "ftp://old:21",
            "http://old:9200?x",
            "http://a:secret@old:9200",
            "http://old\\x:9200",
        ] {
            assert!(
                !Remote::at(host).unwrap_err().to_string().contains("secret"),
                "{host}"
            );
        }
        assert_eq!(
            Remote::at("https://OLD:443/es").unwrap().to_string(),
            "scheme=https host=old port=443 pathPrefix=/es"
        );
    }

    #[test]
    fn only_hosts_of_the_allowlist_are_allowed() {
        let mut settings = Settings::new();
        let is_allowed = |host: &str, settings: &Settings| {
            Remote::at(host).unwrap().check_allowed(settings).is_ok()
        };
        assert!(!is_allowed("http://old:9200", &settings));
        settings.set(REINDEX_WHITELIST.key, "old:9200,*.example:*");
        for (host, allowed) in [
            ("old:9200", true),
            ("old:9201", false),
            ("a.example:80", true),
            ("other:1/.example:1", false),
        ] {
            assert_eq!(
                is_allowed(&format!("http://{host}"), &settings),
                allowed,
                "{host}"
            );
        }
    }
}

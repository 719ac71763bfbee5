//! The HTTP requests to a remote server, with their TLS settings and their bounds.

use super::Remote;
use crate::Services;
use crate::memory::Permit;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use reqwest::{Method, RequestBuilder};
use rustls::sign::SingleCertAndKey;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::fs;
use tandem_common::settings::catalogue::{REINDEX_AUTHORITIES, REINDEX_CERTIFICATE, REINDEX_KEY};
use tandem_common::{Error, Result, Settings, blocking};
use tandem_tls::{Issued, certified, http};

/// The largest response, as in OpenSearch.
const RESPONSE_BYTES_MAX: usize = 100 << 20;
/// The total timeout of one response, even if data keeps arriving.
const RESPONSE_TIME_MAX: Duration = Duration::from_secs(3_600);
/// The maximum number of characters of an error response that are passed on.
const REFUSAL_CHARS_MAX: usize = 2_000;

pub(super) struct Client {
    http: reqwest::Client,
    pub(super) remote: Remote,
}

impl Client {
    /// Rereads the files of `reindex.ssl.*`, so that renewed certificates need no restart.
    pub(super) async fn new(services: &Services, remote: &Remote) -> Result<Self> {
        let (settings, folder, remote) = (Arc::clone(&services.settings), services.authenticator.folder().to_owned(), remote.clone());
        blocking::run(move || {
            let builder = builder(&settings, &folder)?.connect_timeout(remote.connect_timeout).read_timeout(remote.socket_timeout);
            let http = builder.timeout(RESPONSE_TIME_MAX).build().map_err(|error| Error::internal(error.to_string()))?;
            Ok(Self { http, remote })
        })
        .await
    }

    /// Begins a request for the path with these segments, below the prefix of the host.
    pub(super) fn request(&self, method: Method, path: &[&str], query: Option<&str>) -> RequestBuilder {
        let mut url = self.remote.url.clone();
        if let Ok(mut segments) = url.path_segments_mut() {
            segments.pop_if_empty().extend(path);
        }
        url.set_query(query);
        let mut request = self.http.request(method, url);
        if let Some(username) = &self.remote.username {
            request = request.basic_auth(username, self.remote.password.as_ref());
        }
        self.remote.headers.iter().fold(request, |request, (name, value)| request.header(name.as_str(), value.as_str()))
    }

    /// Sends a request and returns the body of a successful response. `permit` accounts for its memory.
    pub(super) async fn send(&self, request: RequestBuilder, mut permit: Option<&mut Permit>) -> Result<Vec<u8>> {
        let mut response = request.send().await.map_err(|error| self.failed(error))?;
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(|error| self.failed(error))? {
            let has_room = permit.as_mut().is_none_or(|permit| permit.grow(chunk.len() as u64).is_ok());
            if !has_room || body.len() + chunk.len() > RESPONSE_BYTES_MAX {
                // Not a 429: the server has moved past this page, so asking again would skip it.
                return Err(Error::illegal_argument("Remote responded with a chunk that was too large. Use a smaller batch size."));
            }
            body.extend_from_slice(&chunk);
        }
        let status = response.status();
        if status.is_success() {
            return Ok(body);
        }
        let text: String = self.without_secrets(&String::from_utf8_lossy(&body)).chars().take(REFUSAL_CHARS_MAX).collect();
        Err(match status.as_u16() {
            status @ 400..=599 => Error::named("status_exception", status, format!("body={text}")),
            status => Error::named("status_exception", 500, format!("the remote server answered with the status [{status}]")),
        })
    }

    fn failed(&self, error: reqwest::Error) -> Error {
        let error = error.without_url();
        let innermost = std::iter::successors(Some(&error as &(dyn std::error::Error + 'static)), |error| error.source()).last();
        let reason =
            self.without_secrets(&format!("[{}] {}", self.remote.address(), innermost.map(ToString::to_string).unwrap_or_default()));
        if error.is_builder() {
            Error::illegal_argument(reason)
        } else if error.is_connect() {
            Error::Connect { reason, cause: None }
        } else if error.is_timeout() {
            Error::named("socket_timeout_exception", 500, reason)
        } else {
            Error::Io { reason }
        }
    }

    /// Redacts the credentials, because a server or a proxy may quote the request in its error response.
    pub(super) fn without_secrets(&self, text: &str) -> String {
        let Remote { username, password, headers, .. } = &self.remote;
        let basic = username.as_ref().map(|name| STANDARD.encode(format!("{name}:{}", password.as_deref().unwrap_or_default())));
        let secrets = basic.iter().chain(password).chain(headers.iter().map(|(_, value)| value));
        secrets.filter(|secret| !secret.is_empty()).fold(text.to_owned(), |text, secret| text.replace(secret.as_str(), "<<>>"))
    }
}

/// Relative paths are resolved against the configuration `folder`.
fn builder(settings: &Settings, folder: &Path) -> Result<reqwest::ClientBuilder> {
    let read = |path: &String| fs::read(&folder.join(path));
    let authorities = REINDEX_AUTHORITIES.get(settings).iter().map(read).collect::<Result<Vec<_>, _>>()?.join(&b'\n');
    let trusted = Some(authorities.as_slice()).filter(|pem| !pem.is_empty());
    let builder = http::client(trusted)?;
    let Some(certificate) = REINDEX_CERTIFICATE.explicit(settings) else { return Ok(builder) };
    let unusable = |why: &dyn std::fmt::Display| {
        Error::illegal_argument(format!("[{REINDEX_CERTIFICATE}] and [{REINDEX_KEY}] are not a PEM certificate and its key: {why}"))
    };
    let text = |path: &String| read(path).map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    let key = REINDEX_KEY.explicit(settings).ok_or_else(|| unusable(&"the key is not set"))?;
    let identity = certified(&Issued { certificate: text(&certificate)?, key: text(&key)? }).map_err(|error| unusable(&error))?;
    let mut tls = http::tls_config(trusted)?;
    tls.client_auth_cert_resolver = Arc::new(SingleCertAndKey::from(identity));
    Ok(builder.tls_backend_preconfigured(tls))
}

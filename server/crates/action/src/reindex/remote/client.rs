//! The HTTP requests to a remote server, with their TLS settings and their bounds.

use super::Remote;
use crate::Services;
use crate::memory::Permit;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use reqwest::{Method, Request, RequestBuilder, Url};
use rustls::sign::SingleCertAndKey;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::fs;
use tandem_common::settings::catalogue::{REINDEX_AUTHORITIES, REINDEX_CERTIFICATE, REINDEX_KEY};
use tandem_common::{Error, Result, outside};
use tandem_tls::{Issued, certified, http};

/// The largest response, as in OpenSearch.
const RESPONSE_BYTES_MAX: usize = 100 << 20;
/// The total timeout of one response, even if data keeps arriving.
const RESPONSE_TIME_MAX: Duration = Duration::from_secs(3_600);
/// The maximum number of characters of an error response that are passed on.
const REFUSAL_CHARS_MAX: usize = 2_000;

/// A client of the REST API of one server.
pub struct Client {
    http: reqwest::Client,
    pub(super) remote: Remote,
}

/// The PEM files of a client.
#[derive(Debug)]
pub struct TlsFiles {
    /// The trusted authorities; those of the operating system if there are none.
    pub authorities: Vec<String>,
    /// The client certificate.
    pub certificate: Option<String>,
    /// Its key.
    pub key: Option<String>,
    /// The settings that name the certificate and the key, for errors.
    pub setting_keys: [String; 2],
}

impl Client {
    /// Rereads the files of `reindex.ssl.*`, so that renewed certificates need no restart.
    pub(super) async fn new(services: &Services, remote: &Remote) -> Result<Self> {
        let files = TlsFiles {
            authorities: REINDEX_AUTHORITIES.get(&services.settings),
            certificate: REINDEX_CERTIFICATE.explicit(&services.settings),
            key: REINDEX_KEY.explicit(&services.settings),
            setting_keys: [REINDEX_CERTIFICATE.to_string(), REINDEX_KEY.to_string()],
        };
        let folder = services.authenticator.folder().to_owned();
        let remote = remote.clone();
        outside::read_files("the certificates of reindex", move || {
            Self::open(remote, &files, &folder)
        })
        .await
    }

    /// Reads `files`, whose relative paths are resolved against the configuration `folder`.
    /// Blocking.
    ///
    /// # Errors
    /// A file cannot be read, or does not hold what it should.
    pub fn open(remote: Remote, files: &TlsFiles, folder: &Path) -> Result<Self> {
        let builder = builder(files, folder)?
            .connect_timeout(remote.connect_timeout)
            .read_timeout(remote.socket_timeout);
        let http = builder
            .timeout(RESPONSE_TIME_MAX)
            .build()
            .map_err(|error| Error::internal(error.to_string()))?;
        Ok(Self { http, remote })
    }

    /// Begins a request for the path with these segments, below the prefix of the host.
    pub(super) fn request(
        &self,
        method: Method,
        path: &[&str],
        query: Option<&str>,
    ) -> RequestBuilder {
        let mut url = self.remote.url.clone();
        if let Ok(mut segments) = url.path_segments_mut() {
            segments.pop_if_empty().extend(path);
        }
        url.set_query(query);
        self.request_to(method, url)
    }

    /// Begins a request for `target`, a percent-encoded path with an optional query, below the
    /// prefix of the host.
    pub fn request_encoded(&self, method: Method, target: &str) -> RequestBuilder {
        let (path, query) = target
            .split_once('?')
            .map_or((target, None), |(path, query)| (path, Some(query)));
        let mut url = self.remote.url.clone();
        url.set_path(&format!(
            "{}/{}",
            self.remote.url.path().trim_end_matches('/'),
            path.trim_start_matches('/')
        ));
        url.set_query(query);
        self.request_to(method, url)
    }

    fn request_to(&self, method: Method, url: Url) -> RequestBuilder {
        let mut request = self.http.request(method, url);
        if let Some(username) = &self.remote.username {
            request = request.basic_auth(username, self.remote.password.as_ref());
        }
        self.remote
            .headers
            .iter()
            .fold(request, |request, (name, value)| {
                request.header(name.as_str(), value.as_str())
            })
    }

    /// Sends a request and returns the body of a successful response. `permit` accounts for its
    /// memory.
    pub(super) async fn send(
        &self,
        request: RequestBuilder,
        permit: Option<&mut Permit>,
    ) -> Result<Vec<u8>> {
        let (status, body) = self.exchange(self.build(request)?, permit).await?;
        if (200..300).contains(&status) {
            Ok(body)
        } else {
            Err(self.refusal(status, &body))
        }
    }

    /// Completes a request.
    ///
    /// # Errors
    /// A header cannot be sent.
    pub fn build(&self, request: RequestBuilder) -> Result<Request> {
        request.build().map_err(|error| self.failed(error))
    }

    /// Sends a request and returns the status and the body of the response, whatever the status.
    ///
    /// # Errors
    /// No complete response arrived, or it is too large.
    pub async fn exchange(
        &self,
        request: Request,
        mut permit: Option<&mut Permit>,
    ) -> Result<(u16, Vec<u8>)> {
        let mut response = self
            .http
            .execute(request)
            .await
            .map_err(|error| self.failed(error))?;
        let mut body = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(|error| self.failed(error))? {
            let has_room = permit
                .as_mut()
                .is_none_or(|permit| permit.grow(chunk.len() as u64).is_ok());
            if !has_room || body.len() + chunk.len() > RESPONSE_BYTES_MAX {
                // Not a 429: the server has moved past this page, so asking again would skip it.
                return Err(Error::illegal_argument(
                    "Remote responded with a chunk that was too large. Use a smaller batch size.",
                ));
            }
            body.extend_from_slice(&chunk);
        }
        Ok((response.status().as_u16(), body))
    }

    fn refusal(&self, status: u16, body: &[u8]) -> Error {
        let text: String = self
            .without_secrets(&String::from_utf8_lossy(body))
            .chars()
            .take(REFUSAL_CHARS_MAX)
            .collect();
        match status {
            status @ 400..=599 => Error::named("status_exception", status, format!("body={text}")),
            status => Error::named(
                "status_exception",
                500,
                format!("the remote server answered with the status [{status}]"),
            ),
        }
    }

    fn failed(&self, error: reqwest::Error) -> Error {
        let error = error.without_url();
        let innermost = std::iter::successors(
            Some(&error as &(dyn std::error::Error + 'static)),
            |error| error.source(),
        )
        .last();
        let reason = self.without_secrets(&format!(
            "[{}] {}",
            self.remote.address(),
            innermost.map(ToString::to_string).unwrap_or_default()
        ));
        if error.is_builder() {
            Error::illegal_argument(reason)
        } else if error.is_connect() {
            Error::Connect {
                reason,
                cause: None,
            }
        } else if error.is_timeout() {
            Error::named("socket_timeout_exception", 500, reason)
        } else {
            Error::Io { reason }
        }
    }

    /// Redacts the credentials, because a server or a proxy may quote the request in its error
    /// response.
    pub fn without_secrets(&self, text: &str) -> String {
        let Remote {
            username,
            password,
            headers,
            ..
        } = &self.remote;
        let basic = username.as_ref().map(|name| {
            STANDARD.encode(format!(
                "{name}:{}",
                password.as_deref().unwrap_or_default()
            ))
        });
        let secrets = basic
            .iter()
            .chain(password)
            .chain(headers.iter().map(|(_, value)| value));
        secrets
            .filter(|secret| !secret.is_empty())
            .fold(text.to_owned(), |text, secret| {
                text.replace(secret.as_str(), "<<>>")
            })
    }
}

fn builder(files: &TlsFiles, folder: &Path) -> Result<reqwest::ClientBuilder> {
    let read = |path: &String| fs::read(&folder.join(path));
    let authorities = files
        .authorities
        .iter()
        .map(read)
        .collect::<Result<Vec<_>, _>>()?
        .join(&b'\n');
    let trusted = Some(authorities.as_slice()).filter(|pem| !pem.is_empty());
    let builder = http::client(trusted)?;
    let Some(certificate) = &files.certificate else {
        return Ok(builder);
    };
    let unusable = |why: &dyn std::fmt::Display| {
        let [certificate, key] = &files.setting_keys;
        Error::illegal_argument(format!(
            "[{certificate}] and [{key}] are not a PEM certificate and its key: {why}"
        ))
    };
    let text = |path: &String| read(path).map(|bytes| String::from_utf8_lossy(&bytes).into_owned());
    let key = files
        .key
        .as_ref()
        .ok_or_else(|| unusable(&"the key is not set"))?;
    let identity = certified(&Issued {
        certificate: text(certificate)?,
        key: text(key)?,
    })
    .map_err(|error| unusable(&error))?;
    let mut tls = http::tls_config(trusted)?;
    tls.client_auth_cert_resolver = Arc::new(SingleCertAndKey::from(identity));
    Ok(builder.tls_backend_preconfigured(tls))
}

//! A connection in `rest` mode: the REST API of a cluster that the node's configuration names.
//!
//! Its URLs and credentials are node settings, so no request can choose where they go. The files
//! are read again from time to time and after a refusal, so that a renewed certificate or token
//! needs no restart.

use super::identity::{self, Peer};
use super::lenient;
use super::translate::ServerVersion;
use bytes::Bytes;
use parking_lot::Mutex;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::Method;
use serde::de::DeserializeOwned;
use serde_json::Value;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tandem_action::reindex::remote::{Client, Remote, TlsFiles};
use tandem_common::env::clock::{self, Instant};
use tandem_common::env::fs;
use tandem_common::settings::Setting;
use tandem_common::settings::catalogue::{
    REST_AUTHORITIES, REST_AWS_CLIENT, REST_AWS_REGION, REST_CERTIFICATE, REST_KEY,
    REST_PASSWORD_FILE, REST_POLL_INTERVAL, REST_SOCKET_TIMEOUT, REST_TOKEN_FILE, REST_TOKEN_TYPE,
    REST_URLS, REST_USERNAME,
};
use tandem_common::{Backoff, Error, ErrorClass, Result, Settings, outside, retry};
use tandem_following::CcrServices;
use tandem_repository::AwsSigner;
use tandem_tls::http;

const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// How long a server may take to answer before it is shown as not connected.
const PROBE_LIMIT: Duration = Duration::from_secs(2);
/// The age at which the files of a connection are read again.
const REOPEN_AFTER: Duration = Duration::from_secs(300);
/// The same after a failure that new files might mend.
const REOPEN_AFTER_FAILURE: Duration = Duration::from_secs(5);
/// How often a patient connection repeats a request, and its first and longest pause.
const PATIENT_RETRIES: u32 = 6;
const PATIENT_PAUSES: (Duration, Duration) = (Duration::from_millis(100), Duration::from_secs(2));
/// The same for any other connection, after a 429.
const BRIEF_RETRIES: u32 = 3;
const BRIEF_PAUSES: (Duration, Duration) = (Duration::from_millis(20), Duration::from_millis(100));
/// The maximum number of characters of a refusal that are passed on.
const REASON_CHARS_MAX: usize = 500;
/// All but the unreserved characters of RFC 3986.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC
    .remove(b'-')
    .remove(b'_')
    .remove(b'.')
    .remove(b'~');

/// The connections that this node has used, by alias.
#[derive(Default)]
struct Connections(Mutex<BTreeMap<String, Connection>>);

/// A connection in `rest` mode. Cheap to clone. The number is how often it repeats a request for
/// which the server is too busy. The last part is what a guarded one has to lead to.
#[derive(Clone)]
pub struct Connection(Arc<Shared>, u32, Option<Arc<Peer>>);

struct Shared {
    alias: String,
    settings: Arc<Settings>,
    folder: PathBuf,
    /// The URL in use, modulo their number.
    current: AtomicUsize,
    open: Mutex<Option<Arc<Open>>>,
}

struct Open {
    /// One for each URL; never empty.
    clients: Vec<Client>,
    signer: Option<AwsSigner>,
    since: Instant,
    version: OnceLock<ServerVersion>,
}

/// The body of a request.
#[derive(Clone, Debug)]
pub enum Body {
    /// No body.
    None,
    /// One JSON value.
    Json(Bytes),
    /// Lines of JSON, as for `_bulk`.
    Lines(Bytes),
}

impl From<&Value> for Body {
    fn from(value: &Value) -> Self {
        Body::Json(value.to_string().into())
    }
}

/// A response of any status.
#[derive(Clone, Debug)]
pub struct Reply {
    /// The HTTP status.
    pub status: u16,
    /// The body. In a refusal, credentials that the server quotes are redacted.
    pub body: Bytes,
}

impl Reply {
    /// Returns the body of a successful response.
    ///
    /// # Errors
    /// Otherwise the server's error type, status and reason. A missing index is
    /// [`Error::IndexNotFound`].
    pub fn success(self) -> Result<Bytes> {
        if (200..300).contains(&self.status) {
            return Ok(self.body);
        }
        let body: Value = serde_json::from_slice(&self.body).unwrap_or_default();
        let error = body
            .pointer("/error/root_cause/0")
            .unwrap_or(&body["error"]);
        let reason = match (error["type"].as_str(), error["index"].as_str()) {
            (Some("index_not_found_exception"), Some(index)) => {
                return Err(Error::IndexNotFound {
                    index: index.to_owned(),
                });
            }
            (Some(kind), _) => format!("{kind}: {}", error["reason"].as_str().unwrap_or_default()),
            (None, _) => String::from_utf8_lossy(&self.body).into_owned(),
        };
        let reason: String = reason.chars().take(REASON_CHARS_MAX).collect();
        let status = if (400..600).contains(&self.status) {
            self.status
        } else {
            502
        };
        Err(Error::named(
            "status_exception",
            status,
            format!("the remote cluster answered [{}] {reason}", self.status),
        ))
    }

    /// Parses the body of a successful response.
    ///
    /// # Errors
    /// As [`Self::success`], or the body has another shape.
    pub fn json<T: DeserializeOwned>(self) -> Result<T> {
        let unexpected = |error: String| {
            Error::named(
                "status_exception",
                502,
                format!("the remote cluster's answer is not understood: {error}"),
            )
        };
        lenient::parse(&self.success()?).map_err(unexpected)
    }
}

/// Whether the node's configuration puts the connection `alias` in `rest` mode.
pub fn is_rest(node: &Settings, alias: &str) -> bool {
    !urls(node, alias).is_empty()
}

fn urls(node: &Settings, alias: &str) -> Vec<String> {
    REST_URLS.explicit_for(alias, node).unwrap_or_default()
}

/// Returns the aliases of the connections in `rest` mode.
pub fn aliases(node: &Settings) -> Vec<String> {
    let named = node
        .iter()
        .filter_map(|(key, _)| key.strip_prefix(REST_URLS.prefix())?.strip_suffix(".url"));
    named
        .filter(|alias| is_rest(node, alias))
        .map(str::to_owned)
        .collect()
}

/// A connection as `_remote/info` shows it.
#[derive(Debug)]
pub struct ConnectionInfo {
    /// The alias.
    pub alias: String,
    /// The configured URLs.
    pub urls: Vec<String>,
    /// What the server has just answered.
    pub version: Result<ServerVersion>,
}

/// Probes every connection in `rest` mode.
pub async fn connection_info(services: &CcrServices) -> Vec<ConnectionInfo> {
    let connections = aliases(&services.settings)
        .into_iter()
        .filter_map(|alias| Connection::get(services, &alias).ok());
    let probed = connections.map(|connection| async move {
        let answer = clock::timeout(PROBE_LIMIT, connection.ask_version()).await;
        let version = answer.unwrap_or_else(|| {
            Err(Error::Timeout {
                reason: format!("[{}] does not answer", connection.alias()),
            })
        });
        ConnectionInfo {
            alias: connection.alias().to_owned(),
            urls: urls(&services.settings, connection.alias()),
            version,
        }
    });
    tandem_common::join_all(probed.collect::<Vec<_>>()).await
}

/// Reads the `hits.total` of a search, unless it is only a lower bound. Elasticsearch 6 gives a
/// bare number.
pub(super) fn exact_total(total: &Value) -> Option<u64> {
    if total["relation"] == "eq" {
        return total["value"].as_u64();
    }
    total.as_u64()
}

/// Percent-encodes a path segment or the value of a parameter.
pub fn encode(text: &str) -> String {
    utf8_percent_encode(text, RESERVED).to_string()
}

impl Connection {
    /// Returns the connection `alias`. Sends nothing.
    ///
    /// # Errors
    /// `no_such_remote_cluster_exception` unless this node has it in `rest` mode.
    pub fn get(services: &CcrServices, alias: &str) -> Result<Self> {
        if !is_rest(&services.settings, alias) {
            return Err(Error::NoSuchRemoteCluster {
                alias: alias.to_owned(),
            });
        }
        let new = || {
            Self(
                Arc::new(Shared {
                    alias: alias.to_owned(),
                    settings: Arc::clone(&services.settings),
                    folder: services.authenticator.folder().to_owned(),
                    current: AtomicUsize::new(0),
                    open: Mutex::new(None),
                }),
                0,
                None,
            )
        };
        Ok(services
            .memory::<Connections>()
            .0
            .lock()
            .entry(alias.to_owned())
            .or_insert_with(new)
            .clone())
    }

    /// Returns the connection for a reader that has no retry of its own. It waits some seconds for
    /// a server that answers 429, 502, 503 or 504.
    pub(crate) fn patient(self) -> Self {
        Self(self.0, PATIENT_RETRIES, self.2)
    }

    /// As [`Self::get`], but before each request other than a `GET` the connection asks which
    /// cluster it leads to. It sends none to this cluster, or to another than the old cluster of
    /// the migration that is under way.
    pub(crate) fn guarded(services: &CcrServices, alias: &str) -> Result<Self> {
        let peer = Peer::of(&services.cluster.state(), alias);
        Ok(Self(Self::get(services, alias)?.0, 0, Some(Arc::new(peer))))
    }

    /// Returns what is wrong with the cluster that a guarded connection leads to now.
    #[tandem_common::boxed]
    pub(crate) async fn mismatch(&self) -> Result<Option<String>> {
        let Some(peer) = &self.2 else { return Ok(None) };
        peer.mismatch(self.alias(), &self.fetch("/").await?)
    }

    /// Fails if there is a [mismatch](Self::mismatch).
    #[tandem_common::boxed]
    pub(crate) async fn verify(&self) -> Result<()> {
        self.mismatch()
            .await?
            .map_or(Ok(()), |reason| Err(identity::wrong_cluster(reason)))
    }

    /// Asks for the UUID of the cluster.
    #[tandem_common::boxed]
    pub(crate) async fn cluster_uuid(&self) -> Result<Option<String>> {
        Ok(identity::uuid_in(&self.fetch("/").await?).map(str::to_owned))
    }

    /// The alias.
    pub fn alias(&self) -> &str {
        &self.0.alias
    }

    /// How often the cluster is asked for changes.
    pub fn poll_interval(&self) -> Duration {
        duration(&REST_POLL_INTERVAL, self.alias(), &self.0.settings)
    }

    /// Returns the product and version of the server, which is remembered for some minutes.
    ///
    /// # Errors
    /// The server does not answer, or is neither OpenSearch nor Elasticsearch.
    pub async fn version(&self) -> Result<ServerVersion> {
        let open = self.open().await?;
        if let Some(version) = open.version.get() {
            return Ok(*version);
        }
        self.ask_version()
            .await
            .inspect(|version| _ = open.version.set(*version))
    }

    async fn ask_version(&self) -> Result<ServerVersion> {
        let version = ServerVersion::from_root(&self.fetch("/").await?);
        version.ok_or_else(|| {
            Error::illegal_argument(format!(
                "[{}] is neither OpenSearch nor Elasticsearch",
                self.alias()
            ))
        })
    }

    /// Returns the JSON of a successful `GET`. It fails as [`Self::json`] does.
    pub async fn fetch(&self, target: &str) -> Result<Value> {
        self.json(Method::GET, target, None).await
    }

    /// Sends JSON and returns the JSON of a successful response.
    ///
    /// # Errors
    /// As [`Self::send`] and [`Reply::json`].
    #[tandem_common::boxed]
    pub async fn json(&self, method: Method, target: &str, body: Option<&Value>) -> Result<Value> {
        let body = body.map_or(Body::None, Body::from);
        let mut retries = 0..self.1;
        let attempt = || async {
            self.send(method.clone(), target, body.clone())
                .await?
                .json::<Value>()
        };
        let is_busy = |error: &Error| {
            error.is_status()
                && matches!(
                    error.class(),
                    ErrorClass::Overloaded | ErrorClass::Unanswered | ErrorClass::Unavailable
                )
                && retries.next().is_some()
        };
        retry(
            Backoff::new(PATIENT_PAUSES.0, PATIENT_PAUSES.1, PATIENT_PAUSES.0),
            attempt,
            is_busy,
        )
        .await
    }

    /// Sends a request for `target`, a percent-encoded path with an optional query. It goes to the
    /// next URL only if no connection was made, so no request is carried out twice.
    ///
    /// # Errors
    /// No complete response arrived, or the node's settings of the connection are not usable.
    #[tandem_common::boxed]
    pub async fn send(&self, method: Method, target: &str, body: Body) -> Result<Reply> {
        if method != Method::GET
            && let Some(peer) = self.2.as_ref()
        {
            let root: Value = self
                .send_unguarded(Method::GET, "/", Body::None)
                .await?
                .json()?;
            if let Some(reason) = peer.mismatch(self.alias(), &root)? {
                return Err(identity::wrong_cluster(reason));
            }
        }
        self.send_unguarded(method, target, body).await
    }

    /// Repeats a `GET`, and any request of a guarded connection, that is rejected with 429. A step
    /// of many requests would otherwise begin again at each, and never end on a busy server.
    #[tandem_common::boxed]
    async fn send_unguarded(&self, method: Method, target: &str, body: Body) -> Result<Reply> {
        let repeats = self.1 == 0 && (method == Method::GET || self.2.is_some());
        let mut retries = 0..if repeats { BRIEF_RETRIES } else { 0 };
        let attempt = || async {
            match self.send_once(method.clone(), target, body.clone()).await {
                Ok(reply) if reply.status == 429 => Err(reply),
                outcome => Ok(outcome),
            }
        };
        let backoff = Backoff::new(BRIEF_PAUSES.0, BRIEF_PAUSES.1, BRIEF_PAUSES.0);
        retry(backoff, attempt, |_: &Reply| retries.next().is_some())
            .await
            .unwrap_or_else(Ok)
    }

    #[tandem_common::boxed]
    async fn send_once(&self, method: Method, target: &str, body: Body) -> Result<Reply> {
        let open = self.open().await?;
        let mut untried = open.clients.len();
        loop {
            let current = self.0.current.load(Ordering::Relaxed);
            let outcome = open
                .exchange(current, method.clone(), target, body.clone())
                .await;
            if outcome
                .as_ref()
                .map_or(true, |reply| matches!(reply.status, 401 | 403 | 502..=504))
            {
                _ = self.0.current.compare_exchange(
                    current,
                    current.wrapping_add(1),
                    Ordering::Relaxed,
                    Ordering::Relaxed,
                );
                self.0
                    .open
                    .lock()
                    .take_if(|open| open.since.elapsed() >= REOPEN_AFTER_FAILURE);
            }
            untried -= 1;
            if untried == 0 || !matches!(outcome, Err(Error::Connect { .. })) {
                return outcome;
            }
        }
    }

    async fn open(&self) -> Result<Arc<Open>> {
        let known = self.0.open.lock().clone();
        if let Some(open) = known.filter(|open| open.since.elapsed() < REOPEN_AFTER) {
            return Ok(open);
        }
        let shared = Arc::clone(&self.0);
        let target = format!("the files of the connection {}", shared.alias);
        let open = Arc::new(
            outside::read_files(&target, move || {
                Open::new(&shared.alias, &shared.settings, &shared.folder)
            })
            .await?,
        );
        *self.0.open.lock() = Some(Arc::clone(&open));
        Ok(open)
    }
}

impl Open {
    /// Blocking.
    fn new(alias: &str, node: &Settings, folder: &Path) -> Result<Self> {
        let text = |setting: &Setting<String>| {
            setting
                .explicit_for(alias, node)
                .filter(|text| !text.is_empty())
        };
        let read = |path: String| {
            fs::read(&folder.join(path))
                .map(|bytes| String::from_utf8_lossy(&bytes).trim().to_owned())
        };
        let password = text(&REST_PASSWORD_FILE).map(read).transpose()?;
        let token = text(&REST_TOKEN_FILE).map(read).transpose()?;
        let scheme = text(&REST_TOKEN_TYPE).unwrap_or_else(|| REST_TOKEN_TYPE.default_value());
        let files = TlsFiles {
            authorities: REST_AUTHORITIES
                .explicit_for(alias, node)
                .unwrap_or_default(),
            certificate: text(&REST_CERTIFICATE),
            key: text(&REST_KEY),
            setting_keys: [REST_CERTIFICATE.key_for(alias), REST_KEY.key_for(alias)],
        };
        let mut clients = Vec::new();
        for url in urls(node, alias) {
            let mut remote = Remote::new(http::server_url(&url)?);
            (remote.username, remote.password) = (text(&REST_USERNAME), password.clone());
            remote.headers.extend(
                token
                    .iter()
                    .map(|token| ("authorization".to_owned(), format!("{scheme} {token}"))),
            );
            (remote.connect_timeout, remote.socket_timeout) =
                (CONNECT_TIMEOUT, duration(&REST_SOCKET_TIMEOUT, alias, node));
            clients.push(Client::open(remote, &files, folder)?);
        }
        let client = text(&REST_AWS_CLIENT).unwrap_or_else(|| REST_AWS_CLIENT.default_value());
        let signer = text(&REST_AWS_REGION)
            .map(|region| AwsSigner::new(node, &client, "es", &region))
            .transpose()?;
        Ok(Self {
            clients,
            signer,
            since: clock::now(),
            version: OnceLock::new(),
        })
    }

    async fn exchange(
        &self,
        url: usize,
        method: Method,
        target: &str,
        body: Body,
    ) -> Result<Reply> {
        let client = &self.clients[url % self.clients.len()];
        let request = client.request_encoded(method, target);
        let (request, bytes) = match body {
            Body::None => (request, Bytes::new()),
            Body::Json(bytes) => (
                request
                    .header("content-type", "application/json")
                    .body(bytes.clone()),
                bytes,
            ),
            Body::Lines(bytes) => (
                request
                    .header("content-type", "application/x-ndjson")
                    .body(bytes.clone()),
                bytes,
            ),
        };
        let mut request = client.build(request)?;
        if let Some(signer) = &self.signer {
            signer.sign(&mut request, bytes).await?;
        }
        let (status, body) = client.exchange(request, None).await?;
        let body = if status < 300 {
            body.into()
        } else {
            client
                .without_secrets(&String::from_utf8_lossy(&body))
                .into()
        };
        Ok(Reply { status, body })
    }
}

fn duration(setting: &Setting<Option<Duration>>, alias: &str, node: &Settings) -> Duration {
    setting
        .explicit_for(alias, node)
        .flatten()
        .or_else(|| setting.default_value())
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_unreserved_characters_are_left_as_they_are() {
        assert_eq!(encode("a-Z_0.~ +/,*%é"), "a-Z_0.~%20%2B%2F%2C%2A%25%C3%A9");
    }
}

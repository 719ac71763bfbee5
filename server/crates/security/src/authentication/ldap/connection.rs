//! Connections to an LDAP server: one for each sign-in, since their outcomes are cached.

use super::session::{Session, late};
use crate::authentication::config::{Authorities, Section};
use futures::FutureExt as _;
use futures::future::BoxFuture;
use ldap3::{LdapConnAsync, LdapConnSettings, StdStream};
use parking_lot::Mutex;
use rustls::ClientConfig;
use std::panic::AssertUnwindSafe;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::env::net;
use tandem_common::{Error, Result, log, outside};
use tandem_tls::http;
use tokio::sync::Semaphore;

const CONNECTIONS_MAX: usize = 32;
/// The upper bound on all configured timeouts.
const TIMEOUT_MILLIS_MAX: u64 = 30_000;
/// The longest that all requests of one sign-in may take on one server.
const SESSION_LIMIT: Duration = Duration::from_secs(60);
/// For this long after a failure, a server is tried after the others.
const FAILURE_MEMORY: Duration = Duration::from_secs(60);

struct Host {
    url: String,
    /// `host:port`.
    address: String,
    failed: Mutex<Option<Instant>>,
}

impl Host {
    fn parse(url: String) -> Option<Self> {
        let parsed = reqwest::Url::parse(&url)
            .ok()
            .filter(|url| url.path().is_empty())?;
        let port = parsed
            .port()
            .unwrap_or(if parsed.scheme() == "ldaps" { 636 } else { 389 });
        Some(Self {
            address: format!("{}:{port}", parsed.host_str()?),
            url,
            failed: Mutex::new(None),
        })
    }
}

/// The servers of a directory, and the account that searches it.
pub(super) struct Server {
    hosts: Vec<Host>,
    start_tls: bool,
    /// `None` without TLS.
    authorities: Option<Authorities>,
    account: Option<(String, String)>,
    connect_timeout: Duration,
    response_timeout: Duration,
    connections: Semaphore,
}

impl Server {
    pub(super) fn parse(config: Section<'_>, folder: &Path) -> Result<Self, String> {
        if config.flag("enable_ssl_client_auth", false) {
            return Err("[enable_ssl_client_auth] is not supported".into());
        }
        let tls = config.flag("enable_ssl", false);
        let start_tls = config.flag("enable_start_tls", false);
        let scheme = if tls && !start_tls { "ldaps" } else { "ldap" };
        let hosts: Option<Vec<Host>> = config
            .split_list("hosts")
            .iter()
            .map(|host| Host::parse(format!("{scheme}://{host}")))
            .collect();
        let hosts = hosts
            .filter(|hosts| !hosts.is_empty())
            .ok_or("[hosts] must list servers as host or host:port")?;
        let password = config
            .get("password")
            .0
            .as_number()
            .map(ToString::to_string)
            .or_else(|| config.text("password").map(str::to_owned));
        let account = match (config.text("bind_dn"), password) {
            (Some(dn), Some(password)) => Some((dn.to_owned(), password)),
            (Some(_), None) => return Err("[bind_dn] needs a [password]".into()),
            (None, _) => None,
        };
        let timeout = |key: &str, default: u64| {
            let millis = Some(config.count(key, default))
                .filter(|millis| *millis > 0)
                .unwrap_or(default);
            Duration::from_millis(millis.min(TIMEOUT_MILLIS_MAX))
        };
        Ok(Self {
            hosts,
            start_tls,
            authorities: (tls || start_tls).then(|| Authorities::parse(config, "", folder)),
            account,
            connect_timeout: timeout("connect_timeout", 5_000),
            response_timeout: timeout("response_timeout", 10_000),
            connections: Semaphore::new(CONNECTIONS_MAX),
        })
    }

    /// Runs `work` bound as the search account, on one server after the other until one sees it
    /// through.
    pub(super) async fn session<'a, T: Send + 'a>(
        &'a self,
        work: impl Fn(Session) -> BoxFuture<'a, Result<T>> + Send + Sync + 'a,
    ) -> Result<T> {
        let _permit = clock::timeout(self.response_timeout, self.connections.acquire())
            .await
            .ok_or_else(late)?;
        let tls = match &self.authorities {
            Some(authorities) => {
                let pem = authorities.pem().await?;
                Some(Arc::new(
                    outside::read_files("the CAs of directories", move || {
                        http::tls_config(pem.as_deref())
                    })
                    .await?,
                ))
            }
            None => None,
        };
        let mut hosts: Vec<&Host> = self.hosts.iter().collect();
        hosts.sort_by_cached_key(|host| {
            host.failed
                .lock()
                .filter(|at| clock::now().saturating_duration_since(*at) < FAILURE_MEMORY)
        });
        let mut faults = Vec::new();
        for host in hosts {
            // The library panics on some malformed responses.
            let outcome = clock::timeout(
                SESSION_LIMIT,
                AssertUnwindSafe(Box::pin(self.run_on(host, tls.clone(), &work))).catch_unwind(),
            )
            .await;
            let malformed = |_| {
                Err(Error::unreachable(
                    "the LDAP server sent a malformed response",
                ))
            };
            match outcome.map_or_else(|| Err(late()), |outcome| outcome.unwrap_or_else(malformed)) {
                Err(error) if error.is_unreachable_or_timeout() => {
                    faults.push(format!("[{}]: {error}", host.url))
                }
                outcome => {
                    *host.failed.lock() = None;
                    if !faults.is_empty() {
                        log::warn!(
                            faults = faults.join(", "),
                            "another LDAP server has answered"
                        );
                    }
                    return outcome;
                }
            }
            *host.failed.lock() = Some(clock::now());
        }
        Err(Error::unreachable(faults.join(", ")))
    }

    async fn run_on<'a, T>(
        &self,
        host: &Host,
        tls: Option<Arc<ClientConfig>>,
        work: &(dyn Fn(Session) -> BoxFuture<'a, Result<T>> + Sync + 'a),
    ) -> Result<T> {
        let settings = tls.into_iter().fold(
            LdapConnSettings::new().set_starttls(self.start_tls),
            LdapConnSettings::set_config,
        );
        let connect = async {
            let stream = StdStream::Tcp(net::connect_to_server(&host.address).await?);
            LdapConnAsync::with_settings(settings.set_std_stream(stream), &host.url).await
        };
        let connected = clock::timeout(self.connect_timeout, Box::pin(connect)).await;
        let (connection, mut ldap) = connected
            .ok_or_else(late)?
            .map_err(|error| Error::unreachable(error.to_string()))?;
        let talk = async {
            let session = Session::new(ldap.clone(), self.response_timeout);
            if let Some((dn, password)) = &self.account {
                // A server that hangs still accepts connections, so its first answer counts as a
                // part of connecting.
                let limit = if self.hosts.len() > 1 {
                    self.connect_timeout
                } else {
                    self.response_timeout
                };
                let bound = clock::timeout(limit, session.bind(dn, password))
                    .await
                    .ok_or_else(late)??;
                bound.success().map_err(|error| {
                    Error::illegal_argument(format!("[bind_dn] is refused: {error}"))
                })?;
            }
            let outcome = work(session).await?;
            let _ = ldap.unbind().await;
            Ok(outcome)
        };
        // The connection is driven concurrently with the requests. If it closes, they fail.
        let driven = connection.drive().then(|_| std::future::pending::<()>());
        tokio::select! {
            outcome = talk => outcome,
            () = driven => Err(late()),
        }
    }
}

//! Connections to an LDAP server: one for each sign-in, since their outcomes are cached.

use crate::authentication::config::{Authorities, Section};
use futures::FutureExt as _;
use futures::future::BoxFuture;
use ldap3::{Ldap, LdapConnAsync, LdapConnSettings, LdapError, Scope, SearchEntry};
use std::panic::AssertUnwindSafe;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::{clock, http};
use tandem_common::{Error, Result, blocking};
use tokio::sync::Semaphore;

const CONNECTIONS_MAX: usize = 32;
/// The upper bound on all configured timeouts.
const TIMEOUT_MILLIS_MAX: u64 = 30_000;
/// The result code for a base that does not exist.
const NO_SUCH_OBJECT: u32 = 32;

/// The servers of a directory, and the account that searches it.
pub(super) struct Server {
    urls: Vec<String>,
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
        let (tls, start_tls) = (config.flag("enable_ssl", false), config.flag("enable_start_tls", false));
        let scheme = if tls && !start_tls { "ldaps" } else { "ldap" };
        let urls: Vec<String> = config.split_list("hosts").iter().map(|host| format!("{scheme}://{host}")).collect();
        let is_host = |url: &String| reqwest::Url::parse(url).is_ok_and(|url| url.host_str().is_some() && url.path().is_empty());
        if urls.is_empty() || !urls.iter().all(is_host) {
            return Err("[hosts] must list servers as host or host:port".into());
        }
        let password = config.get("password").0.as_number().map(ToString::to_string).or_else(|| config.text("password").map(str::to_owned));
        let account = match (config.text("bind_dn"), password) {
            (Some(dn), Some(password)) => Some((dn.to_owned(), password)),
            (Some(_), None) => return Err("[bind_dn] needs a [password]".into()),
            (None, _) => None,
        };
        let timeout = |key: &str, default: u64| {
            let millis = Some(config.count(key, default)).filter(|millis| *millis > 0).unwrap_or(default);
            Duration::from_millis(millis.min(TIMEOUT_MILLIS_MAX))
        };
        Ok(Self {
            urls,
            start_tls,
            authorities: (tls || start_tls).then(|| Authorities::parse(config, "", folder)),
            account,
            connect_timeout: timeout("connect_timeout", 5_000),
            response_timeout: timeout("response_timeout", 10_000),
            connections: Semaphore::new(CONNECTIONS_MAX),
        })
    }

    /// Runs `work` on a connection to the first server that answers, bound as the search account.
    pub(super) async fn session<'a, T: Send + 'a>(&'a self, work: impl FnOnce(Ldap) -> BoxFuture<'a, Result<T>> + Send + 'a) -> Result<T> {
        let late = || Error::Timeout { reason: "the LDAP server did not answer in time".into() };
        let _permit = clock::timeout(self.response_timeout, self.connections.acquire()).await.ok_or_else(late)?;
        let (connection, mut ldap) = self.connect().await?;
        let talk = async {
            if let Some((dn, password)) = &self.account {
                ldap.simple_bind(dn, password).await.and_then(|bound| bound.success()).map_err(failed)?;
            }
            let outcome = work(ldap.clone()).await;
            let _ = ldap.unbind().await;
            outcome
        };
        // The connection is driven concurrently with the requests. If it closes, they fail.
        let both = async {
            let driven = connection.drive().then(|_| std::future::pending::<Result<T>>());
            tokio::select! {
                outcome = talk => outcome,
                outcome = driven => outcome,
            }
        };
        // The library panics on some malformed responses.
        let outcome = clock::timeout(self.response_timeout, AssertUnwindSafe(both).catch_unwind()).await.ok_or_else(late)?;
        outcome.unwrap_or_else(|_| Err(Error::illegal_argument("the LDAP server sent a malformed response")))
    }

    async fn connect(&self) -> Result<(LdapConnAsync, Ldap)> {
        let tls = match &self.authorities {
            Some(authorities) => {
                let pem = authorities.pem().await?;
                Some(Arc::new(blocking::run(move || http::tls_config(pem.as_deref())).await?))
            }
            None => None,
        };
        let mut last = Error::unreachable("there is no LDAP server");
        for url in &self.urls {
            let mut settings = LdapConnSettings::new().set_conn_timeout(self.connect_timeout).set_starttls(self.start_tls);
            if let Some(tls) = &tls {
                settings = settings.set_config(Arc::clone(tls));
            }
            match Box::pin(LdapConnAsync::with_settings(settings, url)).await {
                Ok(connected) => return Ok(connected),
                Err(error) => last = Error::unreachable(format!("[{url}]: {error}")),
            }
        }
        Err(last)
    }
}

/// Returns the entries that match, with these attributes. Referrals are not followed.
pub(super) async fn search(ldap: &mut Ldap, base: &str, scope: Scope, filter: &str, attributes: &[String]) -> Result<Vec<SearchEntry>> {
    let found = Box::pin(ldap.search(base, scope, filter, attributes.to_vec())).await.map_err(failed)?;
    if found.1.rc == NO_SUCH_OBJECT {
        return Ok(Vec::new());
    }
    let (entries, _) = found.non_error().map_err(failed)?;
    Ok(entries.into_iter().filter(|entry| !entry.is_ref() && !entry.is_intermediate()).map(SearchEntry::construct).collect())
}

pub(super) fn failed(error: LdapError) -> Error {
    Error::unreachable(error.to_string())
}

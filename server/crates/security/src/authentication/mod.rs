//! Signing in: from the credentials of a request to a [`User`].
//!
//! - *What it is*: admin certificates, API tokens, and the domains of the sign-in configuration:
//!   passwords (internal users, LDAP), JWT, OpenID Connect, client certificates, proxies.
//! - *Types to know*: [`Authenticator`], [`Request`], [`Rejection`], [`config::SignInConfig`].
//! - **Invariants**: nobody is signed in without the security document, except by an admin
//!   certificate. An unknown user and a wrong password cost the same and get the same answer.
//!   Passwords are hashed on the blocking pool, a few at a time. Every map is bounded.
//! - *How it fails*: with a [`Rejection`]; the reason goes only to the audit log.
//! - *How it is tested*: unit tests of the parts; process tests in
//!   `cluster-tests/tests/it/sign_in`; LDAP by `scripts/check/ldap-check.sh`.

mod basic;
mod certificate;
pub mod config;
mod console_clients;
mod directory_roles;
mod dn;
mod foreign_issuers;
mod jwks;
mod jwt;
mod key_files;
mod key_refresh;
mod ldap;
mod listeners;
mod missing_roles;
pub mod passwords;
mod provider;
mod proxy;
mod sign_in;
mod signatures;
mod throttle;

pub use basic::internal_user;
pub use console_clients::ConsoleClient;
pub use foreign_issuers::{ForeignIssuer, ForeignIssuers};
pub use provider::Endpoints;

use crate::audit::RequestLine;
use arc_swap::ArcSwapOption;
use config::SignInConfig;
use lru::LruCache;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::hash::{BuildHasher as _, RandomState};
use std::net::IpAddr;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::security::User;
use tandem_common::settings::SettingValue;
use tandem_common::settings::catalogue::{
    AUTHCZ_ADMIN_DN, DATA_PATH, SECURITY_DISABLED, SIGN_IN_CACHE_MINUTES,
};
use tandem_common::{Settings, log};
use tandem_state::security::SecurityDocument;

/// The most entries in each cache and each table of clients.
const ENTRIES_MAX: NonZeroUsize = NonZeroUsize::new(50_000).expect("it is not zero");
/// Clients send credentials with every request. A user's requests from one address count as one
/// sign-in for this long.
const SESSION: Duration = Duration::from_secs(600);

/// The parts of a request that authentication reads.
pub trait Request: Sync {
    /// The method and the path.
    fn line(&self) -> RequestLine<'_>;
    /// The values of the header with this lowercase name. A value that is not UTF-8 is returned as
    /// empty.
    fn headers(&self, name: &str) -> Vec<&str>;
    /// The headers whose lowercase names start with `prefix`, without that prefix.
    fn headers_below(&self, prefix: &str) -> Vec<(&str, &str)>;
    /// A parameter of the query.
    fn parameter(&self, name: &str) -> Option<&str>;
    /// The address of the connection's other end.
    fn peer(&self) -> Option<IpAddr>;
    /// The subject of the verified client certificate.
    fn certificate(&self) -> Option<&str>;

    /// The value of a header that occurs exactly once. With duplicates, a proxy might have checked
    /// a different value.
    fn header(&self, name: &str) -> Option<&str> {
        match self.headers(name).as_slice() {
            [value] => Some(*value),
            _ => None,
        }
    }
}

/// A successful sign-in.
#[derive(Debug)]
pub struct SignedIn {
    /// The user.
    pub user: Arc<User>,
    /// The query parameter that carried the token. Routes do not know this parameter.
    pub parameter: Option<String>,
}

/// Why a request is rejected.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Rejection {
    /// There is no security document yet.
    NotInitialized,
    /// Credentials are missing or wrong; the client is asked for a password.
    Basic,
    /// Credentials are missing or wrong; the client is asked for a token.
    Bearer,
    /// The client is blocked, or no domain asks for credentials.
    Failed,
    /// The password was not checked, because too many others are waiting.
    Busy,
    /// The credentials are right, but the directory with the user's roles is down.
    RolesUnknown,
    /// A forbidden header or impersonation, with the reason.
    Forbidden(String),
}

/// Checks credentials.
pub struct Authenticator {
    enabled: bool,
    settings: Settings,
    /// Files that the sign-in configuration names are relative to this folder.
    folder: PathBuf,
    admin_dns: Vec<String>,
    cache_time: Duration,
    compiled: ArcSwapOption<Compiled>,
    /// Held while a document is compiled, so that requests and the background task share one cache
    /// of keys.
    compiling: Mutex<()>,
    passwords: basic::Passwords,
    /// When each combination of user and address was last audited, by its hash.
    sessions: Mutex<LruCache<u64, Instant>>,
    session_hasher: RandomState,
    foreign_issuers: Mutex<ForeignIssuers>,
    /// The seed of the security document, until the document exists.
    pub seed: Mutex<Option<Seed>>,
    /// Held while this node edits the security document, so that its edits do not conflict with
    /// each other.
    pub editing: tokio::sync::Mutex<()>,
}

/// The initial security document that this node would create.
pub struct Seed {
    /// The document as it is stored.
    pub document: SecurityDocument,
    /// The password of `admin`, if the node generated it.
    pub generated_password: Option<String>,
    /// Whether the operator gave this node files or a password.
    pub is_given: bool,
}

/// One version of the security document, prepared for signing in.
struct Compiled {
    document: Arc<SecurityDocument>,
    /// Shared with the previous version unless the configuration changed, so that cached keys and
    /// counters are kept.
    config: Arc<SignInConfig>,
    /// The ids of the API tokens, by their hashes.
    tokens: HashMap<String, String>,
    /// One password hash for each distinct hashing cost among the users.
    decoys: Vec<String>,
}

impl Default for Authenticator {
    fn default() -> Self {
        Self::new(&Settings::new(), Path::new("config"))
    }
}

impl Authenticator {
    /// Creates the authenticator of a node with these settings and this configuration folder.
    pub fn new(settings: &Settings, folder: &Path) -> Self {
        // A subject contains commas, so a single string is not split at commas.
        let admin_dns = match settings.get(AUTHCZ_ADMIN_DN.key) {
            Some(SettingValue::List(subjects)) => subjects.clone(),
            Some(SettingValue::One(subject)) => vec![subject.clone()],
            Some(SettingValue::Null) | None => Vec::new(),
        };
        Self {
            enabled: !SECURITY_DISABLED.get(settings),
            settings: settings.clone(),
            folder: folder.to_owned(),
            admin_dns,
            cache_time: Duration::from_secs(u64::from(SIGN_IN_CACHE_MINUTES.get(settings)) * 60),
            compiled: ArcSwapOption::empty(),
            compiling: Mutex::new(()),
            passwords: basic::Passwords::new(settings),
            sessions: Mutex::new(LruCache::sparse(ENTRIES_MAX)),
            session_hasher: RandomState::new(),
            foreign_issuers: Mutex::default(),
            seed: Mutex::new(None),
            editing: tokio::sync::Mutex::new(()),
        }
    }

    /// Whether clients of this node must sign in.
    pub fn is_enabled(&self) -> bool {
        self.enabled
    }

    /// Whether this is the subject of an admin certificate.
    pub fn is_admin_dn(&self, subject: &str) -> bool {
        dn::is_listed(&self.admin_dns, subject)
    }

    /// Whether any certificate is that of an admin.
    pub fn has_admin_dns(&self) -> bool {
        !self.admin_dns.is_empty()
    }

    /// Returns the configuration folder.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Clears the cached passwords and LDAP roles of one user or of all users.
    pub fn flush(&self, user: Option<&str>) {
        self.passwords.flush(user);
        if let Some(compiled) = self.compiled.load_full() {
            compiled
                .config
                .role_sources
                .iter()
                .for_each(|source| source.flush(user));
        }
    }

    fn compiled(&self, document: &Arc<SecurityDocument>) -> Arc<Compiled> {
        let current = || {
            self.compiled
                .load_full()
                .filter(|compiled| Arc::ptr_eq(&compiled.document, document))
        };
        current().unwrap_or_else(|| {
            let _compiling = self.compiling.lock();
            current().unwrap_or_else(|| self.compile(document))
        })
    }

    fn compile(&self, document: &Arc<SecurityDocument>) -> Arc<Compiled> {
        let before = self.compiled.load_full();
        let is_alike = |old: &SecurityDocument| {
            old.config == document.config
                && old.admits_own_administrator == document.admits_own_administrator
        };
        let config = match &before {
            Some(before) if is_alike(&before.document) => Arc::clone(&before.config),
            _ => {
                let mut config = SignInConfig::parse(&document.config, &self.folder);
                if document.admits_own_administrator {
                    config.admit_own_administrator();
                }
                config.keep_keys_in(
                    &PathBuf::from(DATA_PATH.get(&self.settings)).join(key_files::FOLDER),
                );
                config.unusable.iter().for_each(|problem| log::warn!(%problem, "a part of the sign-in configuration is not used"));
                Arc::new(config)
            }
        };
        let compiled = Arc::new(Compiled {
            document: Arc::clone(document),
            config,
            tokens: document
                .api_tokens
                .iter()
                .map(|(id, token)| (token.hash.clone(), id.clone()))
                .collect(),
            decoys: passwords::decoys(document.users.values().map(|user| user.hash.as_str())),
        });
        if before.is_none_or(|before| before.document.version <= document.version) {
            self.compiled.store(Some(Arc::clone(&compiled)));
        }
        compiled
    }

    /// Whether this request is the user's first from its address in a [`SESSION`].
    fn begins_session(&self, user: &User, domain: &str) -> bool {
        let key = self.session_hasher.hash_one((
            &user.name,
            user.address,
            domain,
            user.attributes.get(crate::audit::IMPERSONATED_BY),
        ));
        let now = clock::now();
        let mut sessions = self.sessions.lock();
        let begins = sessions
            .get(&key)
            .is_none_or(|since| now.saturating_duration_since(*since) >= SESSION);
        if begins {
            sessions.put(key, now);
        }
        begins
    }
}

/// Returns the hash under which an API token is stored. A token is too long to guess, so a fast
/// hash is enough.
pub fn token_hash(token: &str) -> String {
    let digest = ring::digest::digest(&ring::digest::SHA256, token.as_bytes());
    digest
        .as_ref()
        .iter()
        .flat_map(|byte| [byte >> 4, byte & 15])
        .filter_map(|digit| char::from_digit(u32::from(digit), 16))
        .collect()
}

/// Returns the credentials of an `Authorization` header of this scheme.
fn credentials<'a>(header: &'a str, scheme: &str) -> Option<&'a str> {
    let (given, rest) = header.trim().split_once(' ')?;
    given.eq_ignore_ascii_case(scheme).then(|| rest.trim())
}

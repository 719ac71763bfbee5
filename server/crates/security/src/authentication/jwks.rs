//! The cache of the public keys of a token issuer.
//!
//! `key_refresh` keeps it fresh, so a request waits for the provider only if its token names an
//! unknown key.

use super::key_files;
use super::provider::{Endpoints, Provider, Published};
use arc_swap::ArcSwapOption;
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{AlgorithmFamily, DecodingKey};
use parking_lot::Mutex;
use serde_json::Value;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::log;
use tokio::sync::OnceCell;

/// The interval between fetches, so that a withdrawn key stops working.
const REFRESH_INTERVAL: Duration = Duration::from_secs(300);
/// The same after a failure, while the last keys are usable.
const RETRY_INTERVAL: Duration = Duration::from_secs(30);
/// The same while there are no keys.
const NO_KEYS_INTERVAL: Duration = Duration::from_secs(5);
/// The minimum interval between fetches for an unknown key id, which any client can trigger.
const UNKNOWN_KEY_INTERVAL: Duration = Duration::from_secs(1);
/// While the provider is down, its keys are used for this long.
const USABLE_FOR: Duration = Duration::from_secs(24 * 3600);
/// How far the wall clock may have been set back since keys were stored. Beyond that, their age is
/// unknown.
const CLOCK_STEP_MILLIS_MAX: i64 = 3_600_000;
const FETCH_TIMEOUT: Duration = Duration::from_secs(5);
/// How long new keys wait for a slow disk before they are used.
const WRITE_WAIT: Duration = Duration::from_secs(1);
const KEYS_MAX: usize = 64;

pub(super) struct KeySet {
    provider: Provider,
    /// Where the keys are kept across restarts. A configuration that is only validated has no file.
    file: Option<PathBuf>,
    file_read: OnceCell<()>,
    fetched: ArcSwapOption<Fetched>,
    /// The time of the last attempt. Held during a fetch.
    attempted: tokio::sync::Mutex<Option<Instant>>,
    /// Why the last attempt has failed, if it has.
    failure: Mutex<Option<String>>,
}

struct Fetched {
    /// When this process got the keys, and how old they were then.
    received_at: Instant,
    age_when_received: Duration,
    keys: Vec<(Option<String>, DecodingKey)>,
    endpoints: Option<Endpoints>,
    issuer: Option<String>,
}

impl KeySet {
    pub(super) fn new(provider: Provider) -> Self {
        Self {
            provider,
            file: None,
            file_read: OnceCell::new(),
            fetched: ArcSwapOption::empty(),
            attempted: tokio::sync::Mutex::new(None),
            failure: Mutex::new(None),
        }
    }

    /// Keeps the keys in a file of this folder.
    pub(super) fn keep_in(&mut self, folder: &Path) {
        self.file = key_files::path(folder, &self.provider);
    }

    /// Returns the keys with this id, or all keys for a token that names none.
    pub(super) async fn keys(&self, id: Option<&str>) -> Vec<DecodingKey> {
        self.read_file_once().await;
        let known = self.known(id);
        if !known.is_empty() {
            return known;
        }
        self.fetch_unless_tried_within(UNKNOWN_KEY_INTERVAL).await;
        self.known(id)
    }

    /// Returns the addresses at which a browser signs in, if they are known. It does not wait for
    /// the provider.
    pub(super) async fn endpoints(&self) -> Option<Endpoints> {
        self.read_file_once().await;
        self.usable()?.endpoints.clone()
    }

    /// Returns the issuer of the discovery document. If no document has named one, its URL does.
    pub(super) fn issuer(&self) -> Option<String> {
        let named = self
            .fetched
            .load()
            .as_ref()
            .and_then(|fetched| fetched.issuer.clone());
        named.or_else(|| self.provider.issuer_by_url().map(str::to_owned))
    }

    /// Fetches the keys if that is due. The first call always does, because a key from the file may
    /// have been withdrawn.
    pub(super) async fn refresh(&self) {
        self.read_file_once().await;
        let has_failed = self.failure.lock().is_some();
        let interval = match (self.has_keys(), has_failed) {
            (false, _) => NO_KEYS_INTERVAL,
            (true, true) => RETRY_INTERVAL,
            (true, false) => REFRESH_INTERVAL,
        };
        self.fetch_unless_tried_within(interval).await;
    }

    /// Returns why no token can be verified now, if none can.
    pub(super) async fn why_no_keys(&self) -> Option<String> {
        self.read_file_once().await;
        // A domain that was just configured is not reported before its first fetch has ended.
        let has_failed = self.failure.lock().is_some();
        if !self.has_keys() && !has_failed {
            self.fetch_unless_tried_within(NO_KEYS_INTERVAL).await;
        }
        if self.has_keys() {
            return None;
        }
        let failure = self.failure.lock().clone();
        Some(failure.unwrap_or_else(|| "the provider has published no signing key".to_owned()))
    }

    fn usable(&self) -> Option<Arc<Fetched>> {
        self.fetched.load_full().filter(|fetched| {
            fetched
                .age_when_received
                .saturating_add(age(fetched.received_at))
                < USABLE_FOR
        })
    }

    fn has_keys(&self) -> bool {
        self.usable()
            .is_some_and(|fetched| !fetched.keys.is_empty())
    }

    fn known(&self, id: Option<&str>) -> Vec<DecodingKey> {
        let Some(fetched) = self.usable() else {
            return Vec::new();
        };
        fetched
            .keys
            .iter()
            .filter(|(other, _)| id.is_none() || other.as_deref() == id)
            .map(|(_, key)| key.clone())
            .collect()
    }

    /// Every fetch comes after this, so the file never replaces newer keys.
    async fn read_file_once(&self) {
        let read = || async {
            let Some(path) = self.file.clone() else {
                return;
            };
            match key_files::read(path).await {
                Ok(Some(published))
                    if published.fetched_at_millis
                        <= clock::wall_millis().saturating_add(CLOCK_STEP_MILLIS_MAX) =>
                {
                    let age = clock::wall_since(published.fetched_at_millis);
                    self.accept(published, age);
                }
                Ok(_) => {}
                Err(error) => log::warn!(%error, "the stored keys of a token issuer were not read"),
            }
        };
        self.file_read.get_or_init(read).await;
    }

    /// Waits for a fetch that is running, which then counts as the last attempt.
    async fn fetch_unless_tried_within(&self, interval: Duration) {
        let Some(mut attempted) = clock::timeout(FETCH_TIMEOUT, self.attempted.lock()).await else {
            return;
        };
        if attempted.is_some_and(|at| age(at) < interval) {
            return;
        }

        // Record the attempt before the fetch too, because the fetch is cancelled if the client
        // disconnects.
        *attempted = Some(clock::now());
        let failure = match clock::timeout(FETCH_TIMEOUT, Box::pin(self.provider.fetch())).await {
            Some(Ok(mut published)) => {
                published.endpoints = published
                    .endpoints
                    .or_else(|| self.fetched.load().as_ref()?.endpoints.clone());
                published.issuer = published
                    .issuer
                    .or_else(|| self.fetched.load().as_ref()?.issuer.clone());
                self.write_file(published.clone()).await;
                self.accept(published, Duration::ZERO);
                None
            }
            Some(Err(error)) => Some(error.to_string()),
            None => Some("the provider did not answer in time".to_owned()),
        };
        *attempted = Some(clock::now());

        // An outage is logged when it begins and ends, not at each retry.
        let earlier = std::mem::replace(&mut *self.failure.lock(), failure.clone());
        match failure {
            Some(error) if earlier.as_ref() != Some(&error) => {
                log::warn!(%error, "the keys of a token issuer were not fetched")
            }
            None if earlier.is_some() => log::info!("the keys of a token issuer are fetched again"),
            _ => {}
        }
    }

    async fn write_file(&self, published: Published) {
        let Some(path) = self.file.clone() else {
            return;
        };
        if let Some(Err(error)) =
            clock::timeout(WRITE_WAIT, key_files::write(path, published, USABLE_FOR)).await
        {
            log::warn!(%error, "the keys of a token issuer were not stored, and will not outlast a restart");
        }
    }

    fn accept(&self, published: Published, age_when_received: Duration) {
        let keys = published
            .keys
            .iter()
            .filter_map(signing_key)
            .take(KEYS_MAX)
            .collect();
        // A file of 0.13 has the issuer only among the endpoints.
        let issuer = published
            .issuer
            .or_else(|| Some(published.endpoints.as_ref()?.issuer.clone()));
        let fetched = Fetched {
            received_at: clock::now(),
            age_when_received,
            keys,
            endpoints: published.endpoints,
            issuer,
        };
        self.fetched.store(Some(Arc::new(fetched)));
    }
}

/// Parses a signature key. Symmetric keys are skipped, because a secret in a public document is not
/// secret.
fn signing_key(key: &Value) -> Option<(Option<String>, DecodingKey)> {
    if key["use"].as_str().is_some_and(|purpose| purpose != "sig") {
        return None;
    }
    let parsed = DecodingKey::from_jwk(&serde_json::from_value::<Jwk>(key.clone()).ok()?).ok()?;
    (parsed.family() != AlgorithmFamily::Hmac)
        .then(|| (key["kid"].as_str().map(str::to_owned), parsed))
}

fn age(since: Instant) -> Duration {
    clock::now().saturating_duration_since(since)
}

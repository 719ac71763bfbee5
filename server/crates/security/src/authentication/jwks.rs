//! The public keys of a token issuer, fetched from its JWKS URL and cached.

use super::config::Authorities;
use arc_swap::ArcSwapOption;
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{AlgorithmFamily, DecodingKey};
use serde_json::Value;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, Result, json, log, outside};
use tandem_tls::http;

/// Older keys are fetched again, so that a withdrawn key stops working.
const FRESH_FOR: Duration = Duration::from_secs(300);
/// While the provider is down, its keys are used for this long.
const USABLE_FOR: Duration = Duration::from_secs(24 * 3600);
/// The minimum interval between fetches for an unknown key id, which any client can trigger.
const UNKNOWN_KEY_PAUSE: Duration = Duration::from_secs(1);
/// The minimum interval between attempts to refresh keys that are still usable.
const REFRESH_PAUSE: Duration = Duration::from_secs(30);
const FETCH_TIMEOUT: Duration = Duration::from_secs(5);
const DOCUMENT_BYTES_MAX: usize = 1 << 20;
const KEYS_MAX: usize = 64;

/// Where the keys are.
pub(super) enum Location {
    /// The URL of the key set.
    Keys(String),
    /// The URL of an OpenID discovery document, which names that URL.
    Discovery(String),
}

pub(super) struct KeySet {
    location: Location,
    authorities: Authorities,
    fetched: ArcSwapOption<Fetched>,
    /// The time of the last attempt. Held during a fetch.
    attempted: tokio::sync::Mutex<Option<Instant>>,
}

struct Fetched {
    at: Instant,
    keys: Vec<(Option<String>, DecodingKey)>,
}

impl KeySet {
    pub(super) fn new(location: Location, authorities: Authorities) -> Result<Self, String> {
        let (Location::Keys(url) | Location::Discovery(url)) = &location;
        if !reqwest::Url::parse(url).is_ok_and(|url| matches!(url.scheme(), "http" | "https")) {
            return Err("the URL of the provider must start with https:// or http://".into());
        }
        Ok(Self { location, authorities, fetched: ArcSwapOption::empty(), attempted: tokio::sync::Mutex::new(None) })
    }

    /// Returns the keys with this id, or all keys for a token that names none.
    pub(super) async fn keys(&self, id: Option<&str>) -> Vec<DecodingKey> {
        let fresh = self.known(id, FRESH_FOR);
        if !fresh.is_empty() {
            return fresh;
        }
        // With a key that still works, only one request waits for the provider.
        let (attempted, pause) = if self.known(id, USABLE_FOR).is_empty() {
            (clock::timeout(FETCH_TIMEOUT, self.attempted.lock()).await, UNKNOWN_KEY_PAUSE)
        } else {
            (self.attempted.try_lock().ok(), REFRESH_PAUSE)
        };
        if let Some(mut attempted) = attempted
            && attempted.is_none_or(|at| age(at) >= pause)
        {
            // Record the attempt before the fetch too, because the fetch is cancelled if the client disconnects.
            *attempted = Some(clock::now());
            match clock::timeout(FETCH_TIMEOUT, self.fetch()).await {
                Some(Ok(keys)) => self.fetched.store(Some(Arc::new(Fetched { at: clock::now(), keys }))),
                Some(Err(error)) => log::warn!(%error, "the keys of a token issuer were not fetched"),
                None => log::warn!("a token issuer did not send its keys in time"),
            }
            *attempted = Some(clock::now());
        }
        self.known(id, USABLE_FOR)
    }

    fn known(&self, id: Option<&str>, age_max: Duration) -> Vec<DecodingKey> {
        let Some(fetched) = self.fetched.load_full().filter(|fetched| age(fetched.at) < age_max) else { return Vec::new() };
        fetched.keys.iter().filter(|(other, _)| id.is_none() || other.as_deref() == id).map(|(_, key)| key.clone()).collect()
    }

    async fn fetch(&self) -> Result<Vec<(Option<String>, DecodingKey)>> {
        let pem = self.authorities.pem().await?;
        let client = outside::read_files("the CAs of key sets", move || http::client(pem.as_deref())?.build().map_err(failed)).await?;
        let url = match &self.location {
            Location::Keys(url) => url.clone(),
            Location::Discovery(url) => {
                let discovery = get(&client, url).await?;
                let named = discovery["jwks_uri"].as_str().filter(|named| named.starts_with("https:") || !url.starts_with("https:"));
                named.ok_or_else(|| Error::illegal_argument("the discovery document has no [jwks_uri], or one without TLS"))?.to_owned()
            }
        };
        let set = get(&client, &url).await?;
        let keys = set["keys"].as_array().ok_or_else(|| Error::illegal_argument("the key set has no [keys]"))?;
        Ok(keys.iter().filter_map(signing_key).take(KEYS_MAX).collect())
    }
}

/// Parses a signature key. Symmetric keys are skipped, because a secret in a public document is not secret.
fn signing_key(key: &Value) -> Option<(Option<String>, DecodingKey)> {
    if key["use"].as_str().is_some_and(|purpose| purpose != "sig") {
        return None;
    }
    let parsed = DecodingKey::from_jwk(&serde_json::from_value::<Jwk>(key.clone()).ok()?).ok()?;
    (parsed.family() != AlgorithmFamily::Hmac).then(|| (key["kid"].as_str().map(str::to_owned), parsed))
}

async fn get(client: &reqwest::Client, url: &str) -> Result<Value> {
    let mut response = client.get(url).send().await.map_err(failed)?;
    if !response.status().is_success() {
        return Err(Error::unreachable(format!("the provider answered with status {}", response.status())));
    }
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(failed)? {
        if body.len() + chunk.len() > DOCUMENT_BYTES_MAX {
            return Err(Error::illegal_argument(format!("the provider's answer is larger than {DOCUMENT_BYTES_MAX} bytes")));
        }
        body.extend_from_slice(&chunk);
    }
    json::parse(&body)
}

/// The URL is left out, because it may hold a password.
fn failed(error: reqwest::Error) -> Error {
    let error = error.without_url();
    let causes = std::iter::successors(Some(&error as &dyn std::error::Error), |error| error.source());
    Error::unreachable(causes.map(ToString::to_string).collect::<Vec<_>>().join(": "))
}

fn age(since: Instant) -> Duration {
    clock::now().saturating_duration_since(since)
}

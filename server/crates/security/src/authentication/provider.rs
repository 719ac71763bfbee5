//! Fetches what an issuer of tokens publishes: its signing keys, and the addresses at which a
//! browser signs in.

use super::config::Authorities;
use reqwest::Url;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::settings::origins::origin_of;
use tandem_common::{Error, Result, json, log, outside};
use tandem_tls::http;

const DISCOVERY_PATH: &str = "/.well-known/openid-configuration";
const DOCUMENT_BYTES_MAX: usize = 1 << 20;
/// The client divides it among the addresses of a name. It is well below the time for a fetch, so a
/// silent address leaves time for the next.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// How long the keys wait for a discovery document that they do not depend on.
const ENDPOINTS_TIMEOUT: Duration = Duration::from_secs(3);

/// Where the keys are.
#[derive(Serialize)]
pub(super) enum Location {
    /// The URL of the key set.
    Keys(String),
    /// The URL of an OpenID discovery document, which names that URL.
    Discovery(String),
    /// The URL of the key set, and that of a discovery document which is read only for its
    /// [`Endpoints`].
    Both { keys: String, discovery: String },
}

/// An issuer that publishes its keys.
#[derive(Serialize)]
pub(super) struct Provider {
    location: Location,
    authorities: Authorities,
    /// The URL of a discovery document, even if the keys are elsewhere. It is no part of what names
    /// the file of the keys.
    #[serde(skip)]
    discovery_url: Option<String>,
}

/// What a provider has published at one time.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Published {
    pub(super) fetched_at_millis: i64,
    /// The entries of its key set.
    pub(super) keys: Vec<Value>,
    pub(super) endpoints: Option<Endpoints>,
    /// The issuer that its discovery document names.
    #[serde(default)]
    pub(super) issuer: Option<String>,
}

/// The part of a discovery document that the authorization code flow needs, under the names of that
/// document.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Endpoints {
    pub(super) issuer: String,
    authorization_endpoint: String,
    token_endpoint: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    end_session_endpoint: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    revocation_endpoint: Option<String>,
    #[serde(default)]
    authorization_response_iss_parameter_supported: bool,
}

impl Provider {
    pub(super) fn new(
        location: Location,
        authorities: Authorities,
        discovery_url: Option<&str>,
    ) -> Result<Self, String> {
        let urls = match &location {
            Location::Keys(url) | Location::Discovery(url) => vec![url],
            Location::Both { keys, discovery } => vec![keys, discovery],
        };
        if !urls
            .iter()
            .all(|url| Url::parse(url).is_ok_and(|url| matches!(url.scheme(), "http" | "https")))
        {
            return Err("the URL of the provider must start with https:// or http://".into());
        }
        Ok(Self {
            location,
            authorities,
            discovery_url: discovery_url.map(str::to_owned),
        })
    }

    /// Returns the issuer that the URL of the discovery document stands for, by the rule of OpenID
    /// Connect Discovery.
    pub(super) fn issuer_by_url(&self) -> Option<&str> {
        let url = self.discovery_url.as_deref()?;
        url.split('?').next()?.strip_suffix(DISCOVERY_PATH)
    }

    pub(super) async fn fetch(&self) -> Result<Published> {
        let pem = self.authorities.pem().await?;
        let build = move || {
            http::client(pem.as_deref())?
                .connect_timeout(CONNECT_TIMEOUT)
                .build()
                .map_err(failed)
        };
        let client = outside::read_files("the CAs of key sets", build).await?;

        let (set, document) = match (&self.location, &self.discovery_url) {
            (Location::Discovery(url), _) => {
                let document = get(&client, url).await?;
                let named = document["jwks_uri"]
                    .as_str()
                    .filter(|named| keeps_tls(named, url));
                let named = named.ok_or_else(|| {
                    Error::illegal_argument(
                        "the discovery document has no [jwks_uri], or one without TLS",
                    )
                })?;
                (get(&client, named).await?, document)
            }
            (Location::Keys(keys) | Location::Both { keys, .. }, Some(discovery)) => {
                // The keys must not depend on an address that nodes may be unable to reach.
                let (set, document) = tokio::join!(
                    get(&client, keys),
                    clock::timeout(ENDPOINTS_TIMEOUT, get(&client, discovery))
                );
                let document = document.and_then(Result::ok);
                if document.is_none() {
                    log::warn!(
                        "the discovery document of a token issuer was not fetched; it names the issuer, and the console needs it"
                    );
                }
                (set?, document.unwrap_or_default())
            }
            (Location::Keys(keys) | Location::Both { keys, .. }, None) => {
                (get(&client, keys).await?, Value::Null)
            }
        };

        let keys = set["keys"]
            .as_array()
            .ok_or_else(|| Error::illegal_argument("the key set has no [keys]"))?;
        Ok(Published {
            fetched_at_millis: clock::wall_millis(),
            keys: keys.clone(),
            endpoints: self
                .discovery_url
                .as_ref()
                .and_then(|url| Endpoints::parse(&document, url)),
            issuer: document["issuer"].as_str().map(str::to_owned),
        })
    }
}

impl Endpoints {
    /// Returns `None` if the document lacks an endpoint of the flow. The console navigates to these
    /// URLs, and its content security policy names their origins, so one that is not a plain web
    /// address counts as missing.
    fn parse(document: &Value, document_url: &str) -> Option<Self> {
        let endpoint = |name: &str| {
            let url = document[name].as_str()?;
            (web_origin(url).is_some() && keeps_tls(url, document_url)).then(|| url.to_owned())
        };
        Some(Self {
            issuer: document["issuer"].as_str()?.to_owned(),
            authorization_endpoint: endpoint("authorization_endpoint")?,
            token_endpoint: endpoint("token_endpoint")?,
            end_session_endpoint: endpoint("end_session_endpoint"),
            revocation_endpoint: endpoint("revocation_endpoint"),
            authorization_response_iss_parameter_supported: document["authorization_response_iss_parameter_supported"]
                == true,
        })
    }

    /// Returns the origins that the console's script calls.
    pub fn called_origins(&self) -> Vec<String> {
        std::iter::once(&self.token_endpoint)
            .chain(&self.revocation_endpoint)
            .filter_map(|url| web_origin(url))
            .collect()
    }
}

fn web_origin(url: &str) -> Option<String> {
    let url = Url::parse(url)
        .ok()
        .filter(|url| matches!(url.scheme(), "http" | "https"))?;
    origin_of(&url.origin().ascii_serialization())
}

/// Whether a URL has TLS if the document that names it has.
fn keeps_tls(named: &str, document_url: &str) -> bool {
    named.starts_with("https:") || !document_url.starts_with("https:")
}

async fn get(client: &reqwest::Client, url: &str) -> Result<Value> {
    let mut response = client.get(url).send().await.map_err(failed)?;
    if !response.status().is_success() {
        return Err(Error::unreachable(format!(
            "the provider answered with status {}",
            response.status()
        )));
    }
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(failed)? {
        if body.len() + chunk.len() > DOCUMENT_BYTES_MAX {
            return Err(Error::illegal_argument(format!(
                "the provider's answer is larger than {DOCUMENT_BYTES_MAX} bytes"
            )));
        }
        body.extend_from_slice(&chunk);
    }
    json::parse(&body)
}

/// The URL is left out, because it may hold a password.
fn failed(error: reqwest::Error) -> Error {
    let error = error.without_url();
    let causes = std::iter::successors(Some(&error as &dyn std::error::Error), |error| {
        error.source()
    });
    Error::unreachable(
        causes
            .map(ToString::to_string)
            .collect::<Vec<_>>()
            .join(": "),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn only_web_addresses_that_keep_tls_are_endpoints() {
        let origins = |token_endpoint: &str| {
            let document = json!({"issuer": "i", "authorization_endpoint": "https://sso.example/auth", "token_endpoint": token_endpoint});
            Endpoints::parse(&document, "https://sso.example/discovery")
                .map(|endpoints| endpoints.called_origins())
        };
        assert_eq!(
            origins("https://API.example:8443/token?p=a;b"),
            Some(vec!["https://api.example:8443".to_owned()])
        );
        for wrong in [
            "http://sso.example/token",
            "javascript:alert(1)",
            "https://a;script-src/",
            "https://*/",
            "/token",
            "",
        ] {
            assert_eq!(origins(wrong), None, "{wrong}");
        }
    }
}

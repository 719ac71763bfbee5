//! Signing in with a JSON web token: the domain types `jwt` and `openid`.

use super::config::{Authorities, Section};
use super::console_clients::Registration;
use super::foreign_issuers::ForeignIssuer;
use super::jwks::KeySet;
use super::missing_roles::{MissingRolesLog, NoBackendRoles};
use super::provider::{Location, Provider};
use super::{Request, credentials, signatures};
use jsonwebtoken::errors::ErrorKind;
use jsonwebtoken::{Algorithm, AlgorithmFamily, DecodingKey, Validation};
use serde_json::Value;
use std::path::Path;
use tandem_common::security::User;
use tandem_common::settings::split_list;

/// The maximum configurable clock skew.
const CLOCK_SKEW_SECONDS_MAX: u64 = 3_600;

/// The key by which a domain says that its tokens have no claim `aud`.
const NO_AUDIENCE: &str = "no_audience";

/// The issuer whose tokens a domain accepts.
pub(super) struct Issuer {
    keys: Keys,
    header: String,
    parameter: Option<String>,
    /// The path of the claim with the user name.
    subject: Vec<String>,
    /// The path of the claim with the backend roles; empty if there is none.
    roles: Vec<String>,
    validation: Validation,
    /// Whether the domain lists no issuer, and so takes that of its discovery document.
    pub(super) discovers_issuer: bool,
    /// The client as which the console gets tokens of this issuer.
    pub(super) console: Option<Registration>,
    pub(super) missing_roles: MissingRolesLog,
}

/// What a valid token says.
pub(super) struct TokenUser {
    pub(super) user: User,
    /// Why it has no backend roles, if it has none.
    pub(super) no_backend_roles: Option<NoBackendRoles>,
    /// Set if it is not from the issuer of the discovery document.
    pub(super) foreign_issuer: Option<ForeignIssuer>,
}

enum Keys {
    Configured(Vec<DecodingKey>),
    Published(Box<KeySet>),
}

impl Issuer {
    pub(super) fn parse(config: Section<'_>, folder: &Path) -> Result<Self, String> {
        signatures::install();
        let prefix = if config.text("openid_connect_url").is_some() {
            "openid_connect_idp."
        } else {
            "jwks."
        };
        let header = config
            .text("jwt_header")
            .unwrap_or("authorization")
            .to_ascii_lowercase();
        // The console needs the discovery document, and sends its token in no other header.
        let suits_console =
            config.text("openid_connect_url").is_some() && header == "authorization";
        let console = if suits_console {
            Registration::parse(config)
        } else {
            None
        };

        let issuers = config.list("required_issuer");
        let discovery_url = config.text("openid_connect_url");
        let discovers_issuer = discovery_url.is_some() && issuers.is_empty();
        let published = |location: Location| {
            let is_needed = discovers_issuer || !matches!(location, Location::Keys(_));
            let discovery_url = if is_needed { discovery_url } else { None };
            let provider = Provider::new(
                location,
                Authorities::parse(config, prefix, folder),
                discovery_url,
            );
            provider.map(|provider| Keys::Published(Box::new(KeySet::new(provider))))
        };
        let keys = match (
            config.text("jwks_uri"),
            config.text("openid_connect_url"),
            config.split_list("signing_key"),
        ) {
            (Some(keys), Some(discovery), _) if console.is_some() => published(Location::Both {
                keys: keys.to_owned(),
                discovery: discovery.to_owned(),
            })?,
            (Some(url), _, _) => published(Location::Keys(url.to_owned()))?,
            (None, Some(url), _) => published(Location::Discovery(url.to_owned()))?,
            (None, None, keys) if keys.is_empty() => {
                return Err(
                    "one of [signing_key], [jwks_uri] and [openid_connect_url] is needed".into(),
                );
            }
            (None, None, keys) => Keys::Configured(
                keys.iter()
                    .map(|key| signatures::parse_key(key))
                    .collect::<Result<_, _>>()?,
            ),
        };

        let mut validation = Validation::new(Algorithm::HS256);
        validation.leeway = config
            .count("jwt_clock_skew_tolerance_seconds", 30)
            .min(CLOCK_SKEW_SECONDS_MAX);
        validation.validate_nbf = true;
        // As in OpenSearch, a token without `exp` does not expire. The library skips absent claims,
        // so `aud` and `iss` are marked as required below if they are configured.
        validation.required_spec_claims.clear();
        let audiences = config.split_list("required_audience");
        // Without a list of audiences, the library then refuses every token that has one.
        validation.validate_aud = !audiences.is_empty() || config.flag(NO_AUDIENCE, false);
        if !audiences.is_empty() {
            validation.set_audience(&audiences);
            validation.required_spec_claims.insert("aud".into());
        }
        if !issuers.is_empty() {
            validation.set_issuer(&issuers);
            validation.required_spec_claims.insert("iss".into());
        }

        Ok(Self {
            keys,
            header,
            parameter: config.text("jwt_url_parameter").map(str::to_owned),
            subject: Some(config.list("subject_key"))
                .filter(|path| !path.is_empty())
                .unwrap_or_else(|| vec!["sub".into()]),
            roles: config.list("roles_key"),
            validation,
            discovers_issuer,
            console,
            missing_roles: MissingRolesLog::new(config.list("roles_key")),
        })
    }

    /// Returns the keys, if they are fetched from a provider.
    pub(super) fn key_set(&self) -> Option<&KeySet> {
        match &self.keys {
            Keys::Published(set) => Some(set.as_ref()),
            Keys::Configured(_) => None,
        }
    }

    /// Returns what the domain has to add so that it refuses the other tokens that its keys sign. A
    /// shared secret signs no others.
    pub(super) fn missing_check(&self) -> Option<String> {
        let has_provider_keys = match &self.keys {
            Keys::Published(_) => true,
            Keys::Configured(keys) => keys.iter().any(|key| key.family() != AlgorithmFamily::Hmac),
        };
        if has_provider_keys && !self.validation.validate_aud {
            return Some(format!(
                "a token for another application would sign in. Set [required_audience] to the claim [aud] of your tokens, or \
                 [{NO_AUDIENCE}: true] if they have none"
            ));
        }
        if self.key_set().is_some() && !self.discovers_issuer && self.validation.iss.is_none() {
            return Some(
                "a token of another issuer with the same keys would sign in. Set [required_issuer] to the claim [iss] of your tokens"
                    .into(),
            );
        }
        None
    }

    pub(super) fn keep_keys_in(&mut self, folder: &Path) {
        if let Keys::Published(set) = &mut self.keys {
            set.keep_in(folder);
        }
    }

    /// Returns the token of a request and, if it came in a query parameter, the name of that
    /// parameter.
    pub(super) fn token<'a>(&self, request: &'a dyn Request) -> Option<(&'a str, Option<String>)> {
        let in_header = request.header(&self.header).and_then(|header| {
            credentials(header, "Bearer")
                .or_else(|| (!header.is_empty() && !header.contains(' ')).then_some(header))
        });
        let in_query = self
            .parameter
            .as_ref()
            .and_then(|name| request.parameter(name));
        Some((
            in_header.or(in_query)?,
            in_query.and(self.parameter.clone()),
        ))
    }

    /// Verifies a token. The error is for the audit log, and contains no part of the token.
    pub(super) async fn user(&self, token: &str) -> Result<TokenUser, &'static str> {
        let header = jsonwebtoken::decode_header(token)
            .map_err(|_| "the token is malformed or has an unknown algorithm")?;
        if header
            .crit
            .as_ref()
            .is_some_and(|extensions| !extensions.is_empty())
        {
            return Err("the token needs an unknown extension");
        }
        let keys = match &self.keys {
            Keys::Configured(keys) => keys.clone(),
            Keys::Published(set) => set.keys(header.kid.as_deref()).await,
        };
        let validation = Validation {
            algorithms: vec![header.alg],
            ..self.validation.clone()
        };
        let mut reason = "the issuer has no key for the token";
        for key in &keys {
            match jsonwebtoken::decode::<Value>(token, key, &validation) {
                Ok(token) => return self.user_of(&token.claims).ok_or("the token names no user"),
                Err(error) => match error.kind() {
                    ErrorKind::InvalidSignature | ErrorKind::InvalidAlgorithm => {
                        reason = "the signature of the token is wrong"
                    }
                    ErrorKind::ExpiredSignature => return Err("the token has expired"),
                    ErrorKind::ImmatureSignature => return Err("the token is not valid yet"),
                    ErrorKind::InvalidAudience => return Err("the token is for another audience"),
                    ErrorKind::InvalidIssuer => return Err("the token is from another issuer"),
                    ErrorKind::MissingRequiredClaim(_) => {
                        return Err("the token lacks its audience or issuer");
                    }
                    _ => return Err("the token is malformed"),
                },
            }
        }
        Err(reason)
    }

    fn user_of(&self, claims: &Value) -> Option<TokenUser> {
        let at = |path: &[String]| {
            path.iter()
                .fold(claims, |claim, key| &claim[key.as_str()])
                .clone()
        };
        let text = |claim: &Value| {
            claim
                .as_str()
                .map_or_else(|| claim.to_string(), str::to_owned)
        };
        let name = Some(at(&self.subject))
            .filter(|name| name.is_string() || name.is_number())
            .map(|name| text(&name));
        let backend_roles = match at(&self.roles) {
            Value::String(roles) => split_list(&roles).into_iter().collect(),
            Value::Array(roles) => roles.iter().map(text).collect(),
            _ => std::collections::BTreeSet::new(),
        };
        // These differ in each token of a user, and would only fill the caches that are keyed by
        // user.
        let lasting = claims
            .as_object()?
            .iter()
            .filter(|(key, _)| !matches!(key.as_str(), "exp" | "iat" | "nbf" | "jti"));
        let attributes = lasting
            .map(|(key, claim)| (format!("attr.jwt.{key}"), text(claim)))
            .collect();
        let user = User {
            name: name.filter(|name| !name.is_empty())?,
            backend_roles,
            attributes,
            ..User::default()
        };
        let no_backend_roles = user
            .backend_roles
            .is_empty()
            .then(|| NoBackendRoles::diagnose(claims, &self.roles));
        Some(TokenUser {
            user,
            no_backend_roles,
            foreign_issuer: self.foreign_issuer(claims),
        })
    }

    fn foreign_issuer(&self, claims: &Value) -> Option<ForeignIssuer> {
        if !self.discovers_issuer {
            return None;
        }
        let expected = self.key_set().and_then(KeySet::issuer);
        let issuer = claims["iss"].as_str().unwrap_or_default();
        // The URL of a discovery document does not tell whether its issuer ends with a slash.
        let is_expected = expected
            .as_ref()
            .is_some_and(|expected| expected.trim_end_matches('/') == issuer.trim_end_matches('/'));
        if is_expected && !issuer.is_empty() {
            return None;
        }
        Some(ForeignIssuer::new(issuer, expected))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use base64::Engine as _;
    use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
    use ring::hmac;
    use ring::signature::{Ed25519KeyPair, KeyPair as _};
    use serde_json::json;

    fn token(algorithm: &str, claims: &Value, sign: impl Fn(&[u8]) -> Vec<u8>) -> String {
        let [header, claims] = [&json!({"alg": algorithm}), claims]
            .map(|part| URL_SAFE_NO_PAD.encode(part.to_string()));
        let message = format!("{header}.{claims}");
        format!(
            "{message}.{}",
            URL_SAFE_NO_PAD.encode(sign(message.as_bytes()))
        )
    }

    fn shared(secret: &[u8], claims: &Value) -> String {
        token("HS256", claims, |message| {
            hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret), message)
                .as_ref()
                .to_vec()
        })
    }

    #[tokio::test]
    async fn every_claim_that_the_domain_requires_is_checked() {
        let secret = [7; 32];
        let config = json!({"signing_key": STANDARD.encode(secret), "required_audience": "a,b", "required_issuer": "i", "roles_key": ["realm", "roles"]});
        let issuer = Issuer::parse(Section(&config), Path::new("")).unwrap();
        let good = json!({"sub": "ann", "aud": ["b"], "iss": "i", "exp": 99_999_999_999_u64, "realm": {"roles": ["x", "y"]}});
        let user = issuer.user(&shared(&secret, &good)).await.unwrap().user;
        assert_eq!(
            (
                user.name.as_str(),
                user.backend_roles.len(),
                user.attributes["attr.jwt.iss"].as_str()
            ),
            ("ann", 2, "i")
        );
        for (claim, value) in [
            ("exp", json!(1)),
            ("exp", json!("never")),
            ("nbf", json!(99_999_999_999_u64)),
            ("aud", json!("c")),
            ("aud", json!(null)),
            ("iss", json!("j")),
            ("iss", json!(null)),
            ("sub", json!("")),
        ] {
            let mut claims = good.clone();
            claims[claim] = value;
            assert!(
                issuer.user(&shared(&secret, &claims)).await.is_err(),
                "{claims}"
            );
        }
        for wrong in [
            shared(&[8; 32], &good),
            token("none", &good, |_| Vec::new()),
            "a.b.c".into(),
            String::new(),
        ] {
            assert!(issuer.user(&wrong).await.is_err(), "{wrong}");
        }
    }

    #[tokio::test]
    async fn a_public_key_is_not_a_shared_secret() {
        let pair = Ed25519KeyPair::from_seed_unchecked(&[1; 32]).unwrap();
        let der = [
            b"\x30\x2a\x30\x05\x06\x03\x2b\x65\x70\x03\x21\x00".as_slice(),
            pair.public_key().as_ref(),
        ]
        .concat();
        let bare = STANDARD.encode(&der);
        let claims = json!({"sub": "ann"});
        for key in [
            format!("-----BEGIN PUBLIC KEY-----\n{bare}\n-----END PUBLIC KEY-----\n"),
            bare.clone(),
        ] {
            let issuer =
                Issuer::parse(Section(&json!({"signing_key": key})), Path::new("")).unwrap();
            assert!(
                issuer
                    .user(&token("EdDSA", &claims, |message| pair
                        .sign(message)
                        .as_ref()
                        .to_vec()))
                    .await
                    .is_ok()
            );
            for secret in [der.as_slice(), pair.public_key().as_ref(), key.as_bytes()] {
                assert!(issuer.user(&shared(secret, &claims)).await.is_err());
            }
        }
    }
}

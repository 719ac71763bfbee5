//! The sign-in configuration: the `dynamic` section of OpenSearch's `config.yml`, parsed.
//!
//! An unusable section is skipped and reported, so that one broken domain does not disable the
//! others.

use super::Rejection;
use super::certificate::CertificateUsers;
use super::console_clients::CLIENT_ID;
use super::jwks::KeySet;
use super::jwt::Issuer;
use super::ldap::{Directory, RoleSource};
use super::listeners::Listeners;
use super::proxy::{Proxies, ProxyHeaders};
use crate::authorization::pattern::{Pattern, Patterns, regex_of};
use regex::Regex;
use serde::Serialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use tandem_common::env::fs;
use tandem_common::settings::split_list;
use tandem_common::{Result, outside};

/// The sign-in configuration.
pub struct SignInConfig {
    /// Distinguishes this configuration from earlier ones in the same process.
    pub(super) id: u64,
    /// The enabled domains, in their order.
    pub(super) domains: Vec<Domain>,
    pub(super) role_sources: Vec<RoleSource>,
    pub(super) proxies: Option<Proxies>,
    pub(super) listeners: Listeners,
    pub(super) allows_anonymous: bool,
    pub(crate) tokens: TokenLimits,
    /// The sections that are enabled but skipped, each with the reason.
    pub unusable: Vec<String>,
    /// Warnings about options that behave differently than the operator may expect.
    pub remarks: Vec<String>,
}

/// An authentication domain.
pub(super) struct Domain {
    pub(super) name: String,
    pub(super) method: Method,
    challenges: bool,
}

pub(super) enum Method {
    Basic(Backend),
    Token(Box<Issuer>),
    Certificate(CertificateUsers),
    Proxy(ProxyHeaders),
}

/// The backend that checks a password.
pub(super) enum Backend {
    Internal,
    /// The internal user `admin`, and no other.
    OwnAdministrator,
    Ldap(Box<Directory>),
}

/// The `api_tokens` section.
pub struct TokenLimits {
    /// Whether users may create tokens.
    pub enabled: bool,
    /// The most tokens that may exist.
    pub count_max: u64,
    /// The longest lifetime of a token.
    pub seconds_max: u64,
}

/// The name of the domain of internal users in a new cluster.
pub const INTERNAL_DOMAIN: &str = "basic_internal_auth_domain";

/// The sign-in configuration of a new cluster.
pub fn default_config() -> Value {
    json!({
        "http": {"anonymous_auth_enabled": false, "xff": {"enabled": false}},
        "authc": {
            INTERNAL_DOMAIN: {
                "http_enabled": true,
                "order": 4,
                "http_authenticator": {"type": "basic", "challenge": true, "config": {}},
                "authentication_backend": {"type": "intern", "config": {}},
            },
        },
        "authz": {},
        "auth_failure_listeners": {},
        "api_tokens": {"enabled": true, "max_tokens": 100, "max_duration_seconds": 7_776_000},
    })
}

impl SignInConfig {
    /// Parses the `dynamic` section. It reads no file and opens no connection.
    pub fn parse(dynamic: &Value, folder: &Path) -> Self {
        static NEXT_ID: AtomicU64 = AtomicU64::new(0);
        let section = Section(dynamic);
        let mut config = Self {
            id: NEXT_ID.fetch_add(1, Ordering::Relaxed),
            domains: Vec::new(),
            role_sources: Vec::new(),
            proxies: None,
            listeners: Listeners::default(),
            allows_anonymous: section.flag("http.anonymous_auth_enabled", false),
            tokens: TokenLimits::parse(dynamic),
            unusable: Vec::new(),
            remarks: Vec::new(),
        };
        match Proxies::parse(section.get("http.xff")) {
            Ok(proxies) => config.proxies = proxies,
            Err(reason) => config.unusable.push(format!("[http.xff]: {reason}")),
        }
        let mut domains: Vec<_> = section
            .get("authc")
            .entries()
            .filter(|(_, domain)| domain.is_enabled())
            .collect();
        domains.sort_by_key(|(name, domain)| (domain.number("order").unwrap_or(0), *name));
        for (name, domain) in domains {
            config.add_domain(name, domain, folder);
        }
        for (name, source) in section
            .get("authz")
            .entries()
            .filter(|(_, source)| source.is_enabled())
        {
            match source.text("authorization_backend.type").unwrap_or("noop") {
                "noop" => {}
                "ldap" | "ldap2" => {
                    match RoleSource::parse(source.get("authorization_backend.config"), folder) {
                        Ok(source) => config.role_sources.push(source),
                        Err(reason) => config.unusable.push(format!("[authz.{name}]: {reason}")),
                    }
                }
                other => config.unusable.push(format!(
                    "[authz.{name}]: the backend [{other}] is not supported"
                )),
            }
            config.remark_on_host_names(name, source.get("authorization_backend.config"));
        }
        for (name, listener) in section.get("auth_failure_listeners").entries() {
            if let Err(reason) = config.listeners.add(listener) {
                config
                    .unusable
                    .push(format!("[auth_failure_listeners.{name}]: {reason}"));
            }
        }
        if section.flag("on_behalf_of.enabled", false) {
            config
                .unusable
                .push("[on_behalf_of]: on-behalf-of tokens are not supported".into());
        }
        config
    }

    /// Whether anybody can sign in without an admin certificate.
    pub fn lets_somebody_in(&self) -> bool {
        !self.domains.is_empty() || self.allows_anonymous
    }

    /// Whether the password of an internal user reaches a domain that checks it.
    pub fn lets_internal_users_in(&self) -> bool {
        let mut reached = self
            .domains
            .iter()
            .take_while(|domain| domain.challenge() != Some(Rejection::Bearer));
        reached.any(|domain| matches!(domain.method, Method::Basic(Backend::Internal)))
    }

    /// Whether a domain signs in others than internal users.
    pub fn has_external_users(&self) -> bool {
        self.domains.iter().any(|domain| {
            !matches!(
                domain.method,
                Method::Basic(Backend::Internal | Backend::OwnAdministrator)
            )
        })
    }

    /// Returns the names of the domains whose keys are fetched from a provider.
    pub fn domains_with_published_keys(&self) -> Vec<&str> {
        self.key_sets().into_iter().map(|(name, _)| name).collect()
    }

    /// Returns the domains that accept tokens which are meant for others, by name, each with the
    /// remedy.
    pub fn loose_domains(&self) -> BTreeMap<String, String> {
        let mut loose = BTreeMap::new();
        for domain in &self.domains {
            if let Method::Token(issuer) = &domain.method
                && let Some(remedy) = issuer.missing_check()
            {
                loose.insert(domain.name.clone(), remedy);
            }
        }
        loose
    }

    /// Returns the published keys, each with the name of its domain.
    pub(super) fn key_sets(&self) -> Vec<(&str, &KeySet)> {
        let mut sets = Vec::new();
        for domain in &self.domains {
            if let Method::Token(issuer) = &domain.method {
                sets.extend(issuer.key_set().map(|keys| (domain.name.as_str(), keys)));
            }
        }
        sets
    }

    /// Keeps the published keys in files of this folder.
    pub(super) fn keep_keys_in(&mut self, folder: &Path) {
        for domain in &mut self.domains {
            if let Method::Token(issuer) = &mut domain.method {
                issuer.keep_keys_in(folder);
            }
        }
    }

    /// Lets `admin` sign in with its password. The domain comes first and does not challenge, so
    /// the others work as before.
    pub(super) fn admit_own_administrator(&mut self) {
        if !self.lets_internal_users_in() {
            let method = Method::Basic(Backend::OwnAdministrator);
            self.domains.insert(
                0,
                Domain {
                    name: "own_administrator".into(),
                    method,
                    challenges: false,
                },
            );
        }
    }

    fn add_domain(&mut self, name: &str, domain: Section<'_>, folder: &Path) {
        let method = match self.method(domain, folder) {
            Ok(method) => method,
            Err(reason) => return self.unusable.push(format!("[authc.{name}]: {reason}")),
        };
        let hides = |earlier: &&Domain| {
            earlier.challenge().is_some()
                && std::mem::discriminant(&earlier.method) != std::mem::discriminant(&method)
        };
        if let Some(earlier) = self.domains.iter().find(hides) {
            let earlier = &earlier.name;
            self.remarks.push(format!("[{earlier}] challenges before [{name}] is tried; give [{name}] a lower order and no challenge"));
        }
        for part in [
            "authentication_backend.config",
            "http_authenticator.config.openid_connect_idp",
        ] {
            self.remark_on_host_names(name, domain.get(part));
        }
        let names_client = domain
            .get("http_authenticator.config")
            .text(CLIENT_ID)
            .is_some();
        if names_client && !matches!(&method, Method::Token(issuer) if issuer.console.is_some()) {
            self.remarks.push(format!("[{name}]: [{CLIENT_ID}] has no effect without [openid_connect_url], or with another [jwt_header]"));
        }
        self.domains.push(Domain {
            name: name.to_owned(),
            method,
            challenges: domain.flag("http_authenticator.challenge", true),
        });
    }

    fn method(&self, domain: Section<'_>, folder: &Path) -> Result<Method, String> {
        let kind = domain.text("http_authenticator.type").unwrap_or_default();
        let config = domain.get("http_authenticator.config");
        match (
            kind,
            domain
                .text("authentication_backend.type")
                .unwrap_or("internal"),
        ) {
            ("basic", "internal" | "intern") => Ok(Method::Basic(Backend::Internal)),
            ("basic", "ldap" | "ldap2") => Ok(Method::Basic(Backend::Ldap(Box::new(
                Directory::parse(domain.get("authentication_backend.config"), folder)?,
            )))),
            ("jwt" | "openid", "noop") => {
                Ok(Method::Token(Box::new(Issuer::parse(config, folder)?)))
            }
            ("clientcert", "noop") => Ok(Method::Certificate(CertificateUsers::parse(config)?)),
            ("proxy" | "extended-proxy", "noop") if self.proxies.is_none() => {
                Err("a proxy domain needs [http.xff.enabled]".into())
            }
            ("proxy" | "extended-proxy", "noop") => Ok(Method::Proxy(ProxyHeaders::parse(config)?)),
            ("basic" | "jwt" | "openid" | "clientcert" | "proxy" | "extended-proxy", backend) => {
                Err(format!(
                    "the type [{kind}] is not supported with the backend [{backend}]"
                ))
            }
            _ => Err(format!("the type [{kind}] is not supported")),
        }
    }

    fn remark_on_host_names(&mut self, name: &str, config: Section<'_>) {
        if !config.flag("verify_hostnames", true) {
            self.remarks.push(format!("[{name}]: [verify_hostnames] has no effect; a certificate must always name its host"));
        }
    }
}

impl Domain {
    /// Returns how the domain asks for credentials, if it does.
    pub(super) fn challenge(&self) -> Option<Rejection> {
        match self.method {
            Method::Basic(_) if self.challenges => Some(Rejection::Basic),
            Method::Token(_) if self.challenges => Some(Rejection::Bearer),
            _ => None,
        }
    }
}

impl TokenLimits {
    /// Reads the limits from the `dynamic` section.
    pub fn parse(dynamic: &Value) -> Self {
        let section = Section(dynamic).get("api_tokens");
        Self {
            enabled: section.flag("enabled", false),
            count_max: section.count("max_tokens", 100),
            seconds_max: section.count("max_duration_seconds", 7_776_000),
        }
    }
}

/// A section of the configuration. Like OpenSearch, it accepts dotted keys for nested objects, and
/// strings for booleans and numbers.
#[derive(Clone, Copy)]
pub(super) struct Section<'a>(pub(super) &'a Value);

impl<'a> Section<'a> {
    pub(super) fn get(self, path: &str) -> Section<'a> {
        match (self.0.get(path), path.split_once('.')) {
            (None, Some((first, rest))) => Section(&self.0[first]).get(rest),
            _ => Section(&self.0[path]),
        }
    }

    pub(super) fn entries(self) -> impl Iterator<Item = (&'a str, Section<'a>)> {
        self.0
            .as_object()
            .into_iter()
            .flatten()
            .map(|(name, value)| (name.as_str(), Section(value)))
    }

    /// Returns a non-empty string.
    pub(super) fn text(self, path: &str) -> Option<&'a str> {
        self.get(path).0.as_str().filter(|text| !text.is_empty())
    }

    /// Returns the strings of a list. A single string counts as a list of one.
    pub(super) fn list(self, path: &str) -> Vec<String> {
        let items = self
            .get(path)
            .0
            .as_array()
            .into_iter()
            .flatten()
            .filter_map(Value::as_str);
        items.chain(self.text(path)).map(str::to_owned).collect()
    }

    /// Like [`Self::list`], and splits at commas.
    pub(super) fn split_list(self, path: &str) -> Vec<String> {
        self.list(path)
            .iter()
            .flat_map(|text| split_list(text))
            .collect()
    }

    /// Compiles a list of patterns with `*` and `?`, or of the form `/regex/`.
    pub(super) fn patterns(self, path: &str) -> Result<Patterns, String> {
        // The limits that roles put on a regular expression would disable domains that work.
        let compile = |text: &str| match regex_of(text) {
            Some(expression) => Regex::new(&format!("^(?:{expression})$"))
                .map(Pattern::Regex)
                .ok(),
            None => Pattern::parse(text).ok(),
        };
        let parse = |text: &String| {
            compile(text).ok_or_else(|| format!("[{text}] in [{path}] is not a regular expression"))
        };
        self.list(path)
            .iter()
            .map(parse)
            .collect::<Result<_, _>>()
            .map(Patterns)
    }

    pub(super) fn flag(self, path: &str, default: bool) -> bool {
        self.get(path)
            .0
            .as_bool()
            .or_else(|| {
                self.text(path)
                    .map(|text| text.eq_ignore_ascii_case("true"))
            })
            .unwrap_or(default)
    }

    pub(super) fn count(self, path: &str, default: u64) -> u64 {
        self.number(path)
            .and_then(|number| u64::try_from(number).ok())
            .unwrap_or(default)
    }

    fn number(self, path: &str) -> Option<i64> {
        self.get(path)
            .0
            .as_i64()
            .or_else(|| self.text(path)?.parse().ok())
    }

    fn is_enabled(self) -> bool {
        self.flag("http_enabled", true) && self.flag("enabled", true)
    }
}

/// The certificate authorities that an identity provider is checked against.
#[derive(Serialize)]
pub(super) enum Authorities {
    System,
    Text(String),
    File(PathBuf),
}

impl Authorities {
    /// Reads the keys `pemtrustedcas_content` and `pemtrustedcas_filepath` after `prefix`.
    pub(super) fn parse(config: Section<'_>, prefix: &str, folder: &Path) -> Self {
        match (
            config.text(&format!("{prefix}pemtrustedcas_content")),
            config.text(&format!("{prefix}pemtrustedcas_filepath")),
        ) {
            (Some(text), _) => Self::Text(text.to_owned()),
            (None, Some(path)) => Self::File(folder.join(path)),
            (None, None) => Self::System,
        }
    }

    /// Returns the certificates in PEM; `None` means the trust store of the operating system.
    pub(super) async fn pem(&self) -> Result<Option<Vec<u8>>> {
        match self {
            Self::System => Ok(None),
            Self::Text(text) => Ok(Some(text.clone().into_bytes())),
            Self::File(path) => {
                let target = path.display().to_string();
                let path = path.clone();
                outside::read_files(&target, move || Ok(Some(fs::read(&path)?))).await
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn domain(order: i64, kind: &str, backend: &str) -> Value {
        json!({"order": order, "http_authenticator": {"type": kind}, "authentication_backend": {"type": backend}})
    }

    #[test]
    fn unusable_domains_are_reported_and_the_rest_keep_their_order() {
        let authc = json!({
            "passwords": domain(2, "basic", "intern"),
            "certificates": domain(1, "clientcert", "noop"),
            "same_order": domain(2, "clientcert", "noop"),
            "tickets": domain(0, "kerberos", "noop"),
            "any_password": domain(0, "basic", "noop"),
            "untrusted_proxy": domain(0, "proxy", "noop"),
            "off": {"http_enabled": "false", "http_authenticator": {"type": "saml"}},
        });
        let config = SignInConfig::parse(&json!({"authc": authc}), Path::new(""));
        assert_eq!(
            config
                .domains
                .iter()
                .map(|domain| domain.name.as_str())
                .collect::<Vec<_>>(),
            ["certificates", "passwords", "same_order"]
        );
        assert_eq!(config.unusable.len(), 3, "{:?}", config.unusable);
        assert_eq!(
            config.unusable[1],
            "[authc.tickets]: the type [kerberos] is not supported"
        );
        assert!(config.remarks[0].starts_with("[passwords] challenges before [same_order]"));
    }

    #[test]
    fn a_regex_that_no_role_could_have_is_still_a_pattern_here() {
        for (pattern, matching, other) in [
            (r"/svc-\w{1,64}/", "svc-backup", "admin"),
            ("/a)|(b/", "a", "c"),
        ] {
            assert!(Pattern::parse(pattern).is_err(), "{pattern}");
            let patterns = Section(&json!({"skip_users": [pattern]}))
                .patterns("skip_users")
                .unwrap();
            assert!(
                patterns.matches(matching) && !patterns.matches(other),
                "{pattern}"
            );
        }
    }

    #[test]
    fn the_default_config_accepts_passwords_and_an_invalid_one_accepts_nobody() {
        let config = SignInConfig::parse(&default_config(), Path::new(""));
        assert!(
            config.lets_internal_users_in()
                && config.unusable.is_empty()
                && config.remarks.is_empty()
        );
        for nonsense in [
            json!(null),
            json!([1]),
            json!({"authc": {"a": 1}, "http": "x"}),
        ] {
            assert!(!SignInConfig::parse(&nonsense, Path::new("")).lets_somebody_in());
        }
    }
}

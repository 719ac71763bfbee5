//! Parses the TLS settings of a node.

use super::authority::NODE_NAMES;
use super::names;
use rustls::SupportedProtocolVersion;
use rustls::version::{TLS12, TLS13};
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::time::Duration;
use tandem_common::settings::Setting;
use tandem_common::settings::catalogue::{
    ALLOW_DEMO_CERTIFICATES, DUAL_MODE, GENERATED_HOSTS, GENERATED_LIFETIME, HOT_RELOAD,
    HTTP_CERTIFICATE, HTTP_CLIENT_AUTH, HTTP_KEY, HTTP_PROTOCOLS, HTTP_TLS, HTTP_TRUSTED,
    NODE_NAME, NODE_OID, NODES_DN, OLD_RESOLVE_HOSTNAME, OLD_VERIFY_HOSTNAME, RESOLVE_HOSTNAME,
    SEED_HOSTS, SSL_ONLY, TRANSPORT_CERTIFICATE, TRANSPORT_KEY, TRANSPORT_PROTOCOLS,
    TRANSPORT_TRUSTED, VERIFY_HOSTNAME,
};
use tandem_common::{Error, Result, Settings};

/// One of the two ports of a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Port {
    /// REST.
    Http,
    /// gRPC.
    Transport,
}

impl Port {
    /// `http` or `transport`.
    pub fn as_str(self) -> &'static str {
        match self {
            Port::Http => "http",
            Port::Transport => "transport",
        }
    }
}

/// The PEM files of one port.
#[derive(Clone, Debug)]
pub(crate) struct Files {
    pub(crate) certificate: PathBuf,
    pub(crate) key: PathBuf,
}

/// Whether REST clients are asked for a certificate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ClientAuth {
    None,
    Optional,
    Require,
}

/// The TLS settings of a node.
#[derive(Clone, Debug)]
pub struct Options {
    /// The subject's common name in generated certificates.
    pub name: String,
    /// The names and addresses in generated certificates.
    pub hosts: Vec<String>,
    /// Whether the REST port uses TLS.
    pub is_https: bool,
    /// `None`: the certificate is generated.
    pub(crate) http_files: Option<Files>,
    pub(crate) http_trusted: Option<PathBuf>,
    pub(crate) transport_files: Option<Files>,
    pub(crate) transport_trusted: Option<PathBuf>,
    pub(crate) client_auth: ClientAuth,
    pub(crate) http_versions: Vec<&'static SupportedProtocolVersion>,
    pub(crate) nodes_dn: Vec<String>,
    pub(crate) node_oid: String,
    pub(crate) verifies_hostname: bool,
    pub(crate) resolves_hostname: bool,
    /// Names that a wildcard certificate of a node may stand for.
    pub(crate) seed_hosts: Vec<String>,
    pub(crate) watches_files: bool,
    pub(crate) allows_demo: bool,
    pub(crate) dual_mode: Option<bool>,
    pub(crate) lifetime: Duration,
}

impl Options {
    /// Whether the settings name a certificate or ask for HTTPS.
    pub fn are_given(settings: &Settings) -> bool {
        let files = [
            HTTP_CERTIFICATE,
            HTTP_KEY,
            HTTP_TRUSTED,
            TRANSPORT_CERTIFICATE,
            TRANSPORT_KEY,
            TRANSPORT_TRUSTED,
        ];
        HTTP_TLS.explicit(settings) == Some(true)
            || files.iter().any(|file| !file.get(settings).is_empty())
    }

    /// Reads the settings. Their paths are relative to `folder`.
    ///
    /// # Errors
    /// A setting is invalid, or requires another that is missing.
    pub fn of(settings: &Settings, folder: &Path) -> Result<Self> {
        let http_files = files(settings, folder, &HTTP_CERTIFICATE, &HTTP_KEY)?;
        let transport_files = files(settings, folder, &TRANSPORT_CERTIFICATE, &TRANSPORT_KEY)?;
        let transport_trusted = path(settings, folder, &TRANSPORT_TRUSTED);
        if transport_files.is_some() != transport_trusted.is_some() {
            return Err(unpaired_settings_error(
                &TRANSPORT_CERTIFICATE,
                &TRANSPORT_TRUSTED,
            ));
        }
        // As in OpenSearch, a configuration with files for only the transport port serves plain
        // HTTP.
        let is_https = HTTP_TLS
            .explicit(settings)
            .unwrap_or(http_files.is_some() || transport_files.is_none());
        if !versions(settings, &TRANSPORT_PROTOCOLS)?.contains(&&TLS13) {
            return Err(Error::Settings {
                reason: format!(
                    "[{TRANSPORT_PROTOCOLS}] must hold TLSv1.3, the only version between nodes"
                ),
            });
        }
        let client_auth = match HTTP_CLIENT_AUTH.get(settings).to_uppercase().as_str() {
            "NONE" => ClientAuth::None,
            "OPTIONAL" => ClientAuth::Optional,
            "REQUIRE" => ClientAuth::Require,
            other => {
                return Err(Error::Settings {
                    reason: format!(
                        "[{HTTP_CLIENT_AUTH}] takes NONE, OPTIONAL or REQUIRE, not [{other}]"
                    ),
                });
            }
        };
        let mut nodes_dn = names::list(&NODES_DN, settings);
        names::check(&nodes_dn)?;
        if transport_files.is_none() {
            nodes_dn.push(NODE_NAMES.to_owned());
        } else if nodes_dn.is_empty() && SSL_ONLY.get(settings) {
            nodes_dn.push("*".to_owned());
        }
        Ok(Self {
            name: Some(NODE_NAME.get(settings))
                .filter(|name| !name.is_empty())
                .unwrap_or_else(|| "node".to_owned()),
            hosts: GENERATED_HOSTS.get(settings),
            is_https,
            http_files: http_files.or_else(|| transport_files.clone()),
            http_trusted: path(settings, folder, &HTTP_TRUSTED),
            transport_files,
            transport_trusted,
            client_auth,
            http_versions: versions(settings, &HTTP_PROTOCOLS)?,
            nodes_dn,
            node_oid: NODE_OID.get(settings),
            verifies_hostname: VERIFY_HOSTNAME
                .explicit(settings)
                .unwrap_or_else(|| OLD_VERIFY_HOSTNAME.get(settings)),
            resolves_hostname: RESOLVE_HOSTNAME
                .explicit(settings)
                .unwrap_or_else(|| OLD_RESOLVE_HOSTNAME.get(settings)),
            seed_hosts: SEED_HOSTS.get(settings),
            watches_files: HOT_RELOAD.get(settings),
            allows_demo: ALLOW_DEMO_CERTIFICATES.get(settings),
            dual_mode: DUAL_MODE.explicit(settings),
            lifetime: GENERATED_LIFETIME
                .get(settings)
                .or_else(|| GENERATED_LIFETIME.default_value())
                .unwrap_or_default(),
        })
    }

    /// Whether the node issues its own certificates, and so needs the authority of its cluster.
    pub fn needs_authority(&self) -> bool {
        self.transport_files.is_none()
    }

    /// The files of a port: its certificate with its key, and the authorities that it trusts.
    pub(crate) fn files_of(&self, port: Port) -> (Option<&Files>, Option<&PathBuf>) {
        match port {
            Port::Http => (self.http_files.as_ref(), self.http_trusted.as_ref()),
            Port::Transport => (
                self.transport_files.as_ref(),
                self.transport_trusted.as_ref(),
            ),
        }
    }
}

/// Resolves a path setting relative to the configuration folder.
fn path(settings: &Settings, folder: &Path, setting: &Setting<String>) -> Option<PathBuf> {
    Some(setting.get(settings))
        .filter(|path| !path.is_empty())
        .map(|path| folder.join(path))
}

fn files(
    settings: &Settings,
    folder: &Path,
    certificate: &Setting<String>,
    key: &Setting<String>,
) -> Result<Option<Files>> {
    match (
        path(settings, folder, certificate),
        path(settings, folder, key),
    ) {
        (Some(certificate), Some(key)) => Ok(Some(Files { certificate, key })),
        (None, None) => Ok(None),
        _ => Err(unpaired_settings_error(certificate, key)),
    }
}

fn unpaired_settings_error(one: &Setting<String>, other: &Setting<String>) -> Error {
    Error::Settings {
        reason: format!("[{one}] and [{other}] must be set together"),
    }
}

fn versions(
    settings: &Settings,
    setting: &Setting<Vec<String>>,
) -> Result<Vec<&'static SupportedProtocolVersion>> {
    let version = |name: &String| match name.as_str() {
        "TLSv1.3" => Ok(&TLS13),
        "TLSv1.2" => Ok(&TLS12),
        _ => Err(Error::Settings {
            reason: format!("[{setting}] takes TLSv1.3 and TLSv1.2, not [{name}]"),
        }),
    };
    setting.get(settings).iter().map(version).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn options(settings: &[(&str, &str)]) -> Result<Options> {
        let mut given = Settings::new();
        for (key, value) in settings {
            given.set(format!("plugins.security.{key}"), *value);
        }
        Options::of(&given, Path::new("./config"))
    }

    #[test]
    fn rest_is_plain_only_as_it_would_be_in_opensearch() {
        let transport = [
            ("ssl.transport.pemcert_filepath", "c"),
            ("ssl.transport.pemkey_filepath", "k"),
            ("ssl.transport.pemtrustedcas_filepath", "t"),
        ];
        assert!(options(&[]).unwrap().is_https);
        assert!(!options(&transport).unwrap().is_https);
        assert!(
            options(&transport[..2])
                .unwrap_err()
                .to_string()
                .contains("must be set together")
        );
    }

    #[test]
    fn unsupported_settings_are_rejected() {
        for (key, value, part) in [
            ("ssl.http.enabled_protocols", "TLSv1.1", "TLSv1.2"),
            ("ssl.transport.enabled_protocols", "TLSv1.2", "TLSv1.3"),
            ("ssl.http.clientauth_mode", "maybe", "REQUIRE"),
        ] {
            let error = options(&[(key, value)]).unwrap_err().to_string();
            assert!(error.contains(part), "{error}");
        }
    }
}

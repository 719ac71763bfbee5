//! Parses and validates the `cluster.remote.*` settings.

use super::link::Compression;
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_common::settings::catalogue::{
    CONNECTIONS_PER_CLUSTER, REMOTE_COMPRESS, REMOTE_FINGERPRINTS, REMOTE_MODE,
    REMOTE_NODE_CONNECTIONS, REMOTE_PING_SCHEDULE, REMOTE_PROXY_ADDRESS, REMOTE_PROXY_CONNECTIONS,
    REMOTE_SEEDS, REMOTE_SERVER_NAME, REMOTE_SKIP_UNAVAILABLE, REMOTE_TLS, REMOTE_TRUSTED,
    REST_AWS_REGION, REST_PASSWORD_FILE, REST_TOKEN_FILE, REST_URLS, REST_USERNAME, find,
};
use tandem_common::settings::{Setting, SettingScope, SettingValue};
use tandem_common::{Error, Result, Settings};
use tandem_tls::{fingerprint_of, http, read_certificates};

/// The key prefix of remote cluster settings.
pub(super) const PREFIX: &str = "cluster.remote.";

/// The mode of a connection to a REST API. It is no [`RemoteMode`], because the transport has no
/// part in it.
const REST_MODE: &str = "rest";

/// The connection mode of a remote cluster.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RemoteMode {
    /// The addresses are seed nodes, from which the other nodes are discovered.
    #[default]
    Sniff,
    /// All calls go through a single address.
    Proxy,
}

impl RemoteMode {
    fn named(text: &str) -> Result<Self> {
        match text.to_lowercase().as_str() {
            "sniff" => Ok(RemoteMode::Sniff),
            "proxy" => Ok(RemoteMode::Proxy),
            _ => Err(Error::illegal_argument(format!(
                "No enum constant org.opensearch.transport.RemoteConnectionStrategy.ConnectionStrategy.{}",
                text.to_uppercase()
            ))),
        }
    }

    /// `sniff` or `proxy`.
    pub fn as_str(self) -> &'static str {
        match self {
            RemoteMode::Sniff => "sniff",
            RemoteMode::Proxy => "proxy",
        }
    }
}

/// How a remote cluster is reached.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct RemoteSettings {
    /// The connection mode.
    pub mode: RemoteMode,
    /// The seeds, or the one address of a proxy.
    pub addresses: Vec<String>,
    /// The SNI server name for a proxy.
    pub server_name: String,
    /// Whether a secured node connects without TLS.
    pub is_plain: bool,
    /// The fingerprints of the remote cluster's authorities or certificates.
    pub fingerprints: Vec<String>,
    /// Its authorities, in PEM.
    pub trusted_cas: String,
    /// The configured connection limit. It has no effect: calls are multiplexed over a few
    /// connections.
    pub connections_max: u32,
    /// A keep-alive ping is sent after this much silence, even with no call in flight.
    pub ping_schedule: Option<Duration>,
    /// The compression of the calls.
    pub compression: Compression,
    /// Whether a search skips this cluster when it is unavailable.
    pub skip_unavailable: bool,
}

impl RemoteSettings {
    /// Returns the remote clusters that have an address configured, by alias.
    pub(super) fn all(settings: &Settings) -> BTreeMap<String, Self> {
        let aliases = settings
            .iter()
            .filter_map(|(key, _)| parts(key))
            .map(|(alias, _)| alias);
        let found = aliases.map(|alias| (alias.to_owned(), Self::of(settings, alias)));
        found
            .filter(|(_, remote)| !remote.addresses.is_empty())
            .collect()
    }

    /// Values that cannot be parsed count as unset.
    fn of(settings: &Settings, alias: &str) -> Self {
        let mode = REMOTE_MODE
            .explicit_for(alias, settings)
            .and_then(|text| RemoteMode::named(&text).ok())
            .unwrap_or_default();
        let (key, connections, default) = match mode {
            RemoteMode::Sniff => (
                REMOTE_SEEDS.key_for(alias),
                REMOTE_NODE_CONNECTIONS,
                CONNECTIONS_PER_CLUSTER.get(settings),
            ),
            RemoteMode::Proxy => (
                REMOTE_PROXY_ADDRESS.key_for(alias),
                REMOTE_PROXY_CONNECTIONS,
                REMOTE_PROXY_CONNECTIONS.default_value(),
            ),
        };
        let fingerprints = REMOTE_FINGERPRINTS
            .explicit_for(alias, settings)
            .unwrap_or_default();
        Self {
            mode,
            addresses: addresses(settings, &key),
            server_name: REMOTE_SERVER_NAME
                .explicit_for(alias, settings)
                .unwrap_or_default(),
            is_plain: REMOTE_TLS.explicit_for(alias, settings) == Some(false),
            // A malformed fingerprint is kept, so that the connection stays pinned. It matches no
            // certificate.
            fingerprints: fingerprints
                .into_iter()
                .map(|text| fingerprint_of(&text).unwrap_or(text))
                .collect(),
            trusted_cas: REMOTE_TRUSTED
                .explicit_for(alias, settings)
                .unwrap_or_default(),
            connections_max: connections.explicit_for(alias, settings).unwrap_or(default),
            ping_schedule: REMOTE_PING_SCHEDULE
                .explicit_for(alias, settings)
                .flatten()
                .filter(|time| !time.is_zero()),
            compression: match REMOTE_COMPRESS.explicit_for(alias, settings) {
                None | Some(true) => Compression::Zstandard,
                Some(false) => Compression::Off,
            },
            skip_unavailable: REMOTE_SKIP_UNAVAILABLE
                .explicit_for(alias, settings)
                .unwrap_or_default(),
        }
    }
}

/// Splits the key of a remote cluster setting into alias and setting name.
fn parts(key: &str) -> Option<(&str, &str)> {
    key.strip_prefix(PREFIX)?.split_once('.')
}

/// Returns the addresses configured under `key`.
fn addresses(settings: &Settings, key: &str) -> Vec<String> {
    if key.ends_with(".seeds") {
        return settings.list(key).unwrap_or_default();
    }
    match settings.get(key) {
        Some(SettingValue::One(text)) if !text.is_empty() => vec![text.clone()],
        // A proxy has one address. OpenSearch reads a list as one string, then fails to parse its
        // port.
        Some(SettingValue::List(items)) => vec![format!("[{}]", items.join(", "))],
        _ => Vec::new(),
    }
}

/// Rejects invalid or conflicting remote cluster settings with OpenSearch's messages. `settings`
/// must be the complete resulting settings, not only the changes.
///
/// # Errors
/// An unknown mode, an address without a port, a setting of the other mode or of a cluster without
/// an address.
pub fn check_remotes(settings: &Settings) -> Result<()> {
    let remotes = || {
        settings
            .iter()
            .filter_map(|(key, value)| parts(key).map(|(alias, name)| (key, alias, name, value)))
    };
    for (key, _, name, value) in remotes() {
        match (name, value) {
            ("mode", SettingValue::One(text)) if text.eq_ignore_ascii_case(REST_MODE) => {}
            ("mode", SettingValue::One(text)) => {
                RemoteMode::named(text)?;
            }
            ("seeds" | "proxy_address", _) => addresses(settings, key)
                .iter()
                .try_for_each(|address| check_address(address))?,
            ("tls.fingerprints", _)
                if settings
                    .list(key)
                    .iter()
                    .flatten()
                    .any(|text| fingerprint_of(text).is_none()) =>
            {
                return Err(Error::illegal_argument(format!(
                    "[{key}] takes SHA-256 fingerprints of 64 hexadecimal digits"
                )));
            }
            ("tls.pemtrustedcas_content", SettingValue::One(text)) if !text.is_empty() => {
                read_certificates(text.as_bytes())?;
            }
            ("tls.pemtrustedcas_content", SettingValue::List(_)) => {
                return Err(Error::illegal_argument(format!(
                    "[{key}] takes one text, which may hold several certificates"
                )));
            }
            _ => {}
        }
    }
    for (key, alias, name, _) in remotes() {
        let remote = RemoteSettings::of(settings, alias);
        let required = match name {
            "seeds" | "node_connections" => RemoteMode::Sniff,
            "proxy_address" | "proxy_socket_connections" | "server_name" => RemoteMode::Proxy,
            "skip_unavailable" | "transport.ping_schedule" | "transport.compress"
                if remote.addresses.is_empty() =>
            {
                return Err(Error::illegal_argument(format!(
                    "Cannot configure setting [{key}] if remote cluster is not enabled."
                )));
            }
            _ => continue,
        };
        if remote.mode != required {
            let required = required.as_str().to_uppercase();
            let configured = remote.mode.as_str().to_uppercase();
            return Err(Error::illegal_argument(format!(
                "Setting \"{key}\" cannot be used with the configured \"{PREFIX}{alias}.mode\" [required={required}, configured={configured}]"
            )));
        }
    }
    Ok(())
}

/// Checks the connections in `rest` mode that `settings` touch. Only the configuration of the
/// `node` can give one its URL.
///
/// # Errors
/// The mode without a URL, a URL with another mode or its addresses, or more than one way to
/// authenticate.
pub fn check_rest_remotes(settings: &Settings, node: &Settings) -> Result<()> {
    for (key, _) in settings
        .iter()
        .filter(|(_, value)| **value != SettingValue::Null)
    {
        let Some((alias, name)) = parts(key) else {
            continue;
        };
        let urls = REST_URLS.explicit_for(alias, node).unwrap_or_default();
        let url_key = REST_URLS.key_for(alias);
        let says_rest = name == "mode"
            && settings
                .text(key)
                .is_some_and(|text| text.eq_ignore_ascii_case(REST_MODE));
        // The other modes have no node settings for one alias.
        let is_of_rest = says_rest
            || find(key).is_some_and(|setting| {
                setting.scope == SettingScope::Node && setting.key.contains('*')
            });
        let has = |setting: &Setting<String>| {
            setting
                .explicit_for(alias, node)
                .is_some_and(|text| !text.is_empty())
        };
        let reason = match name {
            "url" if urls.is_empty() => continue,
            _ if is_of_rest && urls.is_empty() => {
                format!("[{key}] needs [{url_key}] in the configuration of each node")
            }
            _ if urls.is_empty() || says_rest => continue,
            "url"
                if [REST_USERNAME, REST_TOKEN_FILE, REST_AWS_REGION]
                    .iter()
                    .filter(|setting| has(setting))
                    .count()
                    > 1 =>
            {
                format!(
                    "[{PREFIX}{alias}] takes only one of [username], [token_file] and [aws.region]"
                )
            }
            "url" if has(&REST_USERNAME) != has(&REST_PASSWORD_FILE) => {
                format!("[{PREFIX}{alias}] needs both [username] and [password_file]")
            }
            "url" => match urls.iter().find_map(|url| http::server_url(url).err()) {
                None => continue,
                Some(error) => format!("[{key}]: {error}"),
            },
            _ if is_of_rest => continue,
            _ => format!(
                "[{key}] cannot be used with [{url_key}], which puts the connection in rest mode"
            ),
        };
        return Err(Error::illegal_argument(reason));
    }
    Ok(())
}

/// Addresses of remote clusters are `host:port`.
fn check_address(address: &str) -> Result<()> {
    let Some((_, port)) = address.rsplit_once(':') else {
        return Err(Error::illegal_argument(format!(
            "remote hosts need to be configured as [host:port], found [{address}] instead"
        )));
    };
    match port.parse::<i32>() {
        Ok(1..) => Ok(()),
        Ok(port) => Err(Error::illegal_argument(format!(
            "port number must be > 0 but was: [{port}]"
        ))),
        Err(_) => Err(Error::IllegalArgument {
            reason: "failed to parse port".into(),
            cause: Some(Box::new(Error::NumberFormat {
                input: port.to_owned(),
            })),
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn settings(body: serde_json::Value) -> Settings {
        Settings::from_json(&json!({"cluster": {"remote": body}})).unwrap()
    }

    #[test]
    fn the_mode_says_which_addresses_count() {
        let both = json!({"seeds": ["a:1", "b:1"], "proxy_address": "p:1", "node_connections": 2});
        let sniff = RemoteSettings::all(&settings(json!({"x": both})));
        assert_eq!(
            (
                sniff["x"].mode,
                sniff["x"].addresses.len(),
                sniff["x"].connections_max
            ),
            (RemoteMode::Sniff, 2, 2)
        );
        let mut both = both;
        both["mode"] = "Proxy".into();
        let proxy = RemoteSettings::all(&settings(json!({"x": both})));
        assert_eq!(
            (proxy["x"].mode, proxy["x"].connections_max),
            (RemoteMode::Proxy, 18)
        );
        assert_eq!(proxy["x"].addresses, ["p:1"]);
        assert!(
            RemoteSettings::all(&settings(json!({"x": {"mode": "proxy", "seeds": ["a:1"]}})))
                .is_empty()
        );
    }

    #[test]
    fn the_node_wide_connection_count_is_the_default_for_a_cluster() {
        let remotes = RemoteSettings::all(&settings(
            json!({"connections_per_cluster": 7, "x": {"seeds": "a:1"}}),
        ));
        assert_eq!(remotes["x"].connections_max, 7);
        assert_eq!(remotes.len(), 1);
    }

    #[test]
    fn no_pings_are_sent_without_a_ping_interval() {
        let ping = |text: &str| {
            let remote = json!({"x": {"seeds": "a:1", "transport.ping_schedule": text}});
            RemoteSettings::all(&settings(remote))["x"].ping_schedule
        };
        assert_eq!(
            (ping("-1"), ping("0"), ping("5s")),
            (None, None, Some(Duration::from_secs(5)))
        );
    }

    #[test]
    fn conflicting_settings_are_rejected() {
        let refused = |body| {
            check_remotes(&settings(json!({"x": body})))
                .unwrap_err()
                .to_string()
        };
        let enabled = "Cannot configure setting [cluster.remote.x.skip_unavailable] if remote cluster is not enabled.";
        assert_eq!(
            refused(json!({"skip_unavailable": true, "seeds": []})),
            enabled
        );
        let other_mode = |name: &str, required: &str, configured: &str| {
            let mode =
                format!("\"cluster.remote.x.mode\" [required={required}, configured={configured}]");
            format!("Setting \"cluster.remote.x.{name}\" cannot be used with the configured {mode}")
        };
        let proxy = json!({"mode": "proxy", "proxy_address": "a:1", "node_connections": 1});
        assert_eq!(
            refused(proxy),
            other_mode("node_connections", "SNIFF", "PROXY")
        );
        assert_eq!(
            refused(json!({"seeds": "a:1", "server_name": "n"})),
            other_mode("server_name", "PROXY", "SNIFF")
        );
        assert_eq!(
            refused(json!({"seeds": ["a:0"]})),
            "port number must be > 0 but was: [0]"
        );
        check_remotes(&settings(json!({"x": {"mode": "proxy", "server_name": "n"}, "y": {"seeds": "a:1", "skip_unavailable": true}})))
            .unwrap();
    }
}

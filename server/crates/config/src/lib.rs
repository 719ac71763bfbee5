//! The configuration of a node: a file, the environment and the command line, in rising precedence.
//!
//! - *What it is*: the settings of one process, each with its origin.
//! - *Types to know*: [`Config`], [`ConfigSources`], [`PortRange`].
//! - **Invariants**: values are validated against the settings catalogue; nothing changes after the
//!   start.
//! - *How it fails*: [`Error::Settings`], which lists everything that must change, each with its
//!   origin.
//! - *How it is tested*: unit tests, and `tandem config` in the process tests.
#![warn(missing_docs)]

mod checks;
pub mod data_folder;
mod image;
mod lines;
mod load;
mod placeholders;
mod variables;
mod yaml;

use load::Loader;
use std::collections::BTreeMap;
use std::fmt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tandem_common::error::{Error, Result};
use tandem_common::settings::catalogue::{
    ACCEPT_OLD_METADATA, CLUSTER_NAME, DATA_PATH, DISCOVERY_TYPE, HTTP_BIND_HOST, HTTP_HOST,
    HTTP_PORT, HTTP_PUBLISH_HOST, HTTP_PUBLISH_PORT, INITIAL_CLUSTER_MANAGER_NODES,
    INITIAL_MASTER_NODES, MAX_CONTENT_LENGTH, MAX_HEADER_SIZE, NETWORK_BIND_HOST, NETWORK_HOST,
    NETWORK_PUBLISH_HOST, NODE_ATTRIBUTES, NODE_DATA, NODE_INGEST, NODE_MASTER, NODE_NAME,
    NODE_REMOTE_CLIENT, NODE_ROLES, PUBLISH_HOST, SECURITY_DISABLED, SEED_HOSTS,
    TRANSPORT_BIND_HOST, TRANSPORT_HOST, TRANSPORT_PORT, TRANSPORT_PUBLISH_PORT, is_foreign,
    of_configuration,
};
use tandem_common::settings::{
    Definition, Effect, Setting, SettingScope, SettingSource, SettingValue, Settings,
};
use tandem_tls::{JoinToken, Port, Tls};

/// Where settings come from.
#[derive(Clone, Debug, Default)]
pub struct ConfigSources {
    /// The configuration file. Defaults to `opensearch.yml` in `$OPENSEARCH_PATH_CONF`, the working
    /// directory or OpenSearch's image.
    pub file: Option<PathBuf>,
    /// The environment variables.
    pub environment: Vec<(String, String)>,
    /// `key=value`, from the command line.
    pub overrides: Vec<String>,
    /// Whether to listen beyond loopback without TLS and authentication.
    pub insecure: bool,
    /// Whether a node is about to start, so that the files and folders that the settings name are
    /// checked too.
    pub starts_node: bool,
}

/// Where one value comes from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Origin {
    /// The built-in default.
    Default,
    /// A line of a file.
    File(PathBuf, usize),
    /// An environment variable.
    Environment(String),
    /// The command line.
    CommandLine,
}

impl fmt::Display for Origin {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Origin::Default => f.write_str("default"),
            Origin::File(path, line) => write!(f, "{}:{line}", path.display()),
            Origin::Environment(name) => write!(f, "environment {name}"),
            Origin::CommandLine => f.write_str("command line"),
        }
    }
}

/// Ports to try in order; both ends included. 0 lets the system choose.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PortRange {
    /// The first port.
    pub first: u16,
    /// The last port.
    pub last: u16,
}

/// The settings of this process.
#[derive(Clone, Debug, Default)]
pub struct Config {
    entries: BTreeMap<String, (SettingValue, Origin)>,
    /// The file that was read.
    file: Option<PathBuf>,
    /// The configuration folder, if it was named rather than a file.
    folder: Option<PathBuf>,
    /// Whether the data folder was created before feature level 7. Such a node keeps the defaults
    /// that it had.
    pub is_upgraded: bool,
    /// Whether the node may listen beyond loopback without TLS and authentication.
    pub insecure: bool,
    /// Warnings about settings and variables that have no effect.
    pub warnings: Vec<String>,
    /// The variables in the environment that have an effect only on a secured node.
    pub security_variables: Vec<String>,
    /// The token with which the node fetches the certificate authority of its cluster. Not a
    /// setting, so that no API shows it.
    pub join_token: Option<JoinToken>,
    /// The node's TLS. The server sets it before it opens a secured node.
    pub tls: Option<Arc<Tls>>,
}

/// The settings that `node.roles` has replaced, each with its role.
const LEGACY_ROLES: [(Setting<bool>, &str); 4] = [
    (NODE_MASTER, "cluster_manager"),
    (NODE_DATA, "data"),
    (NODE_INGEST, "ingest"),
    (NODE_REMOTE_CLIENT, "remote_cluster_client"),
];

impl Config {
    /// Reads every source.
    ///
    /// # Errors
    /// [`Error::Settings`] for a malformed file, or with all unknown keys and invalid values.
    pub fn load(sources: &ConfigSources) -> Result<Config> {
        Loader::new(sources).load()
    }

    /// Records that users must sign in.
    pub fn require_sign_in(&mut self) {
        self.entries
            .entry(SECURITY_DISABLED.key.to_owned())
            .or_insert((SettingValue::Null, Origin::Default))
            .0 = SettingValue::One("false".into());
    }

    /// Records that the node has TLS but no users.
    pub fn without_sign_in(&mut self) {
        self.entries.remove(SECURITY_DISABLED.key);
    }

    /// Builds a configuration from these settings only, for an embedded node.
    ///
    /// # Errors
    /// As [`Config::load`].
    pub fn of<K: AsRef<str>, V: Into<String>>(
        values: impl IntoIterator<Item = (K, V)>,
    ) -> Result<Config> {
        let given = values.into_iter().map(|(key, value)| {
            (
                key.as_ref().to_owned(),
                SettingValue::One(value.into()),
                Origin::CommandLine,
            )
        });
        Loader::new(&ConfigSources::default()).only(given.collect())
    }

    /// Every setting that was set, without the defaults.
    pub fn settings(&self) -> Settings {
        self.entries
            .iter()
            .map(|(key, (value, _))| (key.clone(), value.clone()))
            .collect()
    }

    /// Returns every effective value with its origin, defaults included, sorted by key.
    pub fn effective(&self) -> Vec<(String, SettingValue, Origin)> {
        let mut all: BTreeMap<String, (SettingValue, Origin)> = listed()
            .filter(|setting| !setting.key.contains('*') && setting.key != INITIAL_MASTER_NODES.key)
            .map(|setting| {
                (
                    setting.key.to_owned(),
                    (
                        SettingValue::One(setting.default.to_owned()),
                        Origin::Default,
                    ),
                )
            })
            .collect();
        all.extend(self.entries.clone());
        all.into_iter()
            .map(|(key, (value, origin))| (key, value, origin))
            .collect()
    }

    /// `cluster.name`.
    pub fn cluster_name(&self) -> String {
        CLUSTER_NAME.get(self)
    }

    /// `node.name`, or else the host name. A node of an earlier release, or an embedded one, may
    /// have neither.
    pub fn node_name(&self) -> Option<String> {
        Some(NODE_NAME.get(self)).filter(|name| !name.is_empty())
    }

    /// `node.roles`.
    pub fn node_roles(&self) -> Vec<String> {
        let of_legacy = || {
            LEGACY_ROLES
                .iter()
                .filter(|(setting, _)| setting.get(self))
                .map(|(_, role)| (*role).to_owned())
                .collect()
        };
        NODE_ROLES.explicit(self).unwrap_or_else(of_legacy)
    }

    /// The labels under `node.attr.`, without that prefix.
    pub fn node_attributes(&self) -> BTreeMap<String, String> {
        let names = self
            .entries
            .keys()
            .filter_map(|key| key.strip_prefix(NODE_ATTRIBUTES.prefix()));
        names
            .map(|name| {
                (
                    name.to_owned(),
                    NODE_ATTRIBUTES.explicit_for(name, self).unwrap_or_default(),
                )
            })
            .collect()
    }

    /// Returns the configuration file that was read.
    pub fn file(&self) -> Option<&Path> {
        self.file.as_deref()
    }

    /// Returns the directory of the configuration file, or `./config` if there is none.
    pub fn folder(&self) -> PathBuf {
        Path::new(".").join(
            self.folder
                .as_deref()
                .or_else(|| self.file.as_deref()?.parent())
                .unwrap_or(Path::new("config")),
        )
    }

    /// `path.data`.
    pub fn data_path(&self) -> PathBuf {
        PathBuf::from(DATA_PATH.get(self))
    }

    /// The names, addresses and special values such as `_site_` that a port is bound to.
    pub fn bind_hosts(&self, port: Port) -> Vec<String> {
        let settings = match port {
            Port::Http => [HTTP_BIND_HOST, HTTP_HOST, NETWORK_BIND_HOST, NETWORK_HOST],
            Port::Transport => [
                TRANSPORT_BIND_HOST,
                TRANSPORT_HOST,
                NETWORK_BIND_HOST,
                NETWORK_HOST,
            ],
        };
        let given = settings
            .iter()
            .map(|setting| self.hosts(setting))
            .find(|hosts| !hosts.is_empty());
        given.unwrap_or_else(|| vec![NETWORK_HOST.default.to_owned()])
    }

    /// The hosts among which the address that others are told is chosen. Empty if that follows from
    /// the bound addresses.
    pub fn publish_hosts(&self, port: Port) -> Vec<String> {
        let (own, published): (_, &[Setting<String>]) = match port {
            Port::Http => (self.hosts(&HTTP_HOST), &[HTTP_PUBLISH_HOST, PUBLISH_HOST]),
            Port::Transport => (self.hosts(&TRANSPORT_HOST), &[PUBLISH_HOST]),
        };
        let general = if own.is_empty() {
            self.hosts(&NETWORK_HOST)
        } else {
            Vec::new()
        };
        let is_specific = |hosts: &Vec<String>| {
            hosts
                .iter()
                .any(|host| !["0", "0.0.0.0", "::"].contains(&host.as_str()))
        };
        let given = published
            .iter()
            .map(|setting| self.hosts(setting))
            .chain([own, self.hosts(&NETWORK_PUBLISH_HOST), general])
            .find(is_specific);
        given
            .filter(|hosts| *hosts != self.bind_hosts(port))
            .unwrap_or_default()
    }

    /// The port that others are told, if it is not the bound one.
    pub fn publish_port(&self, port: Port) -> Option<u16> {
        let setting = if port == Port::Http {
            HTTP_PUBLISH_PORT
        } else {
            TRANSPORT_PUBLISH_PORT
        };
        u16::try_from(setting.get(self))
            .ok()
            .filter(|port| *port > 0)
    }

    fn hosts(&self, setting: &Setting<String>) -> Vec<String> {
        let text = setting.explicit(self).unwrap_or_default();
        text.split(',')
            .map(|host| host.trim().trim_matches(['[', ']']).to_owned())
            .filter(|host| !host.is_empty())
            .collect()
    }

    /// `http.port`.
    ///
    /// # Errors
    /// The value is neither a port nor a port range.
    pub fn http_ports(&self) -> Result<PortRange> {
        PortRange::parse(HTTP_PORT.key, &HTTP_PORT.get(self))
    }

    /// `transport.port`.
    ///
    /// # Errors
    /// The value is neither a port nor a port range.
    pub fn transport_ports(&self) -> Result<PortRange> {
        PortRange::parse(TRANSPORT_PORT.key, &TRANSPORT_PORT.get(self))
    }

    /// `discovery.seed_hosts`.
    pub fn seed_hosts(&self) -> Vec<String> {
        SEED_HOSTS.get(self)
    }

    /// `discovery.accept_old_metadata`.
    pub fn accepts_old_metadata(&self) -> bool {
        ACCEPT_OLD_METADATA.get(self)
    }

    /// `cluster.initial_cluster_manager_nodes`.
    pub fn initial_cluster_manager_nodes(&self) -> Vec<String> {
        INITIAL_CLUSTER_MANAGER_NODES.get(self)
    }

    /// Whether the node forms a cluster alone at once: `discovery.type` is `single-node`, or it is
    /// unset and there are no seed hosts or initial cluster manager nodes.
    pub fn is_single_node(&self) -> bool {
        match DISCOVERY_TYPE.get(self).as_str() {
            "single-node" => true,
            "" => self.seed_hosts().is_empty() && self.initial_cluster_manager_nodes().is_empty(),
            _ => false,
        }
    }

    /// `http.max_content_length`, in bytes.
    pub fn http_content_bytes_max(&self) -> usize {
        usize::try_from(MAX_CONTENT_LENGTH.get(self))
            .unwrap_or_else(|_| MAX_CONTENT_LENGTH.default_value() as usize)
    }

    /// `http.max_header_size`, in bytes.
    pub fn http_header_bytes_max(&self) -> usize {
        usize::try_from(MAX_HEADER_SIZE.get(self))
            .unwrap_or_else(|_| MAX_HEADER_SIZE.default_value() as usize)
    }
}

impl PortRange {
    /// Parses `9200` or `9200-9300` for the setting `key`.
    ///
    /// # Errors
    /// [`Error::Settings`] for anything else.
    pub fn parse(key: &str, text: &str) -> Result<PortRange> {
        let broken = || Error::Settings {
            reason: format!("[{key}] takes a port or a range such as 9200-9300, not [{text}]"),
        };
        let port = |part: &str| part.trim().parse::<u16>().map_err(|_| broken());
        let (first, last) = match text.split_once('-') {
            Some((first, last)) => (port(first)?, port(last)?),
            None => (port(text)?, port(text)?),
        };
        if first > last {
            return Err(broken());
        }
        Ok(PortRange { first, last })
    }
}

impl SettingSource for Config {
    fn setting(&self, key: &str) -> Option<&SettingValue> {
        self.entries
            .get(key)
            .map(|(value, _)| value)
            .filter(|value| **value != SettingValue::Null)
    }
}

/// Returns the settings to list with their defaults: the node settings but for OpenSearch's tuning,
/// and the cluster settings that take effect.
fn listed() -> impl Iterator<Item = &'static Definition> {
    of_configuration().filter(|setting| {
        (setting.scope == SettingScope::Node && !is_foreign(setting))
            || setting.effect == Effect::Obeyed
    })
}

#[cfg(test)]
mod tests {
    use super::variables::key_of_variable;
    use super::*;
    use tandem_common::env::fs;

    fn sources(environment: &[(&str, &str)], overrides: &[&str]) -> ConfigSources {
        ConfigSources {
            environment: environment
                .iter()
                .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
                .collect(),
            overrides: overrides.iter().map(|text| (*text).to_owned()).collect(),
            ..ConfigSources::default()
        }
    }

    #[test]
    fn the_command_line_beats_the_environment_which_beats_the_file() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("o.yml");
        fs::write_durably(
            &path,
            b"cluster.name: file\nnode.name: file\nhttp:\n  port: 1\n",
        )
        .unwrap();
        let mut sources = sources(
            &[("cluster.name", "env"), ("TANDEM_NODE_NAME", "env")],
            &["cluster.name=line"],
        );
        sources.file = Some(path.clone());
        let config = Config::load(&sources).unwrap();
        assert_eq!(
            (
                config.cluster_name().as_str(),
                config.node_name().as_deref()
            ),
            ("line", Some("env"))
        );
        assert_eq!(
            config.http_ports().unwrap(),
            PortRange { first: 1, last: 1 }
        );
        let origins: Vec<(String, Origin)> = config
            .effective()
            .into_iter()
            .map(|(key, _, origin)| (key, origin))
            .collect();
        assert!(origins.contains(&("cluster.name".into(), Origin::CommandLine)));
        assert!(origins.contains(&("http.port".into(), Origin::File(path, 4))));
        assert!(origins.contains(&("transport.port".into(), Origin::Default)));
    }

    #[test]
    fn an_unknown_key_is_refused_with_the_nearest_one() {
        let error = Config::load(&sources(&[], &["cluster.nmae=x"])).unwrap_err();
        assert_eq!(
            error.to_string(),
            "unknown setting [cluster.nmae] (command line) did you mean [cluster.name]?"
        );
        assert!(Config::load(&sources(&[("discovery.seed_host", "a")], &[])).is_err());
        assert!(Config::load(&sources(&[("java.home", "a")], &[])).is_ok());
    }

    #[test]
    fn an_environment_variable_maps_to_its_setting_key() {
        for (name, key) in [
            ("CLUSTER_NAME", Some("cluster.name")),
            (
                "CLUSTER_REMOTE_LEADER_SEEDS",
                Some("cluster.remote.leader.seeds"),
            ),
            (
                "CLUSTER_REMOTE_MY_LEADER_PROXY_ADDRESS",
                Some("cluster.remote.my_leader.proxy_address"),
            ),
            ("DISCOVERY_SEED_HOSTS", Some("discovery.seed_hosts")),
            ("NODE_ATTR_RACK", Some("node.attr.rack")),
            (
                "CLUSTER_ROUTING_ALLOCATION_DISK_WATERMARK_LOW",
                Some("cluster.routing.allocation.disk.watermark.low"),
            ),
            ("PORT_9200_TCP", None),
        ] {
            assert_eq!(key_of_variable(name).as_deref(), key, "{name}");
        }
        let config = Config::load(&sources(&[("TANDEM_PORT_9200_TCP", "x")], &[])).unwrap();
        assert_eq!(config.warnings.len(), 1);
    }

    #[test]
    fn invalid_values_are_rejected_at_startup() {
        for text in [
            "http.port=x",
            "http.port=9-1",
            "http.port=70000",
            "discovery.type=many",
            "http.max_content_length=5",
            "nonsense",
        ] {
            assert!(Config::load(&sources(&[], &[text])).is_err(), "{text}");
        }
    }

    #[test]
    fn secrets_in_the_environment_do_not_become_settings() {
        let token = format!("{}.hush", "0".repeat(64));
        let config = Config::load(&sources(
            &[
                ("OPENSEARCH_INITIAL_ADMIN_PASSWORD", "hush"),
                ("TANDEM_JOIN_TOKEN", &token),
            ],
            &[],
        ))
        .unwrap();
        assert_eq!(
            config.security_variables,
            ["OPENSEARCH_INITIAL_ADMIN_PASSWORD"]
        );
        assert!(
            config.join_token.is_some() && !format!("{config:?}").contains("hush"),
            "{config:?}"
        );
    }

    #[test]
    fn keystores_and_encrypted_keys_are_refused_without_their_values() {
        for (key, value, part) in [
            ("ssl.http.keystore_filepath", "a.jks", "PEM"),
            ("ssl.transport.pemkey_password", "hush", "encrypted"),
        ] {
            let error = Config::of([(format!("plugins.security.{key}"), value)])
                .unwrap_err()
                .to_string();
            assert!(error.contains(part) && !error.contains("hush"), "{error}");
        }
    }

    #[test]
    fn a_list_may_be_given_with_commas_or_brackets() {
        for text in [
            "discovery.seed_hosts=a:1,b:2",
            "discovery.seed_hosts=[\"a:1\", \"b:2\"]",
        ] {
            let config = Config::load(&sources(&[], &[text])).unwrap();
            assert_eq!(config.seed_hosts(), ["a:1", "b:2"]);
            assert!(!config.is_single_node());
        }
        assert!(Config::default().is_single_node());
    }

    #[test]
    fn a_setting_without_effect_only_causes_a_warning() {
        for (key, value) in [
            ("path.logs", "logs"),
            ("search.nosuch", "1"),
            ("bootstrap.memory_lock", "true"),
        ] {
            let warnings = Config::of([(key, value)]).unwrap().warnings;
            assert!(
                matches!(&warnings[..], [warning] if warning.contains(key)),
                "{warnings:?}"
            );
        }
    }
}

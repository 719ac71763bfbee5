//! Builds a [`Config`] from its sources, and collects everything that is wrong with them.
//!
//! A node whose data folder is of an earlier release must start as it did. For it, what that
//! release did not read is not read, and what it did not check only warns.

use super::image::{self, Image};
use super::{
    Config, ConfigSources, Origin, checks, data_folder, lines, placeholders, variables, yaml,
};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use tandem_common::env::{fs, net};
use tandem_common::error::{Error, Result};
use tandem_common::settings::catalogue::{
    ALLOW_DEMO_CERTIFICATES, CLUSTER_NAME, DATA_PATH, HTTP_BIND_HOST, HTTP_HOST,
    INITIAL_CLUSTER_MANAGER_NODES, INITIAL_MASTER_NODES, NETWORK_BIND_HOST, NETWORK_HOST,
    NODE_NAME, OLD_SEED_HOSTS, OLD_TRANSPORT_PORT, SECURITY_DISABLED, SEED_HOSTS, TRANSPORT_HOST,
    TRANSPORT_PORT, of_configuration,
};
use tandem_common::settings::{self, Definition, SettingKind, SettingValue};
use tandem_tls::JoinToken;

const FILE_NAME: &str = "opensearch.yml";
/// The prefix that the security settings had in Open Distro, and the one that they have now.
const SECURITY_PREFIXES: (&str, &str) = ("opendistro_security.", "plugins.security.");
/// The files that OpenSearch's installer makes for a trial.
const DEMO_CERTIFICATES: [&str; 3] = ["esnode.pem", "esnode-key.pem", "root-ca.pem"];

/// The index settings that OpenSearch also takes from a node's configuration, as defaults.
const INDEX_DEFAULTS: [&str; 4] = [
    "index.codec",
    "index.composite_store.type",
    "index.recovery.type",
    "index.store.",
];

/// A setting as a source gives it.
pub(crate) type Given = (String, SettingValue, Origin);

pub(crate) struct Loader<'a> {
    sources: &'a ConfigSources,
    image: Option<Image>,
    config: Config,
    /// What must change before a node can start.
    problems: Vec<String>,
}

impl<'a> Loader<'a> {
    pub(crate) fn new(sources: &'a ConfigSources) -> Self {
        let config = Config {
            insecure: sources.insecure,
            ..Config::default()
        };
        Self {
            sources,
            image: variable(sources, image::VARIABLE).map(Image::at),
            config,
            problems: Vec::new(),
        }
    }

    /// Reads every source.
    pub(crate) fn load(mut self) -> Result<Config> {
        let mut above_file = self.variables()?;
        above_file.extend(self.overrides());
        let usual_file = self
            .sources
            .file
            .clone()
            .or_else(|| Some(PathBuf::from(FILE_NAME)).filter(|path| fs::exists(path)));
        let former_data = self.former_data(usual_file.as_deref(), &above_file);
        let stays = data_folder::is_of_earlier_release(Path::new(&former_data));
        self.config.is_upgraded = stays;

        let mut given = match self.choose_file(usual_file) {
            Some(path) => self.file(&path)?,
            None => Vec::new(),
        };
        given.extend(above_file);
        self.merge(given);
        let unresolved = self.resolve_placeholders(Path::new(&former_data));
        self.choose_data(stays.then_some(former_data));
        self.config.is_upgraded = data_folder::is_of_earlier_release(&self.config.data_path());
        self.report_new(unresolved);
        self.check_entries();
        self.add_defaults();
        self.replace_demo_certificates();
        self.report_new(checks::values(&self.config));
        self.config
            .warnings
            .extend(checks::idle_roles(&self.config));
        let ports = [self.config.http_ports(), self.config.transport_ports()];
        self.problems.extend(
            ports
                .into_iter()
                .filter_map(|ports| Some(ports.err()?.to_string())),
        );
        if self.sources.starts_node {
            self.problems.extend(checks::start(&self.config));
            // On its own, this is left to the check of the addresses that were really bound.
            if !self.problems.is_empty() {
                self.problems
                    .extend(checks::open_beyond_loopback(&self.config));
            }
        }
        self.finish()
    }

    /// Takes these settings and no others.
    pub(crate) fn only(mut self, given: Vec<Given>) -> Result<Config> {
        self.merge(given);
        self.check_entries();
        self.finish()
    }

    fn finish(mut self) -> Result<Config> {
        let reason = match self.problems.len() {
            0 => return Ok(self.config),
            1 => self.problems.remove(0),
            count => format!(
                "{count} things in the configuration must change:\n  - {}",
                self.problems.join("\n  - ")
            ),
        };
        Err(Error::Settings { reason })
    }

    /// Reports the findings of checks that earlier releases did not make.
    fn report_new(&mut self, findings: Vec<String>) {
        if self.config.is_upgraded {
            self.config.warnings.extend(findings)
        } else {
            self.problems.extend(findings)
        }
    }

    fn variables(&mut self) -> Result<Vec<Given>> {
        let mut environment = self.sources.environment.clone();
        let mut given = Vec::new();
        environment.sort();
        for (name, value) in environment {
            let ignored = || format!("the variable {name} is not a setting and was ignored");
            let key = if name.contains("_INITIAL_ADMIN_PASSWORD")
                || (name == "DISABLE_SECURITY_PLUGIN" && value == "false")
            {
                if !value.is_empty() {
                    self.config.security_variables.push(name.clone());
                }
                None
            } else if name == "DISABLE_SECURITY_PLUGIN" && value == "true" {
                Some(SECURITY_DISABLED.key.to_owned())
            } else if name == "TANDEM_JOIN_TOKEN" {
                self.config.join_token = (!value.is_empty())
                    .then(|| JoinToken::parse(&value))
                    .transpose()?;
                None
            } else if let Some(rest) = name.strip_prefix("TANDEM_")
                && !variables::NOT_SETTINGS.contains(&name.as_str())
            {
                let key = variables::key_of_variable(rest);
                // Not an error: Kubernetes injects such variables for a service named `tandem`.
                if key.is_none() {
                    self.config.warnings.push(ignored());
                }
                key
            } else if variables::has_form_of_setting(&name) {
                let is_meant = self.image.is_some() || variables::is_meant_as_setting(&name);
                if !is_meant {
                    self.config.warnings.push(ignored());
                }
                is_meant.then(|| name.clone())
            } else {
                None
            };
            let Some(key) = key else { continue };
            let takes_list = key.ends_with("host")
                || definition(&key).is_some_and(|setting| setting.kind == SettingKind::List);
            let list = (takes_list && value.starts_with('['))
                .then(|| lines::read_value(&value, 0).ok())
                .flatten();
            given.push((
                key,
                list.unwrap_or(SettingValue::One(value)),
                Origin::Environment(name),
            ));
        }
        Ok(given)
    }

    fn overrides(&mut self) -> Vec<Given> {
        let mut given = Vec::new();
        for text in &self.sources.overrides {
            match text.split_once('=') {
                Some((key, value)) => {
                    let value = lines::read_value(value.trim(), 0)
                        .unwrap_or_else(|_| SettingValue::One(value.into()));
                    given.push((key.trim().to_owned(), value, Origin::CommandLine));
                }
                None => self
                    .problems
                    .push(format!("-E takes key=value, not [{text}]")),
            }
        }
        given
    }

    /// Returns the data folder that an earlier release would use with these sources.
    fn former_data(&self, file: Option<&Path>, above_file: &[Given]) -> String {
        let of_file = || {
            let text = String::from_utf8(fs::read(file?).ok()?).ok()?;
            let text = text.trim_start_matches('\u{feff}');
            // The file may have been rewritten since the upgrade.
            let settings = lines::parse(text).ok().or_else(|| yaml::parse(text).ok())?;
            settings
                .iter()
                .rfind(|(key, ..)| key == DATA_PATH.key)
                .map(|(_, value, _)| text_of(value))
        };
        // The earlier image set the variable `path.data`, which took precedence over
        // `TANDEM_PATH_DATA`.
        let had_effect = |origin: &Origin| {
            self.image.is_none()
                || !matches!(origin, Origin::Environment(name) if name != DATA_PATH.key)
        };
        let given = above_file
            .iter()
            .rfind(|(key, _, origin)| key == DATA_PATH.key && had_effect(origin))
            .map(|(_, value, _)| text_of(value));
        let of_image = || Some(self.image.as_ref()?.own_data().display().to_string());
        given
            .or_else(of_image)
            .or_else(of_file)
            .unwrap_or_else(|| DATA_PATH.default.to_owned())
    }

    /// Returns the file to read, and notes the configuration folder if OpenSearch's conventions
    /// name one.
    fn choose_file(&mut self, usual: Option<PathBuf>) -> Option<PathBuf> {
        if self.sources.file.is_some() {
            return usual;
        }
        let named = variable(self.sources, "OPENSEARCH_PATH_CONF").map(PathBuf::from);
        let mounted = || {
            if usual.is_none() {
                self.image.as_ref()?.configuration()
            } else {
                None
            }
        };
        let Some(folder) = named.or_else(mounted) else {
            return usual;
        };

        let file = folder.join(FILE_NAME);
        if self.config.is_upgraded {
            let folder = folder.display();
            let file = file.display();
            self.config.warnings.push(format!(
                "[{folder}] is not read, as before the upgrade: it could change this node's name, data or security. To use it, set \
                 TANDEM_CONFIG={file}"
            ));
            return usual;
        }
        if let Err(error) = fs::canonicalize(&folder).and_then(|folder| fs::list(&folder)) {
            self.problems.push(format!(
                "the configuration folder of OPENSEARCH_PATH_CONF cannot be used: {error}"
            ));
        }
        self.config.folder = Some(folder);
        fs::exists(&file).then_some(file)
    }

    fn file(&mut self, path: &Path) -> Result<Vec<Given>> {
        self.config.file = Some(path.to_owned());
        let bytes = fs::read(path)?;
        let name = path.display();
        let text = std::str::from_utf8(&bytes).map_err(|_| Error::Settings {
            reason: format!("[{name}] is not UTF-8"),
        })?;
        let text = text.trim_start_matches('\u{feff}');
        let found = match (yaml::parse(text), lines::parse(text)) {
            (Ok(new), Ok(old)) if self.config.is_upgraded => {
                let differs = old.iter().filter(|(key, value, _)| {
                    !new.iter().any(|other| other.0 == *key && other.1 == *value)
                });
                let warning = |(key, _, line): &(String, SettingValue, usize)| {
                    format!(
                        "[{key}] ({name}:{line}) is read as before the upgrade; as YAML it would have another value"
                    )
                };
                self.config.warnings.extend(differs.map(warning));
                old
            }
            (Ok(new), _) => new,
            (Err(error), Ok(old)) => {
                self.config.warnings.push(format!(
                    "[{name}] is read line by line, because it is not valid YAML: {error}"
                ));
                old
            }
            (Err(error), Err(_)) => {
                return Err(Error::Settings {
                    reason: format!("[{name}] is not valid YAML: {error}"),
                });
            }
        };
        Ok(found
            .into_iter()
            .map(|(key, value, line)| (key, value, Origin::File(path.to_owned(), line)))
            .collect())
    }

    /// Keeps the last value of each setting, under its present name.
    fn merge(&mut self, given: Vec<Given>) {
        let renamed = [
            (INITIAL_MASTER_NODES.key, INITIAL_CLUSTER_MANAGER_NODES.key),
            (OLD_SEED_HOSTS.key, SEED_HOSTS.key),
            (OLD_TRANSPORT_PORT.key, TRANSPORT_PORT.key),
        ];
        for (key, value, origin) in given {
            let is_variable = matches!(origin, Origin::Environment(_));
            // Compose passes a variable that has no value as an empty one, and OpenSearch's image
            // skips it.
            if is_variable && text_of(&value).is_empty() && checked(&key, &value, &origin).is_err()
            {
                continue;
            }
            let key = match (
                key.strip_prefix(SECURITY_PREFIXES.0),
                renamed.iter().find(|(old, _)| *old == key),
            ) {
                (Some(rest), _) if !(is_variable && self.config.is_upgraded) => {
                    format!("{}{rest}", SECURITY_PREFIXES.1)
                }
                (_, Some((_, new))) => (*new).to_owned(),
                _ => key.clone(),
            };
            self.config.entries.insert(key, (value, origin));
        }
    }

    /// Returns the placeholders that have no value. They stay as they are.
    fn resolve_placeholders(&mut self, former_data: &Path) -> Vec<String> {
        let texts: BTreeMap<String, String> = self
            .config
            .entries
            .iter()
            .map(|(key, (value, _))| (key.clone(), text_of(value)))
            .collect();
        let environment = &self.sources.environment;
        let lookup = |name: &str| {
            let variable = environment
                .iter()
                .find(|(known, _)| known == name)
                .map(|(_, value)| value);
            // OpenSearch's start script exports the host name.
            variable
                .or_else(|| texts.get(name))
                .cloned()
                .or_else(|| (name == "HOSTNAME").then(net::host_name).flatten())
        };
        let mut unresolved = Vec::new();
        let mut emptied = BTreeSet::new();
        for (key, (value, origin)) in &mut self.config.entries {
            let is_name = key == NODE_NAME.key || key == CLUSTER_NAME.key;
            match placeholders::resolve(value, &lookup) {
                Ok(resolved) if resolved == *value => {}
                Ok(_)
                    if is_name
                        && self.config.is_upgraded
                        && data_folder::mentions(former_data, &text_of(value)) =>
                {
                    self.config.warnings.push(format!("the placeholder in [{key}] ({origin}) is not replaced, so that the name stays"));
                }
                Ok(SettingValue::One(text)) if text.is_empty() => _ = emptied.insert(key.clone()),
                Ok(resolved) => *value = resolved,
                Err(reason) => unresolved.push(format!("{reason} ({key}, {origin})")),
            }
        }
        self.config.entries.retain(|key, _| !emptied.contains(key));
        unresolved
    }

    /// Settles `path.data`. `former` is the folder of an earlier release, which the node keeps.
    fn choose_data(&mut self, former: Option<String>) {
        let given = self.config.entries.get(DATA_PATH.key).cloned();
        let paths = given.as_ref().map(|(value, _)| text_of(value));
        let first = paths
            .as_deref()
            .map(|paths| paths.split(',').next().unwrap_or(paths).trim().to_owned());
        let is_above_file = matches!(
            given,
            Some((_, Origin::Environment(_) | Origin::CommandLine))
        );
        let image = if is_above_file {
            None
        } else {
            self.image.as_ref()
        };
        let of_image = image.map(|image| image.data(first.as_deref()).display().to_string());
        let Some(chosen) = former
            .or(of_image)
            .or(first)
            .filter(|chosen| Some(chosen) != paths.as_ref())
        else {
            return;
        };
        if let Some(paths) = paths {
            self.config.warnings.push(format!(
                "the data folder is [{chosen}], although [{DATA_PATH}] is [{paths}]: see docs/reference/deployment/configuration.md"
            ));
        } else if let Some(unused) = self
            .image
            .as_ref()
            .and_then(Image::mounted_data)
            .filter(|mounted| mounted != Path::new(&chosen))
        {
            self.config.warnings.push(format!(
                "[{}] is not used, because this node's data is in [{chosen}]",
                unused.display()
            ));
        }
        self.set_default(DATA_PATH.key, chosen);
    }

    fn check_entries(&mut self) {
        let is_open = SECURITY_DISABLED.explicit(&self.config) == Some(true);
        for (key, (value, origin)) in std::mem::take(&mut self.config.entries) {
            let is_new_check = self.config.is_upgraded
                && matches!(origin, Origin::Environment(_))
                && !variables::was_always_checked(&key);
            match checked(&key, &value, &origin) {
                Ok(setting) => {
                    self.config
                        .warnings
                        .extend(setting.warning_at_start(&key, &value));
                    self.config.entries.insert(key, (value, origin));
                }
                Err(_)
                    if is_open
                        && key.starts_with("plugins.security.ssl.")
                        && definition(&key).is_some() =>
                {
                    self.config.warnings.push(format!(
                        "setting [{key}] has no effect. Security is turned off."
                    ));
                }
                Err(_) if INDEX_DEFAULTS.iter().any(|prefix| key.starts_with(prefix)) => {
                    self.config.warnings.push(format!(
                        "setting [{key}] has no effect. Index settings belong in an index template."
                    ));
                }
                // Earlier releases accepted anything under `search.`, and their configurations must
                // keep working.
                Err(problem) if is_new_check || key.starts_with("search.") => {
                    self.config.warnings.push(format!("ignored: {problem}"))
                }
                Err(problem) => self.problems.push(problem),
            }
        }
    }

    /// Adds the defaults that depend on the machine.
    fn add_defaults(&mut self) {
        if self.config.is_upgraded {
            return;
        }
        if self.config.node_name().is_none()
            && let Some(name) = net::host_name()
        {
            self.set_default(NODE_NAME.key, name);
        }
        // The file in OpenSearch's image sets this, and the services that keep that file rely on
        // it.
        let is_swapped = |image: &Image| {
            image.mounted_data().is_some()
                || variables::OF_OPENSEARCH_IMAGE
                    .iter()
                    .any(|name| variable(self.sources, name).is_some())
        };
        let hosts = [
            NETWORK_HOST,
            NETWORK_BIND_HOST,
            HTTP_HOST,
            HTTP_BIND_HOST,
            TRANSPORT_HOST,
        ];
        let is_chosen = self.config.file.is_some()
            || hosts
                .iter()
                .any(|host| host.explicit(&self.config).is_some());
        if !is_chosen && self.image.as_ref().is_some_and(is_swapped) {
            self.set_default(NETWORK_HOST.key, "0.0.0.0".to_owned());
            let warning = format!(
                "[{NETWORK_HOST}] is 0.0.0.0, as in OpenSearch's image: whoever reaches the container reaches this node"
            );
            if self.config.insecure {
                self.config.warnings.push(warning);
            }
        }
    }

    /// Lets a node generate its certificates where OpenSearch's installer would have supplied those
    /// of its demo.
    fn replace_demo_certificates(&mut self) {
        let named: Vec<String> = checks::PEM_FILES
            .iter()
            .filter_map(|setting| setting.explicit(&self.config))
            .collect();
        let is_missing_demo = |name: &String| {
            DEMO_CERTIFICATES.contains(&name.as_str())
                && !fs::exists(&self.config.folder().join(name))
        };
        let is_wanted = ALLOW_DEMO_CERTIFICATES.get(&self.config)
            && SECURITY_DISABLED.explicit(&self.config) != Some(true);
        if !is_wanted || named.is_empty() || !named.iter().all(is_missing_demo) {
            return;
        }
        self.config
            .entries
            .retain(|key, _| checks::PEM_FILES.iter().all(|setting| setting.key != key));
        self.config.require_sign_in();
        self.config.warnings.push(
            "the demo certificates of OpenSearch are not there, so this node makes its own"
                .to_owned(),
        );
    }

    fn set_default(&mut self, key: &str, value: String) {
        self.config
            .entries
            .insert(key.to_owned(), (SettingValue::One(value), Origin::Default));
    }
}

fn variable<'a>(sources: &'a ConfigSources, name: &str) -> Option<&'a str> {
    sources
        .environment
        .iter()
        .find(|(known, value)| known == name && !value.is_empty())
        .map(|(_, value)| value.as_str())
}

fn text_of(value: &SettingValue) -> String {
    match value {
        SettingValue::One(text) => text.clone(),
        SettingValue::List(items) => items.join(","),
        SettingValue::Null => String::new(),
    }
}

fn definition(key: &str) -> Option<&'static Definition> {
    of_configuration().find(|setting| setting.matches(key))
}

fn checked(
    key: &str,
    value: &SettingValue,
    origin: &Origin,
) -> Result<&'static Definition, String> {
    let Some(setting) = definition(key) else {
        let hint = match settings::nearest(of_configuration().map(|known| known.key), key) {
            _ if key.starts_with("index.") => {
                " put the settings of indices into an index template".to_owned()
            }
            Some(known) => format!(" did you mean [{known}]?"),
            None => " see `tandem config` for all settings".to_owned(),
        };
        return Err(format!("unknown setting [{key}] ({origin}){hint}"));
    };
    setting
        .check(key, value)
        .map_err(|error| format!("{error} ({key}, {origin})"))?;
    Ok(setting)
}

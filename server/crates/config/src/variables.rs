//! Which environment variables are settings, and under which keys.

use super::image;
use tandem_common::settings::catalogue::of_configuration;
use tandem_common::settings::{self, Effect};

/// `TANDEM_*` variables that are not settings.
pub(crate) const NOT_SETTINGS: [&str; 9] = [
    "TANDEM_LOG",
    "TANDEM_CONFIG",
    "TANDEM_DICTIONARIES",
    "TANDEM_INSECURE",
    "TANDEM_URL",
    "TANDEM_CACERT",
    "TANDEM_USER",
    "TANDEM_PASSWORD",
    image::VARIABLE,
];

/// Variables that only a service written for OpenSearch's image has.
pub(crate) const OF_OPENSEARCH_IMAGE: [&str; 6] = [
    "OPENSEARCH_JAVA_OPTS",
    "OPENSEARCH_INITIAL_ADMIN_PASSWORD",
    "DISABLE_INSTALL_DEMO_CONFIG",
    "DISABLE_SECURITY_PLUGIN",
    "discovery.type",
    "discovery.seed_hosts",
];

/// The first parts of keys that are no node's settings here, but are surely meant as such.
const FOREIGN_ROOTS: [&str; 4] = [
    "index",
    "opendistro_security",
    "opensearch_security",
    "xpack",
];

/// Whether OpenSearch's image would pass a variable on as a setting.
pub(crate) fn has_form_of_setting(name: &str) -> bool {
    let is_word = |word: &str| {
        !word.is_empty()
            && word
                .bytes()
                .all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'_'))
    };
    name == "processors" || name.split_once('.').is_some_and(|(root, _)| is_word(root))
}

/// Whether such a variable is meant for this program: `cluster.nmae` and `clustr.name` are,
/// `java.home` is not.
pub(crate) fn is_meant_as_setting(name: &str) -> bool {
    let keys = || of_configuration().map(|setting| setting.key);
    FOREIGN_ROOTS.contains(&root(name))
        || keys().any(|key| root(key) == root(name))
        || settings::nearest(keys(), name).is_some()
}

/// Whether releases before feature level 7 checked a variable of this name. They passed over the
/// others in silence.
pub(crate) fn was_always_checked(name: &str) -> bool {
    const NEW_ROOTS: [&str; 2] = ["azure", "gcs"];
    !NEW_ROOTS.contains(&root(name))
        && of_configuration()
            .any(|setting| setting.effect == Effect::Obeyed && root(setting.key) == root(name))
}

fn root(key: &str) -> &str {
    key.split_once('.').map_or(key, |(root, _)| root)
}

/// Maps a variable name such as `CLUSTER_REMOTE_LEADER_SEEDS` to a setting key. An underscore may
/// stand for a dot, so the known key with the longest literal match wins.
pub(crate) fn key_of_variable(name: &str) -> Option<String> {
    let name = name.to_lowercase();
    let flat = |key: &str| key.replace(['.', '-'], "_");
    if let Some(setting) = of_configuration().find(|setting| flat(setting.key) == name) {
        return Some(setting.key.to_owned());
    }
    of_configuration()
        .filter_map(|setting| {
            let (before, after) = setting.key.split_once('*')?;
            let middle = name
                .strip_prefix(&flat(before))?
                .strip_suffix(&flat(after))?;
            (!middle.is_empty())
                .then(|| (before.len() + after.len(), setting.key.replace('*', middle)))
        })
        .max_by_key(|(explained, _)| *explained)
        .map(|(_, key)| key)
}

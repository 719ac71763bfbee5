//! Validates the settings of a request against the catalogue.

mod backpressure;
mod time_bounds;

pub use backpressure::check_backpressure;
pub use time_bounds::check_time_bounds;

use tandem_common::settings::catalogue::{
    CUSTOM_DATA_PATH, SYNCHRONOUS_FOLLOWERS, find, of_index, scope_of,
};
use tandem_common::settings::{Definition, SettingScope as Scope, SettingValue, near};
use tandem_common::{Error, Result, Settings};

/// OpenSearch keeps the settings that it no longer knows under this prefix, and tools remove them.
/// There are none here.
pub const ARCHIVED: &str = "archived.";

fn unknown(key: &str) -> String {
    match near(of_index().map(|setting| setting.key), key).as_slice() {
        [candidate] => format!("unknown setting [{key}] did you mean [{candidate}]?"),
        several @ [_, _, ..] => format!(
            "unknown setting [{key}] did you mean any of [{}]?",
            several.join(", ")
        ),
        [] => format!(
            "unknown setting [{key}] please check that any required plugins are installed, or check the breaking changes documentation for removed settings"
        ),
    }
}

/// Returns the part of a node's configuration that applies cluster-wide while that node is the
/// cluster manager. Each node reads all other settings from its own configuration.
pub fn decided_by_manager(configuration: &Settings) -> Settings {
    const FAMILIES: [&str; 7] = [
        "cluster.routing.",
        "cluster.max_shards_per_node",
        "cluster.fault_detection.",
        "cluster.info.",
        "cluster.no_cluster_manager_block",
        "plugins.replication.",
        "indices.recovery.",
    ];
    let decided = configuration
        .iter()
        .filter(|(key, _)| FAMILIES.iter().any(|family| key.starts_with(family)));
    decided
        .map(|(key, value)| (key.to_owned(), value.clone()))
        .collect()
}

/// Checks changes of cluster settings; `section` is `persistent` or `transient`.
///
/// # Errors
/// Unknown settings and bad values, worded as in OpenSearch.
pub fn check_cluster(changes: &Settings, section: &str) -> Result<()> {
    for (key, value) in changes.iter() {
        let Some(setting) = find(key).filter(|setting| setting.scope == Scope::ClusterDynamic)
        else {
            if *value == SettingValue::Null && (key.ends_with('*') || key.starts_with(ARCHIVED)) {
                continue;
            }
            return Err(Error::Settings {
                reason: format!("{section} setting [{key}], not recognized"),
            });
        };
        setting.check(key, value)?;
    }
    check_time_bounds(changes, None)
}

/// Looks up an index setting and checks a value for it.
fn checked(key: &str, value: &SettingValue) -> Result<&'static Definition> {
    let setting = find(key)
        .filter(|setting| setting.scope.is_index())
        .ok_or_else(|| Error::Settings {
            reason: unknown(key),
        })?;
    setting.check(key, value)?;
    if key == SYNCHRONOUS_FOLLOWERS.key {
        let alone: Settings = [(key.to_owned(), value.clone())].into_iter().collect();
        check_follower_names(key, &SYNCHRONOUS_FOLLOWERS.get(&alone))?;
    }
    Ok(setting)
}

/// Checks the follower clusters that writes are to wait for. `source` is the setting or parameter
/// that names them.
///
/// # Errors
/// There are too many, or one is empty, too long or a pattern.
pub fn check_follower_names(source: &str, clusters: &[String]) -> Result<()> {
    const CLUSTERS_MAX: usize = 8;
    const NAME_BYTES_MAX: usize = 255;
    if clusters.len() > CLUSTERS_MAX {
        return Err(Error::illegal_argument(format!(
            "[{source}] can name at most [{CLUSTERS_MAX}] clusters"
        )));
    }
    if clusters
        .iter()
        .any(|name| name.is_empty() || name.len() > NAME_BYTES_MAX || name.contains('*'))
    {
        return Err(Error::illegal_argument(format!(
            "[{source}] takes names or UUIDs of clusters, without wildcards"
        )));
    }
    Ok(())
}

/// Checks the settings of a new index (flat keys with `index.`).
///
/// # Errors
/// Unknown or private settings, bad values.
pub fn check_create(settings: &Settings) -> Result<()> {
    check_overrides(settings)?;
    let is_private = |key: &&str| scope_of(key) == Some(Scope::IndexPrivate);
    let private = settings.iter().map(|(key, _)| key).filter(is_private);
    let private =
        private.map(|key| format!("private index setting [{key}] can not be set explicitly"));
    refused(
        data_path_violation(settings)
            .into_iter()
            .chain(private)
            .collect(),
    )
}

/// Checks that an index has no custom data path.
///
/// # Errors
/// `index.data_path` is set.
pub fn check_data_path(settings: &Settings) -> Result<()> {
    refused(data_path_violation(settings).into_iter().collect())
}

fn data_path_violation(settings: &Settings) -> Option<String> {
    CUSTOM_DATA_PATH
        .explicit_text(settings)
        .map(|_| "path.shared_data must be set in order to use custom data paths".into())
}

fn refused(reasons: Vec<String>) -> Result<()> {
    if reasons.is_empty() {
        Ok(())
    } else {
        Err(Error::Validation { reasons })
    }
}

/// Checks the settings with which a follower overrides its leader's. As in OpenSearch, settings
/// that cannot change are accepted and have no effect.
///
/// # Errors
/// Unknown settings, bad values.
pub fn check_overrides(settings: &Settings) -> Result<()> {
    Error::all(
        settings
            .iter()
            .filter_map(|(key, value)| checked(key, value).err()),
    )
}

/// Checks changes to an existing index's settings (flat keys with `index.`).
///
/// # Errors
/// Unknown, private, final and static settings, bad values.
pub fn check_update(changes: &Settings, open_indices: Option<&str>, index: &str) -> Result<()> {
    let check = |(key, value)| {
        let reason = match checked(key, value)?.scope {
            Scope::IndexPrivate => format!(
                "can not update private setting [{key}]; this setting is managed by OpenSearch"
            ),
            Scope::IndexFinal if open_indices.is_none() => {
                format!("final {index} setting [{key}], not updateable")
            }
            _ => return Ok(()),
        };
        Err(Error::Settings { reason })
    };
    Error::all(changes.iter().map(check).filter_map(Result::err))?;
    let is_fixed =
        |key: &&str| matches!(scope_of(key), Some(Scope::IndexFinal | Scope::IndexStatic));
    let fixed: Vec<&str> = changes
        .iter()
        .map(|(key, _)| key)
        .filter(is_fixed)
        .collect();
    match open_indices {
        Some(indices) if !fixed.is_empty() => Err(Error::illegal_argument(format!(
            "Can't update non dynamic settings [[{}]] for open indices {indices}",
            fixed.join(", ")
        ))),
        _ => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn an_unknown_setting_is_refused_with_the_nearest_one() {
        let settings = Settings::from_json(&json!({"index.number_of_shard": 1})).unwrap();
        assert_eq!(
            check_create(&settings).unwrap_err().to_string(),
            "unknown setting [index.number_of_shard] did you mean [index.number_of_shards]?"
        );
    }

    #[test]
    fn every_invalid_setting_is_reported() {
        let settings = |body| Settings::from_json(&body).unwrap();
        let reasons = |outcome: Result<()>| {
            let error = outcome.unwrap_err();
            let others: Vec<String> = error.suppressed().iter().map(ToString::to_string).collect();
            (error.to_string(), others)
        };
        let bad = || {
            settings(
                json!({"index.number_of_replicas": "x", "index.refresh": 1, "index.uuid": "u"}),
            )
        };
        let value = "Failed to parse value [x] for setting [index.number_of_replicas]";
        let key = "unknown setting [index.refresh]";
        let private =
            "can not update private setting [index.uuid]; this setting is managed by OpenSearch";
        let (first, others) = reasons(check_update(&bad(), None, "i"));
        assert!(
            first == value && others[0].starts_with(key) && others[1] == private,
            "{first} {others:?}"
        );
        assert_eq!(reasons(check_create(&bad())).1.len(), 1);
        let misplaced = settings(json!({"index.data_path": "/x", "index.uuid": "u"}));
        assert_eq!(
            reasons(check_create(&misplaced)).0,
            "Validation Failed: 1: path.shared_data must be set in order to use custom data paths;2: private index setting [index.uuid] can not be set explicitly;"
        );
        assert!(check_overrides(&misplaced).is_ok() && check_data_path(&misplaced).is_err());
    }
}

//! The settings that a follower does not copy, and that an index therefore gets at the cut-over.

use super::phases::{Work, is_refusal};
use crate::translate::{Note, Verdict};
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use tandem_common::settings::catalogue::{
    AUTO_EXPAND_REPLICAS, INDEX_REBALANCE_ENABLE, NUMBER_OF_REPLICAS, RETENTION_LEASE_PERIOD,
    WAIT_FOR_ACTIVE_SHARDS,
};
use tandem_common::{IndexUuid, Result, Settings, log};
use tandem_state::ClusterState;
use tandem_state::command::{Command, UpdateIndexSettings};

pub(super) const KEYS: [&str; 3] = [
    WAIT_FOR_ACTIVE_SHARDS.definition().key,
    RETENTION_LEASE_PERIOD.definition().key,
    INDEX_REBALANCE_ENABLE.definition().key,
];

/// Returns those among the flat settings of an old index. Pure.
pub(super) fn among(settings: &Value) -> Map<String, Value> {
    KEYS.into_iter()
        .filter_map(|key| Some((key.to_owned(), settings.get(key)?.clone())))
        .collect()
}

/// Whether a setting would make every write wait for more copies than this cluster can hold. Pure.
fn stalls_writes(state: &ClusterState, settings: &Settings, key: &str, value: &str) -> bool {
    let copies = match value {
        "all" if AUTO_EXPAND_REPLICAS.text(settings) == "false" => {
            NUMBER_OF_REPLICAS.get(settings) as usize + 1
        }
        "all" => {
            AUTO_EXPAND_REPLICAS
                .text(settings)
                .split('-')
                .next()
                .and_then(|least| least.parse::<u16>().ok())
                .map_or(0, usize::from)
                + 1
        }
        number => number.parse().unwrap_or(1),
    };
    let lacks_replicas = AUTO_EXPAND_REPLICAS.text(settings) == "false"
        && copies > NUMBER_OF_REPLICAS.get(settings) as usize + 1;
    key == WAIT_FOR_ACTIVE_SHARDS.key
        && (lacks_replicas || copies > state.nodes.values().filter(|node| node.is_data()).count())
}

/// Returns what the plan says of an index with these flat settings. Pure.
pub(super) fn notes(state: &ClusterState, settings: &Value) -> Vec<Note> {
    let settings = Settings::from_json(settings).unwrap_or_default();
    let note = |key: &str| {
        let subject = format!("setting [{key}]");
        Some(
            if stalls_writes(state, &settings, key, settings.text(key)?) {
                Note::new(
                    Verdict::WithoutEffect,
                    subject,
                    "this cluster has too few data nodes; add them before the cut-over, or it is dropped",
                )
            } else {
                Note::new(Verdict::Same, subject, "it is set at the cut-over")
            },
        )
    };
    KEYS.into_iter().filter_map(note).collect()
}

/// Gives the promoted indices the values that the old ones had before their fence.
#[tandem_common::boxed]
pub(super) async fn apply(work: &Work<'_>) -> Result<()> {
    let state = work.services.cluster.state();
    let mut updates: BTreeMap<(&str, &str), Vec<IndexUuid>> = BTreeMap::new();
    for (name, noted) in &work.migration.indices {
        let Some(index) = state.indices.get(name) else {
            continue;
        };
        for key in KEYS {
            let Some(value) = noted.former_settings.get(key).and_then(Value::as_str) else {
                continue;
            };
            if stalls_writes(&state, &index.settings, key, value) {
                log::warn!(
                    index = index.name,
                    setting = key,
                    "setting dropped at the cut-over: too few data nodes or replicas"
                );
            } else {
                updates
                    .entry((key, value))
                    .or_default()
                    .push(index.uuid.clone());
            }
        }
    }
    for ((key, value), uuids) in updates {
        let mut changes = Settings::new();
        changes.set(key, value);
        let update = UpdateIndexSettings {
            uuids,
            changes,
            preserve_existing: true,
            release: None,
        };
        match work
            .services
            .cluster
            .submit(&work.context, Command::UpdateIndexSettings(update))
            .await
        {
            Ok(_) => {}
            // The promotion cannot be called off, so a refusal must not hold it up.
            Err(error) if is_refusal(&error) => {
                log::warn!(setting = key, %error, "setting dropped at the cut-over")
            }
            Err(error) => return Err(error),
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::translate::{self, Product, ServerVersion};
    use serde_json::json;
    use tandem_common::settings::catalogue;
    use tandem_state::IndexMetadata;

    #[test]
    fn every_setting_that_the_translation_keeps_is_copied_or_deferred() {
        let all: Value = catalogue::of_index()
            .map(|setting| (setting.key, setting.default))
            .collect();
        let kept = translate::index(
            ServerVersion {
                product: Product::OpenSearch,
                major: 3,
                minor: 8,
            },
            &all,
            &Value::Null,
            false,
        )
        .settings;
        let index = json!({
            "name": "logs", "uuid": "own", "creation_date": 0, "state": "Open", "settings_version": 1, "aliases": {}, "aliases_version": 1,
            "settings": Settings::from_json(&Value::Object(kept.clone())).unwrap(), "mapping": tandem_mapping::Mapping::default(),
            "origin": "Empty", "shards": [],
        });
        let copied = serde_json::from_value::<IndexMetadata>(index)
            .unwrap()
            .replicated_settings();
        let mut left: Vec<&str> = kept
            .keys()
            .map(String::as_str)
            .filter(|key| copied.get(key).is_none())
            .collect();
        left.sort_unstable_by(|a, b| b.cmp(a));
        assert_eq!(left, KEYS);
    }
}

//! Gives the old indices the settings that the indices here get after the cut-over.

use super::peculiar::was_read_only;
use super::phases::{Work, is_refusal};
use super::survey::{self, OldIndex, Survey, counterpart};
use super::way_back::present;
use super::{analysis, deferred_settings};
use serde_json::{Map, Value};
use std::sync::Arc;
use tandem_common::Result;
use tandem_common::settings::SettingScope;
use tandem_common::settings::catalogue::{
    AUTO_EXPAND_REPLICAS, BLOCKS_READ_ONLY, BLOCKS_WRITE, NUMBER_OF_REPLICAS, scope_of,
};
use tandem_state::migration::{MigratedIndex, Migration};
use tandem_state::push::Push;
use tandem_state::{ClusterState, IndexMetadata};

/// The beginnings of the keys that are about this cluster, its nodes or its policies.
const OWN: [&str; 13] = [
    "index.alter.",
    "index.version.",
    "index.creation_date",
    "index.resize.",
    "index.blocks.",
    "index.replication.",
    "index.routing.allocation.",
    "index.plugins.replication.",
    "index.plugins.security.",
    "index.plugins.index_state_management.policy_id",
    "index.plugins.index_state_management.auto_manage",
    "index.opendistro.index_state_management.policy_id",
    "index.opendistro.index_state_management.auto_manage",
];
/// A push must not pass through it.
const FINAL_PIPELINE: &str = "index.final_pipeline";

/// Whether a setting can be changed while its index is open. Pure.
pub(super) fn is_dynamic(key: &str) -> bool {
    scope_of(key) == Some(SettingScope::IndexDynamic)
}

/// Returns the settings of an index that mean the same in another cluster. Pure.
pub(super) fn shared(index: &IndexMetadata) -> Map<String, Value> {
    let settings = index.replicated_settings();
    let shared = settings
        .iter()
        .filter(|(key, _)| !OWN.iter().any(|start| key.starts_with(start)));
    shared
        .map(|(key, value)| (key.to_owned(), value.to_json()))
        .collect()
}

/// Whether the changes of a setting are sent. The fence sets the number of replicas, and a refusal
/// when it is lifted would come too late.
fn is_sent(key: &str) -> bool {
    (is_dynamic(key) || analysis::is_setting(key))
        && ![NUMBER_OF_REPLICAS.key, AUTO_EXPAND_REPLICAS.key].contains(&key)
        && !OWN.iter().any(|start| key.starts_with(start))
}

/// Returns the settings whose changes are sent. Pure.
fn changeable(index: &IndexMetadata) -> Map<String, Value> {
    let deferred = deferred_settings::KEYS
        .into_iter()
        .filter_map(|key| Some((key.to_owned(), index.settings.get(key)?.to_json())));
    shared(index)
        .into_iter()
        .chain(deferred)
        .filter(|(key, _)| is_sent(key))
        .collect()
}

/// Returns what to note for a new old index, which may or may not have taken the settings of
/// `index`. Each of them then counts as changed, also one that is reset before it is sent. So do
/// those of an old index that an earlier attempt has `left`. Pure.
pub(super) fn unknown(
    index: &IndexMetadata,
    left: Option<&OldIndex>,
    push: &Push,
) -> Map<String, Value> {
    let earlier = left
        .and_then(|there| there.target.settings.as_object())
        .into_iter()
        .flat_map(Map::keys);
    let earlier = earlier
        .filter(|key| is_sent(key) && !push.settings.contains_key(*key))
        .cloned();
    changeable(index)
        .into_iter()
        .map(|(key, _)| key)
        .chain(earlier)
        .map(|key| (key, Value::Null))
        .collect()
}

/// Notes the settings here as those that the old indices have. Pure.
pub(super) fn note_sent(state: &ClusterState, migration: &mut Migration) {
    migration.ledger.settings = present(state, migration)
        .iter()
        .map(|index| (index.name.clone(), changeable(index)))
        .collect();
}

/// Notes that the old index is to have the blocks against writes after a rollback that this one has
/// now. Pure.
pub(super) fn note_block(index: &IndexMetadata, noted: &mut MigratedIndex) {
    if BLOCKS_READ_ONLY.get(&index.settings) {
        noted
            .former_settings
            .insert(BLOCKS_READ_ONLY.key.to_owned(), Value::from("true"));
    } else if was_read_only(noted) {
        // The block here stands for that one.
        if BLOCKS_WRITE.get(&index.settings) {
            return;
        }
        noted
            .former_settings
            .insert(BLOCKS_READ_ONLY.key.to_owned(), Value::Null);
    }
    let block = if BLOCKS_WRITE.get(&index.settings) {
        Value::from("true")
    } else {
        Value::Null
    };
    noted
        .former_settings
        .insert(BLOCKS_WRITE.key.to_owned(), block);
}

/// Returns what turns one set of settings into another. Pure.
fn changes(before: &Map<String, Value>, now: &Map<String, Value>) -> Map<String, Value> {
    let keys = before
        .keys()
        .chain(now.keys())
        .filter(|key| before.get(*key) != now.get(*key));
    keys.map(|key| (key.clone(), now.get(key).cloned().unwrap_or_default()))
        .collect()
}

/// Returns the settings to send to an old index of which nothing is noted, as after a cut-over by
/// 0.10. A change of the analysis closes the index, so only what it lacks of that counts. Pure.
fn unsent(now: &Map<String, Value>, there: &Value) -> Map<String, Value> {
    let mut unsent = now.clone();
    unsent.retain(|key, value| {
        if analysis::is_setting(key) {
            there[key.as_str()].is_null()
        } else {
            there[key.as_str()] != *value
        }
    });
    unsent
}

/// Notes that the old indices may have either value of each setting that has changed. Returns
/// whether that is news. Pure.
fn note_intent(migration: &mut Migration, indices: &[Arc<IndexMetadata>]) -> bool {
    let mut is_news = false;
    for index in indices {
        let Some(sent) = migration.ledger.settings.get_mut(&index.name) else {
            continue;
        };
        for (key, _) in changes(sent, &changeable(index)) {
            is_news |= sent.insert(key, Value::Null) != Some(Value::Null);
        }
    }
    is_news
}

/// Sends the settings that have changed here. Those that the fence replaces wait for its end, and
/// what is refused is noted.
#[tandem_common::boxed]
pub(super) async fn send(work: &mut Work<'_>, old: &Survey) -> Result<()> {
    let indices = present(&work.services.cluster.state(), work.migration);
    if note_intent(work.migration, &indices) {
        work.commit_now().await?;
    }
    for index in indices {
        let connection = &work.connection;
        let migration = &mut *work.migration;
        let name = &index.name;
        let now = changeable(&index);
        let Some(there) = counterpart(old, migration, name) else {
            continue;
        };
        let changed = migration.ledger.settings.get(name).map_or_else(
            || unsent(&now, &there.target.settings),
            |before| changes(before, &now),
        );
        let (analyzers, changed): (Map<String, Value>, Map<String, Value>) = changed
            .into_iter()
            .partition(|(key, _)| analysis::is_setting(key));
        for (key, value) in changed {
            let former = &mut migration
                .indices
                .entry(name.clone())
                .or_default()
                .former_settings;
            if former.contains_key(&key) || key == FINAL_PIPELINE {
                former.insert(key, value);
                continue;
            }
            let subject = format!("setting [{key}] of [{name}]");
            let update = there.lacking(&Map::from_iter([(key, value)]));
            match survey::put_settings(connection, vec![update]).await {
                Ok(()) => _ = migration.ledger.refused.remove(&subject),
                Err(error) if is_refusal(&error) => {
                    _ = migration.ledger.refused.insert(subject, error.to_string())
                }
                Err(error) => return Err(error),
            }
        }
        if !analyzers.is_empty() {
            analysis::send(work, &index, there, &analyzers).await?;
        }
        work.migration.ledger.settings.insert(name.clone(), now);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_old_index_of_which_nothing_is_noted_gets_the_settings_that_it_lacks() {
        let window = "index.max_result_window";
        let analyzer = "index.analysis.analyzer.a.type";
        for (key, there, is_sent) in [
            (window, None, true),
            (window, Some("5"), true),
            (window, Some("7"), false),
            (analyzer, None, true),
            (analyzer, Some("5"), false),
        ] {
            let now = Map::from_iter([(key.to_owned(), Value::from("7"))]);
            let there = Value::from_iter(there.map(|value| (key, value)));
            assert_eq!(
                unsent(&now, &there).contains_key(key),
                is_sent,
                "{key} over {there}"
            );
        }
    }
}

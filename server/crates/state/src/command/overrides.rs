//! Applies new overrides to a follower index in the command that stores them. The task that
//! compares a follower's settings with its leader's needs a started shard, and the overrides may be
//! what lets a shard start.

use super::{Facts, UpdateIndexSettings};
use crate::ClusterState;
use crate::allocation::filters::OF_INDEX;
use tandem_common::settings::catalogue::scope_of;
use tandem_common::settings::{SettingScope, SettingValue};
use tandem_common::{Result, Settings, feature_level};

/// Whether a setting decides on which nodes the shards of an index may be.
pub(super) fn is_about_placement(key: &str) -> bool {
    key.starts_with(OF_INDEX)
}

/// Whether a setting can change while its index is open.
pub(super) fn is_dynamic(key: &str) -> bool {
    scope_of(key) == Some(SettingScope::IndexDynamic)
}

/// Applies the `chosen` ones of the overrides that are about to replace those of the follower
/// `name`, and removes the old ones that were about placement. The next comparison with the leader
/// does the rest.
///
/// # Errors
/// More replicas do not fit. The state is unchanged then.
pub(super) fn apply_now(
    state: &mut ClusterState,
    facts: &mut Facts,
    name: &str,
    overrides: &Settings,
    chosen: fn(&str) -> bool,
) -> Result<()> {
    if state.feature_level < feature_level::FOLLOWER_PLACEMENT {
        return Ok(());
    }
    let Some(entry) = state.replications.get(name) else {
        return Ok(());
    };
    let Some(index) = state.index_by_uuid(&entry.follower_uuid) else {
        return Ok(());
    };
    let ended = entry
        .overrides
        .iter()
        .filter(|(key, _)| is_about_placement(key) && overrides.get(key).is_none());
    let mut changes: Settings = ended
        .map(|(key, _)| (key.to_owned(), SettingValue::Null))
        .collect();
    for (key, value) in overrides
        .iter()
        .filter(|(key, value)| chosen(key) && index.settings.get(key) != Some(*value))
    {
        changes.insert(key, value.clone());
    }
    if changes.is_empty() {
        return Ok(());
    }
    UpdateIndexSettings {
        uuids: vec![index.uuid.clone()],
        changes,
        preserve_existing: false,
        release: None,
    }
    .apply(state, facts)
}

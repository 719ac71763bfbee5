//! Keeps the overrides of a group with the cluster that they were set for.
//!
//! A member remembers the leader's values that its overrides have replaced. After a promotion it
//! keeps the overridden values for itself, and gives its followers the remembered ones, until
//! somebody changes the setting. Allocation filters follow [another rule](crate::node_filters): no
//! value of an overridden filter is shared.

use crate::groups::Group;
use crate::node_filters::{is_filter, names_nodes, overridden};
use crate::{ClusterState, IndexMetadata, ReplicationEntry};
use std::borrow::Cow;
use std::sync::Arc;
use tandem_common::settings::SettingValue;
use tandem_common::settings::catalogue::{
    AUTO_EXPAND_REPLICAS, BLOCKS_READ_ONLY_ALLOW_DELETE, INDEX_ALLOCATION_ENABLE,
    INDEX_REBALANCE_ENABLE, LEADER_INDEX, NUMBER_OF_REPLICAS,
};
use tandem_common::{Settings, pattern};

impl IndexMetadata {
    /// Returns the index as other clusters see it, which is without the overrides of this cluster.
    pub fn without_overrides(&self) -> Cow<'_, Self> {
        if self.shared_settings.is_empty() {
            return Cow::Borrowed(self);
        }
        let mut shared = self.clone();
        let values = std::mem::take(&mut shared.shared_settings);
        Arc::make_mut(&mut shared.settings).apply(&values);
        Cow::Owned(shared)
    }

    /// Returns the index as the follower of a group gets it: [without
    /// overrides](Self::without_overrides), which it is only told of.
    pub fn for_group(&self) -> Cow<'_, Self> {
        let mut shared = self.without_overrides();
        if let Cow::Owned(shared) = &mut shared {
            let own_value = |key: &str| {
                self.settings
                    .get(key)
                    .cloned()
                    .unwrap_or(SettingValue::Null)
            };
            shared.overridden_values = self
                .shared_settings
                .iter()
                .map(|(key, _)| (key.to_owned(), own_value(key)))
                .collect();
        }
        shared
    }

    /// Returns a follower as its leader is, as far as the follower knows: without its overrides,
    /// its own filters and blocks, and the mark of a follower, and with the write aliases of the
    /// leader. An index that is created from these settings is like the leader's.
    pub fn like_its_leader(&self, entry: &ReplicationEntry) -> Self {
        let mut shown = self.without_overrides().into_owned();
        let own_filters = overridden(&entry.overrides);
        let is_own = |key: &str| {
            [LEADER_INDEX.key, BLOCKS_READ_ONLY_ALLOW_DELETE.key].contains(&key)
                || is_about_own_nodes(key, &own_filters)
        };
        let shared = shown
            .settings
            .iter()
            .filter(|(key, _)| !is_own(key))
            .map(|(key, value)| (key.to_owned(), value.clone()));
        let mut shared: Settings = shared.collect();
        if let Some(taken) = &entry.taken {
            shared.apply(&taken.leader_placement);
        }
        shown.settings = Arc::new(shared);
        for alias in shown
            .aliases
            .values_mut()
            .filter(|alias| alias.writes_when_promoted)
        {
            alias.is_write_index = Some(true);
        }
        shown
    }

    /// Takes over the overrides of the index from which this one is made, where it has the same
    /// value.
    pub(crate) fn inherit_overrides(&mut self, source: &Self) {
        self.own_filters.clone_from(&source.own_filters);
        let inherited = source
            .shared_settings
            .iter()
            .filter(|(key, _)| self.settings.get(key) == source.settings.get(key));
        self.shared_settings = inherited
            .map(|(key, value)| (key.to_owned(), value.clone()))
            .collect();
    }

    /// Ends the overrides of the settings that `changes` sets or resets, so that followers get the
    /// new values.
    pub(crate) fn end_overrides(&mut self, changes: &Settings) {
        let resets: Settings = changes
            .iter()
            .map(|(key, _)| (key.to_owned(), SettingValue::Null))
            .collect();
        self.shared_settings.apply(&resets);
        // An overridden auto-expansion goes on deciding the count here, so the index's own settings
        // cannot pass the new one on.
        if let Some(replicas) = value_or_null(changes, NUMBER_OF_REPLICAS.key)
            && value_or_null(&self.shared_settings, AUTO_EXPAND_REPLICAS.key).is_some()
        {
            let default = SettingValue::One(NUMBER_OF_REPLICAS.default.to_owned());
            self.shared_settings.insert(
                NUMBER_OF_REPLICAS.key,
                if *replicas == SettingValue::Null {
                    default
                } else {
                    replicas.clone()
                },
            );
        }
        self.own_filters
            .retain(|key| is_filter(key) || value_or_null(changes, key).is_none());
    }
}

/// Returns the settings of a `leader` that a follower with these `settings` and `overrides` only
/// shows: those about the placement of its shards, and its own overrides. Null stands for one that
/// the leader lacks. Pure.
pub(crate) fn only_shown(
    leader: &IndexMetadata,
    settings: &Settings,
    overrides: &Settings,
) -> Settings {
    let own_filters = overridden(overrides);
    let is_leaders_own = |key: &str| {
        leader
            .own_filters
            .iter()
            .any(|own| pattern::matches(own, key))
    };
    let lacking = settings
        .iter()
        .filter(|(key, _)| is_leaders_own(key))
        .map(|(key, _)| (key.to_owned(), SettingValue::Null));
    let mut shown: Settings = lacking.collect();

    let differing = leader
        .settings
        .iter()
        .filter(|(key, _)| is_leaders_own(key) || is_about_own_nodes(key, &own_filters));
    for (key, value) in differing.chain(leader.overridden_values.iter()) {
        shown.insert(key, value.clone());
    }
    shown
}

/// Whether a follower's value of a setting, if it has one, is about its own nodes, and says nothing
/// about the leader's.
fn is_about_own_nodes(key: &str, own_filters: &[String]) -> bool {
    [INDEX_ALLOCATION_ENABLE.key, INDEX_REBALANCE_ENABLE.key].contains(&key)
        || names_nodes(key)
        || own_filters.iter().any(|own| pattern::matches(own, key))
}

/// Returns the values among the settings of a `leader` that `overrides` replace. Null stands for a
/// setting that the leader lacks. Pure.
pub(crate) fn replaced_values(leader: &Settings, overrides: &Settings) -> Settings {
    let mut overridden = leader.clone();
    overridden.apply(overrides);

    // A null override may end in a wildcard, and then replaces settings that it does not name.
    let removed = leader
        .iter()
        .map(|(key, _)| key)
        .filter(|key| overridden.get(key).is_none());
    let mut keys: Vec<&str> = plain_keys(overrides)
        .chain(removed.filter(|key| !is_filter(key)))
        .collect();
    if value_or_null(overrides, AUTO_EXPAND_REPLICAS.key).is_some() {
        keys.push(NUMBER_OF_REPLICAS.key);
    }
    keys.into_iter()
        .map(|key| {
            (
                key.to_owned(),
                leader.get(key).cloned().unwrap_or(SettingValue::Null),
            )
        })
        .collect()
}

/// Returns the overridden settings of a member that has not learned its leader's values, because
/// the leader was lost during an upgrade. The followers of the promoted index keep their own values
/// for these.
pub(crate) fn with_unknown_value(index: &IndexMetadata, entry: &ReplicationEntry) -> Vec<String> {
    plain_keys(&entry.overrides)
        .filter(|key| value_or_null(&index.shared_settings, key).is_none())
        .map(str::to_owned)
        .collect()
}

/// Unlike [`Settings::get`], this tells a null from a missing key.
fn value_or_null<'a>(settings: &'a Settings, key: &str) -> Option<&'a SettingValue> {
    settings
        .iter()
        .find(|(found, _)| *found == key)
        .map(|(_, value)| value)
}

fn plain_keys(overrides: &Settings) -> impl Iterator<Item = &str> {
    overrides
        .iter()
        .map(|(key, _)| key)
        .filter(|key| !is_filter(key) && !key.ends_with('*'))
}

/// Prepares the groups of a cluster that has just reached
/// [`tandem_common::feature_level::OVERRIDES_BY_CLUSTER`].
pub(crate) fn begin_keeping(state: &mut ClusterState) {
    for entry in state.replications.values_mut() {
        if entry.is_in_group() && !entry.overrides.is_empty() {
            // This makes the group ask for the leader's settings again.
            Arc::make_mut(entry).taken_over.settings = 0;
        }
    }

    for group in state.groups.values().filter(|group| group.promotions > 0) {
        let overrides: Settings = group
            .rule
            .settings
            .iter()
            .filter(|(key, _)| !is_filter(key))
            .map(|(key, value)| (key.to_owned(), value.clone()))
            .collect();
        if !overrides.is_empty() {
            state
                .suspect_overrides
                .entry(group.name.clone())
                .or_insert(overrides);
        }
    }
}

/// Returns the overrides that a change of leader under an earlier release may have carried to both
/// clusters of a group, each with the members that may still have its value in the wrong cluster.
/// Pure.
pub fn suspects(state: &ClusterState, group: &Group) -> Vec<(String, Vec<String>)> {
    let Some(overrides) = state.suspect_overrides.get(&group.name) else {
        return Vec::new();
    };
    let members = state.members_of(group);
    // The cluster that led first has not followed before a change of leader, so an override in its
    // group has probably come from the other.
    let led_first = group.is_followed() == (group.promotions % 2 == 1);
    let affected = |key: &str, value: &SettingValue| -> Vec<String> {
        let is_carried = led_first && value_or_null(&group.rule.settings, key) == Some(value);
        let has_value = |index: &IndexMetadata| {
            is_carried
                || value_or_null(&index.shared_settings, key)
                    .or_else(|| index.settings.get(key))
                    .unwrap_or(&SettingValue::Null)
                    == value
        };
        members
            .iter()
            .filter(|index| has_value(index))
            .map(|index| index.name.clone())
            .collect()
    };
    let all = overrides
        .iter()
        .filter(|(key, _)| !key.ends_with('*'))
        .map(|(key, value)| (key.to_owned(), affected(key, value)));
    all.filter(|(_, indices)| !indices.is_empty()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn every_value_that_an_override_replaces_is_remembered() {
        let leader = json!({"index.number_of_replicas": "2", "index.merge.policy.floor_segment": "1mb", "index.gc_deletes": "1s"});
        let leader = Settings::from_json(&leader).unwrap();
        for (overrides, expected) in [
            (
                json!({"index.number_of_replicas": "0"}),
                json!({"index.number_of_replicas": "2"}),
            ),
            (
                json!({"index.refresh_interval": "30s"}),
                json!({"index.refresh_interval": null}),
            ),
            (
                json!({"index.merge.*": null}),
                json!({"index.merge.policy.floor_segment": "1mb"}),
            ),
            (
                json!({"index.auto_expand_replicas": "0-1"}),
                json!({"index.auto_expand_replicas": null, "index.number_of_replicas": "2"}),
            ),
            (
                json!({"index.routing.allocation.require.zone": "b"}),
                json!({}),
            ),
        ] {
            let replaced = replaced_values(&leader, &Settings::from_json(&overrides).unwrap());
            assert_eq!(
                replaced,
                Settings::from_json(&expected).unwrap(),
                "{overrides}"
            );
        }
    }
}

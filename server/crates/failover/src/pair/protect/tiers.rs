//! The allocation filters that the leader's indices, templates and policies ask for, and which of
//! them no node of the standby satisfies. Pure.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use tandem_common::settings::catalogue::{
    INDEX_ALLOCATION_EXCLUDE, INDEX_ALLOCATION_INCLUDE, INDEX_ALLOCATION_REQUIRE,
};
use tandem_common::{Setting, Settings, pattern};
use tandem_state::lifecycle::StoredPolicy;
use tandem_state::{ClusterState, IndexMetadata, node_filters};

/// The filters of an index, each with its key in the `allocation` action of a policy.
pub(super) const FILTERS: [(&str, Setting<String>); 3] = [
    ("require", INDEX_ALLOCATION_REQUIRE),
    ("include", INDEX_ALLOCATION_INCLUDE),
    ("exclude", INDEX_ALLOCATION_EXCLUDE),
];

/// Allocation filters that indices have or will get.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct TierDemand {
    /// What sets them, such as `policy logs`.
    pub(super) source: String,
    pub(super) filters: Settings,
}

/// Returns the allocation filters among some settings.
fn filters_in(settings: &Settings) -> Settings {
    select(settings, |key| {
        FILTERS
            .iter()
            .any(|(_, filter)| key.starts_with(filter.prefix()))
    })
}

/// Returns the filters of an index that its follower gets too.
pub(super) fn replicated_filters(index: &IndexMetadata) -> Settings {
    let is_own = |key: &str| {
        node_filters::names_nodes(key)
            || index
                .own_filters
                .iter()
                .any(|own| pattern::matches(own, key))
    };
    select(&filters_in(&index.settings), |key| !is_own(key))
}

fn select(settings: &Settings, is_wanted: impl Fn(&str) -> bool) -> Settings {
    settings
        .iter()
        .filter(|(key, _)| is_wanted(key))
        .map(|(key, value)| (key.to_owned(), value.clone()))
        .collect()
}

/// Returns what the policies and templates of a cluster will ask of its indices.
pub(super) fn demands(state: &ClusterState) -> Vec<TierDemand> {
    // An index keeps the version of its policy that was attached, also after the policy is changed
    // or deleted.
    let attached = state
        .lifecycle
        .managed
        .iter()
        .filter(|(uuid, _)| state.index_by_uuid(uuid).is_some())
        .map(|(_, index)| &index.policy);
    let versions: BTreeMap<_, _> = state
        .lifecycle
        .policies
        .values()
        .chain(attached)
        .map(|policy| ((&policy.id, policy.seq_no), policy))
        .collect();
    let mut demands: Vec<TierDemand> = versions
        .into_values()
        .flat_map(|policy| policy_demands(policy))
        .collect();
    let templates = &state.templates;
    let composable = templates
        .composable
        .iter()
        .map(|(name, template)| (name, filters_in(&templates.layers_of(template).settings)));
    let legacy = templates
        .legacy
        .iter()
        .map(|(name, template)| (name, filters_in(&template.settings)));
    for (name, filters) in composable.chain(legacy) {
        demands.push(TierDemand {
            source: format!("template {name}"),
            filters: select(&filters, |key| !node_filters::names_nodes(key)),
        });
    }
    demands.retain(|demand| !demand.filters.is_empty());
    demands
}

/// The parts of a stored policy that place shards.
#[derive(Deserialize)]
struct PolicyDefinition {
    states: Vec<PolicyState>,
}

#[derive(Deserialize)]
struct PolicyState {
    #[serde(default)]
    actions: Vec<PolicyAction>,
}

#[derive(Deserialize)]
struct PolicyAction {
    allocation: Option<serde_json::Map<String, serde_json::Value>>,
}

fn policy_demands(policy: &StoredPolicy) -> Vec<TierDemand> {
    let states = PolicyDefinition::deserialize(&policy.definition)
        .map(|definition| definition.states)
        .unwrap_or_default();
    let mut demands = Vec::new();
    for allocation in states
        .into_iter()
        .flat_map(|state| state.actions)
        .filter_map(|action| action.allocation)
    {
        let mut filters = Settings::new();
        for (kind, setting) in FILTERS {
            let attributes = allocation
                .get(kind)
                .and_then(|attributes| Settings::from_json(attributes).ok())
                .unwrap_or_default();
            for (attribute, value) in attributes.iter() {
                filters.insert(format!("{}{attribute}", setting.prefix()), value.clone());
            }
        }
        demands.push(TierDemand {
            source: format!("policy {}", policy.id),
            filters,
        });
    }
    demands
}

/// Returns the filters that no data node of `standby` satisfies, each with what sets it.
pub(super) fn missing(
    standby: &ClusterState,
    demands: &[TierDemand],
) -> BTreeMap<String, BTreeSet<String>> {
    let mut found: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for demand in demands {
        if let Some(unsatisfied) = node_filters::unsatisfied(standby, &demand.filters) {
            found
                .entry(unsatisfied)
                .or_default()
                .insert(demand.source.clone());
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;
    use tandem_state::DiscoveryNode;

    #[test]
    fn a_tier_is_missing_unless_a_data_node_has_it() {
        let actions = json!([{"read_only": {}}, {"allocation": {"require": {"temp": "warm"}, "include": {}, "wait_for": false}}]);
        let definition = json!({"states": [{"name": "old", "actions": actions}]});
        let demands = policy_demands(&StoredPolicy {
            id: "logs".to_owned(),
            version: 1,
            seq_no: 0,
            definition,
            user: None,
        });
        for (role, temp, is_missing) in [
            ("data", "warm", false),
            ("data", "hot", true),
            ("cluster_manager", "warm", true),
        ] {
            let node = DiscoveryNode {
                id: tandem_common::NodeId("a".into()),
                name: "a".to_owned(),
                session: tandem_common::SessionId(1),
                transport_address: String::new(),
                http_address: String::new(),
                roles: vec![role.to_owned()],
                attributes: [("temp".to_owned(), temp.to_owned())].into(),
                feature_level: 0,
            };
            let standby = ClusterState {
                nodes: [(node.id.clone(), node)].into(),
                ..ClusterState::default()
            };
            let found = missing(&standby, &demands);
            assert_eq!(
                found
                    .values()
                    .any(|sources| sources.contains("policy logs")),
                is_missing,
                "{role} {temp}"
            );
        }
    }
}

//! What each of the two clusters keeps for itself.

use crate::ClusterState;
use crate::definitions::Kind;
use crate::trust::trusted_clusters;
use std::collections::BTreeSet;

/// The user that is never carried, so that each cluster has an administrator whatever the other one
/// does.
pub const OWN_ADMINISTRATOR: &str = "admin";

/// The prefixes of the settings that are about the nodes, disks, connections, consents or blocks of
/// one cluster.
const OWN_SETTINGS: [&str; 26] = [
    "breaker.",
    "cluster.auto_shrink_voting_configuration",
    "cluster.blocks.",
    "cluster.fault_detection.",
    "cluster.follower_lag.",
    "cluster.info.",
    "cluster.max_voting_config_exclusions",
    "cluster.no_cluster_manager_block",
    "cluster.no_master_block",
    "cluster.publish.",
    "cluster.remote.",
    "cluster.routing.allocation.",
    "cluster.routing.rebalance.",
    "cluster.thread_pool.",
    "console.clusters",
    "gateway.",
    "http.",
    "indices.breaker.",
    "indices.recovery.",
    "logger.",
    "monitor.",
    "network.",
    "node.",
    "plugins.replication.",
    "plugins.security",
    "transport.",
];

/// Whether a standby takes this persistent setting from its leader.
pub fn is_carried_setting(key: &str) -> bool {
    !OWN_SETTINGS.iter().any(|prefix| key.starts_with(prefix))
}

/// The stored roles that replication runs under in this cluster, and the action groups that they
/// use. A standby keeps its own version of them: its leader could otherwise end the replication
/// that brings the correction.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct OwnEntries {
    /// The follower roles of groups, rules and replications, and the roles of paired clusters.
    pub roles: BTreeSet<String>,
    /// Their action groups.
    pub action_groups: BTreeSet<String>,
}

impl OwnEntries {
    /// Finds them.
    pub fn of(state: &ClusterState) -> Self {
        let mut own = Self::default();
        let Some(document) = &state.security else {
            return own;
        };
        let of_rules = state
            .all_follow_rules()
            .filter_map(|(_, rule)| rule.roles.as_ref());
        let followers = of_rules
            .chain(
                state
                    .replications
                    .values()
                    .filter_map(|entry| entry.roles.as_ref()),
            )
            .map(|roles| &roles.follower);
        let names: BTreeSet<&String> = followers
            .chain(
                trusted_clusters(state)
                    .values()
                    .flat_map(|cluster| &cluster.roles),
            )
            .collect();
        let mut open: Vec<&String> = Vec::new();
        for (name, role) in names
            .into_iter()
            .filter_map(|name| document.roles.get_key_value(name))
        {
            own.roles.insert(name.clone());
            open.extend(
                role.cluster_permissions.iter().chain(
                    role.index_permissions
                        .iter()
                        .flat_map(|entry| &entry.allowed_actions),
                ),
            );
        }
        while let Some(name) = open.pop() {
            if let Some(group) = document.action_groups.get(name)
                && own.action_groups.insert(name.clone())
            {
                open.extend(&group.allowed_actions);
            }
        }
        own
    }

    /// Whether the standby keeps its own definition of this kind and name.
    pub fn keeps(&self, kind: &str, name: &str) -> bool {
        match Kind::named(kind) {
            Some(Kind::User) => name == OWN_ADMINISTRATOR,
            Some(Kind::Role) => self.roles.contains(name),
            Some(Kind::ActionGroup) => self.action_groups.contains(name),
            Some(Kind::Setting) => !is_carried_setting(name),
            _ => false,
        }
    }
}

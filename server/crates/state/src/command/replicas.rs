//! Adjusts an index's replicas to its setting, or to the number of data nodes
//! (`index.auto_expand_replicas`).

use super::Facts;
use crate::allocation::filters::Filters;
use crate::{
    ClusterState, DiscoveryNode, IndexMetadata, IndexRouting, ShardRouting, Unassigned,
    UnassignedReason,
};
use std::sync::Arc;
use tandem_common::settings::catalogue::{AUTO_EXPAND_REPLICAS, NUMBER_OF_REPLICAS};
use tandem_common::{feature_level, settings};

/// The nodes that may hold copies.
pub(super) struct DataNodes {
    nodes: Vec<DiscoveryNode>,
    /// The allocation filters of the cluster; `None` at a feature level at which no filter counts.
    filters: Option<Filters>,
}

impl DataNodes {
    pub(super) fn of(state: &ClusterState) -> Self {
        let filters = (state.feature_level >= feature_level::FILTERED_EXPANSION)
            .then(|| Filters::of_cluster(&state.effective_settings()));
        Self {
            nodes: state
                .nodes
                .values()
                .filter(|node| node.is_data())
                .cloned()
                .collect(),
            filters,
        }
    }

    /// Returns the nodes that the allocation filters keep an index away from.
    fn excluded(&self, index: &IndexMetadata) -> Vec<&DiscoveryNode> {
        let Some(of_cluster) = &self.filters else {
            return Vec::new();
        };
        let of_index = Filters::of_index(&index.settings);
        self.nodes
            .iter()
            .filter(|node| !of_cluster.allow(node) || !of_index.allow(node))
            .collect()
    }
}

/// Returns the auto-expanded replica count. `None` if auto-expansion is off, there are too few data
/// nodes for its minimum, or the count is already right. Pure.
fn auto_expanded_count(index: &IndexMetadata, data_nodes: &DataNodes) -> Option<u32> {
    let (min, max) = settings::replicas(
        AUTO_EXPAND_REPLICAS.key,
        AUTO_EXPAND_REPLICAS.text(&index.settings),
    )
    .ok()??;
    let most = u32::try_from(data_nodes.nodes.len() - data_nodes.excluded(index).len())
        .ok()?
        .checked_sub(1)?;
    (min <= most)
        .then_some(most.min(max))
        .filter(|wanted| *wanted != index.number_of_replicas())
}

/// Auto-expands the replica count of an index.
pub(super) fn expand(index: &mut IndexMetadata, data_nodes: &DataNodes) {
    if let Some(wanted) = auto_expanded_count(index, data_nodes) {
        Arc::make_mut(&mut index.settings).set(NUMBER_OF_REPLICAS.key, wanted.to_string());
    }
}

/// Auto-expands every index and updates its routing, after a node has joined or left.
pub(super) fn expand_all(state: &mut ClusterState, facts: &Facts) {
    let data_nodes = DataNodes::of(state);
    for index in state
        .indices
        .matching_mut(|index| auto_expanded_count(index, &data_nodes).is_some())
    {
        let index = Arc::make_mut(index);
        expand(index, &data_nodes);
        index.settings_version += 1;
        if let Some(routing) = state.routing.get_mut(&index.uuid) {
            fit(index, Arc::make_mut(routing), &data_nodes, facts);
        }
    }
}

/// Like [`expand_all`], after a change of the cluster settings, which include allocation filters.
pub(super) fn follow_filters(state: &mut ClusterState, facts: &Facts) {
    if state.feature_level >= feature_level::FILTERED_EXPANSION {
        expand_all(state, facts);
    }
}

/// Adds or removes replicas in the routing to match `number_of_replicas`.
pub(super) fn fit(
    index: &IndexMetadata,
    routing: &mut IndexRouting,
    data_nodes: &DataNodes,
    facts: &Facts,
) {
    let excluded = data_nodes.excluded(index);
    let wanted = index.number_of_replicas() as usize;
    for copies in &mut routing.shards {
        remove_replicas(copies, wanted, &excluded);
        let why = Unassigned::new(UnassignedReason::ReplicaAdded, facts.at_millis);
        let present = copies.iter().filter(|copy| !copy.is_target()).count();
        copies.extend((present..=wanted).map(|_| ShardRouting::unassigned(false, why.clone())));
    }
}

/// Keeps the primary and at most `wanted` replicas, preferring started ones, and then those that
/// may stay on their node. A relocation continues if its source is kept.
fn remove_replicas(copies: &mut Vec<ShardRouting>, wanted: usize, excluded: &[&DiscoveryNode]) {
    let (targets, mut kept): (Vec<_>, Vec<_>) = std::mem::take(copies)
        .into_iter()
        .partition(ShardRouting::is_target);
    // Where none is removed, the order stays as it is without filters.
    let is_removing = kept.len() > wanted + 1;
    let must_leave = |copy: &ShardRouting| {
        is_removing
            && excluded
                .iter()
                .any(|node| copy.node.as_ref() == Some(&node.id))
    };
    kept.sort_by_key(|copy| {
        (
            !copy.primary,
            !copy.is_started(),
            !copy.is_assigned(),
            must_leave(copy),
        )
    });
    kept.truncate(wanted + 1);
    let going_on = targets
        .into_iter()
        .filter(|target| target.source_in(&kept).is_some())
        .collect::<Vec<_>>();
    kept.extend(going_on);
    *copies = kept;
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::tests::{cluster_with, create, facts, joined_as};
    use crate::command::{Command, UpdateClusterSettings};
    use tandem_common::Settings;

    #[test]
    fn excluded_nodes_do_not_count_once_every_node_knows_that() {
        for (level, excluded, replicas) in [
            (11, "n3", 1),
            (11, "n2,n3", 0),
            (11, "n*", 2),
            (10, "n3", 2),
        ] {
            let mut index = create("a", 1, 0);
            index.settings.set(AUTO_EXPAND_REPLICAS.key, "0-all");
            let mut state = cluster_with(&[
                joined_as("n1", 1),
                joined_as("n2", 2),
                joined_as("n3", 3),
                Command::CreateIndex(index),
            ]);
            state.feature_level = level;
            let mut persistent = Settings::new();
            persistent.set("cluster.routing.allocation.exclude._name", excluded);
            let exclude = Command::UpdateClusterSettings(UpdateClusterSettings {
                persistent,
                transient: Settings::new(),
            });
            exclude.apply(&mut state, &mut facts()).unwrap();
            assert_eq!(
                state.indices["a"].number_of_replicas(),
                replicas,
                "{excluded} at level {level}"
            );
        }
    }
}

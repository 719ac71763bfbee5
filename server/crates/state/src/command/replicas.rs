//! Adjusts an index's replicas to its setting, or to the number of data nodes (`index.auto_expand_replicas`).

use super::Facts;
use crate::{ClusterState, IndexMetadata, IndexRouting, ShardRouting, Unassigned, UnassignedReason};
use std::sync::Arc;
use tandem_common::settings;
use tandem_common::settings::catalogue::{AUTO_EXPAND_REPLICAS, NUMBER_OF_REPLICAS};

/// Returns the auto-expanded replica count. `None` if auto-expansion is off, there are too few data nodes for its minimum, or the count is
/// already right. Pure.
fn auto_expanded_count(index: &IndexMetadata, data_nodes: u32) -> Option<u32> {
    let (min, max) = settings::replicas(AUTO_EXPAND_REPLICAS.key, AUTO_EXPAND_REPLICAS.text(&index.settings)).ok()??;
    let most = data_nodes.checked_sub(1)?;
    (min <= most).then_some(most.min(max)).filter(|wanted| *wanted != index.number_of_replicas())
}

/// Auto-expands the replica count of an index.
pub(super) fn expand(index: &mut IndexMetadata, data_nodes: u32) {
    if let Some(wanted) = auto_expanded_count(index, data_nodes) {
        Arc::make_mut(&mut index.settings).set(NUMBER_OF_REPLICAS.key, wanted.to_string());
    }
}

/// Auto-expands every index and updates its routing, after a node has joined or left.
pub(super) fn expand_all(state: &mut ClusterState, facts: &Facts) {
    let data_nodes = state.data_nodes();
    for index in state.indices.values_mut().filter(|index| auto_expanded_count(index, data_nodes).is_some()) {
        let index = Arc::make_mut(index);
        expand(index, data_nodes);
        index.settings_version += 1;
        if let Some(routing) = state.routing.get_mut(&index.uuid) {
            fit(index, Arc::make_mut(routing), facts);
        }
    }
}

/// Adds or removes replicas in the routing to match `number_of_replicas`.
pub(super) fn fit(index: &IndexMetadata, routing: &mut IndexRouting, facts: &Facts) {
    let wanted = index.number_of_replicas() as usize;
    for copies in &mut routing.shards {
        remove_replicas(copies, wanted);
        let why = Unassigned::new(UnassignedReason::ReplicaAdded, facts.at_millis);
        let present = copies.iter().filter(|copy| !copy.is_target()).count();
        copies.extend((present..=wanted).map(|_| ShardRouting::unassigned(false, why.clone())));
    }
}

/// Keeps the primary and at most `wanted` replicas, preferring started ones. A relocation continues if its source is kept.
fn remove_replicas(copies: &mut Vec<ShardRouting>, wanted: usize) {
    let (targets, mut kept): (Vec<_>, Vec<_>) = std::mem::take(copies).into_iter().partition(ShardRouting::is_target);
    kept.sort_by_key(|copy| (!copy.primary, !copy.is_started(), !copy.is_assigned()));
    kept.truncate(wanted + 1);
    let going_on = targets.into_iter().filter(|target| target.source_in(&kept).is_some()).collect::<Vec<_>>();
    kept.extend(going_on);
    *copies = kept;
}

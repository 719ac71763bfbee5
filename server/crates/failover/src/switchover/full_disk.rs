//! What a full disk in either cluster means for a switchover.
//!
//! A cluster with a full disk cannot lead. It can hand over, which is how its writers resume: its
//! indices then do not join as synchronous followers until they have room, so no write of the new
//! leader waits for them.

use crate::group::node_condition;
use tandem_common::{Error, Result};
use tandem_following::CcrServices;
use tandem_protection::fitness::{block_set_by_hand, is_on_full_disk};
use tandem_state::operations::Scope;
use tandem_state::{ClusterState, IndexMetadata};

/// Returns an index of the scope that is on a full disk.
fn without_room<'a>(state: &'a ClusterState, scope: &Scope) -> Option<&'a str> {
    let mut indices = state
        .indices
        .values()
        .filter(|index| is_on_full_disk(state, index));
    indices
        .find(|index| scope.covers(state, &index.name))
        .map(|index| index.name.as_str())
}

/// Names an index of the scope whose block was set by hand, so that free space does not lift it,
/// and gives the remedy.
fn blocked_by_hand(state: &ClusterState, scope: &Scope) -> Option<String> {
    let mut indices = state
        .indices
        .values()
        .filter(|index| scope.covers(state, &index.name));
    indices.find_map(|index| {
        block_set_by_hand(state, index).map(|why| format!("[{}] {why}", index.name))
    })
}

/// Refuses to make this cluster the leader if it could take no writes.
pub(super) fn refuse_to_lead(state: &ClusterState, scope: &Scope) -> Result<()> {
    let full = without_room(state, scope)
        .map(|index| format!("[{index}] is on a full disk; make room there first"));
    let Some(why) = full.or_else(|| blocked_by_hand(state, scope)) else {
        return Ok(());
    };
    Err(Error::illegal_argument(format!(
        "cluster [{}] could take no writes: {why}",
        state.cluster_name
    )))
}

/// Refuses a handover after which this cluster would never follow, because an index keeps a block
/// that was set by hand.
pub(super) fn refuse_to_hand_over(state: &ClusterState, scope: &Scope) -> Result<()> {
    let Some(why) = blocked_by_hand(state, scope) else {
        return Ok(());
    };
    Err(Error::illegal_argument(format!(
        "cluster [{}] could not follow after the switch: {why}",
        state.cluster_name
    )))
}

/// Returns the warning for a handover after which this cluster cannot follow until it has room, if
/// it is one.
pub(super) async fn handover_warning(
    services: &CcrServices,
    state: &ClusterState,
    scope: &Scope,
    successor: &str,
) -> Option<String> {
    let nodes = node_condition::of_cluster(services).await;
    let has_no_space = |index: &IndexMetadata| {
        state
            .shards(&index.uuid)
            .iter()
            .flatten()
            .filter_map(|copy| nodes.get(copy.node.as_ref()?))
            .any(|node| node.is_full)
    };
    let mut full = state
        .indices
        .values()
        .filter(|index| is_on_full_disk(state, index) || has_no_space(index));
    let index = &full.find(|index| scope.covers(state, &index.name))?.name;
    let here = &state.cluster_name;
    Some(format!(
        "A disk of {here} is full, and holds [{index}]. Until there is room, {successor} acknowledges writes that {here} does not have. \
         The switch does not wait for that."
    ))
}

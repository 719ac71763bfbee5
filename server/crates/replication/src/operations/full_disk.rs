//! What a full disk in either cluster means for a switch. Pure.
//!
//! A cluster with a full disk cannot lead. It can hand over, which is how its writers get going again: its indices then do not join as
//! synchronous followers until they have room, so no write of the new leader waits for them.

use tandem_common::settings::catalogue::BLOCKS_READ_ONLY_ALLOW_DELETE;
use tandem_common::{Error, Result};
use tandem_state::ClusterState;
use tandem_state::operations::Scope;

/// Returns an index of the scope that has the block of a full disk.
fn blocked<'a>(state: &'a ClusterState, scope: &Scope) -> Option<&'a str> {
    let mut indices = state.indices.values().filter(|index| BLOCKS_READ_ONLY_ALLOW_DELETE.get(&index.settings));
    indices.find(|index| scope.covers(state, &index.name)).map(|index| index.name.as_str())
}

/// Refuses to make this cluster the leader if it could take no writes.
pub(super) fn refuse_to_lead(state: &ClusterState, scope: &Scope) -> Result<()> {
    let Some(index) = blocked(state, scope) else { return Ok(()) };
    Err(Error::illegal_argument(format!(
        "cluster [{}] could take no writes: [{index}] has [{BLOCKS_READ_ONLY_ALLOW_DELETE}], as on a full disk; make room there first",
        state.cluster_name
    )))
}

/// Returns the warning for a handover after which this cluster cannot follow, if it is one.
pub(super) fn handover_warning(state: &ClusterState, scope: &Scope, successor: &str) -> Option<String> {
    let (here, index) = (&state.cluster_name, blocked(state, scope)?);
    Some(format!(
        "A disk of {here} is full: [{index}] has {BLOCKS_READ_ONLY_ALLOW_DELETE}. Until there is room, {successor} acknowledges writes \
         that {here} does not have. The switch does not wait for that."
    ))
}

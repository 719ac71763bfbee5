//! Ends the leader's wait for a follower index that this cluster does not have, although it follows that leader index.
//!
//! A clone of this cluster has made that follower index, or the cluster runs on disks from before it was made. Nothing else would end the
//! wait, so writes would fail and this cluster would never be an heir.

use super::watch::{LeaderIndex, LeaderState};
use crate::synchronous;
use std::collections::BTreeSet;
use tandem_common::{Context, IndexUuid, Result};
use tandem_following::CcrServices;
use tandem_state::ClusterState;
use tandem_state::groups::Group;

/// Asks the leader to stop waiting for such indices. Returns whether that is left for later.
///
/// # Errors
/// The leader does not agree, or this cluster has no cluster manager.
#[tandem_common::boxed]
pub(super) async fn give_up_absent(services: &CcrServices, context: &Context, group: &Group, there: &LeaderState) -> Result<bool> {
    if absent(&services.cluster.state(), group, there).is_empty() {
        return Ok(false);
    }
    // A deposed cluster manager would not know the indices that its successor has made.
    let state = services.cluster.read_index(context).await?;
    if !is_heard(&state, group) {
        return Ok(true);
    }
    for (listed, follower) in absent(&state, group, there) {
        synchronous::give_up(services, &group.rule.leader_alias, listed.shard_ref(group), follower.to_owned()).await?;
    }
    Ok(false)
}

/// Returns the followed leader indices whose writes wait for an index that is not here, each with the UUID of that index.
fn absent<'a>(state: &ClusterState, group: &Group, there: &'a LeaderState) -> Vec<(&'a LeaderIndex, &'a str)> {
    let members = state.replications.iter().filter(|(name, entry)| group.would_start(name, entry));
    let followed: BTreeSet<&IndexUuid> = members.map(|(_, entry)| &entry.leader_uuid).collect();
    let is_absent = |uuid: &&str| !uuid.is_empty() && state.index_by_uuid(&IndexUuid((*uuid).to_owned())).is_none();
    let listed = there.indices.iter().filter(|listed| followed.contains(&listed.uuid));
    listed.filter_map(|listed| Some((listed, listed.awaited.as_deref().filter(is_absent)?))).collect()
}

/// Whether the leader listens to this incarnation. One that it does not must leave it waiting for the other.
fn is_heard(state: &ClusterState, group: &Group) -> bool {
    let named = state.seat(&group.name).and_then(|seat| seat.record().incarnations.get(seat.me).map(|named| named.mark.id));
    named.is_none_or(|id| id == state.incarnations.current().id)
}

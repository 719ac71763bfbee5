//! Asks the leader of a follower which indices it has now, before the follower gives anything up.

use super::shard_task::CALL_LIMIT;
use crate::{CcrServices, lineage, roles};
use tandem_common::Result;
use tandem_proto::history as wire;
use tandem_state::ReplicationEntry;

/// Returns the current indices of the leader cluster. A node's own state would not do: it may lag behind the one that reported a change.
///
/// # Errors
/// The leader does not answer, or was put back to an older state.
pub(crate) async fn of_leader(services: &CcrServices, entry: &ReplicationEntry) -> Result<wire::WatchIndicesResponse> {
    let (role, known) = (roles::leader_role(entry.roles.as_ref()), services.cluster.state().position_of_follower(entry).cloned());
    let request = wire::WatchIndicesRequest { current: true, role, position: lineage::write(known.as_ref()), ..Default::default() };
    let there = crate::bridge::follower::watch_indices(services, &entry.leader_alias, request, CALL_LIMIT).await?;
    lineage::require_answered(known.as_ref(), (&there.cluster_uuid, &there.cluster_name), &there.position)?;
    Ok(there)
}

/// Whether the original leader cluster of a replication confirms that the leader index is gone. Pure.
pub(crate) fn is_deleted(there: &wire::WatchIndicesResponse, entry: &ReplicationEntry) -> bool {
    there.cluster_uuid == entry.leader_cluster && !there.indices.iter().any(|index| index.uuid == entry.leader_uuid.as_str())
}

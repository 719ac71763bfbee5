//! Asks a leader which indices it has, unless it was rolled back to an older state than this
//! cluster has seen.

use crate::calls::CALL_LIMIT;
use crate::{CcrServices, lineage, roles};
use std::time::Duration;
use tandem_common::Result;
use tandem_proto::history::{WatchIndicesRequest, WatchIndicesResponse};
use tandem_state::lineage::StatePosition;
use tandem_state::{ReplicationEntry, UseRoles};

/// Lists the indices of a leader that descends from `position`.
///
/// # Errors
/// The leader does not answer within `limit`, or was rolled back to an older state.
pub(crate) async fn after(
    services: &CcrServices,
    alias: &str,
    position: Option<&StatePosition>,
    request: WatchIndicesRequest,
    limit: Duration,
) -> Result<WatchIndicesResponse> {
    let request = WatchIndicesRequest {
        position: lineage::write(position),
        ..request
    };
    let there = services
        .source(alias)
        .list(services, alias, request, limit)
        .await?;
    lineage::require_answered(
        position,
        (&there.cluster_uuid, &there.cluster_name),
        &there.position,
    )
    .map(|()| there)
}

/// As [`after`], for the current indices. A node's own state would not do: it may lag behind the
/// one that reported a change.
pub async fn current(
    services: &CcrServices,
    alias: &str,
    used: Option<&UseRoles>,
    position: Option<&StatePosition>,
) -> Result<WatchIndicesResponse> {
    let request = WatchIndicesRequest {
        current: true,
        role: roles::leader_role(used),
        ..Default::default()
    };
    after(services, alias, position, request, CALL_LIMIT).await
}

/// As [`current`], before a follower gives anything up.
pub async fn of_leader(
    services: &CcrServices,
    entry: &ReplicationEntry,
) -> Result<WatchIndicesResponse> {
    let state = services.cluster.state();
    current(
        services,
        &entry.leader_alias,
        entry.roles.as_ref(),
        state.position_of_follower(entry),
    )
    .await
}

/// Whether the original leader cluster of a replication confirms that the leader index is gone.
/// Pure.
pub fn is_deleted(there: &WatchIndicesResponse, entry: &ReplicationEntry) -> bool {
    there.cluster_uuid == entry.leader_cluster
        && !there
            .indices
            .iter()
            .any(|index| index.uuid == entry.leader_uuid.as_str())
}

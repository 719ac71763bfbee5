//! The calls of a follower to a Tandem leader that more than one of its tasks and requests make.

use crate::services::StartRequest;
use crate::{CcrServices, leader, lineage, mapping_trial, roles};
use std::time::Duration;
use tandem_action::admin::create_index;
use tandem_common::env::clock;
use tandem_common::json::to_bytes;
use tandem_common::{Context, Error, HistoryId, PrimaryTerm, Result, SeqNo};
use tandem_indices::recovery::bootstrap;
use tandem_proto::history as wire;
use tandem_shard::Lineage;
use tandem_state::lineage::StatePosition;
use tandem_state::{ClusterState, IndexMetadata, IndexState, ReplicationEntry};

/// How long a call to the leader may take.
pub(crate) const CALL_LIMIT: Duration = Duration::from_secs(10);
/// The timeout for fetching the leader's checkpoint. After it, the last known checkpoint is shown.
pub(crate) const POSITION_LIMIT: Duration = Duration::from_secs(1);

/// Fetches the metadata of the leader index and checks that it can be followed. The leader checks
/// the user of `context` too.
pub(crate) async fn describe_to_start(
    services: &CcrServices,
    context: &Context,
    request: &StartRequest,
) -> Result<(wire::DescribeIndexResponse, IndexMetadata)> {
    let state = services.cluster.state();
    let (alias, leader) = request.leader()?;
    let remote = services.remotes.get(&state, alias)?;
    let role = roles::leader_role(request.roles.as_ref());
    let user = roles::user_of(context)?;
    let asked = wire::DescribeIndexRequest {
        index: leader.to_owned(),
        role,
        user,
        feature_level: state.feature_level,
        ..Default::default()
    };
    let response = remote.describe_index(asked, CALL_LIMIT).await?;
    let mut described = leader::metadata_of(&response)?;
    check_leader(&state, &response, &described, request)?;
    mapping_trial::of_leader(&described).await?;
    roles::drop_foreign_aliases(
        services,
        request.roles.as_ref(),
        &request.follower_index,
        &mut described,
    );
    Ok((response, described))
}

/// Fetches the metadata of a follower's leader index, from a leader that descends from `position`.
#[tandem_common::boxed]
pub(crate) async fn describe_after(
    services: &CcrServices,
    state: &ClusterState,
    entry: &ReplicationEntry,
    position: Option<&StatePosition>,
) -> Result<wire::DescribeIndexResponse> {
    let request = wire::DescribeIndexRequest {
        position: lineage::write(position),
        ..leader::describe_request(state, entry)
    };
    let response = services
        .remotes
        .get(state, &entry.leader_alias)?
        .describe_index(request, CALL_LIMIT)
        .await?;
    lineage::require_answered(
        position,
        (&response.cluster_uuid, &response.cluster_name),
        &response.position,
    )
    .map(|()| response)
}

fn check_leader(
    state: &ClusterState,
    response: &wire::DescribeIndexResponse,
    described: &IndexMetadata,
    request: &StartRequest,
) -> Result<()> {
    let (alias, leader) = request.leader()?;
    if described.name != leader {
        return Err(Error::IndexNotFound {
            index: format!("{alias}:{leader}"),
        });
    }
    if described.state == IndexState::Close {
        return Err(Error::IndexClosed {
            index: leader.to_owned(),
            uuid: described.uuid.clone(),
        });
    }
    create_index::check_version(leader, &described.settings)?;
    if !response.primaries_active {
        return Err(Error::Validation {
            reasons: vec![format!(
                "Primary shards in the Index[{alias}:{leader}] are not active"
            )],
        });
    }
    // Reject cycles: the chain of leaders must not lead back to this index. An auto-follow rule
    // also rejects any index that came from this cluster, or two clusters that auto-follow each
    // other would replicate copies of copies forever.
    let follower = &request.follower_index;
    let here = format!("{}/", state.cluster_uuid);
    let this = state
        .indices
        .get(follower)
        .map(|index| format!("{here}{}", index.uuid));
    let same = response.cluster_uuid == state.cluster_uuid && leader == follower;
    let came_from_here = request.rule.is_some()
        && response
            .follows
            .iter()
            .any(|followed| followed.starts_with(&here));
    if same || came_from_here || this.is_some_and(|this| response.follows.contains(&this)) {
        return Err(Error::illegal_argument(format!(
            "Cannot Replicate a Replicated Index {leader}"
        )));
    }
    Ok(())
}

/// Returns the policy of the leader index, if it has one.
pub(crate) fn leader_policy(response: &wire::DescribeIndexResponse) -> Option<String> {
    (!response.policy.is_empty()).then(|| response.policy.clone())
}

/// The last operation that a shard shares with its leader.
#[derive(Clone, Copy)]
pub(crate) struct SharedHistory<'a> {
    pub(crate) history: &'a HistoryId,
    pub(crate) last: SeqNo,
    pub(crate) op_term: Option<PrimaryTerm>,
}

/// How far a leader shard is.
pub(crate) struct LeaderPosition {
    /// The last operation that it may have acknowledged. Under `async` durability this may be above
    /// its global checkpoint.
    pub(crate) checkpoint: i64,
    /// Its global checkpoint, up to which it sends operations.
    pub(crate) committed: i64,
    pub(crate) bytes_behind: u64,
}

/// Fetches the leader shard's current position. Returns `None` on an error or a timeout.
pub(crate) async fn leader_position(
    services: &CcrServices,
    state: &ClusterState,
    entry: &ReplicationEntry,
    number: u32,
    shared: SharedHistory<'_>,
) -> Option<LeaderPosition> {
    let remote = services.remotes.get(state, &entry.leader_alias).ok()?;
    let request = wire::ReadOperationsRequest {
        shard: Some(shard_ref(entry, number)),
        from_seq_no: shared.last.next().0,
        previous_op_term: shared.op_term.map(|op_term| op_term.0),
        history_id: shared.history.to_string(),
        mapping_version: u64::MAX,
        ..wire::ReadOperationsRequest::default()
    };
    let response = clock::timeout(
        POSITION_LIMIT,
        remote.read_operations(request, POSITION_LIMIT),
    )
    .await?
    .ok()?;
    let committed = response.global_checkpoint;
    Some(LeaderPosition {
        checkpoint: response.acknowledged.unwrap_or(committed),
        committed,
        bytes_behind: response.bytes_behind,
    })
}

/// Returns a reference to the leader shard of follower shard `number`.
pub fn shard_ref(entry: &ReplicationEntry, number: u32) -> wire::ShardRef {
    let role = roles::leader_role(entry.roles.as_ref());
    wire::ShardRef {
        index: entry.leader_index.clone(),
        index_uuid: entry.leader_uuid.to_string(),
        shard: number,
        role,
    }
}

/// Returns the id and the source of a follower shard's retention lease.
pub(crate) fn lease_of(
    state: &ClusterState,
    follower: &IndexMetadata,
    number: u32,
) -> (String, String) {
    (
        bootstrap::lease_id(state, follower, number),
        bootstrap::lease_source(state),
    )
}

/// Moves the retention lease of a follower shard, so that the leader retains the operations above
/// `last`. Given the `lineage` of a delayed follower, the leader holds the lease at a fork that the
/// follower has yet to cross.
pub(crate) async fn renew_lease(
    services: &CcrServices,
    state: &ClusterState,
    entry: &ReplicationEntry,
    follower: &IndexMetadata,
    number: u32,
    last: SeqNo,
    lineage: Option<&Lineage>,
) -> Result<wire::RenewLeaseResponse> {
    let (lease_id, lease_source) = lease_of(state, follower, number);
    let lineage = lineage.map(to_bytes).transpose()?.unwrap_or_default();
    let renewal = wire::RenewLeaseRequest {
        shard: Some(shard_ref(entry, number)),
        lease_id,
        retaining_seq_no: last.next().0,
        lease_source,
        lineage,
    };
    services
        .remotes
        .get(state, &entry.leader_alias)?
        .renew_lease(renewal, CALL_LIMIT)
        .await
}

//! Repeats a force merge on the standby. It builds its own segments, so they would otherwise keep
//! the documents that the leader has expunged.

use crate::peers::calls::{self, MergeOnStandby, StandbyMerge};
use crate::{group, peers};
use std::slice;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::admin::broadcast::{self, BroadcastAction, FORCE_MERGE_LIMIT};
use tandem_action::write::refresh_follower;
use tandem_action::{RefreshPolicy, ShardsHeader};
use tandem_common::error::ShardFailure;
use tandem_common::{Action, Context, Error, Result, Subject, join_in_batches, log};
use tandem_following::CcrServices;
use tandem_state::groups::{Group, Peer};
use tandem_state::resolve::{self, IndexNames, Purpose};
use tandem_state::{ClusterState, IndexMetadata};

const ACTION: Action = Action("indices:admin/forcemerge");
/// How long the standby may take to say who it is.
const IDENTIFY_TIMEOUT: Duration = Duration::from_secs(4);
/// How long it may take to get the operations that the leader has merged.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(30);
/// How many indices it merges at once.
const INDICES_AT_ONCE: usize = 16;

/// Runs a force merge here, and then on the standby. The copies of the standby are counted only if
/// they fail.
///
/// # Errors
/// An index is missing or blocked.
#[tandem_common::boxed]
pub async fn in_both_regions(
    services: &CcrServices,
    context: &Context,
    names: IndexNames,
    order: BroadcastAction,
) -> Result<ShardsHeader> {
    let indices = resolve::indices(&services.cluster.state(), &names, Purpose::Open)?;
    context
        .audit
        .add_indices(indices.iter().map(|index| &index.name));
    let mut header = broadcast::execute(services, context, names, order).await?;

    for failure in on_standby(services, context, &indices, order).await {
        header.total += 1;
        header.failed += 1;
        header.failures.push(failure);
    }
    if header.failed > 0 {
        context.audit.mark_failed();
    }
    Ok(header)
}

/// Has the standby of this cluster, if there is one, merge those of the indices that it follows.
/// Returns the failures, and logs the first.
#[tandem_common::boxed]
pub async fn on_standby(
    services: &CcrServices,
    context: &Context,
    indices: &[Arc<IndexMetadata>],
    order: BroadcastAction,
) -> Vec<ShardFailure> {
    let state = services.cluster.state();
    let Some(group) = state.standby_group().filter(|group| !group.is_followed()) else {
        return Vec::new();
    };
    let members: Vec<&Arc<IndexMetadata>> = indices
        .iter()
        .filter(|index| {
            state
                .group_of(index)
                .is_some_and(|own| own.name == group.name)
        })
        .collect();
    if members.is_empty() {
        return Vec::new();
    }

    let standby = &group.peer.name;
    let mut failures: Vec<ShardFailure> =
        match peers::reach(services, &group.peer, IDENTIFY_TIMEOUT).await {
            Ok(remote) => {
                let mut merges = Vec::new();
                for index in members {
                    let merge = request_merge(services, remote.alias(), group, index, order);
                    merges.push(async move {
                        merge
                            .await
                            .unwrap_or_else(|error| fail_each_shard(index, &error))
                    });
                }
                join_in_batches(INDICES_AT_ONCE, merges)
                    .await
                    .into_iter()
                    .flatten()
                    .collect()
            }
            // Such a group needs no connection in this direction.
            Err(error) if !group.options.forward_requests && group.options.failover.is_none() => {
                context.warnings.extend([format!(
                "the standby [{standby}] has not merged, which needs a connection to it: {error}"
            )]);
                return Vec::new();
            }
            Err(error) => members
                .into_iter()
                .flat_map(|index| fail_each_shard(index, &error))
                .collect(),
        };

    for failure in &mut failures {
        let reason = format!(
            "the standby [{standby}] has not merged its copy: {}",
            failure.reason
        );
        *failure.reason = Error::UnavailableShards { reason };
    }
    if let Some(first) = failures.first() {
        log::warn!(index = first.index, error = %first.reason, "a force merge has failed on the standby");
    }
    failures
}

fn fail_each_shard(index: &IndexMetadata, error: &Error) -> Vec<ShardFailure> {
    let failure = |shard: u32| ShardFailure {
        shard,
        index: index.name.clone(),
        node: None,
        reason: Box::new(error.clone()),
    };
    (0u32..).take(index.shards.len()).map(failure).collect()
}

async fn request_merge(
    services: &CcrServices,
    alias: &str,
    group: &Group,
    index: &Arc<IndexMetadata>,
    order: BroadcastAction,
) -> Result<Vec<ShardFailure>> {
    let BroadcastAction::ForceMerge {
        max_segments,
        only_primaries,
    } = order
    else {
        return Ok(Vec::new());
    };
    let checkpoints = group::checkpoints(services, &services.cluster.state(), &[index]).await?;
    let checkpoints = checkpoints
        .into_iter()
        .map(|((_, shard), checkpoint)| (shard, checkpoint))
        .collect();
    let merge = StandbyMerge {
        index: index.name.clone(),
        uuid: index.uuid.clone(),
        checkpoints,
        max_segments,
        only_primaries,
    };
    calls::call(
        services,
        (alias, &group.peer),
        MergeOnStandby(merge),
        FORCE_MERGE_LIMIT,
    )
    .await
}

/// On the standby: merges an index once it has the deletions of its leader, which has checked the
/// user.
#[tandem_common::boxed]
pub(crate) async fn answer(
    services: &CcrServices,
    state: &ClusterState,
    caller: &Peer,
    merge: StandbyMerge,
) -> Result<Vec<ShardFailure>> {
    let Some(group) = state
        .followed_standby_group()
        .filter(|group| group.peer.uuid == caller.uuid)
    else {
        return Err(Error::illegal_argument(format!(
            "it does not follow cluster [{}]",
            caller.name
        )));
    };
    if group.is_paused() {
        return Err(Error::illegal_argument("its replication group is paused"));
    }

    let context = Context::with_timeout(Subject::Node, ACTION, CATCH_UP_TIMEOUT);
    let find_copy = |state: &ClusterState| {
        let index = state.indices.get(&merge.index)?;
        let is_copy = state.is_standby_member(&merge.index)
            && state.replications.get(&merge.index)?.leader_uuid == merge.uuid;
        let has_started = merge.checkpoints.iter().all(|(shard, _)| {
            state
                .primary(&index.uuid, *shard)
                .is_some_and(|copy| copy.is_started())
        });
        (is_copy && has_started).then(|| Arc::clone(index))
    };
    let index = services
        .cluster
        .wait_for(&context, find_copy)
        .await
        .ok_or_else(|| Error::illegal_argument("it has no started copy of the index"))?;

    // The merge can expunge only the deletions that have arrived, so each shard first reaches the
    // leader's checkpoint.
    for (shard, checkpoint) in &merge.checkpoints {
        let refreshed = refresh_follower(
            services,
            &context,
            &index,
            *shard,
            *checkpoint,
            RefreshPolicy::Immediate,
        )
        .await;
        // Not a timeout, after which the caller would drop its connection.
        refreshed.map_err(|error| Error::UnavailableShards {
            reason: format!("it has not caught up: {error}"),
        })?;
    }

    let order = BroadcastAction::ForceMerge {
        max_segments: merge.max_segments,
        only_primaries: merge.only_primaries,
    };
    Ok(broadcast::run_unchecked(
        services,
        &context,
        &services.cluster.state(),
        slice::from_ref(&index),
        order,
    )
    .await
    .failures)
}

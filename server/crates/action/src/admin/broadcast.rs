//! `indices:admin/{refresh,flush,forcemerge}`: broadcasts one request to every shard copy of the
//! given indices.

use crate::ask::ask;
use crate::write::refresh::RefreshInSync;
use crate::{Services, ShardsHeader};
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::context::DEFAULT_TIMEOUT;
use tandem_common::env::clock;
use tandem_common::error::ShardFailure;
use tandem_common::{Context, Error, IndexUuid, NodeId, Result};
use tandem_state::resolve::{self, IndexNames, Purpose};
use tandem_state::{ClusterState, IndexMetadata, IndexState, REPLICATION_BLOCK, ShardRouting};

/// How long the force merge of a copy on another node is awaited. It is the limit of OpenSearch's
/// lifecycle action.
pub const FORCE_MERGE_LIMIT: Duration = Duration::from_secs(12 * 3600);
/// How long this node waits for the cluster state in which a copy has left the node that denied
/// having it.
const MOVE_WAIT: Duration = Duration::from_secs(2);
/// How many such changes of one shard a request follows.
const MOVES_MAX: usize = 3;

/// The action to run on every copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BroadcastAction {
    /// Make acknowledged writes searchable.
    Refresh,
    /// Make the index durable, so that a restart replays little.
    Flush,
    /// Merge segments.
    ForceMerge {
        /// The maximum number of segments to leave, or [`tandem_shard::ONLY_DELETES`]. `None`
        /// means 1.
        max_segments: Option<usize>,
        /// Whether to skip the replicas.
        only_primaries: bool,
    },
}

impl BroadcastAction {
    /// Whether it is the merge that drops the bytes of deleted documents.
    fn erases(self) -> bool {
        matches!(
            self,
            Self::ForceMerge {
                max_segments: Some(tandem_shard::ONLY_DELETES),
                ..
            }
        )
    }
}

/// Runs `order` on every copy of the matching indices. The returned header counts copies.
///
/// # Errors
/// An index is missing, or blocked for a force merge. Failures of single copies are reported in the
/// header.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    indices: IndexNames,
    order: BroadcastAction,
) -> Result<ShardsHeader> {
    let state = services.cluster.state();
    let found = resolve::indices(&state, &indices, Purpose::Open)?;
    // OpenSearch treats a force merge as a change to the index, so blocks apply.
    if matches!(order, BroadcastAction::ForceMerge { .. }) {
        resolve::refuse_read_only(&state)?;
        for index in &found {
            let mut blocks = state.metadata_blocks(index);
            // A follower must be able to drop the bytes of what it has deleted. A standby merges
            // when its leader does.
            if order.erases() && !state.is_standby_member(&index.name) {
                blocks.retain(|block| block.id != REPLICATION_BLOCK);
            }
            resolve::refuse_blocked(&index.name, blocks)?;
        }
    }
    Ok(run_unchecked(services, context, &state, &found, order).await)
}

/// Runs `order` on every copy of these indices, whatever their blocks.
#[tandem_common::boxed]
pub async fn run_unchecked(
    services: &Services,
    context: &Context,
    state: &Arc<ClusterState>,
    indices: &[Arc<IndexMetadata>],
    order: BroadcastAction,
) -> ShardsHeader {
    let shards = indices.iter().flat_map(|index| {
        (0u32..)
            .zip(state.shards(&index.uuid))
            .map(move |(number, _)| (index, number))
    });
    let running: Vec<_> = shards
        .map(|(index, number)| {
            follow_moves(services, context, Arc::clone(state), index, number, order)
        })
        .collect();
    let mut header = ShardsHeader::default();
    for shard in tandem_common::join_all(running).await {
        header.total += shard.total;
        header.successful += shard.successful;
        header.failed += shard.failed;
        header.failures.extend(shard.failures);
    }
    header
}

/// Runs `order` on the copies of one shard. If one of them has just moved or been removed, a
/// refresh or flush is run again.
async fn follow_moves(
    services: &Services,
    context: &Context,
    mut state: Arc<ClusterState>,
    index: &Arc<IndexMetadata>,
    number: u32,
    order: BroadcastAction,
) -> ShardsHeader {
    let mut header = send_to_shard(services, context, &state, index, number, order).await;
    // The new copy of a merged shard may be unmerged, which the caller should learn.
    let moves = if matches!(order, BroadcastAction::ForceMerge { .. }) {
        0
    } else {
        MOVES_MAX
    };
    for _ in 0..moves {
        let has_left =
            |failure: &ShardFailure| matches!(*failure.reason, Error::ShardNotReady { .. });
        if header.failures.is_empty() || !header.failures.iter().all(has_left) {
            break;
        }
        let is_open = |now: &ClusterState| {
            now.index_by_uuid(&index.uuid)
                .is_some_and(|index| index.state != IndexState::Close)
        };
        let before = state.copies(&index.uuid, number);
        let has_changed = |now: &ClusterState| {
            (!is_open(now)
                || !ShardRouting::are_placed_alike(now.copies(&index.uuid, number), before))
            .then_some(())
        };
        if services
            .cluster
            .wait_for(
                &context.within(context.remaining().min(MOVE_WAIT)),
                has_changed,
            )
            .await
            .is_none()
        {
            break;
        }
        state = services.cluster.state();
        // Another round would hide these failures.
        if !is_open(&state) || context.remaining().is_zero() {
            break;
        }
        header = send_to_shard(services, context, &state, index, number, order).await;
    }
    header
}

async fn send_to_shard(
    services: &Services,
    context: &Context,
    state: &ClusterState,
    index: &Arc<IndexMetadata>,
    number: u32,
    order: BroadcastAction,
) -> ShardsHeader {
    let only_primaries = matches!(
        order,
        BroadcastAction::ForceMerge {
            only_primaries: true,
            ..
        }
    );
    let mut header = ShardsHeader::default();
    let mut running = Vec::new();
    for copy in state
        .copies(&index.uuid, number)
        .iter()
        .filter(|copy| !copy.is_target() && (copy.primary || !only_primaries))
    {
        header.total += 1;
        // Wait for a primary to start, but not for a replica.
        if copy.primary || copy.is_started() {
            running.push(send_to_copy(
                services,
                context,
                Arc::clone(index),
                number,
                copy.clone(),
                order,
            ));
        }
    }
    for outcome in tandem_common::join_all(running).await {
        match outcome {
            Ok(()) => header.successful += 1,
            Err(failure) => header.failures.push(failure),
        }
    }
    if order == BroadcastAction::Refresh
        && let Err(failure) = refresh_joining(services, context, state, index, number).await
        && header.failures.is_empty()
    {
        header.successful = header.successful.saturating_sub(1);
        header.failures.push(failure);
    }
    if order.erases() && !only_primaries {
        header.failures.extend(unmerged_copies(
            state,
            &services.cluster.state(),
            index,
            number,
        ));
        let failed = u32::try_from(header.failures.len()).unwrap_or(u32::MAX);
        header.total = header.total.max(header.successful.saturating_add(failed));
    }
    header.failed = u32::try_from(header.failures.len()).unwrap_or(u32::MAX);
    header
}

/// Returns a failure for each copy that a merge, which began in `before`, has passed over and that
/// may keep the segments of before: one that was being recovered or moved meanwhile, or whose node
/// is away. Pure.
fn unmerged_copies(
    before: &ClusterState,
    now: &ClusterState,
    index: &IndexMetadata,
    number: u32,
) -> Vec<ShardFailure> {
    let failure = |node: Option<&NodeId>, reason: &str| ShardFailure {
        shard: number,
        index: index.name.clone(),
        node: node.map(NodeId::to_string),
        reason: Box::new(Error::ShardNotReady {
            reason: format!("{reason}, so it may keep deleted documents; repeat the merge"),
        }),
    };
    let known = before.copies(&index.uuid, number);
    let was_merged = |copy: &ShardRouting| {
        // A primary is awaited.
        known
            .iter()
            .any(|old| old.is_started() && old.allocation_id == copy.allocation_id)
            || (copy.primary
                && !copy.is_target()
                && known
                    .iter()
                    .any(|old| old.primary && !old.is_started() && !old.is_target()))
    };

    let mut failures = Vec::new();
    for copy in now
        .copies(&index.uuid, number)
        .iter()
        .filter(|copy| !was_merged(copy))
    {
        if copy.is_assigned() {
            failures.push(failure(
                copy.node.as_ref(),
                "the copy was being recovered or moved",
            ));
        } else if copy
            .unassigned
            .as_ref()
            .is_some_and(|unassigned| unassigned.last_node.is_some())
        {
            failures.push(failure(None, "the node of a copy is away"));
        }
    }
    failures
}

/// Refreshes a shard with a replica or relocation target that had not started in `before`. One that
/// is in sync starts with no further refresh, and only its primary knows whether it is.
async fn refresh_joining(
    services: &Services,
    context: &Context,
    before: &ClusterState,
    index: &IndexMetadata,
    number: u32,
) -> Result<(), ShardFailure> {
    let state = services.cluster.state();
    let known = before.copies(&index.uuid, number);
    let copies = state.copies(&index.uuid, number);
    let had_started = |copy: &ShardRouting| {
        known
            .iter()
            .any(|old| old.is_started() && old.allocation_id == copy.allocation_id)
    };
    let is_joining = |copy: &ShardRouting| copy.is_assigned() && !had_started(copy);
    let primary = copies
        .iter()
        .find(|copy| copy.primary && copy.is_started())
        .and_then(|copy| copy.node.as_ref());
    let Some(node) = primary else { return Ok(()) };
    if !copies.iter().any(is_joining) {
        return Ok(());
    }

    let refreshed = ask(
        services,
        context,
        node,
        RefreshInSync(index.uuid.clone(), number),
        context.remaining(),
    )
    .await;
    refreshed.map_err(|error| ShardFailure {
        shard: number,
        index: index.name.clone(),
        node: Some(node.to_string()),
        reason: Box::new(error),
    })
}

async fn send_to_copy(
    services: &Services,
    context: &Context,
    index: Arc<IndexMetadata>,
    number: u32,
    copy: ShardRouting,
    order: BroadcastAction,
) -> Result<(), ShardFailure> {
    let uuid = index.uuid.clone();
    let told = async {
        let node = match (copy.is_started(), copy.node.clone()) {
            (true, Some(node)) => node,
            _ => started_primary(&services.cluster, context, &index, number).await?,
        };
        let limit = context.remaining();
        match order {
            BroadcastAction::Refresh => {
                ask(services, context, &node, Refresh(uuid, number), limit).await
            }
            BroadcastAction::Flush => {
                ask(services, context, &node, Flush(uuid, number), limit).await
            }
            BroadcastAction::ForceMerge { max_segments, .. } => {
                let patient = Context {
                    deadline: clock::now() + FORCE_MERGE_LIMIT,
                    ..context.clone()
                };
                ask(
                    services,
                    &patient,
                    &node,
                    ForceMerge(uuid, number, max_segments.unwrap_or(1)),
                    FORCE_MERGE_LIMIT,
                )
                .await
            }
        }
    };
    told.await.map_err(|error| ShardFailure {
        shard: number,
        index: index.name.clone(),
        node: copy.node.map(|node| node.to_string()),
        reason: Box::new(error),
    })
}

/// Waits until the primary has started and returns its node. An index that is deleted or closed
/// meanwhile ends the wait.
async fn started_primary(
    cluster: &ClusterService,
    context: &Context,
    index: &IndexMetadata,
    number: u32,
) -> Result<NodeId> {
    let started = cluster.wait_for(context, |state| match state.index_by_uuid(&index.uuid) {
        None => Some(Err(Error::IndexNotFound {
            index: index.name.clone(),
        })),
        Some(now) if now.state == IndexState::Close => Some(Err(Error::IndexClosed {
            index: index.name.clone(),
            uuid: index.uuid.clone(),
        })),
        Some(_) => state
            .primary(&index.uuid, number)
            .filter(|primary| primary.is_started())?
            .node
            .clone()
            .map(Ok),
    });
    let missing = || Error::UnavailableShards {
        reason: format!("[{}][{number}] primary shard is not active", index.name),
    };
    started.await.ok_or_else(missing)?
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// Refreshes one copy, making all acknowledged writes searchable.
    Refresh(uuid: IndexUuid, shard: u32) -> (), "Refresh" => "Done" {
        services.indices.serving(context, &(uuid, shard)).await?.refresh_acknowledged(context.deadline).await?;
        Ok(())
    }
    /// Flushes one copy.
    Flush(uuid: IndexUuid, shard: u32) -> (), "Flush" => "Done" {
        services.indices.serving(context, &(uuid, shard)).await?.flush().await
    }
    /// Force-merges the acknowledged writes of one copy down to the given number of segments, and
    /// flushes it.
    ForceMerge(uuid: IndexUuid, shard: u32, segments: usize) -> (), "ForceMerge" => "Done" {
        // Only the merge itself may take hours.
        let waiting = context.within(context.remaining().min(DEFAULT_TIMEOUT));
        let copy = services.indices.serving(&waiting, &(uuid, shard)).await?;
        match copy.refresh_acknowledged(waiting.deadline).await {
            // A copy that cannot catch up in time still merges what it has.
            Ok(()) | Err(Error::Timeout { .. }) => {}
            Err(error) => return Err(error),
        }
        copy.force_merge_and_flush(segments).await
    }
}

//! `indices:admin/{refresh,flush,forcemerge}`: broadcasts one request to every shard copy of the given indices.

use crate::ask::ask;
use crate::requests::{Flush, ForceMerge, Refresh, RefreshInSync};
use crate::{Services, ShardsHeader};
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::env::clock;
use tandem_common::error::ShardFailure;
use tandem_common::{Context, Error, NodeId, Result};
use tandem_state::resolve::{self, IndexNames, Purpose};
use tandem_state::{ClusterState, IndexMetadata, IndexState, ShardRouting};

/// How long the force merge of a copy on another node is awaited. It is the limit of OpenSearch's lifecycle action.
pub const FORCE_MERGE_LIMIT: Duration = Duration::from_secs(12 * 3600);

/// The action to run on every copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BroadcastAction {
    /// Make acknowledged writes searchable.
    Refresh,
    /// Make the index durable, so that a restart replays little.
    Flush,
    /// Merge segments.
    ForceMerge {
        /// The maximum number of segments to leave; `None` means 1.
        max_segments: Option<usize>,
        /// Whether to skip the replicas.
        only_primaries: bool,
    },
}

/// Runs `order` on every copy of the matching indices. The returned header counts copies.
///
/// # Errors
/// An index is missing, or blocked for a force merge. Failures of single copies are reported in the header.
#[tandem_common::boxed]
pub async fn execute(services: &Services, context: &Context, indices: IndexNames, order: BroadcastAction) -> Result<ShardsHeader> {
    let state = services.cluster.state();
    let found = resolve::indices(&state, &indices, Purpose::Open)?;
    let mut header = ShardsHeader::default();
    let mut running = Vec::new();
    let only_primaries = matches!(order, BroadcastAction::ForceMerge { only_primaries: true, .. });
    // OpenSearch treats a force merge as a change to the index, so blocks apply.
    if matches!(order, BroadcastAction::ForceMerge { .. }) {
        resolve::refuse_read_only(&state)?;
        found.iter().try_for_each(|index| resolve::refuse_blocked(&index.name, state.metadata_blocks(index)))?;
    }
    for index in &found {
        let routing = state.shards(&index.uuid);
        for (shard, copies) in (0u32..).zip(routing) {
            for copy in copies.iter().filter(|copy| !copy.is_target() && (copy.primary || !only_primaries)) {
                header.total += 1;
                // Wait for a primary to start, but not for a replica.
                if copy.primary || copy.is_started() {
                    running.push(send_to_copy(services, context, Arc::clone(index), shard, copy.clone(), order));
                }
            }
        }
    }
    for outcome in tandem_common::join_all(running).await {
        match outcome {
            Ok(()) => header.successful += 1,
            Err(failure) => {
                header.failed += 1;
                header.failures.push(failure);
            }
        }
    }
    if order == BroadcastAction::Refresh && state.feature_level >= RefreshInSync::FEATURE_LEVEL {
        for failure in refresh_joining(services, context, &state, &found).await {
            if header.failures.iter().all(|other| other.shard != failure.shard || other.index != failure.index) {
                header.successful = header.successful.saturating_sub(1);
                header.failed += 1;
                header.failures.push(failure);
            }
        }
    }
    Ok(header)
}

/// Refreshes the shards with a replica or relocation target that had not started in `before`. One that is in sync starts with no further
/// refresh, and only its primary knows whether it is. Returns the failures.
async fn refresh_joining(services: &Services, context: &Context, before: &ClusterState, found: &[Arc<IndexMetadata>]) -> Vec<ShardFailure> {
    let state = services.cluster.state();
    let mut running = Vec::new();
    for index in found {
        for (shard, copies) in (0u32..).zip(state.shards(&index.uuid)) {
            let known = before.copies(&index.uuid, shard);
            let had_started = |copy: &ShardRouting| known.iter().any(|old| old.is_started() && old.allocation_id == copy.allocation_id);
            let is_joining = |copy: &ShardRouting| copy.is_assigned() && !had_started(copy);
            let primary = copies.iter().find(|copy| copy.primary && copy.is_started()).and_then(|copy| copy.node.as_ref());
            let Some(node) = primary.filter(|_| copies.iter().any(is_joining)) else { continue };
            running.push(async move {
                let error = ask(services, context, node, RefreshInSync(index.uuid.clone(), shard), context.remaining()).await.err()?;
                Some(ShardFailure { shard, index: index.name.clone(), node: Some(node.to_string()), reason: Box::new(error) })
            });
        }
    }
    tandem_common::join_all(running).await.into_iter().flatten().collect()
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
            BroadcastAction::Refresh => ask(services, context, &node, Refresh(uuid, number), limit).await,
            BroadcastAction::Flush => ask(services, context, &node, Flush(uuid, number), limit).await,
            BroadcastAction::ForceMerge { max_segments, .. } => {
                let patient = Context { deadline: clock::now() + FORCE_MERGE_LIMIT, ..context.clone() };
                ask(services, &patient, &node, ForceMerge(uuid, number, max_segments.unwrap_or(1).max(1)), FORCE_MERGE_LIMIT).await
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

/// Waits until the primary has started and returns its node. An index that is deleted or closed meanwhile ends the wait.
async fn started_primary(cluster: &ClusterService, context: &Context, index: &IndexMetadata, number: u32) -> Result<NodeId> {
    let started = cluster.wait_for(context, |state| match state.index_by_uuid(&index.uuid) {
        None => Some(Err(Error::IndexNotFound { index: index.name.clone() })),
        Some(now) if now.state == IndexState::Close => {
            Some(Err(Error::IndexClosed { index: index.name.clone(), uuid: index.uuid.clone() }))
        }
        Some(_) => state.primary(&index.uuid, number).filter(|primary| primary.is_started())?.node.clone().map(Ok),
    });
    let missing = || Error::UnavailableShards { reason: format!("[{}][{number}] primary shard is not active", index.name) };
    started.await.ok_or_else(missing)?
}

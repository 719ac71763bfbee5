//! Makes a write searchable on every started copy, by forcing a refresh or waiting for one.

use crate::{RefreshPolicy, Services};
use tandem_cluster::ClusterService;
use tandem_common::{Context, Error, IndexUuid, Result, SeqNo};
use tandem_indices::ShardKey;
use tandem_proto::shard as wire;
use tandem_shard::IndexShard;
use tandem_state::{IndexMetadata, ShardRouting};

/// Makes operations up to `at_least` searchable on the primary `shard` and on every started or
/// in-sync replica.
pub(super) async fn everywhere(
    cluster: &ClusterService,
    context: &Context,
    index: &IndexMetadata,
    number: u32,
    shard: &IndexShard,
    at_least: SeqNo,
    policy: RefreshPolicy,
) -> Result<()> {
    let wait = match policy {
        RefreshPolicy::None => return Ok(()),
        RefreshPolicy::Immediate => false,
        RefreshPolicy::WaitFor => true,
    };

    let state = cluster.state();
    let copies = state.copies(&index.uuid, number);
    // Include in-sync copies that are still initializing: they are about to start, with no further
    // check that this write is visible.
    let in_sync = shard.copies_in_sync();
    let counts = |copy: &ShardRouting| {
        copy.allocation_id
            .as_ref()
            .is_some_and(|id| in_sync.contains(id))
    };
    let replicas = copies
        .iter()
        .filter(|copy| !copy.primary && (copy.is_started() || counts(copy)));
    let placed = replicas.filter_map(|copy| {
        Some((
            copy,
            state
                .nodes
                .get(copy.node.as_ref()?)?
                .transport_address
                .clone(),
        ))
    });

    let elsewhere = placed.map(async |(copy, address)| {
        let request = wire::RefreshRequest {
            index_uuid: index.uuid.to_string(),
            shard: number,
            at_least: at_least.0,
            wait,
        };
        let calls = cluster.peers().shards(&address);
        let outcome = cluster
            .while_member(&address, calls.refresh(request, context.remaining()))
            .await;

        // Ignore the failure of a copy that is not started now: it serves no searches.
        let now = cluster.state();
        let copies = now.copies(&index.uuid, number);
        let serves = copies
            .iter()
            .any(|other| other.is_started() && other.allocation_id == copy.allocation_id);
        match outcome {
            Err(error) if serves => Err(error),
            _ => Ok(()),
        }
    });

    let here = on_copy(shard, context, at_least, wait);
    let (here, elsewhere) = tokio::join!(here, tandem_common::join_all(elsewhere));
    here?;
    for outcome in elsewhere {
        outcome?;
    }
    Ok(())
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// Makes what a primary has committed searchable on every copy that it counts as in sync.
    RefreshInSync(uuid: IndexUuid, shard: u32) -> (), "RefreshInSync" => "Done" { in_sync(services, context, (uuid, shard)).await }
}

/// Makes the committed operations of the primary on this node searchable on every started or
/// in-sync replica.
async fn in_sync(services: &Services, context: &Context, key: ShardKey) -> Result<()> {
    let shard = services.indices.serving(context, &key).await?;
    let state = services.cluster.state();
    let (uuid, number) = key;
    let Some(index) = state.index_by_uuid(&uuid) else {
        return Ok(());
    };

    // The replicas of a delayed follower cannot go above its ceiling.
    let committed = shard.history().global_checkpoint;
    let committed = shard
        .ceiling()
        .map_or(committed, |ceiling| ceiling.min(committed));
    everywhere(
        &services.cluster,
        context,
        index,
        number,
        &shard,
        committed,
        RefreshPolicy::Immediate,
    )
    .await
}

/// Makes operations up to `at_least` searchable on every started copy of a follower shard, once
/// they have arrived from its leader.
///
/// # Errors
/// No copy has started, or one does not have the operations by the deadline.
pub async fn on_follower(
    services: &Services,
    context: &Context,
    index: &IndexMetadata,
    number: u32,
    at_least: SeqNo,
    policy: RefreshPolicy,
) -> Result<()> {
    let state = services.cluster.state();
    let wait = policy == RefreshPolicy::WaitFor;

    let mut asked = Vec::new();
    for copy in state
        .copies(&index.uuid, number)
        .iter()
        .filter(|copy| copy.is_started())
    {
        let Some(node) = copy.node.as_ref().and_then(|node| state.nodes.get(node)) else {
            continue;
        };
        let is_local = node.id == services.cluster.local_node().id;
        let address = node.transport_address.clone();
        let key = (index.uuid.clone(), number);
        asked.push(async move {
            if is_local {
                let shard = services.indices.serving(context, &key).await?;
                return on_copy(&shard, context, at_least, wait).await;
            }
            let request = wire::RefreshRequest {
                index_uuid: index.uuid.to_string(),
                shard: number,
                at_least: at_least.0,
                wait,
            };
            let calls = services.cluster.peers().shards(&address);
            services
                .cluster
                .while_member(&address, calls.refresh(request, context.remaining()))
                .await?;
            Ok(())
        });
    }

    if asked.is_empty() {
        return Err(Error::NoShardAvailable {
            reason: format!("[{}][{number}] has no started copy", index.name),
        });
    }
    tandem_common::join_all(asked).await.into_iter().collect()
}

/// Makes operations up to `at_least` searchable on one copy. With `wait`, waits for a refresh
/// instead of forcing one.
async fn on_copy(shard: &IndexShard, context: &Context, at_least: SeqNo, wait: bool) -> Result<()> {
    if wait {
        shard.wait_refreshed(at_least, context.deadline).await
    } else {
        shard.refresh_at(at_least, context.deadline).await
    }
}

/// Handles another node's request to make an operation searchable on a local copy.
///
/// # Errors
/// The copy is not on this node, or the deadline passes.
#[tandem_common::boxed]
pub async fn answer_refresh(
    services: &Services,
    context: &Context,
    request: wire::RefreshRequest,
) -> Result<wire::RefreshResponse> {
    let shard = services
        .indices
        .serving(context, &(IndexUuid(request.index_uuid), request.shard))
        .await?;
    on_copy(&shard, context, SeqNo(request.at_least), request.wait).await?;
    Ok(wire::RefreshResponse {})
}

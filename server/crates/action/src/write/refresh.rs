//! Makes a write searchable on every started copy, by forcing a refresh or waiting for one.

use crate::{RefreshPolicy, Services};
use std::sync::Arc;
use tandem_cluster::ClusterService;
use tandem_common::{Context, Error, Result, SeqNo};
use tandem_indices::ShardKey;
use tandem_proto::shard as wire;
use tandem_shard::IndexShard;
use tandem_state::{IndexMetadata, ShardRouting};

/// Makes operations up to `at_least` searchable on the primary `shard` and on every started or in-sync replica.
pub(super) async fn everywhere(
    cluster: &ClusterService,
    context: &Context,
    index: &IndexMetadata,
    (number, shard): (u32, &Arc<IndexShard>),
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
    // Include in-sync copies that are still initializing: they are about to start, with no further check that this write is visible.
    let in_sync = shard.copies_in_sync();
    let counts = |copy: &ShardRouting| copy.allocation_id.as_ref().is_some_and(|id| in_sync.contains(id));
    let replicas = copies.iter().filter(|copy| !copy.primary && (copy.is_started() || counts(copy)));
    let placed = replicas.filter_map(|copy| Some((copy, state.nodes.get(copy.node.as_ref()?)?.transport_address.clone())));

    let elsewhere = placed.map(async |(copy, address)| {
        let request = wire::RefreshRequest { index_uuid: index.uuid.to_string(), shard: number, at_least: at_least.0, wait };
        let calls = cluster.peers().shards(&address);
        let outcome = cluster.while_member(&address, calls.refresh(request, context.remaining())).await;
        // Ignore the failure of a copy that is not started now: it serves no searches.
        let now = cluster.state();
        let copies = now.copies(&index.uuid, number);
        let serves = copies.iter().any(|other| other.is_started() && other.allocation_id == copy.allocation_id);
        outcome.map(|_| ()).or_else(|error| if serves { Err(error) } else { Ok(()) })
    });

    let here = one(shard, context, at_least, wait);
    let (here, elsewhere) = tokio::join!(here, tandem_common::join_all(elsewhere));
    here?;
    for outcome in elsewhere {
        outcome?;
    }
    Ok(())
}

/// Makes the committed operations of the primary on this node searchable on every started or in-sync replica.
pub(crate) async fn in_sync(services: &Services, context: &Context, key: ShardKey) -> Result<()> {
    let shard = services.indices.serving(context, &key).await?;
    let state = services.cluster.state();
    let Some(index) = state.index_by_uuid(&key.0) else { return Ok(()) };
    // The replicas of a delayed follower cannot go above its ceiling.
    let committed = shard.history().global_checkpoint;
    let committed = shard.ceiling().map_or(committed, |ceiling| ceiling.min(committed));
    everywhere(&services.cluster, context, index, (key.1, &shard), committed, RefreshPolicy::Immediate).await
}

/// Makes operations up to `at_least` searchable on every started copy of a follower shard, once they have arrived from its leader.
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
    for copy in state.copies(&index.uuid, number).iter().filter(|copy| copy.is_started()) {
        let Some(node) = copy.node.as_ref().and_then(|node| state.nodes.get(node)) else { continue };
        let is_local = node.id == services.cluster.local_node().id;
        let address = node.transport_address.clone();
        let key = (index.uuid.clone(), number);
        asked.push(async move {
            if is_local {
                let shard = services.indices.serving(context, &key).await?;
                return one(&shard, context, at_least, wait).await;
            }
            let request = wire::RefreshRequest { index_uuid: key.0.to_string(), shard: number, at_least: at_least.0, wait };
            let calls = services.cluster.peers().shards(&address);
            services.cluster.while_member(&address, calls.refresh(request, context.remaining())).await.map(drop)
        });
    }

    if asked.is_empty() {
        return Err(Error::NoShardAvailable { reason: format!("[{}][{number}] has no started copy", index.name) });
    }
    tandem_common::join_all(asked).await.into_iter().collect()
}

/// Makes operations up to `at_least` searchable on one copy. With `wait`, waits for a refresh instead of forcing one.
pub(crate) async fn one(shard: &IndexShard, context: &Context, at_least: SeqNo, wait: bool) -> Result<()> {
    match wait {
        true => shard.wait_refreshed(at_least, context.deadline).await,
        false => shard.refresh_at(at_least, context.deadline).await,
    }
}

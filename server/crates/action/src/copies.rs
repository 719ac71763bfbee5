//! Requests about one shard copy that return nothing.

use super::ask::{Request, ask};
use super::vectors::VectorOrder;
use super::{Services, ShardsHeader};
use crate::admin::{block, clear_cache};
use std::sync::Arc;
use tandem_common::{Context, IndexUuid};
use tandem_state::{ClusterState, IndexMetadata};

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// Waits until the node has applied a version of the cluster state, and then for the writes in flight on one primary.
    DrainWrites { uuid: IndexUuid, shard: u32, version: u64 } -> (), "Stream/DrainWrites" => "Stream/Done" {
        block::drain_here(services, context, &(uuid, shard), version).await
    }
    /// Clears caches of one copy.
    ClearCache { uuid: IndexUuid, shard: u32, caches: clear_cache::Caches } -> (), "Stream/ClearCache" => "Stream/Done" {
        caches.clear(&*services.indices.serving(context, &(uuid, shard)).await?);
        Ok(())
    }
    /// Opens or closes the vectors of one copy.
    PrepareVectors { uuid: IndexUuid, shard: u32, order: VectorOrder } -> (), "Stream/Vectors" => "Stream/Done" {
        order.carry_out(services, context, (uuid, shard)).await
    }
}

/// Sends a request about each started copy of these indices to its node. The header counts copies.
pub(crate) async fn tell_copies<R: Request<Services = Services, Response = ()>>(
    services: &Services,
    context: &Context,
    state: &ClusterState,
    indices: &[Arc<IndexMetadata>],
    request: &(dyn Fn(IndexUuid, u32) -> R + Sync),
) -> ShardsHeader {
    let (mut total, mut copies, mut asked) = (0, Vec::new(), Vec::new());
    for index in indices {
        for (shard, routing) in (0u32..).zip(state.shards(&index.uuid)) {
            for copy in routing.iter().filter(|copy| !copy.is_target()) {
                total += 1;
                let Some(node) = copy.node.as_ref().filter(|_| copy.is_started()) else { continue };
                copies.push((&index.name, shard, node));
                asked.push(ask(services, context, node, request(index.uuid.clone(), shard), context.remaining()));
            }
        }
    }
    let mut header = ShardsHeader { total, ..ShardsHeader::default() };
    for ((index, shard, node), outcome) in copies.into_iter().zip(tandem_common::join_all(asked).await) {
        header.count(index, shard, node, &outcome);
    }
    header
}

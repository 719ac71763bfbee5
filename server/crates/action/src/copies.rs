//! Reaches the shard copies of indices on their nodes.

use super::ask::{Request, ask};
use super::{Services, ShardsHeader};
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_cluster::ClusterService;
use tandem_common::{Context, IndexUuid, NodeId, PrimaryTerm};
use tandem_state::{ClusterState, IndexMetadata};

/// Sends a request about each started copy of these indices to its node. The header counts copies.
pub(crate) async fn tell_copies<R: Request<Services = Services, Response = ()>>(
    services: &Services,
    context: &Context,
    state: &ClusterState,
    indices: &[Arc<IndexMetadata>],
    request: &(dyn Fn(IndexUuid, u32) -> R + Sync),
) -> ShardsHeader {
    let mut total = 0;
    let mut copies = Vec::new();
    let mut asked = Vec::new();
    for index in indices {
        for (shard, routing) in (0u32..).zip(state.shards(&index.uuid)) {
            for copy in routing.iter().filter(|copy| !copy.is_target()) {
                total += 1;
                if !copy.is_started() {
                    continue;
                }
                let Some(node) = &copy.node else { continue };
                copies.push((&index.name, shard, node));
                asked.push(ask(
                    services,
                    context,
                    node,
                    request(index.uuid.clone(), shard),
                    context.remaining(),
                ));
            }
        }
    }
    let mut header = ShardsHeader {
        total,
        ..ShardsHeader::default()
    };
    for ((index, shard, node), outcome) in
        copies.into_iter().zip(tandem_common::join_all(asked).await)
    {
        header.count(index, shard, node, &outcome);
    }
    header
}

/// Returns the nodes that have copies of these indices.
pub(crate) fn nodes_of(cluster: &ClusterService, uuids: &[IndexUuid]) -> Vec<NodeId> {
    let state = cluster.state();
    let copies = uuids
        .iter()
        .flat_map(|uuid| state.shards(uuid).iter().flatten());
    let nodes: BTreeSet<NodeId> = copies.filter_map(|copy| copy.node.clone()).collect();
    nodes.into_iter().collect()
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// Waits until a copy is active under at least this primary term.
    AwaitActive(uuid: IndexUuid, shard: u32, primary_term: PrimaryTerm) -> (), "ActiveSince" => "Done" {
        services.indices.wait_for_primary_term(context, &(uuid, shard), primary_term).await
    }
}

//! Requests about one shard copy that return nothing.

use super::ask::ask;
use super::questions::NodeQuestion;
use super::vectors::VectorOrder;
use super::{Services, ShardsHeader};
use crate::admin::{block, clear_cache};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use tandem_common::error::ShardFailure;
use tandem_common::{Context, IndexUuid, NodeId, Result};
use tandem_state::{ClusterState, IndexMetadata};

/// A request to one node, sent as `NodeQuestion::Stream`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum StreamQuestion {
    /// Waits until the node has applied a version of the cluster state, and then for the writes in flight on one primary.
    DrainWrites {
        /// The index.
        uuid: IndexUuid,
        /// The shard.
        shard: u32,
        /// The version.
        version: u64,
    },
    /// Clears caches of one copy.
    ClearCache {
        /// The index.
        uuid: IndexUuid,
        /// The shard.
        shard: u32,
        /// Which caches.
        caches: clear_cache::Caches,
    },
    /// Opens or closes the vectors of one copy. Needs feature level 8.
    Vectors {
        /// The index.
        uuid: IndexUuid,
        /// The shard.
        shard: u32,
        /// Which of the two.
        order: VectorOrder,
    },
}

/// The response to a `StreamQuestion`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum StreamAnswer {
    /// Success, with no payload.
    Done,
}

pub(crate) async fn answer(services: &Services, context: &Context, question: StreamQuestion) -> Result<StreamAnswer> {
    match question {
        StreamQuestion::DrainWrites { uuid, shard, version } => block::drain_here(services, context, &(uuid, shard), version).await?,
        StreamQuestion::ClearCache { uuid, shard, caches } => caches.clear(&*services.indices.serving(context, &(uuid, shard)).await?),
        StreamQuestion::Vectors { uuid, shard, order } => {
            order.carry_out(&*services.indices.serving(context, &(uuid, shard)).await?).await?
        }
    }
    Ok(StreamAnswer::Done)
}

/// Sends a request to a node and waits until it is done.
pub(crate) async fn tell(services: &Services, context: &Context, node: &NodeId, question: StreamQuestion) -> Result<()> {
    ask(services, context, node, NodeQuestion::Stream(Box::new(question)), context.remaining()).await.map(drop)
}

/// Sends a request about each started copy of these indices to its node. The header counts copies.
pub(crate) async fn tell_copies(
    services: &Services,
    context: &Context,
    state: &ClusterState,
    indices: &[Arc<IndexMetadata>],
    question: &(dyn Fn(IndexUuid, u32) -> StreamQuestion + Sync),
) -> ShardsHeader {
    let (mut total, mut copies, mut asked) = (0, Vec::new(), Vec::new());
    for index in indices {
        for (shard, routing) in (0u32..).zip(state.shards(&index.uuid)) {
            for copy in routing.iter().filter(|copy| !copy.is_target()) {
                total += 1;
                let Some(node) = copy.node.as_ref().filter(|_| copy.is_started()) else { continue };
                copies.push((&index.name, shard, node));
                asked.push(tell(services, context, node, question(index.uuid.clone(), shard)));
            }
        }
    }
    let outcomes = futures::future::join_all(asked).await;
    let mut failures = Vec::new();
    for ((index, shard, node), outcome) in copies.iter().zip(outcomes) {
        if let Err(error) = outcome {
            failures.push(ShardFailure {
                shard: *shard,
                index: String::clone(index),
                node: Some(node.to_string()),
                reason: Box::new(error),
            });
        }
    }
    ShardsHeader { total, ..ShardsHeader::of(copies.len() - failures.len(), failures) }
}

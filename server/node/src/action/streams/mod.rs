//! Data streams, rollover, resizing, index blocks, cache clearing and workload groups.

pub mod block;
pub mod clear_cache;
pub mod data_streams;
pub mod resize;
pub mod rollover;
mod rollover_body;
pub mod stats;
pub mod workload;
mod writes;

pub use rollover_body::read_rollover;
pub use writes::{auto_create, check_write, settings_for_new};

use super::Services;
use super::ask::ask;
use super::questions::NodeQuestion;
use serde::{Deserialize, Serialize};
use tandem_common::{Context, IndexUuid, NodeId, Result};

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
}

/// The response to a `StreamQuestion`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum StreamAnswer {
    /// Success, with no payload.
    Done,
}

pub(super) async fn answer(services: &Services, context: &Context, question: StreamQuestion) -> Result<StreamAnswer> {
    match question {
        StreamQuestion::DrainWrites { uuid, shard, version } => block::drain_here(services, context, &(uuid, shard), version).await?,
        StreamQuestion::ClearCache { uuid, shard, caches } => caches.clear(&*services.indices.serving(context, &(uuid, shard)).await?),
    }
    Ok(StreamAnswer::Done)
}

/// Sends a request to a node and waits until it is done.
async fn tell(services: &Services, context: &Context, node: &NodeId, question: StreamQuestion) -> Result<()> {
    ask(services, context, node, NodeQuestion::Stream(Box::new(question)), context.remaining()).await.map(drop)
}

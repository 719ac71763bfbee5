//! Sends a request to one node of the cluster. The local node is called directly, without the network.

use super::Services;
use super::write::wire::decode;
use futures::future::BoxFuture;
use serde::Serialize;
use serde::de::DeserializeOwned;
use std::borrow::Borrow;
use std::time::Duration;
use tandem_cluster::transport::ShardCalls;
use tandem_common::json::to_bytes;
use tandem_common::{Context, Error, NodeId, Result, budget};
use tandem_proto::shard as wire;

/// The timeout for requests that only read statistics.
pub const STATS_TIMEOUT: Duration = Duration::from_secs(5);

/// A family of node-level requests. They are sent as JSON, so the names of variants and fields must not change between releases.
pub trait Question: Serialize + DeserializeOwned + Send + 'static {
    /// The services that a node needs to handle the request.
    type Services: Borrow<Services> + Sync;
    /// The response.
    type Answer: Serialize + DeserializeOwned;

    /// Handles the request on the local node.
    fn answer<'a>(self, services: &'a Self::Services, context: &'a Context) -> BoxFuture<'a, Result<Self::Answer>>;

    /// Calls the RPC that carries this family of requests.
    fn send(calls: &ShardCalls, request: wire::AskRequest, limit: Duration) -> BoxFuture<'_, Result<wire::AskResponse>>;
}

/// Sends the request to `node`. The timeout `limit` applies only to a remote node.
///
/// # Errors
/// The node's own error; the node has left or does not answer.
pub fn ask<'a, Q: Question>(
    services: &'a Q::Services,
    context: &'a Context,
    node: &'a NodeId,
    question: Q,
    limit: Duration,
) -> BoxFuture<'a, Result<Q::Answer>> {
    let cluster = &Borrow::<Services>::borrow(services).cluster;
    if *node == cluster.local_node().id {
        return question.answer(services, context);
    }
    Box::pin(async move {
        let state = cluster.state();
        let node = state.nodes.get(node).ok_or_else(|| Error::NoShardAvailable { reason: format!("the node [{node}] has left") })?;
        let calls = cluster.peers().shards(&node.transport_address);
        let sent =
            Q::send(&calls, wire::AskRequest { question: to_bytes(&question)?, user: String::new() }, limit.min(context.remaining()));
        let answer = cluster.while_member(&node.transport_address, sent).await?.answer;
        budget::adopt(answer.len());
        decode(&answer)
    })
}

/// Handles a request from another node.
///
/// # Errors
/// The request cannot be parsed, or its handler fails.
pub async fn answer_wire<Q: Question>(services: &Q::Services, context: &Context, request: wire::AskRequest) -> Result<wire::AskResponse> {
    let question: Q = decode(&request.question)?;
    Ok(wire::AskResponse { answer: to_bytes(&question.answer(services, context).await?)? })
}

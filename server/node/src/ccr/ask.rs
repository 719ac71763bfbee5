//! What a node is asked about its part in following other clusters: a small catalogue, the same for this node and for others.

use super::CcrServices;
use super::bulk_tasks::BulkStatus;
use super::resync::{self, Compared, ShardPair};
use super::stats::{self, ReplicationFigures};
use super::status::{self, ShardStatus};
use super::verify::{self, VerifiedShard};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use std::time::Duration;
use tandem_common::json::to_bytes;
use tandem_common::{Context, Error, NodeId, Result};
use tandem_proto::shard as wire;

/// How long a node may take that is asked for figures only.
pub(super) const FIGURES_LIMIT: Duration = Duration::from_secs(5);

/// A question, or an order.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Question {
    /// How a shard of a follower index gets on whose primary is on the node.
    Status(String, u32),
    /// What the node has read, written and been asked for.
    Figures,
    /// Whether a follower shard holds what its leader holds.
    Verify(String, u32),
    /// What a shard whose primary is on the node has in common with one elsewhere.
    CompareHistory(ShardPair),
    /// How a bulk verb stands.
    BulkStatus(u64),
    /// It is to end.
    BulkCancel(u64),
}

/// An answer.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Answer {
    /// How a shard gets on, if it is here.
    Status(Option<ShardStatus>),
    /// What the node knows.
    Figures(Box<ReplicationFigures>),
    /// What a comparison came to.
    Verified(VerifiedShard),
    /// What two shards have in common.
    Compared(Compared),
    /// How a bulk verb stands, if it is known.
    BulkStatus(Option<BulkStatus>),
    /// Whether there was something to cancel.
    Cancelled(bool),
}

/// Asks a node, which may be this one.
///
/// # Errors
/// The node's own; it is gone or does not answer.
pub(super) async fn ask(services: &CcrServices, context: &Context, node: &NodeId, question: &Question, limit: Duration) -> Result<Answer> {
    if *node == services.cluster.local_node().id {
        return answer(services, question).await;
    }
    let state = services.cluster.state();
    let node = state.nodes.get(node).ok_or_else(|| Error::NoShardAvailable { reason: format!("the node [{node}] has left") })?;
    let calls = services.cluster.peers().shards(&node.transport_address);
    let asked = calls.ask_replication(wire::AskRequest { question: to_bytes(question)? }, limit.min(context.remaining()));
    let answer = services.cluster.while_member(&node.transport_address, asked).await?;
    read(&answer.answer)
}

fn read<T: DeserializeOwned>(bytes: &[u8]) -> Result<T> {
    serde_json::from_slice(bytes).map_err(|error| Error::Corrupt { reason: format!("another node sent what cannot be read: {error}") })
}

async fn answer(services: &CcrServices, question: &Question) -> Result<Answer> {
    Ok(match question {
        Question::Status(index, shard) => Answer::Status(status::shard_status(services, index, *shard).await),
        Question::Figures => Answer::Figures(Box::new(stats::local(services))),
        Question::Verify(index, shard) => Answer::Verified(verify::verify_shard(services, index, *shard).await?),
        Question::CompareHistory(pair) => Answer::Compared(resync::compare_here(services, pair).await?),
        Question::BulkStatus(id) => Answer::BulkStatus(services.bulk.status(*id)),
        Question::BulkCancel(id) => Answer::Cancelled(services.bulk.cancel(*id)),
    })
}

/// This node's answer to another.
///
/// # Errors
/// A question that cannot be read; the shard is not here, or fails.
#[tandem_common::boxed]
pub async fn answer_wire(services: &CcrServices, request: wire::AskRequest) -> Result<wire::AskResponse> {
    let answer = answer(services, &read(&request.question)?).await?;
    Ok(wire::AskResponse { answer: to_bytes(&answer)? })
}

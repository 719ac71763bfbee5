//! What a node is asked about its part in following other clusters: a small catalogue, the same for this node and for others.

use super::CcrServices;
use super::bulk_tasks::BulkStatus;
use super::resync::{self, Compared, ShardPair};
use super::stats::{self, ReplicationFigures};
use super::status::{self, ShardStatus};
use super::verify::{self, VerifiedShard};
use crate::action::ask::Question;
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use std::time::Duration;
use tandem_cluster::transport::ShardCalls;
use tandem_common::{Context, Result};
use tandem_proto::shard as wire;

/// A question, or an order.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum CcrQuestion {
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
pub enum CcrAnswer {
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

impl Question for CcrQuestion {
    type Services = CcrServices;
    type Answer = CcrAnswer;

    fn answer<'a>(self, services: &'a CcrServices, _context: &'a Context) -> BoxFuture<'a, Result<CcrAnswer>> {
        Box::pin(async move { answer(services, &self).await })
    }

    fn send(calls: &ShardCalls, request: wire::AskRequest, limit: Duration) -> BoxFuture<'_, Result<wire::AskResponse>> {
        calls.ask_replication(request, limit)
    }
}

async fn answer(services: &CcrServices, question: &CcrQuestion) -> Result<CcrAnswer> {
    Ok(match question {
        CcrQuestion::Status(index, shard) => CcrAnswer::Status(status::shard_status(services, index, *shard).await),
        CcrQuestion::Figures => CcrAnswer::Figures(Box::new(stats::local(services))),
        CcrQuestion::Verify(index, shard) => CcrAnswer::Verified(verify::verify_shard(services, index, *shard).await?),
        CcrQuestion::CompareHistory(pair) => CcrAnswer::Compared(resync::compare_here(services, pair).await?),
        CcrQuestion::BulkStatus(id) => CcrAnswer::BulkStatus(services.bulk.status(*id)),
        CcrQuestion::BulkCancel(id) => CcrAnswer::Cancelled(services.bulk.cancel(*id)),
    })
}

//! Node-level requests for cross-cluster replication. Local and remote requests use the same handlers.

use super::bulk_tasks::BulkStatus;
use super::resync::{self, Compared, ShardPair};
use super::stats::{self, ReplicationStats};
use super::status::{self, ShardStatus};
use super::verify::{self, VerifiedShard};
use super::{CcrServices, activity, groups, lead, synchronous};
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use std::time::Duration;
use tandem_action::ask::Question;
use tandem_cluster::transport::ShardCalls;
use tandem_common::{Context, Result};
use tandem_proto::shard as wire;

/// A node-level replication request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum CcrQuestion {
    /// The status of a follower shard whose primary is on the node.
    Status(String, u32),
    /// The node's replication statistics.
    Figures,
    /// A fingerprint of the writes on the node.
    Activity,
    /// Verifies that a follower shard has the same contents as its leader.
    Verify(String, u32),
    /// Compares the history of a primary on the node with that of a leader shard.
    CompareHistory(ShardPair),
    /// Builds the analyzers of these index settings.
    CheckAnalysis(tandem_common::settings::Settings),
    /// The sizes of these shards on disk.
    Sizes(Vec<tandem_indices::ShardKey>),
    /// The status of a bulk task.
    BulkStatus(u64),
    /// Cancels a bulk task.
    BulkCancel(u64),
    /// A request about automatic failover.
    Lead(lead::questions::LeadQuestion),
    /// A request about replication groups.
    Group(groups::questions::GroupQuestion),
    /// A request about synchronous followers.
    Synchronous(synchronous::questions::SynchronousQuestion),
}

/// The response to a `CcrQuestion`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum CcrAnswer {
    /// The shard status, if the shard is on the node.
    Status(Option<ShardStatus>),
    /// The node's replication statistics.
    Figures(Box<ReplicationStats>),
    /// The fingerprint.
    Activity(u64),
    /// The result of the verification.
    Verified(VerifiedShard),
    /// The result of the history comparison.
    Compared(Compared),
    /// The analyzers can be built.
    Checked,
    /// The bytes of each shard, in the order of the request.
    Sizes(Vec<u64>),
    /// The status of the bulk task, if it is known.
    BulkStatus(Option<BulkStatus>),
    /// Whether the bulk task was still running.
    Cancelled(bool),
    /// The response about automatic failover.
    Lead(lead::questions::LeadAnswer),
    /// The response about replication groups.
    Group(groups::questions::GroupAnswer),
    /// The response about synchronous followers.
    Synchronous(synchronous::questions::SynchronousAnswer),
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
        CcrQuestion::Activity => CcrAnswer::Activity(activity::of_node(services)),
        CcrQuestion::Verify(index, shard) => CcrAnswer::Verified(verify::verify_shard(services, index, *shard).await?),
        CcrQuestion::CompareHistory(pair) => CcrAnswer::Compared(resync::compare_here(services, pair).await?),
        CcrQuestion::Synchronous(question) => CcrAnswer::Synchronous(synchronous::questions::answer(services, question).await?),
        CcrQuestion::Group(question) => CcrAnswer::Group(groups::questions::answer(services, question).await?),
        CcrQuestion::Lead(question) => CcrAnswer::Lead(lead::questions::answer(services, question).await?),
        CcrQuestion::CheckAnalysis(settings) => super::analysis::check_here(settings.clone()).await.map(|()| CcrAnswer::Checked)?,
        CcrQuestion::Sizes(shards) => CcrAnswer::Sizes(super::retired::sizes_here(services, shards).await?),
        CcrQuestion::BulkStatus(id) => CcrAnswer::BulkStatus(services.bulk.status(*id)),
        CcrQuestion::BulkCancel(id) => CcrAnswer::Cancelled(services.bulk.cancel(*id)),
    })
}

//! What a node is asked about its own copies, or is to do with them: a small catalogue, the same for this node and for others.

use super::Services;
use super::ask::{FIGURES_LIMIT, Question, ask};
use super::monitor::hot_threads::{self, BusyThreads};
use super::monitor::node_stats::{NodeFigures, local_figures};
use super::monitor::stores::{self, Store};
use super::monitor::tasks::{self, Task, TaskInfo, TasksOrder};
use crate::indices::recovery::progress::Numbers;
use crate::indices::{Role, ShardKey};
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_cluster::service::PendingChange;
use tandem_cluster::transport::ShardCalls;
use tandem_common::env::fs;
use tandem_common::{Context, HistoryId, IndexUuid, NodeId, PrimaryTerm, Result, SeqNo, blocking};
use tandem_engine::shard::{Fork, Lineage, RetentionLease, SegmentStats, ShardStats};
use tandem_proto::shard as wire;

/// A question, or an order.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum NodeQuestion {
    /// One copy: show what is acknowledged.
    Refresh(IndexUuid, u32),
    /// One copy: make the index durable.
    Flush(IndexUuid, u32),
    /// One copy: merge down to so many segments.
    ForceMerge(IndexUuid, u32, usize),
    /// The figures of the copies of these indices.
    Figures(Vec<IndexUuid>),
    /// The segments of the copies of these indices.
    Segments(Vec<IndexUuid>),
    /// Whether a copy serves under a term at least this high.
    ActiveSince(IndexUuid, u32, PrimaryTerm),
    /// The figures of the node itself.
    NodeFigures,
    /// How the copies of these indices came, or come, to be.
    Recoveries(Vec<IndexUuid>),
    /// Whether there is data of this shard.
    HasStore(IndexUuid, u32),
    /// The changes of the cluster state that wait at this node.
    PendingChanges,
    /// The threads of the node, watched for so long.
    HotThreads(Duration),
    /// The requests that run on the node.
    Tasks(TasksOrder),
    /// One request, which may have ended, and how long to wait for its end.
    Task(u64, Option<Duration>),
    /// The stores of the copies of these indices.
    Stores(Vec<IndexUuid>),
}

/// An answer.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum NodeAnswer {
    /// It is done.
    Done,
    /// Figures, by copy.
    Figures(Vec<CopyFigures>),
    /// Segments, by copy.
    Segments(Vec<CopySegments>),
    /// The figures of a node.
    NodeFigures(Box<NodeFigures>),
    /// How far copies have come.
    Recoveries(Vec<(ShardKey, Numbers)>),
    /// Yes or no.
    Flag(bool),
    /// Changes in their order.
    PendingChanges(Vec<PendingChange>),
    /// Threads, the busiest first.
    HotThreads(BusyThreads),
    /// Requests in the order of their numbers.
    Tasks(Vec<TaskInfo>),
    /// A request.
    Task(Box<Task>),
    /// Stores, by copy.
    Stores(Vec<(ShardKey, Store)>),
}

/// The figures of one copy.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CopyFigures {
    /// Its index.
    pub uuid: IndexUuid,
    /// Its shard.
    pub shard: u32,
    /// What it counts.
    pub stats: ShardStats,
    /// What it keeps for others.
    pub leases: Vec<RetentionLease>,
    /// The highest op term in its log.
    pub last_op_term: Option<PrimaryTerm>,
    /// Where it last left the history of another cluster, or of its own before a restore; of a primary that takes writes.
    pub fork: Option<ForkFigures>,
}

/// Where a copy left a history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ForkFigures {
    /// That history.
    pub parent: HistoryId,
    /// The last operation that is in both.
    pub last: SeqNo,
    /// Under which term it was sequenced.
    pub op_term: Option<PrimaryTerm>,
}

impl ForkFigures {
    fn of(lineage: &Lineage) -> Option<Self> {
        let Fork { parent, fork } = lineage.forks.last()?;
        Some(Self { parent: parent.clone(), last: *fork, op_term: lineage.op_term_at(*fork) })
    }
}

/// The segments of one copy.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CopySegments {
    /// Its index.
    pub uuid: IndexUuid,
    /// Its shard.
    pub shard: u32,
    /// By their numbers.
    pub segments: Vec<SegmentStats>,
}

impl Question for NodeQuestion {
    type Services = Services;
    type Answer = NodeAnswer;

    fn answer<'a>(self, services: &'a Services, context: &'a Context) -> BoxFuture<'a, Result<NodeAnswer>> {
        Box::pin(answer(services, context, self))
    }

    fn send(calls: &ShardCalls, request: wire::AskRequest, limit: Duration) -> BoxFuture<'_, Result<wire::AskResponse>> {
        calls.ask(request, limit)
    }
}

/// Asks every node that has a copy of one of the indices for figures. A node that does not answer is left out.
#[tandem_common::boxed]
pub async fn figures(services: &Services, context: &Context, uuids: Vec<IndexUuid>) -> BTreeMap<(NodeId, ShardKey), CopyFigures> {
    let nodes = nodes_of(services, &uuids);
    let asked = nodes.iter().map(async |node| {
        let answer = ask(services, context, node, NodeQuestion::Figures(uuids.clone()), FIGURES_LIMIT).await;
        (node.clone(), answer)
    });
    let mut found = BTreeMap::new();
    for (node, answer) in futures::future::join_all(asked).await {
        match answer {
            Ok(NodeAnswer::Figures(figures)) => {
                found.extend(figures.into_iter().map(|figures| ((node.clone(), (figures.uuid.clone(), figures.shard)), figures)));
            }
            Ok(_) => {}
            Err(error) => tracing::debug!(%node, %error, "a node did not tell its figures"),
        }
    }
    found
}

/// The nodes that have copies of some indices.
pub(crate) fn nodes_of(services: &Services, uuids: &[IndexUuid]) -> Vec<NodeId> {
    let state = services.cluster.state();
    let copies = uuids.iter().flat_map(|uuid| state.shards(uuid).iter().flatten());
    let nodes: std::collections::BTreeSet<NodeId> = copies.filter_map(|copy| copy.node.clone()).collect();
    nodes.into_iter().collect()
}

async fn answer(services: &Services, context: &Context, question: NodeQuestion) -> Result<NodeAnswer> {
    match question {
        NodeQuestion::Refresh(uuid, shard) => {
            services.indices.serving(context, &(uuid, shard)).await?.refresh_acknowledged(context.deadline).await?;
        }
        NodeQuestion::Flush(uuid, shard) => services.indices.serving(context, &(uuid, shard)).await?.flush().await?,
        NodeQuestion::ForceMerge(uuid, shard, segments) => {
            services.indices.serving(context, &(uuid, shard)).await?.force_merge(segments).await?;
        }
        NodeQuestion::ActiveSince(uuid, shard, primary_term) => {
            services.indices.active_since(context, &(uuid, shard), primary_term).await?
        }
        NodeQuestion::Figures(uuids) => {
            let open = services.indices.open_copies(&uuids);
            let figures = open.into_iter().map(|((uuid, shard), copy)| {
                let lineage = copy.history().lineage;
                // Before it takes writes its last fork is an earlier one.
                let active = services.indices.active(&(uuid.clone(), shard));
                let fork = active.filter(|(_, role, _)| *role == Role::Primary).and_then(|_| ForkFigures::of(&lineage));
                let last_op_term = lineage.last_op_term();
                CopyFigures { uuid, shard, stats: copy.stats(), leases: copy.leases(), last_op_term, fork }
            });
            return Ok(NodeAnswer::Figures(figures.collect()));
        }
        NodeQuestion::Recoveries(uuids) => return Ok(NodeAnswer::Recoveries(services.indices.recoveries(&uuids))),
        NodeQuestion::HasStore(uuid, shard) => {
            let folder = services.indices.shard_folder(&(uuid, shard));
            return Ok(NodeAnswer::Flag(blocking::run(move || Ok(fs::exists(&folder))).await?));
        }
        NodeQuestion::Stores(uuids) => return Ok(NodeAnswer::Stores(stores::local(services, &uuids).await?)),
        NodeQuestion::PendingChanges => return Ok(NodeAnswer::PendingChanges(services.cluster.pending_changes())),
        NodeQuestion::HotThreads(interval) => return Ok(NodeAnswer::HotThreads(hot_threads::watch(interval).await?)),
        NodeQuestion::Tasks(order) => return Ok(NodeAnswer::Tasks(tasks::obey(services, order).await?)),
        NodeQuestion::Task(id, wait) => return Ok(NodeAnswer::Task(Box::new(tasks::find(services, id, wait).await?))),
        NodeQuestion::NodeFigures => return Ok(NodeAnswer::NodeFigures(Box::new(local_figures(services).await?))),
        NodeQuestion::Segments(uuids) => {
            let mut found = Vec::new();
            for ((uuid, shard), copy) in services.indices.open_copies(&uuids) {
                found.push(CopySegments { uuid, shard, segments: copy.segments().await? });
            }
            return Ok(NodeAnswer::Segments(found));
        }
    }
    Ok(NodeAnswer::Done)
}

/// Another node's wish that a copy here shows an operation.
///
/// # Errors
/// The copy is not here; the deadline passes first.
#[tandem_common::boxed]
pub async fn answer_refresh(services: &Services, context: &Context, request: wire::RefreshRequest) -> Result<wire::RefreshResponse> {
    let shard = services.indices.serving(context, &(IndexUuid(request.index_uuid), request.shard)).await?;
    super::write::refresh::one(&shard, context, SeqNo(request.at_least), request.wait).await?;
    Ok(wire::RefreshResponse {})
}

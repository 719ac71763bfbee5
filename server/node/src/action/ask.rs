//! What a node is asked about its own copies, or is to do with them: a small catalogue, the same for this node and for others.

use super::Services;
use super::monitor::hot_threads::{self, BusyThreads};
use super::monitor::node_stats::{NodeFigures, local_figures};
use super::monitor::stores::{self, Store};
use super::monitor::tasks::{self, Task, TaskInfo, TasksOrder};
use super::write::wire::decode;
use crate::indices::recovery::progress::Numbers;
use crate::indices::{Role, ShardKey};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::time::Duration;
use tandem_cluster::service::PendingChange;
use tandem_common::env::fs;
use tandem_common::json::to_bytes;
use tandem_common::{Context, Error, HistoryId, IndexUuid, NodeId, PrimaryTerm, Result, SeqNo, blocking};
use tandem_engine::shard::{Fork, Lineage, RetentionLease, SegmentStats, ShardStats};
use tandem_proto::shard as wire;

/// How long a node may take that is asked for figures only.
pub(super) const FIGURES_LIMIT: Duration = Duration::from_secs(5);

/// A question, or an order.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum Question {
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
pub enum Answer {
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

/// Asks a node, which may be this one.
///
/// # Errors
/// The node's own; it is gone or does not answer.
#[tandem_common::boxed]
pub async fn ask(services: &Services, context: &Context, node: &NodeId, question: Question, limit: Duration) -> Result<Answer> {
    if *node == services.cluster.local_node().id {
        return answer(services, context, question).await;
    }
    let state = services.cluster.state();
    let node = state.nodes.get(node).ok_or_else(|| Error::NoShardAvailable { reason: format!("the node [{node}] has left") })?;
    let request = wire::AskRequest { question: to_bytes(&question)? };
    let calls = services.cluster.peers().shards(&node.transport_address);
    let asked = calls.ask(request, limit.min(context.remaining()));
    let answer = services.cluster.while_member(&node.transport_address, asked).await?;
    decode(&answer.answer)
}

/// Asks every node that has a copy of one of the indices for figures. A node that does not answer is left out.
#[tandem_common::boxed]
pub async fn figures(services: &Services, context: &Context, uuids: Vec<IndexUuid>) -> BTreeMap<(NodeId, ShardKey), CopyFigures> {
    let nodes = nodes_of(services, &uuids);
    let asked = nodes.iter().map(async |node| {
        let answer = ask(services, context, node, Question::Figures(uuids.clone()), FIGURES_LIMIT).await;
        (node.clone(), answer)
    });
    let mut found = BTreeMap::new();
    for (node, answer) in futures::future::join_all(asked).await {
        match answer {
            Ok(Answer::Figures(figures)) => {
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

/// This node's answer.
///
/// # Errors
/// The copy is not here, or fails.
#[tandem_common::boxed]
pub async fn answer(services: &Services, context: &Context, question: Question) -> Result<Answer> {
    match question {
        Question::Refresh(uuid, shard) => {
            services.indices.serving(context, &(uuid, shard)).await?.refresh_acknowledged(context.deadline).await?;
        }
        Question::Flush(uuid, shard) => services.indices.serving(context, &(uuid, shard)).await?.flush().await?,
        Question::ForceMerge(uuid, shard, segments) => {
            services.indices.serving(context, &(uuid, shard)).await?.force_merge(segments).await?;
        }
        Question::ActiveSince(uuid, shard, primary_term) => services.indices.active_since(context, &(uuid, shard), primary_term).await?,
        Question::Figures(uuids) => {
            let open = services.indices.open_copies(&uuids);
            let figures = open.into_iter().map(|((uuid, shard), copy)| {
                let lineage = copy.history().lineage;
                // Before it takes writes its last fork is an earlier one.
                let active = services.indices.active(&(uuid.clone(), shard));
                let fork = active.filter(|(_, role, _)| *role == Role::Primary).and_then(|_| ForkFigures::of(&lineage));
                let last_op_term = lineage.last_op_term();
                CopyFigures { uuid, shard, stats: copy.stats(), leases: copy.leases(), last_op_term, fork }
            });
            return Ok(Answer::Figures(figures.collect()));
        }
        Question::Recoveries(uuids) => return Ok(Answer::Recoveries(services.indices.recoveries(&uuids))),
        Question::HasStore(uuid, shard) => {
            let folder = services.indices.shard_folder(&(uuid, shard));
            return Ok(Answer::Flag(blocking::run(move || Ok(fs::exists(&folder))).await?));
        }
        Question::Stores(uuids) => return Ok(Answer::Stores(stores::local(services, &uuids).await?)),
        Question::PendingChanges => return Ok(Answer::PendingChanges(services.cluster.pending_changes())),
        Question::HotThreads(interval) => return Ok(Answer::HotThreads(hot_threads::watch(interval).await?)),
        Question::Tasks(order) => return Ok(Answer::Tasks(tasks::obey(services, order).await?)),
        Question::Task(id, wait) => return Ok(Answer::Task(Box::new(tasks::find(services, id, wait).await?))),
        Question::NodeFigures => return Ok(Answer::NodeFigures(Box::new(local_figures(services).await?))),
        Question::Segments(uuids) => {
            let mut found = Vec::new();
            for ((uuid, shard), copy) in services.indices.open_copies(&uuids) {
                found.push(CopySegments { uuid, shard, segments: copy.segments().await? });
            }
            return Ok(Answer::Segments(found));
        }
    }
    Ok(Answer::Done)
}

/// This node's answer to another.
///
/// # Errors
/// A question that cannot be read; the copy is not here, or fails.
#[tandem_common::boxed]
pub async fn answer_wire(services: &Services, context: &Context, request: wire::AskRequest) -> Result<wire::AskResponse> {
    let answer = answer(services, context, decode(&request.question)?).await?;
    Ok(wire::AskResponse { answer: to_bytes(&answer)? })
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

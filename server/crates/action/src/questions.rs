//! Requests about one node and its shard copies. Local and remote requests use the same handlers.

use super::Services;
use super::ask::{STATS_TIMEOUT, Question, ask};
use super::monitor::hot_threads::{self, BusyThreads};
use super::monitor::node_stats::{NodeStats, local_stats};
use super::monitor::stores::{self, Store};
use super::monitor::tasks::{self, NodeTasksRequest, Task, TaskInfo};
use futures::future::BoxFuture;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tandem_analysis::AnalyzerRegistry;
use tandem_cluster::service::PendingChange;
use tandem_cluster::transport::ShardCalls;
use tandem_common::env::fs;
use tandem_common::{Context, HistoryId, IndexUuid, NodeId, PrimaryTerm, Result, SeqNo, Settings, blocking, log};
use tandem_indices::recovery::progress::RecoveryCounters;
use tandem_indices::{Role, ShardKey};
use tandem_proto::shard as wire;
use tandem_shard::{Fork, Lineage, RetentionLease, SegmentStats, ShardStats};

/// A node-level request.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum NodeQuestion {
    /// Refreshes one copy, making all acknowledged writes searchable.
    Refresh(IndexUuid, u32),
    /// Flushes one copy.
    Flush(IndexUuid, u32),
    /// Force-merges one copy down to the given number of segments.
    ForceMerge(IndexUuid, u32, usize),
    /// The statistics of the copies of these indices.
    Figures(Vec<IndexUuid>),
    /// The segments of the copies of these indices.
    Segments(Vec<IndexUuid>),
    /// Waits until a copy is active under at least this primary term.
    ActiveSince(IndexUuid, u32, PrimaryTerm),
    /// The node statistics.
    NodeStats,
    /// The recovery progress of the copies of these indices.
    Recoveries(Vec<IndexUuid>),
    /// Whether the node has a directory for this shard.
    HasStore(IndexUuid, u32),
    /// The cluster state changes queued on the node.
    PendingChanges,
    /// Samples the node's threads for this interval.
    HotThreads(Duration),
    /// Lists or cancels the node's tasks.
    Tasks(NodeTasksRequest),
    /// Gets one running or completed task, optionally waiting this long for it to complete.
    Task(u64, Option<Duration>),
    /// The stores of the copies of these indices.
    Stores(Vec<IndexUuid>),
    /// Waits until the node has applied this version of the cluster state.
    Applied(u64),
    /// Waits until followers have confirmed the given operation, or the whole translog if none is given. The primary must have at least
    /// this term.
    Replicated(IndexUuid, u32, PrimaryTerm, Option<SeqNo>),
    /// Builds the analyzers of these index settings, to see whether the node can.
    BuildAnalyzers(Settings),
    /// Reads the files of the updateable analyzers of an index again.
    ReloadAnalyzers(IndexUuid),
    /// A request of the module `streams`.
    Stream(Box<super::copies::StreamQuestion>),
    /// A request of the module `certificates`.
    Certificate(Box<super::certificates::CertificateQuestion>),
    /// A request of the module `security`.
    Security(Box<super::security::SecurityQuestion>),
    /// A request of the module `reindex`.
    Reindex(Box<super::reindex::ReindexQuestion>),
    /// A request of the module `snapshots`.
    Snapshot(Box<super::snapshots::SnapshotQuestion>),
}

/// The response to a `NodeQuestion`.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum NodeAnswer {
    /// Success, with no payload.
    Done,
    /// Statistics, by copy.
    Figures(Vec<CopyStats>),
    /// Segments, by copy.
    Segments(Vec<CopySegments>),
    /// Node statistics.
    NodeStats(Box<NodeStats>),
    /// Recovery progress, by copy.
    Recoveries(Vec<(ShardKey, RecoveryCounters)>),
    /// Yes or no.
    Flag(bool),
    /// Pending cluster state changes, in queue order.
    PendingChanges(Vec<PendingChange>),
    /// Threads, the busiest first.
    HotThreads(BusyThreads),
    /// Tasks, sorted by number.
    Tasks(Vec<TaskInfo>),
    /// One task.
    Task(Box<Task>),
    /// Stores, by copy.
    Stores(Vec<(ShardKey, Store)>),
    /// The names of analyzers.
    Analyzers(BTreeSet<String>),
    /// A response of the module `streams`.
    Stream(Box<super::copies::StreamAnswer>),
    /// A response of the module `certificates`.
    Certificate(Box<super::certificates::CertificateAnswer>),
    /// A response of the module `security`.
    Security(Box<super::security::SecurityAnswer>),
    /// A response of the module `reindex`.
    Reindex(Box<super::reindex::ReindexAnswer>),
    /// A response of the module `snapshots`.
    Snapshot(Box<super::snapshots::SnapshotAnswer>),
}

/// The statistics of one shard copy.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CopyStats {
    /// The index UUID.
    pub uuid: IndexUuid,
    /// The shard number.
    pub shard: u32,
    /// The shard statistics.
    pub stats: ShardStats,
    /// The retention leases.
    pub leases: Vec<RetentionLease>,
    /// The highest op term in the translog.
    pub last_op_term: Option<PrimaryTerm>,
    /// The latest fork, from another cluster's history or from the shard's own before a restore. Set only on a primary that accepts writes.
    pub fork: Option<ForkStats>,
}

/// The point where a copy forked from a history.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ForkStats {
    /// The parent history.
    pub parent: HistoryId,
    /// The last operation shared with the parent.
    pub last: SeqNo,
    /// The op term of that operation.
    pub op_term: Option<PrimaryTerm>,
}

impl ForkStats {
    fn of(lineage: &Lineage) -> Option<Self> {
        let Fork { parent, fork } = lineage.forks.last()?;
        Some(Self { parent: parent.clone(), last: *fork, op_term: lineage.op_term_at(*fork) })
    }
}

/// The segments of one copy.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct CopySegments {
    /// The index UUID.
    pub uuid: IndexUuid,
    /// The shard number.
    pub shard: u32,
    /// The segments, sorted by number.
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

/// Fetches shard statistics from every node that has a copy of these indices. Omits nodes that do not respond.
#[tandem_common::boxed]
pub async fn figures(services: &Services, context: &Context, uuids: Vec<IndexUuid>) -> BTreeMap<(NodeId, ShardKey), CopyStats> {
    let nodes = nodes_of(services, &uuids);
    let asked = nodes.iter().map(async |node| {
        let answer = ask(services, context, node, NodeQuestion::Figures(uuids.clone()), STATS_TIMEOUT).await;
        (node.clone(), answer)
    });
    let mut found = BTreeMap::new();
    for (node, answer) in futures::future::join_all(asked).await {
        match answer {
            Ok(NodeAnswer::Figures(stats)) => {
                found.extend(stats.into_iter().map(|stats| ((node.clone(), (stats.uuid.clone(), stats.shard)), stats)));
            }
            Ok(_) => {}
            Err(error) => log::debug!(%node, %error, "a node did not tell its figures"),
        }
    }
    found
}

/// Returns the nodes that have copies of these indices.
pub(crate) fn nodes_of(services: &Services, uuids: &[IndexUuid]) -> Vec<NodeId> {
    let state = services.cluster.state();
    let copies = uuids.iter().flat_map(|uuid| state.shards(uuid).iter().flatten());
    let nodes: BTreeSet<NodeId> = copies.filter_map(|copy| copy.node.clone()).collect();
    nodes.into_iter().collect()
}

async fn answer(services: &Services, context: &Context, question: NodeQuestion) -> Result<NodeAnswer> {
    match question {
        NodeQuestion::Stream(question) => {
            return Ok(NodeAnswer::Stream(Box::new(super::copies::answer(services, context, *question).await?)));
        }
        NodeQuestion::Certificate(question) => {
            return Ok(NodeAnswer::Certificate(Box::new(super::certificates::answer(services, context, *question).await?)));
        }
        NodeQuestion::Security(question) => {
            return Ok(NodeAnswer::Security(Box::new(super::security::answer(services, context, *question).await?)));
        }
        NodeQuestion::Snapshot(question) => {
            return Ok(NodeAnswer::Snapshot(Box::new(super::snapshots::answer(services, context, *question).await?)));
        }
        NodeQuestion::Reindex(question) => return Ok(NodeAnswer::Reindex(Box::new(super::reindex::answer(services, &question)))),
        NodeQuestion::Refresh(uuid, shard) => {
            services.indices.serving(context, &(uuid, shard)).await?.refresh_acknowledged(context.deadline).await?;
        }
        NodeQuestion::Replicated(uuid, shard, primary_term, shown) => {
            super::read::replicated::answer(services, context, &(uuid, shard), primary_term, shown).await?;
        }
        NodeQuestion::Flush(uuid, shard) => services.indices.serving(context, &(uuid, shard)).await?.flush().await?,
        NodeQuestion::ForceMerge(uuid, shard, segments) => {
            services.indices.serving(context, &(uuid, shard)).await?.force_merge(segments).await?;
        }
        NodeQuestion::ActiveSince(uuid, shard, primary_term) => {
            services.indices.wait_for_primary_term(context, &(uuid, shard), primary_term).await?
        }
        NodeQuestion::Figures(uuids) => {
            let open = services.indices.open_copies(&uuids);
            let figures = open.into_iter().map(|((uuid, shard), copy)| {
                let lineage = copy.history().lineage;
                // Until the copy accepts writes, its lineage may still end with an older fork.
                let active = services.indices.active(&(uuid.clone(), shard));
                let fork = active.filter(|(_, role, _)| *role == Role::Primary).and_then(|_| ForkStats::of(&lineage));
                let last_op_term = lineage.last_op_term();
                CopyStats { uuid, shard, stats: copy.stats(), leases: copy.leases(), last_op_term, fork }
            });
            return Ok(NodeAnswer::Figures(figures.collect()));
        }
        NodeQuestion::BuildAnalyzers(settings) => blocking::run(move || AnalyzerRegistry::new(&settings).map(drop)).await?,
        NodeQuestion::ReloadAnalyzers(uuid) => {
            let index = services.cluster.state().index_by_uuid(&uuid).cloned();
            let Some(index) = index else { return Ok(NodeAnswer::Analyzers(BTreeSet::new())) };
            return Ok(NodeAnswer::Analyzers(services.indices.reload_search_analyzers(&index).await?));
        }
        NodeQuestion::Recoveries(uuids) => return Ok(NodeAnswer::Recoveries(services.indices.recoveries(&uuids))),
        NodeQuestion::HasStore(uuid, shard) => {
            let folder = services.indices.shard_folder(&(uuid, shard));
            return Ok(NodeAnswer::Flag(blocking::run(move || Ok(fs::exists(&folder))).await?));
        }
        NodeQuestion::Applied(version) => {
            let applied = services.cluster.wait_for(context, |state| (state.version >= version).then_some(())).await;
            return Ok(NodeAnswer::Flag(applied.is_some()));
        }
        NodeQuestion::Stores(uuids) => return Ok(NodeAnswer::Stores(stores::local(services, &uuids).await?)),
        NodeQuestion::PendingChanges => return Ok(NodeAnswer::PendingChanges(services.cluster.pending_changes())),
        NodeQuestion::HotThreads(interval) => return Ok(NodeAnswer::HotThreads(hot_threads::watch(interval).await?)),
        NodeQuestion::Tasks(order) => return Ok(NodeAnswer::Tasks(tasks::handle_local(services, order).await?)),
        NodeQuestion::Task(id, wait) => return Ok(NodeAnswer::Task(Box::new(tasks::find(services, id, wait).await?))),
        NodeQuestion::NodeStats => return Ok(NodeAnswer::NodeStats(Box::new(local_stats(services).await?))),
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

/// Handles another node's request to make an operation searchable on a local copy.
///
/// # Errors
/// The copy is not on this node, or the deadline passes.
#[tandem_common::boxed]
pub async fn answer_refresh(services: &Services, context: &Context, request: wire::RefreshRequest) -> Result<wire::RefreshResponse> {
    let shard = services.indices.serving(context, &(IndexUuid(request.index_uuid), request.shard)).await?;
    super::write::refresh::one(&shard, context, SeqNo(request.at_least), request.wait).await?;
    Ok(wire::RefreshResponse {})
}

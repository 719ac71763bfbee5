//! Requests about one node and its shard copies. Local and remote requests use the same handlers.

use super::Services;
use super::ask::{Handler, STATS_TIMEOUT, ask};
use super::certificates::{self, NodeCertificates};
use super::monitor::hot_threads::{self, BusyThreads};
use super::monitor::metric_history::NodeHistory;
use super::monitor::node_stats::{NodeStats, local_stats, local_stats_without_shards};
use super::monitor::stores::{self, Store};
use super::monitor::tasks::{self, NodeTasksRequest, Task, TaskInfo};
use super::monitor::top_queries::{TopQueriesFilter, TopQuery};
use super::write::refresh;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_analysis::AnalyzerRegistry;
use tandem_cluster::ClusterService;
use tandem_cluster::service::PendingChange;
use tandem_common::context::DEFAULT_TIMEOUT;
use tandem_common::env::clock;
use tandem_common::{Context, Error, HistoryId, IndexUuid, NodeId, PrimaryTerm, Result, SeqNo, Settings, blocking, log};
use tandem_indices::history::follower_levels::known_followers;
use tandem_indices::recovery::progress::RecoveryCounters;
use tandem_indices::{Role, ShardKey};
use tandem_proto::shard as wire;
use tandem_query::SearchSource;
use tandem_security::authentication::ForeignIssuers;
use tandem_shard::{Fork, Lineage, RetentionLease, SegmentStats, ShardStats};
use tandem_state::ClusterState;
use tandem_state::allocation::sizes::DiskReport;

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// Refreshes one copy, making all acknowledged writes searchable.
    Refresh(uuid: IndexUuid, shard: u32) -> (), "Refresh" => "Done" {
        services.indices.serving(context, &(uuid, shard)).await?.refresh_acknowledged(context.deadline).await.map(drop)
    }
    /// Makes what a primary has committed searchable on every copy that it counts as in sync.
    RefreshInSync(uuid: IndexUuid, shard: u32) -> (), "RefreshInSync" => "Done" { refresh::in_sync(services, context, (uuid, shard)).await }
    /// Flushes one copy.
    Flush(uuid: IndexUuid, shard: u32) -> (), "Flush" => "Done" {
        services.indices.serving(context, &(uuid, shard)).await?.flush().await
    }
    /// Force-merges the acknowledged writes of one copy down to the given number of segments, and flushes it.
    ForceMerge(uuid: IndexUuid, shard: u32, segments: usize) -> (), "ForceMerge" => "Done" {
        // Only the merge itself may take hours.
        let waiting = context.within(context.remaining().min(DEFAULT_TIMEOUT));
        let copy = services.indices.serving(&waiting, &(uuid, shard)).await?;
        match copy.refresh_acknowledged(waiting.deadline).await {
            // Under `async` durability, a replica may wait for the `sync_interval` of a primary of 0.10.
            Ok(()) | Err(Error::Timeout { .. }) => {}
            Err(error) => return Err(error),
        }
        copy.force_merge_and_flush(segments).await
    }
    /// The statistics of the copies of these indices.
    GetCopyStats(uuids: Vec<IndexUuid>) -> Vec<CopyStats>, "Figures" => "Figures" { Ok(local_copy_stats(services, &uuids)) }
    /// The segments of the copies of these indices.
    GetSegments(uuids: Vec<IndexUuid>) -> Vec<CopySegments>, "Segments" => "Segments" {
        let mut found = Vec::new();
        for ((uuid, shard), copy) in services.indices.open_copies(&uuids) {
            found.push(CopySegments { uuid, shard, segments: copy.segments().await? });
        }
        Ok(found)
    }
    /// Waits until a copy is active under at least this primary term.
    AwaitActive(uuid: IndexUuid, shard: u32, primary_term: PrimaryTerm) -> (), "ActiveSince" => "Done" {
        services.indices.wait_for_primary_term(context, &(uuid, shard), primary_term).await
    }
    /// The node statistics.
    GetNodeStats -> NodeStats, "NodeFigures" => "NodeFigures" { local_stats(services).await }
    /// The same without the sums over its shard copies.
    GetNodeStatsWithoutShards -> NodeStats, "NodeFiguresWithoutShards" => "NodeFigures" { local_stats_without_shards(services).await }
    /// Measures the node's disk and its shards. From feature level 13 on.
    GetDiskReport -> DiskReport, "DiskReport" => "DiskReport" { services.indices.measure_disk().await }
    /// The recovery progress of the copies of these indices.
    GetRecoveries(uuids: Vec<IndexUuid>) -> Vec<(ShardKey, RecoveryCounters)>, "Recoveries" => "Recoveries" {
        Ok(services.indices.recoveries(&uuids))
    }
    /// The follower clusters that the node knows of, each with a feature level that it has at least. From feature level 12 on.
    GetFollowerLevels -> BTreeMap<String, u32>, "FollowerLevels" => "FollowerLevels" { Ok(known_followers(&services.indices)) }
    /// Whether the node has a store of this shard.
    HasStore(uuid: IndexUuid, shard: u32) -> bool, "HasStore" => "Flag" {
        let folder = services.indices.shard_folder(&(uuid, shard));
        blocking::run(move || tandem_shard::has_store(&folder)).await
    }
    /// The cluster state changes queued on the node, in their order.
    GetPendingChanges -> Vec<PendingChange>, "PendingChanges" => "PendingChanges" { Ok(services.cluster.pending_changes()) }
    /// Samples the node's threads for this interval.
    GetHotThreads(interval: Duration) -> BusyThreads, "HotThreads" => "HotThreads" { hot_threads::watch(interval).await }
    /// The node's figures and events between two times. From feature level 12 on.
    GetMetricHistory(from: i64, to: i64) -> NodeHistory, "MetricHistory" => "MetricHistory" {
        Ok(services.metric_history.between(from, to))
    }
    /// The node's slowest searches. From feature level 12 on.
    GetTopQueries(filter: TopQueriesFilter) -> Vec<Arc<TopQuery>>, "TopQueries" => "TopQueries" {
        Ok(services.top_queries.find(&filter, clock::wall_millis()))
    }
    /// Lists or cancels the node's tasks.
    ListTasks(request: NodeTasksRequest) -> Vec<TaskInfo>, "Tasks" => "Tasks" { tasks::handle_local(services, request).await }
    /// Gets one running or completed task, optionally waiting this long for it to complete.
    GetTask(id: u64, wait: Option<Duration>) -> Task, "Task" => "Task" { tasks::find(services, id, wait).await }
    /// Sets the documents per second of a task. Returns the task, if it is running and can be throttled.
    Rethrottle(id: u64, rate: Option<f64>) -> Option<TaskInfo>, "Reindex/Rethrottle" => "Reindex/Rethrottled" {
        Ok(services.task_manager.rethrottle(id, rate))
    }
    /// The stores of the copies of these indices.
    GetStores(uuids: Vec<IndexUuid>) -> Vec<(ShardKey, Store)>, "Stores" => "Stores" { stores::local(services, &uuids).await }
    /// Waits until the node has applied this version of the cluster state. Returns whether it has.
    AwaitApplied(version: u64) -> bool, "Applied" => "Flag" {
        Ok(services.cluster.wait_for(context, |state| (state.version >= version).then_some(())).await.is_some())
    }
    /// Waits until followers have confirmed the given operation, or the whole translog if none is given. The primary must have at least
    /// this term.
    AwaitReplicated(uuid: IndexUuid, shard: u32, primary_term: PrimaryTerm, shown: Option<SeqNo>) -> (), "Replicated" => "Done" {
        super::read::replicated::answer(services, context, &(uuid, shard), primary_term, shown).await.map(drop)
    }
    /// Whether each of these copies has dates that a search can match.
    CanMatch(source: Arc<SearchSource>, now_millis: i64, keys: Vec<ShardKey>) -> Vec<bool>, "CanMatch" => "CanMatch" {
        super::read::can_match::answer(services, source, now_millis, &keys).await
    }
    /// Builds the analyzers of these index settings, to see whether the node can.
    BuildAnalyzers(settings: Settings) -> (), "BuildAnalyzers" => "Done" {
        blocking::run(move || AnalyzerRegistry::new(&settings).map(drop)).await
    }
    /// Reads the files of the updateable analyzers of an index again. Returns their names.
    ReloadAnalyzers(uuid: IndexUuid) -> BTreeSet<String>, "ReloadAnalyzers" => "Analyzers" {
        let Some(index) = services.cluster.state().index_by_uuid(&uuid).cloned() else { return Ok(BTreeSet::new()) };
        services.indices.reload_search_analyzers(&index).await
    }
    /// The node's certificates.
    GetCertificates -> NodeCertificates, "Certificate/List" => "Certificate/List" { Ok(certificates::local(&services.cluster)) }
    /// The issuers of tokens that the node has seen and their domains do not expect. From feature level 14 on.
    GetForeignIssuers -> ForeignIssuers, "Security/ForeignIssuers" => "Security/ForeignIssuers" {
        Ok(services.authenticator.foreign_issuers(&services.cluster.state()))
    }
    /// Clears the cached credentials of one user, or of all.
    FlushCredentials(user: Option<String>) -> (), "Security/FlushCache" => "Security/Done" {
        services.authenticator.flush(user.as_deref());
        Ok(())
    }
}

/// The handlers of the gRPC method `Ask`.
pub const ALL: &[&[Handler<Services>]] = &[HANDLERS, super::copies::HANDLERS, super::snapshots::HANDLERS, super::trials::HANDLERS];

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

/// Fetches shard statistics from every node that has a copy of these indices. Omits nodes that do not respond.
#[tandem_common::boxed]
pub async fn copy_stats(services: &Services, context: &Context, uuids: Vec<IndexUuid>) -> BTreeMap<(NodeId, ShardKey), CopyStats> {
    let nodes = nodes_of(&services.cluster, &uuids);
    let asked = nodes.iter().map(|node| ask(services, context, node, GetCopyStats(uuids.clone()), STATS_TIMEOUT));
    let mut found = BTreeMap::new();
    for (node, response) in nodes.iter().zip(tandem_common::join_all(asked).await) {
        match response {
            Ok(copies) => found.extend(copies.into_iter().map(|copy| ((node.clone(), (copy.uuid.clone(), copy.shard)), copy))),
            Err(error) => log::debug!(%node, %error, "a node did not send its statistics"),
        }
    }
    found
}

/// As [`copy_stats`], for the copies that `state` names as primaries.
#[tandem_common::boxed]
pub async fn primary_stats(
    services: &Services,
    context: &Context,
    state: &ClusterState,
    uuids: Vec<IndexUuid>,
) -> BTreeMap<ShardKey, CopyStats> {
    let copies = copy_stats(services, context, uuids).await.into_iter();
    copies.filter(|((node, key), _)| state.primary_node(&key.0, key.1) == Some(node)).map(|((_, key), copy)| (key, copy)).collect()
}

/// Returns the nodes that have copies of these indices.
pub(crate) fn nodes_of(cluster: &ClusterService, uuids: &[IndexUuid]) -> Vec<NodeId> {
    let state = cluster.state();
    let copies = uuids.iter().flat_map(|uuid| state.shards(uuid).iter().flatten());
    let nodes: BTreeSet<NodeId> = copies.filter_map(|copy| copy.node.clone()).collect();
    nodes.into_iter().collect()
}

fn local_copy_stats(services: &Services, uuids: &[IndexUuid]) -> Vec<CopyStats> {
    let stats = services.indices.open_copies(uuids).into_iter().map(|((uuid, shard), copy)| {
        let lineage = copy.history().lineage;
        // Until the copy accepts writes, its lineage may still end with an older fork.
        let active = services.indices.active(&(uuid.clone(), shard));
        let fork = active.filter(|(_, role, _)| *role == Role::Primary).and_then(|_| ForkStats::of(&lineage));
        CopyStats { uuid, shard, stats: copy.stats(), leases: copy.leases(), last_op_term: lineage.last_op_term(), fork }
    });
    stats.collect()
}

/// Handles another node's request to make an operation searchable on a local copy.
///
/// # Errors
/// The copy is not on this node, or the deadline passes.
#[tandem_common::boxed]
pub async fn answer_refresh(services: &Services, context: &Context, request: wire::RefreshRequest) -> Result<wire::RefreshResponse> {
    let shard = services.indices.serving(context, &(IndexUuid(request.index_uuid), request.shard)).await?;
    refresh::one(&shard, context, SeqNo(request.at_least), request.wait).await?;
    Ok(wire::RefreshResponse {})
}

//! `cluster:monitor/nodes/stats`: node statistics.

use super::nodes::{self, NodeDescription};
use super::request_stats::RequestStats;
use super::shard_totals;
use super::stats::{self, IndexStats};
use super::volume::{self, Volume};
use crate::Services;
use crate::ask::{STATS_TIMEOUT, ask};
use crate::read::replica_selection::ResponseStats;
use crate::task_manager::Usage;
use crate::vectors::VectorStats;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::Ordering;
use tandem_common::budget::MemoryUse;
use tandem_common::build::Build;
use tandem_common::env::machine::MachineStats;
use tandem_common::env::{clock, fs, memory, net};
use tandem_common::settings::catalogue::{DATA_PATH, INDEX_BUFFER_SIZE};
use tandem_common::{Context, NodeId, Result, blocking};
use tandem_indices::history::reads::Readers;
use tandem_ingest::reports::{IngestStatsJson, SearchPipelinesStatsJson};
use tandem_shard::ShardStats;
use tandem_state::DiskLevel;
use tandem_state::resolve::{IndexNames, IndicesOptions};

/// The statistics of one node.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct NodeStats {
    /// The time of the sample, in epoch milliseconds.
    pub timestamp: i64,
    /// The time since the node started.
    pub uptime_millis: u64,
    /// The version and the commit of its program.
    #[serde(default)]
    pub build: Build,
    /// The process id.
    pub process_id: u32,
    /// Operating system and process statistics.
    pub machine: MachineStats,
    /// The memory available to the process, in bytes.
    pub memory_max: u64,
    /// The disk space of the data directory.
    pub disk: Disk,
    /// The bytes of the node's shards there, when it last measured them.
    #[serde(default)]
    pub data_bytes: Option<u64>,
    /// See [`tandem_state::DiskUsage::enforced_from`].
    #[serde(default)]
    pub margins_enforced_from: Option<DiskLevel>,
    /// The median duration of the latest syncs there.
    #[serde(default)]
    pub disk_sync_seconds: f64,
    /// The memory of all in-flight request bodies.
    pub in_flight: MemoryUse,
    /// The memory of in-flight write bodies.
    pub writes: MemoryUse,
    /// The memory of aggregations.
    #[serde(default)]
    pub aggregations: MemoryUse,
    /// Open client connections.
    pub connections_open: u64,
    /// Client connections opened since the node started.
    pub connections_opened: u64,
    /// The number of processors for which the node's pools are sized.
    pub processors: u32,
    /// The number that its process may use. `None` stands for all of them.
    #[serde(default)]
    pub available_processors: Option<u32>,
    /// The explicitly configured node settings, with flat keys and without secrets.
    pub settings: tandem_common::Settings,
    /// The size of the indexing buffer, in bytes.
    pub index_buffer: u64,
    /// Adaptive replica selection statistics, by target node id.
    #[serde(default)]
    pub response_times: BTreeMap<String, ResponseStats>,
    /// The load on the readers that serve history to follower clusters.
    #[serde(default)]
    pub leader_readers: Readers,
    /// Statistics of the requests that the node has coordinated.
    #[serde(default)]
    pub requests: RequestStats,
    /// The kernel release.
    #[serde(default)]
    pub os_version: String,
    /// The volume of the data directory.
    #[serde(default)]
    pub volume: Option<Volume>,
    /// The requests that the node has received, by action.
    #[serde(default)]
    pub usage: BTreeMap<String, Usage>,
    /// The traffic with other nodes and clusters.
    #[serde(default)]
    pub traffic: Traffic,
    /// (compilations, evictions) of the script cache.
    #[serde(default)]
    pub scripts: (u64, u64),
    /// The version of the cluster state that the node has applied.
    #[serde(default)]
    pub state_version: u64,
    /// The cluster state changes that are queued on the node.
    #[serde(default)]
    pub pending_changes: usize,
    /// The statistics of ingest pipelines, as they are shown.
    #[serde(default)]
    pub ingest: Option<IngestStatsJson>,
    /// The statistics of search pipelines, as they are shown.
    #[serde(default)]
    pub search_pipelines: Option<SearchPipelinesStatsJson>,
    /// The use of vectors.
    #[serde(default)]
    pub vectors: VectorStats,
    /// The sums over its shard copies, with the counters of former ones. Only [`with_shards`] asks
    /// for them.
    #[serde(default)]
    pub shards: Option<ShardStats>,
}

impl NodeStats {
    /// Returns the sums over the shard copies of this node, which is `node`.
    pub fn shard_sums(&self, node: &NodeId, indices: &[IndexStats]) -> ShardStats {
        self.shards
            .clone()
            .unwrap_or_else(|| stats::sum_on(node, indices))
    }
}

/// The traffic of a node's transport port and of its own connections.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Traffic {
    /// The accepted connections that are open.
    pub accepted_open: u64,
    /// The connections that the node has made.
    pub connected: u64,
    /// (reads, bytes).
    pub received: (u64, u64),
    /// (writes, bytes).
    pub sent: (u64, u64),
}

/// The disk under a data directory.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Disk {
    /// The directory.
    pub path: String,
    /// Total space, in bytes.
    pub total: u64,
    /// Available space, in bytes.
    pub available: u64,
}

/// A node with its statistics, or the error from fetching them.
pub type NodeStatsResult = (NodeDescription, Result<NodeStats>);

/// Returns the statistics of the nodes that match `filter`, without the sums over their shards,
/// which take a look at each copy.
///
/// # Errors
/// Never fails: a node that does not respond has an error in its own entry.
#[tandem_common::boxed]
pub async fn execute(
    services: &Services,
    context: &Context,
    filter: &str,
) -> Result<Vec<NodeStatsResult>> {
    let nodes = nodes::pick(&services.cluster, filter);
    let mut asked = Vec::new();
    for node in &nodes {
        asked.push(ask(
            services,
            context,
            &node.id,
            GetNodeStatsWithoutShards,
            STATS_TIMEOUT,
        ));
    }
    let answers = tandem_common::join_all(asked).await;
    Ok(nodes.iter().cloned().zip(answers).collect())
}

/// As [`execute`], with what [`NodeStats::shard_sums`] needs.
///
/// # Errors
/// As [`execute`].
#[tandem_common::boxed]
pub async fn with_shards(
    services: &Services,
    context: &Context,
    filter: &str,
) -> Result<Vec<NodeStatsResult>> {
    Ok(collect_from_nodes(services, context, nodes::pick(&services.cluster, filter)).await)
}

/// Fetches the statistics of the nodes concurrently.
pub(crate) async fn collect_from_nodes(
    services: &Services,
    context: &Context,
    nodes: Vec<NodeDescription>,
) -> Vec<NodeStatsResult> {
    let asked = nodes.into_iter().map(async |node| {
        let stats = ask(services, context, &node.id, GetNodeStats, STATS_TIMEOUT).await;
        (node, stats)
    });
    tandem_common::join_all(asked).await
}

crate::requests! {
    HANDLERS by ask, |services: &Services, context|

    /// The node statistics.
    GetNodeStats -> NodeStats, "NodeFigures" => "NodeFigures" { local_stats(services).await }
    /// The same without the sums over its shard copies.
    GetNodeStatsWithoutShards -> NodeStats, "NodeFiguresWithoutShards" => "NodeFigures" { local_stats_without_shards(services).await }
}

/// Returns the statistics of this node.
///
/// # Errors
/// The disk space of the data directory cannot be read.
#[tandem_common::boxed]
pub async fn local_stats(services: &Services) -> Result<NodeStats> {
    let shards = Some(shard_totals::sum(services).await?);
    Ok(NodeStats {
        shards,
        ..local_stats_without_shards(services).await?
    })
}

/// As [`local_stats`], without the sums over the shard copies.
#[tandem_common::boxed]
async fn local_stats_without_shards(services: &Services) -> Result<NodeStats> {
    let path = data_path(services);
    let machine = services.machine.clone();
    let (stats, disk, volume, os_version) = blocking::run(move || {
        let space = fs::disk_space(Path::new(&path))?;
        let (volume, os_version) = (
            volume::of(Path::new(&path)),
            volume::kernel_text("/proc/sys/kernel/osrelease"),
        );
        Ok((
            machine.stats(),
            Disk {
                path,
                total: space.total,
                available: space.available,
            },
            volume,
            os_version,
        ))
    })
    .await?;
    let (in_flight, writes) = services.memory_use();
    let total = memory::total();
    let buffer = INDEX_BUFFER_SIZE.text(&services.settings);
    let state = services.cluster.state();
    let transport = net::transport_stats();
    Ok(NodeStats {
        shards: None,
        usage: services.task_manager.usage(),
        traffic: Traffic {
            accepted_open: transport.server_open,
            connected: transport.outbound_total,
            received: (transport.rx_count, transport.rx_bytes),
            sent: (transport.tx_count, transport.tx_bytes),
        },
        scripts: tandem_script::cache_stats(),
        state_version: state.version,
        pending_changes: services.cluster.pending_changes().len(),
        ingest: Some(services.ingest.stats(&state)),
        search_pipelines: Some(services.ingest.search_stats(&state)),
        vectors: VectorStats::of_node(services),
        timestamp: clock::wall_millis(),
        uptime_millis: u64::try_from(services.machine.uptime().as_millis()).unwrap_or(u64::MAX),
        build: Build::current(),
        process_id: std::process::id(),
        machine: stats,
        memory_max: total,
        disk,
        data_bytes: services.indices.data_bytes(),
        margins_enforced_from: state
            .disk_usage
            .get(&services.cluster.local_node().id)
            .and_then(|disk| disk.enforced_from),
        disk_sync_seconds: services.cluster.disk_sync_latency().as_secs_f64(),
        volume,
        os_version,
        requests: services.requests.get(),
        in_flight,
        writes,
        aggregations: services.aggregations_memory(),
        connections_open: services.connections.open.load(Ordering::Relaxed),
        connections_opened: services.connections.opened.load(Ordering::Relaxed),
        processors: u32::try_from(blocking::allocated_processors()).unwrap_or(u32::MAX),
        available_processors: u32::try_from(blocking::available_processors()).ok(),
        settings: nodes::without_secrets(&services.settings),
        index_buffer: tandem_common::units::parse_memory(buffer, INDEX_BUFFER_SIZE.key, total)
            .unwrap_or(0),
        response_times: services.response_times.all(),
        leader_readers: services.indices.leader_reads().readers(&state),
    })
}

/// The data directory of this node.
pub(super) fn data_path(services: &Services) -> String {
    let path = DATA_PATH.get(&services.settings);
    std::path::absolute(&path).map_or(path, |absolute| absolute.display().to_string())
}

/// Returns the statistics of all indices, including hidden and closed ones.
///
/// # Errors
/// None at present.
#[tandem_common::boxed]
pub async fn all_indices(services: &Services, context: &Context) -> Result<Vec<IndexStats>> {
    let options = IndicesOptions {
        expand_closed: true,
        expand_hidden: true,
        ..IndicesOptions::default()
    };
    let names = IndexNames {
        names: Vec::new(),
        options,
    };
    Ok(stats::execute(services, context, names, false, false)
        .await?
        .1)
}

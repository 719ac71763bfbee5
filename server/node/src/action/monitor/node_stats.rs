//! `cluster:monitor/nodes/stats`: what nodes are doing.

use super::nodes::{self, NodeDescription};
use super::request_stats::RequestStats;
use super::stats::{self, IndexStats};
use super::volume::{self, Volume};
use crate::action::ask::{FIGURES_LIMIT, ask};
use crate::action::memory::MemoryUse;
use crate::action::questions::{NodeAnswer, NodeQuestion};
use crate::action::read::replica_selection::ResponseStats;
use crate::action::{IndexNames, IndicesOptions, Services};
use crate::indices::history::reads::Readers;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::atomic::Ordering;
use tandem_common::env::machine::MachineFigures;
use tandem_common::env::{clock, fs, memory};
use tandem_common::settings::catalogue::{DATA_PATH, INDEX_BUFFER_SIZE};
use tandem_common::{Context, Error, Result, blocking};

/// The figures that a node tells of itself, but for those of its shards.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct NodeFigures {
    /// When, milliseconds since 1970.
    pub timestamp: i64,
    /// Since its start.
    pub uptime_millis: u64,
    /// The id of its process.
    pub process_id: u32,
    /// What its machine is doing.
    pub machine: MachineFigures,
    /// How much memory its process may use, in bytes.
    pub memory_max: u64,
    /// What its data directory has, in bytes.
    pub disk: Disk,
    /// The bodies of all requests in flight.
    pub in_flight: MemoryUse,
    /// Those of writes.
    pub writes: MemoryUse,
    /// What aggregations take.
    #[serde(default)]
    pub aggregations: MemoryUse,
    /// Connections of clients that are open.
    pub connections_open: u64,
    /// Those that ever were.
    pub connections_opened: u64,
    /// How many threads of the machine it may use.
    pub processors: u32,
    /// Its configuration as far as it was set, without the defaults: flat keys.
    pub settings: tandem_common::Settings,
    /// How much memory all that is not yet searchable may take, in bytes.
    pub index_buffer: u64,
    /// What it knows of the nodes that it searches on, by their ids.
    #[serde(default)]
    pub response_times: BTreeMap<String, ResponseStats>,
    /// How busy those are who read history for other clusters.
    #[serde(default)]
    pub leader_readers: Readers,
    /// The requests that it has coordinated.
    #[serde(default)]
    pub requests: RequestStats,
    /// The release of its kernel.
    #[serde(default)]
    pub os_version: String,
    /// The volume of its data directory.
    #[serde(default)]
    pub volume: Option<Volume>,
}

/// The disk under a data directory.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Disk {
    /// The directory.
    pub path: String,
    /// All of it, in bytes.
    pub total: u64,
    /// What is left, in bytes.
    pub available: u64,
}

/// One node with its figures, or why there are none.
pub type NodeStatsResult = (NodeDescription, Result<NodeFigures>);

/// The nodes that `filter` means, with their figures.
///
/// # Errors
/// None so far: a node that does not answer is a failure in the answer.
#[tandem_common::boxed]
pub async fn execute(services: &Services, context: &Context, filter: &str) -> Result<Vec<NodeStatsResult>> {
    Ok(collect_from_nodes(services, context, nodes::pick(services, filter)).await)
}

/// Asks each node for its figures, all at once.
pub(crate) async fn collect_from_nodes(services: &Services, context: &Context, nodes: Vec<NodeDescription>) -> Vec<NodeStatsResult> {
    let asked = nodes.into_iter().map(async |node| {
        let figures = match ask(services, context, &node.id, NodeQuestion::NodeFigures, FIGURES_LIMIT).await {
            Ok(NodeAnswer::NodeFigures(figures)) => Ok(*figures),
            Ok(_) => Err(Error::internal("a node told something else")),
            Err(error) => Err(error),
        };
        (node, figures)
    });
    futures::future::join_all(asked).await
}

/// The figures of this node.
///
/// # Errors
/// A data directory whose disk cannot be looked at.
#[tandem_common::boxed]
pub async fn local_figures(services: &Services) -> Result<NodeFigures> {
    let path = data_path(services);
    let machine = services.machine.clone();
    let (figures, disk, volume, os_version) = blocking::run(move || {
        let space = fs::disk_space(Path::new(&path))?;
        let (volume, os_version) = (volume::of(Path::new(&path)), volume::kernel_text("/proc/sys/kernel/osrelease"));
        Ok((machine.figures(), Disk { path, total: space.total, available: space.available }, volume, os_version))
    })
    .await?;
    let (in_flight, writes) = services.memory_use();
    let total = memory::total();
    let buffer = INDEX_BUFFER_SIZE.text(&services.settings);
    Ok(NodeFigures {
        timestamp: clock::wall_millis(),
        uptime_millis: u64::try_from(services.machine.uptime().as_millis()).unwrap_or(u64::MAX),
        process_id: std::process::id(),
        machine: figures,
        memory_max: total,
        disk,
        volume,
        os_version,
        requests: services.requests.get(),
        in_flight,
        writes,
        aggregations: services.aggregations_memory(),
        connections_open: services.connections.open.load(Ordering::Relaxed),
        connections_opened: services.connections.opened.load(Ordering::Relaxed),
        processors: std::thread::available_parallelism().map_or(1, |count| u32::try_from(count.get()).unwrap_or(u32::MAX)),
        settings: (*services.settings).clone(),
        index_buffer: tandem_common::units::parse_memory(buffer, INDEX_BUFFER_SIZE.key, total).unwrap_or(0),
        response_times: services.response_times.all(),
        leader_readers: services.indices.leader_reads().readers(&services.cluster.state()),
    })
}

/// The data directory of this node.
pub(super) fn data_path(services: &Services) -> String {
    let path = DATA_PATH.get(&services.settings);
    std::path::absolute(&path).map_or(path, |absolute| absolute.display().to_string())
}

/// The figures of every index there is, hidden and closed ones too.
///
/// # Errors
/// None so far.
#[tandem_common::boxed]
pub async fn all_indices(services: &Services, context: &Context) -> Result<Vec<IndexStats>> {
    let options = IndicesOptions { expand_closed: true, expand_hidden: true, ..IndicesOptions::default() };
    let names = IndexNames { names: Vec::new(), options };
    Ok(stats::execute(services, context, names, false, false).await?.1)
}

//! Actions, one per file: resolve names, fan out to shards or nodes, collect the results.
//!
//! - *What it is*: what the REST and gRPC handlers call.
//! - *Types to know*: [`Services`], and the request and response of each file.
//! - **Invariants**: an action reads the cluster state once, at its start. Partial failures are values in the response. Nothing here
//!   renders a REST response.
//! - *How it fails*: with `common::Error`.
//! - *How it is tested*: through the REST API, by scenarios.

pub mod admin;
pub mod ask;
pub mod memory;
pub mod monitor;
pub mod questions;
pub mod read;
pub mod task_manager;
pub mod write;

pub(crate) mod resolve;

pub use read::contexts::ReaderContexts;

use crate::indices::IndicesService;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use tandem_cluster::ClusterService;
use tandem_cluster::transport::RemoteClusters;
use tandem_common::env::machine::Machine;
use tandem_common::settings::SettingSource;
use tandem_common::{Settings, Tasks};

/// What the actions work with. Cheap to clone.
#[derive(Clone)]
pub struct Services {
    /// What the cluster agrees on.
    pub cluster: ClusterService,
    /// The shard copies of this node.
    pub indices: Arc<IndicesService>,
    /// Connections to other clusters.
    pub remotes: RemoteClusters,
    /// Searchers that are kept for other nodes.
    pub contexts: Arc<ReaderContexts>,
    /// Background duties.
    pub tasks: Tasks,
    /// The requests that run now.
    pub task_manager: Arc<task_manager::TaskManager>,
    /// The node's own configuration.
    pub settings: Arc<Settings>,
    /// What the requests in flight take.
    pub memory: memory::RequestMemory,
    /// Which nodes answer searches soonest.
    pub response_times: Arc<read::replica_selection::ResponseTimes>,
    /// Which searches take next to no time.
    pub light_searches: Arc<read::light::LightSearches>,
    /// What the machine is doing.
    pub machine: Arc<Machine>,
    /// The requests that this node has coordinated.
    pub requests: Arc<monitor::request_stats::RequestCounter>,
    /// Who is connected to the REST door.
    pub connections: Arc<ConnectionCounts>,
}

impl Services {
    /// The cluster settings as they hold on this node: the cluster state overrides the node's configuration.
    pub fn cluster_settings(&self) -> impl SettingSource + use<> {
        (self.cluster.state(), Arc::clone(&self.settings))
    }
}

/// Connections of clients, counted by the door.
#[derive(Debug, Default)]
pub struct ConnectionCounts {
    /// Open now.
    pub open: AtomicU64,
    /// Ever opened.
    pub opened: AtomicU64,
}

/// How an operation's `refresh` parameter reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RefreshPolicy {
    /// `false`: become searchable in time.
    #[default]
    None,
    /// `true` or empty: be searchable at once.
    Immediate,
    /// `wait_for`: answer when searchable.
    WaitFor,
}

/// The `_shards` part of an answer.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ShardsHeader {
    /// Copies, or shards of a search.
    pub total: u32,
    /// How many did it.
    pub successful: u32,
    /// How many were skipped (searches only).
    pub skipped: u32,
    /// How many failed.
    pub failed: u32,
    /// Why.
    pub failures: Vec<tandem_common::error::ShardFailure>,
}

/// Which indices an expression may name (`ignore_unavailable`, `allow_no_indices`, `expand_wildcards`).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct IndicesOptions {
    /// A missing or closed concrete name is left out instead of being an error.
    pub ignore_unavailable: bool,
    /// A wildcard that matches nothing is fine.
    pub allow_no_indices: bool,
    /// Wildcards match open indices.
    pub expand_open: bool,
    /// Wildcards match closed indices.
    pub expand_closed: bool,
    /// Wildcards match hidden indices.
    pub expand_hidden: bool,
}

impl Default for IndicesOptions {
    fn default() -> Self {
        Self { ignore_unavailable: false, allow_no_indices: true, expand_open: true, expand_closed: false, expand_hidden: false }
    }
}

/// An index expression: names, wildcards, exclusions; empty for all.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct IndexNames {
    /// The parts, as between the commas.
    pub names: Vec<String>,
    /// What they may match.
    pub options: IndicesOptions,
}

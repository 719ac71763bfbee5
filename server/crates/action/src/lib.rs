//! Actions, one per file: resolve names, fan out to shards or nodes, collect the results.
//!
//! - *What it is*: what the REST and gRPC handlers call.
//! - *Types to know*: [`Services`], and the request and response of each file.
//! - **Invariants**: an action reads the cluster state once, at its start. Partial failures are
//!   values in the response. Nothing here renders a REST response.
//! - *How it fails*: with `common::Error`.
//! - *How it is tested*: through the REST API, by scenarios.
#![warn(missing_docs)]

pub mod admin;
pub mod ask;
pub mod certificates;
pub mod copies;
mod decode;
pub mod drain;
pub mod ingest;
pub mod memory;
pub mod monitor;
pub mod notifications;
pub mod preflights;
pub mod read;
pub mod reindex;
pub mod requests;
pub mod saved_objects;
pub mod security;
pub mod snapshots;
pub mod streams;
pub mod task_manager;
pub mod tenants;
pub mod vectors;
pub mod workflow;
pub mod write;

pub use read::contexts::ReaderContexts;
use tandem_security::access;

use std::borrow::Borrow;
use std::ops::Deref;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use tandem_cluster::ClusterService;
use tandem_cluster::transport::RemoteClusters;
use tandem_common::env::machine::Machine;
use tandem_common::settings::SettingSource;
use tandem_common::{Settings, Tasks};
use tandem_indices::IndicesService;

/// The node services that actions use. Dereferences to [`ServiceParts`], and is cheap to clone.
///
/// The parts are behind a trait object to reduce compile time. For every boxed future, the compiler
/// proves again that everything it holds is `Send` by visiting every field of every type, and the
/// parts consist of thousands of types.
#[derive(Clone)]
pub struct Services(Arc<dyn Borrow<ServiceParts> + Send + Sync>);

impl From<ServiceParts> for Services {
    fn from(parts: ServiceParts) -> Self {
        Self(Arc::new(parts))
    }
}

impl Deref for Services {
    type Target = ServiceParts;

    fn deref(&self) -> &ServiceParts {
        (*self.0).borrow()
    }
}

/// The components of [`Services`].
pub struct ServiceParts {
    /// Reads and changes the cluster state.
    pub cluster: ClusterService,
    /// The shard copies of this node.
    pub indices: Arc<IndicesService>,
    /// Serves the history of those copies.
    pub history: tandem_indices::history::HistoryServices,
    /// Connections to other clusters.
    pub remotes: RemoteClusters,
    /// What this node knows about the leader of its pair.
    pub leader_watch: write::forward::leader_watch::LeaderWatch,
    /// The searchers that are held for searches, scrolls and points in time.
    pub contexts: Arc<ReaderContexts>,
    /// Background tasks.
    pub tasks: Tasks,
    /// The registry of running requests.
    pub task_manager: Arc<task_manager::TaskManager>,
    /// The node's own configuration.
    pub settings: Arc<Settings>,
    /// Memory accounting for in-flight requests.
    pub memory: memory::RequestMemory,
    /// Search response times per node, for adaptive replica selection.
    pub response_times: Arc<read::replica_selection::ResponseTimes>,
    /// Tracks which kinds of search are fast enough to run inline.
    pub light_searches: Arc<read::light::LightSearches>,
    /// Operating system and process statistics.
    pub machine: Arc<Machine>,
    /// Counts the requests that this node has coordinated.
    pub requests: Arc<monitor::request_stats::RequestCounter>,
    /// A day of this node's figures and events.
    pub metric_history: Arc<monitor::metric_history::MetricHistory>,
    /// The slowest searches that this node has coordinated.
    pub top_queries: Arc<monitor::top_queries::TopQueries>,
    /// The sums over the shard copies that this node has and had.
    pub shard_totals: Arc<monitor::shard_totals::ShardTotals>,
    /// The connection counts of the REST listener.
    pub connections: Arc<ConnectionCounts>,
    /// The requests that a shutdown waits for.
    pub drain: Arc<drain::Drain>,
    /// The updates and deletes by query that this node coordinates.
    pub rewrites: Arc<reindex::RunningRewrites>,
    /// Checks credentials.
    pub authenticator: Arc<tandem_security::authentication::Authenticator>,
    /// Checks permissions.
    pub access: access::AccessControl,
    /// The compiled ingest pipelines and their statistics.
    pub ingest: Arc<tandem_ingest::IngestService>,
    /// The open snapshot repositories.
    pub repositories: Arc<tandem_repository::Repositories>,
    /// What this node has last seen in them.
    pub listings: Arc<snapshots::listings::Listings>,
    /// Asks the archive for restore points.
    pub restore_points: reindex::RestorePointRequests,
}

impl Services {
    /// Returns the effective cluster settings: the cluster state overrides the node's
    /// configuration.
    pub fn cluster_settings(&self) -> impl SettingSource + use<> {
        (self.cluster.state(), Arc::clone(&self.settings))
    }
}

/// Client connections, counted by the REST listener.
#[derive(Debug, Default)]
pub struct ConnectionCounts {
    /// Open now.
    pub open: AtomicU64,
    /// Ever opened.
    pub opened: AtomicU64,
}

/// The `refresh` parameter of a write.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum RefreshPolicy {
    /// `false`: do not refresh or wait.
    #[default]
    None,
    /// `true` or empty: refresh before responding.
    Immediate,
    /// `wait_for`: respond once a refresh has made the write searchable.
    WaitFor,
}

/// The `_shards` section of a response.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct ShardsHeader {
    /// The number of shard copies or, for a search, of shards.
    pub total: u32,
    /// How many succeeded.
    pub successful: u32,
    /// How many were skipped (searches only).
    pub skipped: u32,
    /// How many failed.
    pub failed: u32,
    /// The details of the failures.
    pub failures: Vec<tandem_common::error::ShardFailure>,
}

impl ShardsHeader {
    fn of(successful: usize, failures: Vec<tandem_common::error::ShardFailure>) -> Self {
        let [successful, failed] =
            [successful, failures.len()].map(|count| u32::try_from(count).unwrap_or(u32::MAX));
        Self {
            total: successful.saturating_add(failed),
            successful,
            skipped: 0,
            failed,
            failures,
        }
    }

    /// Counts the outcome of a request about one copy as a success or a failure.
    fn count<T>(
        &mut self,
        index: &str,
        shard: u32,
        node: &tandem_common::NodeId,
        outcome: &tandem_common::Result<T>,
    ) {
        let Err(error) = outcome else {
            self.successful += 1;
            return;
        };
        let index = index.to_owned();
        let node = Some(node.to_string());
        let reason = Box::new(error.clone());
        self.failed += 1;
        self.failures.push(tandem_common::error::ShardFailure {
            shard,
            index,
            node,
            reason,
        });
    }
}

//! A node without its listeners.
//!
//! - *What it is*: opens the data directory, builds the services, and starts and stops the
//!   background tasks. `lifecycle` is here because it uses both the actions and replication.
//! - *Types to know*: [`Node`].
//! - **Invariants**: one process holds the data directory. Shards are reconciled only after the
//!   node has joined its cluster.
//! - *How it fails*: at startup, with the reason.
//! - *How it is tested*: by every process test.
#![warn(missing_docs)]

mod data_directory;
pub mod lifecycle;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::ServiceParts;
use tandem_action::ask::Handler;
use tandem_action::memory::RequestMemory;
use tandem_cluster::transport::{RemoteClusters, check_remotes, check_rest_remotes};
use tandem_cluster::{ClusterConfig, ClusterService, DiscoveryConfig};
use tandem_common::env::fs::File;
use tandem_common::env::memory;
use tandem_common::settings::catalogue::{INDEX_BUFFER_SIZE, NEW_IDENTITY};
use tandem_common::{Action, Context, NodeId, Result, SessionId, Subject, Tasks, blocking, log};
use tandem_config::Config;
use tandem_failover::wiring;
use tandem_following::{CcrServices, Native, Source};
use tandem_indices::IndicesService;
use tandem_indices::history::HistoryServices;
use tandem_security::access::AccessControl;
use tandem_shard::IndexBuffer;
use tandem_state::command::without_connections;
use tandem_state::{DiscoveryNode, FEATURE_LEVEL};

/// How long the start of a node waits for its cluster (OpenSearch's
/// `discovery.initial_state_timeout`).
const JOIN_WAIT: Duration = Duration::from_secs(30);
/// How long tasks may take to end when the node stops.
const STOP_LIMIT: Duration = Duration::from_secs(4);

/// The kinds of leader. The last takes what no other does.
const SOURCES: &[&dyn Source] = &[
    &tandem_bridge::RestSource {
        check_policy: lifecycle::policies::check,
    },
    &Native,
];

/// Returns the handlers of the gRPC method `AskReplication`.
pub fn replication_requests() -> Vec<&'static [Handler<CcrServices>]> {
    [
        tandem_following::requests::ALL,
        wiring::requests::ALL,
        tandem_bridge::requests::ALL,
        tandem_archive::REQUESTS,
        tandem_alter::REQUESTS,
    ]
    .concat()
}

/// The published addresses of a node's listeners.
#[derive(Clone, Debug)]
pub struct Addresses {
    /// `host:port` of REST.
    pub http: String,
    /// `host:port` of gRPC.
    pub transport: String,
}

/// A node without its REST and gRPC listeners.
pub struct Node {
    services: CcrServices,
    data: PathBuf,
    /// Held while the node lives: no second process may use the directory.
    _lock: File,
}

impl Node {
    /// Locks the data directory, opens the metadata and starts discovery. The caller must then
    /// serve requests from other nodes and call [`Self::join`].
    ///
    /// # Errors
    /// The directory is locked by another process or was written by a newer version; the metadata
    /// is corrupt.
    #[tandem_common::boxed]
    pub async fn open(config: Config, addresses: Addresses) -> Result<Node> {
        let data = config.data_path();
        let (lock, id) = blocking::run(move || data_directory::prepare(&data)).await?;
        let data = config.data_path();
        let authenticator = Arc::new(tandem_action::security::open(&config).await?);
        let tasks = Tasks::new();
        let node = DiscoveryNode {
            name: config
                .node_name()
                .unwrap_or_else(|| id.as_str().chars().take(7).collect()),
            id,
            session: SessionId::random(),
            transport_address: addresses.transport,
            http_address: addresses.http,
            roles: config.node_roles(),
            attributes: config.node_attributes(),
            feature_level: FEATURE_LEVEL,
        };
        if !node.is_data() {
            let data = data.clone();
            let id = node.id.clone();
            blocking::run(move || data_directory::check_unused_shards(&data, &id)).await?;
        }
        let discovery = DiscoveryConfig {
            seed_hosts: config.seed_hosts(),
            initial_nodes: config.initial_cluster_manager_nodes(),
            alone: config.is_single_node(),
            accept_old_metadata: config.accepts_old_metadata(),
        };
        let folder = data.join("raft");
        let has_new_identity =
            blocking::run(move || tandem_cluster::service::has_new_identity(&folder)).await?;
        let is_isolated = has_new_identity || !NEW_IDENTITY.text(&config).is_empty();
        // The configuration of a copy is usually copied too.
        let settings = Arc::new(if is_isolated {
            without_connections(&config.settings())
        } else {
            config.settings()
        });
        check_rest_remotes(&settings, &settings)?;
        check_remotes(&settings)?;
        let cluster_config = ClusterConfig {
            cluster_name: config.cluster_name(),
            node,
            folder: data.join("raft"),
            discovery,
            settings: (*settings).clone(),
        };
        let cluster = ClusterService::open_with(cluster_config, config.tls.clone(), &tasks).await?;
        tandem_failover::group::standby::offer_file_copies(&cluster);
        tasks.spawn(
            "data-format",
            data_directory::record_format(data.clone(), cluster.watch()),
        );
        let remotes = RemoteClusters::new(Arc::clone(&settings)).with_tls(config.tls.clone());
        let buffer = IndexBuffer::from_setting(INDEX_BUFFER_SIZE.text(&config), memory::total())?;
        let repositories = Arc::new(tandem_repository::Repositories::new(Arc::clone(&settings)));
        let indices = IndicesService::new(
            data.join("indices"),
            cluster.clone(),
            remotes.clone(),
            tasks.clone(),
            buffer,
            Arc::clone(&repositories),
        );
        tandem_archive::restore::serve_recoveries(&indices);
        tasks.spawn("file-copies", Arc::clone(&indices).follow_file_copies());
        let memory = RequestMemory::new(&settings)?;
        let access = AccessControl {
            cluster: cluster.clone(),
            authorizer: Arc::default(),
            settings: Arc::clone(&settings),
        };
        let history = HistoryServices {
            cluster: cluster.clone(),
            indices: Arc::clone(&indices),
            confirmations: Arc::default(),
            access: access.clone(),
            tasks: tasks.clone(),
        };
        let services = ServiceParts {
            cluster,
            indices,
            remotes,
            tasks: tasks.clone(),
            task_manager: Arc::new(tandem_action::task_manager::TaskManager::new(
                data.join("tasks"),
            )),
            settings,
            memory,
            contexts: Arc::default(),
            history,
            machine: Arc::default(),
            requests: Arc::default(),
            metric_history: Arc::default(),
            top_queries: Arc::default(),
            shard_totals: Arc::default(),
            connections: Arc::default(),
            drain: Arc::default(),
            rewrites: Arc::default(),
            response_times: Arc::default(),
            leader_watch: Default::default(),
            light_searches: Arc::default(),
            authenticator,
            access,
            ingest: Arc::default(),
            repositories,
            listings: Arc::default(),
            restore_points: Default::default(),
        };
        Ok(Node {
            services: CcrServices::new(services.into(), SOURCES, &wiring::HOOKS),
            data,
            _lock: lock,
        })
    }

    /// Calls [`Self::open`] and [`Self::join`], for a single-node cluster.
    ///
    /// # Errors
    /// As [`Self::open`].
    #[tandem_common::boxed]
    pub async fn start(config: Config, addresses: Addresses) -> Result<Node> {
        let node = Self::open(config, addresses).await?;
        node.join().await;
        Ok(node)
    }

    /// Starts shard reconciliation and the other background tasks once this process has joined the
    /// cluster. Waits only a limited time for the join, because a node without a cluster must still
    /// respond to requests.
    #[tandem_common::boxed]
    pub async fn join(&self) {
        let sampled = self.services.clone();
        let lag = move || tandem_following::stats::local_lag_seconds(&sampled);
        tandem_action::monitor::metric_history::start(&self.services, &self.data, Box::new(lag));
        tandem_action::monitor::top_queries::start(&self.services);
        tandem_action::security::start_key_refresh(&self.services);
        let services = self.services.clone();
        let data = self.data.clone();
        services.tasks.clone().spawn("join", async move {
            let mut states = services.cluster.watch();
            if states
                .wait_for(|_| services.cluster.is_member())
                .await
                .is_err()
            {
                return;
            }
            // Only after the join is the cluster state recent enough to tell which indices were
            // deleted.
            if let Err(error) = clear_unknown_indices(&services, data).await {
                log::warn!(%error, "the data of deleted indices was not removed");
            }
            tandem_action::memory::start(&services);
            tandem_indices::reconcile::start(&services.indices, &services.tasks);
            tandem_indices::scrub::start(&services.indices, &services.tasks, &services.settings);
            tandem_following::start(&services);
            tandem_action::read::contexts::start(&services);
            tandem_action::monitor::disk_watch::start(&services);
            tandem_action::monitor::map_watch::start(&services);
            tandem_action::monitor::shard_totals::start(&services);
            tandem_action::snapshots::start(&services);
            tandem_action::security::start(&services);
            tandem_action::certificates::start(&services);
            tandem_action::notifications::events::start(&services);
            lifecycle::start(&services);
            wiring::start(&services);
            tandem_bridge::start(&services);
            tandem_archive::start(&services);
            tandem_alter::start(&services);
        });
        let context = Context::with_timeout(
            Subject::Node,
            Action("internal:cluster/coordination/join"),
            JOIN_WAIT,
        );
        if let Err(error) = self.services.cluster.joined_unless_isolated(&context).await {
            log::debug!(%error, "starting without a cluster");
        }
    }

    /// Returns the services that the REST and gRPC handlers use.
    pub fn services(&self) -> &CcrServices {
        &self.services
    }

    /// Returns the node id.
    pub fn node_id(&self) -> &NodeId {
        &self.services.cluster.local_node().id
    }

    /// Returns the node name.
    pub fn node_name(&self) -> &str {
        &self.services.cluster.local_node().name
    }

    /// Lets the archive take what was acknowledged so far, within a few seconds.
    pub async fn flush_archive(&self) {
        tandem_archive::write::flush::before_shutdown(&self.services).await;
    }

    /// Leaves the cluster, which hands this node's primaries to their replicas. The shards stay
    /// open until [`Self::stop`].
    #[tandem_common::boxed]
    pub async fn leave(&self) {
        self.services.indices.stop_reconciling();
        self.services.cluster.leave().await;
        tandem_failover::election::shutdown::tell_leaders(&self.services).await;
    }

    /// Flushes and closes every shard, and stops every task.
    #[tandem_common::boxed]
    pub async fn stop(&self) {
        self.services.indices.close_all().await;
        self.services.cluster.stop().await;
        self.services.tasks.stop(STOP_LIMIT).await;
    }
}

/// Removes the data of the indices that the cluster state lacks. A detached node keeps them: the
/// cluster may only have lost track of them.
async fn clear_unknown_indices(services: &CcrServices, data: PathBuf) -> Result<()> {
    let state = services.cluster.state();
    if !services.cluster.was_detached() {
        return services.indices.remove_deleted_indices(&state).await;
    }
    blocking::run(move || {
        data_directory::set_aside_unknown_indices(&data, &state)?;
        tandem_cluster::offline::end_detachment(&data.join("raft"))
    })
    .await
}

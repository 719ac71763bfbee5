//! What a node does: its shard copies follow the cluster state, the use cases, cross-cluster replication.
//!
//! Knows the engine and the cluster. Knows nothing of HTTP, of JSON rendering, or of the libraries below them.
#![warn(missing_docs)]

pub mod action;
pub mod ccr;
mod data_directory;
pub mod indices;

use action::Services;
use action::memory::RequestMemory;
use ccr::CcrServices;
use indices::IndicesService;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tandem_cluster::state::{DiscoveryNode, FEATURE_LEVEL};
use tandem_cluster::transport::{RemoteClusters, check_remotes};
use tandem_cluster::{ClusterConfig, ClusterService, DiscoveryConfig};
use tandem_common::config::Config;
use tandem_common::env::fs::File;
use tandem_common::env::memory;
use tandem_common::settings::catalogue::INDEX_BUFFER_SIZE;
use tandem_common::{Action, Context, NodeId, Result, SessionId, Subject, Tasks, blocking};
use tandem_engine::shard::IndexBuffer;

/// How long the start of a node waits for its cluster (OpenSearch's `discovery.initial_state_timeout`).
const JOIN_WAIT: Duration = Duration::from_secs(30);
/// How long tasks may take to end when the node stops.
const STOP_LIMIT: Duration = Duration::from_secs(4);

/// The addresses at which the doors of a node are reached.
#[derive(Clone, Copy, Debug)]
pub struct Addresses {
    /// REST.
    pub http: SocketAddr,
    /// gRPC.
    pub transport: SocketAddr,
}

/// A node without doors.
pub struct Node {
    services: CcrServices,
    /// Held while the node lives: no second process may use the directory.
    _lock: File,
}

impl Node {
    /// Takes the data directory, opens the metadata and begins to look for the cluster. Other nodes are to be answered from
    /// then on; [`Self::join`] is next.
    ///
    /// # Errors
    /// A directory that another process holds or a newer version wrote; damaged metadata.
    #[tandem_common::boxed]
    pub async fn open(config: Config, addresses: Addresses) -> Result<Node> {
        let data = config.data_path();
        let (lock, id) = blocking::run(move || data_directory::prepare(&data)).await?;
        let data = config.data_path();
        let tasks = Tasks::new();
        let node = DiscoveryNode {
            name: config.node_name().unwrap_or_else(|| id.as_str().chars().take(7).collect()),
            id,
            session: SessionId::random(),
            transport_address: addresses.transport.to_string(),
            http_address: addresses.http.to_string(),
            roles: config.node_roles(),
            attributes: config.node_attributes(),
            feature_level: FEATURE_LEVEL,
        };
        let discovery = DiscoveryConfig {
            seed_hosts: config.seed_hosts(),
            initial_nodes: config.initial_cluster_manager_nodes(),
            alone: config.is_single_node(),
            accept_old_metadata: config.accepts_old_metadata(),
        };
        let settings = Arc::new(config.settings());
        check_remotes(&settings)?;
        let cluster_config = ClusterConfig {
            cluster_name: config.cluster_name(),
            node,
            folder: data.join("raft"),
            discovery,
            settings: (*settings).clone(),
        };
        let cluster = ClusterService::open(cluster_config, &tasks).await?;
        tasks.spawn("data-format", data_directory::record_format(data.clone(), cluster.watch()));
        let remotes = RemoteClusters::new(Arc::clone(&settings));
        let buffer = IndexBuffer::from_setting(INDEX_BUFFER_SIZE.text(&config), memory::total())?;
        let indices = IndicesService::new(data.join("indices"), cluster.clone(), remotes.clone(), tasks.clone(), buffer);
        let memory = RequestMemory::new(&settings)?;
        let services = Services {
            cluster,
            indices,
            remotes,
            tasks: tasks.clone(),
            task_manager: Arc::default(),
            settings,
            memory,
            contexts: Arc::default(),
            machine: Arc::default(),
            requests: Arc::default(),
            connections: Arc::default(),
            response_times: Arc::default(),
            light_searches: Arc::default(),
        };
        Ok(Node { services: CcrServices::new(services), _lock: lock })
    }

    /// [`Self::open`] and [`Self::join`], for a node that is alone.
    ///
    /// # Errors
    /// As [`Self::open`].
    #[tandem_common::boxed]
    pub async fn start(config: Config, addresses: Addresses) -> Result<Node> {
        let node = Self::open(config, addresses).await?;
        node.join().await;
        Ok(node)
    }

    /// Lets the local shards follow the cluster state from the moment on at which this process is a member, and waits for that
    /// a while: a node without a cluster answers its doors as such.
    #[tandem_common::boxed]
    pub async fn join(&self) {
        let services = self.services.clone();
        services.tasks.clone().spawn("join", async move {
            let mut states = services.cluster.watch();
            if states.wait_for(|_| services.cluster.is_member()).await.is_err() {
                return;
            }
            // Only a member knows what is no longer there.
            if let Err(error) = services.indices.remove_strangers(&services.cluster.state()).await {
                tracing::warn!(%error, "the data of deleted indices was not removed");
            }
            indices::reconcile::start(&services.indices, &services.tasks);
            ccr::follower::start(&services, &services.tasks);
            action::monitor::disk_watch::start(&services);
            ccr::follower::autofollow::start(&services, &services.tasks);
        });
        let context = Context::with_timeout(Subject::Node, Action("internal:cluster/coordination/join"), JOIN_WAIT);
        if let Err(error) = self.services.cluster.joined_unless_isolated(&context).await {
            tracing::debug!(%error, "starting without a cluster");
        }
    }

    /// What the doors work with.
    pub fn services(&self) -> &CcrServices {
        &self.services
    }

    /// Its identity.
    pub fn node_id(&self) -> &NodeId {
        &self.services.cluster.local_node().id
    }

    /// Its name.
    pub fn node_name(&self) -> &str {
        &self.services.cluster.local_node().name
    }

    /// Ends every task, flushes and closes every shard, leaves the cluster.
    #[tandem_common::boxed]
    pub async fn stop(&self) {
        self.services.indices.close_all().await;
        self.services.cluster.stop().await;
        self.services.tasks.stop(STOP_LIMIT).await;
    }
}

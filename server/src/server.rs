//! Starts and stops a node with its REST and gRPC listeners.

use crate::addresses::{self, PortAddresses};
use crate::{container, grpc, security};
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::{SHUTDOWN_DELAY, SHUTDOWN_GRACE_PERIOD};
use tandem_common::{Error, Result, Tasks, log};
use tandem_config::Config;
use tandem_node::{Addresses, Node};
use tandem_rest::{App, Dispatcher, Hosts};
use tandem_tls::{Folder, Port};

/// How long the requests of clients may take to finish once the server no longer waits for them.
const CUT_LIMIT: Duration = Duration::from_millis(200);
/// How long the calls of other nodes may take to finish when the server stops.
const DRAIN_LIMIT: Duration = Duration::from_secs(2);
/// The timeout of closing the transport port and the shards. A supervisor that stops a process
/// kills it soon afterwards.
const STOP_LIMIT: Duration = Duration::from_millis(4_800);

/// A [`Node`] with its listeners.
pub struct Server {
    node: Node,
    rest_tasks: Tasks,
    transport_tasks: Tasks,
    config: Config,
    http: SocketAddr,
    transport: PortAddresses,
}

impl Server {
    /// Binds the ports, then opens the data directory and starts serving.
    ///
    /// # Errors
    /// A port or the data directory is in use; an address needs `--insecure`; a certificate cannot
    /// be used; the data is corrupt.
    pub async fn start(config: Config) -> Result<Server> {
        let (http_listener, http) = Box::pin(addresses::open(&config, Port::Http)).await?;
        let (transport_listener, transport) =
            Box::pin(addresses::open(&config, Port::Transport)).await?;
        container::explain_loopback(&config, http.bound);
        // Drop root only after binding, because the ports may be privileged.
        container::leave_root(&config).await?;
        let (config, inviter) = Box::pin(security::prepare(config, &http, &transport)).await?;
        let hosts = Hosts::of(&config, http.bound);
        let addresses = Addresses {
            http: http.published,
            transport: transport.published.clone(),
        };
        let node = Node::open(config.clone(), addresses).await?;
        let rest_tasks = Tasks::new();
        let transport_tasks = Tasks::new();
        if let Some(tls) = &config.tls {
            transport_tasks.spawn("certificates", Arc::clone(tls).maintain());
        }
        if let Some(inviter) = inviter.clone() {
            let states = node.services().cluster.watch();
            transport_tasks.spawn("invitations", async move {
                inviter.close_when_complete(states).await
            });
        }
        let app = App {
            services: node.services().clone(),
            content_bytes_max: config.http_content_bytes_max(),
            head_bytes_max: config.http_header_bytes_max(),
        };
        let counts = Arc::clone(&app.services.connections);
        let drain = Arc::clone(&app.services.drain);
        let dispatcher = Dispatcher::new(app).answering_for(hosts);
        let services = node.services().clone();
        let for_clusters = dispatcher.clone();
        let stopping = transport_tasks.cancellation();
        transport_tasks.spawn_graceful("grpc listener", async move {
            if let Err(error) = grpc::serve(
                transport_listener,
                services,
                for_clusters,
                inviter,
                stopping,
            )
            .await
            {
                log::error!(%error, "the transport server has stopped");
            }
        });
        node.join().await;
        tandem_rest::serve(
            http_listener,
            dispatcher,
            config.tls.clone(),
            counts,
            drain,
            &rest_tasks,
        );
        Ok(Server {
            node,
            rest_tasks,
            transport_tasks,
            config,
            http: http.bound,
            transport,
        })
    }

    /// Returns the address of the REST listener.
    pub fn http_address(&self) -> SocketAddr {
        self.http
    }

    /// Returns the address of the gRPC listener, which serves other nodes and clusters.
    pub fn transport_address(&self) -> SocketAddr {
        self.transport.bound
    }

    /// Returns the node that this server runs.
    pub fn node(&self) -> &Node {
        &self.node
    }

    /// Resolves when this node can no longer be part of a cluster.
    pub async fn failed(&self) -> Error {
        self.node.services().cluster.failed().await
    }

    /// Resolves when the machine has another address instead of the one that the node has
    /// published, and returns the new one.
    pub(crate) async fn moved(&self) -> IpAddr {
        Box::pin(addresses::moved(&self.config, &self.transport)).await
    }

    /// Returns the human-readable startup banner.
    pub fn banner(&self) -> String {
        let tls = self.config.tls.as_ref();
        let scheme = if tls.is_some_and(|tls| tls.is_https()) {
            "https"
        } else {
            "http"
        };
        let authority = match tls.and_then(|tls| tls.authority()) {
            Some(_) => format!(
                "  CA       {} (for clients; another node needs `tandem certs token`)\n",
                Folder::of(&self.config.data_path())
                    .authority_file()
                    .display()
            ),
            None => String::new(),
        };
        // A browser cannot open the address that stands for all interfaces.
        let console = if self.http.ip().is_unspecified() {
            format!("localhost:{}", self.http.port())
        } else {
            self.http.to_string()
        };
        let bound = self.transport.bound.to_string();
        let published = &self.transport.published;
        let transport = if bound == *published {
            bound
        } else {
            format!("{bound}, published as {published}")
        };
        format!(
            "Tandem {} (answers as OpenSearch {})\n  REST     {scheme}://{}\n  console  {scheme}://{console}/_console\n  gRPC     {}\n  cluster  {}\n  node     {} ({})\n{authority}  data     {}\nTo stop it press Ctrl-C or send SIGTERM; requests in flight are finished first.\n",
            env!("CARGO_PKG_VERSION"),
            tandem_rest::VERSION,
            self.http,
            transport,
            self.config.cluster_name(),
            self.node.node_name(),
            self.node.node_id(),
            self.config.data_path().display(),
        )
    }

    /// Turns not ready, gives up the role of cluster manager, finishes the requests of clients, and
    /// closes the REST port. Ends with the grace period at the latest.
    pub async fn drain(&self) {
        let services = self.node.services();
        let [delay, grace_period] = [SHUTDOWN_DELAY, SHUTDOWN_GRACE_PERIOD]
            .map(|setting| setting.get(&self.config).unwrap_or_default());
        let end = clock::now() + grace_period;
        services.drain.turn_not_ready();
        // The last tenth is for the requests that arrive while recoveries are awaited.
        let handover = async {
            // When all nodes stop together, the cluster may have no quorum later.
            self.node.flush_archive().await;
            tandem_failover::election::shutdown::hand_over(services, grace_period / 2).await;
            services
                .cluster
                .prepare_to_leave(end - grace_period / 10)
                .await;
        };
        clock::timeout(
            grace_period,
            futures::future::join(handover, services.drain.finished(delay)),
        )
        .await;
        self.rest_tasks
            .stop(end.saturating_duration_since(clock::now()))
            .await;
    }

    /// Hands the primaries over, then flushes and closes the node. Requests of clients that are
    /// still in flight get little time.
    pub async fn stop(self) {
        self.rest_tasks.stop(CUT_LIMIT).await;
        self.node
            .services()
            .drain
            .finish_forwarded_writes(DRAIN_LIMIT)
            .await;
        self.node.flush_archive().await;
        self.node.leave().await;
        let orderly = async {
            self.transport_tasks.stop(DRAIN_LIMIT).await;
            self.node.stop().await;
        };
        if clock::timeout(STOP_LIMIT, orderly).await.is_none() {
            log::warn!("the server did not stop in time; the next start recovers from the log");
        }
    }
}

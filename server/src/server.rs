//! Starts and stops a node with its REST and gRPC listeners.

use crate::addresses::{listen, published};
use crate::rest::{self, App, Dispatcher};
use crate::{container, grpc, security};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::config::Config;
use tandem_common::env::clock;
use tandem_common::tls::Folder;
use tandem_common::{Error, Result, Tasks};
use tandem_node::{Addresses, Node};

/// How long requests in flight may take to finish when the server stops.
const DRAIN_LIMIT: Duration = Duration::from_secs(2);
/// The timeout of the whole shutdown. A supervisor that stops a process kills it soon afterwards.
const STOP_LIMIT: Duration = Duration::from_millis(4_800);

/// A [`Node`] with its listeners.
pub struct Server {
    node: Node,
    doors: Tasks,
    config: Config,
    http: SocketAddr,
    transport: SocketAddr,
}

impl Server {
    /// Binds the ports, then opens the data directory and starts serving.
    ///
    /// # Errors
    /// A port or the data directory is in use; an address needs `--insecure`; a certificate cannot be used; the data is corrupt.
    pub async fn start(config: Config) -> Result<Server> {
        let http = listen(&config.http_host(), config.http_ports()?).await?;
        let transport = listen(&config.transport_host(), config.transport_ports()?).await?;
        let (http_bound, transport_bound) = (http.local_addr()?, transport.local_addr()?);
        let addresses = Addresses { http: published(http_bound, &config).await?, transport: published(transport_bound, &config).await? };
        container::explain_loopback(&config, http_bound);
        // Drop root only after binding, because the ports may be privileged.
        container::leave_root(&config).await?;
        let config = Box::pin(security::prepare(config, [http_bound, transport_bound], [addresses.http, addresses.transport])).await?;
        let node = Node::open(config.clone(), addresses).await?;
        let doors = Tasks::new();
        if let Some(tls) = &config.tls {
            doors.spawn("certificates", Arc::clone(tls).maintain());
        }
        let (services, stopping) = (node.services().clone(), doors.cancellation());
        doors.spawn_graceful("grpc listener", async move {
            if let Err(error) = grpc::serve(transport, services, stopping).await {
                tracing::error!(%error, "the transport server has stopped");
            }
        });
        node.join().await;
        let app = App {
            services: node.services().clone(),
            content_bytes_max: config.http_content_bytes_max(),
            head_bytes_max: config.http_header_bytes_max(),
        };
        let counts = Arc::clone(&app.services.connections);
        rest::serve(http, Dispatcher::new(app), config.tls.clone(), counts, &doors);
        Ok(Server { node, doors, config, http: http_bound, transport: transport_bound })
    }

    /// Returns the address of the REST listener.
    pub fn http_address(&self) -> SocketAddr {
        self.http
    }

    /// Returns the address of the gRPC listener, which serves other nodes and clusters.
    pub fn transport_address(&self) -> SocketAddr {
        self.transport
    }

    /// Returns the node that this server runs.
    pub fn node(&self) -> &Node {
        &self.node
    }

    /// Resolves when this node can no longer be part of a cluster.
    pub async fn failed(&self) -> Error {
        self.node.services().cluster.failed().await
    }

    /// Returns the human-readable startup banner.
    pub fn banner(&self) -> String {
        let tls = self.config.tls.as_ref();
        let scheme = if tls.is_some_and(|tls| tls.is_https()) { "https" } else { "http" };
        let authority = match tls.and_then(|tls| tls.authority()) {
            Some(_) => format!(
                "  CA       {} (for clients; another node needs `tandem certs token`)\n",
                Folder::of(&self.config.data_path()).authority_file().display()
            ),
            None => String::new(),
        };
        format!(
            "Tandem {} (answers as OpenSearch {})\n  REST     {scheme}://{}\n  gRPC     {}\n  cluster  {}\n  node     {} ({})\n{authority}  data     {}\nTo stop it press Ctrl-C or send SIGTERM; requests in flight are finished first.\n",
            env!("CARGO_PKG_VERSION"),
            rest::VERSION,
            self.http,
            self.transport,
            self.config.cluster_name(),
            self.node.node_name(),
            self.node.node_id(),
            self.config.data_path().display(),
        )
    }

    /// Stops accepting connections, finishes requests in flight, then flushes and closes the node.
    pub async fn stop(self) {
        let orderly = async {
            self.doors.stop(DRAIN_LIMIT).await;
            self.node.stop().await;
        };
        if clock::timeout(STOP_LIMIT, orderly).await.is_none() {
            tracing::warn!("the server did not stop in time; the next start recovers from the log");
        }
    }
}

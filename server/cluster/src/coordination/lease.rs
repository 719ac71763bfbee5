//! The lease under which a node serves: as long as it runs, no other cluster manager can have decided without this node.
//!
//! The cluster manager answers members only, and only after a quorum has confirmed it in a round that began after the question
//! came. The lease runs from the *sending* of the question, and counts once this node has applied everything that was agreed
//! on before the answer: so whatever fences this node is either known to it, or younger than the lease.

use crate::service::ClusterService;
use crate::state::NODE_LEASE;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Action, Context, Result, Tasks};
use tandem_proto::cluster as wire;
use tokio::sync::watch;

/// How often it is renewed; sooner after a failure.
const RENEW_INTERVAL: Duration = Duration::from_secs(1);
const RETRY_INTERVAL: Duration = Duration::from_millis(30);
/// How long one renewal may take.
const RENEW_LIMIT: Duration = Duration::from_secs(2);

/// Until when this node may serve.
#[derive(Debug)]
pub(crate) struct Lease {
    until: watch::Sender<Option<Instant>>,
}

impl Default for Lease {
    fn default() -> Self {
        Self { until: watch::channel(None).0 }
    }
}

impl Lease {
    /// Whether it runs.
    pub(crate) fn runs(&self) -> bool {
        self.until.borrow().is_some_and(|until| clock::now() < until)
    }

    /// Waits until it runs, at most this long; whether it does.
    pub(crate) async fn wait(&self, limit: Duration) -> bool {
        if self.runs() {
            return true;
        }
        let mut until = self.until.subscribe();
        let running = async { until.wait_for(|until| until.is_some_and(|until| clock::now() < until)).await.is_ok() };
        clock::timeout(limit, running).await == Some(true)
    }

    fn extend(&self, sent: Instant) {
        self.until.send_modify(|until| *until = Some(until.map_or(sent + NODE_LEASE, |before| before.max(sent + NODE_LEASE))));
    }
}

/// Renews the lease for as long as the node runs.
pub(crate) fn start(service: &ClusterService, tasks: &Tasks) {
    let service = service.clone();
    tasks.spawn("cluster-manager-lease", async move {
        loop {
            let sent = clock::now();
            let pause = match clock::timeout(RENEW_LIMIT, renew(&service)).await {
                Some(Ok(())) => {
                    service.lease.extend(sent);
                    RENEW_INTERVAL
                }
                Some(Err(_)) | None => RETRY_INTERVAL,
            };
            clock::sleep(pause).await;
        }
    });
}

/// Has the cluster manager confirm itself and this node; returns once this node has applied what was agreed on before.
pub(crate) async fn renew(service: &ClusterService) -> Result<()> {
    let request = wire::LeaseRequest { node_id: service.node.id.to_string(), session: service.node.session.0 };
    let version = match service.manager_address()? {
        None => grant(service, &request).await?,
        Some(address) => service.peers.lease(&address, request, RENEW_LIMIT).await?.version,
    };
    let context = Context::with_timeout(tandem_common::Subject::Node, Action("internal:cluster/lease"), RENEW_LIMIT);
    let reached = service.wait_for(&context, |state| (state.version >= version).then_some(())).await;
    reached.ok_or_else(crate::raft::not_discovered)
}

/// Answers a member that asks; the version of the cluster state that it must have applied.
pub(crate) async fn grant(service: &ClusterService, request: &wire::LeaseRequest) -> Result<u64> {
    service.agreement.confirm_leadership().await?;
    let state = service.state();
    let member = state.nodes.values().any(|node| node.id.as_str() == request.node_id && node.session.0 == request.session);
    if member { Ok(state.version) } else { Err(crate::raft::not_discovered()) }
}

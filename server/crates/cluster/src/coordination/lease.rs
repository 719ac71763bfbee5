//! The node lease, which a node needs to serve writes. It bounds how long a node can serve without
//! knowing that it was fenced.
//!
//! The cluster manager grants leases only to members, and only after a quorum has confirmed its
//! leadership in a round that began after the request arrived. The lease is timed from when the
//! request was *sent*. It takes effect once this node has applied everything committed before the
//! response. So any change that fences this node is either known to it or newer than the start of
//! the lease.
//!
//! The leads of replication groups are delivered with the node lease, and are timed in the same
//! way.

use super::discovery::JOIN_LIMIT;
use super::fault_detection;
use crate::service::ClusterService;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Action, Context, ErrorKind, NodeId, Result, Tasks, log};
use tandem_proto::cluster as wire;
use tandem_state::NODE_LEASE;
use tokio::sync::{Notify, watch};

/// How often the lease is renewed. A failed renewal is retried sooner.
const RENEW_INTERVAL: Duration = Duration::from_secs(1);
const RETRY_INTERVAL: Duration = Duration::from_millis(30);
/// The time from one renewal to the next if the cluster manager changes in between.
const FRESH_FOR: Duration = Duration::from_secs(4);
/// A node whose last renewal is older may have been removed. Fault detection with its default
/// settings takes no less.
const IN_TOUCH_FOR: Duration = Duration::from_millis(1_500);
/// A renewal that is overdue for this long is not just waiting for an election.
const LONG_OVERDUE: Duration = Duration::from_secs(2);
/// How long one renewal may take.
const RENEW_LIMIT: Duration = Duration::from_secs(2);
/// The timeout for probing a node that requests a lease but is not a member.
const PROBE_LIMIT: Duration = Duration::from_millis(500);

/// The expiry time of this node's lease.
#[derive(Debug)]
pub(crate) struct Lease {
    until: watch::Sender<Option<Instant>>,
    /// Notified again and again while a renewal is long overdue.
    pub(crate) overdue: Notify,
}

impl Default for Lease {
    fn default() -> Self {
        Self {
            until: watch::channel(None).0,
            overdue: Notify::new(),
        }
    }
}

impl Lease {
    /// Whether the lease is valid.
    pub(crate) fn runs(&self) -> bool {
        self.until
            .borrow()
            .is_some_and(|until| clock::now() < until)
    }

    /// Whether the lease was renewed within the time that an election takes.
    pub(crate) fn is_fresh(&self) -> bool {
        self.until
            .borrow()
            .is_some_and(|until| clock::now() + NODE_LEASE < until + FRESH_FOR)
    }

    /// Returns for how long a renewal is overdue. `allowance` is by how much fault detection is
    /// slower than usual.
    pub(crate) fn overdue_for(&self, allowance: Duration) -> Option<Duration> {
        let Some(until) = *self.until.borrow() else {
            return Some(Duration::ZERO);
        };
        (clock::now() + NODE_LEASE).checked_duration_since(until + IN_TOUCH_FOR + allowance)
    }

    /// Waits up to `limit` for a valid lease. Returns whether there is one.
    pub(crate) async fn wait(&self, limit: Duration) -> bool {
        self.wait_until(limit, |until| clock::now() < until).await
    }

    /// Waits up to `limit` for a renewal that was requested at most `age_max` before this call.
    /// Returns whether there is one.
    pub(crate) async fn wait_for_renewal(&self, age_max: Duration, limit: Duration) -> bool {
        let now = clock::now();
        self.wait_until(limit, |until| until + age_max >= now + NODE_LEASE)
            .await
    }

    async fn wait_until(&self, limit: Duration, suffices: impl Fn(Instant) -> bool) -> bool {
        if self.until.borrow().is_some_and(&suffices) {
            return true;
        }
        let mut until = self.until.subscribe();
        let extended = async {
            until
                .wait_for(|until| until.is_some_and(&suffices))
                .await
                .is_ok()
        };
        clock::timeout(limit, extended).await == Some(true)
    }

    fn extend(&self, sent: Instant) {
        self.until.send_modify(|until| {
            *until = Some(until.map_or(sent + NODE_LEASE, |before| before.max(sent + NODE_LEASE)))
        });
    }
}

/// Renews the lease for as long as the node runs.
pub(crate) fn start(service: &ClusterService, tasks: &Tasks) {
    let service = service.clone();
    tasks.spawn("cluster-manager-lease", async move {
        let mut notified = clock::now();
        loop {
            let sent = clock::now();
            let was_member = service.is_member();
            let pause = match clock::timeout(renew_timeout(&service), renew(&service)).await {
                Some(Ok(())) => {
                    service.lease.extend(sent);
                    RENEW_INTERVAL
                        .saturating_sub(sent.elapsed())
                        .max(RETRY_INTERVAL)
                }
                Some(Err(error))
                    if error.is(ErrorKind::NotAMember) && was_member && service.is_member() =>
                {
                    if join_again(&service).await.is_ok() {
                        RETRY_INTERVAL
                    } else {
                        RENEW_INTERVAL
                    }
                }
                Some(Err(_)) | None => RETRY_INTERVAL,
            };
            if notified.elapsed() >= RENEW_INTERVAL
                && service
                    .out_of_touch_for()
                    .is_some_and(|overdue| overdue >= LONG_OVERDUE)
            {
                service.lease.overdue.notify_waiters();
                notified = clock::now();
            }
            service.until_leads_are_due(pause).await;
        }
    });
}

/// Rejoins the cluster. A removed non-voter receives no more log entries, so its own cluster state
/// may never show the removal.
async fn join_again(service: &ClusterService) -> Result<()> {
    let address = service
        .manager_address()?
        .ok_or_else(crate::raft::not_discovered)?;
    join_at(service, &address).await
}

/// Rejoins the cluster if the cluster manager at `address` says that this node is not a member. A
/// lease that it grants is not used.
pub(super) async fn join_if_removed(service: &ClusterService, address: &str) -> Result<()> {
    match service
        .peers
        .lease(address, lease_request(service), RENEW_LIMIT)
        .await
    {
        Err(error) if error.is(ErrorKind::NotAMember) => join_at(service, address).await,
        Err(error) => Err(error),
        Ok(_) => Ok(()),
    }
}

async fn join_at(service: &ClusterService, address: &str) -> Result<()> {
    if service.is_leaving.load(Ordering::Relaxed) {
        return Err(crate::raft::not_discovered());
    }
    let request = service.join_request()?;
    log::warn!("the cluster manager has removed this node; rejoining");
    service.peers.join(address, request, JOIN_LIMIT).await?;
    Ok(())
}

fn renew_timeout(service: &ClusterService) -> Duration {
    (RENEW_LIMIT + service.slow_disk_allowance()).min(NODE_LEASE)
}

fn lease_request(service: &ClusterService) -> wire::LeaseRequest {
    wire::LeaseRequest {
        node_id: service.node.id.to_string(),
        session: service.node.session.0,
    }
}

/// Requests a lease from the cluster manager, then waits until this node has applied everything
/// committed before the grant.
pub(crate) async fn renew(service: &ClusterService) -> Result<()> {
    let request = lease_request(service);
    let sent = clock::lease_now();
    let wire::LeaseResponse { version, leads } = match service.manager_address()? {
        None => grant(service, &request).await?,
        Some(address) => {
            service
                .peers
                .lease(&address, request, renew_timeout(service))
                .await?
        }
    };
    let context = Context::with_timeout(
        tandem_common::Subject::Node,
        Action("internal:cluster/lease"),
        renew_timeout(service),
    );
    if !service
        .wait_until(&context, |state| state.version >= version)
        .await
    {
        return Err(crate::raft::not_discovered());
    }
    service.note_leads(leads, sent);
    Ok(())
}

/// Grants a lease to a member. The response names the cluster state version that the member must
/// apply first.
pub(crate) async fn grant(
    service: &ClusterService,
    request: &wire::LeaseRequest,
) -> Result<wire::LeaseResponse> {
    service.raft.confirm_leadership().await?;
    let state = service.state();
    let member = state
        .nodes
        .values()
        .any(|node| node.id.as_str() == request.node_id && node.session.0 == request.session);
    if member {
        return Ok(wire::LeaseResponse {
            version: state.version,
            leads: service.leads_left(&state),
        });
    }
    // Tell only a reachable process to rejoin. One that is stopping, or is behind a one-way
    // partition, would be removed again.
    let address = service
        .address_of(NodeId(request.node_id.clone()).raft_id())
        .ok_or_else(crate::raft::not_discovered)?;
    match fault_detection::ask(service, &address, PROBE_LIMIT).await {
        Some(node) if node.session.0 == request.session => {
            Err(ErrorKind::NotAMember.because("the node is not a member of the cluster"))
        }
        _ => Err(crate::raft::not_discovered()),
    }
}

//! The interface that higher layers use to read the cluster state and submit changes.

mod changes;
mod confirmed;
mod copies;
mod guarded;
mod handlers;
mod lead;
mod limits;
mod pending;
#[cfg(test)]
mod tests;

use crate::coordination::contacts::Contacts;
use crate::coordination::lease::{self, Lease};
use crate::coordination::{discovery, duties, fault_detection, quorum, rejoin};
use crate::disk_health::{self, Disks};
use crate::raft::{RaftNode, not_discovered};
use crate::transport::Peers;
use changes::{QUEUE_MAX, Waiting, run_batches};
use pending::PendingChanges;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::json::to_bytes;
use tandem_common::settings::catalogue::NO_CLUSTER_MANAGER_BLOCK;
use tandem_common::{
    Action, Backoff, Context, Error, NodeId, Result, Settings, Tasks, planted, retry,
};
use tandem_proto::cluster as wire;
use tandem_state::settings::{check_cluster, decided_by_manager};
use tandem_state::{ClusterState, DiscoveryNode};
use tandem_tls::Tls;
use tokio::sync::{mpsc, watch};

pub use crate::coordination::discovery::DiscoveryConfig;
pub use copies::has_new_identity;
pub use pending::PendingChange;

/// How long a write waits for the lease of its node.
const LEASE_WAIT: Duration = Duration::from_secs(3);
/// A search sees the writes that were acknowledged this long before it, so the state that routes it
/// may be no older.
const SEARCH_STATE_AGE_MAX: Duration = Duration::from_secs(2);
/// The pause before the cluster manager is asked again.
const RETRY_PAUSE: Duration = Duration::from_millis(20);

/// A node's configuration for the cluster service.
#[derive(Clone, Debug)]
pub struct ClusterConfig {
    /// The cluster's name.
    pub cluster_name: String,
    /// This node.
    pub node: DiscoveryNode,
    /// Where log, vote and snapshot are kept.
    pub folder: PathBuf,
    /// The discovery configuration.
    pub discovery: DiscoveryConfig,
    /// The node's full configuration. While the node is the cluster manager, the cluster settings
    /// in it apply unless a persistent or transient setting overrides them.
    pub settings: Settings,
}

/// A handle on the cluster. Cheap to clone.
#[derive(Clone)]
pub struct ClusterService {
    pub(crate) raft: RaftNode,
    pub(crate) node: Arc<DiscoveryNode>,
    pub(crate) cluster_name: Arc<str>,
    pub(crate) peers: Peers,
    tls: Option<Arc<Tls>>,
    pub(crate) lease: Arc<Lease>,
    pub(crate) disks: Arc<Disks>,
    pub(crate) lateness: Arc<crate::overload::Lateness>,
    leads: Arc<lead::LeadLeases>,
    pub(crate) contacts: Arc<Contacts>,
    /// The settings from this node's configuration that apply cluster-wide while it is the cluster
    /// manager.
    pub(crate) configured: Arc<Settings>,
    origin: Arc<copies::Origin>,
    queue: mpsc::Sender<Waiting>,
    pending: Arc<PendingChanges>,
    /// Held during Raft membership changes, so that a joining node is not mistaken for a
    /// non-member.
    pub(crate) membership_turn: Arc<tokio::sync::Mutex<()>>,
    /// Set when the node leaves its cluster on purpose, and so must not rejoin.
    pub(crate) is_leaving: Arc<AtomicBool>,
}

/// The Raft term and the voting configuration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Coordination {
    /// The current Raft term.
    pub raft_term: u64,
    /// The voters' node ids. A voter that has left is listed by its Raft id.
    pub voters: Vec<String>,
}

impl ClusterService {
    /// Opens the Raft log and snapshot, and starts discovery and the other background tasks.
    ///
    /// # Errors
    /// A damaged log or snapshot; a configured setting that the cluster would refuse.
    #[tandem_common::boxed]
    pub async fn open(config: ClusterConfig, tasks: &Tasks) -> Result<Self> {
        Self::open_with(config, None, tasks).await
    }

    /// Like [`Self::open`], for a node that may have TLS.
    ///
    /// # Errors
    /// As [`Self::open`].
    #[tandem_common::boxed]
    pub async fn open_with(
        config: ClusterConfig,
        tls: Option<Arc<Tls>>,
        tasks: &Tasks,
    ) -> Result<Self> {
        let configured = decided_by_manager(&config.settings);
        check_cluster(&configured, "node")?;
        let peers = Peers::new(&config.cluster_name)
            .with_tls(tls.clone())
            .with_compression(&config.settings);
        let disks = Arc::new(Disks::new(&config.folder));
        let (raft, origin) = copies::open_raft(&config, &peers).await?;
        // The folders of a running cluster are copied one after another, so some are older than the
        // others know them.
        let accept_old_metadata = config.discovery.accept_old_metadata || origin.is_taking_identity;
        peers.follow(raft.state().clone());
        let (queue, waiting) = mpsc::channel(QUEUE_MAX);
        let service = Self {
            raft,
            origin: Arc::new(origin),
            queue,
            pending: Arc::default(),
            node: Arc::new(config.node),
            cluster_name: config.cluster_name.into(),
            peers,
            tls,
            lease: Arc::default(),
            disks,
            lateness: Arc::default(),
            leads: Arc::default(),
            contacts: Arc::new(Contacts::new()),
            configured: Arc::new(configured),
            membership_turn: Arc::default(),
            is_leaving: Arc::default(),
        };
        service
            .peers
            .set_cluster_uuid(&service.state().membership_id());
        tasks.spawn(
            "cluster-state-changes",
            run_batches(service.clone(), waiting, tasks.clone()),
        );
        rejoin::start(&service, config.discovery.clone(), tasks);
        discovery::start(
            &service,
            DiscoveryConfig {
                accept_old_metadata,
                ..config.discovery
            },
            tasks,
        );
        disk_health::start(&service, config.folder.clone(), config.settings, tasks);
        copies::start(&service, config.folder, tasks);
        fault_detection::start(&service, tasks);
        quorum::start(&service, tasks);
        duties::start(&service, tasks);
        lease::start(&service, tasks);
        Ok(service)
    }

    /// Waits until this process is a member.
    ///
    /// # Errors
    /// The node has not joined by the context's deadline.
    #[tandem_common::boxed]
    pub async fn joined(&self, context: &Context) -> Result<()> {
        if !self
            .wait_until(context, |state| discovery::is_member(state, &self.node))
            .await
        {
            return Err(self.contacts.not_discovered());
        }
        Ok(())
    }

    /// Like `joined`, but fails early if no known host responds.
    ///
    /// # Errors
    /// [`Error::ClusterManagerNotDiscovered`], with each host and its error.
    #[tandem_common::boxed]
    pub async fn joined_unless_isolated(&self, context: &Context) -> Result<()> {
        tokio::select! {
            biased;
            joined = self.joined(context) => joined,
            () = self.contacts.isolated() => Err(self.contacts.not_discovered()),
        }
    }

    /// Whether this process has been a member at any time.
    pub fn has_joined(&self) -> bool {
        self.contacts.has_joined()
    }

    /// [`Self::open`] and [`Self::joined`].
    ///
    /// # Errors
    /// A damaged log or snapshot; no cluster within a minute.
    #[tandem_common::boxed]
    pub async fn start(config: ClusterConfig, tasks: &Tasks) -> Result<Self> {
        let service = Self::open(config, tasks).await?;
        service
            .joined(&Context::background(Action(
                "internal:cluster/coordination/join",
            )))
            .await?;
        Ok(service)
    }

    /// Returns the locally applied cluster state.
    pub fn state(&self) -> Arc<ClusterState> {
        self.raft.latest()
    }

    /// Returns a watch channel of the cluster state.
    pub fn watch(&self) -> watch::Receiver<Arc<ClusterState>> {
        self.raft.state().clone()
    }

    /// This node.
    pub fn local_node(&self) -> &DiscoveryNode {
        &self.node
    }

    /// Connections to the other nodes.
    pub fn peers(&self) -> &Peers {
        &self.peers
    }

    /// This node's TLS configuration; `None` if it runs without TLS.
    pub fn tls(&self) -> Option<&Arc<Tls>> {
        self.tls.as_ref()
    }

    /// Whether this process is a member according to its local state. Before it joins, that state
    /// is left over from an earlier process.
    pub fn is_member(&self) -> bool {
        discovery::is_member(&self.state(), &self.node)
    }

    /// Whether this node is the cluster manager.
    pub fn is_manager(&self) -> bool {
        self.raft.is_manager()
    }

    /// Whether a cluster manager is known.
    pub fn manager_known(&self) -> bool {
        self.raft
            .leader()
            .is_some_and(|leader| !leader.is_me || self.is_manager())
    }

    /// Whether a cluster manager is known, or has renewed this node's lease so recently that only
    /// an election can lie in between.
    pub fn has_manager_or_lease(&self) -> bool {
        self.manager_known() || self.lease.is_fresh()
    }

    /// Returns for how long this node may have been removed from its cluster without knowing it, so
    /// that its copies may lack writes.
    pub fn out_of_touch_for(&self) -> Option<Duration> {
        // A slow disk delays a renewal, but not the fault detection that removes a node.
        self.lease.overdue_for(
            self.lateness.probe_allowance()
                + self.slow_disk_allowance().min(Duration::from_secs(1)),
        )
    }

    /// Returns within a few seconds if this node has long been out of touch, and otherwise once it
    /// is.
    pub async fn until_long_out_of_touch(&self) {
        self.lease.overdue.notified().await;
    }

    /// Returns the cluster manager, if one is known.
    pub fn manager(&self) -> Option<DiscoveryNode> {
        let leader = self.raft.leader()?;
        self.state()
            .nodes
            .values()
            .find(|node| node.id.raft_id() == leader.id)
            .cloned()
    }

    /// Returns the cluster state changes that are queued or being committed on this node, in order.
    pub fn pending_changes(&self) -> Vec<PendingChange> {
        self.pending.list()
    }

    /// Returns this node's view of the Raft term and the voters.
    pub fn coordination(&self) -> Coordination {
        let state = self.state();
        let named: BTreeMap<u64, &str> = state
            .nodes
            .keys()
            .map(|id| (id.raft_id(), id.as_str()))
            .collect();
        let (voters, _) = self.raft.members();
        let name = |id: u64| {
            named
                .get(&id)
                .map_or_else(|| format!("{id:016x}"), |id| (*id).to_owned())
        };
        Coordination {
            raft_term: self.raft.raft_term(),
            voters: voters.into_iter().map(name).collect(),
        }
    }

    /// Waits until none of `nodes` is a voter.
    ///
    /// # Errors
    /// [`Error::Timeout`] if one is still a voter at the context's deadline.
    #[tandem_common::boxed]
    pub async fn wait_until_not_voters(&self, context: &Context, nodes: &[NodeId]) -> Result<()> {
        let mut changes = self.raft.changes();
        let gone = async {
            loop {
                changes.borrow_and_update();
                let (voters, _) = self.raft.members();
                if !nodes.iter().any(|node| voters.contains(&node.raft_id()))
                    || changes.changed().await.is_err()
                {
                    return;
                }
            }
        };
        let waited = clock::timeout(context.remaining(), gone).await;
        waited.ok_or_else(|| Error::Timeout {
            reason: "timed out waiting for voting config exclusions to take effect".into(),
        })
    }

    /// Checks that this node may serve reads. Under `cluster.no_cluster_manager_block: all`, reads
    /// need a valid node lease.
    ///
    /// # Errors
    /// The no-cluster-manager block; the node has withdrawn because of its disk.
    pub fn check_reads(&self) -> Result<()> {
        self.check_disk_for_reads()?;
        if NO_CLUSTER_MANAGER_BLOCK.text(&self.state()) == "all" {
            self.check_lease()
        } else {
            Ok(())
        }
    }

    /// Checks that this node has a valid node lease, and so may accept writes.
    ///
    /// # Errors
    /// The no-cluster-manager block.
    pub fn check_lease(&self) -> Result<()> {
        planted!(LeaseIgnored, return Ok(()));
        if self.lease.runs() {
            Ok(())
        } else {
            Err(no_manager_block())
        }
    }

    /// Like `check_lease`, but waits briefly: a node that has just started or found a new cluster
    /// manager gets its lease soon.
    ///
    /// # Errors
    /// The no-cluster-manager block.
    #[tandem_common::boxed]
    pub async fn wait_for_lease(&self, context: &Context) -> Result<()> {
        match self.check_lease() {
            Err(_)
                if self
                    .lease
                    .wait((LEASE_WAIT + self.slow_disk_allowance()).min(context.remaining()))
                    .await =>
            {
                Ok(())
            }
            checked => checked,
        }
    }

    /// Waits briefly until this node has applied all that was committed two seconds ago. Otherwise
    /// the copies that it knows may have been dropped or replaced, and lack the writes since then.
    ///
    /// # Errors
    /// [`Error::ClusterManagerNotDiscovered`], if the node has lost its cluster, or that has no
    /// quorum.
    pub async fn wait_for_recent_state(&self, context: &Context) -> Result<()> {
        // The only node of a cluster misses nothing, however late it grants itself a lease.
        if self.is_member() && self.state().nodes.len() == 1 && self.is_manager() {
            return Ok(());
        }

        let limit = (LEASE_WAIT + self.slow_disk_allowance()).min(context.remaining());
        if self
            .lease
            .wait_for_renewal(SEARCH_STATE_AGE_MAX, limit)
            .await
        {
            return Ok(());
        }
        let reason = format!(
            "node [{}] reaches no cluster manager, so a search here could lack acknowledged writes. Ask another node, or set \
             [preference=_local] to read the copies as they are",
            self.node.name
        );
        Err(Error::ClusterManagerNotDiscovered { reason })
    }

    /// Waits up to `limit` for a valid node lease, which implies that the local cluster state is
    /// recent.
    ///
    /// # Errors
    /// [`Error::ClusterManagerNotDiscovered`] on timeout.
    #[tandem_common::boxed]
    pub async fn wait_for_manager(&self, limit: Duration) -> Result<()> {
        if self.lease.wait(limit).await {
            Ok(())
        } else {
            Err(not_discovered())
        }
    }

    /// Returns the cluster manager's address, or `None` if this node is the cluster manager.
    ///
    /// # Errors
    /// No cluster manager is known.
    pub(crate) fn manager_address(&self) -> Result<Option<String>> {
        let leader = self.raft.leader().ok_or_else(not_discovered)?;
        if leader.is_me {
            return Ok(None);
        }
        self.address_of(leader.id)
            .map(Some)
            .ok_or_else(not_discovered)
    }

    /// Returns the address that a node announced, or else its address in the Raft membership.
    pub(crate) fn address_of(&self, raft_id: u64) -> Option<String> {
        self.peers
            .address_or_stored(raft_id, self.raft.members().1.get(&raft_id))
    }

    pub(crate) fn join_request(&self) -> Result<wire::JoinRequest> {
        if let Some(fault) = self.disk_fault().filter(|fault| fault.is_outage()) {
            return Err(Error::ClusterManagerNotDiscovered {
                reason: format!("the disk of this node {fault}"),
            });
        }
        Ok(wire::JoinRequest {
            node: to_bytes(&*self.node)?,
            cluster_name: self.cluster_name.to_string(),
            cluster_uuid: self.state().membership_id().into_owned(),
        })
    }

    /// Waits until `done` returns `Some` for a cluster state. Returns `None` at the context's
    /// deadline.
    pub async fn wait_for<T>(
        &self,
        context: &Context,
        mut done: impl FnMut(&ClusterState) -> Option<T>,
    ) -> Option<T> {
        let mut states = self.watch();
        let search = async {
            loop {
                // `done` must not run under the channel's lock, which a publication waits for.
                let state = Arc::clone(&states.borrow_and_update());
                if let Some(found) = done(&state) {
                    return Some(found);
                }
                drop(state);
                if states.changed().await.is_err() {
                    return None;
                }
            }
        };
        clock::timeout(context.remaining(), search).await.flatten()
    }

    /// Waits until `condition` holds for a cluster state. Returns `false` if the request's time ran
    /// out first.
    pub async fn wait_until(
        &self,
        context: &Context,
        mut condition: impl FnMut(&ClusterState) -> bool,
    ) -> bool {
        let found = self.wait_for(
            context,
            move |state| if condition(state) { Some(()) } else { None },
        );
        found.await.is_some()
    }

    /// Calls `look` with each new cluster state, and after the time that it returns: a node can
    /// become the cluster manager without a change of the state. Returns when the node stops.
    pub async fn for_each_state(&self, mut look: impl FnMut(&ClusterState) -> Duration) {
        let mut states = self.watch();
        loop {
            let state = Arc::clone(&states.borrow_and_update());
            if let Some(Err(_)) = clock::timeout(look(&state), states.changed()).await {
                return;
            }
        }
    }

    /// Runs a call to another node, and cancels it if that node leaves the cluster, since a hung
    /// process never responds.
    ///
    /// # Errors
    /// The call's error; `connect_transport_exception` if the node has left.
    pub async fn while_member<T>(
        &self,
        address: &str,
        call: impl Future<Output = Result<T>>,
    ) -> Result<T> {
        let member = |state: &ClusterState| {
            state
                .nodes
                .values()
                .any(|node| node.transport_address == address)
        };
        let left = || Error::unreachable(format!("[{address}] the node has left"));
        self.while_holds(call, member, left).await
    }

    /// Runs `call`, and cancels it as soon as `holds` is false for the cluster state.
    ///
    /// # Errors
    /// The call's error; the error from `otherwise` if the call is cancelled.
    pub async fn while_holds<T>(
        &self,
        call: impl Future<Output = Result<T>>,
        mut holds: impl FnMut(&ClusterState) -> bool,
        otherwise: impl FnOnce() -> Error,
    ) -> Result<T> {
        let mut states = self.watch();
        tokio::select! {
            biased;
            outcome = call => outcome,
            _ = states.wait_for(|state| !holds(state)) => Err(otherwise()),
        }
    }

    /// Reads the cluster state linearizably. A quorum confirms the cluster manager after this call
    /// begins, so the result includes every change committed before the call.
    ///
    /// # Errors
    /// No cluster manager is confirmed before the deadline.
    #[tandem_common::boxed]
    pub async fn read_index(&self, context: &Context) -> Result<Arc<ClusterState>> {
        let renewed = retry(
            Backoff::constant(RETRY_PAUSE),
            || lease::renew(self),
            |_| true,
        );
        clock::timeout(context.remaining(), renewed)
            .await
            .map(|_| self.state())
            .ok_or_else(timed_out)
    }

    /// Waits until Raft has failed for good, as when an entry cannot be applied. The process must
    /// then exit.
    #[tandem_common::boxed]
    pub async fn failed(&self) -> Error {
        self.raft.failed().await
    }

    /// Shuts Raft down.
    #[tandem_common::boxed]
    pub async fn stop(&self) {
        self.raft.stop().await;
    }
}

pub(crate) fn read_node(bytes: &[u8]) -> Result<DiscoveryNode> {
    serde_json::from_slice(bytes).map_err(|error| {
        Error::illegal_argument(format!("the description of a node cannot be read: {error}"))
    })
}

fn timed_out() -> Error {
    Error::ClusterManagerNotDiscovered {
        reason: "the cluster manager did not answer in time".into(),
    }
}

/// Returns the block error of a node without a cluster manager.
fn no_manager_block() -> Error {
    let block = tandem_common::error::BlockReason {
        id: 2,
        description: "no cluster-manager".into(),
        status_name: "SERVICE_UNAVAILABLE".into(),
        leader: None,
    };
    Error::ClusterBlock {
        index: None,
        blocks: vec![block],
        status: 503,
    }
}

//! The cluster as the rooms above see it: one value to read, one place to submit changes.
//!
//! Changes wait in one bounded queue; whatever waits when the last batch was agreed on becomes the next batch.

use crate::command::{Command, NodeJoined};
use crate::coordination::lease::Lease;
use crate::coordination::{discovery, duties, lease, presence, quorum};
use crate::raft::{Agreement, Submission, not_discovered};
use crate::settings::{check_cluster, decided_by_manager};
use crate::state::{ClusterState, DiscoveryNode};
use crate::transport::Peers;
use bytes::Bytes;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tandem_common::env::{clock, rng};
use tandem_common::json::to_bytes;
use tandem_common::planted::{self, Bug};
use tandem_common::{Action, Context, Error, NodeId, Result, Settings, Tasks};
use tandem_proto::cluster as wire;
use tokio::sync::{mpsc, oneshot, watch};

pub use crate::coordination::discovery::DiscoveryConfig;

/// What is refused without a cluster manager.
const NO_MANAGER_BLOCK: &str = "cluster.no_cluster_manager_block";
/// How many changes may wait; more are refused with 429.
const QUEUE_MAX: usize = 10_000;
/// How many changes one log entry takes.
const BATCH_MAX: usize = 256;
/// How long a node that is handed a batch may take before the batch is handed over again.
const HAND_OVER_LIMIT: Duration = Duration::from_secs(3);
/// For how long a batch is tried while no cluster manager is found; whoever asked has given up by then or asks again.
const BATCH_LIMIT: Duration = Duration::from_secs(30);
/// How long a write waits for the lease of its node.
const LEASE_WAIT: Duration = Duration::from_secs(3);
/// The pause before a batch is tried again.
const RETRY_PAUSE: Duration = Duration::from_millis(20);
/// How many batches are on their way at once: a slow one does not hold up the others.
const BATCHES_MAX: usize = 8;

/// What a node brings along.
#[derive(Clone, Debug)]
pub struct ClusterConfig {
    /// The cluster's name.
    pub cluster_name: String,
    /// This node.
    pub node: DiscoveryNode,
    /// Where log, vote and snapshot are kept.
    pub folder: PathBuf,
    /// How it finds the others.
    pub discovery: DiscoveryConfig,
    /// The whole configuration of this node. While it manages the cluster, what this says of the cluster's settings holds where the
    /// cluster says nothing.
    pub settings: Settings,
}

/// A handle on the cluster. Cheap to clone.
#[derive(Clone)]
pub struct ClusterService {
    pub(crate) agreement: Agreement,
    pub(crate) node: Arc<DiscoveryNode>,
    pub(crate) cluster_name: Arc<str>,
    pub(crate) peers: Peers,
    pub(crate) lease: Arc<Lease>,
    /// What this node's configuration says of the settings that a cluster manager decides on.
    pub(crate) configured: Arc<Settings>,
    queue: mpsc::Sender<Waiting>,
    pending: Arc<PendingChanges>,
    /// Held while the members of Raft change, so that a node that is being let in is not taken for a stranger.
    pub(crate) membership_turn: Arc<tokio::sync::Mutex<()>>,
}

/// A change that waits, or is being agreed on.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PendingChange {
    /// Its place in the order in which changes came.
    pub order: u64,
    /// What it is, in OpenSearch's words.
    pub source: String,
    /// How urgent: OpenSearch's word.
    pub priority: String,
    /// Whether it is being agreed on.
    pub executing: bool,
    /// For how long it has waited, milliseconds.
    pub in_queue_millis: u64,
}

/// The changes that wait at this node, by their order.
#[derive(Default)]
struct PendingChanges {
    next: AtomicU64,
    waiting: Mutex<BTreeMap<u64, (PendingChange, clock::Instant)>>,
}

impl PendingChanges {
    fn add(&self, command: &Command) -> u64 {
        let order = self.next.fetch_add(1, Ordering::Relaxed);
        let (priority, source) = command.source();
        let change = PendingChange { order, source, priority: priority.to_owned(), executing: false, in_queue_millis: 0 };
        self.waiting.lock().insert(order, (change, clock::now()));
        order
    }

    fn begin(&self, orders: &[u64]) {
        let mut waiting = self.waiting.lock();
        for order in orders {
            if let Some((change, _)) = waiting.get_mut(order) {
                change.executing = true;
            }
        }
    }

    fn end(&self, orders: &[u64]) {
        let mut waiting = self.waiting.lock();
        orders.iter().for_each(|order| drop(waiting.remove(order)));
    }
}

/// Who votes on what the cluster agrees on.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Coordination {
    /// How often the cluster manager was elected.
    pub raft_term: u64,
    /// The voters by node id; of one that has left only its number is known.
    pub voters: Vec<String>,
}

/// A change that somebody waits for.
struct Waiting {
    order: u64,
    submission: Submission,
    answer: oneshot::Sender<Result<u64>>,
}

impl ClusterService {
    /// Opens the metadata, answers other nodes from then on, and begins to look for the cluster.
    ///
    /// # Errors
    /// A damaged log or snapshot; a configured setting that the cluster would refuse.
    #[tandem_common::boxed]
    pub async fn open(config: ClusterConfig, tasks: &Tasks) -> Result<Self> {
        let configured = decided_by_manager(&config.settings);
        check_cluster(&configured, "node")?;
        let peers = Peers::new(&config.cluster_name);
        let agreement = Agreement::open(&config.node.id, &config.folder, peers.clone()).await?;
        let (queue, waiting) = mpsc::channel(QUEUE_MAX);
        let service = Self {
            agreement,
            queue,
            pending: Arc::default(),
            node: Arc::new(config.node),
            cluster_name: config.cluster_name.into(),
            peers,
            lease: Arc::default(),
            configured: Arc::new(configured),
            membership_turn: Arc::default(),
        };
        service.peers.set_cluster_uuid(&service.state().cluster_uuid);
        tasks.spawn("cluster-state-changes", run_batches(service.clone(), waiting, tasks.clone()));
        discovery::start(&service, config.discovery, tasks);
        presence::start(&service, tasks);
        quorum::start(&service, tasks);
        duties::start(&service, tasks);
        lease::start(&service, tasks);
        Ok(service)
    }

    /// Waits until this process is a member.
    ///
    /// # Errors
    /// None became it before the context's deadline.
    #[tandem_common::boxed]
    pub async fn joined(&self, context: &Context) -> Result<()> {
        let member = self.wait_for(context, |state| discovery::is_member(state, &self.node).then_some(())).await;
        member.ok_or_else(timed_out)
    }

    /// [`Self::open`] and [`Self::joined`].
    ///
    /// # Errors
    /// A damaged log or snapshot; no cluster within a minute.
    #[tandem_common::boxed]
    pub async fn start(config: ClusterConfig, tasks: &Tasks) -> Result<Self> {
        let service = Self::open(config, tasks).await?;
        service.joined(&Context::background(Action("internal:cluster/coordination/join"))).await?;
        Ok(service)
    }

    /// The state as this node has applied it.
    pub fn state(&self) -> Arc<ClusterState> {
        self.agreement.state().borrow().clone()
    }

    /// Wakes with each new state.
    pub fn watch(&self) -> watch::Receiver<Arc<ClusterState>> {
        self.agreement.state().clone()
    }

    /// This node.
    pub fn local_node(&self) -> &DiscoveryNode {
        &self.node
    }

    /// Connections to the other nodes.
    pub fn peers(&self) -> &Peers {
        &self.peers
    }

    /// Whether this process is a member, as far as it knows. Until it is, its cluster state is what an earlier process left.
    pub fn is_member(&self) -> bool {
        discovery::is_member(&self.state(), &self.node)
    }

    /// Whether this node manages the cluster.
    pub fn is_manager(&self) -> bool {
        self.agreement.is_manager()
    }

    /// Whether a cluster manager is known.
    pub fn manager_known(&self) -> bool {
        self.agreement.leader().is_some_and(|leader| !leader.is_me || self.is_manager())
    }

    /// The node that manages the cluster, if one is known.
    pub fn manager(&self) -> Option<DiscoveryNode> {
        let leader = self.agreement.leader()?;
        self.state().nodes.values().find(|node| node.id.raft_id() == leader.id).cloned()
    }

    /// The changes of the cluster state that wait at this node, or are being agreed on, in their order.
    pub fn pending_changes(&self) -> Vec<PendingChange> {
        let now = clock::now();
        let waiting = self.pending.waiting.lock();
        let millis = |since: clock::Instant| u64::try_from(now.saturating_duration_since(since).as_millis()).unwrap_or(u64::MAX);
        waiting.values().map(|(change, since)| PendingChange { in_queue_millis: millis(*since), ..change.clone() }).collect()
    }

    /// Who votes, as far as this node knows.
    pub fn coordination(&self) -> Coordination {
        let state = self.state();
        let named: BTreeMap<u64, &str> = state.nodes.keys().map(|id| (id.raft_id(), id.as_str())).collect();
        let (voters, _) = self.agreement.members();
        let name = |id: u64| named.get(&id).map_or_else(|| format!("{id:016x}"), |id| (*id).to_owned());
        Coordination { raft_term: self.agreement.raft_term(), voters: voters.into_iter().map(name).collect() }
    }

    /// Waits until none of `nodes` votes.
    ///
    /// # Errors
    /// [`Error::Timeout`] when one still does at the context's deadline.
    #[tandem_common::boxed]
    pub async fn without_votes(&self, context: &Context, nodes: &[NodeId]) -> Result<()> {
        let mut changes = self.agreement.changes();
        let gone = async {
            loop {
                changes.borrow_and_update();
                let (voters, _) = self.agreement.members();
                if !nodes.iter().any(|node| voters.contains(&node.raft_id())) || changes.changed().await.is_err() {
                    return;
                }
            }
        };
        let waited = clock::timeout(context.remaining(), gone).await;
        waited.ok_or_else(|| Error::Timeout { reason: "timed out waiting for voting config exclusions to take effect".into() })
    }

    /// Whether this node may answer reads: without a cluster manager it may not under `cluster.no_cluster_manager_block: all`.
    ///
    /// # Errors
    /// The no-cluster-manager block.
    pub fn check_reads(&self) -> Result<()> {
        if self.state().setting(NO_MANAGER_BLOCK) == Some("all") { self.check_lease() } else { Ok(()) }
    }

    /// Whether this node may take writes: no other cluster manager can have decided without it.
    ///
    /// # Errors
    /// The no-cluster-manager block.
    pub fn check_lease(&self) -> Result<()> {
        if self.lease.runs() || planted::is(Bug::LeaseIgnored) { Ok(()) } else { Err(no_manager_block()) }
    }

    /// The same, after waiting a moment for it: a node that has just started, or has just found another cluster manager, is given
    /// its lease soon.
    ///
    /// # Errors
    /// The no-cluster-manager block.
    #[tandem_common::boxed]
    pub async fn wait_for_lease(&self, context: &Context) -> Result<()> {
        match self.check_lease() {
            Err(_) if self.lease.wait(LEASE_WAIT.min(context.remaining())).await => Ok(()),
            checked => checked,
        }
    }

    /// Waits until a cluster manager has confirmed this node, at most this long: what it knows of the cluster is recent then.
    ///
    /// # Errors
    /// [`Error::ClusterManagerNotDiscovered`] when none did.
    #[tandem_common::boxed]
    pub async fn wait_for_manager(&self, limit: Duration) -> Result<()> {
        if self.lease.wait(limit).await { Ok(()) } else { Err(not_discovered()) }
    }

    /// Where the cluster manager is; `None` when that is this node.
    ///
    /// # Errors
    /// None is known.
    pub(crate) fn manager_address(&self) -> Result<Option<String>> {
        let leader = self.agreement.leader().ok_or_else(not_discovered)?;
        if leader.is_me {
            return Ok(None);
        }
        self.address_of(leader.id).map(Some).ok_or_else(not_discovered)
    }

    /// Where a node is: as it said itself, else as the members know it.
    pub(crate) fn address_of(&self, raft_id: u64) -> Option<String> {
        self.peers.address_of(raft_id).or_else(|| self.agreement.members().1.remove(&raft_id))
    }

    pub(crate) fn join_request(&self) -> Result<wire::JoinRequest> {
        Ok(wire::JoinRequest {
            node: to_bytes(&*self.node)?,
            cluster_name: self.cluster_name.to_string(),
            cluster_uuid: self.state().cluster_uuid.clone(),
        })
    }

    /// Changes the cluster state; returns the state after the change was applied here.
    ///
    /// # Errors
    /// What the command says; no manager, or a full queue; `timeout_exception` when the deadline passes first. The change
    /// may then still happen.
    #[tandem_common::boxed]
    pub async fn submit(&self, context: &Context, command: Command) -> Result<Arc<ClusterState>> {
        let outcome = self.enqueue(Submission { id: rng::next_u64(), command })?;
        let applied = async {
            let version = outcome.await.map_err(|_| stopping())??;
            let mut states = self.watch();
            let state = states.wait_for(|state| state.version >= version).await.map_err(|_| stopping())?;
            Ok(Arc::clone(&state))
        };
        clock::timeout(context.remaining(), applied).await.unwrap_or_else(|| Err(timed_out()))
    }

    fn enqueue(&self, submission: Submission) -> Result<oneshot::Receiver<Result<u64>>> {
        let (answer, outcome) = oneshot::channel();
        let order = self.pending.add(&submission.command);
        let sent = self.queue.try_send(Waiting { order, submission, answer });
        if sent.is_err() {
            self.pending.end(&[order]);
        }
        sent.map_err(|error| match error {
            mpsc::error::TrySendError::Full(_) => {
                Error::Rejected { reason: format!("rejected: [{QUEUE_MAX}] changes of the cluster state are waiting") }
            }
            mpsc::error::TrySendError::Closed(_) => stopping(),
        })?;
        Ok(outcome)
    }

    /// Waits until `done` finds what it looks for in a state, at most until the context's deadline; `None` when it did not.
    pub async fn wait_for<T>(&self, context: &Context, mut done: impl FnMut(&ClusterState) -> Option<T>) -> Option<T> {
        let mut states = self.watch();
        let search = async {
            loop {
                if let Some(found) = done(&states.borrow_and_update()) {
                    return Some(found);
                }
                if states.changed().await.is_err() {
                    return None;
                }
            }
        };
        clock::timeout(context.remaining(), search).await.flatten()
    }

    /// A call to another node, given up when that node is no longer a member: a process that hangs answers nothing.
    ///
    /// # Errors
    /// The call's own; `connect_transport_exception` when the node has left.
    pub async fn while_member<T>(&self, address: &str, call: impl Future<Output = Result<T>>) -> Result<T> {
        let member = |state: &ClusterState| state.nodes.values().any(|node| node.transport_address == address);
        let left = || Error::unreachable(format!("[{address}] the node has left"));
        self.while_holds(call, member, left).await
    }

    /// A call that makes sense as long as something `holds` of the cluster state, given up when it does not.
    ///
    /// # Errors
    /// The call's own; `otherwise` when it is given up.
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

    /// The state once a quorum has confirmed, after this call began, who manages the cluster: nothing was decided before the
    /// call that is not in it.
    ///
    /// # Errors
    /// No cluster manager confirms it before the deadline.
    #[tandem_common::boxed]
    pub async fn read_index(&self, context: &Context) -> Result<Arc<ClusterState>> {
        let asked = async {
            while lease::renew(self).await.is_err() {
                clock::sleep(RETRY_PAUSE).await;
            }
            self.state()
        };
        clock::timeout(context.remaining(), asked).await.ok_or_else(timed_out)
    }

    /// Resolves when the metadata can no longer be kept: the process must end, because a node that does not know what it
    /// promised must not vote.
    #[tandem_common::boxed]
    pub async fn failed(&self) -> Error {
        self.agreement.failed().await
    }

    /// Leaves the agreement.
    #[tandem_common::boxed]
    pub async fn stop(&self) {
        self.agreement.stop().await;
    }
}

/// What other nodes ask.
impl ClusterService {
    /// Who this node is, and whom it takes for the cluster manager.
    ///
    /// # Errors
    /// A caller that cannot be read.
    #[tandem_common::boxed]
    pub async fn answer_discover(&self, request: wire::DiscoverRequest) -> Result<wire::DiscoverResponse> {
        let caller = read_node(&request.node)?;
        if caller.id != self.node.id {
            self.peers.note_address(caller.id.raft_id(), &caller.transport_address);
        }
        let manager = match self.manager_address() {
            Ok(None) => self.node.transport_address.clone(),
            Ok(Some(address)) => address,
            Err(_) => String::new(),
        };
        Ok(wire::DiscoverResponse {
            node: to_bytes(&*self.node)?,
            initialized: self.agreement.is_initialized().await?,
            cluster_name: self.cluster_name.to_string(),
            cluster_uuid: self.state().cluster_uuid.clone(),
            manager_address: manager,
            confirmed: self.agreement.confirmed_by(caller.id.raft_id()).map(|place| to_bytes(&place)).transpose()?.unwrap_or_default(),
        })
    }

    /// Lets a process of another node in, when this node is the cluster manager.
    ///
    /// # Errors
    /// This node does not manage the cluster; the caller belongs to another one.
    #[tandem_common::boxed]
    pub async fn answer_join(&self, request: wire::JoinRequest) -> Result<()> {
        self.let_in(request, false).await
    }

    /// The same, also for this node itself; `full_restart`: no process is left that was a member before.
    pub(crate) async fn let_in(&self, request: wire::JoinRequest, full_restart: bool) -> Result<()> {
        let node = read_node(&request.node)?;
        if !self.is_manager() {
            return Err(not_discovered());
        }
        let state = self.state();
        if request.cluster_name != *self.cluster_name {
            return Err(Error::IllegalState {
                reason: format!("handshake failed: the node's cluster name [{}] is not [{}]", request.cluster_name, self.cluster_name),
            });
        }
        if discovery::is_another(&request.cluster_uuid, &state.cluster_uuid) {
            return Err(discovery::another_cluster(&request.cluster_uuid, &state.cluster_uuid));
        }
        let _turn = self.membership_turn.lock().await;
        self.peers.note_address(node.id.raft_id(), &node.transport_address);
        self.agreement.add_member(node.id.raft_id(), &node.transport_address).await?;
        let cluster_uuid_if_new = tandem_common::ids::random_text_id();
        let joined = NodeJoined { node, cluster_name: self.cluster_name.to_string(), cluster_uuid_if_new, full_restart };
        let context = Context::background(Action("internal:cluster/coordination/join"));
        self.submit(&context, Command::NodeJoined(joined)).await.map(|_| ())
    }

    /// Agrees on changes that another node hands over; refuses all of them when this node does not manage the cluster.
    ///
    /// # Errors
    /// This node does not manage the cluster.
    #[tandem_common::boxed]
    pub async fn answer_submit(&self, request: wire::SubmitRequest) -> Result<wire::SubmitResponse> {
        if !self.is_manager() {
            return Err(not_discovered());
        }
        let mut waiting = Vec::with_capacity(request.submissions.len());
        for submission in request.submissions {
            let command = serde_json::from_slice(&submission.command)
                .map_err(|error| Error::illegal_argument(format!("a change of the cluster state cannot be read: {error}")))?;
            waiting.push(self.enqueue(Submission { id: submission.id, command })?);
        }
        let mut response = wire::SubmitResponse::default();
        for outcome in waiting {
            match outcome.await.map_err(|_| stopping())? {
                Ok(version) => {
                    response.version = response.version.max(version);
                    response.outcomes.push(Bytes::new());
                }
                // Not agreed on, as opposed to refused: the caller asks again.
                Err(error @ Error::ClusterManagerNotDiscovered { .. }) => return Err(error),
                Err(error) => response.outcomes.push(to_bytes(&error)?),
            }
        }
        Ok(response)
    }

    /// A message of Raft.
    ///
    /// # Errors
    /// It was meant for another node, or comes from another cluster.
    #[tandem_common::boxed]
    pub async fn answer_raft(&self, request: wire::RaftRequest) -> Result<wire::RaftResponse> {
        let mine = self.peers.cluster_uuid();
        if request.target != self.node.id.raft_id() || discovery::is_another(&request.cluster_uuid, &mine) {
            return Err(Error::IllegalState { reason: "the message is for another node, or from another cluster".into() });
        }
        let kind = wire::RaftKind::try_from(request.kind).map_err(|_| Error::illegal_argument("an unknown message of Raft"))?;
        let message = self.agreement.answer(kind, &request.message, request.data.to_vec()).await?;
        Ok(wire::RaftResponse { message: message.into() })
    }

    /// A member asks for its lease.
    ///
    /// # Errors
    /// This node does not manage the cluster, or the caller is no member of it.
    #[tandem_common::boxed]
    pub async fn answer_lease(&self, request: &wire::LeaseRequest) -> Result<wire::LeaseResponse> {
        Ok(wire::LeaseResponse { version: lease::grant(self, request).await? })
    }

    /// How often a process that is watched beats.
    pub const BEAT_INTERVAL: Duration = presence::BEAT_INTERVAL;
}

fn read_node(bytes: &[u8]) -> Result<DiscoveryNode> {
    serde_json::from_slice(bytes).map_err(|error| Error::illegal_argument(format!("the description of a node cannot be read: {error}")))
}

fn stopping() -> Error {
    Error::ClusterManagerNotDiscovered { reason: "the node is stopping".into() }
}

fn timed_out() -> Error {
    Error::ClusterManagerNotDiscovered { reason: "the cluster manager did not answer in time".into() }
}

/// What a node answers that has no cluster manager.
fn no_manager_block() -> Error {
    let block =
        tandem_common::error::BlockReason { id: 2, description: "no cluster-manager".into(), status_name: "SERVICE_UNAVAILABLE".into() };
    Error::ClusterBlock { index: None, blocks: vec![block], status: 503 }
}

async fn run_batches(service: ClusterService, mut waiting: mpsc::Receiver<Waiting>, tasks: Tasks) {
    let turns = Arc::new(tokio::sync::Semaphore::new(BATCHES_MAX));
    let mut batch = Vec::new();
    loop {
        let Ok(turn) = Arc::clone(&turns).acquire_owned().await else { return };
        if waiting.recv_many(&mut batch, BATCH_MAX).await == 0 {
            return;
        }
        let orders: Vec<u64> = batch.iter().map(|waiting: &Waiting| waiting.order).collect();
        let (submissions, answers): (Vec<_>, Vec<_>) = batch.drain(..).map(|waiting| (waiting.submission, waiting.answer)).unzip();
        let service = service.clone();
        service.pending.begin(&orders);
        tasks.spawn("cluster-state-batch", async move {
            let outcomes = match agree(&service, &submissions).await {
                Ok(outcomes) => outcomes,
                Err(error) => answers.iter().map(|_| Err(error.clone())).collect(),
            };
            for (answer, outcome) in answers.into_iter().zip(outcomes) {
                // A submitter that no longer waits has lost nothing: the change is agreed on.
                let _ = answer.send(outcome);
            }
            service.pending.end(&orders);
            drop(turn);
        });
    }
}

/// Has a batch agreed on, here or by whoever manages the cluster; the version of the state that holds each change.
async fn agree(service: &ClusterService, submissions: &[Submission]) -> Result<Vec<Result<u64>>> {
    let give_up = clock::now() + BATCH_LIMIT;
    loop {
        let attempt = match service.manager_address() {
            Ok(None) => propose(service, submissions).await,
            Ok(Some(address)) => {
                // Another cluster manager is asked at once; what the old one did with it is told apart by the ids.
                tokio::select! {
                    biased;
                    outcome = hand_over(service, &address, submissions) => outcome,
                    () = another_manager(service) => Err(not_discovered()),
                }
            }
            Err(error) => Err(error),
        };
        match attempt {
            Ok(outcomes) => return Ok(outcomes),
            Err(_)
                if planted::is(Bug::UnknownTakenForAgreed)
                    && submissions.iter().all(|one| matches!(one.command, Command::UpdateAliases(_))) =>
            {
                return Ok(submissions.iter().map(|_| Ok(0)).collect());
            }
            Err(error) if !error.is_retryable() || clock::now() >= give_up => return Err(error),
            Err(_) => clock::sleep(RETRY_PAUSE + Duration::from_millis(rng::below(20))).await,
        }
    }
}

/// Resolves once another node manages the cluster than now.
async fn another_manager(service: &ClusterService) {
    let mut changes = service.agreement.changes();
    let now = service.agreement.leader();
    while service.agreement.leader() == now {
        if changes.changed().await.is_err() {
            return std::future::pending().await;
        }
    }
}

async fn propose(service: &ClusterService, submissions: &[Submission]) -> Result<Vec<Result<u64>>> {
    let outcome = service.agreement.propose(submissions.to_vec()).await?;
    let version = outcome.version;
    Ok(outcome.outcomes.into_iter().map(|outcome| outcome.map(|()| version)).collect())
}

async fn hand_over(service: &ClusterService, address: &str, submissions: &[Submission]) -> Result<Vec<Result<u64>>> {
    let mut request = wire::SubmitRequest::default();
    for submission in submissions {
        request.submissions.push(wire::Submission { id: submission.id, command: to_bytes(&submission.command)? });
    }
    let answer = service.peers.submit(address, request, HAND_OVER_LIMIT).await?;
    if answer.outcomes.len() != submissions.len() {
        return Err(Error::internal("the cluster manager did not answer for each change"));
    }
    let version = answer.version;
    let outcome = |outcome: Bytes| match outcome.is_empty() {
        true => Ok(version),
        false => Err(serde_json::from_slice(&outcome).unwrap_or_else(|error| Error::internal(error.to_string()))),
    };
    Ok(answer.outcomes.into_iter().map(outcome).collect())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::command::UpdateClusterSettings;
    use crate::state::FEATURE_LEVEL;
    use std::path::Path;
    use std::time::Duration;
    use tandem_common::SessionId;

    fn config(folder: &Path) -> ClusterConfig {
        let node = DiscoveryNode {
            id: NodeId("n1".into()),
            name: "one".into(),
            session: SessionId::random(),
            transport_address: "127.0.0.1:9300".into(),
            http_address: "127.0.0.1:9200".into(),
            roles: vec!["cluster_manager".into(), "data".into()],
            attributes: Default::default(),
            feature_level: FEATURE_LEVEL,
        };
        let discovery = DiscoveryConfig { alone: true, ..DiscoveryConfig::default() };
        ClusterConfig { cluster_name: "c".into(), node, folder: folder.to_owned(), discovery, settings: Settings::new() }
    }

    fn set(key: &str, value: &str) -> Command {
        let mut persistent = Settings::new();
        persistent.set(key, value);
        Command::UpdateClusterSettings(UpdateClusterSettings { persistent, transient: Settings::new() })
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_restart_keeps_everything_that_was_agreed_on() {
        let folder = tempfile::tempdir().unwrap();
        let tasks = Tasks::new();
        let service = ClusterService::start(config(folder.path()), &tasks).await.unwrap();
        let context = Context::background(Action("t"));
        for n in 0..50 {
            service.submit(&context, set("a.b", &n.to_string())).await.unwrap();
        }
        let uuid = service.state().cluster_uuid.clone();
        service.stop().await;
        tasks.stop(Duration::from_secs(5)).await;

        let tasks = Tasks::new();
        let service = ClusterService::start(config(folder.path()), &tasks).await.unwrap();
        assert_eq!(service.state().persistent.text("a.b"), Some("49"));
        assert_eq!(service.state().cluster_uuid, uuid);
        service.stop().await;
        tasks.stop(Duration::from_secs(5)).await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_snapshot_takes_the_place_of_the_log_behind_it() {
        let folder = tempfile::tempdir().unwrap();
        let tasks = Tasks::new();
        let service = ClusterService::start(config(folder.path()), &tasks).await.unwrap();
        let context = Context::background(Action("t"));
        for n in 0..1_300 {
            service.submit(&context, set("a.b", &n.to_string())).await.unwrap();
        }
        service.stop().await;
        tasks.stop(Duration::from_secs(5)).await;
        assert!(tandem_common::env::fs::exists(&folder.path().join("snapshot.json")));

        let tasks = Tasks::new();
        let service = ClusterService::start(config(folder.path()), &tasks).await.unwrap();
        assert_eq!(service.state().persistent.text("a.b"), Some("1299"));
        service.stop().await;
        tasks.stop(Duration::from_secs(5)).await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn what_the_manager_has_configured_holds_until_the_cluster_says_otherwise() {
        const KEY: &str = "cluster.routing.allocation.enable";
        let folder = tempfile::tempdir().unwrap();
        let tasks = Tasks::new();
        let mut config = config(folder.path());
        config.settings.set(KEY, "primaries");
        config.settings.set("path.data", "elsewhere");
        let service = ClusterService::start(config.clone(), &tasks).await.unwrap();
        let context = Context::with_timeout(tandem_common::Subject::Node, Action("t"), Duration::from_secs(30));
        let is = |value: &'static str| move |state: &ClusterState| (state.setting(KEY) == Some(value)).then_some(());
        service.wait_for(&context, is("primaries")).await.unwrap();
        assert_eq!(service.state().configured.iter().count(), 1);
        service.submit(&context, set(KEY, "none")).await.unwrap();
        service.wait_for(&context, is("none")).await.unwrap();
        service.stop().await;
        tasks.stop(Duration::from_secs(5)).await;

        config.settings.set(KEY, "never");
        assert!(matches!(ClusterService::open(config, &Tasks::new()).await, Err(Error::Settings { .. } | Error::IllegalArgument { .. })));
    }
}

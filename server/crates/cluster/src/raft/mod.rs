//! Consensus on the cluster state: openraft behind a small interface.
//!
//! - *What it is*: [`RaftNode`].
//! - *Types to know*: [`log_store::LogStore`], [`state_machine::StateMachine`].
//! - **Invariants**: no openraft type leaves this module. Log entries and the vote are synced
//!   before they are acknowledged. Waiting commands are batched into one entry.
//! - *How it fails*: `cluster_manager_not_discovered` while there is no Raft leader.
//! - *How it is tested*: a crash at each file operation, torn and corrupt logs.

#[cfg(test)]
mod crash_tests;
mod identity;
mod log_frame;
mod log_store;
mod lost_entries;
mod network;
pub mod offline;
mod pacing;
mod participation;
mod runtime;
mod snapshot_file;
mod state_machine;
mod trial;

use crate::transport::Peers;
use log_store::LogStore;
use openraft::error::Fatal;
use openraft::raft::{InstallSnapshotRequest, VoteRequest};
use openraft::{BasicNode, ChangeMembers, Config, Raft, ServerState, SnapshotPolicy};
use parking_lot::RwLock;
use participation::Participation;
use serde::{Deserialize, Serialize};
use state_machine::StateMachine;
use std::collections::{BTreeMap, BTreeSet};
use std::io::Cursor;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::{clock, rng};
use tandem_common::{Backoff, Error, NodeId, Result, blocking, log, retry};
use tandem_proto::cluster::RaftKind;
use tandem_state::ClusterState;
use tandem_state::command::Command;
use tokio::sync::watch;
use trial::{Trials, Tried};

pub(crate) use identity::Identity;
pub(crate) use pacing::SLOW_WRITE;
pub(crate) use participation::{LogPosition, MissingEntries};

/// A submitted command. The id makes retries idempotent.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Submission {
    pub(crate) id: u64,
    #[serde(with = "tandem_state::encoding")]
    pub(crate) command: Command,
}

/// The commands of one log entry, with the random seed and the time that they are applied with.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub(crate) struct Batch {
    submissions: Vec<Submission>,
    seed: u64,
    at_millis: i64,
    /// The last entry that each node had acknowledged when the batch was proposed.
    #[serde(default)]
    confirmed: Confirmed,
    /// The random id of the process that proposed it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    proposer: Option<u64>,
}

/// Acknowledged log positions by Raft node id.
pub(crate) type Confirmed = BTreeMap<u64, LogPosition>;

/// One outcome for each change of a batch, and the version of the state that holds them.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct BatchOutcome {
    pub(crate) outcomes: Vec<Result<()>>,
    pub(crate) version: u64,
}

openraft::declare_raft_types!(
    /// The type configuration for openraft.
    pub(crate) TypeConfig: D = Batch, R = BatchOutcome, AsyncRuntime = runtime::SeamRuntime,
);

/// How often the Raft leader sends a heartbeat.
const HEARTBEAT_INTERVAL_MILLIS: u64 = 100;
/// The minimum election timeout. Voters also reject other candidates for this long after a
/// heartbeat.
const ELECTION_TIMEOUT_MIN_MILLIS: u64 = 400;
/// The maximum election timeout.
const ELECTION_TIMEOUT_MAX_MILLIS: u64 = 600;
/// How many entries stay in the log behind a snapshot, so that a node that lags a little needs no
/// snapshot.
const ENTRIES_KEPT_BEHIND_SNAPSHOT: u64 = 100;

/// The timeout for a small message.
const CALL_TIMEOUT: Duration = Duration::from_secs(1);
/// The timeout for a vote, which the voter has to write first.
const VOTE_TIMEOUT: Duration = pacing::WRITE_DURATION_MAX;
/// The timeout for a snapshot chunk. The response to the last chunk waits until the snapshot is
/// installed.
const SNAPSHOT_CHUNK_TIMEOUT: Duration = Duration::from_secs(60);

/// The retry interval while the disk is full or failing.
const DISK_RETRY_INTERVAL: Duration = Duration::from_millis(250);
/// The shutdown timeout. Raft does not stop while it waits for disk space.
const STOP_TIMEOUT: Duration = Duration::from_secs(2);

/// Retries `attempt` while the disk is full or failing. Giving up would end the process, whose data
/// may still be readable.
async fn retry_until_disk_works<T, A: Future<Output = Result<T>>>(
    what: &str,
    attempt: impl FnMut() -> A,
) -> Result<T> {
    let mut has_logged = false;
    let is_disk_error = |error: &Error| {
        let (reason, awaited) = match error {
            Error::DiskFull { reason } => (reason, "space on the disk"),
            Error::Io { reason } => (reason, "the disk to work again"),
            _ => return false,
        };
        if !has_logged {
            has_logged = true;
            log::error!(what, reason, "waiting for {awaited}");
        }
        true
    };

    retry(
        Backoff::constant(DISK_RETRY_INTERVAL),
        attempt,
        is_disk_error,
    )
    .await
}

/// This node's Raft instance.
#[derive(Clone)]
pub(crate) struct RaftNode {
    raft: Raft<TypeConfig>,
    log: LogStore,
    state: watch::Receiver<Arc<ClusterState>>,
    confirmed: watch::Receiver<Confirmed>,
    participation: Arc<Participation>,
    latest: Arc<RwLock<Arc<ClusterState>>>,
    trials: Arc<Trials>,
    /// Where the log of this node ended when it started.
    log_end_at_start: Option<LogPosition>,
    /// How far the log had reached before that, if it was purged for a snapshot that is missing.
    lost_log_end: Option<LogPosition>,
    /// Whether this node was the Raft leader when it last stopped.
    was_leader_before_restart: bool,
    own_id: u64,
    /// Tells this process from every other, also from one that was started on a copy of its data.
    proposer: u64,
}

/// A raft leader, as far as this node knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Leader {
    /// The leader's Raft id.
    pub(crate) id: u64,
    /// Whether the leader is this node.
    pub(crate) is_me: bool,
}

impl RaftNode {
    /// Opens the log under `folder`. A node with existing Raft state stays silent until
    /// [`Self::take_part`] is called.
    pub(crate) async fn open(
        node: &NodeId,
        folder: &Path,
        peers: Peers,
        snapshot_entries: u32,
    ) -> Result<Self> {
        let (publish, state) = watch::channel(Arc::new(ClusterState::default()));
        let (publish_confirmed, confirmed) = watch::channel(Confirmed::new());
        let folder = folder.to_owned();
        let (log, machine) = blocking::run(move || {
            let machine = StateMachine::open(&folder, publish, publish_confirmed)?;
            Ok((LogStore::open(&folder, machine.snapshot_file())?, machine))
        })
        .await?;

        let config = Config {
            cluster_name: "tandem".into(),
            heartbeat_interval: HEARTBEAT_INTERVAL_MILLIS,
            election_timeout_min: ELECTION_TIMEOUT_MIN_MILLIS,
            election_timeout_max: ELECTION_TIMEOUT_MAX_MILLIS,
            snapshot_policy: SnapshotPolicy::LogsSinceLast(u64::from(snapshot_entries)),
            max_in_snapshot_log_to_keep: ENTRIES_KEPT_BEHIND_SNAPSHOT,
            snapshot_max_chunk_size: network::MESSAGE_BYTES as u64,
            install_snapshot_timeout: SNAPSHOT_CHUNK_TIMEOUT.as_secs() * 1_000,
            // No election until the rollback check has passed: see `update_election_timer`.
            enable_elect: false,
            ..Config::default()
        };
        let config = Arc::new(
            config
                .validate()
                .map_err(|error| Error::internal(format!("raft configuration: {error}")))?,
        );

        let own_id = node.raft_id();
        let was_leader_before_restart = log.step_down(own_id);
        let log_end_at_start = log.end().max(machine.end());
        let lost_log_end = log.lost();
        if let Some(lost) = lost_log_end {
            log::warn!(%lost, "the raft log was purged for a snapshot that is missing; this node waits for a cluster manager to send one");
        }

        let participation = Arc::new(Participation::silent());
        let network = network::Network {
            peers,
            participation: Arc::clone(&participation),
            state: state.clone(),
        };
        let trials = Arc::new(Trials::new(machine.publish_applied.subscribe()));
        let latest = Arc::clone(&machine.latest);
        let raft = Raft::new(own_id, config, network, log.clone(), machine)
            .await
            .map_err(fatal)?;
        let raft = Self {
            raft,
            log,
            state,
            latest,
            confirmed,
            participation,
            trials,
            log_end_at_start,
            lost_log_end,
            was_leader_before_restart,
            own_id,
            proposer: rng::next_u64(),
        };

        // A node without Raft state has acknowledged nothing, so it needs no rollback check.
        if !raft.is_initialized().await? {
            raft.take_part(false, None).await;
        }
        Ok(raft)
    }

    /// Where the log of this node ended when it started.
    pub(crate) fn log_end_at_start(&self) -> Option<LogPosition> {
        self.log_end_at_start
    }

    /// How far the log had reached before this node started, if it was purged for a snapshot that
    /// is missing.
    pub(crate) fn lost_log_end(&self) -> Option<LogPosition> {
        self.lost_log_end
    }

    /// Whether this node takes part in Raft.
    pub(crate) fn takes_part(&self) -> bool {
        self.participation.is_active()
    }

    /// Lets this node take part in Raft. If the cluster is `leaderless` and this node led before
    /// its restart, it stands for election at once. `missing` names entries that the node
    /// acknowledged but no longer has in its log.
    pub(crate) async fn take_part(&self, leaderless: bool, missing: Option<MissingEntries>) {
        self.participation.activate(missing);
        self.update_election_timer();
        if leaderless && self.was_leader_before_restart {
            self.elect().await;
        }
    }

    /// Returns the last log position that node `id` is known to have acknowledged.
    pub(crate) fn confirmed_by(&self, id: u64) -> Option<LogPosition> {
        self.confirmed.borrow().get(&id).copied()
    }

    /// Whether this node has any Raft state.
    pub(crate) async fn is_initialized(&self) -> Result<bool> {
        // openraft answers only between two writes, and a probe must not wait for the disk.
        if self.raft_term() > 0 {
            return Ok(true);
        }
        self.raft.is_initialized().await.map_err(fatal)
    }

    /// Bootstraps a cluster with these voters. One node does this, once.
    pub(crate) async fn begin_cluster(&self, voters: BTreeMap<u64, String>) -> Result<()> {
        let members: BTreeMap<u64, BasicNode> = voters
            .into_iter()
            .map(|(id, address)| (id, BasicNode::new(address)))
            .collect();
        self.raft.initialize(members).await.map_err(fatal)
    }

    /// Returns the locally applied cluster state. It leaves the channel alone: a second borrow of
    /// that, as from a closure of `wait_for`, deadlocks with a publication that waits for the
    /// first.
    pub(crate) fn latest(&self) -> Arc<ClusterState> {
        Arc::clone(&self.latest.read())
    }

    /// Returns the watch channel of the locally applied cluster state.
    pub(crate) fn state(&self) -> &watch::Receiver<Arc<ClusterState>> {
        &self.state
    }

    /// Whether this node is the Raft leader, that is, the cluster manager. False once no quorum has
    /// acknowledged it for twice the maximum election timeout.
    pub(crate) fn is_manager(&self) -> bool {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow();
        metrics.state == ServerState::Leader
            && !self.has_lost_quorum(&metrics)
            && !self.participation.is_withdrawn()
    }

    /// Returns the current term if this node is the leader but has no recent acknowledgement from a
    /// quorum.
    pub(crate) fn term_without_quorum(&self) -> Option<u64> {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow();
        let unacknowledged =
            metrics.millis_since_quorum_ack.is_none() || self.has_lost_quorum(&metrics);
        (metrics.state == ServerState::Leader && unacknowledged).then_some(metrics.current_term)
    }

    /// Stops sending heartbeats and entries as the leader of `term`. `None` unmutes.
    pub(crate) fn mute(&self, term: Option<u64>) {
        self.participation.mute(term);
    }

    /// Stops leading and standing for election for good, so that the other voters elect one of
    /// them.
    pub(crate) fn resign(&self) {
        self.participation.resign();
        self.update_election_timer();
    }

    /// As [`Self::resign`], until it is called with `false`.
    pub(crate) fn set_withdrawn(&self, is_withdrawn: bool) {
        self.participation.set_withdrawn(is_withdrawn);
        self.update_election_timer();
    }

    /// Sets how long a write to the log takes here or in a quorum, and stands for election if the
    /// [stretched timeout](pacing) is over.
    pub(crate) async fn pace_elections(&self, write: Duration) {
        self.participation.pacing.lock().set_write_duration(write);
        self.update_election_timer();

        // A leader receives no heartbeats, and must not time out on itself.
        if self.leader().is_some_and(|leader| leader.is_me) {
            self.participation.pacing.lock().note_heartbeat();
        }

        // During a write openraft handles no messages, so silence then says nothing about the
        // leader.
        if self.participation.pacing.lock().has_expired() && !self.log.is_writing() {
            self.elect().await;
        }
    }

    /// How much longer calls may take because of slow disks.
    pub(crate) fn slow_disk_allowance(&self) -> Duration {
        self.participation.pacing.lock().allowance()
    }

    fn update_election_timer(&self) {
        self.raft.runtime_config().elect(
            self.participation.may_stand_for_election()
                && !self.participation.pacing.lock().is_slow(),
        );
    }

    fn has_lost_quorum(&self, metrics: &openraft::RaftMetrics<u64, BasicNode>) -> bool {
        metrics.millis_since_quorum_ack.is_some_and(|millis| {
            Duration::from_millis(millis) > self.participation.pacing.lock().quorum_timeout()
        })
    }

    /// The raft leader, if one is known.
    pub(crate) fn leader(&self) -> Option<Leader> {
        let id = self.raft.metrics().borrow().current_leader?;
        Some(Leader {
            id,
            is_me: id == self.own_id,
        })
    }

    /// Returns a channel that signals possible changes of leader or membership.
    pub(crate) fn changes(&self) -> watch::Receiver<openraft::RaftMetrics<u64, BasicNode>> {
        self.raft.metrics()
    }

    /// Returns the voters, and the addresses of all Raft members.
    pub(crate) fn members(&self) -> (BTreeSet<u64>, BTreeMap<u64, String>) {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow();
        let membership = metrics.membership_config.membership();
        let all = membership
            .nodes()
            .map(|(id, node)| (*id, node.addr.clone()))
            .collect();
        (membership.voter_ids().collect(), all)
    }

    /// Returns the voter sets that each need a quorum: one set, or the old and the new in a joint
    /// configuration.
    pub(crate) fn voting_configurations(&self) -> Vec<BTreeSet<u64>> {
        self.raft
            .metrics()
            .borrow()
            .membership_config
            .membership()
            .get_joint_config()
            .clone()
    }

    /// Returns the term and candidate of this node's last vote, unless it voted for itself.
    pub(crate) fn voted_for_another(&self) -> Option<(u64, u64)> {
        let vote = self.raft.metrics().borrow().vote;
        vote.leader_id
            .voted_for()
            .filter(|node| *node != self.own_id)
            .map(|node| (vote.leader_id.term, node))
    }

    /// Returns the current Raft term.
    pub(crate) fn raft_term(&self) -> u64 {
        self.raft.metrics().borrow().current_term
    }

    /// Adds a node as a learner, or updates the address of an existing member.
    pub(crate) async fn add_member(&self, id: u64, address: &str) -> Result<()> {
        let (_, known) = self.members();
        match known.get(&id) {
            Some(old) if old == address => Ok(()),
            Some(_) => {
                self.change_membership(ChangeMembers::SetNodes(BTreeMap::from([(
                    id,
                    BasicNode::new(address),
                )])))
                .await
            }
            None => {
                let learner = BasicNode::new(address);
                self.raft
                    .add_learner(id, learner, false)
                    .await
                    .map_err(|error| refused(&error))?;
                Ok(())
            }
        }
    }

    /// Replaces the voters. Former voters become learners.
    pub(crate) async fn set_voters(&self, voters: BTreeSet<u64>) -> Result<()> {
        self.change_membership(ChangeMembers::ReplaceAllVoters(voters))
            .await
    }

    /// Removes a learner.
    pub(crate) async fn remove_member(&self, id: u64) -> Result<()> {
        self.change_membership(ChangeMembers::RemoveNodes(BTreeSet::from([id])))
            .await
    }

    async fn change_membership(&self, change: ChangeMembers<u64, BasicNode>) -> Result<()> {
        self.raft
            .change_membership(change, true)
            .await
            .map_err(|error| refused(&error))?;
        Ok(())
    }

    /// Stands for election now, unless this node still lacks entries that it acknowledged.
    pub(crate) async fn elect(&self) {
        if self.participation.is_missing_entries()
            || self.participation.has_resigned()
            || self.participation.pacing.lock().is_election_running()
        {
            return;
        }

        self.participation.pacing.lock().note_election();
        if let Err(error) = self.raft.trigger().elect().await {
            log::debug!(%error, "an election was not begun");
        }
    }

    /// Confirms with a quorum that this node is still the leader. Fails at once if it has already
    /// lost its quorum.
    pub(crate) async fn confirm_leadership(&self) -> Result<()> {
        if !self.is_manager() {
            return Err(not_discovered());
        }

        if let Err(error) = self.raft.ensure_linearizable().await {
            log::debug!(%error, "not the cluster manager");
            return Err(not_discovered());
        }
        Ok(())
    }

    /// Commits a batch and returns one outcome per submission, in order. A command that fails its
    /// [trial] stays out of the log.
    pub(crate) async fn propose(&self, submissions: Vec<Submission>) -> Result<BatchOutcome> {
        let confirmed = self.confirmed_now();
        let batch = Batch {
            submissions,
            seed: rng::next_u64(),
            at_millis: clock::wall_millis(),
            confirmed,
            proposer: Some(self.proposer),
        };

        // While `expected` lives, later batches are tried on top of this one.
        let Tried {
            batch,
            refusals,
            expected,
        } = self.trials.run(batch).await?;
        let written = if batch.submissions.is_empty() {
            BatchOutcome::default()
        } else {
            self.write(batch).await?
        };
        drop(expected);

        // The log has outcomes only for the commands that were not refused. Restore the original
        // order.
        let mut applied = written.outcomes.into_iter();
        let outcomes = refusals
            .into_iter()
            .filter_map(|refusal| refusal.map(Err).or_else(|| applied.next()))
            .collect();
        Ok(BatchOutcome {
            outcomes,
            version: written.version,
        })
    }

    async fn write(&self, batch: Batch) -> Result<BatchOutcome> {
        match self.raft.client_write(batch).await {
            Ok(response) => Ok(response.data),
            Err(error) => {
                log::debug!(%error, "a change of the cluster state was not agreed on");
                Err(not_discovered())
            }
        }
    }

    /// Returns the leader's view of each node's durable log position.
    fn confirmed_now(&self) -> Confirmed {
        let metrics = self.raft.metrics();
        let metrics = metrics.borrow();
        let nodes = metrics.replication.iter().flatten();
        nodes
            .filter_map(|(id, last)| Some((*id, LogPosition::from((*last)?))))
            .collect()
    }

    /// Handles a Raft message from another node, once this node takes part.
    pub(crate) async fn answer(
        &self,
        kind: RaftKind,
        message: &[u8],
        data: Vec<u8>,
    ) -> Result<Vec<u8>> {
        self.participation.wait_until_active().await?;

        // Any message but a request for votes shows that a leader is alive.
        if kind == RaftKind::Vote {
            self.participation.pacing.lock().note_election();
        } else {
            self.participation.pacing.lock().note_heartbeat();
        }

        let broken = |error: serde_json::Error| {
            Error::illegal_argument(format!("a message of Raft cannot be read: {error}"))
        };
        let response = match kind {
            RaftKind::Unspecified => {
                return Err(Error::illegal_argument("an unknown message of Raft"));
            }
            RaftKind::Append => serde_json::to_vec(
                &self
                    .raft
                    .append_entries(serde_json::from_slice(message).map_err(broken)?)
                    .await,
            ),
            RaftKind::Vote => {
                let request: VoteRequest<u64> = serde_json::from_slice(message).map_err(broken)?;
                if !self
                    .participation
                    .may_vote_for(request.last_log_id.map(LogPosition::from))
                {
                    return Err(not_discovered());
                }
                serde_json::to_vec(&self.raft.vote(request).await)
            }
            RaftKind::Snapshot => {
                let mut request: InstallSnapshotRequest<TypeConfig> =
                    serde_json::from_slice(message).map_err(broken)?;
                request.data = data;
                serde_json::to_vec(&self.raft.install_snapshot(request).await)
            }
        };

        // The message may have brought the entries that this node was missing.
        let last_applied = self
            .raft
            .metrics()
            .borrow()
            .last_applied
            .map(LogPosition::from);
        if self.participation.note_log_end(last_applied) {
            self.update_election_timer();
        }
        response.map_err(broken)
    }

    /// Waits for a fatal Raft error, such as an entry that cannot be applied, and returns it.
    pub(crate) async fn failed(&self) -> Error {
        let mut metrics = self.raft.metrics();
        let reason = loop {
            let state = metrics.borrow_and_update().running_state.clone();
            match state {
                Err(Fatal::Stopped) => std::future::pending().await,
                Err(fatal) => break fatal.to_string(),
                Ok(()) => {}
            }
            if metrics.changed().await.is_err() {
                std::future::pending::<()>().await;
            }
        };

        Error::Io {
            reason: format!("the metadata of the cluster cannot be written any more: {reason}"),
        }
    }

    /// Takes a snapshot of what is applied, and purges the log up to it.
    pub(crate) async fn replace_log_by_snapshot(&self) {
        let mut metrics = self.raft.metrics();
        let version = self.state.borrow().version;

        // The metrics may lag behind the applied state. Every version takes at least one entry.
        let is_applied = |metrics: &openraft::RaftMetrics<u64, BasicNode>| {
            metrics.last_applied.map(|id| id.index) >= Some(version)
        };
        let Some(applied) = metrics
            .wait_for(is_applied)
            .await
            .ok()
            .and_then(|metrics| metrics.last_applied)
        else {
            return;
        };

        if self.raft.trigger().snapshot().await.is_ok()
            && metrics
                .wait_for(|metrics| metrics.snapshot >= Some(applied))
                .await
                .is_ok()
        {
            // This fails only if Raft has stopped.
            let _ = self.raft.trigger().purge_log(applied.index).await;
        }
    }

    /// Shuts Raft down.
    pub(crate) async fn stop(&self) {
        match clock::timeout(STOP_TIMEOUT, self.raft.shutdown()).await {
            Some(Ok(())) => {}
            Some(Err(error)) => log::warn!(%error, "raft did not stop cleanly"),
            None => log::warn!("raft did not stop in time"),
        }
    }
}

fn refused(error: &dyn std::fmt::Display) -> Error {
    log::debug!(%error, "a change of the members was not agreed on");
    not_discovered()
}

pub(crate) fn not_discovered() -> Error {
    Error::ClusterManagerNotDiscovered {
        reason: "the cluster manager is not known".into(),
    }
}

fn fatal(error: impl std::fmt::Display) -> Error {
    Error::internal(format!("raft: {error}"))
}

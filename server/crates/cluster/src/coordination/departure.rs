//! A node that is about to stop hands over the role of cluster manager and its primaries, so that
//! nobody has to detect its failure.
//!
//! Both are skipped unless the other nodes have a quorum, as when the whole cluster stops. If a
//! step fails, fault detection does the same a little later. The wait for recoveries is never
//! skipped, but it ends soon without that quorum.

use super::quorum;
use crate::service::ClusterService;
use std::sync::atomic::Ordering;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Action, Context, NodeId, Subject, log};
use tandem_state::command::{Command, NodeLeft};
use tandem_state::{ClusterState, CopyState, ShardRouting};

/// How long the election of a successor may take.
const ELECTION_LIMIT: Duration = Duration::from_secs(4);
/// How long a node with the only copy of a recovering shard goes on probing, if its first probe has
/// found no quorum without it.
const SECOND_PROBE_LIMIT: Duration = Duration::from_secs(2);
/// How long the cluster may take to record that the node has left.
const LEAVE_LIMIT: Duration = Duration::from_secs(1);
const LOOK_INTERVAL: Duration = Duration::from_millis(50);
const ACTION: Action = Action("internal:cluster/coordination/leave");

impl ClusterService {
    /// Lets another node become cluster manager, and recovering replicas catch up until `deadline`.
    /// This node serves as before meanwhile.
    #[tandem_common::boxed]
    pub async fn prepare_to_leave(&self, deadline: Instant) {
        if !self.has_successors().await {
            self.wait_for_recoveries(deadline, SECOND_PROBE_LIMIT).await;
            return;
        }
        self.raft.resign();
        let end = clock::now() + ELECTION_LIMIT;
        while self.raft.leader().is_none_or(|leader| leader.is_me)
            && clock::now() < end
            && self.has_successors().await
        {
            clock::sleep(LOOK_INTERVAL).await;
        }
        self.wait_for_recoveries(deadline, ELECTION_LIMIT).await;
    }

    /// Takes this node out of the cluster state for the rest of this process, which promotes the
    /// replicas of its primaries.
    #[tandem_common::boxed]
    pub async fn leave(&self) {
        self.is_leaving.store(true, Ordering::Relaxed);
        if self.raft.leader().is_none_or(|leader| leader.is_me) || !self.has_successors().await {
            return;
        }
        let left = NodeLeft {
            node: self.node.id.clone(),
            session: self.node.session,
            reason: "shut down".to_owned(),
        };
        match self
            .submit(
                &Context::with_timeout(Subject::Node, ACTION, LEAVE_LIMIT),
                Command::NodeLeft(left),
            )
            .await
        {
            Ok(_) => log::info!("this node has left the cluster"),
            Err(error) => log::info!(%error, "the cluster has not confirmed that this node leaves"),
        }
    }

    async fn has_successors(&self) -> bool {
        self.is_member() && quorum::remains_without_this_node(self).await
    }

    /// Waits for the replicas of which this node has the only started copy. No recovery can end
    /// without a cluster manager, but one probe that fails under its load, or an election, does not
    /// end the wait. The first probe that passes must come within `patience`.
    async fn wait_for_recoveries(&self, deadline: Instant, patience: Duration) {
        let awaited = || awaited_shards(&self.state(), &self.node.id);
        if awaited() > 0 {
            log::info!(
                shards = awaited(),
                "waiting for replicas that recover from the only copy of their shard"
            );
        }
        let mut give_up = clock::now() + patience;
        while awaited() > 0 {
            if clock::now() >= deadline.min(give_up) {
                log::error!(
                    shards = awaited(),
                    "this node stops with the only copy of some shards; they are unavailable until it is back"
                );
                return;
            }
            if self.has_manager_or_lease() && self.has_successors().await {
                give_up = clock::now() + ELECTION_LIMIT;
            }
            clock::sleep(LOOK_INTERVAL).await;
        }
    }
}

/// Counts the shards of which `node` has the only started copy while another is recovering, or is
/// about to.
fn awaited_shards(state: &ClusterState, node: &NodeId) -> usize {
    let is_here = |copy: &ShardRouting| copy.node.as_ref() == Some(node);
    let awaited = state
        .routing
        .values()
        .flat_map(|routing| &routing.shards)
        .filter(|copies| {
            let is_sole = copies.iter().any(|copy| copy.is_started() && is_here(copy))
                && copies.iter().filter(|copy| copy.is_started()).count() == 1;
            is_sole
                && copies
                    .iter()
                    .any(|copy| copy.state == CopyState::Initializing || copy.is_throttled())
        });
    awaited.count()
}

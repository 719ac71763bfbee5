//! Fault detection: a node has failed when its connection closes or its heartbeats stop, and it
//! answers no probe.
//!
//! The cluster manager checks every member and removes those that failed. Every voter checks the
//! cluster manager and starts an election when it has failed.

use crate::raft::Leader;
use crate::service::ClusterService;
use std::time::Duration;
use tandem_common::env::{clock, rng};
use tandem_common::settings::catalogue::{
    FOLLOWER_CHECK_INTERVAL, FOLLOWER_CHECK_RETRIES, FOLLOWER_CHECK_TIMEOUT, LEADER_CHECK_INTERVAL,
    LEADER_CHECK_RETRIES, LEADER_CHECK_TIMEOUT,
};
use tandem_common::{Action, Context, Reconciler, Tasks, log};
use tandem_proto::cluster as wire;
use tandem_state::DiscoveryNode;
use tandem_state::command::{Command, NodeLeft};
use tokio_stream::StreamExt as _;

/// How often a node sends a heartbeat.
pub(crate) const HEARTBEAT_INTERVAL: Duration = Duration::from_millis(400);
const ASK_PAUSE: Duration = Duration::from_millis(30);
/// A call that fails sooner has not met silence. This many in a row are a refusal.
const QUICK: Duration = Duration::from_millis(500);
const QUICK_FAILURES_MAX: u32 = 3;
/// The minimum wait between losing the cluster manager and standing for election, in milliseconds.
const ELECT_PAUSE: u64 = 30;
/// The random extra wait grows by this much per attempt, so that voters with slow disks do not
/// preempt each other's elections forever.
const ELECT_SPREAD: u64 = 70;
const ELECT_SPREAD_MAX: u64 = 1_000;
const ACTION: Action = Action("internal:coordination/fault_detection/follower_check");

/// One direction of fault detection. OpenSearch's defaults take 30 s to detect a failure.
#[derive(Clone, Copy)]
enum Check {
    /// A node checks the cluster manager.
    Leader,
    /// The cluster manager checks a node.
    Follower,
}

struct CheckSettings {
    /// After this long without a heartbeat the peer is probed.
    interval: Duration,
    /// The timeout of one probe. A dead process refuses the connection at once.
    timeout: Duration,
    retries: i64,
}

impl Check {
    fn settings(self, service: &ClusterService) -> CheckSettings {
        let (interval, timeout, retries) = match self {
            Check::Leader => (
                LEADER_CHECK_INTERVAL,
                LEADER_CHECK_TIMEOUT,
                LEADER_CHECK_RETRIES,
            ),
            Check::Follower => (
                FOLLOWER_CHECK_INTERVAL,
                FOLLOWER_CHECK_TIMEOUT,
                FOLLOWER_CHECK_RETRIES,
            ),
        };
        let state = service.state();
        let [interval, timeout] = [interval, timeout].map(|setting| {
            setting
                .get(&state)
                .unwrap_or(HEARTBEAT_INTERVAL)
                .max(ASK_PAUSE)
        });
        CheckSettings {
            interval,
            timeout: timeout + service.lateness.probe_allowance(),
            retries: retries.get(&state),
        }
    }
}

/// Waits until the process at `address` has failed, and returns the reason.
async fn await_failure(
    service: &ClusterService,
    address: &str,
    check: Check,
    is_it: impl Fn(&DiscoveryNode) -> bool,
    on_heartbeat: impl Fn(&wire::Beat),
) -> &'static str {
    loop {
        let CheckSettings {
            interval: silence,
            timeout: limit,
            ..
        } = check.settings(service);
        // A suspended process keeps its connections open but does not respond.
        let watching = clock::timeout(silence, service.peers.watch(address)).await;
        let reason = match watching {
            None => "followers check retry count exceeded",
            Some(Ok(mut beats)) => {
                // A node that lost its disk restarts with a new id at the same address, and also
                // sends heartbeats.
                if ask(service, address, limit)
                    .await
                    .is_some_and(|node| !is_it(&node))
                {
                    return "another process has its address";
                }
                loop {
                    match clock::timeout(check.settings(service).interval, beats.next()).await {
                        Some(Some(Ok(beat))) => {
                            service
                                .lateness
                                .record(Duration::from_millis(beat.lateness_millis.into()));
                            on_heartbeat(&beat);
                        }
                        Some(_) => break "disconnected",
                        None => break "followers check retry count exceeded",
                    }
                }
            }
            Some(Err(_)) => "disconnected",
        };
        // Only the connection may have failed, so the node is probed. The settings may change at
        // any time.
        for attempt in 1.. {
            match probe(service, address, check).await {
                Some(node) if is_it(&node) => break,
                Some(_) => return "another process has its address",
                None if attempt >= check.settings(service).retries => return reason,
                None => clock::sleep(ASK_PAUSE).await,
            }
        }
    }
}

/// As [`ask`], for the whole timeout unless it is refused. The transport closes a silent connection
/// after some seconds, and the next call may then fail at once, so one quick failure is no refusal.
async fn probe(service: &ClusterService, address: &str, check: Check) -> Option<DiscoveryNode> {
    let began = clock::now();
    let mut quick_failures = 0;
    let time_left = || {
        check
            .settings(service)
            .timeout
            .saturating_sub(clock::now() - began)
    };
    loop {
        let asked = clock::now();
        let node = ask(service, address, time_left()).await;
        quick_failures = if clock::now() < asked + QUICK {
            quick_failures + 1
        } else {
            0
        };
        if node.is_some() || quick_failures >= QUICK_FAILURES_MAX || time_left() <= QUICK {
            return node;
        }
        clock::sleep(ASK_PAUSE).await;
    }
}

/// Probes `address` and returns the node that responds, if any.
pub(super) async fn ask(
    service: &ClusterService,
    address: &str,
    limit: Duration,
) -> Option<DiscoveryNode> {
    discover(service, address, limit)
        .await
        .map(|(node, _)| node)
}

/// As [`ask`], with the whole response.
pub(crate) async fn discover(
    service: &ClusterService,
    address: &str,
    limit: Duration,
) -> Option<(DiscoveryNode, wire::DiscoverResponse)> {
    let node = tandem_common::json::to_bytes(&*service.node).ok()?;
    let response = service
        .peers
        .discover(address, wire::DiscoverRequest { node }, limit)
        .await
        .ok()?;
    Some((serde_json::from_slice(&response.node).ok()?, response))
}

/// Starts both directions of fault detection.
pub(crate) fn start(service: &ClusterService, tasks: &Tasks) {
    let members = service.clone();
    let manager = service.clone();
    let of_members = tasks.clone();
    tasks.spawn("watch-members", async move {
        watch_members(members, of_members).await
    });
    tasks.spawn("watch-cluster-manager", async move {
        watch_manager(manager).await
    });
}

/// Runs one follower check per other member while this node is the cluster manager.
async fn watch_members(service: ClusterService, tasks: Tasks) {
    let mut watched = Reconciler::new(&tasks, "watch-member");
    let mut states = service.watch();
    let mut changes = service.raft.changes();
    loop {
        let state = states.borrow_and_update().clone();
        changes.borrow_and_update();
        let manager = service.is_manager();
        watched.reconcile(
            state
                .nodes
                .values()
                .filter(|node| manager && node.id != service.node.id)
                .map(|node| ((node.id.clone(), node.session), node)),
            |_, node| watch_member(service.clone(), node.clone()),
        );
        tokio::select! {
            changed = states.changed() => if changed.is_err() { return },
            changed = changes.changed() => if changed.is_err() { return },
        }
    }
}

async fn watch_member(service: ClusterService, node: DiscoveryNode) {
    let is_it = |found: &DiscoveryNode| found.id == node.id && found.session == node.session;
    let reason = await_failure(
        &service,
        &node.transport_address,
        Check::Follower,
        is_it,
        |beat| service.disks.note_heartbeat(&node.id, beat),
    )
    .await;
    log::warn!(node = node.name, reason, "a node has left the cluster");
    let left = NodeLeft {
        node: node.id,
        session: node.session,
        reason: reason.to_owned(),
    };
    if let Err(error) = service
        .submit(&Context::background(ACTION), Command::NodeLeft(left))
        .await
    {
        log::warn!(node = node.name, %error, "the loss of a node could not be recorded");
    }
}

/// Checks the cluster manager while it is another node, and starts an election when it fails.
async fn watch_manager(service: ClusterService) {
    let mut changes = service.raft.changes();
    loop {
        let leader = service.raft.leader();
        changes.borrow_and_update();
        let address = leader
            .filter(|leader| !leader.is_me)
            .and_then(|leader| service.address_of(leader.id));
        let (Some(leader), Some(address)) = (leader, address) else {
            if changes.changed().await.is_err() {
                return;
            }
            continue;
        };
        let other_leader = async {
            while service.raft.leader() == Some(leader) {
                if changes.changed().await.is_err() {
                    return;
                }
            }
        };
        tokio::select! {
            biased;
            () = other_leader => continue,
            reason = await_failure(&service, &address, Check::Leader, |found| found.id.raft_id() == leader.id, |_| ()) => {
                log::warn!(reason, "the cluster manager has failed");
            }
        }
        run_for_election(&service, leader).await;
    }
}

/// Stands for election until a cluster manager other than `gone` is elected.
async fn run_for_election(service: &ClusterService, gone: Leader) {
    let mut spread = ELECT_SPREAD;
    while service.node.is_manager_eligible() {
        let voted = service.raft.voted_for_another();
        clock::sleep(Duration::from_millis(ELECT_PAUSE + rng::below(spread))).await;
        if service.raft.leader().is_some_and(|now| now != gone) {
            return;
        }
        spread = (spread + ELECT_SPREAD).min(ELECT_SPREAD_MAX);
        // Do not preempt a candidate that this node has just voted for: it may be about to win.
        let vote = service.raft.voted_for_another();
        if vote.is_none() || vote == voted {
            service.raft.elect().await;
        }
    }
}

//! Background duties of the cluster manager: maintaining the voting configuration, publishing the
//! cluster settings from its node configuration, and rerouting when a delayed or failed allocation
//! is due.

use super::fault_detection::ask;
use super::voters::Electorate;
use crate::service::ClusterService;
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::settings::catalogue::AWARENESS;
use tandem_common::{Action, Context, Result, Tasks, log};
use tandem_state::allocation::{NextRetry, next_retry};
use tandem_state::command::{Command, Configure, Reroute};
use tandem_state::{ClusterState, DiscoveryNode, VotingExclusion};

/// The interval between checks when neither the cluster state nor Raft changes.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);
/// The minimum time between two checks, which coalesces a burst of changes into one check.
const LOOK_PAUSE: Duration = Duration::from_millis(50);
/// How long a node may take to show that it runs, before voters are traded.
const PROBE_LIMIT: Duration = Duration::from_secs(1);
const ACTION: Action = Action("internal:cluster/coordination/duties");

/// Spawns the task that performs the duties whenever this node is the cluster manager.
pub(crate) fn start(service: &ClusterService, tasks: &Tasks) {
    let service = service.clone();
    tasks.spawn("cluster-manager-duties", async move {
        let mut states = service.watch();
        let mut changes = service.raft.changes();
        let mut retry = None;
        loop {
            states.borrow_and_update();
            changes.borrow_and_update();
            // Until this process has joined the cluster, it would count itself as a voter that has
            // left.
            if service.is_manager()
                && service.is_member()
                && let Err(error) = check_duties(&service, &mut retry).await
            {
                log::debug!(%error, "a duty of the cluster manager is tried again");
            }
            let checked = clock::now();
            let changed = async {
                tokio::select! {
                    changed = states.changed() => changed.is_ok(),
                    changed = changes.changed() => changed.is_ok(),
                }
            };
            if clock::timeout(LOOK_INTERVAL, changed).await == Some(false) {
                return;
            }
            if let Some(rest) = LOOK_PAUSE.checked_sub(checked.elapsed()) {
                clock::sleep(rest).await;
            }
        }
    });
}

/// `retry` caches the next retry of allocations with the version of its cluster state, because
/// finding it visits every shard.
async fn check_duties(
    service: &ClusterService,
    retry: &mut Option<(u64, NextRetry)>,
) -> Result<()> {
    // A voter change takes two steps (joint consensus), and the cluster manager that made the first
    // may be gone.
    if let [_, .., new] = service.raft.voting_configurations().as_slice() {
        log::info!(
            voters = new.len(),
            "completing an interrupted change of the voters"
        );
        return service.raft.set_voters(new.clone()).await;
    }
    let state = service.state();
    let (current, members) = service.raft.members();
    let electorate = electorate(&state, service.node.id.raft_id());
    let wanted = electorate.next_voters(&current);
    let is_due = wanted != current && wanted.iter().all(|id| members.contains_key(id));
    // A trade gives up a vote that may be needed: the state still lists nodes that have just
    // failed, and after a full restart all of them.
    if is_due
        && (electorate.renewed(&current) != current || all_answer(service, &state, &wanted).await)
    {
        log::info!(
            from = current.len(),
            to = wanted.len(),
            "changing the voting configuration"
        );
        service.raft.set_voters(wanted.clone()).await?;
    }
    // A joining node is added to Raft before the cluster state, so reconcile the two only while no
    // join is in progress.
    if let Ok(_turn) = service.membership_turn.try_lock() {
        reconcile_members(service).await?;
    }
    if state.configured != *service.configured {
        let configured = (*service.configured).clone();
        service
            .submit(
                &Context::background(ACTION),
                Command::Configure(Configure { configured }),
            )
            .await?;
    }
    retry.take_if(|(version, _)| *version != state.version);
    let now = clock::wall_millis();
    let next = retry
        .get_or_insert_with(|| (state.version, next_retry(&state)))
        .1;
    let is_over = |until: Option<i64>| until.is_some_and(|until| until <= now);
    let retry_failed = is_over(next.given_up_until);
    if retry_failed || next.is_stalled || is_over(next.delayed_until) {
        let reroute = Reroute {
            retry_failed,
            ..Reroute::default()
        };
        service
            .submit(&Context::background(ACTION), Command::Reroute(reroute))
            .await?;
    }
    Ok(())
}

/// Whether each of these members answers a probe.
#[tandem_common::boxed]
async fn all_answer(
    service: &ClusterService,
    state: &ClusterState,
    raft_ids: &BTreeSet<u64>,
) -> bool {
    for node in state.nodes.values() {
        let is_probed = raft_ids.contains(&node.id.raft_id()) && node.id != service.node.id;
        if is_probed
            && ask(service, &node.transport_address, PROBE_LIMIT)
                .await
                .is_none_or(|found| found.id != node.id)
        {
            return false;
        }
    }
    true
}

/// Reconciles the Raft membership with the nodes in the cluster state.
async fn reconcile_members(service: &ClusterService) -> Result<()> {
    let (_, known) = service.raft.members();
    // A join that the previous cluster manager began may commit after the current one has removed
    // the node from Raft as unknown.
    if let Some(missing) = service
        .state()
        .nodes
        .values()
        .find(|node| !known.contains_key(&node.id.raft_id()))
    {
        service
            .raft
            .add_member(missing.id.raft_id(), &missing.transport_address)
            .await?;
    }
    if unknown_learner(service).is_some() {
        // A newly elected cluster manager may not have applied the node's join yet.
        service.raft.confirm_leadership().await?;
        if let Some(stranger) = unknown_learner(service) {
            service.raft.remove_member(stranger).await?;
        }
    }
    Ok(())
}

/// Returns a Raft learner that is not a node in the cluster state.
fn unknown_learner(service: &ClusterService) -> Option<u64> {
    let (voters, members) = service.raft.members();
    let known: BTreeSet<u64> = service
        .state()
        .nodes
        .values()
        .map(|node| node.id.raft_id())
        .collect();
    members
        .into_keys()
        .find(|id| !known.contains(id) && !voters.contains(id))
}

fn electorate(state: &ClusterState, manager: u64) -> Electorate<'_> {
    let eligible = state
        .nodes
        .values()
        .filter(|node| node.is_manager_eligible());
    let live = eligible
        .map(|node| (node.id.raft_id(), &node.attributes))
        .collect();
    Electorate {
        live,
        excluded: excluded_voters(state),
        manager,
        awareness: AWARENESS.get(state),
    }
}

/// Returns the Raft ids of the nodes that match a voting configuration exclusion.
fn excluded_voters(state: &ClusterState) -> BTreeSet<u64> {
    let is_meant = |node: &DiscoveryNode| {
        let by = |exclusion: &VotingExclusion| {
            exclusion.node_id == node.id.as_str() || exclusion.node_name == node.name
        };
        state.voting_exclusions.iter().any(by)
    };
    state
        .nodes
        .values()
        .filter(|node| is_meant(node))
        .map(|node| node.id.raft_id())
        .collect()
}

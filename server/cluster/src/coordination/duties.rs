//! What only the cluster manager does: it keeps the set of voters in order, lets its configuration hold, and looks again at
//! copies whose delay is over or that were given up on.

use super::voters;
use crate::allocation::next_look;
use crate::command::{Command, Configure, Reroute};
use crate::service::ClusterService;
use crate::state::{ClusterState, DiscoveryNode, VotingExclusion};
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Action, Context, Result, Tasks};

/// How often the manager looks, beside every change.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);
/// A pause after each look, so that a burst of changes is one look.
const LOOK_PAUSE: Duration = Duration::from_millis(50);
const ACTION: Action = Action("internal:cluster/coordination/duties");

/// Does them, while this node manages the cluster.
pub(crate) fn start(service: &ClusterService, tasks: &Tasks) {
    let service = service.clone();
    tasks.spawn("cluster-manager-duties", async move {
        let (mut states, mut changes) = (service.watch(), service.raft.changes());
        loop {
            states.borrow_and_update();
            changes.borrow_and_update();
            // Before this process is a member itself, it would count its own vote as that of a node that is gone.
            if service.is_manager()
                && service.is_member()
                && let Err(error) = look(&service).await
            {
                tracing::debug!(%error, "a duty of the cluster manager is tried again");
            }
            clock::sleep(LOOK_PAUSE).await;
            let changed = async {
                tokio::select! {
                    changed = states.changed() => changed.is_ok(),
                    changed = changes.changed() => changed.is_ok(),
                }
            };
            if clock::timeout(LOOK_INTERVAL, changed).await == Some(false) {
                return;
            }
        }
    });
}

async fn look(service: &ClusterService) -> Result<()> {
    // A change of the voters has two steps, and whoever made the first may be gone.
    if let [_, .., new] = service.raft.voting_configurations().as_slice() {
        tracing::info!(voters = new.len(), "completing an interrupted change of the voters");
        return service.raft.set_voters(new.clone()).await;
    }
    let state = service.state();
    let (current, members) = service.raft.members();
    let live: BTreeSet<u64> = state.nodes.values().filter(|node| node.is_manager_eligible()).map(|node| node.id.raft_id()).collect();
    let excluded = excluded_voters(&state);
    let wanted = voters::wanted(&current, &live, &excluded);
    if wanted != current && wanted.iter().all(|id| members.contains_key(id)) {
        tracing::info!(from = current.len(), to = wanted.len(), "the voters change");
        service.raft.set_voters(wanted.clone()).await?;
    }
    // A node that is being let in is known to Raft first. So strangers are looked for while nobody is being let in.
    if let Ok(_turn) = service.membership_turn.try_lock() {
        keep_members(service).await?;
    }
    if state.configured != *service.configured {
        let configured = (*service.configured).clone();
        service.submit(&Context::background(ACTION), Command::Configure(Configure { configured })).await?;
    }
    let (now, next) = (clock::wall_millis(), next_look(&state));
    let is_over = |until: Option<i64>| until.is_some_and(|until| until <= now);
    let retry_failed = is_over(next.given_up_until);
    if retry_failed || is_over(next.delayed_until) {
        let reroute = Reroute { retry_failed, ..Reroute::default() };
        service.submit(&Context::background(ACTION), Command::Reroute(reroute)).await?;
    }
    Ok(())
}

/// Has Raft know the members of the cluster, and nobody else.
async fn keep_members(service: &ClusterService) -> Result<()> {
    let (_, known) = service.raft.members();
    // A cluster manager that was replaced while it let a node in may have had it agreed on after this one took the node for a
    // stranger.
    if let Some(missing) = service.state().nodes.values().find(|node| !known.contains_key(&node.id.raft_id())) {
        service.raft.add_member(missing.id.raft_id(), &missing.transport_address).await?;
    }
    if stranger(service).is_some() {
        // Who was just elected may not have applied yet what makes a member of the stranger.
        service.raft.confirm_leadership().await?;
        if let Some(stranger) = stranger(service) {
            service.raft.remove_member(stranger).await?;
        }
    }
    Ok(())
}

/// A member of Raft without a vote that is no member of the cluster.
fn stranger(service: &ClusterService) -> Option<u64> {
    let (voters, members) = service.raft.members();
    let known: BTreeSet<u64> = service.state().nodes.values().map(|node| node.id.raft_id()).collect();
    members.into_keys().find(|id| !known.contains(id) && !voters.contains(id))
}

/// The voters that operators want to have no vote.
fn excluded_voters(state: &ClusterState) -> BTreeSet<u64> {
    let is_meant = |node: &DiscoveryNode| {
        let by = |exclusion: &VotingExclusion| exclusion.node_id == node.id.as_str() || exclusion.node_name == node.name;
        state.voting_exclusions.iter().any(by)
    };
    state.nodes.values().filter(|node| is_meant(node)).map(|node| node.id.raft_id()).collect()
}

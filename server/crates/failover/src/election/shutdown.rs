//! What a node does for its pair before it exits, if its cluster cannot do without it.

use crate::election;
use crate::election::requests::{HandOver, ask_manager};
use crate::group::node_condition;
use crate::peers::calls::{self, StandbyStops};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Action, Context, NodeId, Subject, log, poll_until};
use tandem_following::CcrServices;
use tandem_protection::fitness::open_members;
use tandem_state::groups::Group;
use tandem_state::lead::{Candidacy, Phase};
use tandem_state::{ClusterState, DiscoveryNode, ShardRouting};

const ACTION: Action = Action("internal:replication/shutdown");
/// Nodes that are stopped together get their signals within this time.
const SIGNAL_SPREAD: Duration = Duration::from_millis(100);
/// How long the other nodes have to show that they are a quorum, and the standby to answer a
/// renewal.
const QUORUM_WAIT: Duration = Duration::from_secs(3);
/// The timeout for telling a leader that its standby stops.
const NOTICE_LIMIT: Duration = Duration::from_secs(2);

/// Hands the groups that this cluster leads to their standbys, if it has no quorum without the
/// nodes that are stopping. Waits at most for `limit`. If that fails, the standby takes over when
/// the lease has expired.
#[tandem_common::boxed]
pub async fn hand_over(services: &CcrServices, limit: Duration) {
    node_condition::mark_stopping(services);
    let state = services.cluster.state();
    let candidacies = state
        .leads
        .groups
        .keys()
        .filter_map(|group| state.candidacy(group));
    let led: Vec<Candidacy<'_>> = candidacies
        .filter(|candidacy| {
            candidacy.is_holder()
                && candidacy.record().is_automatic()
                && candidacy.other_may_be_in_sync()
        })
        .collect();
    if led.is_empty() {
        return;
    }

    let context = Context::with_timeout(Subject::Node, ACTION, limit);
    clock::sleep(SIGNAL_SPREAD).await;
    let stopping = stopping_nodes(services).await;

    // An overloaded node may miss a probe, which must not cause a handover.
    let may_have_quorum = state
        .nodes
        .values()
        .any(|node| node.is_manager_eligible() && !stopping.contains(&node.id));
    let probe = || services.cluster.has_quorum_without(&stopping);
    if may_have_quorum
        && poll_until(
            SIGNAL_SPREAD,
            QUORUM_WAIT.min(limit / 2),
            probe,
            |has_quorum| *has_quorum,
        )
        .await
    {
        election::announce_resignation(services, QUORUM_WAIT.min(context.remaining())).await;
    } else {
        tandem_common::join_all(
            led.into_iter()
                .map(|candidacy| hand_over_group(services, &context, &candidacy.record().group)),
        )
        .await;
    }
}

async fn hand_over_group(services: &CcrServices, context: &Context, group: &str) {
    if let Err(error) = ask_manager(services, context, HandOver(group.to_owned())).await {
        log::info!(group, %error, "the leader shuts down without a handover");
        return;
    }
    let is_taken = |state: &ClusterState| {
        state.candidacy(group).is_some_and(|candidacy| {
            !candidacy.is_holder() && candidacy.record().phase == Phase::Open
        })
    };
    if services.cluster.wait_until(context, is_taken).await {
        services.leader_watch.mark_handed_over();
        log::info!(group, "the standby has taken over before the shutdown");
    } else {
        log::warn!(group, "the standby has not taken over before the shutdown");
    }
}

/// Tells the leaders that may fall back to asynchronous replication not to wait for this cluster,
/// if it cannot confirm writes without this node.
#[tandem_common::boxed]
pub async fn tell_leaders(services: &CcrServices) {
    let state = services.cluster.state();
    let groups = state.groups.values().filter(|group| {
        group.is_followed()
            && group.options.synchronous
            && group.options.alone_after.limit.is_some()
    });
    clock::timeout(
        NOTICE_LIMIT,
        tandem_common::join_all(groups.map(|group| tell_leader(services, &state, group))),
    )
    .await;
}

async fn tell_leader(services: &CcrServices, state: &ClusterState, group: &Group) {
    let stopping = stopping_nodes(services).await;
    let is_elsewhere = |copy: &ShardRouting| {
        copy.is_started()
            && copy
                .node
                .as_ref()
                .is_some_and(|node| !stopping.contains(node))
    };
    let has_other_copies = open_members(state, group)
        .iter()
        .flat_map(|index| state.shards(&index.uuid))
        .all(|copies| copies.iter().any(is_elsewhere));
    if has_other_copies && services.cluster.has_quorum_without(&stopping).await {
        return;
    }
    match calls::call(
        services,
        (&group.rule.leader_alias, &group.peer),
        StandbyStops(group.name.clone()),
        NOTICE_LIMIT,
    )
    .await
    {
        Ok(()) => log::info!(
            group = group.name,
            "the leader knows that its standby shuts down"
        ),
        Err(error) => {
            log::info!(group = group.name, %error, "the leader was not told that its standby shuts down")
        }
    }
}

/// Returns this node, and the others that are stopping.
async fn stopping_nodes(services: &CcrServices) -> Vec<NodeId> {
    let conditions = node_condition::of_cluster(services).await;
    let is_stopping = |node: &&DiscoveryNode| {
        conditions
            .get(&node.id)
            .is_some_and(|condition| condition.is_stopping)
    };
    services
        .cluster
        .state()
        .nodes
        .values()
        .filter(is_stopping)
        .chain([services.cluster.local_node()])
        .map(|node| node.id.clone())
        .collect()
}

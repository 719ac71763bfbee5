//! The leader's side. It tells a follower only whether a preflight check fails, and never why.

use crate::peers::identify;
use std::collections::BTreeSet;
use std::time::Duration;
use tandem_action::preflights::{self, About, Failing, Kind, Preflight};
use tandem_common::{Context, Result};
use tandem_following::CcrServices;
use tandem_indices::history::guard::{CHANGES, Follower};
use tandem_state::ClusterState;
use tandem_state::groups::Group;

/// A connection that takes longer to answer does not work here either.
const CONNECTION_LIMIT: Duration = Duration::from_secs(3);

/// Returns the preflight checks that the standby of `group` cannot derive from its own state: of
/// this cluster's settings and snapshots, and of its connections but those to the standby and the
/// witness, which serve the failover.
///
/// # Errors
/// A node does not answer.
#[tandem_common::boxed]
pub(crate) async fn needs_of_standby(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    group: &Group,
) -> Result<BTreeSet<Preflight>> {
    let mut needs = preflights::of_settings(services, context).await?;
    needs.extend(preflights::of_snapshots(services, state).await);
    let remotes = services.remotes.list(state);
    let mut asked = Vec::new();
    for remote in &remotes {
        asked.push(identify(services, remote, CONNECTION_LIMIT));
    }
    let reached = tandem_common::join_all(asked).await;
    let witness = state
        .leads
        .record(&group.name)
        .map(|record| &record.terms.witness.uuid);
    for (remote, peer) in remotes.iter().zip(reached) {
        if let Ok(peer) = peer
            && ![Some(&group.peer.uuid), Some(&state.cluster_uuid), witness]
                .contains(&Some(&peer.uuid))
            && !state.revoked_clusters.contains(&peer.uuid)
        {
            needs.insert(Preflight {
                wanted: peer.uuid,
                ..Preflight::of(Kind::Connection, remote.alias())
            });
            needs.insert(Preflight {
                wanted: state.cluster_uuid.clone(),
                ..Preflight::of(Kind::RemoteSearch, remote.alias())
            });
        }
    }
    Ok(needs)
}

/// Runs preflight checks for a follower with this `leader_cluster_role`. Returns their outcomes in
/// order, and `None` for those that it may not see.
///
/// # Errors
/// The caller may list no index, or a node does not answer.
#[tandem_common::boxed]
pub(crate) async fn run_for_follower(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    role: &str,
    asked: &[Preflight],
) -> Result<Vec<Option<Failing>>> {
    let permitted = permitted(
        &Follower::of(&services.access, context, role, &[])?,
        state,
        asked,
    )?;
    let preflights: Vec<Preflight> = permitted.iter().cloned().collect();
    let failures = preflights::run(services, context, &preflights).await?;
    let outcome = |preflight: &Preflight| {
        permitted.contains(preflight).then(|| {
            failures
                .get(preflight)
                .map_or(Failing::Nowhere, |(failing, _)| *failing)
        })
    };
    Ok(asked.iter().map(outcome).collect())
}

fn permitted(
    follower: &Follower<'_>,
    state: &ClusterState,
    asked: &[Preflight],
) -> Result<BTreeSet<Preflight>> {
    follower.require_listing()?;
    // A refusal is audited, so the permission is looked at only if it is needed.
    let sees_definitions = asked
        .iter()
        .any(|preflight| preflight.kind.about() == About::Definitions)
        && follower.require_definitions().is_ok();
    let is_permitted = |preflight: &&Preflight| match preflight.kind.about() {
        About::Cluster => true,
        About::Index => follower.lists(state, &preflight.subject),
        About::Document => follower.require(CHANGES, &preflight.subject).is_ok(),
        About::Definitions => sees_definitions,
    };
    Ok(asked.iter().filter(is_permitted).cloned().collect())
}

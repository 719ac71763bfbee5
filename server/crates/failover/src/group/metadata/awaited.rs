//! Ends the leader's wait for a follower index that this cluster does not have.
//!
//! A clone of this cluster has made that follower index, or the cluster was restored from disks
//! that predate it. Until the wait ends, writes fail and this cluster is not an in-sync standby.
//! But the index may have been promoted, and then the wait is what fences the leader. So only a
//! cluster that the voters or an operator have marked as authoritative ends it.

use super::watch::{LeaderIndex, LeaderState};
use crate::group::synchronous;
use std::collections::BTreeSet;
use tandem_common::env::clock;
use tandem_common::{Context, IndexUuid, Result};
use tandem_following::CcrServices;
use tandem_proto::history::ShardRef;
use tandem_state::ClusterState;
use tandem_state::groups::Group;
use tandem_state::retired::RetiredReason;

/// For how long an operator's choice of this cluster counts without voters. It says nothing about a
/// copy that is started later.
const KEPT_FOR_MILLIS: u64 = 60_000;

/// Asks the leader to stop waiting for such indices. If this cluster is not chosen, returns the
/// name of one of their leader indices instead.
///
/// # Errors
/// The leader does not agree, or this cluster has no cluster manager.
#[tandem_common::boxed]
pub(super) async fn give_up_absent(
    services: &CcrServices,
    context: &Context,
    group: &Group,
    there: &LeaderState,
) -> Result<Option<String>> {
    if absent(&services.cluster.state(), group, there).is_empty() {
        return Ok(None);
    }

    // A deposed cluster manager would not know the indices that its successor has made.
    let state = services.cluster.read_index(context).await?;
    for (listed, follower) in absent(&state, group, there) {
        if !is_chosen(&state, group) && !is_own(&state, follower) {
            return Ok(Some(listed.name.clone()));
        }
        synchronous::give_up(
            services,
            &group.rule.leader_alias,
            listed.shard_ref(group),
            follower.to_owned(),
        )
        .await?;
    }
    Ok(None)
}

/// Whether a new follower of the index `leader` may end its wait for the index `follower`.
pub(super) fn may_replace(
    state: &ClusterState,
    group: &Group,
    leader: &IndexUuid,
    follower: &str,
) -> bool {
    if is_promoted(state, follower) {
        return false;
    }
    // Nothing else is left of a member that was promoted alone and deleted.
    let was_promoted = group.has_promoted(leader);
    was_promoted || is_own(state, follower) || is_chosen(state, group)
}

/// Returns the awaited indices that are `removed`, each with its leader index: no later plan could
/// tell that they were here. Absent ones count too for the leader indices `begun_by_choice`, which
/// an operator or the voters have just told this cluster to follow.
pub(super) fn gone(
    state: &ClusterState,
    group: &Group,
    there: &LeaderState,
    removed: &[(IndexUuid, Option<RetiredReason>)],
    begun_by_choice: &BTreeSet<&IndexUuid>,
) -> Vec<(String, ShardRef)> {
    let mut gone = Vec::new();
    for listed in &there.indices {
        for follower in listed.awaited.iter().chain(&listed.also_awaited) {
            let is_removed = removed.iter().any(|(uuid, _)| uuid.as_str() == follower);
            if is_removed || (begun_by_choice.contains(&listed.uuid) && is_absent(state, follower))
            {
                gone.push((follower.clone(), listed.shard_ref(group)));
            }
        }
    }
    gone
}

/// Whether an awaited index is in this cluster, or has left the entry of its replication.
fn is_own(state: &ClusterState, follower: &str) -> bool {
    let follower = IndexUuid(follower.to_owned());
    state.index_by_uuid(&follower).is_some()
        || state
            .replications
            .values()
            .any(|entry| entry.follower_uuid == follower)
}

/// Returns the followed leader indices whose writes wait for an index that is not here, each with
/// the UUID of that index.
fn absent<'a>(
    state: &ClusterState,
    group: &Group,
    there: &'a LeaderState,
) -> Vec<(&'a LeaderIndex, &'a str)> {
    let members = state
        .replications
        .iter()
        .filter(|(name, entry)| group.would_start(name, entry));
    let followed: BTreeSet<&IndexUuid> = members.map(|(_, entry)| &entry.leader_uuid).collect();
    let listed = there
        .indices
        .iter()
        .filter(|listed| followed.contains(&listed.uuid));
    let awaited = listed.flat_map(|listed| {
        listed
            .awaited
            .iter()
            .chain(&listed.also_awaited)
            .map(move |uuid| (listed, uuid.as_str()))
    });
    awaited.filter(|(_, uuid)| is_absent(state, uuid)).collect()
}

/// Whether the leader waits for an index that is no member. Neither the leader nor a member would
/// report that it is deleted.
pub(super) fn has_outsider(state: &ClusterState, group: &Group, there: &LeaderState) -> bool {
    let members: BTreeSet<&str> = state
        .followers_of(group)
        .into_iter()
        .map(|(_, entry)| entry.follower_uuid.as_str())
        .collect();
    let mut awaited = there
        .indices
        .iter()
        .flat_map(|listed| listed.awaited.iter().chain(&listed.also_awaited));
    awaited.any(|follower| !follower.is_empty() && !members.contains(follower.as_str()))
}

fn is_promoted(state: &ClusterState, follower: &str) -> bool {
    state
        .live_index(&IndexUuid(follower.to_owned()))
        .is_some_and(|index| state.is_leader_index(index))
}

/// Whether an awaited index has been made, and is retired or not in this cluster.
pub(super) fn is_absent(state: &ClusterState, follower: &str) -> bool {
    !follower.is_empty() && state.live_index(&IndexUuid(follower.to_owned())).is_none()
}

/// Whether the leadership record names this incarnation or, if it names none, an operator has just
/// marked this cluster as authoritative.
fn is_chosen(state: &ClusterState, group: &Group) -> bool {
    match state.candidacy(&group.name).and_then(|candidacy| {
        candidacy
            .record()
            .incarnations
            .get(candidacy.me)
            .map(|named| named.mark.id)
    }) {
        Some(id) => id == state.incarnations.current().id,
        None => clock::wall_millis().abs_diff(state.incarnations.kept_millis) < KEPT_FOR_MILLIS,
    }
}

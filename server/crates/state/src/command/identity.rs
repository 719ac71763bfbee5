//! Gives a copy of a cluster an identity of its own, and takes away all by which it would act on
//! other clusters or in their name.

use super::nodes::unassign_all;
use super::{Facts, StopReplication, delay, groups};
use crate::{ClusterState, UnassignedReason};
use std::sync::Arc;
use tandem_common::settings::catalogue::{
    ALLOWED_FORWARDERS, ALLOWED_REQUEST_FORWARDERS, MAY_HOLD_WRITES, STANDBY_ALLOWED_CLUSTERS,
    SYNCHRONOUS_FOLLOWERS,
};
use tandem_common::{PrimaryTerm, Settings};

/// The prefix of the settings that define connections.
const CONNECTIONS: &str = "cluster.remote.";
/// Added to the primary term of a follower, whose translog has terms of its leader that the state
/// does not know. It covers a million promotions.
const TERM_LEAP: u64 = 1 << 40;

/// Returns the settings without connections to other clusters, and without consents to them.
pub fn without_connections(settings: &Settings) -> Settings {
    let consents = [
        MAY_HOLD_WRITES.key,
        ALLOWED_FORWARDERS.key,
        ALLOWED_REQUEST_FORWARDERS.key,
        STANDBY_ALLOWED_CLUSTERS.key,
    ];
    let others = settings
        .iter()
        .filter(|(key, _)| !key.starts_with(CONNECTIONS) && !consents.contains(key));
    others
        .map(|(key, value)| (key.to_owned(), value.clone()))
        .collect()
}

/// Turns the state into that of the cluster `uuid`, which has no nodes yet.
pub fn take_identity(state: &mut ClusterState, uuid: &str, facts: &mut Facts) {
    uuid.clone_into(&mut state.cluster_uuid);
    state.incarnations = Arc::default();
    state.disks.clear();
    state.disk_usage.clear();
    state.faulty_disks.clear();
    state.unsafe_bootstrap = None;
    for node in std::mem::take(&mut state.nodes).keys() {
        unassign_all(
            state,
            node,
            UnassignedReason::NodeRestarting,
            "the cluster has taken a new identity",
            facts,
        );
    }
    end_replication(state, facts);
    for settings in [
        &mut state.persistent,
        &mut state.transient,
        &mut state.configured,
    ] {
        *settings = without_connections(settings);
    }
    if let Some(document) = &mut state.security {
        let document = Arc::make_mut(document);
        (document.trust, document.version) = (Default::default(), document.version + 1);
    }
    state.notification_channels.clear();
    state.unsent_events.clear();
    super::archive::leave_to_original(state);
    let lifecycle = Arc::make_mut(&mut state.lifecycle);
    lifecycle.policies.clear();
    lifecycle.managed.clear();
    let snapshots = Arc::make_mut(&mut state.snapshots);
    snapshots.policies.clear();
    snapshots.executions.clear();
    snapshots.running.clear();
    snapshots.deletions.clear();
    for repository in snapshots
        .repositories
        .values_mut()
        .filter(|repository| repository.kind != "url")
    {
        Arc::make_mut(repository).settings.set("readonly", "true");
    }
}

/// Makes every follower a regular index, and ends whatever waits for another cluster.
fn end_replication(state: &mut ClusterState, facts: &mut Facts) {
    let promotion = delay::promote_held(state, facts);
    for name in state.replications.keys().cloned().collect::<Vec<_>>() {
        let shards = state
            .indices
            .get(&name)
            .map(|index| index.shards.as_slice())
            .unwrap_or_default();
        let highest = shards
            .iter()
            .map(|shard| shard.primary_term.0)
            .max()
            .unwrap_or(0);
        let histories = shards.iter().map(|_| facts.history_id()).collect();
        let highest_op_term = PrimaryTerm(highest + TERM_LEAP);
        let term_offset = facts.number();
        // This fails only if the entry is gone already.
        let _ = StopReplication {
            follower_index: name,
            histories,
            highest_op_term,
            term_offset,
        }
        .apply(state);
    }
    promotion.finish(state);
    state.follow_rules.clear();
    state.leader_positions.clear();
    state.groups.clear();
    state.pair_removal = None;
    state.known_remotes.clear();
    state.kept_open.clear();
    state.last_readiness.clear();
    state.promotions = Arc::default();
    state.pushes.clear();
    state.migrations.clear();
    (state.synchronous, state.leads, state.operations) = Default::default();
    groups::resume_write_aliases(state);
    for index in state
        .indices
        .values_mut()
        .filter(|index| index.settings.get(SYNCHRONOUS_FOLLOWERS.key).is_some())
    {
        let index = Arc::make_mut(index);
        Arc::make_mut(&mut index.settings).remove(SYNCHRONOUS_FOLLOWERS.key);
        index.settings_version += 1;
    }
}

//! Nodes join and leave. When a restarted node joins, its previous process is treated as lost.

use super::{Facts, ingest, replicas, take_identity};
use crate::allocation::{Scope, allocate};
use crate::{ClusterState, DiscoveryNode, FEATURE_LEVEL, Unassigned, UnassignedReason};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::settings::catalogue::NODE_LEFT_DELAY;
use tandem_common::{IndexUuid, NodeId, Result, SessionId, Settings, feature_level, planted};

/// A node has joined.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NodeJoined {
    /// The joining node.
    pub node: DiscoveryNode,
    /// The cluster's name.
    pub cluster_name: String,
    /// The UUID to give the cluster if it has none yet.
    pub cluster_uuid_if_new: String,
    /// Whether this is a full cluster restart: the node has just started, is the cluster manager,
    /// and found no surviving member.
    #[serde(default)]
    pub full_restart: bool,
    /// The incarnation that the cluster begins, unless it has begun it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub incarnation: Option<NewIncarnation>,
    /// The UUID that a copy of a cluster takes, unless it has taken it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub new_identity: Option<String>,
}

/// An incarnation that begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct NewIncarnation {
    /// Its id.
    pub id: u64,
    /// Whether the data folder of the cluster manager is a copy.
    pub is_copied: bool,
    /// Whether all other members have kept running.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_restart_of_one: bool,
}

/// A node's process has become unreachable.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NodeLeft {
    /// The node.
    pub node: NodeId,
    /// The session of the lost process. The command is ignored if the node has rejoined with
    /// another session.
    pub session: SessionId,
    /// The human-readable reason.
    pub reason: String,
}

impl NodeJoined {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        state.check_feature_level(&self.node)?;
        if let Some(uuid) = self
            .new_identity
            .as_ref()
            .filter(|uuid| **uuid != state.cluster_uuid)
        {
            take_identity(state, uuid, facts);
        }
        if state.cluster_uuid.is_empty() {
            state.cluster_uuid = self.cluster_uuid_if_new.clone();
        }
        state.cluster_name = self.cluster_name.clone();
        let known = state.nodes.get(&self.node.id).map(|known| known.session);
        if known != Some(self.node.session) {
            unassign_all(
                state,
                &self.node.id,
                UnassignedReason::NodeRestarting,
                "a new process of the node has joined",
                facts,
            );
        }
        // A node joins only while its disk works.
        state
            .faulty_disks
            .retain(|node, disk| *node != self.node.id || !disk.fault.is_outage());
        state.nodes.insert(self.node.id.clone(), self.node.clone());
        let level_before = state.feature_level;
        state.feature_level = state
            .nodes
            .values()
            .map(|node| node.feature_level)
            .min()
            .unwrap_or(FEATURE_LEVEL);
        if level_before < feature_level::INGEST_PIPELINES
            && state.feature_level >= feature_level::INGEST_PIPELINES
        {
            ingest::await_named_pipelines(state);
        }
        if level_before < feature_level::USED_FOLDERS
            && state.feature_level >= feature_level::USED_FOLDERS
        {
            let snapshots = Arc::make_mut(&mut state.snapshots);
            snapshots.inherited_folders = snapshots.folders_in_doubt();
        }
        if level_before < feature_level::OVERRIDES_BY_CLUSTER
            && state.feature_level >= feature_level::OVERRIDES_BY_CLUSTER
        {
            crate::overrides::begin_keeping(state);
        }
        if state.feature_level >= feature_level::INCARNATIONS {
            self.begin_incarnation(state);
        }
        if self.full_restart {
            state.transient = Settings::new();
        }
        // The node's data is back, so retry the copies that failed on it.
        for copy in state.copies_mut() {
            copy.failed_moves = 0;
            if let Some(why) = copy
                .unassigned
                .as_mut()
                .filter(|why| why.last_node.as_ref() == Some(&self.node.id))
            {
                why.failed_attempts = 0;
            }
        }
        replicas::expand_all(state, facts);
        allocate(state, facts, Scope::All);
        Ok(())
    }

    fn begin_incarnation(&self, state: &mut ClusterState) {
        let first = state.incarnations.is_empty().then_some(NewIncarnation {
            id: self.node.session.0,
            is_copied: false,
            is_restart_of_one: false,
        });
        let Some(new) = self.incarnation.or(first) else {
            return;
        };
        let ended = state.incarnations.current();
        let incarnations = Arc::make_mut(&mut state.incarnations);
        incarnations.begin(new.id, state.version);
        if new.is_copied {
            incarnations.copied = incarnations.current().number;
        }

        if incarnations.current() != ended && !new.is_restart_of_one {
            state.ask_standby_after_start();
        }
    }
}

impl NodeLeft {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        if state
            .nodes
            .get(&self.node)
            .is_none_or(|known| known.session != self.session)
        {
            return Ok(());
        }
        state.nodes.remove(&self.node);
        state.disks.remove(&self.node);
        unassign_all(
            state,
            &self.node,
            UnassignedReason::NodeLeft,
            &self.reason,
            facts,
        );
        replicas::expand_all(state, facts);
        allocate(state, facts, Scope::All);
        Ok(())
    }
}

/// Unassigns all copies on a node. The in-sync sets do not change.
pub(super) fn unassign_all(
    state: &mut ClusterState,
    node: &NodeId,
    reason: UnassignedReason,
    details: &str,
    facts: &Facts,
) {
    let resumed: BTreeSet<IndexUuid> = state
        .indices
        .values()
        .filter(|index| state.resumes_first_copies(index))
        .map(|index| index.uuid.clone())
        .collect();
    let ClusterState {
        routing, indices, ..
    } = state;
    planted!(GoneCopyForgotten, {
        for index in indices.values_mut().map(Arc::make_mut) {
            let copies = routing
                .get(&index.uuid)
                .map(|routing| routing.shards.as_slice())
                .unwrap_or_default();
            for (shard, copies) in index.shards.iter_mut().zip(copies) {
                let gone = copies
                    .iter()
                    .filter(|copy| copy.node.as_ref() == Some(node))
                    .filter_map(|copy| copy.allocation_id.as_ref());
                shard
                    .in_sync
                    .retain(|id| !gone.clone().any(|gone| gone == id));
            }
        }
    });
    for index in indices.values() {
        let Some(routing) = routing.get_mut(&index.uuid).map(Arc::make_mut) else {
            continue;
        };
        let delay = delay_millis(&index.settings);
        for (copies, shard) in routing.shards.iter_mut().zip(&index.shards) {
            let is_first_copy = shard.in_sync.is_empty() && resumed.contains(&index.uuid);
            // Drop the relocation targets on this node; their sources stay. `allocate` drops the
            // targets whose source was on this node.
            copies.retain(|copy| copy.relocates.is_none() || copy.node.as_ref() != Some(node));
            for copy in copies
                .iter_mut()
                .filter(|copy| copy.node.as_ref() == Some(node))
            {
                // To wait for longer than the copy has taken so far would cost more than to begin
                // it anew.
                let delay = match &copy.unassigned {
                    Some(before) if is_first_copy => {
                        (facts.at_millis - before.at_millis).clamp(0, delay)
                    }
                    _ => delay,
                };
                let delayed_until = Some(facts.at_millis + delay);
                copy.unassign(Unassigned {
                    details: details.to_owned(),
                    delayed_until,
                    ..Unassigned::new(reason, facts.at_millis)
                });
            }
        }
    }
}

/// Returns how long the replicas of a lost node stay unassigned. Every release treats -1 as the
/// default.
pub(super) fn delay_millis(settings: &Settings) -> i64 {
    let delays = [
        NODE_LEFT_DELAY.get(settings),
        NODE_LEFT_DELAY.default_value(),
    ];
    delays
        .into_iter()
        .find_map(|delay| i64::try_from(delay?.as_millis()).ok())
        .unwrap_or_default()
}

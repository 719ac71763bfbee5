//! The steps by which one cluster leaves its pair.

use super::{DeleteGroup, OpenedIndex, PromoteGroup, stale};
use crate::ClusterState;
use crate::command::trust::TrustCommand;
use crate::command::{Facts, FenceRelease, UpdateClusterSettings, synchronous};
use crate::groups::Group;
use crate::pair_removal::PairRemoval;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::settings::catalogue::CLUSTER_READ_ONLY;
use tandem_common::{IndexUuid, PrimaryTerm, Result};

/// A step of the removal of a pair.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum RemovePair {
    /// Stores the record of the removal, or drops that of one which is given up.
    Record(Option<Arc<PairRemoval>>),
    /// Drops the group. A standby becomes a read-only copy in the same step, so it never acts as a
    /// second leader.
    Detach {
        /// On a standby: the highest op term of each member.
        op_terms: BTreeMap<IndexUuid, PrimaryTerm>,
        /// Why it may lift a write fence.
        release: Option<FenceRelease>,
    },
    /// Removes connections, allowlist entries and trust, and drops the record.
    Unlink(UpdateClusterSettings, Option<TrustCommand>),
}

impl RemovePair {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        match self {
            Self::Record(removal) => state.pair_removal.clone_from(removal),
            Self::Detach { op_terms, .. } => detach(state, facts, op_terms)?,
            Self::Unlink(settings, trust) => {
                if let Some(group) = state.standby_group() {
                    return Err(stale(&group.name));
                }
                settings.apply(state, facts)?;
                if let Some(trust) = trust {
                    trust.apply(state, facts)?;
                }
                if let Some(removal) = state.pair_removal.take() {
                    forget_peer(state, &removal);
                }
            }
        }
        Ok(())
    }
}

fn detach(
    state: &mut ClusterState,
    facts: &mut Facts,
    op_terms: &BTreeMap<IndexUuid, PrimaryTerm>,
) -> Result<()> {
    let Some(group) = state.standby_group().cloned() else {
        return Ok(());
    };
    // A failover may have swapped the roles since the removal was planned.
    if !state.pair_removal.as_ref().is_some_and(|removal| {
        removal.peer.uuid == group.peer.uuid && removal.is_standby == group.is_followed()
    }) {
        return Err(stale(&group.name));
    }
    if group.is_followed() {
        stop_following(state, facts, &group, op_terms)?;
        make_read_only(state);
    }
    DeleteGroup {
        group: group.name.clone(),
        release: None,
    }
    .apply(state)?;
    state.last_readiness.remove(&Group::rule_name(&group.name));
    let drills = Arc::make_mut(&mut state.drills);
    drills.schedules.remove(&group.name);
    drills.of_leaders.remove(&group.name);
    Ok(())
}

/// Makes the members regular indices without a lifecycle policy. No promotion is recorded, because
/// they take no writes.
fn stop_following(
    state: &mut ClusterState,
    facts: &mut Facts,
    group: &Group,
    op_terms: &BTreeMap<IndexUuid, PrimaryTerm>,
) -> Result<()> {
    let mut indices = Vec::new();
    for index in state
        .members_of(group)
        .into_iter()
        .filter(|index| state.can_be_promoted(index))
    {
        let highest_op_term = *op_terms
            .get(&index.uuid)
            .ok_or_else(|| stale(&group.name))?;
        indices.push(OpenedIndex {
            uuid: index.uuid.clone(),
            highest_op_term,
        });
    }
    let promotion = PromoteGroup {
        group: group.name.clone(),
        epoch: group.epoch,
        indices,
        whole: true,
        ..PromoteGroup::default()
    };
    promotion.apply(state, facts)?;
    for OpenedIndex { uuid, .. } in promotion.indices {
        synchronous::forget_index(state, &uuid);
        let lifecycle = Arc::make_mut(&mut state.lifecycle);
        lifecycle.managed.remove(&uuid);
        lifecycle.removed.insert(uuid);
    }
    Ok(())
}

/// Blocks clients, and keeps this cluster out of the repositories that it has taken from its
/// leader.
fn make_read_only(state: &mut ClusterState) {
    state.persistent.set(CLUSTER_READ_ONLY.key, "true");
    state.transient.remove(CLUSTER_READ_ONLY.key);
    // The archive and its key are the leader's.
    state.archive = Arc::default();
    let snapshots = Arc::make_mut(&mut state.snapshots);
    for policy in snapshots.policies.values_mut() {
        Arc::make_mut(policy).enabled_millis = None;
    }
    for repository in snapshots
        .repositories
        .values_mut()
        .filter(|repository| repository.kind != "url")
    {
        Arc::make_mut(repository).settings.set("readonly", "true");
    }
}

/// Drops what only a rejoin of the other cluster, or its next report, would use.
fn forget_peer(state: &mut ClusterState, removal: &PairRemoval) {
    let operations = Arc::make_mut(&mut state.operations);
    operations.definitions.retain(|(cluster, definition)| {
        *cluster != removal.peer.name || !definition.group.options.standby
    });
    if !removal.keeps_link {
        Arc::make_mut(&mut state.promotions)
            .splits
            .retain(|_, split| split.peer.uuid != removal.peer.uuid);
        state
            .last_readiness
            .retain(|alias, _| !removal.peer_aliases.contains(alias));
    }
}

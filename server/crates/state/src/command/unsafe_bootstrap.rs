//! Makes the state of one surviving node that of a whole cluster.
//!
//! The cluster keeps its UUID, so that its pair and its archive still know it. It may lack anything
//! that the lost nodes had committed, so to other clusters it is an old copy.

use super::Facts;
use super::nodes::unassign_all;
use super::shards::random_term_in_next_block;
use crate::groups::Group;
use crate::lead::LEAD_BLOCK;
use crate::{ClusterState, UnassignedReason};
use serde::{Deserialize, Serialize};
use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::Arc;
use tandem_common::error::BlockReason;
use tandem_common::wording::named_group;
use tandem_common::{Error, Result};

/// Separates the UUID of a cluster from the id of its last unsafe bootstrap.
const SEPARATOR: char = '/';

/// The last unsafe bootstrap of a cluster.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnsafeBootstrap {
    /// Random.
    pub id: u64,
    /// The groups that the cluster led then. Each takes no writes until it follows, or an operator
    /// keeps this cluster.
    pub unvalidated_groups: BTreeSet<String>,
}

/// Returns the cluster UUID in a [membership id](ClusterState::membership_id).
pub fn cluster_uuid_in(membership_id: &str) -> &str {
    membership_id
        .split_once(SEPARATOR)
        .map_or(membership_id, |(uuid, _)| uuid)
}

/// Turns the state into that of a cluster that has no nodes yet, and refuses those that it had.
pub fn apply(state: &mut ClusterState, facts: &mut Facts) {
    for node in std::mem::take(&mut state.nodes).keys() {
        unassign_all(
            state,
            node,
            UnassignedReason::NodeLeft,
            "the cluster was bootstrapped from one node",
            facts,
        );
    }
    state.disks.clear();
    state.disk_usage.clear();
    state.faulty_disks.clear();
    state.voting_exclusions.clear();
    // Other copies and followers may have seen terms that this node has missed.
    for index in state.indices.values_mut() {
        for shard in Arc::make_mut(index)
            .shards
            .iter_mut()
            .filter(|shard| !shard.in_sync.is_empty())
        {
            shard.primary_term = random_term_in_next_block(shard.primary_term, facts.number());
        }
    }
    let id = facts.number();
    let incarnations = Arc::make_mut(&mut state.incarnations);
    incarnations.begin(id, state.version);
    incarnations.copied = incarnations.current().number;
    let leads = Arc::make_mut(&mut state.leads);
    for lead in leads.groups.values_mut().map(Arc::make_mut) {
        lead.is_unvalidated = lead.is_enforced
            && leads
                .votes
                .get(&lead.id)
                .is_some_and(|vote| vote.record.holder == state.cluster_uuid);
        lead.is_claimed = false;
    }
    let unvalidated_groups = state
        .groups
        .values()
        .filter(|group| !group.is_followed())
        .map(|group| group.name.clone())
        .collect();
    state.unsafe_bootstrap = Some(UnsafeBootstrap {
        id,
        unvalidated_groups,
    });
}

/// Forgets the groups that this cluster no longer claims to lead.
pub(super) fn release_followed_groups(state: &mut ClusterState) {
    if let Some(bootstrap) = &mut state.unsafe_bootstrap {
        bootstrap.unvalidated_groups.retain(|name| {
            state
                .groups
                .get(name)
                .is_some_and(|group| !group.is_followed())
        });
    }
}

/// Lets this cluster lead with the data that it has.
pub(super) fn revalidate(state: &mut ClusterState) {
    let Some(bootstrap) = &mut state.unsafe_bootstrap else {
        return;
    };
    bootstrap.unvalidated_groups.clear();
    for lead in Arc::make_mut(&mut state.leads).groups.values_mut() {
        Arc::make_mut(lead).is_unvalidated = false;
    }
}

impl ClusterState {
    /// Returns what the nodes of this cluster know each other by: its UUID, and the id of its last
    /// unsafe bootstrap.
    pub fn membership_id(&self) -> Cow<'_, str> {
        match &self.unsafe_bootstrap {
            Some(bootstrap) => {
                format!("{}{SEPARATOR}{:016x}", self.cluster_uuid, bootstrap.id).into()
            }
            None => self.cluster_uuid.as_str().into(),
        }
    }

    /// Returns why a group takes no writes after an unsafe bootstrap. Once the other cluster has
    /// won an election, the lease says why.
    pub fn unvalidated_reason(&self, group: &Group) -> Option<String> {
        let is_unvalidated = self
            .unsafe_bootstrap
            .as_ref()?
            .unvalidated_groups
            .contains(&group.name)
            && self
                .candidacy(&group.name)
                .is_none_or(|candidacy| candidacy.is_holder() || !self.enforces_lead(candidacy));
        is_unvalidated.then(|| {
            format!(
                "{} may lack acknowledged writes after an unsafe bootstrap; fail over to cluster [{}], or accept that \
                 with `tandem replication keep`",
                named_group(&group.name),
                group.peer.name
            )
        })
    }

    /// Checks that the index `name` is in no group that waits to be revalidated.
    ///
    /// # Errors
    /// The block [`LEAD_BLOCK`].
    pub fn check_validated(&self, name: &str) -> Result<()> {
        let Some(bootstrap) = &self.unsafe_bootstrap else {
            return Ok(());
        };
        let groups = bootstrap
            .unvalidated_groups
            .iter()
            .filter_map(|group| self.groups.get(group));
        let mut covering = groups.filter(|group| {
            self.indices
                .get(name)
                .map_or_else(|| group.covers_name(name), |index| group.covers(index))
        });
        let Some(description) = covering.find_map(|group| self.unvalidated_reason(group)) else {
            return Ok(());
        };
        let block = BlockReason {
            id: LEAD_BLOCK,
            description,
            status_name: "SERVICE_UNAVAILABLE".into(),
            leader: None,
        };
        Err(Error::ClusterBlock {
            index: Some(name.to_owned()),
            blocks: vec![block],
            status: 503,
        })
    }
}

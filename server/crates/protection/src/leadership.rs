//! Whether this cluster leads a group.

use crate::observations::NodeLease;
use tandem_common::wording::named_group;
use tandem_state::ClusterState;
use tandem_state::groups::Group;
use tandem_state::lead::{Blocked, Candidacy};

/// The role of a node's cluster in a group, at this instant.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Leadership {
    Leading,
    Following,
    /// It has won the election, and has no lease yet. Or it has just started, and has yet to ask
    /// its standby.
    TakingOver,
    /// It has stopped its writes for a switchover.
    HandingOver,
    /// The voters do not renew its lease, or this node has no cluster manager.
    NoQuorum,
    /// The other cluster leads, and this one does not follow yet.
    Deposed,
}

impl Leadership {
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Leading => "leading",
            Self::Following => "following",
            Self::TakingOver => "taking_over",
            Self::HandingOver => "handing_over",
            Self::NoQuorum => "no_quorum",
            Self::Deposed => "deposed",
        }
    }

    /// Returns the role that the leader lease alone gives, whether or not writes depend on it.
    pub(crate) fn by_lease(candidacy: Candidacy<'_>, group: &Group, lease: NodeLease) -> Self {
        match lease.leader_lease {
            Ok(_) => Self::Leading,
            Err(Blocked::LedElsewhere) if group.is_followed() => Self::Following,
            Err(Blocked::LedElsewhere) => Self::Deposed,
            Err(Blocked::Yielding) => Self::HandingOver,
            Err(Blocked::Opening) if candidacy.open_epoch().is_err() => Self::TakingOver,
            Err(Blocked::Opening | Blocked::Expired | Blocked::StandbyInSync) => Self::NoQuorum,
        }
    }
}

pub fn assess(state: &ClusterState, group: &Group, lease: NodeLease) -> Leadership {
    refusal(state, group, lease).map_or(Leadership::Leading, |(leadership, _)| leadership)
}

/// Returns the role of a cluster that does not lead, and the reason for clients.
pub fn refusal(
    state: &ClusterState,
    group: &Group,
    lease: NodeLease,
) -> Option<(Leadership, String)> {
    let name = &group.name;
    let peer = &group.peer.name;
    if let Some(reason) = state.unvalidated_reason(group) {
        Some((Leadership::NoQuorum, reason))
    } else if let Some((_, reason)) = group.replacement_refusal() {
        Some((
            if group.is_replaced() {
                Leadership::Deposed
            } else {
                Leadership::TakingOver
            },
            reason,
        ))
    } else if let Some(candidacy) = state
        .candidacy(name)
        .filter(|candidacy| state.enforces_lead(*candidacy))
        && let Err(blocked) = lease.leader_lease
    {
        Some((
            Leadership::by_lease(candidacy, group, lease),
            candidacy.explain(blocked),
        ))
    } else if group.is_followed() {
        Some((
            Leadership::Following,
            format!("{} is led by cluster [{peer}]", named_group(name)),
        ))
    } else if state
        .operations
        .running()
        .any(|operation| operation.is_fence() && operation.scope.group() == Some(name))
    {
        Some((
            Leadership::HandingOver,
            format!(
                "{} is being handed over to cluster [{peer}]",
                named_group(name)
            ),
        ))
    } else if lease.has_cluster_manager {
        None
    } else {
        Some((
            Leadership::NoQuorum,
            "this node has no cluster manager".to_owned(),
        ))
    }
}

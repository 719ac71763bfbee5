//! Limits the concurrent recoveries of a node, to leave capacity for client requests.

use super::{LazyDecision, no, throttle, yes};
use crate::UnassignedReason;
use crate::allocation::routing_nodes::{NodeView, RoutingNodes, Subject, holds_up_restore};
use crate::allocation::rules::Rules;
use crate::recovery_order::RestoreWave;
use tandem_common::settings::catalogue::{
    CONCURRENT_RECOVERIES, INCOMING_RECOVERIES, INITIAL_PRIMARIES, INITIAL_REPLICAS,
    OUTGOING_RECOVERIES,
};

/// The numbers of recoveries at which a copy is throttled.
#[derive(Clone, Copy)]
pub(crate) enum RecoveryLimit {
    /// A primary is opened or created.
    Initial(usize),
    /// A primary is restored or bootstrapped.
    Copied {
        limit: usize,
        wave: Option<RestoreWave>,
    },
    /// A copy recovers from its primary, whose node has the position `source` among the data nodes.
    Peer {
        source: usize,
        incoming: usize,
        outgoing: usize,
    },
}

impl RecoveryLimit {
    /// Returns `None` if the copy has no primary to recover from.
    pub(crate) fn of(routing_nodes: &RoutingNodes, subject: &Subject<'_>) -> Option<Self> {
        if is_initial_primary(subject) {
            let limit = routing_nodes.rules.initial_primaries;
            return Some(match subject.copy.rank {
                Some(_) => Self::Copied {
                    limit,
                    wave: wave_of(subject),
                },
                None => Self::Initial(limit),
            });
        }
        let primary = subject.primary_node()?;
        let (incoming, outgoing) = peer_limits(&routing_nodes.rules, subject);
        Some(Self::Peer {
            source: routing_nodes.nodes.keys().position(|id| id == primary)?,
            incoming,
            outgoing,
        })
    }

    /// Whether the decider throttles the copy on `node`. `nodes` are the data nodes in the order of
    /// their ids.
    pub(crate) fn is_reached(self, node: &NodeView, nodes: &[&NodeView]) -> bool {
        match self {
            Self::Initial(limit) => node.initial_primaries >= limit,
            Self::Copied { limit, wave } => {
                competing_copies(node, wave) >= limit
                    || (wave == Some(RestoreWave::Rest)
                        && nodes.iter().any(|node| node.first_wave > 0))
            }
            Self::Peer {
                source,
                incoming,
                outgoing,
            } => node.incoming >= incoming || nodes[source].outgoing >= outgoing,
        }
    }
}

fn is_initial_primary(subject: &Subject<'_>) -> bool {
    subject.copy.primary && !subject.copy.is_assigned()
}

/// Returns the copies of a node that a primary of `wave` must wait for. One of the first wave that
/// has lost its node does not queue behind the older indices that have begun meanwhile.
fn competing_copies(node: &NodeView, wave: Option<RestoreWave>) -> usize {
    if wave == Some(RestoreWave::First) {
        node.first_wave
    } else {
        node.copied_primaries
    }
}

/// A copy of the first wave that has failed belongs to none.
fn wave_of(subject: &Subject<'_>) -> Option<RestoreWave> {
    subject
        .copy
        .rank?
        .wave
        .filter(|wave| *wave == RestoreWave::Rest || holds_up_restore(subject.copy))
}

fn is_of_new_index(subject: &Subject<'_>) -> bool {
    !subject.copy.is_assigned()
        && subject
            .copy
            .unassigned
            .as_ref()
            .is_some_and(|why| why.reason == UnassignedReason::IndexCreated)
}

/// Returns the limits of incoming and of outgoing recoveries.
fn peer_limits(rules: &Rules, subject: &Subject<'_>) -> (usize, usize) {
    if is_of_new_index(subject) {
        (rules.initial_replicas, rules.initial_replicas)
    } else {
        (rules.incoming, rules.outgoing)
    }
}

pub(super) fn allocate<'a>(
    routing_nodes: &'a RoutingNodes,
    subject: &'a Subject<'a>,
    node: &'a NodeView,
) -> LazyDecision<'a> {
    let rules = &routing_nodes.rules;
    if is_initial_primary(subject) {
        if wave_of(subject) == Some(RestoreWave::Rest)
            && routing_nodes.nodes.values().any(|node| node.first_wave > 0)
        {
            return throttle(|| "waiting for the indices that are restored first".into());
        }
        let busy = if subject.copy.rank.is_some() {
            competing_copies(node, wave_of(subject))
        } else {
            node.initial_primaries
        };
        let limit = rules.initial_primaries;
        if busy >= limit {
            return throttle(move || {
                format!(
                    "reached the limit of ongoing initial primary recoveries [{limit}], cluster setting [{INITIAL_PRIMARIES}={limit}]"
                )
            });
        }
        return yes(move || format!("below primary recovery limit of [{limit}]"));
    }
    let Some(primary) = subject
        .primary_node()
        .and_then(|id| routing_nodes.nodes.get(id))
    else {
        return no(|| "primary shard for this replica is not yet active".into());
    };
    let new = is_of_new_index(subject);
    let (incoming, outgoing) = peer_limits(rules, subject);
    let key = move |other| if new { INITIAL_REPLICAS } else { other };
    if node.incoming >= incoming {
        return throttle(move || {
            format!(
                "reached the limit of incoming shard recoveries [{incoming}], cluster setting [{}={incoming}] (can also be set via [{}])",
                key(INCOMING_RECOVERIES),
                key(CONCURRENT_RECOVERIES)
            )
        });
    }
    if primary.outgoing >= outgoing {
        return throttle(move || {
            format!(
                "reached the limit of outgoing shard recoveries [{outgoing}] on the node [{}] which holds the primary, cluster setting \
                 [{}={outgoing}] (can also be set via [{}])",
                primary.node.id,
                key(OUTGOING_RECOVERIES),
                key(CONCURRENT_RECOVERIES)
            )
        });
    }
    yes(move || {
        format!(
            "below shard recovery limit of outgoing: [{} < {outgoing}] incoming: [{} < {incoming}]",
            primary.outgoing, node.incoming
        )
    })
}

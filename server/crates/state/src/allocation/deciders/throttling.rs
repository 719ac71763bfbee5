//! Limits the concurrent recoveries of a node, to leave capacity for client requests.

use super::{LazyDecision, no, throttle, yes};
use crate::UnassignedReason;
use crate::allocation::routing_nodes::{NodeView, RoutingNodes, Subject};
use tandem_common::settings::catalogue::{
    CONCURRENT_RECOVERIES, INCOMING_RECOVERIES, INITIAL_PRIMARIES, INITIAL_REPLICAS, OUTGOING_RECOVERIES,
};

pub(super) fn allocate<'a>(routing_nodes: &'a RoutingNodes, subject: &'a Subject<'a>, node: &'a NodeView) -> LazyDecision<'a> {
    let rules = &routing_nodes.rules;
    if subject.copy.primary && !subject.copy.is_assigned() {
        let (busy, limit) = (node.initial_primaries, rules.initial_primaries);
        if busy >= limit {
            return throttle(move || {
                format!("reached the limit of ongoing initial primary recoveries [{limit}], cluster setting [{INITIAL_PRIMARIES}={limit}]")
            });
        }
        return yes(move || format!("below primary recovery limit of [{limit}]"));
    }
    let Some(primary) = subject.primary_node().and_then(|id| routing_nodes.nodes.get(id)) else {
        return no(|| "primary shard for this replica is not yet active".into());
    };
    let new = subject.copy.unassigned.as_ref().is_some_and(|why| why.reason == UnassignedReason::IndexCreated);
    let new = new && !subject.copy.is_assigned();
    let (incoming, outgoing) = if new { (rules.initial_replicas, rules.initial_replicas) } else { (rules.incoming, rules.outgoing) };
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
        format!("below shard recovery limit of outgoing: [{} < {outgoing}] incoming: [{} < {incoming}]", primary.outgoing, node.incoming)
    })
}

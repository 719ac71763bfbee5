//! Spreads the copies of a shard over the values of a node attribute, so that one survives the loss
//! of a rack or zone (`cluster.routing.allocation.awareness`).

use super::{LazyDecision, no, yes};
use crate::IndexMetadata;
use crate::allocation::routing_nodes::{NodeView, RoutingNodes, Subject};
use tandem_common::NodeId;
use tandem_common::settings::catalogue::AWARENESS;

pub(super) fn may_move(routing_nodes: &RoutingNodes, _: &IndexMetadata) -> bool {
    !routing_nodes.rules.awareness.is_empty()
}

pub(super) fn allocate<'a>(
    routing_nodes: &'a RoutingNodes,
    subject: &'a Subject<'a>,
    node: &'a NodeView,
) -> LazyDecision<'a> {
    judge(routing_nodes, subject, node, true)
}

pub(super) fn remain<'a>(
    routing_nodes: &'a RoutingNodes,
    subject: &'a Subject<'a>,
    node: &'a NodeView,
) -> LazyDecision<'a> {
    judge(routing_nodes, subject, node, false)
}

fn judge<'a>(
    routing_nodes: &'a RoutingNodes,
    subject: &'a Subject<'a>,
    node: &'a NodeView,
    moves_there: bool,
) -> LazyDecision<'a> {
    let rules = &routing_nodes.rules;
    if rules.awareness.is_empty() {
        return yes(|| {
            format!(
                "allocation awareness is not enabled, set cluster setting [{AWARENESS}] to enable it"
            )
        });
    }
    for (attribute, &values) in rules.awareness.iter().zip(&routing_nodes.awareness_values) {
        let Some(value) = node.node.attributes.get(attribute) else {
            return no(move || {
                format!(
                    "node does not contain the awareness attribute [{attribute}]; required attributes cluster setting [{AWARENESS}={}]",
                    rules.awareness.join(",")
                )
            });
        };
        let here = |id: &NodeId| {
            routing_nodes
                .nodes
                .get(id)
                .is_some_and(|view| view.node.attributes.get(attribute) == Some(value))
        };
        // A relocating copy counts on its target node.
        let staying = subject
            .copies
            .iter()
            .filter(|copy| copy.target_in(subject.copies).is_none());
        let mut count = staying
            .filter_map(|copy| copy.node.as_ref())
            .filter(|id| here(id))
            .count();
        if moves_there {
            let leaves_here = subject.copy.node.as_ref().is_some_and(here);
            count += usize::from(!leaves_here);
        }
        let configured = 1 + subject.index.number_of_replicas() as usize;
        let most = configured.div_ceil(values.max(1));
        if count > most {
            return no(move || {
                format!(
                    "there are too many copies of the shard allocated to nodes with attribute [{attribute}], there are [{configured}] total \
                     configured shard copies for this shard id and [{values}] total attribute values, expected the allocated shard count per \
                     attribute [{count}] to be less than or equal to the upper bound of the required number of shards per attribute [{most}]"
                )
            });
        }
    }
    yes(|| "node meets all awareness attribute requirements".into())
}

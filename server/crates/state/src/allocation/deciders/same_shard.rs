//! Keeps the copies of a shard on different nodes, so that one node failure cannot lose two of
//! them.

use super::{LazyDecision, no, yes};
use crate::allocation::describe;
use crate::allocation::routing_nodes::{NodeView, RoutingNodes, Subject};

pub(super) fn allocate<'a>(
    _: &'a RoutingNodes,
    subject: &'a Subject<'a>,
    node: &'a NodeView,
) -> LazyDecision<'a> {
    let Some(held) = subject
        .copies
        .iter()
        .find(|copy| copy.node.as_ref() == Some(&node.node.id))
    else {
        return yes(|| "this node does not hold a copy of this shard".into());
    };
    let itself = held.allocation_id == subject.copy.allocation_id && subject.copy.is_assigned();
    no(move || {
        let shard = describe::copy(subject.index, subject.shard, held, subject.copies);
        if itself {
            format!("this shard is already allocated to this node [{shard}]")
        } else {
            format!("a copy of this shard is already allocated to this node [{shard}]")
        }
    })
}

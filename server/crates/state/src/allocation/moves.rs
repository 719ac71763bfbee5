//! Where the copies of an index could move, in a form that a few comparisons can check.
//!
//! While a node drains, thousands of copies wait to leave it. Beside a node that is excluded, or in
//! zones of unequal size, the weights never become even. As for a [`Gate`](super::gate::Gate), the
//! nodes that refuse a copy stay the same until its index changes.

use super::balance::{is_downhill, weight_of};
use super::deciders::{RecoveryLimit, is_full, refuses_at_any_load};
use super::routing_nodes::{NodeView, RoutingNodes, Subject};
use super::rules::Rules;
use super::sizes;
use crate::{IndexMetadata, IndexRouting};

/// The moves of some copies of one index that are not refused for good. Nodes are given by their
/// positions among the data nodes.
pub(super) struct Moves {
    /// The copies of the index that each node has.
    of_index: Vec<usize>,
    copies: Vec<MovesOfCopy>,
}

struct MovesOfCopy {
    from: usize,
    /// For each node, whether it can take the copy.
    to: Vec<bool>,
    limit: RecoveryLimit,
    bytes: u64,
}

impl Moves {
    /// Returns the moves of the started copies that `is_wanted`, or `None` if there are none.
    pub(super) fn of(
        routing_nodes: &RoutingNodes,
        index: &IndexMetadata,
        routing: &IndexRouting,
        is_wanted: impl Fn(&Subject<'_>) -> bool,
    ) -> Option<Self> {
        let nodes = &routing_nodes.nodes;
        let of_index = RoutingNodes::of_index(&routing.shards);
        let of_copy = |subject: Subject<'_>| {
            let from = nodes
                .keys()
                .position(|id| subject.copy.node.as_ref() == Some(id))?;
            let limit = RecoveryLimit::of(routing_nodes, &subject)?;
            let to: Vec<bool> = nodes
                .values()
                .map(|view| !refuses_at_any_load(routing_nodes, &subject, view))
                .collect();
            to.contains(&true).then_some(MovesOfCopy {
                from,
                to,
                limit,
                bytes: sizes::shard_bytes(subject.copies),
            })
        };
        let mut found = Vec::new();
        for (shard, copies) in (0u32..).zip(&routing.shards) {
            let staying = copies
                .iter()
                .filter(|copy| copy.is_started() && copy.target_in(copies).is_none());
            let subjects = staying.map(|copy| Subject {
                index,
                shard,
                copies,
                copy,
                of_index: &of_index,
                by_hand: false,
            });
            found.extend(subjects.filter(&is_wanted).filter_map(of_copy));
        }
        let of_index = nodes
            .keys()
            .map(|id| of_index.get(id).copied().unwrap_or(0))
            .collect();
        (!found.is_empty()).then_some(Self {
            of_index,
            copies: found,
        })
    }

    /// Whether one of the moves can begin now. `nodes` are the data nodes in the order of their
    /// ids.
    pub(super) fn can_begin(&self, rules: &Rules, nodes: &[&NodeView]) -> bool {
        self.can_begin_between(rules, nodes, |_, _| true)
    }

    /// Whether one can begin now that evens out the weights.
    pub(super) fn can_rebalance(&self, rules: &Rules, nodes: &[&NodeView]) -> bool {
        let weight = |node: usize| weight_of(nodes[node].copies, self.of_index[node]);
        self.can_begin_between(rules, nodes, |from, to| {
            is_downhill(weight(from), weight(to))
        })
    }

    fn can_begin_between(
        &self,
        rules: &Rules,
        nodes: &[&NodeView],
        is_useful: impl Fn(usize, usize) -> bool,
    ) -> bool {
        self.copies.iter().any(|copy| {
            let has_room = |view: &NodeView| {
                !copy.limit.is_reached(view, nodes)
                    && !is_full(rules, view)
                    && view.has_room_for(copy.bytes)
            };
            (0..nodes.len())
                .any(|to| copy.to[to] && is_useful(copy.from, to) && has_room(nodes[to]))
        })
    }
}

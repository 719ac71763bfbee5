//! Relocates copies: off nodes where they may not remain, and from heavier to lighter nodes. A relocation adds a target copy, which
//! replaces the source once it has started.
//!
//! Rebalancing terminates because each move lowers the sum of the squares of the nodes' copy counts.

use super::deciders::{Verdict, cluster_may_rebalance, may_allocate, may_force_moves, may_rebalance, may_remain};
use super::routing_nodes::{NodeView, RoutingNodes, Subject};
use crate::facts::Facts;
use crate::{ClusterState, IndexMetadata, IndexRouting, IndexState, ShardRouting};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::NodeId;

/// The weight of each copy on a node, and of each copy of the same index: OpenSearch's balance factors, in hundredths.
const WEIGHT_COPY: i64 = 45;
const WEIGHT_INDEX: i64 = 55;
/// The largest weight difference between balanced nodes (`cluster.routing.allocation.balance.threshold`). Equals the weight of one copy.
const THRESHOLD: i64 = 100;

/// Returns a node's weight for an index, given the index's copy counts per node.
pub(crate) fn weight(view: &NodeView, of_index: &BTreeMap<NodeId, usize>) -> i64 {
    let count = |count: usize| i64::try_from(count).unwrap_or(i64::MAX / 1_000);
    WEIGHT_COPY * count(view.copies) + WEIGHT_INDEX * count(of_index.get(&view.node.id).copied().unwrap_or(0))
}

/// Starts relocating one copy.
pub(crate) fn relocate(
    routing_nodes: &mut RoutingNodes,
    facts: &mut Facts,
    copies: &mut Vec<ShardRouting>,
    of_index: &mut BTreeMap<NodeId, usize>,
    position: usize,
    to: &NodeId,
) {
    let Some(source) = copies.get(position).filter(|copy| copy.is_started()) else { return };
    let target = source.target(to.clone(), facts.allocation_id());
    if let Some(count) = source.node.as_ref().and_then(|from| of_index.get_mut(from)) {
        *count = count.saturating_sub(1);
    }
    *of_index.entry(to.clone()).or_default() += 1;
    copies.push(target.clone());
    routing_nodes.placed(copies, &target);
}

/// Moves copies off nodes where they may not stay.
pub(super) fn move_away(state: &mut ClusterState, routing_nodes: &mut RoutingNodes, facts: &mut Facts) {
    if routing_nodes.nodes.len() < 2 {
        return;
    }
    for_each_index(state, routing_nodes, may_force_moves, |routing_nodes, index, routing| {
        let mut of_index = RoutingNodes::of_index(&routing.shards);
        for shard in 0..routing.shards.len() {
            for position in 0..routing.shards[shard].len() {
                if let Some(to) = relocation_target(routing_nodes, index, &routing.shards, (shard, position), &of_index) {
                    relocate(routing_nodes, facts, &mut Arc::make_mut(routing).shards[shard], &mut of_index, position, &to);
                }
            }
        }
    });
}

/// Returns the target node for a copy that may not remain on its current node.
fn relocation_target(
    routing_nodes: &RoutingNodes,
    index: &IndexMetadata,
    shards: &[Vec<ShardRouting>],
    (shard, position): (usize, usize),
    of_index: &BTreeMap<NodeId, usize>,
) -> Option<NodeId> {
    let copies = &shards[shard];
    let copy = &copies[position];
    if !copy.is_started() || copy.target_in(copies).is_some() {
        return None;
    }
    let number = u32::try_from(shard).unwrap_or(u32::MAX);
    let subject = Subject { index, shard: number, copies, copy, of_index, by_hand: false };
    let view = copy.node.as_ref().and_then(|node| routing_nodes.nodes.get(node))?;
    if may_remain(routing_nodes, &subject, view) {
        return None;
    }
    let mut free: Vec<&NodeView> = routing_nodes.nodes.values().collect();
    free.sort_by_key(|view| weight(view, of_index));
    let to = free.into_iter().find(|view| may_allocate(routing_nodes, &subject, view) == Verdict::Yes);
    to.map(|view| view.node.id.clone())
}

/// Moves copies from heavier to lighter nodes, up to the limit of concurrent rebalances.
pub(super) fn rebalance(state: &mut ClusterState, routing_nodes: &mut RoutingNodes, facts: &mut Facts) {
    let may_move = routing_nodes.rules.concurrent_rebalance.is_none_or(|limit| routing_nodes.relocating < limit);
    if routing_nodes.nodes.len() < 2 || !may_move || !cluster_may_rebalance(routing_nodes) {
        return;
    }
    for_each_index(state, routing_nodes, may_gain, |routing_nodes, index, routing| {
        let mut of_index = RoutingNodes::of_index(&routing.shards);
        while let Some((shard, position, to)) = next_move(routing_nodes, index, routing, &of_index) {
            relocate(routing_nodes, facts, &mut Arc::make_mut(routing).shards[shard], &mut of_index, position, &to);
        }
    });
}

/// Whether two nodes' weights for `index` can differ by more than the threshold, given that a node holds at most one copy per shard.
fn may_gain(routing_nodes: &RoutingNodes, index: &IndexMetadata) -> bool {
    let copies = || routing_nodes.nodes.values().map(|view| view.copies);
    let between = copies().max().unwrap_or(0) - copies().min().unwrap_or(0);
    let number = |count: usize| i64::try_from(count).unwrap_or(i64::MAX / 1_000);
    WEIGHT_COPY * number(between) + WEIGHT_INDEX * number(index.shards.len()) > THRESHOLD
}

/// Returns the next move for an index as (shard, position, target), from the heaviest to the lightest node that the deciders allow.
fn next_move(
    routing_nodes: &RoutingNodes,
    index: &IndexMetadata,
    routing: &IndexRouting,
    of_index: &BTreeMap<NodeId, usize>,
) -> Option<(usize, usize, NodeId)> {
    let mut nodes: Vec<(i64, &NodeView)> = routing_nodes.nodes.values().map(|view| (weight(view, of_index), view)).collect();
    nodes.sort_by_key(|(weight, _)| *weight);
    for (heavy, from) in nodes.iter().rev() {
        for (light, to) in nodes.iter().take_while(|(light, _)| heavy - light > THRESHOLD) {
            debug_assert!(heavy > light, "a move goes downhill");
            let movable = |(shard, copies): (usize, &Vec<ShardRouting>)| {
                // Prefer replicas: moving one does not change the primary.
                let mut order: Vec<usize> = (0..copies.len()).collect();
                order.sort_by_key(|position| copies[*position].primary);
                let position = order.into_iter().find(|position| {
                    let copy = &copies[*position];
                    let stays = copy.is_started() && copy.node.as_ref() == Some(&from.node.id) && copy.target_in(copies).is_none();
                    let number = u32::try_from(shard).unwrap_or(u32::MAX);
                    let subject = Subject { index, shard: number, copies, copy, of_index, by_hand: false };
                    stays
                        && may_rebalance(routing_nodes, &subject) == Verdict::Yes
                        && may_allocate(routing_nodes, &subject, to) == Verdict::Yes
                })?;
                Some((shard, position))
            };
            if let Some((shard, position)) = routing.shards.iter().enumerate().find_map(movable) {
                return Some((shard, position, to.node.id.clone()));
            }
        }
    }
    None
}

/// Calls `each` for every index that passes `may_move`. There may be thousands of indices, so the routing of the others is not read.
fn for_each_index(
    state: &mut ClusterState,
    routing_nodes: &mut RoutingNodes,
    may_move: fn(&RoutingNodes, &IndexMetadata) -> bool,
    mut each: impl FnMut(&mut RoutingNodes, &IndexMetadata, &mut Arc<IndexRouting>),
) {
    let closed_too = state.replicates_closed_indices();
    let ClusterState { indices, routing, .. } = state;
    for index in indices.values().filter(|index| closed_too || index.state == IndexState::Open) {
        if may_move(routing_nodes, index)
            && let Some(routing) = routing.get_mut(&index.uuid)
        {
            each(routing_nodes, index, routing);
        }
    }
}

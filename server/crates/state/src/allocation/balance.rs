//! Relocates copies: off nodes where they may not remain, and from heavier to lighter nodes. A
//! relocation adds a target copy, which replaces the source once it has started.
//!
//! Rebalancing terminates because each move lowers the sum of the squares of the nodes' copy
//! counts.

use super::allocated;
use super::deciders::{
    Verdict, cluster_may_rebalance, is_overfull, may_allocate, may_force_moves, may_rebalance,
    may_remain,
};
use super::moves::Moves;
use super::routing_nodes::{NodeView, RoutingNodes, Subject};
use super::rules::Rules;
use super::sizes;
use super::survey::{Movable, Survey};
use crate::facts::Facts;
use crate::{ClusterState, IndexMetadata, IndexRouting, ShardRouting};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::NodeId;

/// The weight of each copy on a node, and of each copy of the same index: OpenSearch's balance
/// factors, in hundredths.
const WEIGHT_COPY: i64 = 45;
const WEIGHT_INDEX: i64 = 55;
/// The largest weight difference between balanced nodes
/// (`cluster.routing.allocation.balance.threshold`). Equals the weight of one copy.
const THRESHOLD: i64 = 100;

/// Returns a node's weight for an index, given the index's copy counts per node.
pub(crate) fn weight(view: &NodeView, of_index: &BTreeMap<NodeId, usize>) -> i64 {
    weight_of(
        view.copies,
        of_index.get(&view.node.id).copied().unwrap_or(0),
    )
}

/// Returns the weight of a node that has `copies`, of which `of_index` belong to the index.
pub(super) fn weight_of(copies: usize, of_index: usize) -> i64 {
    let count = |count: usize| i64::try_from(count).unwrap_or(i64::MAX / 1_000);
    WEIGHT_COPY * count(copies) + WEIGHT_INDEX * count(of_index)
}

/// Whether a move between nodes of these weights evens them out.
pub(super) fn is_downhill(from: i64, to: i64) -> bool {
    from - to > THRESHOLD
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
    let Some(source) = copies.get(position).filter(|copy| copy.is_started()) else {
        return;
    };
    routing_nodes.reserve(to, sizes::shard_bytes(copies));
    let target = source.target(to.clone(), facts.allocation_id());
    if let Some(count) = source.node.as_ref().and_then(|from| of_index.get_mut(from)) {
        *count = count.saturating_sub(1);
    }
    *of_index.entry(to.clone()).or_default() += 1;
    copies.push(target.clone());
    routing_nodes.placed(copies, &target);
}

/// Moves copies off nodes where they may not stay.
pub(super) fn move_away(
    state: &mut ClusterState,
    routing_nodes: &mut RoutingNodes,
    survey: &mut Survey,
    facts: &mut Facts,
) {
    if routing_nodes.nodes.len() < 2 {
        return;
    }
    // A copy of any index may have to leave such a node, and the survey knows nothing of that.
    if routing_nodes
        .nodes
        .values()
        .any(|view| is_overfull(&routing_nodes.rules, view))
    {
        for name in state.indices.clone().keys() {
            change_routing(state, name, |index, routing| {
                move_index_away(routing_nodes, index, routing, facts)
            });
        }
        return;
    }
    let unsettled = survey.unsettled.clone();
    let mut rest = unsettled.iter();
    while let Some(name) = next_to_look_at(&mut rest, routing_nodes, Moves::can_begin) {
        if !change_routing(state, name, |index, routing| {
            move_index_away(routing_nodes, index, routing, facts)
        }) {
            let forced =
                allocated(state, name).filter(|(index, _)| may_force_moves(routing_nodes, index));
            let moves = forced.and_then(|(index, routing)| {
                Moves::of(routing_nodes, index, routing, |copy| {
                    must_move(routing_nodes, copy)
                })
            });
            remember(&mut survey.unsettled, name, moves);
        }
    }
}

/// Returns the next index whose moves are not known, or have one that `can_begin`.
fn next_to_look_at<'a>(
    rest: &mut impl Iterator<Item = (&'a String, &'a Option<Arc<Moves>>)>,
    routing_nodes: &RoutingNodes,
    can_begin: fn(&Moves, &Rules, &[&NodeView]) -> bool,
) -> Option<&'a String> {
    let nodes: Vec<&NodeView> = routing_nodes.nodes.values().collect();
    rest.find(|(_, moves)| {
        moves
            .as_ref()
            .is_none_or(|moves| can_begin(moves, &routing_nodes.rules, &nodes))
    })
    .map(|(name, _)| name)
}

/// Keeps the moves of an index until it changes.
fn remember(movable: &mut Movable, name: &str, moves: Option<Moves>) {
    match moves {
        Some(moves) => movable.insert(name.to_owned(), Some(Arc::new(moves))),
        None => movable.remove(name),
    };
}

fn move_index_away(
    routing_nodes: &mut RoutingNodes,
    index: &IndexMetadata,
    routing: &mut Arc<IndexRouting>,
    facts: &mut Facts,
) {
    if !may_force_moves(routing_nodes, index) {
        return;
    }
    let mut of_index = RoutingNodes::of_index(&routing.shards);
    for shard in 0..routing.shards.len() {
        for position in 0..routing.shards[shard].len() {
            let copies = routing.shards[shard].as_slice();
            let number = u32::try_from(shard).unwrap_or(u32::MAX);
            let subject = Subject {
                index,
                shard: number,
                copies,
                copy: &copies[position],
                of_index: &of_index,
                by_hand: false,
            };
            if must_move(routing_nodes, &subject)
                && let Some(to) = relocation_target(routing_nodes, &subject)
            {
                relocate(
                    routing_nodes,
                    facts,
                    &mut Arc::make_mut(routing).shards[shard],
                    &mut of_index,
                    position,
                    &to,
                );
            }
        }
    }
}

/// Whether a started copy may not remain on its node, and is not moving yet.
fn must_move(routing_nodes: &RoutingNodes, subject: &Subject<'_>) -> bool {
    let copy = subject.copy;
    let view = copy
        .node
        .as_ref()
        .and_then(|node| routing_nodes.nodes.get(node));
    copy.is_started()
        && copy.target_in(subject.copies).is_none()
        && view.is_some_and(|view| !may_remain(routing_nodes, subject, view))
}

/// Returns the lightest node that accepts a copy now.
fn relocation_target(routing_nodes: &RoutingNodes, subject: &Subject<'_>) -> Option<NodeId> {
    let mut free: Vec<&NodeView> = routing_nodes.nodes.values().collect();
    free.sort_by_cached_key(|view| weight(view, subject.of_index));
    let to = free
        .into_iter()
        .find(|view| may_allocate(routing_nodes, subject, view) == Verdict::Yes);
    to.map(|view| view.node.id.clone())
}

/// Moves copies from heavier to lighter nodes, up to the limit of concurrent rebalances.
pub(super) fn rebalance(
    state: &mut ClusterState,
    routing_nodes: &mut RoutingNodes,
    survey: &mut Survey,
    facts: &mut Facts,
) {
    if routing_nodes.nodes.len() < 2
        || !has_room(routing_nodes)
        || !cluster_may_rebalance(routing_nodes)
    {
        return;
    }
    // Two nodes that differ by one copy, and by one copy of the index, are within the threshold.
    if spread(routing_nodes, |view| view.copies) <= 1
        && !has_uneven_move(state, routing_nodes, survey)
    {
        return;
    }
    let movable = survey.movable.clone();
    let mut rest = movable.iter();
    while has_room(routing_nodes)
        && let Some(name) = next_to_look_at(&mut rest, routing_nodes, Moves::can_rebalance)
    {
        let has_moved = change_routing(state, name, |index, routing| {
            let mut of_index = RoutingNodes::of_index(&routing.shards);
            while let Some((shard, position, to)) =
                next_move(routing_nodes, index, routing, &of_index)
            {
                relocate(
                    routing_nodes,
                    facts,
                    &mut Arc::make_mut(routing).shards[shard],
                    &mut of_index,
                    position,
                    &to,
                );
            }
        });
        if !has_moved {
            remember_rebalances(state, routing_nodes, survey, name);
        }
    }
}

/// Keeps the moves that a rebalance could make of an index. The cluster must allow rebalancing.
fn remember_rebalances(
    state: &ClusterState,
    routing_nodes: &RoutingNodes,
    survey: &mut Survey,
    name: &str,
) {
    let Some((index, routing)) = allocated(state, name) else {
        return;
    };
    let moves = Moves::of(routing_nodes, index, routing, |copy| {
        may_rebalance(routing_nodes, copy) != Verdict::No
    });
    if moves.is_none() || is_even(routing_nodes, &RoutingNodes::of_index(&routing.shards)) {
        survey.uneven.remove(name);
    }
    remember(&mut survey.movable, name, moves);
}

/// Whether the limit of concurrent rebalances allows another.
fn has_room(routing_nodes: &RoutingNodes) -> bool {
    routing_nodes
        .rules
        .concurrent_rebalance
        .is_none_or(|limit| routing_nodes.relocating < limit)
}

/// Returns the largest difference between the counts of two nodes.
fn spread(routing_nodes: &RoutingNodes, count: impl Fn(&NodeView) -> usize) -> usize {
    let counts = || routing_nodes.nodes.values().map(&count);
    counts().max().unwrap_or(0) - counts().min().unwrap_or(0)
}

/// Whether no node has two copies of an index more than another.
fn is_even(routing_nodes: &RoutingNodes, of_index: &BTreeMap<NodeId, usize>) -> bool {
    spread(routing_nodes, |view| {
        of_index.get(&view.node.id).copied().unwrap_or(0)
    }) <= 1
}

/// Whether a copy of one of the uneven indices can be rebalanced.
fn has_uneven_move(
    state: &ClusterState,
    routing_nodes: &RoutingNodes,
    survey: &mut Survey,
) -> bool {
    let uneven = survey.uneven.clone();
    let movable = survey.movable.clone();
    let mut rest = uneven
        .keys()
        .filter_map(|name| Some((name, movable.get(name)?)));
    while let Some(name) = next_to_look_at(&mut rest, routing_nodes, Moves::can_rebalance) {
        let Some((index, routing)) = allocated(state, name) else {
            continue;
        };
        let of_index = RoutingNodes::of_index(&routing.shards);
        if is_even(routing_nodes, &of_index) {
            survey.uneven.remove(name);
        } else if next_move(routing_nodes, index, routing, &of_index).is_some() {
            return true;
        } else {
            remember_rebalances(state, routing_nodes, survey, name);
        }
    }
    false
}

/// Returns the next move for an index as (shard, position, target), from the heaviest to the
/// lightest node that the deciders allow.
fn next_move(
    routing_nodes: &RoutingNodes,
    index: &IndexMetadata,
    routing: &IndexRouting,
    of_index: &BTreeMap<NodeId, usize>,
) -> Option<(usize, usize, NodeId)> {
    let mut nodes: Vec<(i64, &NodeView)> = routing_nodes
        .nodes
        .values()
        .map(|view| (weight(view, of_index), view))
        .collect();
    nodes.sort_by_key(|(weight, _)| *weight);
    for (heavy, from) in nodes
        .iter()
        .rev()
        .filter(|(_, view)| of_index.contains_key(&view.node.id))
    {
        for (_, to) in nodes
            .iter()
            .take_while(|(light, _)| is_downhill(*heavy, *light))
        {
            let movable = |(shard, copies): (usize, &Vec<ShardRouting>)| {
                if copies
                    .iter()
                    .all(|copy| copy.node.as_ref() != Some(&from.node.id))
                {
                    return None;
                }
                // Prefer replicas: moving one does not change the primary.
                let mut order: Vec<usize> = (0..copies.len()).collect();
                order.sort_by_key(|position| copies[*position].primary);
                let position = order.into_iter().find(|position| {
                    let copy = &copies[*position];
                    let stays = copy.is_started()
                        && copy.node.as_ref() == Some(&from.node.id)
                        && copy.target_in(copies).is_none();
                    let number = u32::try_from(shard).unwrap_or(u32::MAX);
                    let subject = Subject {
                        index,
                        shard: number,
                        copies,
                        copy,
                        of_index,
                        by_hand: false,
                    };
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

/// Lets `change` work on the routing table of an index that is allocated, and returns whether it
/// changed. If not, the state stays shared.
fn change_routing(
    state: &mut ClusterState,
    name: &str,
    change: impl FnOnce(&IndexMetadata, &mut Arc<IndexRouting>),
) -> bool {
    let Some((index, present)) = allocated(state, name) else {
        return false;
    };
    let mut routing = Arc::clone(present);
    change(index, &mut routing);
    let has_changed = !Arc::ptr_eq(&routing, present);
    if has_changed {
        let uuid = index.uuid.clone();
        state.routing.insert(uuid, routing);
    }
    has_changed
}

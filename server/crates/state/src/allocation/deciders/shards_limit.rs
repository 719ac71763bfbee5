//! Limits the number of copies on a node, per index and in total (`total_shards_per_node`).

use super::{LazyDecision, no, yes};
use crate::IndexMetadata;
use crate::allocation::routing_nodes::{NodeView, RoutingNodes, Subject};
use crate::allocation::rules::Rules;
use tandem_common::settings::catalogue::{INDEX_SHARDS_PER_NODE, TOTAL_SHARDS_PER_NODE};

/// Whether the cluster's limit keeps all further copies from a node.
pub(crate) fn is_full(rules: &Rules, node: &NodeView) -> bool {
    rules.limits_copies() && copies_of(node) >= rules.shards_per_node
}

/// Whether it makes copies leave the node.
pub(crate) fn is_overfull(rules: &Rules, node: &NodeView) -> bool {
    rules.limits_copies() && copies_of(node) > rules.shards_per_node
}

fn copies_of(node: &NodeView) -> i64 {
    i64::try_from(node.copies).unwrap_or(i64::MAX)
}

pub(super) fn may_move(routing_nodes: &RoutingNodes, index: &IndexMetadata) -> bool {
    routing_nodes.rules.limits_copies() || index.settings.get(INDEX_SHARDS_PER_NODE.key).is_some()
}

pub(super) fn allocate<'a>(
    routing_nodes: &'a RoutingNodes,
    subject: &'a Subject<'a>,
    node: &'a NodeView,
) -> LazyDecision<'a> {
    check_limits(routing_nodes, subject, node, |count, limit| count >= limit)
}

pub(super) fn remain<'a>(
    routing_nodes: &'a RoutingNodes,
    subject: &'a Subject<'a>,
    node: &'a NodeView,
) -> LazyDecision<'a> {
    check_limits(routing_nodes, subject, node, |count, limit| count > limit)
}

fn check_limits<'a>(
    routing_nodes: &'a RoutingNodes,
    subject: &'a Subject<'a>,
    node: &'a NodeView,
    too_many: fn(i64, i64) -> bool,
) -> LazyDecision<'a> {
    let index_limit = INDEX_SHARDS_PER_NODE.get(&subject.index.settings);
    let cluster_limit = routing_nodes.rules.shards_per_node;
    if index_limit <= 0 && cluster_limit <= 0 {
        return yes(move || {
            format!(
                "total shard limits are disabled: [index: {index_limit}, index primary: -1, cluster: {cluster_limit}, cluster primary: -1] <= 0"
            )
        });
    }
    let all = copies_of(node);
    let of_index = subject
        .of_index
        .get(&node.node.id)
        .map_or(0, |count| i64::try_from(*count).unwrap_or(i64::MAX));
    if cluster_limit > 0 && too_many(all, cluster_limit) {
        return no(move || {
            format!(
                "too many shards [{all}] allocated to this node, cluster setting [{TOTAL_SHARDS_PER_NODE}={cluster_limit}]"
            )
        });
    }
    if index_limit > 0 && too_many(of_index, index_limit) {
        let index = &subject.index.name;
        return no(move || {
            format!(
                "too many shards [{of_index}] allocated to this node for index [{index}], index setting [{INDEX_SHARDS_PER_NODE}={index_limit}]"
            )
        });
    }
    yes(move || {
        format!(
            "the shard count [{all}] for this node is under the index limit [{index_limit}] and cluster level node limit [{cluster_limit}]"
        )
    })
}

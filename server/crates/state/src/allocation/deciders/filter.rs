//! Restricts copies to nodes that pass the allocation filters (`index.routing.allocation.*`,
//! `cluster.routing.allocation.*`).

use super::{LazyDecision, no, yes};
use crate::IndexMetadata;
use crate::allocation::filters::{Filters, OF_INDEX};
use crate::allocation::routing_nodes::{NodeView, RoutingNodes, Subject};

pub(super) fn may_move(routing_nodes: &RoutingNodes, index: &IndexMetadata) -> bool {
    !routing_nodes.rules.filters.are_empty() || index.settings.has_below(OF_INDEX)
}

pub(super) fn allocate<'a>(
    routing_nodes: &'a RoutingNodes,
    subject: &'a Subject<'a>,
    node: &'a NodeView,
) -> LazyDecision<'a> {
    let of_index = Filters::of_index(&subject.index.settings);
    let of_cluster = &routing_nodes.rules.filters;
    refused(
        of_cluster,
        node,
        "cluster",
        "cluster.routing.allocation",
        "",
    )
    // OpenSearch's message also has a dot after the key.
    .or_else(|| refused(&of_index, node, "index", OF_INDEX, "."))
    .map_or_else(
        || yes(|| "node passes include/exclude/require filters".into()),
        |sentence| no(move || sentence),
    )
}

fn refused(
    filters: &Filters,
    node: &NodeView,
    scope: &str,
    prefix: &str,
    dot: &str,
) -> Option<String> {
    let Filters {
        require,
        include,
        exclude,
    } = filters;
    for (kind, filter) in [("require", require), ("include", include)] {
        if !filter.is_empty() && !filter.matches(&node.node) {
            return Some(format!(
                "node does not match {scope} setting [{prefix}.{kind}] filters [{filter}]"
            ));
        }
    }
    (!exclude.is_empty() && exclude.matches(&node.node)).then(|| {
        format!("node matches {scope} setting [{prefix}.exclude{dot}] filters [{exclude}]")
    })
}

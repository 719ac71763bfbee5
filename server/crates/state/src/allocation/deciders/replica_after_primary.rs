//! A replica recovers from its primary, so the primary has to start first.

use super::{LazyDecision, no, yes};
use crate::allocation::routing_nodes::{NodeView, RoutingNodes, Subject};

pub(super) fn allocate<'a>(
    _: &'a RoutingNodes,
    subject: &'a Subject<'a>,
    _: &'a NodeView,
) -> LazyDecision<'a> {
    if subject.copy.primary {
        return yes(|| "shard is primary and can be allocated".into());
    }
    match subject.primary_node() {
        Some(_) => yes(|| "primary shard for this replica is already active".into()),
        None => no(|| "primary shard for this replica is not yet active".into()),
    }
}

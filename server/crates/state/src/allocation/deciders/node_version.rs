//! A copy may be allocated to a node that can read its data. Older nodes cannot join the cluster at
//! all, so this decider never refuses.

use super::{LazyDecision, yes};
use crate::allocation::routing_nodes::{NodeView, RoutingNodes, Subject};

/// The OpenSearch version whose API every node serves.
const VERSION: &str = "3.1.0";

pub(super) fn allocate<'a>(
    _: &'a RoutingNodes,
    subject: &'a Subject<'a>,
    _: &'a NodeView,
) -> LazyDecision<'a> {
    match (subject.copy.primary, subject.copy.is_assigned()) {
        (true, false) => yes(|| "the primary shard is new or already existed on the node".into()),
        (true, true) => yes(|| {
            format!(
                "can relocate primary shard from a node with version [{VERSION}] to a node with equal-or-newer version [{VERSION}]"
            )
        }),
        (false, _) => yes(|| {
            format!(
                "can allocate replica shard to a node with version [{VERSION}] since this is equal-or-newer than the primary version [{VERSION}]"
            )
        }),
    }
}

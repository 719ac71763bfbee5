//! Lets operators disable allocation or rebalancing (`cluster.routing.allocation.enable`,
//! `cluster.routing.rebalance.enable`).

use super::{LazyDecision, no, yes};
use crate::allocation::routing_nodes::{NodeView, RoutingNodes, Subject};
use crate::allocation::rules::{Enable, Rebalance};
use tandem_common::settings::catalogue::{
    ALLOCATION_ENABLE, INDEX_ALLOCATION_ENABLE, INDEX_REBALANCE_ENABLE, REBALANCE_ENABLE,
};

pub(super) fn allocate<'a>(
    routing_nodes: &'a RoutingNodes,
    subject: &'a Subject<'a>,
    _: &'a NodeView,
) -> LazyDecision<'a> {
    if subject.by_hand {
        return yes(|| {
            "explicitly ignoring any disabling of allocation due to manual allocation commands via the reroute API".into()
        });
    }
    let of_index = INDEX_ALLOCATION_ENABLE
        .explicit_text(&subject.index.settings)
        .map(Enable::parse);
    let enable = of_index.unwrap_or(routing_nodes.rules.enable);
    let due_to = move || {
        setting(
            of_index.map(|_| INDEX_ALLOCATION_ENABLE.key),
            ALLOCATION_ENABLE.key,
            enable.as_str(),
        )
    };
    match enable {
        Enable::All => yes(|| "all allocations are allowed".into()),
        Enable::None => no(move || format!("no allocations are allowed due to {}", due_to())),
        Enable::NewPrimaries if subject.is_new_primary() => {
            yes(|| "new primary allocations are allowed".into())
        }
        Enable::NewPrimaries => no(move || {
            format!(
                "non-new primary allocations are forbidden due to {}",
                due_to()
            )
        }),
        Enable::Primaries if subject.copy.primary => {
            yes(|| "primary allocations are allowed".into())
        }
        Enable::Primaries => {
            no(move || format!("replica allocations are forbidden due to {}", due_to()))
        }
    }
}

pub(super) fn rebalance<'a>(
    routing_nodes: &'a RoutingNodes,
    subject: &'a Subject<'a>,
) -> LazyDecision<'a> {
    let of_index = INDEX_REBALANCE_ENABLE
        .explicit_text(&subject.index.settings)
        .map(Rebalance::parse);
    let rebalance = of_index.unwrap_or(routing_nodes.rules.rebalance);
    let due_to = move || {
        setting(
            of_index.map(|_| INDEX_REBALANCE_ENABLE.key),
            REBALANCE_ENABLE.key,
            rebalance.as_str(),
        )
    };
    match (rebalance, subject.copy.primary) {
        (Rebalance::All, _) => yes(|| "all rebalancing is allowed".into()),
        (Rebalance::None, _) => {
            no(move || format!("no rebalancing is allowed due to {}", due_to()))
        }
        (Rebalance::Primaries, true) => yes(|| "primary rebalancing is allowed".into()),
        (Rebalance::Primaries, false) => {
            no(move || format!("replica rebalancing is forbidden due to {}", due_to()))
        }
        (Rebalance::Replicas, false) => yes(|| "replica rebalancing is allowed".into()),
        (Rebalance::Replicas, true) => {
            no(move || format!("primary rebalancing is forbidden due to {}", due_to()))
        }
    }
}

/// Describes the index or cluster setting that caused the decision.
fn setting(of_index: Option<&str>, of_cluster: &str, value: &str) -> String {
    match of_index {
        Some(key) => format!("index setting [{key}={value}]"),
        None => format!("cluster setting [{of_cluster}={value}]"),
    }
}

//! Blocks rebalancing while copies are inactive, and limits the number of concurrent rebalances.

use super::{LazyDecision, no, throttle, yes};
use crate::allocation::routing_nodes::{RoutingNodes, Subject};
use crate::allocation::rules::AllowRebalance;
use tandem_common::settings::catalogue::{ALLOW_REBALANCE, CONCURRENT_REBALANCE};

pub(super) fn only_when_active<'a>(
    _: &'a RoutingNodes,
    subject: &'a Subject<'a>,
) -> LazyDecision<'a> {
    match subject
        .copies
        .iter()
        .all(|copy| copy.is_started() || copy.is_target())
    {
        true => yes(|| "rebalancing is allowed as all replicas are active in the cluster".into()),
        false => {
            no(|| "rebalancing is not allowed until all replicas in the cluster are active".into())
        }
    }
}

pub(super) fn cluster<'a>(routing_nodes: &'a RoutingNodes, _: &'a Subject<'a>) -> LazyDecision<'a> {
    let allow = routing_nodes.rules.allow_rebalance;
    match refused(routing_nodes) {
        Some(what) => no(move || {
            format!(
                "the cluster has {what} and cluster setting [{ALLOW_REBALANCE}] is set to [{}]",
                allow.as_str()
            )
        }),
        None if allow == AllowRebalance::PrimariesActive => {
            yes(|| "all primary shards are active".into())
        }
        None => yes(|| "all shards are active".into()),
    }
}

/// Returns the reason, if any, why rebalancing is blocked in the whole cluster.
pub(super) fn refused(routing_nodes: &RoutingNodes) -> Option<&'static str> {
    match routing_nodes.rules.allow_rebalance {
        AllowRebalance::PrimariesActive if routing_nodes.unassigned.primaries > 0 => {
            Some("unassigned primary shards")
        }
        AllowRebalance::PrimariesActive if routing_nodes.inactive.primaries > 0 => {
            Some("inactive primary shards")
        }
        AllowRebalance::AllActive if routing_nodes.unassigned.copies > 0 => {
            Some("unassigned shards")
        }
        AllowRebalance::AllActive if routing_nodes.inactive.copies > 0 => Some("inactive shards"),
        AllowRebalance::Always | AllowRebalance::PrimariesActive | AllowRebalance::AllActive => {
            None
        }
    }
}

pub(super) fn concurrent<'a>(
    routing_nodes: &'a RoutingNodes,
    _: &'a Subject<'a>,
) -> LazyDecision<'a> {
    let moving = routing_nodes.relocating;
    match routing_nodes.rules.concurrent_rebalance {
        None => yes(|| "unlimited concurrent rebalances are allowed".into()),
        Some(limit) if moving >= limit => throttle(move || {
            format!(
                "reached the limit of concurrently rebalancing shards [{moving}], cluster setting [{CONCURRENT_REBALANCE}={limit}]"
            )
        }),
        Some(limit) => yes(move || {
            format!(
                "below threshold [{limit}] for concurrent rebalances, current rebalance shard count [{moving}]"
            )
        }),
    }
}

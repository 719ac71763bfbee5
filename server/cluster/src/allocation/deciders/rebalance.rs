//! Blocks rebalancing while copies are inactive, and limits the number of concurrent rebalances.

use super::{LazyDecision, no, throttle, yes};
use crate::allocation::routing_nodes::{Landscape, Subject};
use crate::allocation::rules::AllowRebalance;
use tandem_common::settings::catalogue::{ALLOW_REBALANCE, CONCURRENT_REBALANCE};

pub(super) fn only_when_active<'a>(_: &'a Landscape, subject: &'a Subject<'a>) -> LazyDecision<'a> {
    match subject.copies.iter().all(|copy| copy.is_started() || copy.is_target()) {
        true => yes(|| "rebalancing is allowed as all replicas are active in the cluster".into()),
        false => no(|| "rebalancing is not allowed until all replicas in the cluster are active".into()),
    }
}

pub(super) fn cluster<'a>(landscape: &'a Landscape, _: &'a Subject<'a>) -> LazyDecision<'a> {
    let allow = landscape.rules.allow_rebalance;
    match refused(landscape) {
        Some(what) => no(move || format!("the cluster has {what} and cluster setting [{ALLOW_REBALANCE}] is set to [{}]", allow.as_str())),
        None if allow == AllowRebalance::PrimariesActive => yes(|| "all primary shards are active".into()),
        None => yes(|| "all shards are active".into()),
    }
}

/// Returns the reason, if any, why rebalancing is blocked in the whole cluster.
pub(super) fn refused(landscape: &Landscape) -> Option<&'static str> {
    match landscape.rules.allow_rebalance {
        AllowRebalance::PrimariesActive if landscape.unassigned.primaries > 0 => Some("unassigned primary shards"),
        AllowRebalance::PrimariesActive if landscape.inactive.primaries > 0 => Some("inactive primary shards"),
        AllowRebalance::AllActive if landscape.unassigned.copies > 0 => Some("unassigned shards"),
        AllowRebalance::AllActive if landscape.inactive.copies > 0 => Some("inactive shards"),
        AllowRebalance::Always | AllowRebalance::PrimariesActive | AllowRebalance::AllActive => None,
    }
}

pub(super) fn concurrent<'a>(landscape: &'a Landscape, _: &'a Subject<'a>) -> LazyDecision<'a> {
    let moving = landscape.relocating;
    match landscape.rules.concurrent_rebalance {
        None => yes(|| "unlimited concurrent rebalances are allowed".into()),
        Some(limit) if moving >= limit => throttle(move || {
            format!("reached the limit of concurrently rebalancing shards [{moving}], cluster setting [{CONCURRENT_REBALANCE}={limit}]")
        }),
        Some(limit) => {
            yes(move || format!("below threshold [{limit}] for concurrent rebalances, current rebalance shard count [{moving}]"))
        }
    }
}

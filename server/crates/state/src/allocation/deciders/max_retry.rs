//! Stops allocating a copy after too many consecutive failures, until its failure count is reset,
//! as by `retry_failed`.

use super::{LazyDecision, no, yes};
use crate::IndexMetadata;
use crate::allocation::describe;
use crate::allocation::routing_nodes::{NodeView, RoutingNodes, Subject};
use tandem_common::settings::catalogue::ALLOCATION_MAX_RETRIES;

/// Returns the maximum number of allocation attempts for a copy of `index`.
pub(crate) fn attempts_max(index: &IndexMetadata) -> u32 {
    ALLOCATION_MAX_RETRIES.get(&index.settings)
}

pub(super) fn allocate<'a>(
    _: &'a RoutingNodes,
    subject: &'a Subject<'a>,
    _: &'a NodeView,
) -> LazyDecision<'a> {
    let max = attempts_max(subject.index);
    if subject.copy.failed_moves >= max && subject.copy.is_assigned() && !subject.by_hand {
        return no(move || {
            format!(
                "shard has exceeded the maximum number of retries [{max}] on failed relocation attempts - manually call \
                 [/_cluster/reroute?retry_failed=true] to retry"
            )
        });
    }
    let Some(why) = subject
        .copy
        .unassigned
        .as_ref()
        .filter(|why| why.failed_attempts > 0)
    else {
        return yes(|| "shard has no previous failures".into());
    };
    let failed = why.failed_attempts;
    if failed >= max && !subject.by_hand {
        return no(move || {
            format!(
                "shard has exceeded the maximum number of retries [{max}] on failed allocation attempts - manually call \
                 [/_cluster/reroute?retry_failed=true] to retry, [{}]",
                describe::unassigned(why)
            )
        });
    }
    yes(move || {
        format!("shard has failed allocating [{failed}] times but [{max}] retries are allowed")
    })
}

//! Says in one sentence why a copy has no node. A copy that only waits for its turn, or for its
//! primary, is not unplaced. Pure.

use super::deciders::Verdict;
use super::explain::{Explainer, Outlook};
use super::routing_nodes::{RoutingNodes, Subject};
use crate::{AllocationAttempt, ClusterState, IndexMetadata, ShardRouting};

/// A copy that no node can take.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Unplaced {
    /// The shard.
    pub shard: u32,
    /// Whether it is the primary.
    pub primary: bool,
    /// Why.
    pub reason: String,
}

/// Returns one such copy for each shard of an index that has any.
pub fn copies(state: &ClusterState, index: &IndexMetadata, now_millis: i64) -> Vec<Unplaced> {
    find(state, index, now_millis, |_| true).collect()
}

/// Returns the first such primary of an index.
pub fn primary(state: &ClusterState, index: &IndexMetadata) -> Option<Unplaced> {
    // Only the allocation of a replica is delayed, so the time does not matter.
    find(state, index, 0, |copy| copy.primary).next()
}

impl std::fmt::Display for Unplaced {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let copy = if self.primary {
            "the primary"
        } else {
            "a replica"
        };
        write!(
            f,
            "{copy} of shard [{}] cannot be placed: {}",
            self.shard, self.reason
        )
    }
}

fn find<'a>(
    state: &'a ClusterState,
    index: &'a IndexMetadata,
    now_millis: i64,
    counts: fn(&ShardRouting) -> bool,
) -> impl Iterator<Item = Unplaced> + 'a {
    // Counting the copies of each node visits the whole routing table, so it is done only if
    // needed.
    let mut counted = None;
    (0u32..)
        .zip(state.shards(&index.uuid))
        .filter_map(move |(shard, copies)| {
            let has_primary = copies.iter().any(|copy| copy.primary && copy.is_started());
            let copy = copies.iter().find(|copy| {
                !copy.is_assigned() && (copy.primary || has_primary) && counts(copy)
            })?;
            let why = copy
                .unassigned
                .as_ref()
                .filter(|why| why.last_attempt != AllocationAttempt::Throttled)?;
            let (routing_nodes, of_index) = &*counted.get_or_insert_with(|| {
                (
                    RoutingNodes::of(state),
                    RoutingNodes::of_index(state.shards(&index.uuid)),
                )
            });
            let subject = Subject {
                index,
                shard,
                copies,
                copy,
                of_index,
                by_hand: false,
            };
            let reason = reason(
                Explainer {
                    routing_nodes,
                    subject,
                    include_yes: false,
                }
                .unassigned(now_millis),
            )?;
            let reason = if why.failed_attempts > 0 {
                format!("{reason}; it last failed with: {}", why.details)
            } else {
                reason
            };
            Some(Unplaced {
                shard,
                primary: copy.primary,
                reason,
            })
        })
}

fn reason(outlook: Outlook) -> Option<String> {
    let Outlook::Unassigned {
        can_allocate,
        sentence,
        nodes,
        ..
    } = outlook
    else {
        return None;
    };
    match can_allocate {
        "yes" | "throttled" => None,
        "no" => {
            let decisions = nodes.iter().flat_map(|node| {
                node.deciders
                    .iter()
                    .map(move |decision| (&node.node.name, decision))
            });
            // `same_shard` always refuses some node, so any other decider says more.
            let refusal = decisions
                .filter(|(_, decision)| decision.verdict == Verdict::No)
                .min_by_key(|(_, one)| one.decider == "same_shard");
            Some(refusal.map_or(sentence, |(node, decision)| {
                format!("no node takes it; of [{node}]: {}", decision.explanation)
            }))
        }
        _ => Some(sentence),
    }
}

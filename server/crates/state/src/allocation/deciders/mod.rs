//! The allocation deciders, one per file, each with its verdict and the explanation that
//! `_cluster/allocation/explain` shows.
//!
//! - *What it is*: the list [`DECIDERS`], and the functions that evaluate it.
//! - *Types to know*: [`Decision`], [`Subject`], [`RoutingNodes`].
//! - **Invariants**: deciders are pure and independent, and the most severe verdict wins. Names and
//!   explanations match OpenSearch's. Only `throttling` throttles an allocation, only it and the
//!   cluster's `shards_limit` read the counts of a node, and only `disk_threshold` reads its space,
//!   to refuse a copy for which it has no room: `gate`, `moves` and `survey` rely on that.
//! - *How it fails*: it does not.
//! - *How it is tested*: a table of cases for each decider.

mod awareness;
mod disk_threshold;
mod enable;
mod filter;
mod max_retry;
mod node_version;
mod rebalance;
mod replica_after_primary;
mod same_shard;
mod shards_limit;
#[cfg(test)]
mod tests;
mod throttling;

pub(crate) use max_retry::attempts_max;
pub(crate) use shards_limit::{is_full, is_overfull};
pub(crate) use throttling::RecoveryLimit;

use super::routing_nodes::{NodeView, RoutingNodes, Subject};
use crate::IndexMetadata;

/// The verdict of a decider, from the mildest to the most severe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    /// Allowed.
    Yes,
    /// Allowed later.
    Throttle,
    /// Not allowed.
    No,
}

impl Verdict {
    /// OpenSearch's name for it.
    pub fn as_str(self) -> &'static str {
        match self {
            Verdict::Yes => "YES",
            Verdict::Throttle => "THROTTLE",
            Verdict::No => "NO",
        }
    }
}

/// The verdict of one decider, and why.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decision {
    /// The decider.
    pub decider: &'static str,
    /// The decider's verdict.
    pub verdict: Verdict,
    /// Why, in a sentence.
    pub explanation: String,
}

/// A verdict and its explanation, which is formatted only on demand.
pub(crate) type LazyDecision<'a> = (Verdict, Box<dyn FnOnce() -> String + 'a>);

fn yes<'a>(sentence: impl FnOnce() -> String + 'a) -> LazyDecision<'a> {
    (Verdict::Yes, Box::new(sentence))
}

fn throttle<'a>(sentence: impl FnOnce() -> String + 'a) -> LazyDecision<'a> {
    (Verdict::Throttle, Box::new(sentence))
}

fn no<'a>(sentence: impl FnOnce() -> String + 'a) -> LazyDecision<'a> {
    (Verdict::No, Box::new(sentence))
}

/// One decider.
struct Decider {
    name: &'static str,
    /// Whether the copy may be put on the node.
    allocate: for<'a> fn(&'a RoutingNodes, &'a Subject<'a>, &'a NodeView) -> LazyDecision<'a>,
    /// Whether it may remain there; `None` for a decider that does not check that.
    remain: Option<Remain>,
}

/// The part of a decider that checks whether allocated copies can remain.
#[derive(Clone, Copy)]
struct Remain {
    /// Whether the copy may stay on the node.
    judge: for<'a> fn(&'a RoutingNodes, &'a Subject<'a>, &'a NodeView) -> LazyDecision<'a>,
    /// Whether any setting could force copies of an index to move. Usually none does, and no copy
    /// is checked.
    may_move: fn(&RoutingNodes, &IndexMetadata) -> bool,
}

/// The deciders, in OpenSearch's order.
const DECIDERS: &[Decider] = &[
    Decider {
        name: "max_retry",
        allocate: max_retry::allocate,
        remain: None,
    },
    Decider {
        name: "replica_after_primary_active",
        allocate: replica_after_primary::allocate,
        remain: None,
    },
    Decider {
        name: "enable",
        allocate: enable::allocate,
        remain: None,
    },
    Decider {
        name: "node_version",
        allocate: node_version::allocate,
        remain: None,
    },
    Decider {
        name: "filter",
        allocate: filter::allocate,
        remain: Some(Remain {
            judge: filter::allocate,
            may_move: filter::may_move,
        }),
    },
    Decider {
        name: "same_shard",
        allocate: same_shard::allocate,
        remain: None,
    },
    Decider {
        name: "disk_threshold",
        allocate: disk_threshold::allocate,
        remain: Some(Remain {
            judge: disk_threshold::remain,
            may_move: disk_threshold::may_move,
        }),
    },
    Decider {
        name: "throttling",
        allocate: throttling::allocate,
        remain: None,
    },
    Decider {
        name: "shards_limit",
        allocate: shards_limit::allocate,
        remain: Some(Remain {
            judge: shards_limit::remain,
            may_move: shards_limit::may_move,
        }),
    },
    Decider {
        name: "awareness",
        allocate: awareness::allocate,
        remain: Some(Remain {
            judge: awareness::remain,
            may_move: awareness::may_move,
        }),
    },
];

/// A decider for rebalancing.
type RebalanceRule = for<'a> fn(&'a RoutingNodes, &'a Subject<'a>) -> LazyDecision<'a>;

const REBALANCE_DECIDERS: &[(&str, RebalanceRule)] = &[
    ("rebalance_only_when_active", rebalance::only_when_active),
    ("cluster_rebalance", rebalance::cluster),
    ("concurrent_rebalance", rebalance::concurrent),
    ("enable", enable::rebalance),
];

/// The most severe verdict on putting a copy on a node.
pub(crate) fn may_allocate(
    routing_nodes: &RoutingNodes,
    subject: &Subject<'_>,
    node: &NodeView,
) -> Verdict {
    #[cfg(test)]
    super::tests::count_question();
    let mut worst = Verdict::Yes;
    for decider in DECIDERS {
        worst = worst.max((decider.allocate)(routing_nodes, subject, node).0);
        if worst == Verdict::No {
            break;
        }
    }
    worst
}

/// Whether a node refuses a copy however few copies and recoveries it has, and however much room.
pub(crate) fn refuses_at_any_load(
    routing_nodes: &RoutingNodes,
    subject: &Subject<'_>,
    node: &NodeView,
) -> bool {
    let is_loaded = is_full(&routing_nodes.rules, node)
        || !node.has_room_for(subject.bytes_needed(&node.node.id));
    let emptied = is_loaded.then(|| NodeView {
        copies: 0,
        space: None,
        ..node.clone()
    });
    may_allocate(routing_nodes, subject, emptied.as_ref().unwrap_or(node)) == Verdict::No
}

/// Whether a copy may stay where it is.
pub(crate) fn may_remain(
    routing_nodes: &RoutingNodes,
    subject: &Subject<'_>,
    node: &NodeView,
) -> bool {
    #[cfg(test)]
    super::tests::count_question();
    DECIDERS
        .iter()
        .filter_map(|decider| decider.remain)
        .all(|remain| (remain.judge)(routing_nodes, subject, node).0 != Verdict::No)
}

/// Whether any copy of the index might have to move.
pub(crate) fn may_force_moves(routing_nodes: &RoutingNodes, index: &IndexMetadata) -> bool {
    DECIDERS
        .iter()
        .filter_map(|decider| decider.remain)
        .any(|remain| (remain.may_move)(routing_nodes, index))
}

/// Whether the state of the cluster allows rebalancing.
pub(crate) fn cluster_may_rebalance(routing_nodes: &RoutingNodes) -> bool {
    rebalance::refused(routing_nodes).is_none()
}

/// The most severe verdict on rebalancing a copy.
pub(crate) fn may_rebalance(routing_nodes: &RoutingNodes, subject: &Subject<'_>) -> Verdict {
    REBALANCE_DECIDERS
        .iter()
        .map(|(_, rule)| rule(routing_nodes, subject).0)
        .max()
        .unwrap_or(Verdict::Yes)
}

fn said(decider: &'static str, (verdict, sentence): LazyDecision<'_>) -> Decision {
    Decision {
        decider,
        verdict,
        explanation: sentence(),
    }
}

/// Returns each decider's decision on allocating a copy to a node.
pub(crate) fn explain_allocate(
    routing_nodes: &RoutingNodes,
    subject: &Subject<'_>,
    node: &NodeView,
) -> Vec<Decision> {
    DECIDERS
        .iter()
        .map(|decider| {
            said(
                decider.name,
                (decider.allocate)(routing_nodes, subject, node),
            )
        })
        .collect()
}

/// Returns each relevant decider's decision on whether a copy can remain.
pub(crate) fn explain_remain(
    routing_nodes: &RoutingNodes,
    subject: &Subject<'_>,
    node: &NodeView,
) -> Vec<Decision> {
    let minding = DECIDERS
        .iter()
        .filter_map(|decider| Some((decider.name, decider.remain?)));
    minding
        .map(|(name, remain)| said(name, (remain.judge)(routing_nodes, subject, node)))
        .collect()
}

/// Returns each decider's decision on rebalancing a copy.
pub(crate) fn explain_rebalance(
    routing_nodes: &RoutingNodes,
    subject: &Subject<'_>,
) -> Vec<Decision> {
    REBALANCE_DECIDERS
        .iter()
        .map(|(name, rule)| said(name, rule(routing_nodes, subject)))
        .collect()
}

//! What a throttled copy waits for, in a form that a few comparisons can check.
//!
//! After a restart or the loss of a zone thousands of copies wait, and each start of one must find
//! the next. While an index, the nodes and the settings stay as they are, so do the nodes that
//! refuse a copy. Only the weights of the others change, and how busy they are. Their room may
//! shrink too. A command that lets it grow allocates every shard, which drops all gates.

use super::balance::weight_of;
use super::deciders::{RecoveryLimit, Verdict, may_allocate};
use super::routing_nodes::{NodeView, RoutingNodes, Subject};
use crate::{IndexMetadata, IndexRouting};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::NodeId;

/// Why an allocation has left a copy unassigned for now.
pub(super) enum Wait {
    /// The copy at `position` is throttled: on its previous node `home`, or else on the lightest
    /// one.
    Throttled {
        shard: u32,
        position: usize,
        home: Option<NodeId>,
    },
    /// Its allocation is delayed.
    Delayed,
}

/// While it is closed, the copy stays throttled.
pub(super) struct Gate {
    limit: RecoveryLimit,
    /// The nodes that do not refuse the copy, in the order of their ids.
    candidates: Vec<Candidate>,
}

struct Candidate {
    /// Its position among the data nodes.
    node: usize,
    /// Whether the copy last failed there.
    has_failed: bool,
    /// The copies of the index that it has.
    of_index: usize,
    /// The bytes that it would receive.
    bytes_needed: u64,
}

impl Gate {
    /// Returns the gates of an index in which an allocation has changed nothing. `None` if anything
    /// else can end one of the waits.
    pub(super) fn all_of(
        routing_nodes: &RoutingNodes,
        index: &IndexMetadata,
        routing: &IndexRouting,
        of_index: &BTreeMap<NodeId, usize>,
        waits: &[Wait],
    ) -> Option<Arc<[Gate]>> {
        if routing_nodes.rules.limits_copies() {
            return None;
        }
        let gate = |wait: &Wait| {
            let Wait::Throttled {
                shard,
                position,
                home,
            } = wait
            else {
                return None;
            };
            let copies = routing.copies(*shard);
            let subject = Subject {
                index,
                shard: *shard,
                copies,
                copy: copies.get(*position)?,
                of_index,
                by_hand: false,
            };
            Self::of(routing_nodes, &subject, home.as_ref())
        };
        waits.iter().map(gate).collect()
    }

    fn of(
        routing_nodes: &RoutingNodes,
        subject: &Subject<'_>,
        home: Option<&NodeId>,
    ) -> Option<Self> {
        let mut candidates = Vec::new();
        for (node, (id, view)) in routing_nodes.nodes.iter().enumerate() {
            if home.map_or_else(
                || may_allocate(routing_nodes, subject, view) != Verdict::No,
                |home| home == id,
            ) {
                let of_index = subject.of_index.get(id).copied().unwrap_or(0);
                let has_failed = subject.failed_at() == Some(id);
                candidates.push(Candidate {
                    node,
                    has_failed,
                    of_index,
                    bytes_needed: subject.bytes_needed(id),
                });
            }
        }
        Some(Self {
            limit: RecoveryLimit::of(routing_nodes, subject)?,
            candidates,
        })
    }

    /// Whether the node that the copy would go to is still too busy. `nodes` are the data nodes in
    /// the order of their ids.
    pub(super) fn is_closed(&self, nodes: &[&NodeView]) -> bool {
        let with_room = self
            .candidates
            .iter()
            .filter(|one| nodes[one.node].has_room_for(one.bytes_needed));
        let lightest = with_room.min_by_key(|one| {
            (
                one.has_failed,
                weight_of(nodes[one.node].copies, one.of_index),
            )
        });
        lightest.is_some_and(|one| self.limit.is_reached(nodes[one.node], nodes))
    }
}

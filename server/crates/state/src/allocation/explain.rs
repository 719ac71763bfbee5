//! Explains a copy's allocation with the deciders' decisions for each node
//! (`_cluster/allocation/explain`). Pure.

use super::balance::weight;
use super::deciders::{
    Decision, Verdict, attempts_max, explain_allocate, explain_rebalance, explain_remain,
};
use super::describe;
use super::routing_nodes::{NodeView, RoutingNodes, Subject};
use crate::{ClusterState, CopyState, DiscoveryNode, IndexMetadata, ShardRouting, Unassigned};
use std::sync::Arc;
use tandem_common::{Error, NodeId, Result};

/// The allocation explanation of one copy.
#[derive(Clone, Debug)]
pub struct Explanation {
    /// The index name.
    pub index: String,
    /// The shard number.
    pub shard: u32,
    /// Whether the copy is the primary.
    pub primary: bool,
    /// The routing state, such as `started`.
    pub state: &'static str,
    /// Why the copy became unassigned.
    pub unassigned: Option<Unassigned>,
    /// The current node and its rank by weight; 0 if the rank is not reported.
    pub current: Option<(DiscoveryNode, usize)>,
    /// What the allocator can do with the copy.
    pub outlook: Outlook,
}

/// What the allocator can do with a copy.
#[derive(Clone, Debug)]
pub enum Outlook {
    /// The copy is unassigned.
    Unassigned {
        /// OpenSearch's `can_allocate` value.
        can_allocate: &'static str,
        /// The human-readable explanation.
        sentence: String,
        /// For delayed allocation: the configured and the remaining delay, in milliseconds.
        delay: Option<(i64, i64)>,
        /// The decision for each node.
        nodes: Vec<NodeDecision>,
    },
    /// The copy is initializing or relocating.
    Settling {
        /// The human-readable explanation.
        sentence: String,
    },
    /// The copy is started and may remain on its node.
    Remains {
        /// Whether rebalancing is allowed.
        can_rebalance_cluster: Verdict,
        /// The decisions behind `can_rebalance_cluster`.
        cluster_decisions: Vec<Decision>,
        /// Whether this copy can be rebalanced to another node.
        can_rebalance: &'static str,
        /// The human-readable explanation.
        sentence: &'static str,
        /// The decision for every other node.
        nodes: Vec<NodeDecision>,
    },
    /// The copy is started but may not remain on its node.
    HasToMove {
        /// Why the copy may not remain.
        remain_decisions: Vec<Decision>,
        /// Whether the copy can move to another node.
        can_move: &'static str,
        /// The human-readable explanation.
        sentence: &'static str,
        /// The decision for every other node.
        nodes: Vec<NodeDecision>,
    },
}

/// The allocation decision for one node.
#[derive(Clone, Debug)]
pub struct NodeDecision {
    /// The node.
    pub node: DiscoveryNode,
    /// OpenSearch's `node_decision` value.
    pub decision: &'static str,
    /// The node's rank by weight, from 1. Nodes of equal weight share a rank.
    pub rank: usize,
    /// Whether the node holds an in-sync copy. Set only for an unassigned primary that has been
    /// started before.
    pub has_data: Option<bool>,
    /// The decisions of the individual deciders.
    pub deciders: Vec<Decision>,
}

/// Selects the copy to explain.
#[derive(Clone, Debug)]
pub struct CopySelector {
    /// The index name.
    pub index: String,
    /// The shard number.
    pub shard: u32,
    /// Whether to explain the primary rather than a replica.
    pub primary: bool,
    /// Only the copy on this node, by id or name.
    pub current_node: Option<String>,
}

/// Explains the copy that `meant` selects, or an unassigned copy if it is `None`.
///
/// # Errors
/// `index_not_found_exception`; no such shard or copy; no unassigned copy.
pub fn explain(
    state: &ClusterState,
    meant: Option<&CopySelector>,
    include_yes: bool,
    now_millis: i64,
) -> Result<Explanation> {
    let (index, shard, position) = match meant {
        Some(meant) => find(state, meant)?,
        None => first_unassigned(state).ok_or_else(|| {
            Error::illegal_argument(format!(
                "unable to find any unassigned shards to explain [ClusterAllocationExplainRequest[useAnyUnassignedShard=true,includeYesDecisions?={include_yes}]"
            ))
        })?,
    };
    let copies = state.copies(&index.uuid, shard);
    let copy = copies
        .get(position)
        .ok_or_else(|| Error::internal("the copy to explain is gone"))?;
    let of_index = RoutingNodes::of_index(state.shards(&index.uuid));
    let routing_nodes = RoutingNodes::of(state);
    let subject = Subject {
        index: &index,
        shard,
        copies,
        copy,
        of_index: &of_index,
        by_hand: false,
    };
    let explainer = Explainer {
        routing_nodes: &routing_nodes,
        subject,
        include_yes,
    };
    let here = copy
        .node
        .as_ref()
        .and_then(|node| routing_nodes.nodes.get(node));
    let moving = copy.target_in(copies).is_some();
    let outlook = match (copy.state, here) {
        (CopyState::Unassigned, _) => explainer.unassigned(now_millis),
        (CopyState::Initializing, _) => {
            let node = name_of(state, copy);
            Outlook::Settling {
                sentence: format!(
                    "the shard is in the process of initializing on node [{node}], wait until initialization has completed"
                ),
            }
        }
        (CopyState::Started, _) if moving => {
            let from = name_of(state, copy);
            let to = copy
                .target_in(copies)
                .map(|target| name_of(state, target))
                .unwrap_or_default();
            Outlook::Settling {
                sentence: format!(
                    "the shard is in the process of relocating from node [{from}] to node [{to}], wait until relocation has completed"
                ),
            }
        }
        (CopyState::Started, None) => Outlook::Settling {
            sentence: "the node of the shard holds no data".to_owned(),
        },
        (CopyState::Started, Some(view)) => explainer.started(view),
    };
    let known = copy.node.as_ref().and_then(|node| state.nodes.get(node));
    let rank = match (&outlook, here) {
        (Outlook::Remains { .. }, Some(view)) => explainer.rank(view),
        _ => 0,
    };
    Ok(Explanation {
        index: index.name.clone(),
        shard,
        primary: describe::is_of_primary(copy, copies),
        state: if moving {
            "relocating"
        } else {
            state_word(copy.state)
        },
        unassigned: if copy.is_started() {
            None
        } else {
            copy.unassigned.clone()
        },
        current: known.map(|node| (node.clone(), rank)),
        outlook,
    })
}

fn name_of(state: &ClusterState, copy: &ShardRouting) -> String {
    copy.node
        .as_ref()
        .and_then(|node| state.nodes.get(node))
        .map(|node| node.name.clone())
        .unwrap_or_default()
}

fn state_word(state: CopyState) -> &'static str {
    match state {
        CopyState::Unassigned => "unassigned",
        CopyState::Initializing => "initializing",
        CopyState::Started => "started",
    }
}

type CopyPosition = (Arc<IndexMetadata>, u32, usize);

fn find(state: &ClusterState, meant: &CopySelector) -> Result<CopyPosition> {
    let index = state
        .indices
        .get(&meant.index)
        .ok_or_else(|| Error::IndexNotFound {
            index: meant.index.clone(),
        })?;
    if meant.shard >= index.number_of_shards() {
        return Err(Error::ShardNotFound {
            index: index.name.clone(),
            uuid: index.uuid.clone(),
            shard: meant.shard,
        });
    }
    let copies = state.copies(&index.uuid, meant.shard);
    let on = |node: &NodeId, text: &str| {
        node.as_str() == text || state.nodes.get(node).is_some_and(|node| node.name == text)
    };
    if let Some(text) = meant
        .current_node
        .as_ref()
        .filter(|text| !state.nodes.keys().any(|node| on(node, text)))
    {
        return Err(Error::illegal_argument(format!(
            "failed to resolve [{text}], no matching nodes"
        )));
    }
    let role = if meant.primary { "primary" } else { "replica" };
    let fits = |copy: &ShardRouting| {
        let there = meant
            .current_node
            .as_ref()
            .is_none_or(|text| copy.node.as_ref().is_some_and(|node| on(node, text)));
        copy.primary == meant.primary && !copy.is_target() && there
    };
    // Prefer an unassigned or initializing replica to a started one.
    let mut fitting: Vec<usize> = (0..copies.len())
        .filter(|position| fits(&copies[*position]))
        .collect();
    fitting.sort_by_key(|position| copies[*position].state as u8);
    match (fitting.first(), &meant.current_node) {
        (Some(position), _) => Ok((Arc::clone(index), meant.shard, *position)),
        (None, Some(node)) => Err(Error::illegal_argument(format!(
            "unable to find a {role} shard assigned to node [{node}]"
        ))),
        (None, None) => Err(Error::illegal_argument(format!(
            "unable to find a {role} shard for [{}][{}]; it has none",
            index.name, meant.shard
        ))),
    }
}

/// Returns an unassigned copy, preferring a primary.
fn first_unassigned(state: &ClusterState) -> Option<CopyPosition> {
    let mut found: Option<(bool, CopyPosition)> = None;
    for index in state.indices.values() {
        for (shard, copies) in (0u32..).zip(state.shards(&index.uuid)) {
            for (position, copy) in copies
                .iter()
                .enumerate()
                .filter(|(_, copy)| !copy.is_assigned())
            {
                if found
                    .as_ref()
                    .is_none_or(|(primary, _)| copy.primary && !primary)
                {
                    found = Some((copy.primary, (Arc::clone(index), shard, position)));
                }
            }
        }
    }
    found.map(|(_, place)| place)
}

pub(super) struct Explainer<'a> {
    pub(super) routing_nodes: &'a RoutingNodes,
    pub(super) subject: Subject<'a>,
    pub(super) include_yes: bool,
}

impl Explainer<'_> {
    fn weight(&self, view: &NodeView) -> i64 {
        weight(view, self.subject.of_index)
    }

    /// The rank of a node by weight, from 1; nodes of equal weight share one.
    fn rank(&self, view: &NodeView) -> usize {
        let own = self.weight(view);
        let mut lighter: Vec<i64> = self
            .routing_nodes
            .nodes
            .values()
            .map(|view| self.weight(view))
            .filter(|other| *other < own)
            .collect();
        lighter.sort_unstable();
        lighter.dedup();
        1 + lighter.len()
    }

    fn shown(&self, decisions: Vec<Decision>) -> Vec<Decision> {
        decisions
            .into_iter()
            .filter(|decision| self.include_yes || decision.verdict != Verdict::Yes)
            .collect()
    }

    /// Returns the most restrictive verdict for a node, and the decisions behind it.
    fn of_node(&self, view: &NodeView) -> (Verdict, NodeDecision) {
        let decisions = explain_allocate(self.routing_nodes, &self.subject, view);
        let worst = decisions
            .iter()
            .map(|decision| decision.verdict)
            .max()
            .unwrap_or(Verdict::Yes);
        let decision = match worst {
            Verdict::Yes => "yes",
            Verdict::Throttle => "throttled",
            Verdict::No => "no",
        };
        let node = view.node.clone();
        let rank = self.rank(view);
        (
            worst,
            NodeDecision {
                node,
                decision,
                rank,
                has_data: None,
                deciders: self.shown(decisions),
            },
        )
    }

    /// Returns the decisions for all nodes but the copy's own, accepting nodes first.
    fn others(&self) -> Vec<(Verdict, NodeDecision)> {
        let elsewhere = |view: &&NodeView| self.subject.copy.node.as_ref() != Some(&view.node.id);
        let mut nodes: Vec<(Verdict, NodeDecision)> = self
            .routing_nodes
            .nodes
            .values()
            .filter(elsewhere)
            .map(|view| self.of_node(view))
            .collect();
        nodes.sort_by_key(|(verdict, node)| (*verdict, node.rank));
        nodes
    }

    pub(super) fn unassigned(&self, now_millis: i64) -> Outlook {
        let copy = self.subject.copy;
        let index = self.subject.index;
        let mut nodes = self.others();
        let best = nodes
            .iter()
            .map(|(verdict, _)| *verdict)
            .min()
            .unwrap_or(Verdict::No);
        let in_sync = index
            .shards
            .get(self.subject.shard as usize)
            .map(|shard| &shard.in_sync);
        let known = in_sync.is_some_and(|ids| !ids.is_empty());
        let delayed = copy
            .unassigned
            .as_ref()
            .and_then(|why| Some((why.delayed_until?, why.at_millis)));
        let delay = delayed
            .filter(|(until, _)| !copy.primary && *until > now_millis)
            .map(|(until, at)| (until - at, until - now_millis));
        let throttled = "allocation temporarily throttled".to_owned();
        let (can_allocate, sentence) = if copy.primary && known {
            let homes: Vec<&NodeId> = self
                .subject
                .copies
                .iter()
                .filter(|copy| {
                    copy.allocation_id
                        .as_ref()
                        .is_some_and(|id| in_sync.is_some_and(|ids| ids.contains(id)))
                })
                .filter_map(|copy| copy.unassigned.as_ref()?.last_node.as_ref())
                .collect();
            for (_, node) in &mut nodes {
                node.has_data = Some(homes.contains(&&node.node.id));
            }
            let failed = copy
                .unassigned
                .as_ref()
                .map_or(0, |why| why.failed_attempts);
            let present = homes
                .iter()
                .any(|home| self.routing_nodes.nodes.contains_key(*home));
            match (present, failed >= attempts_max(index)) {
                (false, _) => (
                    "no_valid_shard_copy",
                    "cannot allocate because all found copies of the shard are either stale or corrupt, or on nodes that have left"
                        .to_owned(),
                ),
                (true, true) => (
                    "no",
                    "cannot allocate because allocation is not permitted to any of the nodes that hold an in-sync shard copy".to_owned(),
                ),
                (true, false) if best == Verdict::Throttle => ("throttled", throttled),
                (true, false) => ("yes", "can allocate the shard".to_owned()),
            }
        } else if let Some((_, left)) = delay {
            let left = tandem_common::units::format_time(std::time::Duration::from_millis(
                u64::try_from(left).unwrap_or(0),
            ));
            (
                "allocation_delayed",
                format!(
                    "cannot allocate because the cluster is still waiting {left} for the departed node holding a replica to rejoin"
                ),
            )
        } else {
            match best {
                Verdict::Yes => ("yes", "can allocate the shard".to_owned()),
                Verdict::Throttle => ("throttled", throttled),
                Verdict::No => (
                    "no",
                    "cannot allocate because allocation is not permitted to any of the nodes"
                        .to_owned(),
                ),
            }
        };
        Outlook::Unassigned {
            can_allocate,
            sentence,
            delay,
            nodes: nodes.into_iter().map(|(_, node)| node).collect(),
        }
    }

    fn started(&self, here: &NodeView) -> Outlook {
        let remain = explain_remain(self.routing_nodes, &self.subject, here);
        if remain
            .iter()
            .any(|decision| decision.verdict == Verdict::No)
        {
            let nodes = self.others();
            let best = nodes
                .iter()
                .map(|(verdict, _)| *verdict)
                .min()
                .unwrap_or(Verdict::No);
            let (can_move, sentence) = match best {
                Verdict::Yes => (
                    "yes",
                    "shard cannot remain on this node and is force-moved to another node",
                ),
                Verdict::Throttle => (
                    "throttled",
                    "shard cannot remain on this node but moving it to another node is currently throttled",
                ),
                Verdict::No => (
                    "no",
                    "cannot move shard to another node, even though it is not allowed to remain on its current node",
                ),
            };
            let nodes = nodes.into_iter().map(|(_, node)| node).collect();
            return Outlook::HasToMove {
                remain_decisions: self.shown(remain),
                can_move,
                sentence,
                nodes,
            };
        }
        let cluster = explain_rebalance(self.routing_nodes, &self.subject);
        let allowed = cluster
            .iter()
            .map(|decision| decision.verdict)
            .max()
            .unwrap_or(Verdict::Yes);
        let own = self.weight(here);
        let mut better = Verdict::No;
        let mut nodes = self.others();
        for (verdict, node) in &mut nodes {
            let improves = self
                .routing_nodes
                .nodes
                .get(&node.node.id)
                .is_some_and(|view| own - self.weight(view) > 100);
            match (*verdict, improves) {
                (Verdict::No, _) => {}
                (_, false) => node.decision = "worse_balance",
                (verdict, true) => better = better.min(verdict),
            }
        }
        let (can_rebalance, sentence) = match (allowed, better) {
            (Verdict::No, _) => ("no", "rebalancing is not allowed"),
            (Verdict::Throttle, _) => ("throttled", "rebalancing is throttled"),
            (Verdict::Yes, Verdict::Yes) => ("yes", "can rebalance shard"),
            (Verdict::Yes, Verdict::Throttle) => ("throttled", "shard rebalancing throttled"),
            (Verdict::Yes, Verdict::No) => (
                "no",
                "cannot rebalance as no target node exists that can both allocate this shard and improve the cluster balance",
            ),
        };
        let cluster_decisions = if allowed == Verdict::Yes && !self.include_yes {
            Vec::new()
        } else {
            self.shown(cluster)
        };
        let nodes = nodes.into_iter().map(|(_, node)| node).collect();
        Outlook::Remains {
            can_rebalance_cluster: allowed,
            cluster_decisions,
            can_rebalance,
            sentence,
            nodes,
        }
    }
}

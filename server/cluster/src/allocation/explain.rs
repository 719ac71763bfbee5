//! Why a copy is where it is, or nowhere: what the rules say of each node (`_cluster/allocation/explain`). Pure.

use super::balance::weight;
use super::deciders::{Decision, Verdict, attempts_max, explain_allocate, explain_rebalance, explain_remain};
use super::describe;
use super::landscape::{Landscape, NodeView, Subject};
use crate::state::{ClusterState, CopyState, DiscoveryNode, IndexMetadata, ShardRouting, Unassigned};
use std::sync::Arc;
use tandem_common::{Error, NodeId, Result};

/// A copy and what the rules say about it.
#[derive(Clone, Debug)]
pub struct Explanation {
    /// Its index.
    pub index: String,
    /// Its shard.
    pub shard: u32,
    /// Whether it is the primary.
    pub primary: bool,
    /// What it is doing.
    pub state: &'static str,
    /// Why it has no node.
    pub unassigned: Option<Unassigned>,
    /// Where it is, and the rank of that node among all by weight; 0 when it is not told.
    pub current: Option<(DiscoveryNode, usize)>,
    /// What follows.
    pub outlook: Outlook,
}

/// What may become of a copy.
#[derive(Clone, Debug)]
pub enum Outlook {
    /// It has no node.
    Unassigned {
        /// Whether it may get one: OpenSearch's word.
        can_allocate: &'static str,
        /// In a sentence.
        sentence: String,
        /// Where its node is waited for: the delay and what is left of it, milliseconds.
        delay: Option<(i64, i64)>,
        /// What the rules say of each node.
        nodes: Vec<NodeDecision>,
    },
    /// It is coming up, or on the move.
    Settling {
        /// In a sentence.
        sentence: String,
    },
    /// It serves and may stay.
    Remains {
        /// Whether copies may be moved for the sake of balance.
        can_rebalance_cluster: Verdict,
        /// Why not.
        cluster_decisions: Vec<Decision>,
        /// Whether it will be.
        can_rebalance: &'static str,
        /// In a sentence.
        sentence: &'static str,
        /// What the rules say of each other node.
        nodes: Vec<NodeDecision>,
    },
    /// It serves where it may not stay.
    HasToMove {
        /// Why it may not stay.
        remain_decisions: Vec<Decision>,
        /// Whether it can go.
        can_move: &'static str,
        /// In a sentence.
        sentence: &'static str,
        /// What the rules say of each other node.
        nodes: Vec<NodeDecision>,
    },
}

/// What the rules say of one node.
#[derive(Clone, Debug)]
pub struct NodeDecision {
    /// The node.
    pub node: DiscoveryNode,
    /// In OpenSearch's word.
    pub decision: &'static str,
    /// Its rank by weight, from 1; nodes of equal weight share one.
    pub rank: usize,
    /// Whether the data of the copy is there, for a primary that has been before.
    pub has_data: Option<bool>,
    /// One for each rule.
    pub deciders: Vec<Decision>,
}

/// Which copy is meant.
#[derive(Clone, Debug)]
pub struct Meant {
    /// Its index.
    pub index: String,
    /// Its shard.
    pub shard: u32,
    /// Whether the primary.
    pub primary: bool,
    /// Only the copy on this node, by id or name.
    pub current_node: Option<String>,
}

/// Explains one copy; without one that is meant, one that has no node.
///
/// # Errors
/// `index_not_found_exception`; no such shard or copy; no copy without a node.
pub fn explain(state: &ClusterState, meant: Option<&Meant>, include_yes: bool, now_millis: i64) -> Result<Explanation> {
    let (index, shard, position) = match meant {
        Some(meant) => find(state, meant)?,
        None => first_unassigned(state).ok_or_else(|| {
            Error::illegal_argument(format!(
                "unable to find any unassigned shards to explain [ClusterAllocationExplainRequest[useAnyUnassignedShard=true,includeYesDecisions?={include_yes}]"
            ))
        })?,
    };
    let copies = state.copies(&index.uuid, shard);
    let copy = copies.get(position).ok_or_else(|| Error::internal("the copy to explain is gone"))?;
    let of_index = Landscape::of_index(state.shards(&index.uuid));
    let landscape = Landscape::of(state);
    let subject = Subject { index: &index, shard, copies, copy, of_index: &of_index, by_hand: false };
    let explainer = Explainer { landscape: &landscape, subject, include_yes };
    let here = copy.node.as_ref().and_then(|node| landscape.nodes.get(node));
    let moving = copy.target_in(copies).is_some();
    let outlook = match (copy.state, here) {
        (CopyState::Unassigned, _) => explainer.unassigned(now_millis),
        (CopyState::Initializing, _) => {
            let node = name_of(state, copy);
            Outlook::Settling {
                sentence: format!("the shard is in the process of initializing on node [{node}], wait until initialization has completed"),
            }
        }
        (CopyState::Started, _) if moving => {
            let (from, to) = (name_of(state, copy), copy.target_in(copies).map(|target| name_of(state, target)).unwrap_or_default());
            Outlook::Settling {
                sentence: format!(
                    "the shard is in the process of relocating from node [{from}] to node [{to}], wait until relocation has completed"
                ),
            }
        }
        (CopyState::Started, None) => Outlook::Settling { sentence: "the node of the shard holds no data".to_owned() },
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
        state: if moving { "relocating" } else { state_word(copy.state) },
        unassigned: copy.unassigned.clone().filter(|_| !copy.is_started()),
        current: known.map(|node| (node.clone(), rank)),
        outlook,
    })
}

fn name_of(state: &ClusterState, copy: &ShardRouting) -> String {
    copy.node.as_ref().and_then(|node| state.nodes.get(node)).map(|node| node.name.clone()).unwrap_or_default()
}

fn state_word(state: CopyState) -> &'static str {
    match state {
        CopyState::Unassigned => "unassigned",
        CopyState::Initializing => "initializing",
        CopyState::Started => "started",
    }
}

type CopyPosition = (Arc<IndexMetadata>, u32, usize);

fn find(state: &ClusterState, meant: &Meant) -> Result<CopyPosition> {
    let index = state.indices.get(&meant.index).ok_or_else(|| Error::IndexNotFound { index: meant.index.clone() })?;
    if meant.shard >= index.number_of_shards() {
        return Err(Error::ShardNotFound { index: index.name.clone(), uuid: index.uuid.clone(), shard: meant.shard });
    }
    let copies = state.copies(&index.uuid, meant.shard);
    let on = |node: &NodeId, text: &str| node.as_str() == text || state.nodes.get(node).is_some_and(|node| node.name == text);
    if let Some(text) = meant.current_node.as_ref().filter(|text| !state.nodes.keys().any(|node| on(node, text))) {
        return Err(Error::illegal_argument(format!("failed to resolve [{text}], no matching nodes")));
    }
    let role = if meant.primary { "primary" } else { "replica" };
    let fits = |copy: &ShardRouting| {
        let there = meant.current_node.as_ref().is_none_or(|text| copy.node.as_ref().is_some_and(|node| on(node, text)));
        copy.primary == meant.primary && !copy.is_target() && there
    };
    // A replica that lacks something is more worth explaining than one that serves.
    let mut fitting: Vec<usize> = (0..copies.len()).filter(|position| fits(&copies[*position])).collect();
    fitting.sort_by_key(|position| copies[*position].state as u8);
    match (fitting.first(), &meant.current_node) {
        (Some(position), _) => Ok((Arc::clone(index), meant.shard, *position)),
        (None, Some(node)) => Err(Error::illegal_argument(format!("unable to find a {role} shard assigned to node [{node}]"))),
        (None, None) => {
            Err(Error::illegal_argument(format!("unable to find a {role} shard for [{}][{}]; it has none", index.name, meant.shard)))
        }
    }
}

/// A copy without a node: a primary before a replica.
fn first_unassigned(state: &ClusterState) -> Option<CopyPosition> {
    let mut found: Option<(bool, CopyPosition)> = None;
    for index in state.indices.values() {
        for (shard, copies) in (0u32..).zip(state.shards(&index.uuid)) {
            for (position, copy) in copies.iter().enumerate().filter(|(_, copy)| !copy.is_assigned()) {
                if found.as_ref().is_none_or(|(primary, _)| copy.primary && !primary) {
                    found = Some((copy.primary, (Arc::clone(index), shard, position)));
                }
            }
        }
    }
    found.map(|(_, place)| place)
}

struct Explainer<'a> {
    landscape: &'a Landscape,
    subject: Subject<'a>,
    include_yes: bool,
}

impl Explainer<'_> {
    fn weight(&self, view: &NodeView) -> i64 {
        weight(view, self.subject.of_index)
    }

    /// The rank of a node by weight, from 1; nodes of equal weight share one.
    fn rank(&self, view: &NodeView) -> usize {
        let own = self.weight(view);
        let mut lighter: Vec<i64> = self.landscape.nodes.values().map(|view| self.weight(view)).filter(|other| *other < own).collect();
        lighter.sort_unstable();
        lighter.dedup();
        1 + lighter.len()
    }

    fn shown(&self, decisions: Vec<Decision>) -> Vec<Decision> {
        decisions.into_iter().filter(|decision| self.include_yes || decision.verdict != Verdict::Yes).collect()
    }

    /// What the rules say of a node, and the most severe of it.
    fn of_node(&self, view: &NodeView) -> (Verdict, NodeDecision) {
        let decisions = explain_allocate(self.landscape, &self.subject, view);
        let worst = decisions.iter().map(|decision| decision.verdict).max().unwrap_or(Verdict::Yes);
        let decision = match worst {
            Verdict::Yes => "yes",
            Verdict::Throttle => "throttled",
            Verdict::No => "no",
        };
        let (node, rank) = (view.node.clone(), self.rank(view));
        (worst, NodeDecision { node, decision, rank, has_data: None, deciders: self.shown(decisions) })
    }

    /// The other nodes, those that may have the copy first.
    fn others(&self) -> Vec<(Verdict, NodeDecision)> {
        let elsewhere = |view: &&NodeView| self.subject.copy.node.as_ref() != Some(&view.node.id);
        let mut nodes: Vec<(Verdict, NodeDecision)> =
            self.landscape.nodes.values().filter(elsewhere).map(|view| self.of_node(view)).collect();
        nodes.sort_by_key(|(verdict, node)| (*verdict, node.rank));
        nodes
    }

    fn unassigned(&self, now_millis: i64) -> Outlook {
        let copy = self.subject.copy;
        let index = self.subject.index;
        let mut nodes = self.others();
        let best = nodes.iter().map(|(verdict, _)| *verdict).min().unwrap_or(Verdict::No);
        let in_sync = index.shards.get(self.subject.shard as usize).map(|shard| &shard.in_sync);
        let known = in_sync.is_some_and(|ids| !ids.is_empty());
        let delayed = copy.unassigned.as_ref().and_then(|why| Some((why.delayed_until?, why.at_millis)));
        let delay = delayed.filter(|(until, _)| !copy.primary && *until > now_millis).map(|(until, at)| (until - at, until - now_millis));
        let throttled = "allocation temporarily throttled".to_owned();
        let (can_allocate, sentence) = if copy.primary && known {
            let homes: Vec<&NodeId> = self
                .subject
                .copies
                .iter()
                .filter(|copy| copy.allocation_id.as_ref().is_some_and(|id| in_sync.is_some_and(|ids| ids.contains(id))))
                .filter_map(|copy| copy.unassigned.as_ref()?.last_node.as_ref())
                .collect();
            for (_, node) in &mut nodes {
                node.has_data = Some(homes.contains(&&node.node.id));
            }
            let failed = copy.unassigned.as_ref().map_or(0, |why| why.failed_attempts);
            let present = homes.iter().any(|home| self.landscape.nodes.contains_key(*home));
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
            let left = tandem_common::units::format_time(std::time::Duration::from_millis(u64::try_from(left).unwrap_or(0)));
            (
                "allocation_delayed",
                format!("cannot allocate because the cluster is still waiting {left} for the departed node holding a replica to rejoin"),
            )
        } else {
            match best {
                Verdict::Yes => ("yes", "can allocate the shard".to_owned()),
                Verdict::Throttle => ("throttled", throttled),
                Verdict::No => ("no", "cannot allocate because allocation is not permitted to any of the nodes".to_owned()),
            }
        };
        Outlook::Unassigned { can_allocate, sentence, delay, nodes: nodes.into_iter().map(|(_, node)| node).collect() }
    }

    fn started(&self, here: &NodeView) -> Outlook {
        let remain = explain_remain(self.landscape, &self.subject, here);
        if remain.iter().any(|decision| decision.verdict == Verdict::No) {
            let nodes = self.others();
            let best = nodes.iter().map(|(verdict, _)| *verdict).min().unwrap_or(Verdict::No);
            let (can_move, sentence) = match best {
                Verdict::Yes => ("yes", "shard cannot remain on this node and is force-moved to another node"),
                Verdict::Throttle => ("throttled", "shard cannot remain on this node but moving it to another node is currently throttled"),
                Verdict::No => ("no", "cannot move shard to another node, even though it is not allowed to remain on its current node"),
            };
            let nodes = nodes.into_iter().map(|(_, node)| node).collect();
            return Outlook::HasToMove { remain_decisions: self.shown(remain), can_move, sentence, nodes };
        }
        let cluster = explain_rebalance(self.landscape, &self.subject);
        let allowed = cluster.iter().map(|decision| decision.verdict).max().unwrap_or(Verdict::Yes);
        let own = self.weight(here);
        let mut better = Verdict::No;
        let mut nodes = self.others();
        for (verdict, node) in &mut nodes {
            let improves = self.landscape.nodes.get(&node.node.id).is_some_and(|view| own - self.weight(view) > 100);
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
            (Verdict::Yes, Verdict::No) => {
                ("no", "cannot rebalance as no target node exists that can both allocate this shard and improve the cluster balance")
            }
        };
        let cluster_decisions = if allowed == Verdict::Yes && !self.include_yes { Vec::new() } else { self.shown(cluster) };
        let nodes = nodes.into_iter().map(|(_, node)| node).collect();
        Outlook::Remains { can_rebalance_cluster: allowed, cluster_decisions, can_rebalance, sentence, nodes }
    }
}

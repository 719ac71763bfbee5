//! Reroute: reruns allocation, on a timer or on request, and executes manual allocation commands.

use super::Facts;
use super::shards::{copies_of, metadata_of, random_term_in_next_block};
use crate::allocation::balance::relocate;
use crate::allocation::deciders::{self, Decision, Verdict};
use crate::allocation::routing_nodes::{RoutingNodes, Subject};
use crate::allocation::{Scope, allocate, describe};
use crate::{ClusterState, DiscoveryNode, IndexMetadata, NODE_LEASE, Unassigned, UnassignedReason};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::{Error, Result};

/// After this long, the lease of a removed node has expired, even if its clock runs slow.
const FENCED_AFTER: Duration = NODE_LEASE.saturating_add(Duration::from_millis(500));

/// Runs manual allocation commands, then retries allocation.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Reroute {
    /// Whether to retry copies that have exhausted their attempts.
    pub retry_failed: bool,
    /// The manual commands to run first, in order.
    #[serde(default)]
    pub commands: Vec<RerouteCommand>,
    /// Whether to skip rejected commands instead of failing the whole reroute.
    #[serde(default)]
    pub pass_over_refused: bool,
}

/// A manual allocation command for one copy. Nodes are given by id, name or address.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RerouteCommand {
    /// Relocates a started copy.
    Move {
        /// The index.
        index: String,
        /// The shard.
        shard: u32,
        /// The source node.
        from_node: String,
        /// The target node.
        to_node: String,
    },
    /// Unassigns a copy, or cancels its recovery.
    Cancel {
        /// The index.
        index: String,
        /// The shard.
        shard: u32,
        /// The node that holds the copy.
        node: String,
        /// Whether a primary may be cancelled.
        allow_primary: bool,
    },
    /// Assigns an unassigned replica.
    AllocateReplica {
        /// The index.
        index: String,
        /// The shard.
        shard: u32,
        /// The target node.
        node: String,
    },
    /// Makes a stale copy the primary, although it may lack writes.
    AllocateStalePrimary {
        /// The index.
        index: String,
        /// The shard.
        shard: u32,
        /// The node that holds the stale copy.
        node: String,
        /// Must be true.
        accept_data_loss: bool,
    },
    /// Allocates an empty primary.
    AllocateEmptyPrimary {
        /// The index.
        index: String,
        /// The shard.
        shard: u32,
        /// The target node.
        node: String,
        /// Must be true if the shard has ever been started.
        accept_data_loss: bool,
    },
}

/// The explanation of one manual command.
#[derive(Clone, Debug, PartialEq)]
pub struct RerouteExplanation {
    /// The command name.
    pub command: &'static str,
    /// The command's parameters.
    pub parameters: Value,
    /// The deciders' decisions.
    pub decisions: Vec<Decision>,
}

/// A rejected command: the decider name and text for an explanation, and the error to return
/// otherwise.
struct Refusal {
    decider: &'static str,
    explanation: String,
    error: Box<Error>,
}

type Outcome = std::result::Result<Vec<Decision>, Refusal>;

impl Reroute {
    pub(super) fn apply(&self, state: &mut ClusterState, facts: &mut Facts) -> Result<()> {
        self.run(state, facts).map(|_| ())
    }

    /// Applies the reroute and returns one explanation per command. On error, the state is
    /// unchanged.
    ///
    /// # Errors
    /// A command is rejected and not skipped under `pass_over_refused`.
    pub fn run(
        &self,
        state: &mut ClusterState,
        facts: &mut Facts,
    ) -> Result<Vec<RerouteExplanation>> {
        let mut changed = state.clone();
        for copy in changed.copies_mut() {
            if self.retry_failed {
                copy.failed_moves = 0;
            }
            let Some(why) = copy.unassigned.as_mut() else {
                continue;
            };
            if self.retry_failed {
                why.failed_attempts = 0;
            }
            why.delayed_until = why.delayed_until.filter(|until| *until > facts.at_millis);
        }
        let mut explanations = Vec::new();
        for command in &self.commands {
            let decisions = match command.run(&mut changed, facts) {
                Ok(decisions) => decisions,
                Err(refusal) if self.pass_over_refused && !refusal.decider.is_empty() => {
                    vec![Decision {
                        decider: refusal.decider,
                        verdict: Verdict::No,
                        explanation: refusal.explanation,
                    }]
                }
                Err(refusal) => return Err(*refusal.error),
            };
            // A single NO rejects the command, but the explanation lists every decision.
            let refused = decisions
                .iter()
                .any(|decision| decision.verdict == Verdict::No);
            if refused && !self.pass_over_refused {
                return Err(command.not_allowed(&changed, &decisions));
            }
            explanations.push(RerouteExplanation {
                command: command.name(),
                parameters: command.parameters(),
                decisions,
            });
        }
        allocate(&mut changed, facts, Scope::All);
        *state = changed;
        Ok(explanations)
    }
}

impl RerouteCommand {
    /// Returns the command's name in OpenSearch.
    pub fn name(&self) -> &'static str {
        match self {
            RerouteCommand::Move { .. } => "move",
            RerouteCommand::Cancel { .. } => "cancel",
            RerouteCommand::AllocateReplica { .. } => "allocate_replica",
            RerouteCommand::AllocateStalePrimary { .. } => "allocate_stale_primary",
            RerouteCommand::AllocateEmptyPrimary { .. } => "allocate_empty_primary",
        }
    }

    /// Returns how long a forced primary allocation must wait for the old primary's node lease to
    /// expire, so that two primaries never serve at once. Zero for other commands. `now` is in
    /// epoch milliseconds.
    pub fn fenced_in(&self, state: &ClusterState, now: i64) -> Duration {
        let (RerouteCommand::AllocateStalePrimary { index, shard, .. }
        | RerouteCommand::AllocateEmptyPrimary { index, shard, .. }) = self
        else {
            return Duration::ZERO;
        };
        let Some(index) = state.indices.get(index) else {
            return Duration::ZERO;
        };
        let served = index
            .shards
            .get(*shard as usize)
            .is_some_and(|shard| !shard.in_sync.is_empty());
        if !served {
            return Duration::ZERO;
        }
        let lost = state
            .primary(&index.uuid, *shard)
            .and_then(|copy| copy.unassigned.as_ref());
        // If the clock was set back, assume that no time has passed.
        let since = |at: i64| Duration::from_millis(u64::try_from(now - at).unwrap_or(0));
        lost.map_or(Duration::ZERO, |why| {
            FENCED_AFTER.saturating_sub(since(why.at_millis))
        })
    }

    fn parameters(&self) -> Value {
        match self {
            RerouteCommand::Move {
                index,
                shard,
                from_node,
                to_node,
            } => {
                json!({"index": index, "shard": shard, "from_node": from_node, "to_node": to_node})
            }
            RerouteCommand::Cancel {
                index,
                shard,
                node,
                allow_primary,
            } => {
                json!({"index": index, "shard": shard, "node": node, "allow_primary": allow_primary})
            }
            RerouteCommand::AllocateReplica { index, shard, node } => {
                json!({"index": index, "shard": shard, "node": node})
            }
            RerouteCommand::AllocateStalePrimary {
                index,
                shard,
                node,
                accept_data_loss,
            }
            | RerouteCommand::AllocateEmptyPrimary {
                index,
                shard,
                node,
                accept_data_loss,
            } => {
                json!({"index": index, "shard": shard, "node": node, "accept_data_loss": accept_data_loss})
            }
        }
    }

    /// Returns the decider name for the command's own decisions.
    fn decider(&self) -> &'static str {
        match self {
            RerouteCommand::Move { .. } => "move_allocation_command",
            RerouteCommand::Cancel { .. } => "cancel_allocation_command",
            RerouteCommand::AllocateReplica { .. } => "allocate_replica (allocation command)",
            RerouteCommand::AllocateStalePrimary { .. } => {
                "allocate_stale_primary (allocation command)"
            }
            RerouteCommand::AllocateEmptyPrimary { .. } => {
                "allocate_empty_primary (allocation command)"
            }
        }
    }

    fn refuse(&self, explanation: impl Into<String>, error: impl Into<String>) -> Refusal {
        Refusal {
            decider: self.decider(),
            explanation: explanation.into(),
            error: Box::new(Error::illegal_argument(error.into())),
        }
    }

    /// Builds the refusal for an `allocate_*` command.
    fn reject(&self, sentence: String) -> Refusal {
        let error = format!("[{}] {sentence}", self.name());
        self.refuse(sentence, error)
    }

    fn run(&self, state: &mut ClusterState, facts: &mut Facts) -> Outcome {
        match self {
            RerouteCommand::Move {
                index,
                shard,
                from_node,
                to_node,
            } => self.relocate(state, facts, (index, *shard), from_node, to_node),
            RerouteCommand::Cancel {
                index,
                shard,
                node,
                allow_primary,
            } => self.cancel(state, facts, (index, *shard), node, *allow_primary),
            RerouteCommand::AllocateReplica { index, shard, node } => {
                self.allocate_replica(state, facts, (index, *shard), node)
            }
            RerouteCommand::AllocateStalePrimary {
                index,
                shard,
                node,
                accept_data_loss,
            } => {
                self.allocate_primary(state, facts, (index, *shard), node, *accept_data_loss, true)
            }
            RerouteCommand::AllocateEmptyPrimary {
                index,
                shard,
                node,
                accept_data_loss,
            } => self.allocate_primary(
                state,
                facts,
                (index, *shard),
                node,
                *accept_data_loss,
                false,
            ),
        }
    }

    fn relocate(
        &self,
        state: &mut ClusterState,
        facts: &mut Facts,
        (name, shard): (&str, u32),
        from: &str,
        to: &str,
    ) -> Outcome {
        let from = resolve(state, from).map_err(always)?;
        let to = resolve(state, to).map_err(always)?;
        let found = position_of(state, name, shard, &from);
        let Some((index, position)) = found else {
            let explanation = format!("shard {shard} not found");
            return Err(self.refuse(
                explanation,
                format!("[move_allocation] can't move {shard}, failed to find it on node {from}"),
            ));
        };
        let mut routing_nodes = RoutingNodes::of(state);
        let routing = state.routing_mut(&index.uuid).ok_or_else(|| {
            always(Error::IndexNotFound {
                index: name.to_owned(),
            })
        })?;
        let mut of_index = RoutingNodes::of_index(&routing.shards);
        let Some(copies) = routing.shards.get_mut(shard as usize) else {
            return Ok(Vec::new());
        };
        let copy = &copies[position];
        let moving = copy.target_in(copies).is_some();
        if !copy.is_started() || moving {
            let state = if moving {
                "RELOCATING"
            } else {
                copy.state.as_str()
            };
            let explanation = format!("shard {shard} has not been started");
            return Err(self.refuse(
                explanation,
                format!(
                    "[move_allocation] can't move {shard}, shard is not started (state = {state}]"
                ),
            ));
        }
        let subject = Subject {
            index: &index,
            shard,
            copies,
            copy,
            of_index: &of_index,
            by_hand: true,
        };
        let decisions = decide(&routing_nodes, &subject, &to);
        if decisions
            .iter()
            .all(|decision| decision.verdict != Verdict::No)
        {
            relocate(
                &mut routing_nodes,
                facts,
                copies,
                &mut of_index,
                position,
                &to.id,
            );
            routing_nodes.store_arriving(state);
        }
        Ok(decisions)
    }

    /// Builds the error for a command that the deciders reject.
    fn not_allowed(&self, state: &ClusterState, decisions: &[Decision]) -> Error {
        let said = |decision: &Decision| {
            format!("[{}({})]", decision.verdict.as_str(), decision.explanation)
        };
        let reasons: String = decisions.iter().map(said).collect();
        let node = |text: &str| {
            resolve(state, text).map_or_else(|_| text.to_owned(), |node| node.to_string())
        };
        Error::illegal_argument(match self {
            RerouteCommand::Move {
                shard,
                from_node,
                to_node,
                ..
            } => format!(
                "[move_allocation] can't move {shard}, from {}, to {}, since its not allowed, reason: {reasons}",
                node(from_node),
                node(to_node)
            ),
            RerouteCommand::AllocateReplica {
                index,
                shard,
                node: to,
                ..
            } => {
                format!(
                    "[allocate_replica] allocation of [{index}][{shard}] on node {} is not allowed, reason: {reasons}",
                    node(to)
                )
            }
            _ => format!("[{}] is not allowed, reason: {reasons}", self.name()),
        })
    }

    fn cancel(
        &self,
        state: &mut ClusterState,
        facts: &Facts,
        (name, shard): (&str, u32),
        node: &str,
        allow_primary: bool,
    ) -> Outcome {
        let node = resolve(state, node).map_err(always)?;
        let Some((index, position)) = position_of(state, name, shard, &node) else {
            let sentence = format!("can't cancel {shard}, failed to find it on node {node}");
            return Err(self.refuse(sentence.clone(), format!("[cancel_allocation] {sentence}")));
        };
        let copies = copies_of(state, &index.uuid, shard).map_err(always)?;
        let copy = &copies[position];
        // The relocation target of a primary is not a primary yet.
        if copy.primary && !allow_primary {
            let doing = if copy.target_in(copies).is_some() {
                "relocating".to_owned()
            } else {
                copy.state.as_str().to_lowercase()
            };
            let sentence =
                format!("can't cancel {shard} on node {node}, shard is primary and {doing}");
            return Err(self.refuse(sentence.clone(), format!("[cancel_allocation] {sentence}")));
        }
        if copy.is_target() {
            copies.remove(position);
        } else {
            copies[position].unassign(Unassigned::new(
                UnassignedReason::RerouteCancelled,
                facts.at_millis,
            ));
        }
        let explanation = format!("shard {shard} on node {node} can be cancelled");
        Ok(vec![Decision {
            decider: self.decider(),
            verdict: Verdict::Yes,
            explanation,
        }])
    }

    /// Resolves the index and the node, and checks that the shard exists.
    fn shard_and_node(
        &self,
        state: &ClusterState,
        (name, shard): (&str, u32),
        node: &str,
    ) -> std::result::Result<(Arc<IndexMetadata>, DiscoveryNode), Refusal> {
        let said = |error: Error| Refusal {
            decider: self.decider(),
            explanation: error.to_string(),
            error: Box::new(error),
        };
        let node = resolve(state, node).map_err(said)?;
        let index = state.index(name).map_err(said)?.clone();
        if shard >= index.number_of_shards() {
            return Err(said(Error::ShardNotFound {
                index: index.name.clone(),
                uuid: index.uuid.clone(),
                shard,
            }));
        }
        Ok((index, node))
    }

    fn allocate_replica(
        &self,
        state: &mut ClusterState,
        facts: &mut Facts,
        (name, shard): (&str, u32),
        node: &str,
    ) -> Outcome {
        let (index, node) = self.shard_and_node(state, (name, shard), node)?;
        let mut routing_nodes = RoutingNodes::of(state);
        let of_index = RoutingNodes::of_index(state.shards(&index.uuid));
        let copies = copies_of(state, &index.uuid, shard).map_err(always)?;
        if !copies.iter().any(|copy| copy.primary && copy.is_assigned()) {
            return Err(self.reject(format!(
                "trying to allocate a replica shard [{name}][{shard}], while corresponding primary shard is still unassigned"
            )));
        }
        let Some(position) = copies
            .iter()
            .position(|copy| !copy.primary && !copy.is_assigned())
        else {
            return Err(
                self.reject(format!("all copies of [{name}][{shard}] are already assigned. Use the move allocation command instead"))
            );
        };
        let subject = Subject {
            index: &index,
            shard,
            copies,
            copy: &copies[position],
            of_index: &of_index,
            by_hand: true,
        };
        let decisions = decide(&routing_nodes, &subject, &node);
        if decisions
            .iter()
            .all(|decision| decision.verdict != Verdict::No)
        {
            let shards = index.shards.get(shard as usize);
            let copy = &copies[position];
            let at_home = copy
                .unassigned
                .as_ref()
                .is_some_and(|why| why.last_node.as_ref() == Some(&node.id));
            let in_sync = |id: &tandem_common::AllocationId| {
                at_home && shards.is_some_and(|shard| shard.in_sync.contains(id))
            };
            let id = copy
                .allocation_id
                .clone()
                .filter(in_sync)
                .unwrap_or_else(|| facts.allocation_id());
            routing_nodes.reserve(&node.id, subject.bytes_needed(&node.id));
            copies[position].assign(node.id, id);
            routing_nodes.store_arriving(state);
        }
        Ok(decisions)
    }

    fn allocate_primary(
        &self,
        state: &mut ClusterState,
        facts: &mut Facts,
        (name, shard): (&str, u32),
        node: &str,
        accept_data_loss: bool,
        from_stale_data: bool,
    ) -> Outcome {
        let (index, node) = self.shard_and_node(state, (name, shard), node)?;
        let never = index
            .shards
            .get(shard as usize)
            .is_none_or(|shard| shard.in_sync.is_empty());
        let copies = copies_of(state, &index.uuid, shard).map_err(always)?;
        let Some(position) = copies
            .iter()
            .position(|copy| copy.primary && !copy.is_assigned())
        else {
            return Err(self.reject(format!("primary [{name}][{shard}] is already assigned")));
        };
        if !accept_data_loss && (from_stale_data || !never) {
            return Err(self.reject(format!(
                "allocating an empty primary for [{name}][{shard}] can result in data loss. Please confirm by setting the accept_data_loss \
                 parameter to true"
            )));
        }
        if from_stale_data && never {
            return Err(self.reject(format!(
                "trying to allocate an existing primary shard [{name}][{shard}], while no such shard has ever been active"
            )));
        }
        if !node.is_data() {
            return Err(self.reject(format!("node {node} holds no data")));
        }
        let holds_one = copies
            .iter()
            .any(|copy| copy.node.as_ref() == Some(&node.id));
        if holds_one {
            return Err(self.reject(format!(
                "a copy of [{name}][{shard}] is already allocated to node {node}"
            )));
        }
        let id = facts.allocation_id();
        let copy = &mut copies[position];
        if !from_stale_data {
            let before = copy
                .unassigned
                .as_ref()
                .map(describe::unassigned)
                .unwrap_or_default();
            let details = format!("force empty allocation from previous reason {before}");
            copy.unassigned = Some(Unassigned {
                details,
                ..Unassigned::new(UnassignedReason::ForcedEmptyPrimary, facts.at_millis)
            });
        }
        copy.assign(node.id, id.clone());
        let metadata = metadata_of(state, &index.uuid, shard).map_err(always)?;
        // Only this copy is valid from now on. It starts a new history, so copies of the old
        // history are rebuilt.
        metadata.in_sync = if from_stale_data {
            BTreeSet::from([id])
        } else {
            BTreeSet::new()
        };
        metadata.history = facts.history_id();
        if !never {
            metadata.primary_term =
                random_term_in_next_block(metadata.primary_term, facts.number());
        }
        if !never {
            state.end_pushed_history(&index.uuid, "has got a stale or empty primary");
        }
        super::lead::pause_after_data_loss(state, name, facts);
        Ok(vec![Decision {
            decider: self.decider(),
            verdict: Verdict::Yes,
            explanation: "ignore deciders".into(),
        }])
    }
}

/// Builds a refusal that fails the reroute even under `pass_over_refused`.
fn always(error: Error) -> Refusal {
    Refusal {
        decider: "",
        explanation: String::new(),
        error: Box::new(error),
    }
}

/// Returns the deciders' decisions for a node, or NO if it is not a data node.
fn decide(
    routing_nodes: &RoutingNodes,
    subject: &Subject<'_>,
    node: &DiscoveryNode,
) -> Vec<Decision> {
    match routing_nodes.nodes.get(&node.id) {
        Some(view) => deciders::explain_allocate(routing_nodes, subject, view),
        None => vec![Decision {
            decider: "node_role",
            verdict: Verdict::No,
            explanation: format!("node {node} holds no data"),
        }],
    }
}

/// Returns the index and the position of the shard's copy on `node`.
fn position_of(
    state: &ClusterState,
    name: &str,
    shard: u32,
    node: &DiscoveryNode,
) -> Option<(Arc<IndexMetadata>, usize)> {
    let index = state.indices.get(name)?;
    let position = state
        .copies(&index.uuid, shard)
        .iter()
        .position(|copy| copy.node.as_ref() == Some(&node.id))?;
    Some((Arc::clone(index), position))
}

/// Resolves an id, name or transport address to exactly one node.
fn resolve(state: &ClusterState, text: &str) -> Result<DiscoveryNode> {
    let means = |node: &&DiscoveryNode| {
        node.id.as_str() == text || node.name == text || node.transport_address == text
    };
    let mut found = state.nodes.values().filter(means);
    match (found.next(), found.next()) {
        (Some(node), None) => Ok(node.clone()),
        (None, _) => Err(Error::illegal_argument(format!(
            "failed to resolve [{text}], no matching nodes"
        ))),
        (Some(_), Some(_)) => Err(Error::illegal_argument(format!(
            "resolved [{text}] into several nodes, where expected to be resolved to a single node"
        ))),
    }
}

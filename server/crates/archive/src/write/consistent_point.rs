//! Reads the global checkpoints of all primaries, one by one or at one instant.
//!
//! For a consistent point every primary holds its checkpoint, a quorum confirms the cluster state,
//! and the holds are released. If no checkpoint has passed its hold by then, all of them and the
//! state were true together. A primary that does not answer is left out, unlike in the consistent
//! point of a group, so that one lost shard does not stop the archive of the others.

use super::requests::{Look, Release, Seen};
use super::{call, confirm};
use crate::format::{Catalogue, ShardPosition};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tandem_common::env::{clock, rng};
use tandem_common::{IndexUuid, NodeId, Result, join_all};
use tandem_following::CcrServices;
use tandem_indices::ShardKey;
use tandem_state::{ClusterState, IndexMetadata};

/// How long a node may take to answer.
const ASK_LIMIT: Duration = Duration::from_secs(2);

/// The cluster, as far as its primaries have answered.
#[derive(Clone)]
pub(super) struct View {
    pub(super) state: Arc<ClusterState>,
    pub(super) at_millis: i64,
    /// The primaries, each with its node.
    pub(super) seen: BTreeMap<ShardKey, (NodeId, Seen)>,
}

/// A view whose state a quorum has confirmed after the checkpoints were read.
#[derive(Clone)]
pub(super) struct Confirmed {
    pub(super) view: View,
    /// The term of this node as the cluster manager.
    pub(super) term: u64,
    pub(super) is_consistent: bool,
}

impl View {
    /// Whether the state and every primary are as in `other`.
    pub(super) fn is_same_as(&self, other: &View) -> bool {
        let is_same = |key: &ShardKey, seen: &Seen| {
            other.seen.get(key).is_some_and(|(_, other)| {
                Seen {
                    continues: seen.continues,
                    deleted_documents: seen.deleted_documents,
                    ..other.clone()
                } == *seen
            })
        };
        let has_same_shards = self.seen.len() == other.seen.len()
            && self.seen.iter().all(|(key, (_, seen))| is_same(key, seen));
        Arc::ptr_eq(&self.state, &other.state) && has_same_shards
    }
}

/// Iterates over the indices that the archive takes.
pub(crate) fn archived(state: &ClusterState) -> impl Iterator<Item = &Arc<IndexMetadata>> {
    state
        .indices
        .values()
        .filter(|index| !index.is_branch() && !state.is_retired(index))
}

/// The same, with the deleted indices whose last writes it still takes.
pub(super) fn archived_or_deleted(
    state: &ClusterState,
) -> impl Iterator<Item = &Arc<IndexMetadata>> {
    archived(state).chain(state.kept_for_archive())
}

/// Reads the checkpoints and holds nothing. That is enough to see that nothing has changed, and
/// which nodes answer.
#[tandem_common::boxed]
pub(super) async fn survey(services: &CcrServices, catalogue: &Catalogue) -> View {
    let state = services.cluster.state();
    let at_millis = clock::wall_millis();
    let nodes = state.nodes.keys().cloned().collect();
    View {
        seen: look(services, catalogue, &nodes, None).await,
        state,
        at_millis,
    }
}

/// The same, but only asks the nodes with a primary of these indices.
#[tandem_common::boxed]
pub(super) async fn survey_of(
    services: &CcrServices,
    catalogue: &Catalogue,
    indices: &BTreeSet<IndexUuid>,
) -> View {
    let state = services.cluster.state();
    let at_millis = clock::wall_millis();
    let mut by_node = primaries(&state, catalogue);
    by_node.retain(|_, shards| shards.iter().any(|((uuid, _), _)| indices.contains(uuid)));
    let nodes = by_node.into_keys().collect();
    View {
        seen: look(services, catalogue, &nodes, None).await,
        state,
        at_millis,
    }
}

/// Tries to take a consistent point with the nodes that have answered `survey`. After `attempts`,
/// returns the last checkpoints anyway.
#[tandem_common::boxed]
pub(super) async fn take(
    services: &CcrServices,
    catalogue: &Catalogue,
    survey: &View,
    attempts: u32,
) -> Result<Confirmed> {
    let mut nodes = nodes_in(&survey.seen);
    let mut attempt = 1;
    loop {
        let id = rng::next_u64();
        let seen = look(services, catalogue, &nodes, Some(id)).await;
        let term = confirm(services).await;
        let view = View {
            state: services.cluster.state(),
            at_millis: clock::wall_millis(),
            seen,
        };
        nodes = nodes_in(&view.seen);
        let releases: Vec<_> = nodes
            .iter()
            .map(|node| call(services, node, Release(id), ASK_LIMIT))
            .collect();
        let is_consistent = join_all(releases)
            .await
            .iter()
            .all(|released| matches!(released, Ok(true)));
        let term = term?;
        if is_consistent || attempt >= attempts {
            return Ok(Confirmed {
                view,
                term,
                is_consistent,
            });
        }
        attempt += 1;
    }
}

/// Fits a view that has waited to the primaries of the `present`, which was read against
/// `catalogue`. They may have moved, failed over or trimmed their translogs since. A shard whose
/// operations none of them has is left out.
#[tandem_common::boxed]
pub(super) async fn revalidate(
    services: &CcrServices,
    catalogue: &Catalogue,
    queued: &mut View,
    present: &View,
) {
    let mut promoted = BTreeMap::<NodeId, Vec<_>>::new();
    for (key, (_, seen)) in &queued.seen {
        if let Some((node, _)) = present
            .seen
            .get(key)
            .filter(|(_, now)| now.primary_term != seen.primary_term)
        {
            promoted
                .entry(node.clone())
                .or_default()
                .push((key.clone(), seen.checkpoint));
        }
    }
    let promoted = ask_nodes(services, promoted, None).await;
    queued.seen.retain(|key, (node, seen)| {
        if has_archived(catalogue, key, seen) {
            seen.continues = true;
            return true;
        }
        let Some((present_node, now)) = present.seen.get(key) else {
            return false;
        };
        node.clone_from(present_node);
        seen.continues = now.continues;
        seen.has_whole_log &= now.has_whole_log;
        let has_checkpoint = now.primary_term == seen.primary_term
            || promoted
                .get(key)
                .is_some_and(|(_, answer)| answer.continues);
        now.history == seen.history && has_checkpoint
    });
}

/// Whether the present primaries can give all that a view still needs.
pub(super) fn fits(catalogue: &Catalogue, queued: &View, present: &View) -> bool {
    queued.seen.iter().all(|(key, (node, seen))| {
        let is_current = |(present_node, now): &(NodeId, Seen)| {
            present_node == node && now.history == seen.history
        };
        has_archived(catalogue, key, seen) || present.seen.get(key).is_some_and(is_current)
    })
}

/// Whether a shard ends in `catalogue` just where it was seen.
fn has_archived(catalogue: &Catalogue, (uuid, shard): &ShardKey, seen: &Seen) -> bool {
    let log = catalogue
        .logs
        .get(uuid)
        .and_then(|logs| logs.get(*shard as usize));
    let position = catalogue
        .positions
        .get(uuid)
        .and_then(|position| position.shards.get(*shard as usize));
    log.is_some_and(|log| log.history == seen.history) && position == Some(&seen.checkpoint)
}

fn nodes_in(seen: &BTreeMap<ShardKey, (NodeId, Seen)>) -> BTreeSet<NodeId> {
    seen.values().map(|(node, _)| node.clone()).collect()
}

async fn look(
    services: &CcrServices,
    catalogue: &Catalogue,
    nodes: &BTreeSet<NodeId>,
    hold: Option<u64>,
) -> BTreeMap<ShardKey, (NodeId, Seen)> {
    let mut by_node = primaries(&services.cluster.state(), catalogue);
    by_node.retain(|node, _| nodes.contains(node));
    ask_nodes(services, by_node, hold).await
}

async fn ask_nodes(
    services: &CcrServices,
    by_node: BTreeMap<NodeId, Vec<(ShardKey, ShardPosition)>>,
    hold: Option<u64>,
) -> BTreeMap<ShardKey, (NodeId, Seen)> {
    let asked: Vec<_> = by_node
        .iter()
        .map(|(node, shards)| {
            call(
                services,
                node,
                Look {
                    shards: shards.clone(),
                    hold,
                },
                ASK_LIMIT,
            )
        })
        .collect();
    let answers = join_all(asked).await;
    let mut seen = BTreeMap::new();
    for ((node, shards), answer) in by_node.into_iter().zip(answers) {
        let answered = shards.into_iter().zip(answer.unwrap_or_default());
        seen.extend(answered.filter_map(|((key, _), one)| Some((key, (node.clone(), one?)))));
    }
    seen
}

/// Groups the shards with open stores by the node of their primary, each with its position in the
/// archive. Pure.
fn primaries(
    state: &ClusterState,
    catalogue: &Catalogue,
) -> BTreeMap<NodeId, Vec<(ShardKey, ShardPosition)>> {
    let mut by_node = BTreeMap::<NodeId, Vec<_>>::new();
    for index in archived_or_deleted(state) {
        let position = catalogue.positions.get(&index.uuid);
        for shard in
            (0..index.number_of_shards()).filter(|shard| state.needs_open_stores(index, *shard))
        {
            let Some(node) = state.primary_node(&index.uuid, shard) else {
                continue;
            };
            let known = position
                .and_then(|position| position.shards.get(shard as usize))
                .copied();
            by_node.entry(node.clone()).or_default().push((
                (index.uuid.clone(), shard),
                known.unwrap_or(ShardPosition::START),
            ));
        }
    }
    by_node
}

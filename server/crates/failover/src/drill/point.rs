//! Chooses the consistent point of a branch. The followers are never stopped for it.
//!
//! An index cannot go back, so each primary first pins a commit, and the consistent point is taken
//! afterwards: it is then at or above all of them. Once every primary has received the point, the
//! branch can be made from its commit and the operations in between.

use super::branch::{self, Pinned};
use super::requests::{PinCommits, ReachPoint};
use crate::group::leader_calls;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_action::ask::ask;
use tandem_common::wording::named_group;
use tandem_common::{Context, Error, NodeId, PrimaryTerm, Result, SeqNo, join_all};
use tandem_following::CcrServices;
use tandem_indices::ShardKey;
use tandem_state::command::drills::Branch;
use tandem_state::drills::Drill;
use tandem_state::groups::ConsistentPoint;
use tandem_state::{ClusterState, IndexOrigin};

/// The timeout for asking the leader for a consistent point.
const POINT_LIMIT: Duration = Duration::from_secs(3);
/// How long a branch waits for an index that the leader has just created. After that it is left
/// out.
const NEWCOMER_WAIT: Duration = Duration::from_secs(5);

/// Returns the command that creates the branch. Whatever it has to wait for is an error, and the
/// next attempt begins anew.
#[tandem_common::boxed]
pub(super) async fn choose(
    services: &CcrServices,
    context: &Context,
    drill: &Drill,
    waited: Duration,
) -> Result<Branch> {
    let state = services.cluster.state();
    let pinned = pin(services, context, &state, drill).await?;
    let point = current(services, &drill.group).await?;
    let mut branch = branch::plan(
        &services.cluster.state(),
        drill,
        &pinned,
        &point,
        waited < NEWCOMER_WAIT,
    )?;
    branch.highest_op_term = reach(services, context, &branch).await?;
    Ok(branch)
}

#[tandem_common::boxed]
async fn pin(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    drill: &Drill,
) -> Result<Pinned> {
    let mut by_node: BTreeMap<NodeId, Vec<ShardKey>> = BTreeMap::new();
    for (index, _) in branch::sources(state, state.followed_group(&drill.group)?) {
        for number in 0..index.number_of_shards() {
            let inactive = || Error::UnavailableShards {
                reason: format!("[{}][{number}] primary shard is not active", index.name),
            };
            let node = state
                .primary_node(&index.uuid, number)
                .ok_or_else(inactive)?;
            by_node
                .entry(node.clone())
                .or_default()
                .push((index.uuid.clone(), number));
        }
    }

    let mut asked = Vec::new();
    for (node, shards) in &by_node {
        asked.push(ask(
            services,
            context,
            node,
            PinCommits {
                drill: drill.id.clone(),
                shards: shards.clone(),
            },
            context.remaining(),
        ));
    }

    let answers = join_all(asked).await;
    let mut pinned = Pinned::new();
    for ((node, shards), checkpoints) in by_node.iter().zip(answers) {
        pinned.extend(
            shards
                .iter()
                .cloned()
                .zip(checkpoints?)
                .map(|(key, checkpoint)| (key, (node.clone(), checkpoint))),
        );
    }
    Ok(pinned)
}

/// Returns the newest consistent point that the shards have or will get: the released one under a
/// delay, otherwise one that the leader takes now, or the common checkpoint if it does not.
#[tandem_common::boxed]
async fn current(services: &CcrServices, name: &str) -> Result<Arc<ConsistentPoint>> {
    let state = services.cluster.state();
    let group = state.followed_group(name)?;
    let mut failure = Error::ShardNotReady {
        reason: format!("{} has no consistent point yet", named_group(name)),
    };
    if !group.may_hold_back() && !group.is_paused() {
        match leader_calls::take_moment(services, &state, group, POINT_LIMIT).await {
            Ok(taken) => {
                let indices = taken
                    .indices
                    .into_iter()
                    .map(|(uuid, position)| (uuid, Arc::new(position)))
                    .collect();
                return Ok(Arc::new(ConsistentPoint {
                    at_millis: taken.at_millis,
                    indices,
                    ..ConsistentPoint::default()
                }));
            }
            Err(error) => failure = error,
        }
    }
    let stored = if group.may_hold_back() {
        group.points.released()
    } else {
        group.points.common()
    };
    stored.cloned().ok_or(failure)
}

/// Waits until the sources have the consistent point, and returns its highest op term.
#[tandem_common::boxed]
async fn reach(services: &CcrServices, context: &Context, branch: &Branch) -> Result<PrimaryTerm> {
    let mut by_node: BTreeMap<&NodeId, Vec<(ShardKey, SeqNo)>> = BTreeMap::new();
    for index in &branch.indices {
        let IndexOrigin::Branch { uuid, shards, .. } = &index.origin else {
            continue;
        };
        for (number, (node, seq_no)) in (0u32..).zip(shards) {
            by_node
                .entry(node)
                .or_default()
                .push(((uuid.clone(), number), *seq_no));
        }
    }
    // The nodes give up first, so that their answers name the shard that is behind.
    let limit = context.remaining() * 3 / 4;
    let mut asked = Vec::new();
    for (node, shards) in by_node {
        asked.push(ask(
            services,
            context,
            node,
            ReachPoint {
                drill: branch.id.clone(),
                shards,
                limit,
            },
            context.remaining(),
        ));
    }
    let op_terms: Result<Vec<PrimaryTerm>> = join_all(asked).await.into_iter().collect();
    Ok(op_terms?.into_iter().max().unwrap_or(PrimaryTerm(0)))
}

//! Counts the writes that a replaced leader has and its successor lacks: those after the points at
//! which the successor's shards forked.

use super::{ACTION, CALL_TIMEOUT};
use crate::peers;
use crate::peers::calls::{self, Forks};
use std::collections::BTreeMap;
use tandem_action::monitor::copy_stats::{CopyStats, ForkStats, primary_stats};
use tandem_common::{Context, Error, Result};
use tandem_following::CcrServices;
use tandem_indices::ShardKey;
use tandem_state::groups::{Group, Unreplicated};
use tandem_state::{ClusterState, IndexMetadata, IndexState};

/// On the successor: returns the forks of the members of a group.
///
/// # Errors
/// A primary does not answer.
#[tandem_common::boxed]
pub(crate) async fn forks(
    services: &CcrServices,
    state: &ClusterState,
    group: &Group,
) -> Result<Forks> {
    let primaries = primaries(services, state, group).await?;
    Ok(primaries
        .into_iter()
        .map(|(index, copies)| {
            (
                index.name.clone(),
                copies.into_iter().map(|copy| copy.fork).collect(),
            )
        })
        .collect())
}

/// On the replaced leader: compares its shards with the forks of its successor.
///
/// # Errors
/// A primary of either cluster does not answer.
#[tandem_common::boxed]
pub(super) async fn compare(
    services: &CcrServices,
    state: &ClusterState,
    group: &Group,
) -> Result<Unreplicated> {
    let own = primaries(services, state, group).await?;
    let remote = peers::connection_to(services, &group.peer, CALL_TIMEOUT).await?;
    let forks = calls::call(
        services,
        (remote.alias(), &group.peer),
        calls::GetForks(group.name.clone()),
        calls::CALL_LIMIT,
    )
    .await?;

    let closed = state.members_of(group).len() - own.len();
    let mut unreplicated = Unreplicated {
        operations: 0,
        other_indices: closed as u64,
    };
    for (index, copies) in own {
        match forks
            .get(&index.name)
            .and_then(|forks| operations_after(index, &copies, forks))
        {
            Some(operations) => unreplicated.operations += operations,
            None => unreplicated.other_indices += 1,
        }
    }
    Ok(unreplicated)
}

/// Returns `None` unless each shard of the successor has forked from the history of the shard here.
fn operations_after(
    index: &IndexMetadata,
    copies: &[CopyStats],
    forks: &[Option<ForkStats>],
) -> Option<u64> {
    let after_fork =
        |(number, (shard, copy)): (usize, (&tandem_state::ShardMetadata, &CopyStats))| {
            let fork = forks
                .get(number)?
                .as_ref()
                .filter(|fork| fork.parent == shard.history)?;
            Some(u64::try_from(copy.stats.max_seq_no - fork.last.0).unwrap_or(0))
        };
    index
        .shards
        .iter()
        .zip(copies)
        .enumerate()
        .map(after_fork)
        .sum()
}

/// Returns the open members, each with its primaries in their order.
async fn primaries<'a>(
    services: &CcrServices,
    state: &'a ClusterState,
    group: &Group,
) -> Result<Vec<(&'a IndexMetadata, Vec<CopyStats>)>> {
    let mut members = state.members_of(group);
    members.retain(|index| index.state == IndexState::Open);
    let uuids = members.iter().map(|index| index.uuid.clone()).collect();
    let mut stats: BTreeMap<ShardKey, CopyStats> =
        primary_stats(services, &Context::background(ACTION), state, uuids).await;

    let mut found = Vec::with_capacity(members.len());
    for index in members {
        let mut primary = |shard| {
            if !state.is_primary_started(&index.uuid, shard) {
                return None;
            }
            stats.remove(&(index.uuid.clone(), shard))
        };
        let copies: Option<Vec<CopyStats>> =
            (0..index.number_of_shards()).map(&mut primary).collect();
        let inactive = || Error::UnavailableShards {
            reason: format!("[{}] has a primary shard that is not active", index.name),
        };
        found.push((&**index, copies.ok_or_else(inactive)?));
    }
    Ok(found)
}

//! Plans and starts the delta resync of an existing index: for failback onto the old leader, and
//! for a follower whose leader no longer retains the operations that it needs.

use super::calls::{describe_to_start, leader_policy};
use super::services::StartRequest;
use super::{CcrServices, overrides, roles};
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use tandem_action::ask::ask;
use tandem_common::env::rng;
use tandem_common::json::to_bytes;
use tandem_common::{Context, Error, ErrorKind, HistoryId, IndexUuid, Result};
use tandem_indices::history::deltas::read_lineage;
use tandem_mapping::{Mapping, MappingRules};
use tandem_proto::history as wire;
use tandem_shard::{HistoryState, Lineage};
use tandem_state::command::{Command, FollowAgain, SyncFollower, WantedDeltas};
use tandem_state::pause_cause::{PauseCause, RESTORED};
use tandem_state::snapshots::RESTORED_HISTORY_PREFIX;
use tandem_state::{
    ClusterState, IndexMetadata, IndexState, ReplicationEntry, ShardDelta, UseRoles,
};

/// How long comparing the history of one shard may take.
const COMPARE_LIMIT: Duration = Duration::from_secs(10);

/// A local shard, and the leader shard that it is compared with.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShardPair {
    /// The local index.
    pub uuid: IndexUuid,
    /// The shard.
    pub shard: u32,
    /// The remote cluster alias.
    pub leader_alias: String,
    /// The name of the leader index.
    pub leader_index: String,
    /// The UUID of the leader index.
    pub leader_uuid: IndexUuid,
    /// The `leader_cluster_role`; empty if there is none.
    #[serde(default)]
    pub role: String,
}

/// The result of comparing the histories of two shards.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Compared {
    /// Whether they share a history at all.
    pub shares: bool,
    /// Whether the local shard can catch up by replaying operations.
    pub by_operations: bool,
    /// Whether replay is impossible because the leader's history has forked from the local one.
    pub forked: bool,
    /// Whether the leader has described the fork.
    #[serde(default)]
    pub is_fork_described: bool,
    /// Whether the leader's history comes from a restore that the local one has not followed.
    #[serde(default)]
    pub is_after_restore: bool,
}

impl ShardPair {
    /// Pairs a follower shard with its leader shard.
    pub(crate) fn of(entry: &ReplicationEntry, shard: u32) -> Self {
        Self {
            uuid: entry.follower_uuid.clone(),
            shard,
            leader_alias: entry.leader_alias.clone(),
            leader_index: entry.leader_index.clone(),
            leader_uuid: entry.leader_uuid.clone(),
            role: roles::leader_role(entry.roles.as_ref()),
        }
    }
}

/// A leader index as its cluster described it, and the roles to follow it under.
pub struct Leader<'a> {
    /// The connection.
    pub alias: &'a str,
    /// The whole response.
    pub answer: &'a wire::DescribeIndexResponse,
    /// The metadata in it.
    pub index: &'a IndexMetadata,
    /// `None` without security.
    pub roles: Option<&'a UseRoles>,
}

/// Why an existing index cannot follow by a delta resync.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Obstacle {
    /// It is a follower already, or shares no history with the leader index.
    NameTaken,
    /// It is closed, so its history cannot be compared.
    Closed,
}

impl Obstacle {
    /// Returns the error for the client. It never advises deleting an index that may hold writes
    /// lost in a failover.
    pub(crate) fn error(self, index: &str) -> Error {
        Error::illegal_argument(match self {
            Obstacle::NameTaken => {
                format!("Cant use same index again for replication. Delete the index:{index}")
            }
            Obstacle::Closed => format!(
                "Cant use same index again for replication while it is closed. Open the index:{index}, then use _bulk_start or _start"
            ),
        })
    }
}

/// Returns the error that an auto-follow rule reports for an existing index. A resync drops writes,
/// so only an operator may start one.
pub(crate) fn left_to_operator(leader_index: &str, index: &str) -> Error {
    let call = if leader_index == index {
        "POST /_plugins/_replication/_bulk_start".to_owned()
    } else {
        format!("PUT /_plugins/_replication/{index}/_start (_bulk_start needs equal names)")
    };
    Error::illegal_argument(format!(
        "Index [{index}] exists and may hold writes that the leader lacks, so no rule replicates onto it. {call} resyncs it by delta and \
         saves those writes to a file."
    ))
}

/// Returns the obstacle, if any, to starting replication onto the existing index `name`. Changes
/// nothing.
///
/// # Errors
/// The leader index cannot be followed; a shard or its leader does not answer.
pub(crate) async fn examine(
    services: &CcrServices,
    context: &Context,
    (alias, roles): (&str, Option<&UseRoles>),
    leader_index: &str,
    name: &str,
) -> Result<Option<Obstacle>> {
    let state = services.cluster.state();
    if state.replications.contains_key(name) || !services.source(alias).shares_history() {
        return Ok(Some(Obstacle::NameTaken));
    }
    let leader_alias = Some(alias.to_owned());
    let leader_index = Some(leader_index.to_owned());
    let request = StartRequest {
        follower_index: name.to_owned(),
        leader_alias,
        leader_index,
        roles: roles.cloned(),
        ..StartRequest::default()
    };
    let (response, index) = describe_to_start(services, context, &request).await?;
    obstacle(
        services,
        context,
        &state,
        state.index(name)?,
        &Leader {
            alias,
            answer: &response,
            index: &index,
            roles,
        },
    )
    .await
}

/// Returns the obstacle, if any, to making `here` follow `leader`.
async fn obstacle(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    here: &IndexMetadata,
    leader: &Leader<'_>,
) -> Result<Option<Obstacle>> {
    if state.replications.contains_key(&here.name)
        || here.number_of_shards() != leader.index.number_of_shards()
    {
        return Ok(Some(Obstacle::NameTaken));
    }
    if here.state == IndexState::Close {
        return Ok(Some(Obstacle::Closed));
    }
    Ok(
        (!shares_history(services, context, state, here, leader).await?)
            .then_some(Obstacle::NameTaken),
    )
}

/// Whether the index that now has the name of a follower's leader was restored from a snapshot of
/// it.
///
/// # Errors
/// A shard or its leader does not answer.
pub(crate) async fn is_restored(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    entry: &ReplicationEntry,
    leader: &Leader<'_>,
) -> Result<bool> {
    let is_comparable = |here: &&Arc<IndexMetadata>| {
        here.state == IndexState::Open
            && here.number_of_shards() == leader.index.number_of_shards()
            && leader.index.name == entry.leader_index
    };
    match state
        .index_by_uuid(&entry.follower_uuid)
        .filter(is_comparable)
    {
        Some(here) if leader.answer.cluster_uuid == entry.leader_cluster => {
            shares_history(services, context, state, here, leader).await
        }
        _ => Ok(false),
    }
}

/// Whether a follower has paused itself for a restore. The leader's metadata no longer shows one
/// after a promotion.
pub fn has_seen_restore(entry: &ReplicationEntry) -> bool {
    entry.pause_cause() == Some(PauseCause::LeaderRestored)
}

/// Returns the error for resuming, without force, the follower of a restored leader.
pub(crate) fn restored(index: &str) -> Error {
    Error::illegal_argument(format!(
        "The leader of {index} was {RESTORED}. Use force_resume=true to take over its state; what is dropped here is saved."
    ))
}

/// Returns the error that pauses the follower of a restored leader.
pub(crate) fn leader_restored(index: &str) -> Error {
    ErrorKind::LeaderRestored.because(restored(index).to_string())
}

/// Whether every shard shares history with the leader's shard of its number.
pub async fn shares_history(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    here: &IndexMetadata,
    leader: &Leader<'_>,
) -> Result<bool> {
    for shard in 0..here.number_of_shards() {
        let pair = ShardPair {
            uuid: here.uuid.clone(),
            shard,
            leader_alias: leader.alias.to_owned(),
            leader_index: leader.index.name.clone(),
            leader_uuid: leader.index.uuid.clone(),
            role: roles::leader_role(leader.roles),
        };
        if !compare(services, context, state, &pair).await?.shares {
            return Ok(false);
        }
    }
    Ok(true)
}

/// Makes an existing index the follower of a leader with which it shares history. The index keeps
/// serving searches but rejects writes from now on.
///
/// # Errors
/// `illegal_argument_exception` if the index is already a follower, is closed, shares no history,
/// or has a conflicting field type.
pub(crate) async fn start(
    services: &CcrServices,
    context: &Context,
    request: &StartRequest,
    leader: &Leader<'_>,
) -> Result<()> {
    let state = services.cluster.state();
    let name = &request.follower_index;
    let here = state.index(name)?;
    if let Some(obstacle) = obstacle(services, context, &state, here, leader).await? {
        return Err(obstacle.error(name));
    }
    if request.rule.is_some() {
        return Err(left_to_operator(&leader.index.name, name));
    }
    super::analysis::check_follower(services, context, leader.index, &request.settings).await?;
    let command = command(&state, here, request, leader)?;
    services
        .cluster
        .submit(context, Command::FollowAgain(Box::new(command)))
        .await
        .map(|_| ())
}

/// Builds the command that makes `here` follow `leader`, with which it shares history.
///
/// # Errors
/// The overrides are invalid, or a field has conflicting types.
pub fn command(
    state: &ClusterState,
    here: &IndexMetadata,
    request: &StartRequest,
    leader: &Leader<'_>,
) -> Result<FollowAgain> {
    let name = &here.name;
    overrides::check(&request.settings)?;
    check_mappings(here, leader.index)?;
    Ok(FollowAgain {
        follower_index: name.clone(),
        follower_uuid: here.uuid.clone(),
        leader_alias: leader.alias.to_owned(),
        leader_index: leader.index.name.clone(),
        leader_uuid: leader.index.uuid.clone(),
        leader_cluster: leader.answer.cluster_uuid.clone(),
        overrides: request.settings.clone(),
        mapping: Mapping::clone(&leader.index.mapping),
        metadata: SyncFollower {
            aliases_withheld: crate::withheld::by_names(state, leader.index),
            ..SyncFollower::new(name, 1, leader.index, &request.settings, &here.settings)
        },
        delta_id: rng::next_u64(),
        roles: request.roles.clone(),
        leader_policy: leader_policy(leader.answer),
        leader_position: crate::lineage::read(&leader.answer.position),
    })
}

/// Checks that the mappings of two indices are compatible: after a delta resync, the store holds
/// documents of both. The leader has checked its mapping against its own analyzers and limits.
pub fn check_mappings(here: &IndexMetadata, leader: &IndexMetadata) -> Result<()> {
    let [ours, theirs] = [here, leader].map(|index| {
        let mut mapping = index.mapping.to_json();
        // No update may name star trees, and they change nothing in the store.
        if let Some(sections) = mapping.as_object_mut() {
            sections.remove("composite");
        }
        mapping
    });
    let mut rules = MappingRules::unlimited();
    rules.value_defaults = MappingRules::from_settings(&leader.settings).value_defaults;
    if ours != theirs {
        here.mapping.merge(&theirs, &rules)?;
    }
    Ok(())
}

/// Decides which shards of a paused follower need a delta resync. `gone` lists the shards whose
/// missing operations the leader no longer retains. Returns `None` if a shard shares no history
/// with the leader, so the index needs a new bootstrap.
///
/// # Errors
/// Resuming could discard data and `force` is not set; a shard or its leader does not respond.
pub(crate) async fn plan(
    services: &CcrServices,
    context: &Context,
    (state, entry, leader): (&ClusterState, &ReplicationEntry, &IndexMetadata),
    gone: &[u32],
    force: bool,
) -> Result<Option<WantedDeltas>> {
    let follower =
        state
            .index_by_uuid(&entry.follower_uuid)
            .ok_or_else(|| Error::IndexNotFound {
                index: entry.leader_index.clone(),
            })?;
    let mut shards = Vec::new();
    // Force replaces a lossless resync with one that may drop operations.
    for shard in (0..follower.number_of_shards())
        .filter(|shard| !waits(entry, *shard) || (force && is_lossless(entry, *shard)))
    {
        let compared = compare(services, context, state, &ShardPair::of(entry, shard)).await?;
        let gone = gone.contains(&shard);
        if compared.by_operations && !gone {
            continue;
        }
        // The task of a delayed shard follows a fork by itself, and keeps the delay if it can. For
        // a restore it pauses.
        let is_delayed_fork =
            compared.forked && compared.is_fork_described && state.holds_back(follower);
        let is_restored = leader.is_restored() || (is_delayed_fork && compared.is_after_restore);
        if is_delayed_fork && !(is_restored && force) {
            continue;
        }
        // A fork from a failover is followed automatically. A restore from a snapshot needs an
        // operator's decision.
        if compared.forked && is_restored && !force {
            return Err(restored(&follower.name));
        }
        match (compared.forked || force, compared.shares) {
            (true, true) => shards.push(shard),
            (true, false) => return Ok(None),
            (false, _) if gone => return Err(history_gone(&follower.name)),
            (false, _) => return Err(diverged_error(&follower.name)),
        }
    }
    Ok(Some(wanted(shards, leader)))
}

/// Builds the delta resync request for these shards.
pub(crate) fn wanted(shards: Vec<u32>, leader: &IndexMetadata) -> WantedDeltas {
    let mapping = (!shards.is_empty()).then(|| Mapping::clone(&leader.mapping));
    WantedDeltas {
        id: rng::next_u64(),
        shards,
        mapping,
        is_lossless: false,
    }
}

/// Returns the error for resuming, without force, after the leader has dropped operations that are
/// missing here.
pub(crate) fn history_gone(index: &str) -> Error {
    Error::ResourceNotFound {
        reason: format!(
            "Retention lease doesn't exist. Replication can't be resumed for {index}. Use force_resume=true to restore from snapshot."
        ),
    }
}

fn diverged_error(index: &str) -> Error {
    Error::illegal_argument(format!(
        "The leader of {index} has lost operations that were replicated, or was put back to an older state. Promote the follower to keep \
         them. Or use force_resume=true to take over the leader's state; what is dropped here is saved."
    ))
}

/// Returns whether a shard has a pending delta resync.
pub fn waits(entry: &ReplicationEntry, shard: u32) -> bool {
    entry
        .deltas
        .get(&shard)
        .is_some_and(|delta| delta.wanted().is_some())
}

/// Returns whether a shard has a pending delta resync that must drop none of its operations.
pub(crate) fn is_lossless(entry: &ReplicationEntry, shard: u32) -> bool {
    matches!(
        entry.deltas.get(&shard),
        Some(ShardDelta::Wanted {
            is_lossless: true,
            ..
        })
    )
}

/// Runs the history comparison on the node of the shard's primary.
async fn compare(
    services: &CcrServices,
    context: &Context,
    state: &ClusterState,
    pair: &ShardPair,
) -> Result<Compared> {
    let node = state.primary_node(&pair.uuid, pair.shard);
    let inactive = || Error::UnavailableShards {
        reason: format!(
            "[{}][{}] primary shard is not active",
            pair.uuid, pair.shard
        ),
    };
    if !state.is_primary_started(&pair.uuid, pair.shard) {
        return Err(inactive());
    }
    ask(
        services,
        context,
        node.ok_or_else(inactive)?,
        CompareHistory(pair.clone()),
        COMPARE_LIMIT * 2,
    )
    .await
}

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// Compares the history of a primary on the node with that of a leader shard.
    CompareHistory(pair: ShardPair) -> Compared, "CompareHistory" => "Compared" {
        let (here, wire::CompareHistoryResponse { shared, by_operations, forked, lineage }) = ask_leader_to_compare(services, &pair).await?;
        let is_fork_described = !lineage.is_empty();
        let is_after_restore = is_fork_described && is_after_restore(&here.lineage, &read_lineage(&lineage)?);
        Ok(Compared { shares: shared.is_some(), by_operations, forked, is_fork_described, is_after_restore })
    }
}

/// Whether a restore has begun one of the histories of `leader` that `own` has never had. Unlike
/// the metadata of the leader index, this still shows after a later promotion. Pure.
pub(crate) fn is_after_restore(own: &Lineage, leader: &Lineage) -> bool {
    fn histories(lineage: &Lineage) -> impl Iterator<Item = &HistoryId> {
        lineage
            .forks
            .iter()
            .map(|fork| &fork.parent)
            .chain([&lineage.history])
    }
    histories(leader).any(|history| {
        history.as_str().starts_with(RESTORED_HISTORY_PREFIX)
            && histories(own).all(|had| had != history)
    })
}

/// Returns the history of a local primary, and how its leader shard compares it with its own.
pub(crate) async fn ask_leader_to_compare(
    services: &CcrServices,
    pair: &ShardPair,
) -> Result<(HistoryState, wire::CompareHistoryResponse)> {
    let state = services.cluster.state();
    let shard = services.primary_here(&pair.uuid, pair.shard).await?;
    let history = shard.history();
    let request = wire::CompareHistoryRequest {
        shard: Some(wire::ShardRef {
            index: pair.leader_index.clone(),
            index_uuid: pair.leader_uuid.to_string(),
            shard: pair.shard,
            role: pair.role.clone(),
        }),
        lineage: to_bytes(&history.lineage)?,
        max_seq_no: history.max_seq_no.0,
    };
    let response = services
        .remotes
        .get(&state, &pair.leader_alias)?
        .compare_history(request, COMPARE_LIMIT)
        .await?;
    Ok((history, response))
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::SeqNo;

    #[test]
    fn a_restore_shows_in_the_lineage_until_the_follower_has_had_its_history() {
        let lineage = |names: &str| {
            let mut lineage = Lineage::new(HistoryId("first".into()));
            names
                .split_whitespace()
                .for_each(|name| lineage.fork(HistoryId(name.into()), SeqNo(9)));
            lineage
        };
        let table = [
            ("", "promoted", false),
            ("", "restored-1", true),
            ("", "restored-1 promoted", true),
            ("restored-1", "restored-1 promoted", false),
            (
                "restored-1 promoted",
                "restored-1 promoted restored-2 back",
                true,
            ),
            ("restored-1", "promoted", false),
        ];
        for (own, leader, expected) in table {
            assert_eq!(
                is_after_restore(&lineage(own), &lineage(leader)),
                expected,
                "[{own}] behind [{leader}]"
            );
        }
    }
}

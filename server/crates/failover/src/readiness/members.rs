//! Compares the followers in this cluster with the indices of their leader.

use super::ACTION;
use crate::synchronous;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Context, Error, Result, join_in_batches};
use tandem_following::stats::FollowerStats;
use tandem_following::status::{self, Lag, ShardStatus};
use tandem_following::{CcrServices, roles};
use tandem_proto::history::{WatchIndicesRequest, WatchIndicesResponse, WatchedIndex};
use tandem_state::allocation::unplaced;
use tandem_state::groups::{Group, Peer};
use tandem_state::streams::split_backing_name;
use tandem_state::{ClusterState, ReplicationEntry, ReplicationState, UseRoles};

/// The timeout for listing the leader's indices for an operation.
const LIST_LIMIT: Duration = Duration::from_secs(10);
/// How many followers are asked at once. Each batch waits a second for a silent leader.
const AT_ONCE: usize = 1_024;
/// Why a follower does not follow, if all that it lacks is an answer.
pub(super) const CUT_OFF: &str = "does not reach its leader index";

/// Where the progress of followers comes from.
#[derive(Clone, Copy)]
pub(crate) enum Source<'a> {
    /// Each shard asks its leader.
    Leader,
    /// What the shards have last heard from their leaders, by index.
    LastHeard(&'a BTreeMap<String, FollowerStats>),
}

/// How some indices follow.
#[derive(Debug, Default)]
pub(crate) struct Members {
    /// Those that do not, each with the rest of a sentence that says why.
    pub(crate) not_followed: BTreeMap<String, String>,
    /// The lag of each that has reported one.
    pub(crate) lags: Vec<(String, Lag)>,
}

impl Members {
    /// Checks the members of a group, and the indices in `listed` that should be members.
    #[tandem_common::boxed]
    pub(crate) async fn of_group(
        services: &CcrServices,
        state: &ClusterState,
        group: &Group,
        listed: &[WatchedIndex],
        source: Source<'_>,
    ) -> Members {
        let followers = state.followers_of(group);
        let there: BTreeSet<&str> = listed.iter().map(|index| index.uuid.as_str()).collect();
        // A delayed group keeps the followers of deleted indices on purpose, and every group the sources of unfinished copies.
        let is_kept = |entry: &ReplicationEntry| {
            (group.may_hold_back() || group.has_source(&entry.follower_uuid))
                && !listed.is_empty()
                && !there.contains(entry.leader_uuid.as_str())
        };
        let names: Vec<String> = followers.iter().filter(|(_, entry)| !is_kept(entry)).map(|(name, _)| (*name).clone()).collect();
        let mut members = Self::of_followers(services, state, &names, source).await;
        let followed: BTreeSet<&str> = followers.iter().map(|(_, entry)| entry.leader_uuid.as_str()).collect();
        for index in listed.iter().filter(|index| is_covered(group, index) && index.leader_cluster != state.cluster_uuid) {
            if !followed.contains(index.uuid.as_str()) {
                let name = group.rule.follower_of(&index.name).unwrap_or_else(|| index.name.clone());
                let is_promoted = state.indices.contains_key(&name) && group.has_promoted(&tandem_common::IndexUuid(index.uuid.clone()));
                let why =
                    if is_promoted { "has no follower: it was promoted; send _start to it, or delete it" } else { "has no follower yet" };
                members.not_followed.insert(name, why.into());
            }
        }
        for replacement in group.replacements.values() {
            members.not_followed.entry(replacement.index.clone()).or_insert_with(|| "does not have its aliases yet".into());
        }
        members.not_followed.extend(state.unfollowed_indices(group));
        members
    }

    /// Checks these followers.
    #[tandem_common::boxed]
    pub(crate) async fn of_followers(services: &CcrServices, state: &ClusterState, names: &[String], source: Source<'_>) -> Members {
        if let Source::LastHeard(stats) = source {
            return Self::last_heard(state, names, stats);
        }
        let (mut members, context) = (Members::default(), Context::background(ACTION));
        let statuses = join_in_batches(AT_ONCE, names.iter().map(|name| status::progress(services, &context, name))).await;
        for (name, status) in names.iter().zip(statuses) {
            let details = status.details.unwrap_or_default();
            members.lags.extend(details.lag.map(|lag| (name.clone(), lag)));
            members.not_followed.extend(obstacle(state, name, &details.shards).map(|why| (name.clone(), why)));
        }
        members
    }

    fn last_heard(state: &ClusterState, names: &[String], stats: &BTreeMap<String, FollowerStats>) -> Members {
        let mut members = Members::default();
        for name in names {
            let (entry, known) = (state.replications.get(name), stats.get(name).copied().unwrap_or_default());
            let is_whole = state.indices.get(name).is_some_and(|index| index.shards.len() as u64 == known.shards);
            let obstacle = match entry.map(|entry| (entry, halted(entry).or_else(|| without_room(state, entry)))) {
                None => Some("has no follower".to_owned()),
                Some((_, Some(why))) => Some(why),
                Some((entry, None)) => {
                    let operations = known.leader_checkpoint - known.follower_checkpoint;
                    members.lags.push((name.clone(), Lag { operations, bytes: known.bytes_behind, seconds: known.seconds_behind }));
                    let is_being_copied = !is_whole || entry.is_resyncing();
                    let why = if is_being_copied { "is being copied, or has a primary shard that is not active" } else { CUT_OFF };
                    (is_being_copied || known.unheard > 0).then(|| why.to_owned())
                }
            };
            members.not_followed.extend(obstacle.map(|why| (name.clone(), why)));
        }
        members
    }

    /// Returns the sum of the missing operations, and the longest time.
    pub(crate) fn lag(&self) -> Lag {
        self.lags.iter().fold(Lag::default(), |sum, (_, lag)| Lag {
            operations: sum.operations + lag.operations,
            bytes: sum.bytes + lag.bytes,
            seconds: sum.seconds.max(lag.seconds),
        })
    }
}

/// Returns why a follower does not receive the operations of every shard. Pure.
fn obstacle(state: &ClusterState, name: &str, shards: &[ShardStatus]) -> Option<String> {
    let Some(entry) = state.replications.get(name) else { return Some("has no follower".into()) };
    if let Some(why) = halted(entry).or_else(|| without_room(state, entry)) {
        return Some(why);
    }
    let of_shard = |shard: &ShardStatus| match shard {
        ShardStatus::Bootstrapping { failure: Some(failure), .. } => Some(format!("is being copied: {failure}")),
        ShardStatus::Bootstrapping { .. } => Some("is being copied".to_owned()),
        ShardStatus::Syncing { leader, .. } => (!leader.is_reachable).then(|| CUT_OFF.to_owned()),
    };
    let is_whole = state.index_by_uuid(&entry.follower_uuid).is_some_and(|index| index.shards.len() == shards.len());
    shards.iter().find_map(of_shard).or_else(|| (!is_whole).then(|| "has a primary shard that is not active".to_owned()))
}

/// Returns why this cluster has no room for a follower: no node takes one of its primaries, or a disk is full. Pure.
fn without_room(state: &ClusterState, entry: &ReplicationEntry) -> Option<String> {
    let index = state.index_by_uuid(&entry.follower_uuid)?;
    if let Some(primary) = unplaced::primary(state, index) {
        return Some(format!("lacks a shard: {primary}"));
    }
    if synchronous::is_on_full_disk(state, index) {
        return Some("takes no operations: it is on a full disk".to_owned());
    }
    synchronous::block_set_by_hand(state, index).map(|why| format!("takes no operations: it {why}"))
}

fn halted(entry: &ReplicationEntry) -> Option<String> {
    match entry.plugin_state() {
        ReplicationState::Running => None,
        ReplicationState::Paused => Some(format!("is paused: {}", entry.reason)),
        ReplicationState::Failed => Some(format!("has failed: {}", entry.reason)),
    }
}

/// Refuses a follower that will not catch up by itself.
pub(crate) fn refuse_halted_index(name: &str, entry: &ReplicationEntry) -> Result<()> {
    halted(entry).map_or(Ok(()), |why| Err(Error::illegal_argument(format!("[{name}] {why}; get it going first"))))
}

/// Refuses a group that will not catch up by itself.
pub(crate) fn refuse_halted(state: &ClusterState, group: &Group) -> Result<()> {
    if group.is_paused() {
        return Err(Error::illegal_argument(format!("replication group [{}] is paused: {}; resume it first", group.name, group.reason)));
    }
    refuse_lost_history(state, group)
}

/// Refuses a group with a member that has what its leader has lost. A person decides which of the two goes on.
pub(crate) fn refuse_lost_history(state: &ClusterState, group: &Group) -> Result<()> {
    let lost = state.followers_of(group).into_iter().find(|(_, entry)| entry.has_lost_history());
    lost.map_or(Ok(()), |(name, entry)| refuse_halted_index(name, entry))
}

/// Whether a group should follow an index of its leader.
pub(super) fn is_covered(group: &Group, index: &WatchedIndex) -> bool {
    let is_hidden = index.is_hidden && split_backing_name(&index.name).is_none();
    (!is_hidden && group.covers_name(&index.name)) || group.rule.takes_saved_objects(&index.name)
}

/// Whether an index holds an application's data, and not a cluster's own. A hidden one does, although no pattern matches it.
pub(super) fn holds_data(index: &WatchedIndex) -> bool {
    !split_backing_name(&index.name).map_or(index.name.as_str(), |(stream, _)| stream).starts_with('.')
}

/// Returns the cluster that a connection reaches, and its current indices. The leader checks the user of `context` too.
pub(super) async fn list(
    services: &CcrServices,
    context: &Context,
    alias: &str,
    use_roles: Option<&UseRoles>,
    limit: Duration,
) -> Result<(Peer, WatchIndicesResponse)> {
    let (role, user) = (roles::leader_role(use_roles), roles::user_of(context)?);
    let request = WatchIndicesRequest { current: true, role, user, ..WatchIndicesRequest::default() };
    // Only a call reveals that an idle connection is broken.
    let attempts = async {
        let source = services.source(alias);
        match source.list(services, alias, request.clone(), limit).await {
            Err(Error::ConnectTransport { .. }) => source.list(services, alias, request, limit).await,
            outcome => outcome,
        }
    };
    let response =
        clock::timeout(limit, attempts).await.unwrap_or_else(|| Err(Error::unreachable(format!("[{alias}] does not answer in time"))))?;
    Ok((Peer { uuid: response.cluster_uuid.clone(), name: response.cluster_name.clone() }, response))
}

/// Returns the current indices of the cluster `peer`.
///
/// # Errors
/// It does not answer or refuses, or the connection reaches another cluster.
#[tandem_common::boxed]
pub(crate) async fn list_leader(
    services: &CcrServices,
    context: &Context,
    to: (&str, &Peer),
    use_roles: Option<&UseRoles>,
) -> Result<Vec<WatchedIndex>> {
    let (reached, listed) = list(services, context, to.0, use_roles, LIST_LIMIT).await?;
    if reached.uuid == to.1.uuid { Ok(listed.indices) } else { Err(other_cluster(to.0, &reached)) }
}

pub(super) fn other_cluster(alias: &str, reached: &Peer) -> Error {
    Error::illegal_argument(format!("[{alias}] leads to another cluster now, [{}/{}]; was it rebuilt?", reached.name, reached.uuid))
}

//! The state of each follower index.

use crate::observations::Stream;
use crate::{coverage, data_loss, fitness, split_aliases};
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;
use tandem_api::protection::{Health, IndexProtection, ReplicaState};
use tandem_common::{Error, IndexUuid, wording};
use tandem_proto::history::WatchedIndex;
use tandem_state::ClusterState;
use tandem_state::groups::Group;
use tandem_state::view::Lag;
use tandem_state::view::{FollowerPhase, SyncState};

/// The follower of one leader index.
#[derive(Clone, Debug)]
pub struct Replica {
    pub state: ReplicaState,
    /// Why it does not receive the operations of every shard, as the rest of a sentence that begins
    /// with its name.
    pub blocker: Option<String>,
    pub lag: Option<Lag>,
}

/// Followers by name.
#[derive(Clone, Debug, Default)]
pub struct Replicas(pub BTreeMap<String, Replica>);

impl Replica {
    fn blocked(state: ReplicaState, why: impl Into<String>) -> Self {
        Self {
            state,
            blocker: Some(why.into()),
            lag: None,
        }
    }

    const LEADER_DELETED: Self = Self {
        state: ReplicaState::LeaderDeleted,
        blocker: None,
        lag: None,
    };

    /// Returns `tandem.protection` of the follower's status.
    pub fn summary(&self) -> IndexProtection {
        let health = match self.state {
            ReplicaState::InSync | ReplicaState::Following => Health::Ok,
            ReplicaState::Bootstrapping | ReplicaState::Resyncing | ReplicaState::LeaderDeleted => {
                Health::Pending
            }
            ReplicaState::OutOfSync | ReplicaState::Behind => Health::Warning,
            ReplicaState::Unknown => Health::Unknown,
            ReplicaState::Disconnected
            | ReplicaState::Blocked
            | ReplicaState::Paused
            | ReplicaState::Failed
            | ReplicaState::Promoted
            | ReplicaState::Missing => Health::Critical,
        };
        let reason = self.blocker.as_deref().map(wording::plain);
        IndexProtection {
            state: self.state,
            health,
            reason,
            data_loss: data_loss::in_index(self),
        }
    }
}

impl Replicas {
    /// Returns those that do not receive every operation, each with the reason.
    pub fn blockers(&self) -> BTreeMap<String, String> {
        self.0
            .iter()
            .filter_map(|(name, replica)| Some((name.clone(), replica.blocker.clone()?)))
            .collect()
    }

    /// Returns those that lack nothing but an answer of their leader index.
    pub fn disconnected(&self) -> BTreeSet<String> {
        self.0
            .iter()
            .filter(|(_, replica)| replica.state == ReplicaState::Disconnected)
            .map(|(name, _)| name.clone())
            .collect()
    }

    /// Returns the sum of the missing operations, and the longest time.
    pub fn lag(&self) -> Lag {
        self.0
            .values()
            .filter_map(|replica| replica.lag)
            .fold(Lag::default(), |sum, lag| Lag {
                operations: sum.operations + lag.operations,
                bytes: sum.bytes + lag.bytes,
                seconds: sum.seconds.max(lag.seconds),
            })
    }

    /// Gives a reason to an index. One that is already blocked keeps its state, unless it is merely
    /// disconnected.
    fn block(&mut self, name: String, state: ReplicaState, why: String) {
        let replica = self.0.entry(name).or_insert(Replica {
            state,
            blocker: None,
            lag: None,
        });
        if replica.blocker.replace(why).is_none() || replica.state == ReplicaState::Disconnected {
            replica.state = state;
        }
    }
}

/// Returns the state of one follower.
pub fn assess(
    state: &ClusterState,
    name: &str,
    stream: Option<&Stream>,
    lag_max: Duration,
) -> Replica {
    let Some(entry) = state.replications.get(name) else {
        return Replica::blocked(ReplicaState::Missing, "has no follower");
    };
    let copying = match state.follower_phase(entry) {
        FollowerPhase::Failed => {
            return Replica::blocked(
                ReplicaState::Failed,
                format!("has failed: {}", entry.reason),
            );
        }
        FollowerPhase::LeaderDeleted => return Replica::LEADER_DELETED,
        FollowerPhase::Paused(_) => {
            return Replica::blocked(ReplicaState::Paused, format!("is paused: {}", entry.reason));
        }
        FollowerPhase::Resyncing => Some(ReplicaState::Resyncing),
        FollowerPhase::Bootstrapping => Some(ReplicaState::Bootstrapping),
        FollowerPhase::Following => stream
            .is_some_and(|stream| stream.is_copying)
            .then_some(ReplicaState::Bootstrapping),
    };
    let Some(index) = state.index_by_uuid(&entry.follower_uuid) else {
        return Replica::blocked(ReplicaState::Missing, "has no follower");
    };

    let lag = stream.and_then(|stream| stream.lag);
    let blocked = |state, why: &str| Replica {
        lag,
        ..Replica::blocked(state, why)
    };
    if let Some(why) = fitness::lack_of_room(state, index) {
        return blocked(ReplicaState::Blocked, &why);
    }
    if let Some(Error::DiskFull { reason }) = stream.and_then(|stream| stream.copy_failure.as_ref())
    {
        return blocked(
            ReplicaState::Blocked,
            &format!("cannot be resynced: {reason}"),
        );
    }
    if let Some(copying) = copying {
        let failure = stream
            .and_then(|stream| stream.copy_failure.as_ref())
            .map(|error| format!(": {error}"));
        return blocked(
            copying,
            &format!("is being copied{}", failure.unwrap_or_default()),
        );
    }
    if stream.is_some_and(|stream| stream.is_disconnected) {
        return blocked(
            ReplicaState::Disconnected,
            "does not reach its leader index",
        );
    }
    if !fitness::has_all_primaries(state, index) {
        return blocked(
            ReplicaState::Blocked,
            "has a primary shard that is not active",
        );
    }

    let Some(measured) = stream
        .filter(|stream| stream.shards == index.shards.len())
        .and_then(|stream| stream.lag)
    else {
        return blocked(
            ReplicaState::Unknown,
            "has a primary shard that does not report",
        );
    };
    let following = match state.sync_state(name) {
        _ if measured.seconds > lag_max.as_secs_f64() => ReplicaState::Behind,
        Some(SyncState::InSync) => ReplicaState::InSync,
        Some(
            SyncState::CatchingUp
            | SyncState::FellBack
            | SyncState::Abandoned
            | SyncState::Stale(_),
        ) => ReplicaState::OutOfSync,
        None if state
            .group_of_follower(name)
            .is_some_and(|group| group.options.synchronous) =>
        {
            ReplicaState::OutOfSync
        }
        None => ReplicaState::Following,
    };
    Replica {
        state: following,
        blocker: None,
        lag,
    }
}

/// Returns the state of each of these followers.
pub fn assess_each(
    state: &ClusterState,
    names: &[String],
    streams: &BTreeMap<String, Stream>,
    lag_max: Duration,
) -> Replicas {
    Replicas(
        names
            .iter()
            .map(|name| {
                (
                    name.clone(),
                    assess(state, name, streams.get(name), lag_max),
                )
            })
            .collect(),
    )
}

/// Returns the state of each member of a followed group, and of each index in `listed` that should
/// have a member.
pub fn assess_members(
    state: &ClusterState,
    group: &Group,
    listed: &[WatchedIndex],
    streams: &BTreeMap<String, Stream>,
    lag_max: Duration,
) -> Replicas {
    let mut replicas = Replicas::default();
    let on_leader: BTreeSet<&str> = listed.iter().map(|index| index.uuid.as_str()).collect();
    let mut followed = BTreeSet::new();
    for (name, entry) in state.followers_of(group) {
        followed.insert(entry.leader_uuid.as_str());
        // A delayed group keeps the followers of deleted indices on purpose, and every group the
        // sources of unfinished copies.
        let is_deleted = !listed.is_empty() && !on_leader.contains(entry.leader_uuid.as_str());
        let is_kept =
            is_deleted && (group.may_hold_back() || group.has_source(&entry.follower_uuid));
        replicas.0.insert(
            name.clone(),
            if is_kept {
                Replica::LEADER_DELETED
            } else {
                assess(state, name, streams.get(name), lag_max)
            },
        );
    }

    for index in listed {
        if !coverage::is_covered(group, index)
            || index.leader_cluster == state.cluster_uuid
            || followed.contains(index.uuid.as_str())
        {
            continue;
        }
        let name = group
            .rule
            .follower_of(&index.name)
            .unwrap_or_else(|| index.name.clone());
        let replica = if state.indices.contains_key(&name)
            && group.has_promoted(&IndexUuid(index.uuid.clone()))
        {
            Replica::blocked(
                ReplicaState::Promoted,
                "has no follower: it was promoted; send _start to it, or delete it",
            )
        } else {
            Replica::blocked(ReplicaState::Missing, "has no follower yet")
        };
        replicas.0.insert(name, replica);
    }

    for replacement in group.replacements.values() {
        if replicas
            .0
            .get(&replacement.index)
            .is_none_or(|replica| replica.blocker.is_none())
        {
            replicas.block(
                replacement.index.clone(),
                ReplicaState::Bootstrapping,
                "does not have its aliases yet".into(),
            );
        }
    }
    for (name, why) in state.unfollowed_indices(group) {
        replicas.block(name, ReplicaState::Missing, why);
    }
    replicas
}

/// Adds the members that were promoted alone and have an alias through which the two clusters write
/// to different indices.
pub(crate) fn add_split_aliases(
    replicas: &mut Replicas,
    state: &ClusterState,
    group: &Group,
    listed: &[WatchedIndex],
) {
    for (name, why) in split_aliases::find(state, group, listed) {
        let known = replicas
            .0
            .get(&name)
            .and_then(|replica| replica.blocker.as_deref())
            .unwrap_or("was promoted");
        let why = format!("{known}; {why}");
        replicas.block(name, ReplicaState::Promoted, why);
    }
}

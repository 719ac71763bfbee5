//! The state of a follower index.

use crate::groups::Group;
use crate::pause_cause::PauseCause;
use crate::synchronous::{NotedPart, PartState};
use crate::{ClusterState, ReplicationEntry, ReplicationState};
use std::collections::BTreeSet;

/// What a follower index is doing, by the committed state alone.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FollowerPhase {
    /// Replication could not start.
    Failed,
    /// Replication is paused.
    Paused(PauseCause),
    /// Its leader index is gone. It stays for a delay, or until its replacement is copied.
    LeaderDeleted,
    /// A shard has no copy yet.
    Bootstrapping,
    /// A shard waits for its delta resync.
    Resyncing,
    /// Every shard has a copy that follows its leader.
    Following,
}

/// Whether a synchronous follower had every acknowledged write when it last heard from its leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SyncState {
    /// It had, and further writes waited for it.
    InSync,
    /// It had not caught up yet.
    CatchingUp,
    /// The leader had fallen back to asynchronous replication.
    FellBack,
    /// It has asked the leader to stop waiting, because its copy is about to be replaced.
    Abandoned,
    /// It was in sync, but would not have heard of a change since.
    Stale(StaleCause),
}

/// Why a cached sync state proves nothing any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StaleCause {
    /// The follower has not caught up since its cluster started, perhaps on an old copy of its
    /// disks, and no voters vouch for it.
    Restarted,
    /// It is paused or being resynced.
    Interrupted,
}

/// What a follower has stored of its sync state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct CachedSync {
    /// What it can claim.
    pub state: SyncState,
    /// Whether the leader's writes waited for it. That begins before it is in sync.
    pub is_awaited: bool,
    /// When the leader's state began, by the leader's clock, in epoch milliseconds.
    pub since_millis: i64,
}

impl SyncState {
    /// Returns the state under which the REST API shows it.
    pub fn shown(self) -> PartState {
        match self {
            Self::InSync => PartState::Complete,
            Self::FellBack => PartState::Alone,
            Self::CatchingUp | Self::Abandoned | Self::Stale(_) => PartState::Joining,
        }
    }
}

impl ReplicationEntry {
    /// Returns the state that OpenSearch's replication plugin shows.
    /// [`ClusterState::follower_phase`] has the whole truth.
    pub fn plugin_state(&self) -> ReplicationState {
        self.state
    }

    /// Whether replication is paused.
    pub fn is_paused(&self) -> bool {
        self.state == ReplicationState::Paused
    }

    /// Whether replication could not start.
    pub fn has_failed(&self) -> bool {
        self.state == ReplicationState::Failed
    }

    /// Returns why replication is paused, if it is.
    pub fn pause_cause(&self) -> Option<PauseCause> {
        self.is_paused()
            .then(|| PauseCause::stored_or_parsed(self.pause_cause, &self.reason))
    }
}

impl ClusterState {
    /// Returns what a follower is doing.
    pub fn follower_phase(&self, entry: &ReplicationEntry) -> FollowerPhase {
        let is_copied = || {
            self.index_by_uuid(&entry.follower_uuid)
                .is_some_and(|index| index.all_shards_have_started())
        };
        match entry.state {
            ReplicationState::Failed => FollowerPhase::Failed,
            ReplicationState::Paused => FollowerPhase::Paused(PauseCause::stored_or_parsed(
                entry.pause_cause,
                &entry.reason,
            )),
            ReplicationState::Running if entry.is_marked_deleted() => FollowerPhase::LeaderDeleted,
            ReplicationState::Running if entry.is_resyncing() => FollowerPhase::Resyncing,
            ReplicationState::Running if is_copied() => FollowerPhase::Following,
            ReplicationState::Running => FollowerPhase::Bootstrapping,
        }
    }

    /// Returns what the leader last reported about a synchronous follower, to compare with its next
    /// report.
    pub fn last_sync_report(&self, index: &str) -> Option<NotedPart> {
        self.synchronous
            .noted
            .get(&self.replications.get(index)?.follower_uuid)
            .copied()
    }

    /// Returns the sync state of a follower; `None` if its leader has not called it synchronous.
    pub fn cached_sync(&self, index: &str) -> Option<CachedSync> {
        self.cached_sync_in(index, self.incarnations.current().id)
    }

    /// As [`Self::cached_sync`], for a state that may have been stored before the cluster began its
    /// present `incarnation`.
    pub fn cached_sync_in(&self, index: &str, incarnation: u64) -> Option<CachedSync> {
        let entry = self.replications.get(index)?;
        let noted = self.last_sync_report(index)?;
        let has_voters = || {
            self.group_of_follower(index)
                .is_some_and(|group| self.has_automatic_failover(group))
        };
        let state = match noted.state {
            _ if noted.is_given_up => SyncState::Abandoned,
            PartState::Joining | PartState::Awaited => SyncState::CatchingUp,
            PartState::Alone => SyncState::FellBack,
            PartState::Complete if entry.contact.own != incarnation && !has_voters() => {
                SyncState::Stale(StaleCause::Restarted)
            }
            PartState::Complete if !entry.is_running() || entry.is_resyncing() => {
                SyncState::Stale(StaleCause::Interrupted)
            }
            PartState::Complete => SyncState::InSync,
        };
        Some(CachedSync {
            state,
            is_awaited: noted.state.holds_writes(),
            since_millis: noted.since_millis,
        })
    }

    /// Returns the [`CachedSync::state`] of a follower.
    pub fn sync_state(&self, index: &str) -> Option<SyncState> {
        self.cached_sync(index).map(|cached| cached.state)
    }

    /// Returns the indices of a followed group that are not in sync, those without a follower among
    /// them.
    pub fn members_out_of_sync(&self, group: &Group) -> BTreeSet<String> {
        let mut found: BTreeSet<String> = self.unfollowed_indices(group).into_keys().collect();
        for (name, entry) in self.followers_of(group) {
            if self.sync_state(name) != Some(SyncState::InSync) && !entry.is_marked_deleted() {
                found.insert(name.clone());
            }
        }
        found
    }
}

//! Follows an index of OpenSearch or Elasticsearch over its REST API, with the rights of a reader.
//!
//! Each shard has a `task`, which runs a `round` whenever the shared `poller` shows new operations.
//! A round reads the documents that its `cursor` has not seen, holds them until no failover on the
//! leader can undo them, and applies them to the `store`. A delete leaves no document behind, so a
//! `sweep` finds it by comparing counts and sums of sequence numbers.
//!
//! **Invariants**: each document is in a state that it had on the leader. None that the leader
//! still has is deleted. A leader that is slow, refuses or answers in part only makes the lag grow.
//! The position is stored nowhere: it follows from the origins of the documents.

mod cursor;
mod describe;
mod flush;
mod fresh;
mod leader;
mod limits;
mod page;
mod poller;
mod progress;
mod round;
mod rules;
mod second_source;
mod sides;
mod start;
mod store;
mod sweep;
mod task;
#[cfg(test)]
mod tests;
mod verify;

pub(crate) use poller::lists;
pub use progress::{ShardProgress, drain, progress};
pub(crate) use progress::{catch_up, known_progress, leader_ends, summary};
pub(crate) use rules::list;
pub(crate) use start::{plan_resume, start, start_command};
pub use tandem_following::verify::{Depth, VerifyOptions, verify_index as verify};
pub(crate) use task::ShardTask;

use leader::LeaderIndex;
use parking_lot::Mutex;
use poller::Poller;
use progress::Position;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tandem_common::{Error, IndexUuid};
use tandem_following::CcrServices;
use tandem_following::verify::VerifiedShard;
use tandem_indices::ShardKey;
use tandem_state::ClusterState;

tandem_action::requests! {
    HANDLERS by ask_replication, |services: &CcrServices, context|

    /// Verifies that a follower shard has the same contents as its leader.
    VerifyRestShard(index: String, shard: u32, depth: Depth) -> VerifiedShard, "VerifyRest" => "Verified" {
        verify::verify_shard(services, &index, shard, depth).await
    }
    /// The progress of a follower shard, after it has drained for at most that time.
    GetRestProgress(index: String, shard: u32, drain_millis: u64) -> ShardProgress, "RestProgress" => "RestProgress" {
        progress::of_local_shard(services, &index, shard, Duration::from_millis(drain_millis)).await
    }
}

/// What this node keeps in memory about the followers of REST leaders.
#[derive(Default)]
pub(crate) struct Memory {
    pollers: Mutex<BTreeMap<String, Arc<Poller>>>,
    /// By the UUID of the follower.
    leader_indices: Mutex<BTreeMap<IndexUuid, Arc<LeaderIndex>>>,
    positions: Mutex<BTreeMap<ShardKey, Arc<Position>>>,
}

impl Memory {
    fn poller(&self, alias: &str) -> Arc<Poller> {
        Arc::clone(self.pollers.lock().entry(alias.to_owned()).or_default())
    }

    fn position(&self, key: &ShardKey) -> Arc<Position> {
        Arc::clone(self.positions.lock().entry(key.clone()).or_default())
    }

    fn leader_index(&self, follower: &IndexUuid) -> Arc<LeaderIndex> {
        Arc::clone(
            self.leader_indices
                .lock()
                .entry(follower.clone())
                .or_default(),
        )
    }

    /// What the task of a local shard has last published.
    pub(crate) fn last_progress(&self, key: &ShardKey) -> ShardProgress {
        self.position(key).get()
    }

    /// Forgets the indices that no longer follow.
    pub(crate) fn prune(&self, state: &ClusterState) {
        let is_ours = |name: &str| {
            state
                .replications
                .get(name)
                .is_some_and(|entry| entry.rest.is_some())
        };
        let follows = |uuid: &IndexUuid| {
            state
                .index_by_uuid(uuid)
                .is_some_and(|index| is_ours(&index.name))
        };
        self.positions.lock().retain(|(uuid, _), _| follows(uuid));
        self.leader_indices.lock().retain(|uuid, _| follows(uuid));
    }
}

fn not_here(index: &str) -> Error {
    Error::ShardNotReady {
        reason: format!("a primary of [{index}] is not active on its node"),
    }
}

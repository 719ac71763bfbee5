//! What is reported about a follower, whatever its source: its status, its promotion and its
//! verification.

use crate::sections::{DelayStatus, RestLeaderStatus, SynchronousState, SynchronousStatus};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tandem_api::protection::IndexProtection;
use tandem_common::Error;
use tandem_state::allocation::unplaced::Unplaced;
use tandem_state::definitions::Lacks;
use tandem_state::synchronous::PartState;
pub use tandem_state::view::Lag;
use tandem_state::{ReplicationState, ShardDelta};

/// What the replication of an index is doing.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum FollowerState {
    /// The index is not a follower.
    #[default]
    NotInProgress,
    /// Replication has started, and no shard has reported yet or a primary has no node.
    Running,
    /// The shards copy the files of the leader.
    Bootstrapping,
    /// The shards apply the operations of the leader.
    Syncing,
    /// Replication is paused.
    Paused,
    /// Replication could not start.
    Failed,
}

impl FollowerState {
    /// Returns OpenSearch's name for the state.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::NotInProgress => "REPLICATION NOT IN PROGRESS",
            Self::Running => "RUNNING",
            Self::Bootstrapping => "BOOTSTRAPPING",
            Self::Syncing => "SYNCING",
            Self::Paused => "PAUSED",
            Self::Failed => "FAILED",
        }
    }
}

impl From<ReplicationState> for FollowerState {
    fn from(state: ReplicationState) -> Self {
        match state {
            ReplicationState::Running => Self::Running,
            ReplicationState::Paused => Self::Paused,
            ReplicationState::Failed => Self::Failed,
        }
    }
}

/// The replication status of an index.
#[derive(Clone, Debug, Default)]
pub struct ReplicationStatus {
    /// What the replication is doing.
    pub status: FollowerState,
    /// The details; `None` if no replication is in progress.
    pub details: Option<StatusDetails>,
}

/// The details of a replication status.
#[derive(Clone, Debug, Default)]
pub struct StatusDetails {
    /// The reason for the current state.
    pub reason: String,
    /// The alias of the leader cluster.
    pub leader_alias: String,
    /// The leader index.
    pub leader_index: String,
    /// The follower index.
    pub follower_index: String,
    /// Totals over the syncing shards; `None` if there are none.
    pub syncing: Option<SyncingDetails>,
    /// Totals over the bootstrapping shards; `None` if no shard reported any status.
    pub bootstrap: Option<BootstrapDetails>,
    /// Per shard; shown with `verbose`.
    pub shards: Vec<ShardStatus>,
    /// The lag behind the leader; `None` unless a shard is syncing.
    pub lag: Option<Lag>,
    /// The current or last delta resync of each shard that has one.
    pub deltas: BTreeMap<u32, ShardDelta>,
    /// The copies that no node can take.
    pub unplaced: Vec<Unplaced>,
    /// The group of the index, if it is in one.
    pub group: Option<String>,
    /// `tandem.synchronous`, if the leader lists this follower as synchronous.
    pub synchronous: Option<SynchronousStatus>,
    /// `tandem.protection`.
    pub protection: Option<IndexProtection>,
    /// `tandem.delay`, if operations are held back.
    pub delay: Option<DelayStatus>,
    /// `tandem.rest_leader`, if the leader is followed over its REST API.
    pub rest_leader: Option<RestLeaderStatus>,
}

/// `syncing_details`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SyncingDetails {
    /// The leader's global checkpoint.
    pub leader_checkpoint: i64,
    /// The follower's global checkpoint.
    pub follower_checkpoint: i64,
    /// The follower's next sequence number.
    pub seq_no: i64,
}

/// `bootstrap_details`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct BootstrapDetails {
    /// Bytes to copy.
    pub bytes_total: u64,
    /// Bytes copied.
    pub bytes_recovered: u64,
    /// The percentage of bytes copied, 0 to 100.
    pub bytes_percent: f64,
    /// Files to copy.
    pub files_total: u64,
    /// Files copied.
    pub files_recovered: u64,
    /// The percentage of files copied, 0 to 100.
    pub files_percent: f64,
    /// The start time, in epoch milliseconds.
    pub start_time: i64,
    /// The elapsed time, in milliseconds.
    pub running_time: i64,
}

/// One shard of a verbose status.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub enum ShardStatus {
    /// The shard is replicating the leader's operations.
    Syncing {
        /// `[index][0]`.
        shard_id: String,
        /// The checkpoints.
        details: SyncingDetails,
        /// The lag behind the leader.
        lag: Lag,
        /// The state of the contact with the leader.
        leader: LeaderContact,
    },
    /// The shard is copying files or running a delta resync.
    Bootstrapping {
        /// `[index][0]`.
        shard_id: String,
        /// The progress.
        details: BootstrapDetails,
        /// The last error that interrupted the shard.
        failure: Option<Error>,
        /// The time of that error, in epoch milliseconds.
        failed_millis: Option<i64>,
    },
}

/// The state of a follower shard's contact with its leader.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct LeaderContact {
    /// Whether the leader responded to this status request.
    pub is_reachable: bool,
    /// When the leader last returned a batch of operations, even an empty one, in epoch
    /// milliseconds.
    pub answered_millis: Option<i64>,
    /// The last error that interrupted replication, unless replication has continued since.
    pub failure: Option<Error>,
    /// The time of that error, in epoch milliseconds.
    pub failed_millis: Option<i64>,
}

/// The result of promoting one index.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
pub struct Promoted {
    /// The index name.
    pub index: String,
    /// The error, if the promotion failed.
    pub failure: Option<Error>,
    /// Whether the leader reported its checkpoint for every shard.
    pub leader_answered: bool,
    /// The shards whose checkpoints are known.
    pub shards: Vec<PromotedShard>,
    /// What the index needs and this cluster does not have.
    pub lacks: Lacks,
    /// Whether the leader's writes waited for this follower, as of the last contact; `None` if it
    /// was never synchronous.
    pub synchronous: Option<SynchronousState>,
    /// Why acknowledged writes may be missing although the checkpoints do not show it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub warning: Option<String>,
}

impl Promoted {
    /// Notes that neither the checkpoints nor the last contact with the leader show that it has
    /// every acknowledged write.
    pub fn put_in_doubt(&mut self, why: &str) {
        self.warning = Some(why.to_owned());
        self.revoke_complete();
    }

    /// Notes that the last contact with the leader proves nothing. If the leader has answered now,
    /// its checkpoints decide.
    pub fn doubt_last_contact(&mut self, why: &str) {
        if !self.leader_answered {
            self.put_in_doubt(why);
        } else if self.shards.iter().any(|shard| shard.missing() > 0) {
            self.revoke_complete();
        }
    }

    fn revoke_complete(&mut self) {
        if let Some(synchronous) = self
            .synchronous
            .as_mut()
            .filter(|synchronous| synchronous.state == PartState::Complete.as_str())
        {
            *synchronous = SynchronousState::new(PartState::Joining, None);
        }
    }
}

/// The checkpoints of one promoted shard.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct PromotedShard {
    /// `[index][0]`.
    pub shard_id: String,
    /// The leader's last known global checkpoint.
    pub leader_checkpoint: i64,
    /// The sequence number of the last replicated operation.
    pub follower_checkpoint: i64,
}

impl PromotedShard {
    /// Returns how many of the leader's operations are known to be missing.
    pub fn missing(&self) -> i64 {
        (self.leader_checkpoint - self.follower_checkpoint).max(0)
    }
}

/// The result of comparing one shard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct VerifiedShard {
    /// The shard number.
    pub shard: u32,
    /// The sequence number up to which the shards were compared.
    pub checkpoint: i64,
    /// The leader's document count.
    pub leader_documents: u64,
    /// The follower's document count.
    pub follower_documents: u64,
    /// The first range of sequence numbers that differs, both ends included.
    pub difference: Option<Difference>,
}

/// How far the follower has come in reading one shard for a comparison.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
pub struct ShardProgress {
    /// The documents read.
    pub documents: u64,
    /// Their part of the shard, from 0 to 1.
    pub fraction: f64,
}

/// Where two copies differ.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Difference {
    /// The first sequence number.
    pub from: i64,
    /// The last sequence number, inclusive.
    pub to: i64,
    /// The number of leader documents whose last operation is in the range.
    pub leader_documents: u64,
    /// The same count on the follower.
    pub follower_documents: u64,
}

/// How closely a follower is compared. A source whose leader computes digests always compares in
/// full.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Depth {
    /// The numbers of documents.
    Counts,
    /// The id, routing, version and source of each document.
    Full,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_doubt_about_the_last_contact_is_settled_by_a_leader_that_answers() {
        for (leader_answered, leader_checkpoint, state) in [
            (true, 7, "complete"),
            (true, 9, "joining"),
            (false, 7, "joining"),
        ] {
            let shards = vec![PromotedShard {
                leader_checkpoint,
                follower_checkpoint: 7,
                ..PromotedShard::default()
            }];
            let synchronous = Some(SynchronousState::new(PartState::Complete, None));
            let mut promoted = Promoted {
                leader_answered,
                shards,
                synchronous,
                ..Promoted::default()
            };
            promoted.doubt_last_contact("why");
            assert_eq!(promoted.synchronous.unwrap().state, state);
            assert_eq!(promoted.warning.is_none(), leader_answered);
        }
    }
}

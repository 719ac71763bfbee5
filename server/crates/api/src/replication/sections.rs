//! The sections that the statuses of an index and of a group share.

use crate::Nullable;
use crate::state_words::state_words;
use serde::Deserialize;
use std::collections::{BTreeMap, BTreeSet};
use tandem_macros::response;

/// Whether the leader's writes wait for a follower, and since when.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct SynchronousJson {
    pub state: SyncState,
    pub since: Option<String>,
    pub since_millis: Option<i64>,
}

/// A synchronous follower index, and what it has confirmed.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ConfirmedJson {
    #[serde(flatten)]
    pub state: SynchronousJson,
    /// The sum over the shards, like the other checkpoints of a status.
    pub confirmed: i64,
    pub shards: Vec<ConfirmedShardJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ConfirmedShardJson {
    pub shard: u32,
    pub confirmed: i64,
}

/// A synchronous follower index, as its leader sees it.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct AwaitedJson {
    #[serde(flatten)]
    pub confirmed: ConfirmedJson,
    pub unconfirmed_operations: i64,
    pub connected: bool,
    pub waiting_writes: u64,
    pub alone_after: String,
}

/// The weakest state among the indices of a synchronous group. Only the leader shows `connected`
/// and `waiting_writes`.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct GroupSynchronousJson {
    #[serde(flatten)]
    pub weakest: SynchronousJson,
    pub incomplete_indices: BTreeSet<String>,
    pub alone_after: Option<String>,
    pub reason: Option<String>,
    pub connected: Option<bool>,
    pub waiting_writes: Option<u64>,
}

/// The id of a moment, and its time on the leader.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct MomentLabelJson {
    pub moment: u64,
    pub at: String,
}

/// What a delayed group, or one of its indices, holds back.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct DelayJson {
    #[serde(deserialize_with = "Option::deserialize")]
    pub apply_delay: Nullable<String>,
    #[serde(deserialize_with = "Option::deserialize")]
    pub released: Nullable<MomentLabelJson>,
    #[serde(deserialize_with = "Option::deserialize")]
    pub earliest: Nullable<MomentLabelJson>,
    pub resynced: Vec<String>,
    pub held_operations: u64,
    pub held_bytes: u64,
    pub held_deletions: Vec<String>,
}

/// The progress of an index whose leader is followed over its REST API.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct RestLeaderJson {
    pub leader_documents: u64,
    pub follower_documents: u64,
    #[serde(deserialize_with = "Option::deserialize")]
    pub write_lag_millis: Nullable<u64>,
    #[serde(deserialize_with = "Option::deserialize")]
    pub delete_lag_millis: Nullable<u64>,
    pub ignored_values: BTreeMap<String, u64>,
    pub failure: Option<String>,
}

state_words! {
    /// Whether a synchronous follower is catching up, is in sync, or is no longer waited for.
    SyncState {
        Joining = "joining",
        Complete = "complete",
        Alone = "alone",
        Unknown = "unknown",
    }
}

//! The status of follower indices.

use super::{ConfirmedJson, DelayJson, RestLeaderJson, SplitJson};
use crate::error::FailureJson;
use crate::protection::IndexProtection;
use crate::section::{self, Section};
use crate::state_words::state_words;
use crate::{Named, Nullable};
use serde::Deserialize;
use tandem_macros::response;

/// The status of several indices.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct StatusesJson {
    pub indices: Named<StatusJson>,
    pub tandem: Option<OwnStatusesJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct OwnStatusesJson {
    pub two_leaders: Vec<SplitJson>,
}

/// The replication status of an index. One that is no follower has only `status`, unless it has two
/// leaders.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct StatusJson {
    pub status: ReplicationState,
    #[serde(flatten, deserialize_with = "section::optional")]
    pub details: Option<DetailsJson>,
    pub tandem: Option<OwnStatusJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct DetailsJson {
    pub reason: String,
    pub leader_alias: String,
    pub leader_index: String,
    pub follower_index: String,
    pub syncing_details: Option<SyncingJson>,
    pub bootstrap_details: Option<BootstrapJson>,
    pub shard_replication_details: Option<Vec<ShardStatusJson>>,
}

impl Section for DetailsJson {
    const KEYS: &'static [&'static str] =
        &["leader_alias", "leader_index", "follower_index", "reason"];
}

/// The fields that OpenSearch lacks. They have a key of their own, so that strict clients find the
/// format that they know.
#[response]
#[derive(Clone, Debug, Default, Deserialize)]
pub struct OwnStatusJson {
    #[serde(flatten, deserialize_with = "section::optional")]
    pub contact: Option<ContactJson>,
    pub bootstrap: Option<RateJson>,
    pub delta: Option<DeltaJson>,
    pub last_failure: Option<FailureJson>,
    pub unplaced: Option<Vec<UnplacedJson>>,
    pub group: Option<MembershipJson>,
    pub synchronous: Option<ConfirmedJson>,
    pub delay: Option<DelayJson>,
    pub rest_leader: Option<RestLeaderJson>,
    pub two_leaders: Option<Vec<SplitJson>>,
    /// The assessment of this follower.
    pub protection: Option<IndexProtection>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct UnplacedJson {
    pub shard: u32,
    pub primary: bool,
    pub reason: String,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct MembershipJson {
    pub name: String,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct SyncingJson {
    pub leader_checkpoint: i64,
    pub follower_checkpoint: i64,
    pub seq_no: i64,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct BootstrapJson {
    pub bytes_total: u64,
    pub bytes_recovered: u64,
    pub bytes_percent: f64,
    pub files_total: u64,
    pub files_recovered: u64,
    pub files_percent: f64,
    pub start_time: i64,
    pub running_time: i64,
}

/// The transfer rate of a bootstrap, and the estimated time left.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct RateJson {
    pub bytes_per_second: u64,
    #[serde(deserialize_with = "Option::deserialize")]
    pub seconds_left: Nullable<f64>,
}

/// The lag of syncing shards, and their contact with the leader.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ContactJson {
    pub lag: LagJson,
    pub leader: Reachability,
    pub last_answer_millis: Option<i64>,
    pub last_failure: Option<FailureJson>,
}

impl Section for ContactJson {
    const KEYS: &'static [&'static str] = &["lag", "leader"];
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct LagJson {
    pub operations: i64,
    pub bytes: u64,
    pub seconds: f64,
}

/// The running and completed delta resyncs of an index.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct DeltaJson {
    pub state: ResyncState,
    pub shards: Vec<ShardDeltaJson>,
}

/// The delta resync of a shard. One that is running has only `shard` and `state`.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ShardDeltaJson {
    pub shard: u32,
    pub state: ResyncState,
    #[serde(flatten, deserialize_with = "section::optional")]
    pub outcome: Option<DeltaOutcomeJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct DeltaOutcomeJson {
    pub node: String,
    pub shared: i64,
    pub checkpoint: i64,
    pub documents: DeltaDocumentsJson,
    pub bytes_moved: u64,
    pub bytes_total: u64,
    #[serde(deserialize_with = "Option::deserialize")]
    pub saved: Nullable<String>,
}

impl Section for DeltaOutcomeJson {
    const KEYS: &'static [&'static str] = &["node", "documents", "saved"];
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct DeltaDocumentsJson {
    pub dropped: u64,
    pub brought_back: u64,
    pub removed: u64,
    pub fetched: u64,
    pub added: u64,
}

/// A shard, which is either syncing or bootstrapping.
#[response]
#[derive(Clone, Debug, Default, Deserialize)]
pub struct ShardStatusJson {
    pub shard_id: String,
    pub syncing_task_details: Option<SyncingJson>,
    pub bootstrap_task_details: Option<BootstrapJson>,
    pub tandem: Option<ContactJson>,
}

state_words! {
    /// The `status` of an index or a group. Only a group is `DEGRADED`; the words from `LEADING` on
    /// are those of a group whose `role` is `leader`, and of its indices.
    ReplicationState {
        NotInProgress = "REPLICATION NOT IN PROGRESS",
        Running = "RUNNING",
        Bootstrapping = "BOOTSTRAPPING",
        Syncing = "SYNCING",
        Paused = "PAUSED",
        Failed = "FAILED",
        Degraded = "DEGRADED",
        Leading = "LEADING",
        Deposed = "DEPOSED",
        NoQuorum = "NO_QUORUM",
        TakingOver = "TAKING_OVER",
        HandingOver = "HANDING_OVER",
    }
}

state_words! {
    /// Whether the leader answers.
    Reachability {
        Reachable = "reachable",
        Unreachable = "unreachable",
    }
}

state_words! {
    /// The progress of a delta resync.
    ResyncState {
        Running = "running",
        Done = "done",
    }
}

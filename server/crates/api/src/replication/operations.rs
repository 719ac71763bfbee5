//! Switchovers, failbacks and rejoins.

use super::{PromotionJson, ShardDeltaJson};
use crate::error::ErrorJson;
use crate::state_words::state_words;
use crate::{Named, Nullable};
use serde::Deserialize;
use tandem_macros::response;

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct OperationsJson {
    pub operations: Vec<OperationJson>,
}

/// A switchover, a failback or a rejoin. It has either `group` and `pattern`, or `indices`.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct OperationJson {
    /// `null` in a dry run.
    #[serde(deserialize_with = "Option::deserialize")]
    pub id: Nullable<String>,
    pub r#type: OperationKind,
    pub state: OperationState,
    pub cancellable: bool,
    pub leader_alias: String,
    pub peer: PeerJson,
    pub steps: Vec<StepJson>,
    pub warnings: Vec<String>,
    /// In a plan: the type of each warning.
    pub warning_types: Option<Vec<String>>,
    pub group: Option<String>,
    pub pattern: Option<String>,
    pub indices: Option<Vec<PairJson>>,
    pub started_at: Option<String>,
    pub ended_at: Option<String>,
    pub error: Option<ErrorJson>,
    pub resynced: Option<Named<Vec<ResyncedJson>>>,
    pub promotion: Option<PromotionJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct StepJson {
    pub name: StepName,
    pub description: String,
    pub state: OperationState,
    pub detail: Option<String>,
}

/// The other cluster.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct PeerJson {
    pub cluster_name: String,
    pub cluster_uuid: String,
}

/// The delta resync of a shard. `dropped` and `brought_back` repeat those of `documents`.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ResyncedJson {
    #[serde(flatten)]
    pub delta: ShardDeltaJson,
    pub dropped: u64,
    pub brought_back: u64,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct PairJson {
    pub index: String,
    pub leader_index: String,
    pub start: StartMethod,
}

state_words! {
    /// The type of an operation. A handover is the leader's part of a switchover.
    OperationKind {
        Switchover = "switchover",
        Failback = "failback",
        Rejoin = "rejoin",
        Handover = "handover",
    }
}

state_words! {
    /// The state of an operation or of a step. Only a step is `pending`.
    OperationState {
        Planned = "planned",
        Pending = "pending",
        Running = "running",
        Cancelling = "cancelling",
        Cancelled = "cancelled",
        Failed = "failed",
        Done = "done",
    }
}

state_words! {
    /// A step of an operation.
    StepName {
        ReplacePeer = "replace_peer",
        Follow = "follow",
        CatchUp = "catch_up",
        Protect = "protect",
        StopWrites = "stop_writes",
        Drain = "drain",
        HandOver = "hand_over",
        Promote = "promote",
        Reverse = "reverse",
    }
}

state_words! {
    /// How an index comes to follow.
    StartMethod {
        Following = "following",
        DeltaResync = "delta_resync",
        Bootstrap = "bootstrap",
    }
}

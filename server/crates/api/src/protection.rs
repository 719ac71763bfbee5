//! The assessment of protection: of a pair, of a group, and of one follower index.

use crate::Nullable;
use crate::problem::Problem;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tandem_macros::response;

/// Declares an enum whose variants are words in JSON, in metrics and on the command line.
macro_rules! words {
    ($(#[$doc:meta])* $name:ident { $($(#[$variant_doc:meta])* $variant:ident = $word:literal,)+ }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
        pub enum $name {
            $($(#[$variant_doc])* #[serde(rename = $word)] $variant,)+
        }

        impl $name {
            /// Every variant, in order.
            pub const ALL: &'static [Self] = &[$(Self::$variant),+];

            /// Returns the word.
            pub fn as_str(self) -> &'static str {
                match self {
                    $(Self::$variant => $word,)+
                }
            }
        }
    };
}

pub use tandem_common::wording::PAIR_GROUP;

/// The status of a protected pair. Both clusters give the same one while they reach each other.
#[response]
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct ProtectionStatus {
    pub state: ProtectionState,
    /// What the pair is going through.
    pub phase: Option<Phase>,
    /// The phase and its cause, or in a steady pair the state and its main reason.
    pub headline: String,
    /// The name of the cluster that answers.
    pub answered_by: String,
    /// The replication group of the pair; `null` if there is no pair.
    pub group: Nullable<String>,
    /// The cluster that leads, or was last known to. Without a pair it is the one that answers.
    pub leader: Site,
    pub standby: Nullable<Site>,
    pub witness: Nullable<Site>,
    pub replication: Nullable<PairReplication>,
    /// What would be lost if the leader were lost now.
    pub data_loss: DataLoss,
    pub failover: FailoverOutlook,
    /// The archive, as the leader reports it; `null` if there is none.
    pub archive: Nullable<ArchiveSummary>,
    /// The worst first.
    pub problems: Vec<Problem>,
    /// The latest changes of the leader, the newest first.
    pub events: Vec<LeaderChange>,
}

words! {
    /// How a pair stands.
    ProtectionState {
        /// The standby has the data, and could take over.
        Protected = "protected",
        /// The standby has the data, but something else needs attention.
        Degraded = "degraded",
        /// Evidence is missing or too old.
        Unknown = "unknown",
        /// No second cluster has the data and keeps up with them.
        Unprotected = "unprotected",
        /// Both clusters take writes.
        SplitBrain = "split_brain",
    }
}

words! {
    /// What a pair is going through.
    Phase {
        /// No cluster is lost, and none changes its role.
        Steady = "steady",
        /// The leader is silent, and the standby has not taken over.
        LeaderDown = "leader_down",
        /// The leader still leads, and the standby does not reach it.
        Partitioned = "partitioned",
        StandbyDown = "standby_down",
        /// Writes pause until it is settled which cluster leads.
        LeaderChanging = "leader_changing",
        SwitchingOver = "switching_over",
        /// The standby has taken over, and the former leader does not follow yet.
        FailedOver = "failed_over",
        /// The former leader is becoming the standby.
        Rejoining = "rejoining",
        /// The standby copies what it lacks.
        CatchingUp = "catching_up",
    }
}

/// One of the clusters of a pair, or its witness.
#[response]
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct Site {
    /// Its `cluster.name`. If leader and standby have the same, `/` and the start of its UUID
    /// follow, as everywhere in this status.
    pub name: String,
    pub uuid: String,
    /// Whether it answers; `null` if that is not known.
    pub reachable: Nullable<bool>,
    /// Whether it acknowledges writes itself, rather than forwarding or refusing them; `null` if
    /// that is not known.
    pub takes_writes: Nullable<bool>,
}

/// How the standby follows the leader.
#[response]
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct PairReplication {
    /// Whether writes are meant to wait for the standby.
    pub synchronous: bool,
    /// In a synchronous pair: whether writes `stop` or `continue` while the standby is away.
    pub without_standby: Option<String>,
    /// The number of indices in the group.
    pub indices: usize,
}

/// The acknowledged writes that a follower lacks: its recovery point.
#[response]
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct DataLoss {
    pub extent: LossExtent,
    /// With `bounded`: the operations that are known to be missing.
    pub operations: Option<u64>,
    /// With `bounded`: the writes of this many seconds are at risk.
    pub seconds: Option<f64>,
    /// The same in words, with the evidence or what is missing of it.
    pub description: String,
}

words! {
    /// How much data would be lost, least first.
    LossExtent {
        /// Every acknowledged write is proven to be on the follower.
        None = "none",
        /// The writes within the measured lag.
        Bounded = "bounded",
        /// There is no evidence for a bound.
        Unknown = "unknown",
        /// There is no copy.
        All = "all",
    }
}

/// What the standby would do if the leader were lost now.
#[response]
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct FailoverOutlook {
    /// Whether automatic failover is set up.
    pub automatic: bool,
    /// Whether the standby would take over without a person; `null` if that is not known.
    pub would_happen: Nullable<bool>,
    pub reason: String,
    /// Until when automatic failover is suspended, in ISO 8601.
    pub maintenance_until: Option<String>,
}

/// The archive in brief. Its problems are among those of the pair.
#[response]
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
pub struct ArchiveSummary {
    /// As in the status of the archive, or `unknown` while the leader does not answer.
    pub state: String,
    pub repository: String,
    /// The newest time that can be restored, in ISO 8601.
    pub restorable_to: Option<String>,
}

/// A failover or a switchover, and what it cost.
#[response]
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct LeaderChange {
    /// When, in ISO 8601.
    pub at: String,
    pub at_millis: i64,
    pub kind: LeaderChangeKind,
    /// The name of the cluster that took over.
    pub leader: String,
    /// For about how long writes paused; `null` if that is not known.
    pub writes_paused_seconds: Nullable<f64>,
    /// Whether every acknowledged write is proven to have been kept.
    pub lossless: bool,
    /// The same in one sentence.
    pub description: String,
}

words! {
    /// Why the leader changed.
    LeaderChangeKind {
        AutomaticFailover = "automatic_failover",
        ManualFailover = "manual_failover",
        Switchover = "switchover",
    }
}

/// `tandem.protection` in the status of a group: how it replicates, as this cluster sees it.
#[response]
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct GroupProtection {
    pub health: Health,
    /// Whether this cluster acknowledges the group's writes itself.
    pub takes_writes: bool,
    /// What would be lost if the leader were lost now.
    pub data_loss: DataLoss,
    pub problems: Vec<Problem>,
}

/// `tandem.protection` in the status of a follower index.
#[response]
#[derive(Clone, Debug, PartialEq, Deserialize)]
pub struct IndexProtection {
    pub state: ReplicaState,
    pub health: Health,
    /// Why it does not receive operations, as the rest of a sentence that begins with its name.
    pub reason: Option<String>,
    /// What would be lost if the leader were lost now.
    pub data_loss: DataLoss,
}

words! {
    /// What the follower of a leader index is doing.
    ReplicaState {
        /// It follows synchronously, and has every acknowledged write.
        InSync = "in_sync",
        /// It follows asynchronously, within the allowed lag.
        Following = "following",
        /// It is synchronous, but writes are acknowledged without it until it has caught up.
        OutOfSync = "out_of_sync",
        /// It follows, with more than the allowed lag.
        Behind = "behind",
        /// Its first copy is under way.
        Bootstrapping = "bootstrapping",
        /// It copies what differs from its leader index.
        Resyncing = "resyncing",
        /// It does not reach its leader index.
        Disconnected = "disconnected",
        /// It takes no operations, because of a full disk, a block or a missing primary.
        Blocked = "blocked",
        Paused = "paused",
        Failed = "failed",
        /// Its leader index was deleted, and it is kept for a delay or until its replacement is
        /// copied.
        LeaderDeleted = "leader_deleted",
        /// It was promoted without the rest of its group.
        Promoted = "promoted",
        /// The leader index has no follower.
        Missing = "missing",
        /// Its shards have not reported.
        Unknown = "unknown",
    }
}

words! {
    /// The colour to show, best first.
    Health {
        Ok = "ok",
        /// Work is under way that ends by itself.
        Pending = "pending",
        Warning = "warning",
        Unknown = "unknown",
        Critical = "critical",
    }
}

//! The routing table: the allocation of shard copies to nodes.

use crate::IndexMetadata;
use crate::recovery_order::RecoveryRank;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use tandem_common::{AllocationId, NodeId, SessionId};

/// The copies of one index, by shard.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct IndexRouting {
    /// The name of the index.
    #[serde(default)]
    pub index: String,
    /// For each shard its copies, the primary first.
    pub shards: Vec<Vec<ShardRouting>>,
}

/// One copy.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ShardRouting {
    /// Whether it is the primary.
    pub primary: bool,
    /// Its state.
    pub state: CopyState,
    /// Its node; `None` while unassigned.
    pub node: Option<NodeId>,
    /// Its allocation id; `None` while it has no data.
    pub allocation_id: Option<AllocationId>,
    /// The session of its store that was reported as started.
    pub session: Option<SessionId>,
    /// Why it is unassigned; `None` while it is assigned.
    pub unassigned: Option<Unassigned>,
    /// The source of the relocation, if this copy is a target.
    pub relocates: Option<AllocationId>,
    /// The number of consecutive failed relocations.
    #[serde(default)]
    pub failed_moves: u32,
    /// Set for a primary that is restored or bootstrapped, until it has started.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rank: Option<RecoveryRank>,
    /// The size of its shard when that was last recorded, or 0. Read it with
    /// [`crate::allocation::sizes::shard_bytes`], because a new replica lacks it. From feature
    /// level 13 on.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub shard_bytes: u64,
    /// How much of it some nodes are known to have already: those that have refused it, have files
    /// left over, or can link them. Empty once it has started.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub bytes_on_nodes: BTreeMap<NodeId, u64>,
}

fn is_zero(bytes: &u64) -> bool {
    *bytes == 0
}

/// Why a copy is unassigned.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unassigned {
    /// What happened.
    pub reason: UnassignedReason,
    /// When it happened, in epoch milliseconds.
    pub at_millis: i64,
    /// Human-readable details.
    pub details: String,
    /// The node that last had it, which may still have its data.
    pub last_node: Option<NodeId>,
    /// The number of consecutive failed allocations.
    pub failed_attempts: u32,
    /// The end of its delayed allocation, in epoch milliseconds.
    pub delayed_until: Option<i64>,
    /// The outcome of the last attempt to allocate it.
    #[serde(default)]
    pub last_attempt: AllocationAttempt,
}

/// The outcome of the last attempt to allocate a copy.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum AllocationAttempt {
    /// There was none.
    #[default]
    None,
    /// The deciders refused every node.
    Refused,
    /// A node may take it once it is less busy. Allocation is retried with every change.
    Throttled,
    /// No node has a valid copy of its data.
    NoData,
}

impl AllocationAttempt {
    /// OpenSearch's name in the cluster state (`UnassignedInfo.AllocationStatus`).
    pub fn as_str(self) -> &'static str {
        match self {
            AllocationAttempt::None => "no_attempt",
            AllocationAttempt::Refused => "deciders_no",
            AllocationAttempt::Throttled => "deciders_throttled",
            AllocationAttempt::NoData => "no_valid_shard_copy",
        }
    }

    /// OpenSearch's name in an explanation (`AllocationDecision`).
    pub fn as_decision(self) -> &'static str {
        match self {
            AllocationAttempt::None => "no_attempt",
            AllocationAttempt::Refused => "no",
            AllocationAttempt::Throttled => "throttled",
            AllocationAttempt::NoData => "no_valid_shard_copy",
        }
    }
}

/// Why a copy is unassigned, as in OpenSearch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum UnassignedReason {
    /// The index is new.
    IndexCreated,
    /// More replicas are wanted.
    ReplicaAdded,
    /// The index was opened.
    IndexReopened,
    /// Its node left.
    NodeLeft,
    /// It failed.
    AllocationFailed,
    /// A reroute command cancelled it.
    RerouteCancelled,
    /// Its node is restarting.
    NodeRestarting,
    /// A reroute command allocated an empty primary.
    ForcedEmptyPrimary,
    /// The primary that it was recovering from has failed.
    PrimaryFailed,
    /// The index is new and is restored from a snapshot.
    NewIndexRestored,
    /// A snapshot is restored over the closed index.
    ExistingIndexRestored,
}

impl UnassignedReason {
    /// OpenSearch's name for it.
    pub fn as_str(self) -> &'static str {
        match self {
            UnassignedReason::IndexCreated => "INDEX_CREATED",
            UnassignedReason::ReplicaAdded => "REPLICA_ADDED",
            UnassignedReason::IndexReopened => "INDEX_REOPENED",
            UnassignedReason::NodeLeft => "NODE_LEFT",
            UnassignedReason::AllocationFailed => "ALLOCATION_FAILED",
            UnassignedReason::RerouteCancelled => "REROUTE_CANCELLED",
            UnassignedReason::NodeRestarting => "NODE_RESTARTING",
            UnassignedReason::ForcedEmptyPrimary => "FORCED_EMPTY_PRIMARY",
            UnassignedReason::PrimaryFailed => "PRIMARY_FAILED",
            UnassignedReason::NewIndexRestored => "NEW_INDEX_RESTORED",
            UnassignedReason::ExistingIndexRestored => "EXISTING_INDEX_RESTORED",
        }
    }
}

impl Unassigned {
    /// Creates the details for a copy that was never assigned.
    pub fn new(reason: UnassignedReason, at_millis: i64) -> Self {
        Self {
            reason,
            at_millis,
            details: String::new(),
            last_node: None,
            failed_attempts: 0,
            delayed_until: None,
            last_attempt: AllocationAttempt::None,
        }
    }
}

/// The lifecycle of a copy.
///
/// ```text
/// Unassigned ──allocated──► Initializing ──reported started──► Started
///      ▲                         │                                │
///      └──────── node left, or the copy failed ───────────────────┘
/// ```
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CopyState {
    /// It has no node.
    Unassigned,
    /// Its node is opening, creating or copying it.
    Initializing,
    /// It is serving requests.
    Started,
}

impl CopyState {
    /// Whether the diagram allows the transition.
    pub fn can_become(self, next: CopyState) -> bool {
        use CopyState::{Initializing, Started, Unassigned};
        matches!(
            (self, next),
            (Unassigned, Initializing)
                | (Initializing, Started)
                | (Initializing | Started, Unassigned)
        )
    }

    /// OpenSearch's name for it.
    pub fn as_str(self) -> &'static str {
        match self {
            CopyState::Unassigned => "UNASSIGNED",
            CopyState::Initializing => "INITIALIZING",
            CopyState::Started => "STARTED",
        }
    }
}

impl ShardRouting {
    /// Creates an unassigned copy.
    pub fn unassigned(primary: bool, why: Unassigned) -> Self {
        Self {
            primary,
            state: CopyState::Unassigned,
            node: None,
            allocation_id: None,
            session: None,
            unassigned: Some(why),
            relocates: None,
            failed_moves: 0,
            rank: None,
            shard_bytes: 0,
            bytes_on_nodes: BTreeMap::new(),
        }
    }

    /// Assigns it to a node, where it initializes under this allocation id.
    pub fn assign(&mut self, node: NodeId, id: AllocationId) {
        assert!(
            self.state.can_become(CopyState::Initializing),
            "only an unassigned copy is allocated"
        );
        self.state = CopyState::Initializing;
        self.bytes_on_nodes.remove(&node);
        self.node = Some(node);
        self.allocation_id = Some(id);
        self.session = None;
    }

    /// Unassigns it. It keeps its allocation id, because its data may still exist.
    pub fn unassign(&mut self, why: Unassigned) {
        assert!(
            self.state.can_become(CopyState::Unassigned),
            "an unassigned copy has no node to lose"
        );
        let last_node = self.node.take();
        let failed = self
            .unassigned
            .as_ref()
            .map_or(0, |before| before.failed_attempts);
        self.state = CopyState::Unassigned;
        self.session = None;
        self.unassigned = Some(Unassigned {
            last_node,
            failed_attempts: why.failed_attempts + failed,
            ..why
        });
    }

    /// Whether two lists of copies are equal but for their sizes, which change while no copy does.
    pub fn are_placed_alike(one: &[Self], other: &[Self]) -> bool {
        let without_sizes = |copy: &Self| Self {
            shard_bytes: 0,
            bytes_on_nodes: BTreeMap::new(),
            ..copy.clone()
        };
        one == other
            || one
                .iter()
                .map(without_sizes)
                .eq(other.iter().map(without_sizes))
    }

    /// Whether it is started.
    pub fn is_started(&self) -> bool {
        self.state == CopyState::Started
    }

    /// Whether it has a node.
    pub fn is_assigned(&self) -> bool {
        self.state != CopyState::Unassigned
    }

    /// Whether it waits for a node that is busy with other recoveries.
    pub fn is_throttled(&self) -> bool {
        !self.is_assigned()
            && self
                .unassigned
                .as_ref()
                .is_some_and(|why| why.last_attempt == AllocationAttempt::Throttled)
    }

    /// Whether it is the target of a relocation, whose source serves until it is done. A target
    /// does not count towards the index's number of copies.
    pub fn is_target(&self) -> bool {
        self.relocates.is_some()
    }

    /// Creates the relocation target of this copy on another node.
    #[must_use]
    pub fn target(&self, node: NodeId, id: AllocationId) -> Self {
        Self {
            primary: false,
            state: CopyState::Initializing,
            node: Some(node),
            allocation_id: Some(id),
            session: None,
            unassigned: None,
            relocates: self.allocation_id.clone(),
            failed_moves: 0,
            rank: None,
            shard_bytes: self.shard_bytes,
            bytes_on_nodes: BTreeMap::new(),
        }
    }

    /// The relocation target of this copy among `copies`.
    pub fn target_in<'a>(&self, copies: &'a [ShardRouting]) -> Option<&'a ShardRouting> {
        if !self.is_started() {
            return None;
        }
        let id = self.allocation_id.as_ref()?;
        copies
            .iter()
            .find(|copy| copy.relocates.as_ref() == Some(id))
    }

    /// The relocation source of this copy among `copies`.
    pub fn source_in<'a>(&self, copies: &'a [ShardRouting]) -> Option<&'a ShardRouting> {
        let id = self.relocates.as_ref()?;
        copies
            .iter()
            .find(|copy| copy.allocation_id.as_ref() == Some(id) && copy.is_started())
    }
}

impl IndexRouting {
    /// Creates the unassigned copies of a new index. The primaries get `rank`.
    pub(crate) fn unassigned(
        index: &IndexMetadata,
        why: &Unassigned,
        rank: Option<RecoveryRank>,
    ) -> Self {
        let mut copies = vec![ShardRouting {
            rank,
            ..ShardRouting::unassigned(true, why.clone())
        }];
        copies.extend(
            (0..index.number_of_replicas()).map(|_| ShardRouting::unassigned(false, why.clone())),
        );
        Self {
            index: index.name.clone(),
            shards: vec![copies; index.shards.len()],
        }
    }

    /// Whether two routing tables are equal but for the sizes of their shards.
    pub fn is_placed_like(&self, other: &Self) -> bool {
        self.shards.len() == other.shards.len()
            && self
                .shards
                .iter()
                .zip(&other.shards)
                .all(|(one, other)| ShardRouting::are_placed_alike(one, other))
    }

    /// Returns the rank of the index while any of its primaries has one.
    pub fn rank(&self) -> Option<RecoveryRank> {
        self.shards.iter().flatten().find_map(|copy| copy.rank)
    }

    /// The primary of a shard.
    pub fn primary(&self, shard: u32) -> Option<&ShardRouting> {
        self.copies(shard).iter().find(|copy| copy.primary)
    }

    /// The copies of a shard.
    pub fn copies(&self, shard: u32) -> &[ShardRouting] {
        self.shards
            .get(shard as usize)
            .map(Vec::as_slice)
            .unwrap_or_default()
    }
}

//! Retired indices: those that a group covers and its leader does not have, and followers whose
//! leader has lost a shard. They are closed, renamed, and matched by no name or pattern, and they
//! stay until somebody restores or purges them. [Deleted](crate::deleted) indices are stored in the
//! same way.

use super::{AliasMetadata, ClusterState, IndexMetadata};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::IndexUuid;

/// The start of the name that a retired index is stored under.
pub(crate) const RETIRED_PREFIX: &str = ".retired-";

/// Where a retired index comes from.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Retired {
    /// The name that it had.
    pub index: String,
    /// The group that retired it; empty if it was in none.
    pub group: String,
    /// Why.
    pub reason: RetiredReason,
    /// When, in epoch milliseconds.
    pub at_millis: i64,
    /// The connection and the name of the index that it followed, if it was a follower.
    pub leader: Option<(String, String)>,
    /// Whether it counts as deleted, and is purged after a while.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub expires: bool,
    /// The aliases that it had. Below feature level 12, only those of a deleted index are kept.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub aliases: BTreeMap<String, AliasMetadata>,
    /// The leader indices that were being copied when an index outside a group was deleted. Any of
    /// them may replace it.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub awaits: Vec<IndexUuid>,
    /// Present if an online reindex has put another index in its place.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub switch: Option<crate::alter::SwitchRecord>,
    /// Whether it was deleted here, and is kept only until the archive has its last writes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub awaits_archive: bool,
    /// Whether a rejoin after a lossy failover has retired it, and nobody has discarded its writes.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_lost_writes: bool,
}

impl Retired {
    /// Returns the name whose permissions apply to it, and that a restore gives it. For the copy of
    /// an alter, that is the altered index's.
    pub fn name(&self) -> &str {
        crate::alter::final_name(&self.index)
    }

    /// Returns why it is not what somebody expects who undoes the deletion of that index.
    pub fn warning(&self) -> Option<&'static str> {
        if self.switch.is_some() {
            Some("an alter has replaced it, so it lacks all later writes")
        } else if crate::alter::is_staged(&self.index) {
            Some("it is the copy that an alter was filling, and may lack documents")
        } else {
            None
        }
    }
}

/// Why an index was retired.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RetiredReason {
    /// The index that it followed is gone.
    Deleted,
    /// The leader had no such index when this cluster started to follow.
    NotOnLeader,
    /// The leader's index of this name shares no history with it.
    OtherHistory,
    /// A shard of it has no usable copy. From feature level 12.
    Damaged,
    /// Its mapping cannot be merged with the leader's, with the error.
    Conflict(String),
    /// The index that it followed was restored from a snapshot.
    Restored,
    /// A migration has gone on without the index that it followed, which was closed, red, or no
    /// longer selected. From feature level 11.
    LeftBehind,
}

impl std::fmt::Display for RetiredReason {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Deleted => f.write_str("its leader index was deleted"),
            Self::NotOnLeader => f.write_str("the leader has no such index"),
            Self::OtherHistory => f.write_str("it shares no history with the leader's index of that name"),
            Self::Damaged => f.write_str("a shard of it was lost or damaged, so it was copied anew"),
            Self::Conflict(error) => write!(f, "its mapping conflicts with the leader's: {error}"),
            Self::Restored => f.write_str("its leader index was restored from a snapshot"),
            Self::LeftBehind => f.write_str("its leader index was closed, red or left out, and the migration has gone on without it"),
        }
    }
}

impl ClusterState {
    /// Whether an index is retired.
    pub fn is_retired(&self, index: &IndexMetadata) -> bool {
        self.retired.contains_key(&index.uuid)
    }

    /// Looks up an index by UUID, unless it is retired. To other clusters, a retired index is a
    /// deleted one.
    pub fn live_index(&self, uuid: &IndexUuid) -> Option<&Arc<IndexMetadata>> {
        self.index_by_uuid(uuid)
            .filter(|index| !self.is_retired(index))
    }

    /// Returns the follower that was last retired under this name.
    pub fn retired_follower(&self, name: &str) -> Option<(&IndexUuid, &Retired)> {
        let followers = self
            .retired_indices()
            .filter(|(_, retired)| retired.index == name && retired.leader.is_some());
        followers
            .max_by_key(|(_, retired)| retired.at_millis)
            .map(|(uuid, retired)| (uuid, &**retired))
    }
}

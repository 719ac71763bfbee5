//! The pushes of indices to clusters that are reached over their REST API. How far a push has come
//! is in its retention leases.

use crate::ClusterState;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::sync::Arc;
use tandem_common::{IndexUuid, feature_level};

/// A place in the changes of one shard.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FeedPosition {
    /// The next operation to read.
    pub next: i64,
    /// The op term of the operation before it; 0 if there is none.
    pub op_term: u64,
    /// The checksum of the id of the history that has the operation before it.
    pub history: u32,
    /// While the live documents below `next` are still to be read: the sequence number at which
    /// they go on.
    pub snapshot: Option<i64>,
}

/// The `_version` that a push gives a document in its target.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PushVersions {
    /// This base plus the sequence number. Unlike a document's version, the sum never falls.
    Above(i64),
    /// The document's own.
    Keep,
}

/// The push of one index.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Push {
    /// Another one after each change. The tasks of an earlier epoch end.
    pub epoch: u64,
    /// Why it is paused, if it is.
    pub paused: Option<String>,
    /// The connection to the target's cluster.
    pub alias: String,
    /// The target index.
    pub target: String,
    /// Its UUID. Another index of the same name is not written to.
    pub target_uuid: String,
    /// Its mapping type, in Elasticsearch 6.
    pub target_type: Option<String>,
    /// The data stream that it backs.
    pub target_stream: Option<String>,
    /// The versions that documents get there.
    pub versions: PushVersions,
    /// Where each shard began.
    pub starts: Vec<FeedPosition>,
    /// Whether the index followed its target when the push was put. What it took from there is not
    /// sent back.
    pub is_back: bool,
    /// By shard, how far the target's `max_seq_no` may be above the global checkpoint here. Empty
    /// if the two route differently.
    pub offsets: Vec<i64>,
    /// The settings that the target has while it is pushed to.
    pub settings: Map<String, Value>,
    /// What those settings were before; null for one that was not set.
    pub former_settings: Map<String, Value>,
    /// Whether the index no longer has operations that the target may have. Such a push stays
    /// paused.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_lost_history: bool,
    /// By shard, how many documents of its snapshot a data stream is known to have taken. A number
    /// never falls. Needs feature level 11.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub snapshot_documents: Vec<u64>,
    /// The `index.history.uuid` of the target, which a restore changes; empty if it has none.
    /// `None` before feature level 14, and in a migration, which watches its targets itself.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub target_history: Option<String>,
}

impl Push {
    /// Returns how many documents of the snapshot of a shard the target is known to have taken.
    pub fn snapshot_documents_of(&self, shard: usize) -> u64 {
        self.snapshot_documents.get(shard).copied().unwrap_or(0)
    }

    /// Raises that number to `count`.
    pub fn raise_snapshot_documents(&mut self, shard: usize, count: u64) {
        if count > self.snapshot_documents_of(shard) {
            self.snapshot_documents
                .resize(self.snapshot_documents.len().max(shard + 1), 0);
            self.snapshot_documents[shard] = count;
        }
    }
}

impl ClusterState {
    /// Pauses the push of an index for good, because the index keeps its UUID and begins another
    /// history. It uses its sequence numbers again, so the target would take new operations for
    /// repeated ones. `event` completes "the index ...".
    pub(crate) fn end_pushed_history(&mut self, uuid: &IndexUuid, event: &str) {
        if self.feature_level < feature_level::MIGRATION_PATTERN {
            return;
        }
        if let Some(push) = self.pushes.get_mut(uuid).map(Arc::make_mut) {
            push.paused = Some(format!(
                "the index {event}, so the target may have writes that it no longer has"
            ));
            push.has_lost_history = true;
            push.epoch = push.epoch.wrapping_add(1);
        }
    }
}

//! The archive that a cluster writes.

use crate::problem::Problem;
use crate::state_words::state_words;
use serde::Deserialize;
use tandem_macros::response;

/// What a start with `new_timeline` costs.
pub const NEW_TIMELINE_COST: &str = "A new timeline stores every shard anew, and no later time can be restored until that is done. \
    Missing or damaged earlier times are not repaired, and are no longer reported.";

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ArchiveStartedJson {
    pub acknowledged: bool,
    pub dry_run: bool,
    pub repository: String,
    pub interval: String,
    pub retention: String,
    pub retention_millis: u64,
    pub check_every: String,
    pub key_id: String,
    /// Only in a dry run that knows no key: one to start with. Keep it outside the cluster: no user
    /// or secret can be restored without it.
    pub key: Option<String>,
    /// How many timelines the repository had.
    pub timelines: usize,
    /// The other keys that they are sealed with.
    pub other_key_ids: Vec<String>,
    /// Whether documents are encrypted.
    pub encrypted: Option<bool>,
    /// What the operator must know about the encryption and the retention.
    pub notes: Option<Vec<String>>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ArchiveRemovedJson {
    pub acknowledged: bool,
    pub dry_run: bool,
    /// How many objects were deleted, or would be.
    pub objects: u64,
    pub size_in_bytes: u64,
    /// The timelines that can no longer be restored.
    pub timelines: Vec<String>,
    /// The removed ones of which objects stay, because other timelines need them.
    pub partly_kept: Vec<String>,
    /// What stays restorable, and what was removed before.
    pub notes: Vec<String>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ArchiveFlushedJson {
    pub acknowledged: bool,
    /// Whether the archive has all that was acknowledged before the request. Absent if it was
    /// stopped already.
    pub complete: Option<bool>,
    /// Why not.
    pub problem: Option<String>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ArchiveStatusJson {
    pub state: ArchiveState,
    pub repository: Option<String>,
    pub interval: Option<String>,
    pub interval_millis: Option<u64>,
    pub retention: Option<String>,
    pub retention_millis: Option<u64>,
    pub check_every: Option<String>,
    pub check_every_millis: Option<u64>,
    pub key_id: Option<String>,
    /// Whether documents are encrypted.
    pub encrypted: Option<bool>,
    pub timeline: Option<String>,
    pub timeline_began_millis: Option<i64>,
    /// The timeline before it, while times before `restorable_from` are within the retention. It
    /// may have been removed, or be elsewhere.
    pub earlier_timeline: Option<String>,
    /// An earlier timeline of this cluster or its leader that the repository lacked. A start with
    /// `new_timeline` accepts that.
    pub missing_timeline: Option<String>,
    pub mark: Option<u64>,
    pub restorable_from: Option<String>,
    pub restorable_from_millis: Option<i64>,
    /// The newest time to which every index can be restored.
    pub restorable_to: Option<String>,
    pub restorable_to_millis: Option<i64>,
    /// The age of that time.
    pub behind_millis: Option<u64>,
    /// How many restore points are taken and not yet written.
    pub queued_restore_points: Option<usize>,
    pub lacking: Vec<ArchiveLackJson>,
    pub gaps: Vec<ArchiveGapJson>,
    pub error: Option<String>,
    pub warning: Option<String>,
    pub bases: ArchiveBasesJson,
    pub last_check: Option<ArchiveLastCheckJson>,
    /// What is wrong with the archive.
    pub problems: Option<Vec<Problem>>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ArchiveLackJson {
    pub index: String,
    pub reason: String,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ArchiveGapJson {
    pub from: String,
    pub to: String,
    pub from_millis: i64,
    pub to_millis: i64,
    pub reason: String,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ArchiveBasesJson {
    pub running: usize,
    pub size_in_bytes: u64,
    pub replay_operations: u64,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ArchiveLastCheckJson {
    pub at: String,
    pub at_millis: i64,
    pub mark: u64,
    pub shards: u32,
    pub documents: u64,
    pub took_millis: u64,
    pub problem: Option<String>,
}

state_words! {
    /// The state of the archive.
    ArchiveState {
        /// It was never started.
        Off = "off",
        /// It was stopped.
        Stopped = "stopped",
        /// The leader of this cluster writes it. This one goes on when it is promoted.
        Standby = "standby",
        /// No mark has had every index yet.
        Starting = "starting",
        /// The newest mark has every index.
        Running = "running",
        /// Marks are written, but the newest lacks an index.
        Incomplete = "incomplete",
        /// The last attempt to write a mark has failed, or the leader of this standby is not known
        /// to write any.
        Failing = "failing",
    }
}

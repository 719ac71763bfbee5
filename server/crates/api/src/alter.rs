//! The requests and responses of `_alter`, the online reindex.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use tandem_macros::response;

/// The value of [`AlterStatus::waiting_for`] while the latest writes are copied.
pub const CATCHING_UP: &str = "the new index is catching up with the writes";

/// Whether an alter waits for nothing but its own copy. Its stored record has only the text.
pub fn is_catching_up(waiting_for: &str) -> bool {
    waiting_for == CATCHING_UP
}

/// The value of [`SkippedIndex::reason`] for an index that is as the request wants it.
pub const NEEDS_NO_CHANGE: &str = "it needs no change";

/// The body of `POST /{index}/_alter`. An empty one rebuilds the index as it is.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct AlterRequest {
    /// Laid over the present mapping: a field gets the definition that is given here, and `null`
    /// removes it.
    pub mappings: Option<Map<String, Value>>,
    /// Laid over the present settings; `null` removes one.
    pub settings: Option<Map<String, Value>>,
    pub shards: Option<u32>,
    /// The ingest pipeline for the documents that are copied.
    pub pipeline: Option<String>,
    pub documents_per_second: Option<u32>,
    /// Whether to switch without waiting for asynchronous follower clusters.
    pub leave_followers: bool,
    /// Whether the caller has checked that document rules, field rules and masks still hold.
    pub accept_access_changes: bool,
    /// Whether to run the pipeline on an index that has been through it. A queue stores this from
    /// feature level 14 on.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub again: bool,
}

/// The body of `POST /{index}/_alter/_throttle`.
#[derive(Clone, Copy, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ThrottleRequest {
    /// `None` removes the limit.
    pub documents_per_second: Option<u32>,
}

/// The response to a dry run.
#[response]
#[derive(Clone, Debug, Default, Deserialize)]
pub struct AlterPlan {
    pub index: String,
    pub documents: u64,
    /// The size of the primaries.
    pub size_in_bytes: u64,
    pub shards_before: u32,
    pub shards_after: u32,
    /// A sentence for each difference between the old and the new index.
    pub changes: Vec<String>,
    /// How many documents were tried.
    pub sampled: u64,
    /// The first of them that the new index would refuse.
    pub refused: Vec<RefusedDocument>,
    /// Why it cannot start.
    pub blockers: Vec<String>,
    pub warnings: Vec<String>,
    /// For a pattern, an alias or a data stream: the plan of each index that changes, in the order
    /// of their turns. The counts above are their sums.
    pub indices: Option<Vec<AlterPlan>>,
    /// The other indices that it names.
    pub skipped: Option<Vec<SkippedIndex>>,
}

/// An index that an alter of several leaves as it is.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct SkippedIndex {
    pub index: String,
    pub reason: String,
}

/// How far an alter of several indices has come.
#[response]
#[derive(Clone, Debug, Default, Deserialize)]
pub struct QueueStatus {
    /// The index that is being altered. The step and the counts of the status are its own.
    pub current: Option<String>,
    pub altered: Vec<String>,
    pub skipped: Vec<SkippedIndex>,
    /// The indices whose turn has not come, the next one first.
    pub pending: Vec<String>,
    /// The pipeline that the documents go through, if there is one.
    pub pipeline: Option<String>,
    /// Once it has ended: the indices that its name stands for now, and that were not part of it.
    #[serde(default)]
    pub appeared: Vec<String>,
}

/// A document that holds back the switch.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct RefusedDocument {
    pub id: String,
    pub routing: Option<String>,
    pub reason: String,
}

/// The running or last online reindex of an index.
#[response]
#[derive(Clone, Debug, Default, Deserialize)]
pub struct AlterStatus {
    /// The UUID of the new index, or the id of an alter of several.
    pub id: String,
    pub index: String,
    /// `running`, `done`, `cancelled` or `failed`.
    pub state: String,
    /// While it runs: `prepare`, `copy`, `verify`, `switch` or `retreat`.
    pub step: Option<String>,
    pub waiting_for: Option<String>,
    /// How long the step has waited, for that or another cause.
    pub waiting_seconds: Option<u64>,
    /// Why it has failed.
    pub reason: Option<String>,
    pub started_at: String,
    pub ended_at: Option<String>,
    /// How many documents the index had at the start.
    pub documents: u64,
    /// How many of them are copied. One that changes before its turn counts as a change instead.
    pub copied: u64,
    /// The writes and deletes since the start that are applied.
    pub changes_applied: u64,
    pub documents_per_second: Option<u32>,
    pub refused_count: u64,
    /// The first hundred.
    pub refused: Vec<RefusedDocument>,
    /// How often writes were held for the switch.
    pub switch_attempts: u32,
    /// The id of the old index among the deleted indices, while it is kept.
    pub old_index_id: Option<String>,
    pub old_index_expires_at: Option<String>,
    /// Set for a pattern, an alias or a data stream.
    pub queue: Option<QueueStatus>,
}

/// The response of `GET /_alter`.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct AlterList {
    pub alters: Vec<AlterStatus>,
}

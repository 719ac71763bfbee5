//! An archive in a repository, and restores from it. Times are epoch milliseconds, some also as
//! text.

use crate::state_words::state_words;
use serde::Deserialize;
use serde_json::Value;
use tandem_common::hash::murmur3;
use tandem_macros::response;

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct TimelinesJson {
    pub timelines: Vec<ArchiveTimelineJson>,
    /// The timeline whose latest state a restore takes. Absent if there is none, or if the operator
    /// has to choose.
    pub chosen: Option<String>,
    /// Why other timelines cannot be read.
    pub problems: Vec<String>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ArchiveTimelineJson {
    pub id: String,
    pub cluster_name: String,
    pub cluster_uuid: String,
    pub key_id: String,
    /// Whether its documents are encrypted.
    pub encrypted: Option<bool>,
    pub parent: Option<ArchiveParentJson>,
    pub is_live: bool,
    pub from_millis: Option<i64>,
    pub to_millis: Option<i64>,
    /// The same with the timelines that failovers join to it without a gap.
    pub restorable_from_millis: Option<i64>,
    pub restorable_to_millis: Option<i64>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ArchiveParentJson {
    pub timeline: String,
    /// `failover`, `renewal` or `copy`.
    pub cause: String,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct EventsJson {
    pub timeline: String,
    pub from_millis: i64,
    pub to_millis: i64,
    pub events: Vec<ArchiveEventJson>,
    /// The marks that cannot be read.
    pub problems: Vec<String>,
    /// Set if the archive of this cluster has not reached the time of the request.
    pub warning: Option<String>,
    /// A description of each timeline that may have other events.
    pub other_timelines: Vec<String>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ArchiveEventJson {
    /// `index`, `data_stream`, `documents`, `updated_documents`, `gap`, or a kind of definition.
    pub r#type: String,
    pub name: Option<String>,
    pub at: String,
    pub at_millis: i64,
    /// The time to restore to.
    pub before: String,
    pub before_millis: i64,
    pub documents: Option<u64>,
    /// For an index or a by-query request: whether writes may have been acknowledged between
    /// `before` and the deletion.
    pub may_lack_writes: Option<bool>,
    pub reason: Option<String>,
    /// For a delete or update by query: who sent it, the names in its URL, and when it began.
    pub user: Option<String>,
    pub target: Option<String>,
    pub started_millis: Option<i64>,
}

/// A dry run has only the plan.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct RestoreJson {
    pub id: Option<String>,
    pub plan: RestorePlanJson,
    pub progress: Option<ProgressJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct RestorePlanJson {
    pub timeline: String,
    pub mark: u64,
    pub at: String,
    pub at_millis: i64,
    pub whole_cluster: bool,
    /// What the timeline can reach.
    pub from_millis: i64,
    pub to_millis: i64,
    /// The same with the timelines that failovers join to it without a gap.
    pub restorable_from_millis: Option<i64>,
    pub restorable_to_millis: Option<i64>,
    pub indices: Vec<PlannedIndexJson>,
    pub definitions: Vec<RestoredDefinitionJson>,
    pub left_out: Vec<NotRestoredJson>,
    pub bytes: u64,
    pub operations: u64,
    pub estimated_millis: u64,
    pub stays_off: Vec<String>,
    pub warnings: Vec<String>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct PlannedIndexJson {
    pub name: String,
    pub source: String,
    pub at_millis: i64,
    pub shards: u32,
    pub bytes: u64,
    pub operations: u64,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct RestoredDefinitionJson {
    pub r#type: String,
    pub name: String,
    /// `create`, `replace` or `delete`.
    pub action: String,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct NotRestoredJson {
    pub name: String,
    pub reason: String,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct ProgressJson {
    pub id: String,
    pub repository: String,
    pub timeline: String,
    pub mark: u64,
    pub at_millis: i64,
    pub start_millis: i64,
    /// `running`, `done` or `failed`.
    pub state: RestoreState,
    pub shards: u32,
    pub shards_done: u32,
    pub failures: Vec<RestoreFailureJson>,
    /// Until it is done: the indices that take searches and writes, and those that do not yet.
    pub usable_indices: Option<Vec<String>>,
    pub pending_indices: Option<Vec<String>>,
    /// While it runs: an estimate from its rate so far.
    pub time_left_millis: Option<u64>,
    /// Whether this cluster writes an archive. If not, it alone has the writes to the restored
    /// indices.
    pub archive_on: Option<bool>,
    /// Is equal for restores with the same request, apart from `key`, `timeline` and `mark`.
    pub request_digest: Option<String>,
}

/// Returns [`ProgressJson::request_digest`] for the body of a request.
pub fn restore_request_digest(body: &Value) -> String {
    let fields = body
        .as_object()
        .into_iter()
        .flatten()
        .filter(|(name, _)| !["key", "timeline", "mark"].contains(&name.as_str()));
    let text: String = fields
        .flat_map(|(name, value)| [name.clone(), value.to_string()])
        .collect();
    format!("{:016x}", murmur3(text.as_bytes()))
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct RestoreFailureJson {
    pub index: String,
    pub shard: Option<u32>,
    pub reason: String,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct RestoresJson {
    pub restores: Vec<ProgressJson>,
    pub off: Vec<String>,
}

/// The documents of a delete by query that are back in their indices, or would come back.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct RestoredDocumentsJson {
    pub dry_run: bool,
    /// The delete by query: its id, who sent it, the names in its URL, and when it began.
    pub task: String,
    pub user: Option<String>,
    pub target: String,
    pub started_millis: i64,
    /// The `at` that selects it; absent if another began in the same millisecond.
    pub at_millis: Option<i64>,
    /// All deletes between these times are undone.
    pub from_millis: i64,
    pub to_millis: i64,
    /// The sums of the indices.
    pub restored: u64,
    pub skipped: u64,
    pub indices: Vec<RestoredDocumentsOfIndexJson>,
    pub warnings: Vec<String>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct RestoredDocumentsOfIndexJson {
    pub name: String,
    pub restored: u64,
    /// The ids that were written or deleted since.
    pub skipped: u64,
    /// The documents that the index refuses now, and the type of the first refusal.
    pub failed: u64,
    pub failure_type: Option<String>,
    /// Why a shard has not finished. The counts leave it out.
    pub error: Option<String>,
}

/// What a restore of the whole cluster still keeps off.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct OffJson {
    pub off: Vec<String>,
}

state_words! {
    /// The state of a restore.
    RestoreState {
        Running = "running",
        Done = "done",
        Failed = "failed",
    }
}

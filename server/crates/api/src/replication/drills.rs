//! Drills and their reports.

use crate::state_words::state_words;
use serde::Deserialize;
use serde_json::Value;
use std::collections::BTreeMap;
use tandem_macros::response;

#[response]
#[derive(Clone, Debug, Deserialize)]
#[schemars(rename = "RehearsalsJson")]
pub struct DrillsJson {
    #[serde(rename = "rehearsals")]
    pub drills: Vec<DrillJson>,
    pub schedules: Vec<DrillScheduleJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
#[schemars(rename = "RehearsalScheduleJson")]
pub struct DrillScheduleJson {
    pub group: String,
    pub schedule: Value,
    pub next_at: String,
    pub prefix: String,
    pub ttl: String,
    pub test_users: Option<Vec<String>>,
}

/// A drill, and its report.
#[response]
#[derive(Clone, Debug, Deserialize)]
#[schemars(rename = "RehearsalJson")]
pub struct DrillJson {
    pub id: String,
    pub group: String,
    pub leader: String,
    pub prefix: String,
    /// `opening`, `open`, `ended` or `failed`.
    pub status: DrillState,
    /// `request`, `ttl`, `disk`, `shard_limit` or `collision`.
    pub ended_by: Option<String>,
    /// What it waits for, or why it has ended.
    pub reason: Option<String>,
    pub user: Option<String>,
    /// The users who may change no definitions while it runs.
    pub test_users: Option<Vec<String>>,
    pub scheduled: bool,
    pub started_at: String,
    pub opened_in_millis: Option<i64>,
    pub expires_at: Option<String>,
    pub ended_at: Option<String>,
    pub open_for_millis: Option<i64>,
    pub branch: Option<BranchJson>,
    pub would_have_lost: Option<WouldHaveLostJson>,
    pub tried: TriedJson,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct BranchJson {
    pub moment_at: String,
    pub indices: usize,
    pub shards: usize,
    pub left_out: BTreeMap<String, String>,
    pub left_out_count: usize,
}

/// The readiness of the group when the branch had opened.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct WouldHaveLostJson {
    pub at: String,
    pub leader_reachable: bool,
    /// Whether the leader may have acknowledged writes that this cluster lacked.
    pub acknowledged_writes: bool,
    /// False if the leader did not answer or an index did not follow. The lag is then a lower
    /// bound.
    pub lag_known: bool,
    pub lag_operations: i64,
    pub lag_millis: u64,
    pub synchronous: Option<String>,
    pub automatic_takeover: bool,
    pub ready: bool,
    pub problems: Vec<DrillProblemJson>,
    /// Absent if the preflight checks had no result.
    #[serde(rename = "trials")]
    pub preflights: Option<DrillPreflightsJson>,
}

/// The preflight checks of the readiness.
#[response]
#[derive(Clone, Debug, Deserialize)]
#[schemars(rename = "RehearsalTrialsJson")]
pub struct DrillPreflightsJson {
    pub tried_at: String,
    pub count: usize,
    /// Whether the leader has run all that it had to.
    pub compared: bool,
    /// Those that failed here and not on the leader.
    pub failed: Vec<DrillFailedPreflightJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
#[schemars(rename = "RehearsalFailedTrialJson")]
pub struct DrillFailedPreflightJson {
    #[serde(rename = "trial")]
    pub preflight: String,
    pub subject: String,
    pub reason: String,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
#[schemars(rename = "RehearsalProblemJson")]
pub struct DrillProblemJson {
    pub kind: String,
    pub reason: String,
}

/// The requests to the branch.
#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct TriedJson {
    pub total: BranchActivityJson,
    pub indices: BTreeMap<String, BranchActivityJson>,
}

#[response]
#[derive(Clone, Debug, Deserialize)]
pub struct BranchActivityJson {
    pub writes: u64,
    pub refused_writes: u64,
    pub gets: u64,
    pub shard_searches: u64,
}

state_words! {
    /// The state of a drill.
    DrillState {
        Opening = "opening",
        Open = "open",
        Ended = "ended",
        Failed = "failed",
    }
}

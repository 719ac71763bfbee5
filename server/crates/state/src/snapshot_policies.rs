//! The policies of snapshot management, and how far their schedules have got.

use serde::{Deserialize, Serialize};
use serde_json::Value;
use tandem_common::security::User;

/// A policy that takes and deletes snapshots on a schedule.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SnapshotPolicy {
    /// 1 when it is created; incremented by each change.
    pub version: u64,
    /// The sequence number of its last change.
    pub seq_no: u64,
    /// Its description, schedules and `snapshot_config`, with their defaults filled in.
    pub definition: Value,
    /// When it was last changed, in epoch milliseconds. Its schedules count from then.
    pub updated_millis: i64,
    /// Since when it is enabled, in epoch milliseconds; `None` while it is stopped.
    pub enabled_millis: Option<i64>,
    /// The user who stored it. It runs with this user's permissions.
    pub user: Option<User>,
}

/// One of the two things that a policy does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Workflow {
    /// Taking a snapshot.
    Creation,
    /// Deleting those that are no longer kept.
    Deletion,
}

/// One run of a workflow.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Execution {
    /// How it stands.
    pub status: ExecutionStatus,
    /// When it began, in epoch milliseconds.
    pub start_millis: i64,
    /// When it ended; `None` while it runs or waits for a retry.
    pub end_millis: Option<i64>,
    /// The snapshot that a creation takes. It is recorded first, so that a new cluster manager does
    /// not take a second one.
    pub snapshot: Option<String>,
    /// How many attempts have failed.
    pub failures: u32,
    /// What it has done, for people.
    pub message: String,
    /// Why it failed.
    pub cause: Option<String>,
}

/// How an execution stands.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum ExecutionStatus {
    /// It runs.
    InProgress,
    /// It has failed and is tried again.
    Retrying,
    /// It is done.
    Success,
    /// It is given up until its next time.
    Failed,
    /// It is no longer waited for.
    TimeLimitExceeded,
}

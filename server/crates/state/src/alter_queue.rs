//! The record of an online reindex of several indices, which are altered one after the other.

use serde::{Deserialize, Serialize};
use std::collections::VecDeque;
use std::time::Duration;
use tandem_common::IndexUuid;

/// The indices that a pattern, an alias or a data stream named when their alter began.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct AlterQueue {
    /// Tells it from other queues of the same name.
    pub id: String,
    /// The body of the request, as JSON. Each index is planned from it when its turn comes. It
    /// stays, so that no pipeline runs twice unnoticed.
    pub request: String,
    /// The throttle of each run.
    pub documents_per_second: Option<u32>,
    /// The longest hold of each run, unless that is the default.
    pub max_hold: Option<Duration>,
    /// The indices whose turn has not come, the next one first.
    pub pending: VecDeque<QueuedIndex>,
    /// The index that is being altered, and the UUID of its new index.
    pub current: Option<(String, IndexUuid)>,
    /// The indices that are altered.
    pub altered: Vec<String>,
    /// The indices that were left as they are, each with the reason.
    pub skipped: Vec<(String, String)>,
    /// Why the next index cannot start.
    pub detail: String,
    /// Since when there has been such a reason, in epoch milliseconds.
    pub waiting_since_millis: Option<i64>,
    /// Why it stops before its last index. It ends when the current run has.
    pub stop: Option<QueueStop>,
    /// Epoch milliseconds.
    pub started_millis: i64,
    /// `None` while it runs.
    pub ended_millis: Option<i64>,
}

/// An index that waits for its turn.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct QueuedIndex {
    /// Its name.
    pub name: String,
    /// Tells it from a later index of that name, on which the caller's permissions were not
    /// checked. Unlike the UUID, it outlasts an alter.
    pub creation_date: i64,
}

/// Why a queue has stopped early.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum QueueStop {
    /// A client has asked for it.
    Cancelled,
    /// An index could not be altered. The cause would probably hit the others too.
    Failed {
        /// That index.
        index: String,
        /// The cause.
        reason: String,
    },
}

impl AlterQueue {
    /// Whether it has not ended.
    pub fn is_running(&self) -> bool {
        self.ended_millis.is_none()
    }

    /// Returns the names of all its indices.
    pub fn indices(&self) -> impl Iterator<Item = &str> {
        let failed = if let Some(QueueStop::Failed { index, .. }) = &self.stop {
            Some(index)
        } else {
            None
        };
        let past = self
            .altered
            .iter()
            .chain(self.skipped.iter().map(|(name, _)| name))
            .chain(failed);
        past.chain(self.current.iter().map(|(name, _)| name))
            .chain(self.pending.iter().map(|index| &index.name))
            .map(String::as_str)
    }
}

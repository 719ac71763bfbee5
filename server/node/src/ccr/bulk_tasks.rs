//! The verbs for many follower indices that go on by themselves; written by their tasks, read by whoever asks for one.

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::tasks::CancellationToken;
use tandem_common::{Error, Result};

/// How many tasks that have ended are remembered.
const FINISHED_MAX: usize = 100;
/// Why a second one is refused.
pub(super) const RUNNING_ALREADY: &str = "A bulk replication task is already running. Only one bulk task is allowed at a time.";

/// How a bulk task stands.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BulkStatus {
    /// `bulk_start_replication` and the like.
    pub operation_type: String,
    /// What was asked for.
    pub pattern: String,
    /// Milliseconds since 1970.
    pub start_time: i64,
    /// Indices that are done.
    pub succeeded: u64,
    /// Indices that are to be done.
    pub pending: u64,
    /// Indices that a cancellation came before.
    pub cancelled: u64,
    /// Indices that failed, with the reason.
    pub failed: Vec<(String, String)>,
}

/// The bulk tasks of this node, those that have ended too.
#[derive(Debug, Default)]
pub(super) struct BulkTasks {
    tasks: Mutex<BTreeMap<u64, Arc<BulkTask>>>,
}

/// A bulk task.
#[derive(Debug)]
pub(super) struct BulkTask {
    status: Mutex<BulkStatus>,
    cancel: CancellationToken,
    /// Cancelled once it has ended.
    done: CancellationToken,
}

impl BulkTasks {
    /// Whether one runs.
    pub(super) fn is_running(&self) -> bool {
        self.tasks.lock().values().any(|task| !task.done.is_cancelled())
    }

    /// Takes a task in, which is to be ended with [`BulkTask::end`].
    ///
    /// # Errors
    /// Another one runs.
    pub(super) fn begin(&self, id: u64, status: BulkStatus, cancel: CancellationToken) -> Result<Arc<BulkTask>> {
        let mut tasks = self.tasks.lock();
        if tasks.values().any(|task| !task.done.is_cancelled()) {
            return Err(Error::AlreadyExists { reason: RUNNING_ALREADY.into() });
        }
        while tasks.len() >= FINISHED_MAX {
            tasks.pop_first();
        }
        let task = Arc::new(BulkTask { status: Mutex::new(status), cancel, done: CancellationToken::new() });
        tasks.insert(id, Arc::clone(&task));
        Ok(task)
    }

    /// How a task stands.
    pub(super) fn status(&self, id: u64) -> Option<BulkStatus> {
        Some(self.tasks.lock().get(&id)?.status.lock().clone())
    }

    /// Has a task end before the next index; whether it was still running.
    pub(super) fn cancel(&self, id: u64) -> bool {
        let task = self.tasks.lock().get(&id).filter(|task| !task.done.is_cancelled()).cloned();
        task.inspect(|task| task.cancel.cancel()).is_some()
    }
}

impl BulkTask {
    /// An index is done.
    pub(super) fn succeeded(&self) {
        let mut status = self.status.lock();
        status.succeeded += 1;
        status.pending -= 1;
    }

    /// An index failed.
    pub(super) fn failed(&self, index: &str, reason: String) {
        let mut status = self.status.lock();
        status.failed.push((index.to_owned(), reason));
        status.pending -= 1;
    }

    /// Has it end before the next index.
    pub(super) fn cancel(&self) {
        self.cancel.cancel();
    }

    /// Whether it is to end.
    pub(super) fn is_cancelled(&self) -> bool {
        self.cancel.is_cancelled()
    }

    /// Resolves when it is to end.
    pub(super) async fn cancelled(&self) {
        self.cancel.cancelled().await;
    }

    /// It has ended; what was not done counts as cancelled.
    pub(super) fn end(&self) {
        let mut status = self.status.lock();
        status.cancelled += std::mem::take(&mut status.pending);
        drop(status);
        self.done.cancel();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn status(pending: u64) -> BulkStatus {
        BulkStatus { pending, ..BulkStatus::default() }
    }

    #[test]
    fn one_runs_at_a_time_and_those_that_ended_are_remembered_for_a_while() {
        let tasks = BulkTasks::default();
        let first = tasks.begin(1, status(2), CancellationToken::new()).unwrap();
        assert!(matches!(tasks.begin(2, status(1), CancellationToken::new()), Err(Error::AlreadyExists { .. })));
        first.succeeded();
        first.failed("a", "why".into());
        assert!(tasks.cancel(1) && first.cancel.is_cancelled());
        first.done.cancel();
        assert!(!tasks.cancel(1), "it has ended");
        let found = tasks.status(1).unwrap();
        assert_eq!((found.succeeded, found.pending, found.failed), (1, 0, vec![("a".to_owned(), "why".to_owned())]));
        for id in 2..2 + FINISHED_MAX as u64 {
            tasks.begin(id, status(0), CancellationToken::new()).unwrap().done.cancel();
        }
        assert!(tasks.status(1).is_none() && !tasks.is_running());
    }
}

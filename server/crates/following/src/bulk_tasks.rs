//! The registry of this node's bulk replication tasks and their progress.

use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::Arc;
use tandem_common::tasks::CancellationToken;
use tandem_common::{Error, Result};

/// How many finished tasks are retained.
const FINISHED_MAX: usize = 100;
/// The error message for a second concurrent task.
pub(crate) const RUNNING_ALREADY: &str =
    "A bulk replication task is already running. Only one bulk task is allowed at a time.";

/// The progress of a bulk task.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BulkStatus {
    /// `bulk_start_replication` and the like.
    pub operation_type: String,
    /// The requested index pattern.
    pub pattern: String,
    /// Epoch milliseconds.
    pub start_time: i64,
    /// The number of indices that succeeded.
    pub succeeded: u64,
    /// The number of indices still to process.
    pub pending: u64,
    /// The number of indices skipped because the task was cancelled.
    pub cancelled: u64,
    /// Indices that failed, with the reason.
    pub failed: Vec<(String, String)>,
}

/// The running and finished bulk tasks of this node.
#[derive(Debug, Default)]
pub(crate) struct BulkTasks {
    tasks: Mutex<BTreeMap<u64, Arc<BulkTask>>>,
}

/// A bulk task.
#[derive(Debug)]
pub(crate) struct BulkTask {
    status: Mutex<BulkStatus>,
    cancel: CancellationToken,
    /// Triggered when the task has finished.
    done: CancellationToken,
}

impl BulkTasks {
    /// Returns whether any task is running.
    pub(crate) fn is_running(&self) -> bool {
        self.tasks
            .lock()
            .values()
            .any(|task| !task.done.is_cancelled())
    }

    /// Registers a task. The caller must finish it with [`BulkTask::end`].
    ///
    /// # Errors
    /// Another task is running.
    pub(crate) fn begin(
        &self,
        id: u64,
        status: BulkStatus,
        cancel: CancellationToken,
    ) -> Result<Arc<BulkTask>> {
        let mut tasks = self.tasks.lock();
        if tasks.values().any(|task| !task.done.is_cancelled()) {
            return Err(Error::AlreadyExists {
                reason: RUNNING_ALREADY.into(),
            });
        }
        while tasks.len() >= FINISHED_MAX {
            tasks.pop_first();
        }
        let task = Arc::new(BulkTask {
            status: Mutex::new(status),
            cancel,
            done: CancellationToken::new(),
        });
        tasks.insert(id, Arc::clone(&task));
        Ok(task)
    }

    /// Returns the status of a task, if it is known.
    pub(crate) fn status(&self, id: u64) -> Option<BulkStatus> {
        Some(self.tasks.lock().get(&id)?.status.lock().clone())
    }

    /// Cancels a task before its next batch of indices. Returns whether it was still running.
    pub(crate) fn cancel(&self, id: u64) -> bool {
        let task = self
            .tasks
            .lock()
            .get(&id)
            .filter(|task| !task.done.is_cancelled())
            .cloned();
        task.inspect(|task| task.cancel.cancel()).is_some()
    }
}

impl BulkTask {
    /// Records that an index succeeded.
    pub(crate) fn succeeded(&self) {
        let mut status = self.status.lock();
        status.succeeded += 1;
        status.pending -= 1;
    }

    /// Records that an index failed.
    pub(crate) fn failed(&self, index: &str, reason: String) {
        let mut status = self.status.lock();
        status.failed.push((index.to_owned(), reason));
        status.pending -= 1;
    }

    /// Cancels the task before its next batch of indices.
    pub(crate) fn cancel(&self) {
        self.cancel.cancel();
    }

    /// Returns whether the task was cancelled.
    pub(crate) fn is_cancelled(&self) -> bool {
        self.cancel.is_cancelled()
    }

    /// Waits until the task is cancelled.
    pub(crate) async fn cancelled(&self) {
        self.cancel.cancelled().await;
    }

    /// Marks the task as finished. Pending indices count as cancelled.
    pub(crate) fn end(&self) {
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
        BulkStatus {
            pending,
            ..BulkStatus::default()
        }
    }

    #[test]
    fn one_task_runs_at_a_time_and_recently_finished_tasks_are_retained() {
        let tasks = BulkTasks::default();
        let first = tasks.begin(1, status(2), CancellationToken::new()).unwrap();
        assert!(matches!(
            tasks.begin(2, status(1), CancellationToken::new()),
            Err(Error::AlreadyExists { .. })
        ));
        first.succeeded();
        first.failed("a", "why".into());
        assert!(tasks.cancel(1) && first.cancel.is_cancelled());
        first.done.cancel();
        assert!(!tasks.cancel(1), "it has ended");
        let found = tasks.status(1).unwrap();
        assert_eq!(
            (found.succeeded, found.pending, found.failed),
            (1, 0, vec![("a".to_owned(), "why".to_owned())])
        );
        for id in 2..2 + FINISHED_MAX as u64 {
            tasks
                .begin(id, status(0), CancellationToken::new())
                .unwrap()
                .done
                .cancel();
        }
        assert!(tasks.status(1).is_none() && !tasks.is_running());
    }
}

//! The indices that updates and deletes by query are changing. Their writes are conditional, so the
//! switch of an online reindex waits for them.

use super::{ByScrollRequest, Operation};
use parking_lot::Mutex;
use std::sync::{Arc, Weak};
use tandem_common::IndexUuid;
use tandem_state::ClusterState;
use tandem_state::resolve::{self, Purpose};

/// The tasks that this node coordinates, each with its indices.
#[derive(Default)]
pub struct RunningRewrites(Mutex<Vec<(u64, Weak<[IndexUuid]>)>>);

impl RunningRewrites {
    /// Returns the indices that a request changes in place. The task counts as running until they
    /// are dropped.
    pub(super) fn begin(
        &self,
        state: &ClusterState,
        task: u64,
        request: &ByScrollRequest,
    ) -> Arc<[IndexUuid]> {
        if matches!(request.operation, Operation::Reindex(_)) {
            return Arc::default();
        }
        let indices =
            resolve::indices(state, &request.search.indices, Purpose::Metadata).unwrap_or_default();
        let indices: Arc<[IndexUuid]> = indices.iter().map(|index| index.uuid.clone()).collect();
        let mut running = self.0.lock();
        running.retain(|(_, indices)| indices.strong_count() > 0);
        running.push((task, Arc::downgrade(&indices)));
        indices
    }

    /// Returns a task that is changing an index.
    pub fn task_on(&self, index: &IndexUuid) -> Option<u64> {
        self.0
            .lock()
            .iter()
            .find(|(_, indices)| {
                indices
                    .upgrade()
                    .is_some_and(|indices| indices.contains(index))
            })
            .map(|(task, _)| *task)
    }
}

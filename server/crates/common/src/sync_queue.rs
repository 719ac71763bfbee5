//! Limits concurrent syncs. The translogs of all shards and the Raft log share one queue per disk.
//!
//! Each log has at most one group commit under way, so the queue is never longer than the number of
//! logs. A disk merges concurrent flushes, but more than [`SYNCS_AT_ONCE`] gain nothing, and would
//! only tie up the blocking pool when a disk is slow.

use crate::blocking::{self, Lane};
use crate::env::{disk_monitor, fs};
use crate::error::{Error, Result};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;
use tokio::sync::Semaphore;

/// How many logs of one disk are written and synced at the same time. Measured with 50 logs on
/// ext4: 4 at once give 11,000 syncs a second, 8 give 14,000 to 18,000, 16 give 18,000 to 19,000,
/// 50 no more.
const SYNCS_AT_ONCE: usize = 16;

/// The queue of one disk. Cheap to clone.
#[derive(Clone, Debug)]
pub struct SyncQueue {
    turns: Arc<Semaphore>,
    ahead: Arc<Semaphore>,
}

/// One queue per disk, by device number.
static QUEUES: Mutex<BTreeMap<u64, SyncQueue>> = Mutex::new(BTreeMap::new());

impl SyncQueue {
    /// Returns the queue of the disk that holds a folder, or a fallback queue if the folder does
    /// not exist. Blocking.
    pub fn of(folder: &Path) -> SyncQueue {
        let device = fs::device(folder).unwrap_or_default();
        QUEUES
            .lock()
            .entry(device)
            .or_insert_with(|| SyncQueue::new(SYNCS_AT_ONCE))
            .clone()
    }

    fn new(at_once: usize) -> SyncQueue {
        SyncQueue {
            turns: Arc::new(Semaphore::new(at_once)),
            ahead: Arc::new(Semaphore::new(1)),
        }
    }

    /// Waits for a permit, then runs `work` on the blocking pool. `work` is expected to end with a
    /// sync.
    ///
    /// # Errors
    /// `work` fails.
    ///
    /// # Cancel safety
    /// If the future is dropped before it has a permit, the work never runs. Otherwise it runs to
    /// completion.
    pub async fn run<T, F>(&self, work: F) -> Result<T>
    where
        T: Send + 'static,
        F: FnOnce() -> Result<T> + Send + 'static,
    {
        Self::run_with(&self.turns, work).await
    }

    /// Like [`Self::run`], but skips the queue. It is for the Raft log, without which no primary
    /// can serve for long. Only one such job runs at a time.
    ///
    /// # Errors
    /// `work` fails.
    pub async fn run_ahead<T, F>(&self, work: F) -> Result<T>
    where
        T: Send + 'static,
        F: FnOnce() -> Result<T> + Send + 'static,
    {
        Self::run_with(&self.ahead, work).await
    }

    async fn run_with<T, F>(turns: &Arc<Semaphore>, work: F) -> Result<T>
    where
        T: Send + 'static,
        F: FnOnce() -> Result<T> + Send + 'static,
    {
        let turn = turns
            .clone()
            .acquire_owned()
            .await
            .map_err(|_| Error::internal("the queue of a disk is closed"))?;
        blocking::run_in(Lane::Express, move || {
            let outcome = disk_monitor::writing_log(work);
            // The job itself releases the permit, because its caller may have been cancelled.
            drop(turn);
            outcome
        })
        .await
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicUsize, Ordering};
    use std::sync::{Barrier, mpsc};

    #[tokio::test]
    async fn one_folder_has_one_queue() {
        let folder = tempfile::tempdir().unwrap();
        let first = SyncQueue::of(folder.path());
        let second = SyncQueue::of(folder.path());
        assert!(Arc::ptr_eq(&first.turns, &second.turns));
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn concurrency_equals_the_number_of_permits() {
        let queue = SyncQueue::new(4);
        let running = Arc::new(AtomicUsize::new(0));
        let highest = Arc::new(AtomicUsize::new(0));
        // Each job waits until three others run concurrently.
        let beside = Arc::new(Barrier::new(4));
        let work = (0..40).map(|_| {
            let running = running.clone();
            let highest = highest.clone();
            let beside = beside.clone();
            queue.run(move || {
                highest.fetch_max(running.fetch_add(1, Ordering::SeqCst) + 1, Ordering::SeqCst);
                beside.wait();
                running.fetch_sub(1, Ordering::SeqCst);
                Ok(())
            })
        });
        let mut waiting: Vec<_> = work.map(Box::pin).collect();
        std::future::poll_fn(|context| {
            waiting.retain_mut(|work| work.as_mut().poll(context).is_pending());
            if waiting.is_empty() {
                std::task::Poll::Ready(())
            } else {
                std::task::Poll::Pending
            }
        })
        .await;
        assert_eq!(highest.load(Ordering::SeqCst), 4);
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn raft_log_syncs_skip_the_queue() {
        let queue = SyncQueue::new(1);
        let (release, held) = mpsc::channel::<()>();
        let shard = queue.run(move || {
            held.recv()
                .map_err(|_| Error::internal("nobody released it"))
        });
        let ahead = async {
            queue.run_ahead(|| Ok(())).await.unwrap();
            release.send(()).unwrap();
        };
        let (shard, ()) = tokio::join!(shard, ahead);
        shard.unwrap();
        queue.run(|| Ok(())).await.unwrap();
    }
}

//! Bounds the threads and the memory with which the indices of a node are written.
//!
//! Work on an index needs a *turn*. While processors are free, it may add *helpers*, which each
//! fill a segment of their own. Merges have [their own threads](super::merge_threads).

use super::merge_threads::MergeThreads;
use super::segment_memory::{Claim, SegmentMemory};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, OnceLock};
use tandem_common::env::simulation;
use tandem_common::{Error, Result, blocking, log};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// A node has one turn, or one helper, for this much of its index buffer. Writing a segment takes
/// about as much.
const BUFFER_BYTES_PER_THREAD: usize = 16 << 20;

/// The turns of the smallest node. A turn may also wait for the disk.
const TURNS_MIN: usize = 7;

/// The stack of a helper, the same as that of the thread that it helps.
const STACK_BYTES: usize = 16 << 20;

/// The limits that the indices of a node share. Cheap to clone.
#[derive(Clone)]
pub(crate) struct Writers(Arc<Shared>);

struct Shared {
    turns: Arc<Semaphore>,
    turns_max: usize,
    /// A helper is granted while turns and helpers together are fewer.
    threads_max: usize,
    helpers: AtomicUsize,
    /// Started when the first helper is needed. `None` if that has failed.
    pool: OnceLock<Option<rayon::ThreadPool>>,
    memory: SegmentMemory,
    merge_threads: Arc<MergeThreads>,
}

/// The right to work on an index.
pub(crate) struct Turn {
    _permit: OwnedSemaphorePermit,
}

/// Threads that help the current one, until this is dropped.
pub(crate) struct Helpers {
    writers: Writers,
    count: usize,
}

impl Writers {
    /// Creates the limits of a node whose index buffer has this size.
    pub(crate) fn new(buffer_bytes: usize) -> Self {
        Self::with_processors(buffer_bytes, blocking::processors())
    }

    pub(crate) fn with_processors(buffer_bytes: usize, processors: usize) -> Self {
        let affordable = buffer_bytes / BUFFER_BYTES_PER_THREAD;
        let turns_max = affordable.max(TURNS_MIN).min(blocking::index_threads());
        Self(Arc::new(Shared {
            turns: Arc::new(Semaphore::new(turns_max)),
            turns_max,
            threads_max: processors.min(affordable),
            helpers: AtomicUsize::new(0),
            pool: OnceLock::new(),
            memory: SegmentMemory::new(buffer_bytes),
            merge_threads: Arc::new(MergeThreads::new(buffer_bytes)),
        }))
    }

    pub(crate) async fn turn(&self) -> Result<Turn> {
        let permit = Arc::clone(&self.0.turns).acquire_owned().await;
        Ok(Turn {
            _permit: permit
                .map_err(|_| Error::internal("the node has no index writers any more"))?,
        })
    }

    /// Reserves up to `wanted` helpers, without waiting.
    pub(crate) fn helpers(&self, wanted: usize) -> Helpers {
        let shared = &self.0;
        let working = (shared.turns_max - shared.turns.available_permits()).max(1);
        let granted =
            |helpers: usize| wanted.min(shared.threads_max.saturating_sub(working + helpers));
        let before = shared
            .helpers
            .update(Ordering::AcqRel, Ordering::Acquire, |helpers| {
                helpers + granted(helpers)
            });
        Helpers {
            writers: self.clone(),
            count: granted(before),
        }
    }

    /// Returns the claim of a new open segment.
    pub(super) fn claim(&self) -> Claim {
        self.0.memory.claim()
    }

    pub(super) fn merge_threads(&self) -> Arc<MergeThreads> {
        Arc::clone(&self.0.merge_threads)
    }

    fn pool(&self) -> Option<&rayon::ThreadPool> {
        let start = || {
            let builder = rayon::ThreadPoolBuilder::new()
                .num_threads(self.0.threads_max - 1)
                .stack_size(STACK_BYTES);
            let pool = builder.thread_name(|_| "index-helper".to_owned()).build();
            pool.inspect_err(|error| log::warn!(%error, "no threads can be started for indexing, so each shard uses one")).ok()
        };
        self.0.pool.get_or_init(start).as_ref()
    }
}

impl Helpers {
    /// Returns the number of threads, including the current one.
    pub(crate) fn threads(&self) -> usize {
        self.count + 1
    }

    /// Runs `work` for each item, and returns the results in order. A simulation runs them one
    /// after the other. A panic is passed on.
    pub(super) fn map<I: Send, T: Send>(
        &self,
        items: impl IntoIterator<Item = I>,
        work: impl Fn(I) -> T + Sync,
    ) -> Vec<T> {
        let pool = (self.count > 0 && !simulation::is_active())
            .then(|| self.writers.pool())
            .flatten();
        let Some(pool) = pool else {
            return items.into_iter().map(work).collect();
        };

        let mut slots: Vec<(Option<I>, Option<T>)> =
            items.into_iter().map(|item| (Some(item), None)).collect();
        let waiting = parking_lot::Mutex::new(slots.iter_mut());
        let take_next = || waiting.lock().next();
        let work_off = || {
            while let Some((item, result)) = take_next() {
                *result = item.take().map(&work);
            }
        };
        pool.in_place_scope(|scope| {
            (0..self.count).for_each(|_| scope.spawn(|_| work_off()));
            work_off();
        });
        slots.into_iter().filter_map(|(_, result)| result).collect()
    }
}

impl Drop for Helpers {
    fn drop(&mut self) {
        self.writers
            .0
            .helpers
            .fetch_sub(self.count, Ordering::AcqRel);
    }
}

impl std::fmt::Debug for Writers {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Writers({} turns)", self.0.turns_max)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn helpers_take_only_the_processors_that_no_other_index_uses() {
        let writers = Writers::with_processors(1 << 30, 8);
        let _turns = [writers.turn().await.unwrap(), writers.turn().await.unwrap()];
        let first = writers.helpers(4);
        assert_eq!([first.threads(), writers.helpers(9).threads()], [5, 3]);
        drop(first);
        assert_eq!(writers.helpers(9).threads(), 7);
    }

    #[test]
    fn a_small_buffer_bounds_the_helpers_of_many_processors() {
        assert_eq!(
            [10, 200].map(|megabytes| Writers::with_processors(megabytes << 20, 64)
                .helpers(99)
                .threads()),
            [1, 12]
        );
    }

    #[test]
    fn helpers_work_at_the_same_time() {
        let all_here = std::sync::Barrier::new(4);
        let doubled = Writers::with_processors(1 << 30, 4)
            .helpers(3)
            .map(0..8, |number| (all_here.wait(), 2 * number).1);
        assert_eq!(doubled, [0, 2, 4, 6, 8, 10, 12, 14]);
    }
}

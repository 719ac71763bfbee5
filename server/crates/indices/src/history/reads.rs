//! Statistics and a concurrency limit for reads by follower clusters. The statistics are in memory
//! and reset on restart.

use super::super::ShardKey;
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::settings::catalogue::{HISTORY_QUEUE, HISTORY_READERS};
use tandem_common::{Error, Result};
use tandem_state::ClusterState;
use tokio::sync::{Semaphore, SemaphorePermit};

/// A shard that has not been read for this long is dropped from the statistics.
const ACTIVE_FOR: Duration = Duration::from_secs(300);

/// The read statistics of each shard, and the node's limit on concurrent reads.
#[derive(Debug, Default)]
pub struct LeaderReads {
    shards: Mutex<BTreeMap<ShardKey, (Reads, Instant)>>,
    /// Created on the first read.
    gate: OnceLock<Gate>,
}

/// Limits concurrent reads, to bound the load that followers put on a leader.
#[derive(Debug)]
struct Gate {
    readers: Semaphore,
    waiting: AtomicUsize,
    bounds: Bounds,
    entered: AtomicU64,
    refused: AtomicU64,
}

/// The maximum numbers of concurrent and of queued reads.
#[derive(Clone, Copy, Debug)]
struct Bounds {
    readers: usize,
    waiting: usize,
}

impl Bounds {
    fn of(state: &ClusterState) -> Self {
        let processors = tandem_common::blocking::allocated_processors();
        let readers = Some(HISTORY_READERS.get(state))
            .filter(|readers| *readers > 0)
            .unwrap_or(processors * 3 / 2 + 1);
        Self {
            readers,
            waiting: HISTORY_QUEUE.get(state),
        }
    }
}

/// Concurrency and queue statistics of history reads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Readers {
    /// The maximum number of concurrent reads.
    pub size: u64,
    /// Reads in progress.
    pub active: u64,
    /// The queue capacity.
    pub waiting_max: u64,
    /// Queued reads.
    pub waiting: u64,
    /// Reads completed since the node started.
    pub completed: u64,
    /// Reads rejected because the queue was full.
    pub refused: u64,
}

impl Gate {
    fn new(bounds: Bounds) -> Self {
        Self {
            readers: Semaphore::new(bounds.readers),
            waiting: AtomicUsize::new(0),
            bounds,
            entered: AtomicU64::new(0),
            refused: AtomicU64::new(0),
        }
    }

    async fn enter(&self) -> Result<SemaphorePermit<'_>> {
        let permit = match self.readers.try_acquire() {
            Ok(permit) => permit,
            Err(_) => {
                let _waits = Waits::begin(self)?;
                self.readers
                    .acquire()
                    .await
                    .map_err(|_| Error::internal("nobody reads any more"))?
            }
        };
        self.entered.fetch_add(1, Ordering::Relaxed);
        Ok(permit)
    }

    fn stats(&self) -> Readers {
        let active = self
            .bounds
            .readers
            .saturating_sub(self.readers.available_permits()) as u64;
        Readers {
            active,
            waiting: self.waiting.load(Ordering::Relaxed) as u64,
            completed: self.entered.load(Ordering::Relaxed).saturating_sub(active),
            refused: self.refused.load(Ordering::Relaxed),
            ..Readers::idle(self.bounds)
        }
    }
}

impl Readers {
    fn idle(bounds: Bounds) -> Self {
        Self {
            size: bounds.readers as u64,
            waiting_max: bounds.waiting as u64,
            ..Self::default()
        }
    }
}

/// A guard that counts one queued read until it is dropped.
struct Waits<'a>(&'a Gate);

impl<'a> Waits<'a> {
    fn begin(gate: &'a Gate) -> Result<Self> {
        let waits = Waits(gate);
        if gate.waiting.fetch_add(1, Ordering::Relaxed) >= gate.bounds.waiting {
            gate.refused.fetch_add(1, Ordering::Relaxed);
            return Err(Error::Rejected {
                reason: format!(
                    "[{}] followers wait to read history already",
                    gate.bounds.waiting
                ),
            });
        }
        Ok(waits)
    }
}

impl Drop for Waits<'_> {
    fn drop(&mut self) {
        self.0.waiting.fetch_sub(1, Ordering::Relaxed);
    }
}

/// The read statistics of one shard.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reads {
    /// Operations read.
    pub operations: u64,
    /// Bytes read.
    pub bytes: u64,
    /// The time spent reading, in milliseconds.
    pub millis: u64,
}

impl LeaderReads {
    /// Waits for a read permit, which is released on drop.
    ///
    /// # Errors
    /// [`Error::Rejected`] if the queue is full.
    pub(crate) async fn turn(&self, state: &ClusterState) -> Result<SemaphorePermit<'_>> {
        self.gate
            .get_or_init(|| Gate::new(Bounds::of(state)))
            .enter()
            .await
    }

    /// Returns the concurrency and queue statistics.
    pub fn readers(&self, state: &ClusterState) -> Readers {
        self.gate
            .get()
            .map_or_else(|| Readers::idle(Bounds::of(state)), Gate::stats)
    }

    /// Records one response, which may be empty.
    pub fn count(&self, key: &ShardKey, operations: u64, bytes: u64, took: Duration) {
        let mut shards = self.shards.lock();
        // Nobody may ever ask for the statistics. Pruning only at these sizes keeps many new shards
        // cheap.
        if shards.len().is_power_of_two() && !shards.contains_key(key) {
            drop_inactive(&mut shards, clock::now());
        }
        let (reads, last) = shards
            .entry(key.clone())
            .or_insert_with(|| (Reads::default(), clock::now()));
        reads.operations += operations;
        reads.bytes += bytes;
        reads.millis += u64::try_from(took.as_millis()).unwrap_or(u64::MAX);
        *last = clock::now();
    }

    /// Returns the statistics of recently read shards, and drops the others.
    pub fn recent(&self) -> Vec<(ShardKey, Reads)> {
        let mut shards = self.shards.lock();
        drop_inactive(&mut shards, clock::now());
        shards
            .iter()
            .map(|(key, (reads, _))| (key.clone(), *reads))
            .collect()
    }
}

fn drop_inactive(shards: &mut BTreeMap<ShardKey, (Reads, Instant)>, now: Instant) {
    shards.retain(|_, (_, last)| now.saturating_duration_since(*last) < ACTIVE_FOR);
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::IndexUuid;

    #[tokio::test]
    async fn reads_above_the_limit_are_queued_and_then_rejected() {
        let gate = Gate::new(Bounds {
            readers: 1,
            waiting: 1,
        });
        let first = gate.enter().await.unwrap();
        let mut second = Box::pin(gate.enter());
        assert!(
            clock::timeout(Duration::from_millis(5), &mut second)
                .await
                .is_none()
        );
        assert!(matches!(gate.enter().await, Err(Error::Rejected { .. })));
        let busy = Readers {
            size: 1,
            active: 1,
            waiting_max: 1,
            waiting: 1,
            completed: 0,
            refused: 1,
        };
        assert_eq!(gate.stats(), busy);
        drop(first);
        drop(second.await.unwrap());
        assert!(gate.enter().await.is_ok());
        assert_eq!(
            gate.stats(),
            Readers {
                active: 0,
                waiting: 0,
                completed: 3,
                ..busy
            }
        );
    }

    #[tokio::test(start_paused = true)]
    async fn shards_that_are_no_longer_read_are_dropped_although_nobody_asks_for_statistics() {
        let reads = LeaderReads::default();
        for number in 0..10 {
            reads.count(&(IndexUuid("u".into()), number), 1, 10, Duration::ZERO);
            clock::sleep(ACTIVE_FOR).await;
        }
        assert_eq!(reads.shards.lock().len(), 1);
    }

    #[test]
    fn reads_of_a_shard_add_up() {
        let reads = LeaderReads::default();
        let key = (IndexUuid("u".into()), 1);
        reads.count(&key, 2, 20, Duration::from_millis(3));
        reads.count(&key, 0, 0, Duration::ZERO);
        assert_eq!(
            reads.recent(),
            [(
                key,
                Reads {
                    operations: 2,
                    bytes: 20,
                    millis: 3
                }
            )]
        );
    }
}

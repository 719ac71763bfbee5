//! Slows down password guessing without delaying other clients.
//!
//! Each address may run one password check at a time per user name, and a few in total. After a
//! failure, its permit (a "turn") is held for a delay that grows with its failures. The delay does
//! not depend on the user name, so it does not reveal which names exist.

use super::ENTRIES_MAX;
use lru::LruCache;
use parking_lot::Mutex;
use std::collections::HashMap;
use std::net::{IpAddr, Ipv6Addr};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Tasks, blocking};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// The number of failures that cause no delay.
const FAILURES_FREE: u32 = 10;
/// The delay added by each further failure.
const PAUSE_STEP: Duration = Duration::from_millis(5);
/// An address's failures are forgotten after this long without one.
const FORGET_AFTER: Duration = Duration::from_secs(300);
/// The maximum concurrent checks per address.
const TURNS_PER_SOURCE: usize = 4;
/// The maximum waiting requests per address.
const WAITING_PER_SOURCE_MAX: usize = 1_024;
/// The maximum waiting requests per address and user name after a wrong password.
const WAITING_AFTER_FAILURE_MAX: usize = 16;
/// The longest wait for a turn, and for a processor.
const WAIT_MAX: Duration = Duration::from_secs(10);
/// The maximum concurrent hashes on any machine. Each takes 19 MiB.
const HASHING_MAX: usize = 8;

pub(super) struct Throttle {
    sources: Mutex<LruCache<Option<IpAddr>, Arc<Source>>>,
    hashing: Arc<Semaphore>,
    /// All addresses that have used up their free failures share one place in the queue for
    /// `hashing`.
    suspects: Arc<Semaphore>,
    pause_max: Duration,
}

struct Source {
    /// The number of failures, and the time of the last.
    failures: Mutex<(u32, Instant)>,
    turns: Arc<Semaphore>,
    lanes: Mutex<HashMap<String, Weak<Lane>>>,
}

/// The requests of one address for one user name. If many connections send the same password, one
/// hashes it and the rest hit the cache.
struct Lane {
    turn: Arc<Semaphore>,
    has_failed: AtomicBool,
}

/// A permit to check one password.
pub(super) struct Turn {
    source: Arc<Source>,
    lane: Arc<Lane>,
    _permits: [OwnedSemaphorePermit; 2],
}

impl Throttle {
    pub(super) fn new(pause_max: Duration) -> Self {
        let half_of_cores = blocking::allocated_processors() / 2;
        Self {
            sources: Mutex::new(LruCache::sparse(ENTRIES_MAX)),
            hashing: Arc::new(Semaphore::new(half_of_cores.clamp(1, HASHING_MAX))),
            suspects: Arc::new(Semaphore::new(1)),
            pause_max,
        }
    }

    /// Waits for a turn. Returns `None` if too many requests are waiting, or on timeout.
    pub(super) async fn turn(&self, address: Option<IpAddr>, name: &str) -> Option<Turn> {
        let source = Arc::clone(
            self.sources
                .lock()
                .get_or_insert(address.map(network), Source::new),
        );
        if Arc::strong_count(&source) > WAITING_PER_SOURCE_MAX {
            return None;
        }
        let lane = source.lane(name);
        if lane.has_failed.load(Ordering::Relaxed)
            && Arc::strong_count(&lane) > WAITING_AFTER_FAILURE_MAX
        {
            return None;
        }
        let permits = async { Some([acquire(&lane.turn).await?, acquire(&source.turns).await?]) };
        let permits = clock::timeout(WAIT_MAX, permits).await??;
        Some(Turn {
            source,
            lane,
            _permits: permits,
        })
    }

    /// Runs `work` on the blocking pool once a processor is free for hashing. Returns `None` if
    /// that takes too long.
    pub(super) async fn hash<T: Send + 'static>(
        &self,
        turn: &Turn,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> Option<T> {
        let is_suspect = turn.source.failures() > FAILURES_FREE;
        let permits = async {
            let suspect = if is_suspect {
                acquire(&self.suspects).await
            } else {
                None
            };
            (suspect, acquire(&self.hashing).await)
        };
        let permits = clock::timeout(WAIT_MAX, permits).await?;
        // The permits move into the task, which continues if the client disconnects.
        let work = move || {
            let _permits = permits;
            Ok(work())
        };
        blocking::run(work).await.ok()
    }

    /// Counts a failure and sleeps. A separate task holds the turn meanwhile, so that disconnecting
    /// does not shorten the delay.
    pub(super) async fn fail(&self, turn: Turn, tasks: &Tasks) {
        let failures = turn.source.failures().saturating_add(1);
        *turn.source.failures.lock() = (failures, clock::now());
        let pause = self.pause_after(failures);
        if pause.is_zero() {
            return;
        }
        turn.lane.has_failed.store(true, Ordering::Relaxed);
        tasks.spawn("sign-in-pause", async move {
            clock::sleep(pause).await;
            drop(turn);
        });
        clock::sleep(pause).await;
    }

    fn pause_after(&self, failures: u32) -> Duration {
        PAUSE_STEP
            .saturating_mul(failures.saturating_sub(FAILURES_FREE))
            .min(self.pause_max)
    }

    /// Delays the rejection of a request that got no turn, so that its client does not retry
    /// immediately.
    pub(super) async fn refuse(&self) {
        clock::sleep(self.pause_max).await;
    }
}

impl Source {
    fn new() -> Arc<Self> {
        let turns = Arc::new(Semaphore::new(TURNS_PER_SOURCE));
        Arc::new(Self {
            failures: Mutex::new((0, clock::now())),
            turns,
            lanes: Mutex::default(),
        })
    }

    fn failures(&self) -> u32 {
        let (count, last) = *self.failures.lock();
        if clock::now().saturating_duration_since(last) < FORGET_AFTER {
            count
        } else {
            0
        }
    }

    fn lane(&self, name: &str) -> Arc<Lane> {
        let mut lanes = self.lanes.lock();
        if let Some(lane) = lanes.get(name).and_then(Weak::upgrade) {
            return lane;
        }
        lanes.retain(|_, lane| lane.strong_count() > 0);
        let lane = Arc::new(Lane {
            turn: Arc::new(Semaphore::new(1)),
            has_failed: AtomicBool::new(false),
        });
        lanes.insert(name.to_owned(), Arc::downgrade(&lane));
        lane
    }
}

async fn acquire(semaphore: &Arc<Semaphore>) -> Option<OwnedSemaphorePermit> {
    Arc::clone(semaphore).acquire_owned().await.ok()
}

/// One IPv6 client has a whole /64 to choose addresses from.
fn network(address: IpAddr) -> IpAddr {
    match address {
        IpAddr::V4(_) => address,
        IpAddr::V6(address) => {
            IpAddr::V6(Ipv6Addr::from_bits(address.to_bits() & (u128::MAX << 64)))
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::FutureExt as _;

    #[test]
    fn the_pause_grows_with_each_failure_after_the_free_ones() {
        let throttle = Throttle::new(Duration::from_secs(5));
        assert_eq!(
            [1, 10, 11, 30, 10_000].map(|failures| throttle.pause_after(failures).as_millis()),
            [0, 0, 5, 100, 5_000]
        );
    }

    #[tokio::test]
    async fn disconnecting_does_not_end_the_delay_and_other_clients_are_not_delayed() {
        let throttle = Throttle::new(Duration::from_secs(5));
        let tasks = Tasks::new();
        let address = |text: &str| text.parse::<IpAddr>().ok();
        let turn = throttle
            .turn(address("2001:db8::1"), "admin")
            .await
            .unwrap();
        *turn.source.failures.lock() = (10_000, clock::now());
        assert!(throttle.fail(turn, &tasks).now_or_never().is_none());
        assert!(
            throttle
                .turn(address("2001:db8::2"), "admin")
                .now_or_never()
                .is_none()
        );
        assert!(
            throttle
                .turn(address("2001:db8::1"), "other")
                .now_or_never()
                .flatten()
                .is_some()
        );
        assert!(
            throttle
                .turn(address("2001:db8:1::1"), "admin")
                .now_or_never()
                .flatten()
                .is_some()
        );
    }
}

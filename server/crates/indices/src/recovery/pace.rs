//! Recovery throttling: the file chunk size, the concurrent chunks per recovery, and the byte rate of all recoveries onto this node.

use crate::history::files::PART_BYTES_MAX;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::env::clock::{self, Instant};
use tandem_common::settings::catalogue::{CONCURRENT_FILE_CHUNKS, RECOVERY_BYTES_PER_SECOND, RECOVERY_CHUNK_SIZE};
use tokio::sync::Mutex;

/// How often a waiter checks whether the rate limit has changed.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);

/// The throttle shared by all recoveries onto a node. It uses the current cluster settings.
pub struct RecoveryThrottle {
    cluster: ClusterService,
    last: Mutex<Transfer>,
}

/// The time and size of the last admitted transfer.
struct Transfer {
    began: Instant,
    bytes: u64,
}

impl Transfer {
    /// Returns the time that remains of this transfer at `rate` bytes per second.
    fn remaining(&self, now: Instant, rate: u64) -> Duration {
        let whole = Duration::from_micros(self.bytes.saturating_mul(1_000_000) / rate);
        whole.saturating_sub(now.saturating_duration_since(self.began))
    }
}

impl RecoveryThrottle {
    /// Creates the throttle. The rate is unlimited unless it is set explicitly.
    pub fn new(cluster: ClusterService) -> Self {
        Self { cluster, last: Mutex::new(Transfer { began: clock::now(), bytes: 0 }) }
    }

    /// Returns the file chunk size in bytes.
    pub(super) fn part_bytes(&self) -> u32 {
        let bytes = u32::try_from(RECOVERY_CHUNK_SIZE.get(&self.cluster.state()));
        bytes.unwrap_or(PART_BYTES_MAX).clamp(1, PART_BYTES_MAX)
    }

    /// Returns the maximum number of concurrent chunk requests per recovery.
    pub(super) fn parts_in_flight(&self) -> usize {
        CONCURRENT_FILE_CHUNKS.get(&self.cluster.state()).max(1)
    }

    /// Waits until the rate limit allows `bytes` more bytes.
    ///
    /// # Cancel safety
    /// A call that is cancelled while waiting does not count against the limit.
    pub(super) async fn admit(&self, bytes: u64) {
        let mut last = self.last.lock().await;
        while let Some(rate) = self.bytes_per_second() {
            let rest = last.remaining(clock::now(), rate);
            if rest.is_zero() {
                break;
            }
            clock::sleep(rest.min(LOOK_INTERVAL)).await;
        }
        *last = Transfer { began: clock::now(), bytes };
    }

    /// Returns the current rate limit; `None` if unlimited.
    fn bytes_per_second(&self) -> Option<u64> {
        let state = self.cluster.state();
        let rate = RECOVERY_BYTES_PER_SECOND.explicit(&state)?;
        u64::try_from(rate).ok().filter(|rate| *rate > 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_duration_of_a_transfer_follows_from_its_size() {
        let began = clock::now();
        let turn = Transfer { began, bytes: 500 };
        let rests = [0, 200, 700].map(|millis| turn.remaining(began + Duration::from_millis(millis), 1_000).as_millis());
        assert_eq!(rests, [500, 300, 0]);
        assert_eq!(turn.remaining(began, 5_000).as_millis(), 100, "another rate");
    }
}

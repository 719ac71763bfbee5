//! How fast copies are made: how much of a file is asked for at once, how many such parts are under way for a copy, and how much
//! a second comes to this node for all copies together.

use crate::indices::history::files::PART_BYTES_MAX;
use std::time::Duration;
use tandem_cluster::ClusterService;
use tandem_common::env::clock::{self, Instant};
use tandem_common::settings::catalogue::{CONCURRENT_FILE_CHUNKS, RECOVERY_BYTES_PER_SECOND, RECOVERY_CHUNK_SIZE};
use tokio::sync::Mutex;

/// How often whoever waits looks whether another rate is in force.
const LOOK_INTERVAL: Duration = Duration::from_secs(1);

/// The pace of all copies that a node makes, as the cluster settings say it now.
pub struct Pace {
    cluster: ClusterService,
    last: Mutex<Turn>,
}

/// What was let through last, and when.
struct Turn {
    began: Instant,
    bytes: u64,
}

impl Turn {
    /// How much longer it takes at a rate in bytes per second.
    fn rest(&self, now: Instant, rate: u64) -> Duration {
        let whole = Duration::from_micros(self.bytes.saturating_mul(1_000_000) / rate);
        whole.saturating_sub(now.saturating_duration_since(self.began))
    }
}

impl Pace {
    /// As fast as it goes, until a setting says otherwise.
    pub fn new(cluster: ClusterService) -> Self {
        Self { cluster, last: Mutex::new(Turn { began: clock::now(), bytes: 0 }) }
    }

    /// How many bytes of a file are asked for at once.
    pub(super) fn part_bytes(&self) -> u32 {
        let bytes = u32::try_from(RECOVERY_CHUNK_SIZE.get(&self.cluster.state()));
        bytes.unwrap_or(PART_BYTES_MAX).clamp(1, PART_BYTES_MAX)
    }

    /// How many parts may be under way for one copy.
    pub(super) fn parts_in_flight(&self) -> usize {
        CONCURRENT_FILE_CHUNKS.get(&self.cluster.state()).max(1)
    }

    /// Waits until so many bytes more may come.
    ///
    /// # Cancel safety
    /// Whoever gives up while it waits takes nobody's time.
    pub(super) async fn admit(&self, bytes: u64) {
        let mut last = self.last.lock().await;
        while let Some(rate) = self.bytes_per_second() {
            let rest = last.rest(clock::now(), rate);
            if rest.is_zero() {
                break;
            }
            clock::sleep(rest.min(LOOK_INTERVAL)).await;
        }
        *last = Turn { began: clock::now(), bytes };
    }

    /// The rate that is in force; `None` for as fast as it goes.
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
    fn a_turn_takes_as_long_as_its_bytes_do() {
        let began = clock::now();
        let turn = Turn { began, bytes: 500 };
        let rests = [0, 200, 700].map(|millis| turn.rest(began + Duration::from_millis(millis), 1_000).as_millis());
        assert_eq!(rests, [500, 300, 0]);
        assert_eq!(turn.rest(began, 5_000).as_millis(), 100, "another rate");
    }
}

//! Measures how long the tasks of this node wait for a processor, by how late a timer fires.
//!
//! Nodes send their lateness with their heartbeats, because an idle node must allow for a busy one
//! that it checks.

use crate::ClusterService;
use parking_lot::Mutex;
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};

/// A node is overloaded from this average lateness on.
const LATENESS_MIN: Duration = Duration::from_millis(40);
/// No sample counts for more, so that one pause of the process is no overload.
const SAMPLE_MAX: Duration = Duration::from_millis(400);
/// About how many samples the average spans.
const SAMPLES: u32 = 16;
/// About how many tasks handle a message one after another.
const TASKS_PER_MESSAGE: u32 = 5;
/// A longer allowance would delay the election after a real failure beyond the leader lease.
const MESSAGE_DELAY_MAX: Duration = Duration::from_millis(400);

/// The slowest probes take many times the average.
const PROBE_FACTOR: u32 = 100;
const PROBE_ALLOWANCE_MAX: Duration = Duration::from_secs(3);

/// For how long the highest lateness counts. Load comes in bursts, and stops while a node restarts.
const PEAK_LIFETIME: Duration = Duration::from_secs(20);

#[derive(Debug, Default)]
pub(crate) struct Lateness {
    /// The moving average of this node.
    average: Mutex<Duration>,
    /// The recent averages of this node and of those that it checks which no later one has reached,
    /// oldest first. Each tick prunes them.
    peaks: Mutex<Vec<(Duration, Instant)>>,
}

impl Lateness {
    /// Sleeps until the next tick, and takes a sample.
    pub(crate) async fn tick(&self) {
        let pause = clock::until_tick();
        let due = clock::now() + pause;
        clock::sleep(pause).await;
        let sample = clock::now().saturating_duration_since(due).min(SAMPLE_MAX);
        let mut average = self.average.lock();
        *average = (*average * (SAMPLES - 1) + sample) / SAMPLES;
        self.record(*average);
    }

    /// Returns the average of this node, for its heartbeat. With the peak, two nodes would keep
    /// each other's alive.
    pub(crate) fn own_millis(&self) -> u32 {
        u32::try_from(self.average.lock().as_millis()).unwrap_or(u32::MAX)
    }

    /// Records the average of any node.
    pub(crate) fn record(&self, average: Duration) {
        let now = clock::now();
        let mut peaks = self.peaks.lock();
        peaks.retain(|(peak, seen)| *peak > average && now < *seen + PEAK_LIFETIME);
        peaks.push((average, now));
    }

    fn peak(&self) -> Duration {
        self.peaks
            .lock()
            .first()
            .map_or(Duration::ZERO, |(peak, _)| *peak)
    }

    /// Returns how much longer a probe of another node may take. Removing a node that is only busy
    /// adds recoveries to the load.
    pub(crate) fn probe_allowance(&self) -> Duration {
        (self.peak().saturating_sub(LATENESS_MIN / 2) * PROBE_FACTOR).min(PROBE_ALLOWANCE_MAX)
    }

    /// Returns how long Raft's timeouts should allow a message to wait.
    pub(crate) fn message_delay(&self) -> Duration {
        (self.peak() * TASKS_PER_MESSAGE).min(MESSAGE_DELAY_MAX)
    }
}

impl ClusterService {
    /// Whether the tasks of this node, or of one that it checks, have lately had long waits for a
    /// processor.
    pub fn is_overloaded(&self) -> bool {
        self.lateness.peak() >= LATENESS_MIN
    }
}

//! Measures how long the tasks of this node wait for a processor, by how late a timer fires.

use crate::ClusterService;
use parking_lot::Mutex;
use std::time::Duration;
use tandem_common::env::clock;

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

/// The moving average of the lateness.
#[derive(Debug, Default)]
pub(crate) struct Lateness(Mutex<Duration>);

impl Lateness {
    /// Sleeps until the next tick, and takes a sample.
    pub(crate) async fn tick(&self) {
        let pause = clock::until_tick();
        let due = clock::now() + pause;
        clock::sleep(pause).await;
        let sample = clock::now().saturating_duration_since(due).min(SAMPLE_MAX);
        let mut average = self.0.lock();
        *average = (*average * (SAMPLES - 1) + sample) / SAMPLES;
    }

    /// Returns how much longer a probe of another node may take. Removing a node that is only busy adds recoveries to the load.
    pub(crate) fn probe_allowance(&self) -> Duration {
        (self.0.lock().saturating_sub(LATENESS_MIN / 2) * PROBE_FACTOR).min(PROBE_ALLOWANCE_MAX)
    }

    /// Returns how long Raft's timeouts should allow a message to wait.
    pub(crate) fn message_delay(&self) -> Duration {
        (*self.0.lock() * TASKS_PER_MESSAGE).min(MESSAGE_DELAY_MAX)
    }
}

impl ClusterService {
    /// Whether the tasks of this node have long waits for a processor.
    pub fn is_overloaded(&self) -> bool {
        *self.lateness.0.lock() >= LATENESS_MIN
    }
}

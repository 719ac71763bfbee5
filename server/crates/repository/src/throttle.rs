//! The rate limit of one direction of one repository on this node.

use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tokio::sync::Mutex;

/// Unused time is credited up to this limit, so that the time spent reading and writing does not lower the rate.
const BURST: Duration = Duration::from_millis(500);
/// The minimum size of a step, in bytes.
const STEP_MIN: u64 = 1 << 10;

/// A rate limit.
pub(crate) struct Throttle {
    /// Bytes per second; 0 is unlimited.
    rate: u64,
    /// The time until which the admitted bytes use up the rate.
    used_until: Mutex<Instant>,
}

impl Throttle {
    pub(crate) fn new(rate: u64) -> Self {
        Self { rate, used_until: Mutex::new(clock::now()) }
    }

    /// Waits until the limit allows `bytes` more bytes. Admits them in steps of about a tenth of a second, and calls `passed` for each
    /// step.
    ///
    /// # Cancel safety
    /// Only the steps that have passed count against the limit.
    pub(crate) async fn admit(&self, bytes: u64, passed: &(dyn Fn(u64) + Sync)) {
        if self.rate == 0 {
            return passed(bytes);
        }
        let mut left = bytes;
        while left > 0 {
            let step = left.min((self.rate / 10).max(STEP_MIN));
            let mut used_until = self.used_until.lock().await;
            let now = clock::now();
            let from = now.checked_sub(BURST).map_or(*used_until, |earliest| earliest.max(*used_until));
            let due = from + Duration::from_micros(step.saturating_mul(1_000_000) / self.rate);
            if due > now {
                clock::sleep(due - now).await;
            }
            *used_until = due;
            passed(step);
            left -= step;
        }
    }
}

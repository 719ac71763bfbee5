//! A limit on the bytes per second of transfers.

use crate::env::clock::{self, Instant};
use std::time::Duration;
use tokio::sync::Mutex;

/// How often a waiter checks whether the rate has changed.
const RATE_INTERVAL: Duration = Duration::from_secs(1);
/// The minimum size of a step, in bytes.
const STEP_MIN: u64 = 1 << 10;

/// Which transfer waits for the time that a transfer takes at the rate.
#[derive(Clone, Copy, Debug)]
pub enum Pacing {
    /// The transfer itself. Unused time is credited up to this limit, so that the time spent
    /// reading and writing does not lower the rate.
    Burst(Duration),
    /// The next one.
    Deferred,
}

/// A rate limit.
pub struct Throttle {
    rate: Box<dyn Fn() -> u64 + Send + Sync>,
    pacing: Pacing,
    /// The time that is used up, and the bytes admitted beyond it.
    used: Mutex<(Instant, u64)>,
}

impl Throttle {
    /// Creates a throttle. `rate` returns the current bytes per second; 0 is unlimited.
    pub fn new(pacing: Pacing, rate: impl Fn() -> u64 + Send + Sync + 'static) -> Self {
        Self {
            rate: Box::new(rate),
            pacing,
            used: Mutex::new((clock::now(), 0)),
        }
    }

    /// Waits until the limit allows `bytes` more bytes. A call that is cancelled does not count
    /// against the limit.
    pub async fn admit(&self, bytes: u64) {
        let mut used = self.used.lock().await;
        *used = match self.pacing {
            Pacing::Burst(burst) => {
                let from = clock::now()
                    .checked_sub(burst)
                    .map_or(used.0, |earliest| earliest.max(used.0));
                (self.wait(from, bytes).await, 0)
            }
            Pacing::Deferred => {
                self.wait(used.0, used.1).await;
                (clock::now(), bytes)
            }
        };
    }

    /// Admits `bytes` in steps of about a tenth of a second, and calls `passed` for each step.
    pub async fn admit_in_steps(&self, mut bytes: u64, passed: &(dyn Fn(u64) + Sync)) {
        let rate = (self.rate)();
        if rate == 0 {
            return passed(bytes);
        }
        while bytes > 0 {
            let step = bytes.min((rate / 10).max(STEP_MIN));
            self.admit(step).await;
            passed(step);
            bytes -= step;
        }
    }

    /// Waits for the end of a transfer that began at `from`, and returns that time.
    async fn wait(&self, from: Instant, bytes: u64) -> Instant {
        loop {
            let due = from + transfer_time(bytes, (self.rate)());
            let now = clock::now();
            if due <= now {
                return due;
            }
            clock::sleep((due - now).min(RATE_INTERVAL)).await;
        }
    }
}

fn transfer_time(bytes: u64, rate: u64) -> Duration {
    Duration::from_micros(
        bytes
            .saturating_mul(1_000_000)
            .checked_div(rate)
            .unwrap_or(0),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_duration_of_a_transfer_follows_from_its_size() {
        assert_eq!(
            [1_000, 5_000, 0].map(|rate| transfer_time(500, rate).as_millis()),
            [500, 100, 0]
        );
    }
}

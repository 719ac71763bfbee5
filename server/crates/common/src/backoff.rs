//! Exponential backoff with an upper bound and jitter.

use crate::env::rng;
use std::time::Duration;

/// The delay before the next attempt.
#[derive(Clone, Debug)]
pub struct Backoff {
    first: Duration,
    longest: Duration,
    /// The maximum jitter added to each delay, in milliseconds, so that callers that failed together do not retry together.
    spread_millis: u64,
    next: Duration,
}

impl Backoff {
    /// Creates a backoff that grows from `first` to `longest`, with up to `spread` of jitter.
    pub fn new(first: Duration, longest: Duration, spread: Duration) -> Self {
        Self { first, longest, spread_millis: u64::try_from(spread.as_millis()).unwrap_or(u64::MAX), next: first }
    }

    /// Returns the next delay, and doubles the one after it.
    pub fn step(&mut self) -> Duration {
        let wait = self.next;
        self.next = (wait * 2).min(self.longest);
        wait + Duration::from_millis(rng::below(self.spread_millis))
    }

    /// Resets the delay to `first`, after a success.
    pub fn reset(&mut self) {
        self.next = self.first;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delays_double_up_to_the_maximum_and_restart_after_a_reset() {
        let millis = Duration::from_millis;
        let mut backoff = Backoff::new(millis(20), millis(100), Duration::ZERO);
        let waits: Vec<Duration> = (0..5).map(|_| backoff.step()).collect();
        assert_eq!(waits, [20, 40, 80, 100, 100].map(millis));
        backoff.reset();
        assert_eq!(backoff.step(), millis(20));
        let mut spread = Backoff::new(millis(20), millis(100), millis(10));
        assert!((0..50).all(|_| {
            spread.reset();
            (millis(20)..millis(30)).contains(&spread.step())
        }));
    }
}

//! The waits between attempts: each twice as long as the one before, up to a bound, and none exactly as long as another's.

use crate::env::rng;
use std::time::Duration;

/// The delay before the next attempt.
#[derive(Clone, Debug)]
pub struct Backoff {
    first: Duration,
    longest: Duration,
    /// Up to this much is added to each wait, in milliseconds, so that those that failed together do not come back together.
    spread_millis: u64,
    next: Duration,
}

impl Backoff {
    /// Waits from `first` to `longest`, each with up to `spread` added.
    pub fn new(first: Duration, longest: Duration, spread: Duration) -> Self {
        Self { first, longest, spread_millis: u64::try_from(spread.as_millis()).unwrap_or(u64::MAX), next: first }
    }

    /// The next wait; the one after it is twice as long.
    pub fn step(&mut self) -> Duration {
        let wait = self.next;
        self.next = (wait * 2).min(self.longest);
        wait + Duration::from_millis(rng::below(self.spread_millis))
    }

    /// Something went well: the next wait is the first again.
    pub fn reset(&mut self) {
        self.next = self.first;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn waits_double_up_to_the_longest_and_begin_anew_after_a_reset() {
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

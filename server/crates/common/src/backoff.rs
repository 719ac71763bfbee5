//! Retries with exponential backoff, and polling.

use crate::env::{clock, rng};
use std::time::Duration;

/// The delay before the next attempt.
#[derive(Clone, Debug)]
pub struct Backoff {
    first: Duration,
    longest: Duration,
    /// The maximum jitter added to each delay, in milliseconds, so that callers that failed
    /// together do not retry together.
    spread_millis: u64,
    next: Duration,
}

impl Backoff {
    /// Creates a backoff that grows from `first` to `longest`, with up to `spread` of jitter.
    pub fn new(first: Duration, longest: Duration, spread: Duration) -> Self {
        Self {
            first,
            longest,
            spread_millis: u64::try_from(spread.as_millis()).unwrap_or(u64::MAX),
            next: first,
        }
    }

    /// Creates a backoff whose delay is always `pause`.
    pub fn constant(pause: Duration) -> Self {
        Self::new(pause, pause, Duration::ZERO)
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

/// Repeats `operation` until it succeeds, or fails with an error that `should_retry` declines.
pub async fn retry<T, E, F: Future<Output = Result<T, E>>>(
    mut backoff: Backoff,
    mut operation: impl FnMut() -> F,
    mut should_retry: impl FnMut(&E) -> bool,
) -> Result<T, E> {
    loop {
        match operation().await {
            Err(error) if should_retry(&error) => {}
            outcome => return outcome,
        }
        clock::sleep(backoff.step()).await;
    }
}

/// Calls `observe` every `interval` until `is_done` accepts the result or `limit` has passed, and
/// returns the last result. A call is never interrupted. `Duration::MAX` is no limit.
pub async fn poll_until<T, F: Future<Output = T>>(
    interval: Duration,
    limit: Duration,
    mut observe: impl FnMut() -> F,
    mut is_done: impl FnMut(&T) -> bool,
) -> T {
    let began = clock::now();
    loop {
        let seen = observe().await;
        if is_done(&seen) || clock::now() - began >= limit {
            return seen;
        }
        clock::sleep(interval).await;
    }
}

/// Checks `condition` every `interval` for at most `limit`, and returns whether it came true.
pub async fn wait_until(
    interval: Duration,
    limit: Duration,
    mut condition: impl FnMut() -> bool,
) -> bool {
    poll_until(
        interval,
        limit,
        || std::future::ready(condition()),
        |holds| *holds,
    )
    .await
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::future::ready;

    #[tokio::test]
    async fn retry_ends_at_a_success_or_a_declined_error() {
        for (outcomes, last) in [
            ([Err(1), Err(1), Ok(7)], Ok(7)),
            ([Err(1), Err(2), Ok(7)], Err(2)),
        ] {
            let backoff = Backoff::constant(Duration::ZERO);
            let mut outcomes = outcomes.into_iter();
            assert_eq!(
                retry(
                    backoff,
                    || ready(outcomes.next().unwrap()),
                    |error| *error == 1
                )
                .await,
                last
            );
        }
    }

    #[tokio::test]
    async fn polling_ends_at_the_condition_or_the_limit() {
        let mut numbers = 0..;
        assert_eq!(
            poll_until(
                Duration::ZERO,
                Duration::MAX,
                || ready(numbers.next()),
                |seen| *seen == Some(3)
            )
            .await,
            Some(3)
        );
        assert!(wait_until(Duration::MAX, Duration::ZERO, || true).await);
        assert!(!wait_until(Duration::MAX, Duration::ZERO, || false).await);
    }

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

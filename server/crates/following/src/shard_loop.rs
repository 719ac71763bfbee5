//! The loop that keeps one shard in step with another cluster, and the rule for which of its errors
//! pause it.
//!
//! A transient error is noted and retried with backoff. A permanent one pauses the work, unless its
//! kind of work retries that too.

use std::ops::ControlFlow;
use std::time::Duration;
use tandem_common::env::clock;
use tandem_common::{Backoff, Error, Result};

/// How one kind of work is retried.
#[derive(Clone, Copy)]
pub struct Retries {
    /// The first pause after an error. It doubles on each retry.
    pub first: Duration,
    /// The longest pause.
    pub longest: Duration,
    /// The maximum jitter added to each pause.
    pub spread: Duration,
    /// The permanent errors that are retried all the same.
    pub also_retries: fn(&Error) -> bool,
}

/// What follows an error of an attempt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnError {
    /// Another attempt, after the backoff.
    Retry,
    /// The work waits for an operator.
    Pause,
}

impl Retries {
    /// Returns the pauses.
    pub fn backoff(self) -> Backoff {
        Backoff::new(self.first, self.longest, self.spread)
    }

    /// Decides what follows an error. Pure.
    pub fn on_error(self, error: &Error) -> OnError {
        if error.is_permanent() && !(self.also_retries)(error) {
            OnError::Pause
        } else {
            OnError::Retry
        }
    }
}

/// The work on one shard.
#[tandem_common::boxed]
pub trait ShardWork: Send {
    /// How it is retried.
    fn retries(&self) -> Retries;

    /// Makes one attempt, and resets `backoff` on progress. Breaks once the work is no longer this
    /// task's.
    async fn attempt(&mut self, backoff: &mut Backoff) -> Result<ControlFlow<()>>;

    /// Removes the cause of an error, so that the next attempt can follow at once. Otherwise
    /// returns the error that stands.
    async fn recover(&mut self, error: Error) -> Result<()> {
        Err(error)
    }

    /// Whether something else deals with this error at present, so that it is retried even if it is
    /// permanent.
    fn is_handled_elsewhere(&self, _error: &Error) -> bool {
        false
    }

    /// Waits for the next attempt after an error.
    async fn wait_to_retry(&mut self, _error: &Error, backoff: &mut Backoff) {
        clock::sleep(backoff.step()).await;
    }
}

/// Runs `work` until it breaks or is paused. `note` gets every failure, and `pause` a permanent
/// one; it returns whether it has succeeded.
pub async fn run<F: Future<Output = bool>>(
    work: &mut dyn ShardWork,
    note: impl Fn(&Error),
    pause: impl Fn(Error) -> F,
) {
    let retries = work.retries();
    let mut backoff = retries.backoff();
    loop {
        let error = match work.attempt(&mut backoff).await {
            Ok(ControlFlow::Continue(())) => continue,
            Ok(ControlFlow::Break(())) => return,
            Err(error) => error,
        };

        note(&error);
        let Err(error) = work.recover(error).await else {
            continue;
        };

        // If the pause is not committed, the work goes on and meets the error again.
        if retries.on_error(&error) == OnError::Pause
            && !work.is_handled_elsewhere(&error)
            && pause(error.clone()).await
        {
            return;
        }
        work.wait_to_retry(&error, &mut backoff).await;
    }
}

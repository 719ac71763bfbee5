//! The pause before failed background work is retried.

use parking_lot::Mutex;
use std::time::Duration;
use tandem_common::Backoff;
use tandem_common::env::clock;

const FIRST: Duration = Duration::from_millis(5);
const LONGEST: Duration = Duration::from_secs(1);

/// Grows while one kind of work keeps failing.
pub(crate) struct RetryPause(Mutex<Backoff>);

impl RetryPause {
    pub(crate) fn new() -> Self {
        Self(Mutex::new(Backoff::new(FIRST, LONGEST, Duration::ZERO)))
    }

    pub(crate) async fn wait(&self) {
        let pause = self.0.lock().step();
        clock::sleep(pause).await;
    }

    /// Notes that the work has succeeded.
    pub(crate) fn reset(&self) {
        self.0.lock().reset();
    }
}

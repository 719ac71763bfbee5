//! The pace at which a request body must arrive.

use crate::connections::{AwaitingBody, Usage};
use http_body::{Body, Frame, SizeHint};
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;
use tandem_common::env::clock::Instant;

/// The time for each step of a body.
const STEP_WAIT_MAX: Duration = Duration::from_secs(30);
/// A step is one in this many of the bytes so far, so a client that holds much memory must keep
/// sending much.
const STEP_SHARE: usize = 32;
const STEP_BYTES_MIN: usize = 64;

/// The deadline of a body, which each step moves.
pub(crate) struct Pace {
    deadline: Instant,
    /// The length that ends the current step.
    goal: usize,
}

impl Pace {
    pub(crate) fn new(now: Instant) -> Self {
        Self {
            deadline: now + STEP_WAIT_MAX,
            goal: STEP_BYTES_MIN,
        }
    }

    /// Records that the body has `length` bytes so far.
    pub(crate) fn reached(&mut self, length: usize, now: Instant) {
        if length >= self.goal {
            *self = Self {
                deadline: now + STEP_WAIT_MAX,
                goal: length + (length / STEP_SHARE).max(STEP_BYTES_MIN),
            };
        }
    }

    pub(crate) fn remaining(&self, now: Instant) -> Duration {
        self.deadline.saturating_duration_since(now)
    }
}

/// A body that tells its connection while the node waits for it.
pub(crate) struct Awaited<B> {
    body: B,
    usage: Usage,
    waiting: Option<AwaitingBody>,
}

impl<B> Awaited<B> {
    pub(crate) fn new(body: B, usage: Usage) -> Self {
        Self {
            body,
            usage,
            waiting: None,
        }
    }
}

impl<B: Body + Unpin> Body for Awaited<B> {
    type Data = B::Data;
    type Error = B::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<B::Data>, B::Error>>> {
        let polled = Pin::new(&mut self.body).poll_frame(context);
        self.waiting = polled.is_pending().then(|| self.usage.await_body());
        polled
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tandem_common::env::clock;

    #[test]
    fn a_trickle_does_not_move_the_deadline() {
        let start = clock::now();
        let after = |seconds| start + Duration::from_secs(seconds);
        let mut pace = Pace::new(start);
        pace.reached(32 << 20, after(10));
        pace.reached((32 << 20) + 100_000, after(35));
        assert_eq!(pace.remaining(after(35)), Duration::from_secs(5));
        pace.reached(33 << 20, after(39));
        assert_eq!(pace.remaining(after(39)), STEP_WAIT_MAX);
    }
}

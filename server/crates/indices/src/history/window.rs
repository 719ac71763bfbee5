//! Flow control for a stream of operations: the batches in flight, and how much more may be sent.
//! Pure.

use std::collections::VecDeque;
use tandem_proto::history as wire;

/// The maximum number of batches in flight on one stream.
pub(super) const BATCHES_MAX: usize = 256;
/// A window is sent in this many batches, so that reading, sending and applying overlap, and the
/// link never waits for a confirmation.
const PIPELINE_DEPTH: u32 = 8;
/// No batch is split below this size.
const SPLIT_BYTES_MIN: u32 = 64 << 10;

/// The batches that were sent, and that the follower has not taken yet.
#[derive(Debug, Default)]
pub(super) struct Window(VecDeque<Sent>);

#[derive(Clone, Copy, Debug)]
struct Sent {
    last: i64,
    bytes: u64,
    operations: u64,
}

/// The window size that a follower grants.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Credit {
    taken: i64,
    bytes_max: u32,
    operations_max: u32,
}

impl Credit {
    pub(super) fn of(request: &wire::FollowRequest) -> Self {
        Self {
            taken: request.taken,
            bytes_max: request.bytes_max,
            operations_max: request.operations_max,
        }
    }
}

impl Window {
    /// Records a batch that ends at `last`.
    pub(super) fn sent(&mut self, last: i64, bytes: u64, operations: usize) {
        self.0.push_back(Sent {
            last,
            bytes,
            operations: operations as u64,
        });
    }

    /// Whether the follower has taken everything.
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the maximum bytes and operations of the next batch, or `None` while more than three
    /// quarters of the window are in use. So a follower that is behind gets large batches.
    pub(super) fn room(&mut self, credit: Credit) -> Option<(u32, u32)> {
        while self.0.front().is_some_and(|sent| sent.last <= credit.taken) {
            self.0.pop_front();
        }
        let left = |max: u32, used: u64| {
            u32::try_from(used)
                .ok()
                .filter(|used| *used <= max - max.div_ceil(4))
                .map(|used| max - used)
        };
        let bytes = left(credit.bytes_max, self.0.iter().map(|sent| sent.bytes).sum())?;
        let bytes = bytes.min((credit.bytes_max / PIPELINE_DEPTH).max(SPLIT_BYTES_MIN));
        let operations = match credit.operations_max {
            0 => 0,
            max => left(max, self.0.iter().map(|sent| sent.operations).sum())?,
        };
        (bytes > 0 && self.0.len() < BATCHES_MAX).then_some((bytes, operations))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_window_closes_when_it_is_nearly_full_and_opens_as_batches_are_taken() {
        let credit = |taken| Credit {
            taken,
            bytes_max: 100,
            operations_max: 16,
        };
        let mut window = Window::default();
        assert_eq!(window.room(credit(-1)), Some((100, 16)));
        window.sent(1, 30, 2);
        assert_eq!(window.room(credit(-1)), Some((70, 14)));
        window.sent(2, 50, 1);
        assert_eq!(window.room(credit(0)), None);
        assert_eq!(window.room(credit(1)), Some((50, 15)));
        window.sent(10, 1, 12);
        assert_eq!(window.room(credit(1)), None);
        assert_eq!(
            window.room(Credit {
                operations_max: 0,
                ..credit(1)
            }),
            Some((49, 0))
        );
        assert_eq!(
            window.room(Credit {
                bytes_max: 0,
                ..credit(10)
            }),
            None
        );
        assert!(window.is_empty());
    }

    #[test]
    fn tiny_batches_are_bounded_by_their_number() {
        let mut window = Window::default();
        (0..BATCHES_MAX as i64).for_each(|last| window.sent(last, 1, 1));
        assert_eq!(
            window.room(Credit {
                taken: -1,
                bytes_max: u32::MAX,
                operations_max: 0
            }),
            None
        );
    }
}

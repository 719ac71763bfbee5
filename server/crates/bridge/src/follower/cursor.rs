//! The position of a follower in the sequence numbers of one leader shard. Pure.
//!
//! A search shows the leader's last refresh, which may lack lower numbers than it has. So the
//! cursor keeps the numbers that it has `seen` above `sealed`, up to which nothing more can appear,
//! and asks for the gaps between them until they are sealed too.

use super::limits::Limits;
use super::sides::{Hit, Poll, Range};
use std::collections::{BTreeSet, VecDeque};
use tandem_common::planted;

/// How many polls are kept for sealing.
const POLLS_MAX: usize = 16;

#[derive(Debug)]
pub(super) struct Cursor {
    limits: Limits,
    /// Every document of the leader with a number up to this one has been applied.
    sealed: i64,
    /// The numbers above `sealed` that have been applied.
    seen: BTreeSet<i64>,
    /// The searches of the present primary show the effect of every operation up to this number.
    refreshed: i64,
    /// `(max_seq_no, global checkpoint)` of recent polls.
    polls: VecDeque<(i64, i64)>,
    /// How many numbers a read covers while it is far behind, so that the leader need not sort all
    /// that are left.
    span: i64,
}

/// The hits of one read that are to be applied.
#[derive(Debug)]
pub(super) struct Batch {
    /// In ascending order.
    pub(super) hits: Vec<Hit>,
    /// The read has shown all unseen documents up to this number.
    pub(super) through: i64,
}

impl Batch {
    /// Whether one search has shown all unseen documents.
    pub(super) fn is_last(&self) -> bool {
        self.through == i64::MAX
    }
}

impl Cursor {
    /// The position of a shard whose documents have these origins. Only those within
    /// [`Limits::window`] of the highest are needed.
    pub(super) fn resume(mut origins: BTreeSet<i64>, limits: Limits) -> Self {
        // The highest number may have further documents, in a shrunk index.
        let sealed = origins
            .pop_last()
            .map_or(-1, |top| (top - 1 - limits.window).max(-1));
        Self {
            limits,
            sealed,
            seen: origins.split_off(&(sealed + 1)),
            refreshed: -1,
            polls: VecDeque::new(),
            span: 0,
        }
    }

    pub(super) fn limits(&self) -> Limits {
        self.limits
    }

    pub(super) fn sealed(&self) -> i64 {
        self.sealed
    }

    pub(super) fn refreshed(&self) -> i64 {
        self.refreshed
    }

    /// The highest number that is applied or sealed.
    pub(super) fn top(&self) -> i64 {
        self.seen.last().copied().unwrap_or(self.sealed)
    }

    pub(super) fn note_poll(&mut self, poll: &Poll) {
        planted!(
            SealedWithoutRefresh,
            self.refreshed = self.refreshed.max(poll.checkpoint)
        );
        if self.polls.back() != Some(&(poll.max_seq_no, poll.checkpoint)) {
            if self.polls.len() == POLLS_MAX {
                self.polls.pop_front();
            }
            self.polls.push_back((poll.max_seq_no, poll.checkpoint));
        }
    }

    /// Notes that the primary was refreshed after it had reported this global checkpoint. What was
    /// applied is on every in-sync copy.
    pub(super) fn note_refresh(&mut self, checkpoint: i64) {
        self.refreshed = checkpoint.max(self.sealed);
    }

    /// Returns the numbers to ask for in a page of `size` hits.
    pub(super) fn unseen(&self, max_seq_no: i64, size: usize) -> Vec<Range> {
        let mut ranges = Vec::new();
        let mut next = self.sealed + 1;
        for &seen in &self.seen {
            if seen > next {
                if ranges.len() + 1 == self.limits.ranges_max {
                    break;
                }
                ranges.push(next..=seen - 1);
            }
            next = seen + 1;
        }
        planted!(GapsForgotten, (ranges, next) = (Vec::new(), self.top() + 1));
        let end = next.saturating_add(self.span.max(size as i64));
        ranges.push(next..=if end < max_seq_no { end } else { i64::MAX });
        ranges
    }

    /// Selects from the ascending `hits` of a read of `ranges`, which was limited to `size`.
    pub(super) fn select(&mut self, ranges: &[Range], size: usize, mut hits: Vec<Hit>) -> Batch {
        let (start, mut through) = ranges
            .last()
            .map_or((0, self.sealed), |range| (*range.start(), *range.end()));
        let last = hits.last().map_or(-1, |hit| hit.seq_no);
        // A hit above the `max_seq_no` of a poll comes from a refresh after that poll.
        let earlier = self
            .polls
            .iter()
            .filter(|(max_seq_no, _)| *max_seq_no < last);
        self.refreshed = earlier
            .map(|(_, checkpoint)| *checkpoint)
            .fold(self.refreshed, i64::max);
        if hits.len() >= size {
            // Further documents may have the last number.
            through = last - 1;
            planted!(BootstrapPagedBySeqNo, through = last);
            self.span = (last - start).saturating_mul(3) / 2;
        } else if through != i64::MAX {
            self.span = (through - start).saturating_mul(if hits.len() < size / 4 { 4 } else { 2 });
        }
        let limit = self
            .refreshed
            .max(self.sealed)
            .saturating_add(self.limits.window);
        if last > limit {
            through = through.min(limit);
        }
        hits.retain(|hit| hit.seq_no <= through && !self.seen.contains(&hit.seq_no));
        Batch { hits, through }
    }

    /// Moves past a batch that has been applied. Returns whether a gap was sealed, which may have
    /// been a delete.
    pub(super) fn advance(&mut self, batch: &Batch) -> bool {
        self.seen.extend(batch.hits.iter().map(|hit| hit.seq_no));
        let sealed = self.refreshed.min(batch.through).max(self.sealed);
        let above = self.seen.split_off(&(sealed + 1));
        let has_gap = (self.seen.len() as i64) < sealed - self.sealed;
        (self.sealed, self.seen) = (sealed, above);
        has_gap
    }
}

//! Reads pages that the leader's heap can hold.
//!
//! A search is limited in hits and not in bytes, and the leader builds its whole answer in memory.
//! So the first page is tiny, and each is sized by the documents of the one before. Before a page
//! reaches far ahead, a probe fetches a few of its documents.

use super::cursor::{Batch, Cursor};
use super::limits::Limits;
use super::sides::{Hit, Leader, Range};
use std::time::Duration;
use tandem_common::env::clock::{self, Instant};
use tandem_common::{Error, Result};

/// The source bytes that a page is meant to have at most.
const PAGE_BYTES: usize = 4 << 20;
/// The last hit of a full page is read again, so a smaller one gets nowhere.
const PAGE_MIN: usize = 2;
/// A probe fetches one in this many documents of a page.
const PROBED_ONE_IN: usize = 64;
/// The most documents of a page that needs no probe.
const UNPROBED_MAX: usize = 16;
/// A probe can be too large itself. So one with more places than this begins with one in this many
/// of them.
const SCOUTED_ONE_IN: usize = 8;
/// The most numbers that count as what a shard usually takes between two rounds.
const USUAL_MAX: i64 = 1_000;
/// After a longer time without a read, the new documents are a backlog, and no steady writes.
const STEADY_GAP_MAX: Duration = Duration::from_secs(5);
/// How many requests must succeed after a refusal before they grow again.
const PATIENCE: u32 = 32;

/// The size of a request, which halves when the leader refuses it.
#[derive(Debug)]
pub(super) struct Size {
    pub(super) now: usize,
    patience: u32,
}

impl Size {
    pub(super) fn new(now: usize) -> Self {
        Self { now, patience: 0 }
    }

    pub(super) fn note<T>(&mut self, outcome: Result<T>, least: usize) -> Result<T> {
        match &outcome {
            Err(Error::Connect { .. }) => {}
            Err(_) => (self.now, self.patience) = ((self.now / 2).max(least), PATIENCE),
            Ok(_) => self.patience = self.patience.saturating_sub(1),
        }
        outcome
    }

    pub(super) fn grow(&mut self, factor: usize, most: usize) {
        if self.patience == 0 {
            self.now = self.now.saturating_mul(factor).min(most).max(self.now);
        }
    }
}

/// What the reads of one shard have learnt about the size of its documents.
#[derive(Debug)]
pub(super) struct Pager {
    size: Size,
    /// Whether the last page was full of documents that share one number, as in a shrunk index. No
    /// smaller page gets past it.
    is_stuck: bool,
    /// How many new numbers each of the last two reads covered, or 0 if it did not reach the
    /// newest. Steady writes need no probe.
    widths: [i64; 2],
    read_at: Instant,
}

impl Pager {
    pub(super) fn new(limits: Limits) -> Self {
        Self {
            size: Size::new(limits.page_first),
            is_stuck: false,
            widths: [0; 2],
            read_at: clock::now(),
        }
    }

    /// Reads the next documents that the cursor has not seen.
    pub(super) async fn read(
        &mut self,
        leader: &impl Leader,
        node: Option<&str>,
        cursor: &mut Cursor,
        max_seq_no: i64,
    ) -> Result<Batch> {
        let ranges = cursor.unseen(max_seq_no, self.size.now);
        let (start, width) = ranges.last().map_or((0, 0), |range| {
            (
                *range.start(),
                max_seq_no.min(*range.end()) + 1 - *range.start(),
            )
        });
        if clock::now() > self.read_at + STEADY_GAP_MAX {
            self.widths = [0; 2];
        }
        if !self.is_stuck && width > self.widths[0].min(self.widths[1]) * 2 {
            self.probe(leader, node, start, width).await?;
        }
        let size = self.size.now;
        let hits = self.fetch(leader, node, &ranges, size).await?;
        self.adapt(&hits, cursor.limits());
        let batch = cursor.select(&ranges, size, hits);
        self.widths = [
            self.widths[1],
            if batch.is_last() {
                width.clamp(0, USUAL_MAX)
            } else {
                0
            },
        ];
        self.read_at = clock::now();
        Ok(batch)
    }

    async fn fetch(
        &mut self,
        leader: &impl Leader,
        node: Option<&str>,
        ranges: &[Range],
        size: usize,
    ) -> Result<Vec<Hit>> {
        self.size
            .note(leader.read(node, ranges, size).await, PAGE_MIN)?
            .complete()
    }

    /// Shrinks the next page, which covers `width` numbers from `start` on, if samples show that it
    /// would be too large.
    async fn probe(
        &mut self,
        leader: &impl Leader,
        node: Option<&str>,
        start: i64,
        width: i64,
    ) -> Result<()> {
        let expected = usize::try_from(width).unwrap_or(0).min(self.size.now);
        if expected <= UNPROBED_MAX {
            return Ok(());
        }
        let count = expected.div_ceil(PROBED_ONE_IN);
        let mut places = probed(start, width, self.size.now, count);
        let each = expected / count;
        if count > SCOUTED_ONE_IN {
            let few: Vec<Range> = places
                .iter()
                .skip(SCOUTED_ONE_IN - 1)
                .step_by(SCOUTED_ONE_IN)
                .cloned()
                .collect();
            let found = self.fetch(leader, node, &few, few.len()).await?;
            if let Some(large) = found
                .iter()
                .find(|hit| hit.source.len() > PAGE_BYTES / count)
            {
                places.retain(|place| *place.start() <= large.seq_no);
                self.size.now = self.size.now.min(places.len() * each);
            }
        }
        let found = self.fetch(leader, node, &places, places.len()).await?;
        self.size.now = self.size.now.min(fitting(&found, each));
        Ok(())
    }

    fn adapt(&mut self, hits: &[Hit], limits: Limits) {
        let size = self.size.now;
        self.is_stuck = hits.len() >= size
            && hits.first().map(|hit| hit.seq_no) == hits.last().map(|hit| hit.seq_no);
        if self.is_stuck {
            self.size.now = size * 2;
            return;
        }
        if hits.len() * 2 >= size {
            self.size.grow(limits.page_growth, limits.page_max);
        }
        let bytes: usize = hits.iter().map(|hit| hit.source.len()).sum();
        if let Some(fit) = PAGE_BYTES.saturating_mul(hits.len()).checked_div(bytes) {
            self.size.now = self.size.now.min(fit.max(PAGE_MIN));
        }
    }
}

/// Returns where to probe `width` numbers from `start` on, which are expected to hold a page of
/// `size`. Each place is at the end of the documents that it stands for, so none of them is large
/// if the documents have only grown. Pure.
fn probed(start: i64, width: i64, size: usize, count: usize) -> Vec<Range> {
    let count = count as i64;
    let place = |number: i64| {
        // Uneven steps, because large documents may come in a rhythm.
        let last = start + number * width / count - 1 - (count - number) % 7;
        last - (width / size as i64 - 1).max(0)..=last
    };
    (1..=count).map(place).collect()
}

/// Returns how many documents fit a page, if each that a probe has found stands for `each` like it.
/// Pure.
fn fitting(found: &[Hit], each: usize) -> usize {
    let mut left = PAGE_BYTES;
    for (place, hit) in found.iter().enumerate() {
        match left.checked_sub(hit.source.len().saturating_mul(each)) {
            Some(rest) => left = rest,
            None => return (place * each + left / hit.source.len()).max(PAGE_MIN),
        }
    }
    usize::MAX
}

#[cfg(test)]
mod tests {
    use super::super::limits::LIMITS;
    use super::super::sides::{Answer, Buckets, Poll, Primary, covers};
    use super::*;
    use bytes::Bytes;
    use futures::FutureExt as _;
    use std::cell::RefCell;
    use std::collections::BTreeSet;

    /// A shard that only reads, and notes the bytes of each answer.
    struct Shard {
        hits: Vec<Hit>,
        answers: RefCell<Vec<usize>>,
    }

    impl Leader for Shard {
        async fn read(
            &self,
            _: Option<&str>,
            ranges: &[Range],
            size: usize,
        ) -> Result<Answer<Vec<Hit>>> {
            let value: Vec<Hit> = self
                .hits
                .iter()
                .filter(|hit| covers(ranges, hit.seq_no))
                .take(size)
                .cloned()
                .collect();
            self.answers
                .borrow_mut()
                .push(value.iter().map(|hit| hit.source.len()).sum());
            Ok(Answer {
                value,
                is_complete: true,
                took: Duration::ZERO,
            })
        }

        async fn poll(&self) -> Result<Poll> {
            unreachable!()
        }

        async fn primary(&self) -> Result<Primary> {
            unreachable!()
        }

        async fn refresh(&self, _: &str) -> Result<()> {
            unreachable!()
        }

        async fn count(&self, _: Option<&str>, _: Range) -> Result<Answer<u64>> {
            unreachable!()
        }

        async fn histogram(&self, _: Option<&str>, _: &[Range], _: i64) -> Result<Answer<Buckets>> {
            unreachable!()
        }

        async fn pause(&self, _: u32) {}
    }

    /// Reads runs of `(documents, bytes of each)`, and returns the bytes of each answer.
    fn answers(runs: &[(usize, usize)]) -> Vec<usize> {
        answers_in_rounds(&[runs], Duration::ZERO)
    }

    /// The runs of each round are written when those before are read. The last round comes after a
    /// `gap`.
    fn answers_in_rounds(rounds: &[&[(usize, usize)]], gap: Duration) -> Vec<usize> {
        let hit = |(seq_no, source): (i64, Bytes)| Hit {
            seq_no,
            id: seq_no.to_string(),
            routing: None,
            version: 1,
            source,
        };
        let mut shard = Shard {
            hits: Vec::new(),
            answers: RefCell::default(),
        };
        let mut cursor = Cursor::resume(BTreeSet::new(), LIMITS);
        let mut pager = Pager::new(LIMITS);
        let mut taken = 0;
        for (number, runs) in rounds.iter().enumerate() {
            let sources = runs.iter().flat_map(|&(count, bytes)| {
                std::iter::repeat_n(Bytes::from(vec![0; bytes]), count)
            });
            shard
                .hits
                .extend((shard.hits.len() as i64..).zip(sources).map(hit));
            if number + 1 == rounds.len() {
                pager.read_at -= gap;
            }
            let end = shard.hits.len() as i64 - 1;
            cursor.note_refresh(end);
            while cursor.sealed() < end {
                let batch = pager
                    .read(&shard, None, &mut cursor, end)
                    .now_or_never()
                    .unwrap()
                    .unwrap();
                cursor.advance(&batch);
                taken += batch.hits.len();
            }
        }
        assert_eq!(taken, shard.hits.len());
        shard.answers.into_inner()
    }

    #[test]
    fn a_backlog_is_probed_after_a_first_copy_a_burst_or_an_outage() {
        let copy: &[_] = &[(3_000, 100)];
        let small: &[_] = &[(500, 100)];
        let large: &[_] = &[(600, 400_000)];
        for (rounds, seconds) in [
            (&[copy, large][..], 0),
            (&[copy, &[(1, 100)], small, large], 0),
            (&[copy, small, small, large], 6),
        ] {
            let largest = answers_in_rounds(rounds, Duration::from_secs(seconds))
                .into_iter()
                .max()
                .unwrap();
            assert!(largest <= 2 * PAGE_BYTES, "{largest} bytes in {rounds:?}");
        }
    }

    #[test]
    fn no_page_of_large_documents_exceeds_its_bytes() {
        assert!(
            answers(&[(1_000, 400_000)])
                .into_iter()
                .all(|bytes| bytes <= PAGE_BYTES)
        );
    }

    #[test]
    fn large_documents_after_small_ones_are_noticed_before_a_page_is_full_of_them() {
        for small in [10, 100, 1_000, 2_000, 7_777, 20_000] {
            for (large, later) in [(60, 0), (1_000, 3_000), (5_000, 0)] {
                let largest = answers(&[(small, 100), (large, 400_000), (later, 100)])
                    .into_iter()
                    .max()
                    .unwrap();
                assert!(
                    largest <= 2 * PAGE_BYTES,
                    "{largest} bytes for {large} after {small}"
                );
            }
        }
    }

    #[test]
    fn small_documents_soon_come_in_large_pages() {
        assert!(answers(&[(40_000, 200)]).len() < 50);
    }
}

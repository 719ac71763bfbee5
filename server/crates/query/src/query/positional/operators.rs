//! Combines the spans that several inputs have in one document.

use super::source::Span;
use smallvec::SmallVec;
use std::cmp::Reverse;
use tandem_common::budget;

/// The maximum number of start positions that a leading `span_gap` tries before a span, regardless
/// of the slop.
const LEADING_STARTS_MAX: i64 = 1_024;

/// The spans of one input, with a cursor that only moves forward.
#[derive(Default)]
pub(super) struct List {
    pub(super) spans: Vec<Span>,
    pub(super) at: usize,
    /// Whether the gaps inside its spans count as gaps of the operator that reads it.
    pub(super) shows_gaps: bool,
}

impl List {
    pub(super) fn current(&self) -> Option<Span> {
        self.spans.get(self.at).copied()
    }

    /// Moves to the first span that starts at `position` or later.
    pub(super) fn seek(&mut self, position: i64) -> Option<Span> {
        while self.current()?.start < position {
            self.at += 1;
        }
        self.current()
    }

    /// Returns how many positions the current span fills.
    fn covered(&self) -> i64 {
        self.current().map_or(0, |span| {
            span.length() - if self.shows_gaps { span.slack } else { 0 }
        })
    }
}

/// Adds an interval, and removes those that contain it. Starts must not decrease.
fn push_minimal(out: &mut Vec<Span>, span: Span) {
    while out.pop_if(|last| last.end >= span.end).is_some() {}
    out.push(span);
}

/// Returns all spans of all inputs.
pub(super) fn merge(lists: &[List], out: &mut Vec<Span>) {
    lists.iter().for_each(|list| out.extend(&list.spans));
    out.sort_by_key(|span| (span.start, span.end));
}

pub(super) fn any_of(lists: &[List], out: &mut Vec<Span>) {
    lists.iter().for_each(|list| out.extend(&list.spans));
    out.sort_by_key(|span| (span.end, Reverse(span.start)));
    out.dedup_by(|later, kept| later.start <= kept.start);
}

/// Extends a match from `end` with the nearest span of each list, skipping the gap before it.
/// Returns the new end and the number of uncovered positions.
fn chain(lists: &mut [List], gaps: &[i64], mut end: i64) -> Option<(i64, i64)> {
    budget::spend(1 + lists.len());
    let mut slack = 0;
    for (number, list) in lists.iter_mut().enumerate() {
        let from = end + gaps.get(number).unwrap_or(&0);
        end = list.seek(from)?.end;
        slack += end - from - list.covered();
    }
    Some((end + gaps.last().unwrap_or(&0), slack))
}

/// Yields, for each span of the first list, the shortest match in order.
fn chains<'l>(lists: &'l mut [List], gaps: &'l [i64]) -> impl Iterator<Item = Span> + 'l {
    std::iter::from_fn(move || {
        let (first, others) = lists.split_first_mut()?;
        let head = first.current()?;
        let covered = first.covered();
        first.at += 1;
        let (end, slack) = chain(others, gaps, head.end)?;
        Some(Span {
            start: head.start,
            end,
            slack: slack + head.length() - covered,
        })
    })
}

pub(super) fn ordered(lists: &mut [List], out: &mut Vec<Span>) {
    chains(lists, &[]).for_each(|span| push_minimal(out, span));
}

pub(super) fn block(lists: &mut [List], out: &mut Vec<Span>) {
    out.extend(chains(lists, &[]).filter(|span| span.slack == 0));
}

pub(super) fn span_ordered(lists: &mut [List], gaps: &[i64], slop: i64, out: &mut Vec<Span>) {
    if gaps[0] == 0 {
        return out.extend(chains(lists, &gaps[1..]).filter(|span| span.slack <= slop));
    }
    // A leading gap matches at every position.
    let mut start = 0;
    while let Some(head) = lists[0].seek(start + gaps[0]) {
        start = start.max(head.start - gaps[0] - slop.clamp(0, LEADING_STARTS_MAX));
        let Some((end, slack)) = chain(lists, gaps, start) else {
            return;
        };
        if slack <= slop {
            out.push(Span { start, end, slack });
        }
        start += 1;
    }
}

/// Visits the window that encloses the current spans of all lists, advancing the leftmost span
/// after each visit. The slack of a window is the number of positions that its spans do not cover.
///
/// The number of windows depends on which of two equal spans advances. This heap swaps only unequal
/// entries, so that scores match Lucene's.
fn windows(lists: &mut [List], order: impl Fn(&Span) -> (i64, i64), mut visit: impl FnMut(Span)) {
    let mut heap = SmallVec::<[((i64, i64), usize); 8]>::new();
    let mut end = 0;
    let mut covered = 0;
    for (number, list) in lists.iter().enumerate() {
        let Some(span) = list.current() else { return };
        (end, covered) = (span.end.max(end), covered + list.covered());
        heap.push((order(&span), number));
        let mut at = number;
        while at > 0 && heap[at].0 < heap[(at - 1) / 2].0 {
            heap.swap(at, (at - 1) / 2);
            at = (at - 1) / 2;
        }
    }
    while let Some(&((start, _), number)) = heap.first() {
        budget::tick();
        visit(Span {
            start,
            end,
            slack: end - start - covered,
        });
        let list = &mut lists[number];
        covered -= list.covered();
        list.at += 1;
        let Some(span) = list.current() else { return };
        (end, covered) = (span.end.max(end), covered + list.covered());
        heap[0].0 = order(&span);
        let mut at = 0;
        while let Some(child) = (2 * at + 1..heap.len())
            .take(2)
            .min_by_key(|child| heap[*child].0)
            && heap[child].0 < heap[at].0
        {
            heap.swap(at, child);
            at = child;
        }
    }
}

pub(super) fn unordered(lists: &mut [List], out: &mut Vec<Span>) {
    let keep_minimal = |span: Span| {
        if !out
            .last()
            .is_some_and(|last| last.start == span.start && last.end < span.end)
        {
            push_minimal(out, span);
        }
    };
    windows(lists, |span| (span.start, -span.end), keep_minimal);
}

pub(super) fn span_unordered(lists: &mut [List], slop: i64, out: &mut Vec<Span>) {
    // Lucene scores an unordered match by its whole length.
    let keep_near = |span: Span| {
        if span.slack <= slop {
            out.push(Span {
                slack: span.length(),
                ..span
            });
        }
    };
    windows(lists, |span| (span.start, span.end), keep_near);
}

pub(super) fn repeated(spans: &[Span], times: usize, out: &mut Vec<Span>) {
    out.extend(spans.windows(times).map(|run| {
        let start = run[0].start;
        let end = run[times - 1].end;
        Span {
            start,
            end,
            slack: end - start - run.iter().map(Span::length).sum::<i64>(),
        }
    }));
}

//! Finds the matches with the lowest sequence numbers, for searches in which all matches rank
//! equally.
//!
//! A segment consists of a few runs of documents with ascending sequence numbers. So only the first
//! matches of each run are candidates, and a whole run is skipped once enough matches with lower
//! sequence numbers have been found.

use super::collect::{Best, Candidate};
use crate::deadline::Deadline;
use crate::filter::{NO_BLOCK, Segment};
use smallvec::SmallVec;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use tandem_common::Result;
use tandem_index::columns::{BLOCK, Run, group_blocks, seq_no_of, set_bits};
use tantivy::DocId;

/// Returns the `limit` matches with the lowest sequence numbers, unordered.
///
/// # Errors
/// The index cannot be read.
pub(crate) fn first_sequenced(
    segments: &mut [Segment<'_>],
    limit: usize,
    deadline: &Deadline,
) -> Result<Vec<Candidate>> {
    let mut runs: Vec<(Run, bool, usize)> = Vec::new();
    for (at, segment) in segments.iter().enumerate() {
        let leaf = segment.leaf;
        match leaf.view.runs(leaf.segment)? {
            Some(rising) => runs.extend(rising.iter().map(|run| (*run, true, at))),
            None => runs.push((
                Run {
                    start: 0,
                    end: leaf.segment.max_doc(),
                    seq_no: i64::MIN,
                },
                false,
                at,
            )),
        }
    }
    runs.sort_unstable_by_key(|(run, _, at)| (run.seq_no, *at));
    let mut best: BinaryHeap<(i64, u32, DocId)> = BinaryHeap::with_capacity(limit.min(1_000));
    for (run, rises, at) in runs {
        let is_worse = |best: &BinaryHeap<(i64, u32, DocId)>, seq_no: i64| {
            best.len() >= limit && best.peek().is_none_or(|worst| worst.0 < seq_no)
        };
        if is_worse(&best, run.seq_no) || deadline.ends() {
            break;
        }
        let Some(segment) = segments.get_mut(at) else {
            continue;
        };
        let leaf = segment.leaf;
        let matches = segment.matches()?;
        let numbers = leaf.view.numbers(leaf.segment, "_seq_no")?;
        let mut block = matches.next(run.start as usize / BLOCK);
        'run: while block != NO_BLOCK && block * BLOCK < run.end as usize && !deadline.ends() {
            for found in set_bits(&matches.block(block)?) {
                let doc = u32::try_from(block * BLOCK + found).unwrap_or(DocId::MAX);
                if !(run.start..run.end).contains(&doc) {
                    continue;
                }
                let seq_no = seq_no_of(numbers.as_deref(), doc);
                let candidate = (seq_no, leaf.ord, doc);
                if best.len() < limit {
                    best.push(candidate);
                } else if let Some(mut worst) = best.peek_mut()
                    && candidate < *worst
                {
                    *worst = candidate;
                } else if rises {
                    break 'run;
                }
            }
            block = matches.next(block + 1);
        }
    }
    let candidate = |(seq_no, segment, doc)| Candidate {
        keys: SmallVec::new(),
        seq_no,
        segment,
        doc,
        score: 0.0,
    };
    Ok(best.into_iter().map(candidate).collect())
}

/// Returns the `limit` matches with the lowest sequence numbers above `after`, unordered. Only the
/// blocks that may hold them are read, so every page of a scroll costs the same.
///
/// # Errors
/// The index cannot be read.
pub(crate) fn sequenced_after(
    segments: &mut [Segment<'_>],
    after: i64,
    limit: usize,
    deadline: &Deadline,
) -> Result<Vec<Candidate>> {
    let after = tantivy::i64_to_u64(after);
    let lowest = |(bounds, _): (Option<(u64, u64)>, bool)| {
        bounds.filter(|(_, high)| *high > after).map(|(low, _)| low)
    };
    // Entries are the lowest sequence number, the segment, and the first block and length of a run
    // of blocks.
    let mut queue = BinaryHeap::new();
    for (at, Segment { leaf, .. }) in segments.iter().enumerate() {
        let Some(column) = leaf.view.numbers(leaf.segment, "_seq_no")? else {
            continue;
        };
        let blocks = (leaf.segment.max_doc() as usize).div_ceil(BLOCK);
        let length = group_blocks(leaf.segment.max_doc());
        let group = |first| {
            Some(Reverse((
                lowest(column.group_bounds(first / length))?,
                at,
                first,
                length.min(blocks - first),
            )))
        };
        queue.extend((0..blocks).step_by(length).filter_map(group));
    }
    let mut best = Best::new(limit);
    while let Some(Reverse((low, at, first, length))) = queue.pop() {
        let Some(segment) = segments.get_mut(at) else {
            break;
        };
        if best.refuses(low) || deadline.ends() {
            break;
        }
        let leaf = segment.leaf;
        let Some(column) = leaf.view.numbers(leaf.segment, "_seq_no")? else {
            continue;
        };
        if length > 1 {
            queue.extend((first..first + length).filter_map(|block| {
                Some(Reverse((
                    lowest(column.document_bounds(block))?,
                    at,
                    block,
                    1,
                )))
            }));
            continue;
        }
        for doc in set_bits(&segment.matches()?.block(first)?)
            .map(|found| (first * BLOCK + found) as DocId)
        {
            if let Some(key) = column
                .first(doc)
                .filter(|key| *key > after && !best.refuses(*key))
            {
                best.offer(Candidate {
                    keys: smallvec::smallvec![key],
                    seq_no: tantivy::u64_to_i64(key),
                    segment: leaf.ord,
                    doc,
                    score: 0.0,
                });
            }
        }
    }
    Ok(best.into_candidates())
}

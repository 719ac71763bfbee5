//! Collects the top docs.

use crate::sort::key_reader::key_of_score;
use std::cmp::Ordering;
use std::collections::BinaryHeap;
use tandem_common::Result;
use tantivy::{DocId, Score};

/// A candidate for the top docs.
#[derive(Clone, Debug)]
pub(crate) struct Candidate {
    /// Lower comes first.
    pub(crate) keys: smallvec::SmallVec<[u64; 2]>,
    /// Ties go to the lower sequence number.
    pub(crate) seq_no: i64,
    /// The ordinal of its segment in the searcher.
    pub(crate) segment: u32,
    pub(crate) doc: DocId,
    pub(crate) score: Score,
}

impl PartialEq for Candidate {
    fn eq(&self, other: &Self) -> bool {
        self.cmp(other) == Ordering::Equal
    }
}

impl Eq for Candidate {}

impl PartialOrd for Candidate {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Candidate {
    fn cmp(&self, other: &Self) -> Ordering {
        self.keys.cmp(&other.keys).then_with(|| {
            (self.seq_no, self.segment, self.doc).cmp(&(other.seq_no, other.segment, other.doc))
        })
    }
}

/// Keeps the best of the matches in a segment.
pub(crate) trait SegmentCollector {
    /// Returns the highest first key with which any document could be kept.
    fn worst_key(&self) -> u64;

    /// Returns the highest first key with which `doc` could be kept. Must be called before `doc` is
    /// collected.
    fn worst_key_for(&mut self, _doc: DocId) -> Result<u64> {
        Ok(self.worst_key())
    }

    /// Whether all candidates with this single sort key and a sequence number of at least `seq_no`
    /// are non-competitive.
    fn refuses_from(&self, key: u64, seq_no: i64) -> bool;

    fn collect(&mut self, candidate: Candidate);

    fn finish(self) -> Vec<Candidate>;
}

impl SegmentCollector for Best {
    fn worst_key(&self) -> u64 {
        Best::worst_key(self)
    }

    fn refuses_from(&self, key: u64, seq_no: i64) -> bool {
        Best::refuses_from(self, key, seq_no)
    }

    fn collect(&mut self, candidate: Candidate) {
        self.offer(candidate);
    }

    fn finish(self) -> Vec<Candidate> {
        self.into_candidates()
    }
}

/// Keeps the first `limit` candidates.
pub(crate) struct Best {
    limit: usize,
    heap: BinaryHeap<Candidate>,
}

impl Best {
    pub(crate) fn new(limit: usize) -> Self {
        Best {
            limit,
            heap: BinaryHeap::new(),
        }
    }

    /// Whether a candidate with this first key is non-competitive, whatever its other keys are.
    pub(crate) fn refuses(&self, first_key: u64) -> bool {
        self.heap.len() >= self.limit
            && self.heap.peek().is_none_or(|worst| {
                worst
                    .keys
                    .first()
                    .is_some_and(|worst_key| first_key > *worst_key)
            })
    }

    /// The highest first key that is still competitive.
    pub(crate) fn worst_key(&self) -> u64 {
        match self.heap.peek().and_then(|worst| worst.keys.first()) {
            Some(key) if self.heap.len() >= self.limit => *key,
            _ => u64::MAX,
        }
    }

    /// Whether this key ties with that of the worst candidate.
    pub(crate) fn equals_worst(&self, key: u64) -> bool {
        self.heap.len() >= self.limit && self.worst_key() == key
    }

    /// Whether all candidates with this single sort key and a sequence number of at least `seq_no`
    /// are non-competitive.
    pub(crate) fn refuses_from(&self, key: u64, seq_no: i64) -> bool {
        self.equals_worst(key) && self.heap.peek().is_some_and(|worst| worst.seq_no < seq_no)
    }

    pub(crate) fn offer(&mut self, candidate: Candidate) {
        if self.heap.len() < self.limit {
            self.heap.push(candidate);
        } else if let Some(mut worst) = self.heap.peek_mut()
            && candidate < *worst
        {
            *worst = candidate;
        }
    }

    /// As [`Best::offer`], for a sort by score alone.
    pub(crate) fn offer_scored(&mut self, seq_no: i64, (segment, doc, score): (u32, DocId, Score)) {
        self.offer(Candidate {
            keys: smallvec::smallvec![!key_of_score(score)],
            seq_no,
            segment,
            doc,
            score,
        });
    }

    /// Returns the minimum competitive score (exclusive) for candidates whose sequence numbers are
    /// at least `lowest`.
    pub(crate) fn score_wanted(&self, lowest: i64) -> Score {
        match self.heap.peek() {
            Some(worst) if self.heap.len() >= self.limit && worst.seq_no < lowest => worst.score,
            // The sequence number breaks ties, so equal scores must still be collected.
            Some(worst) if self.heap.len() >= self.limit => worst.score.next_down(),
            _ => Score::NEG_INFINITY,
        }
    }

    /// The candidates, in no order.
    pub(crate) fn into_candidates(self) -> Vec<Candidate> {
        self.heap.into_vec()
    }
}

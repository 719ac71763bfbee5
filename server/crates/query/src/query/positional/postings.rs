//! The union of the postings of several terms, with positions.

use crate::term_lookups::read_postings;
use std::cmp::Reverse;
use std::collections::BinaryHeap;
use tantivy::postings::{Postings, SegmentPostings};
use tantivy::schema::IndexRecordOption;
use tantivy::{DocId, DocSet, SegmentReader, TERMINATED, Term};

pub(super) struct UnionPostings {
    postings: Vec<SegmentPostings>,
    doc: DocId,
    /// The postings that are positioned on `doc`.
    current: Vec<usize>,
    /// The remaining postings, ordered by their current document.
    ahead: BinaryHeap<Reverse<(DocId, usize)>>,
    /// The positions in `doc`; empty until they are asked for.
    positions: Vec<u32>,
}

impl UnionPostings {
    pub(super) fn open(reader: &SegmentReader, terms: &[Term]) -> tantivy::Result<Self> {
        let mut postings = Vec::new();
        for term in terms {
            postings.extend(read_postings(
                reader,
                term,
                IndexRecordOption::WithFreqsAndPositions,
            )?);
        }
        let ahead = postings
            .iter()
            .map(DocSet::doc)
            .zip(0..)
            .map(Reverse)
            .collect();
        let mut union = UnionPostings {
            postings,
            doc: 0,
            current: Vec::new(),
            ahead,
            positions: Vec::new(),
        };
        union.doc = union.seek_all(0);
        Ok(union)
    }

    /// Returns an upper bound on the number of documents.
    pub(super) fn cost(&self) -> u32 {
        self.postings
            .iter()
            .map(SegmentPostings::doc_freq)
            .fold(0, u32::saturating_add)
    }

    /// Returns the first document from `target` on. Targets must not decrease.
    #[inline]
    pub(super) fn seek(&mut self, target: DocId) -> DocId {
        if self.doc < target {
            self.positions.clear();
            self.doc = if let [only] = self.postings.as_mut_slice() {
                only.seek(target)
            } else {
                self.seek_all(target)
            };
        }
        self.doc
    }

    fn seek_all(&mut self, target: DocId) -> DocId {
        for number in self.current.drain(..) {
            self.ahead
                .push(Reverse((self.postings[number].seek(target), number)));
        }
        while let Some(mut first) = self.ahead.peek_mut().filter(|first| first.0.0 < target) {
            let Reverse((doc, number)) = &mut *first;
            *doc = self.postings[*number].seek(target);
        }
        let doc = self
            .ahead
            .peek()
            .map_or(TERMINATED, |Reverse((doc, _))| *doc);
        while self
            .ahead
            .peek()
            .is_some_and(|Reverse((next, _))| *next == doc)
        {
            self.current
                .extend(self.ahead.pop().map(|Reverse((_, number))| number));
        }
        doc
    }

    /// Returns the ascending positions in `doc`.
    pub(super) fn positions(&mut self, doc: DocId) -> &[u32] {
        if self.seek(doc) != doc {
            return &[];
        }
        if self.positions.is_empty() {
            self.current.iter().for_each(|number| {
                self.postings[*number].append_positions_with_offset(0, &mut self.positions)
            });
            if self.current.len() > 1 {
                self.positions.sort_unstable();
            }
        }
        &self.positions
    }
}

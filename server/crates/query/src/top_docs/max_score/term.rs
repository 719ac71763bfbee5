//! Scores a term with BM25, a block of postings at a time.

use super::candidates::Candidates;
use super::clause::ClauseScorer;
use super::impacts::{Impacts, ImpactsKey};
use super::{Hits, NO_MATCH, WINDOW};
use crate::filter::SegmentContext;
use crate::index_error;
use crate::query::norms;
use crate::term_lookups::term_info;
use std::ops::Range;
use std::rc::Rc;
use std::sync::Arc;
use tandem_common::Result;
use tandem_index::norms::Norms;
use tantivy::postings::BlockSegmentPostings;
use tantivy::schema::IndexRecordOption;
use tantivy::{DocId, Score, TERMINATED, Term};

/// The number of documents in a full block of postings.
const POSTINGS: usize = 128;

/// A binary search in a block costs as much as checking this many postings.
const POSTINGS_PER_SEARCH: usize = 8;

/// The impacts of a term are not computed for a query with more than this many of its postings per
/// match.
const POSTINGS_PER_MATCH_MAX: u32 = 16;

/// BM25 with the same operations as in tantivy, so that an explanation shows the same score.
#[derive(Clone)]
pub(super) struct Bm25 {
    /// The limit of the score as the frequency grows.
    pub(super) weight: Score,
    /// What is added to the frequency in the denominator, by norm. The terms of a field share it.
    pub(super) damping: Rc<[Score; 256]>,
}

impl Bm25 {
    #[inline]
    pub(super) fn score(&self, frequency: u32, norm: u8) -> Score {
        let frequency = frequency as Score;
        self.weight * (frequency / (frequency + self.damping[usize::from(norm)]))
    }
}

pub(super) struct TermScorer {
    postings: BlockSegmentPostings,
    /// There is no posting between the documents that have been asked for and this one.
    next_doc: DocId,
    norms: Norms,
    bm25: Bm25,
    impacts: Option<Arc<Impacts>>,
}

impl TermScorer {
    /// Returns `None` if the segment lacks the term. The whole query has at most about `matches`
    /// matches in it.
    pub(super) fn open(
        leaf: SegmentContext<'_>,
        term: &Term,
        bm25: &Bm25,
        matches: u32,
    ) -> Result<Option<Box<dyn ClauseScorer>>> {
        let Some(info) = term_info(leaf, term)? else {
            return Ok(None);
        };
        let field = term.field();
        let index = leaf.inverted_index(field)?;
        let postings =
            index.read_block_postings_from_terminfo(&info, IndexRecordOption::WithFreqs)?;
        let norms = norms(leaf.segment, field).map_err(index_error)?;
        let mut impacts = None;
        if info.doc_freq as usize >= POSTINGS.max(leaf.segment.max_doc() as usize / WINDOW) {
            let key = ImpactsKey {
                field,
                postings_start: info.postings_range.start,
            };
            impacts = leaf.view.derived.find::<ImpactsKey, Impacts>(&key);
            if impacts.is_none() && info.doc_freq / POSTINGS_PER_MATCH_MAX <= matches {
                impacts = Some(Impacts::compute(leaf, key, postings.clone(), &norms));
            }
        }
        Ok(Some(Box::new(TermScorer {
            next_doc: postings.doc(0),
            postings,
            norms,
            bm25: bm25.clone(),
            impacts,
        })))
    }

    #[inline]
    fn hit(&self, at: usize) -> (DocId, Score) {
        let doc = self.postings.doc(at);
        (
            doc,
            self.bm25
                .score(self.postings.freq(at), self.norms.fieldnorm_id(doc)),
        )
    }

    /// Moves to the first posting from `doc` on, and returns its index in the loaded block.
    fn seek(&mut self, doc: DocId) -> usize {
        let at = self.postings.seek(doc);
        self.next_doc = self.postings.doc(at);
        at
    }
}

impl ClauseScorer for TermScorer {
    fn cost(&self) -> u32 {
        self.postings.doc_freq()
    }

    fn max_score(&mut self, window: &Range<DocId>) -> Score {
        match &self.impacts {
            _ if self.next_doc >= window.end => NO_MATCH,
            Some(impacts) => impacts
                .max_score(window.start, |frequency, norm| {
                    self.bm25.score(frequency, norm)
                })
                .unwrap_or(NO_MATCH),
            None => self.bm25.weight,
        }
    }

    fn scan(&mut self, window: &Range<DocId>, hits: &mut Hits) -> Result<()> {
        let mut start = self.seek(window.start);
        loop {
            let docs = self.postings.docs();
            let is_within = docs.last().is_some_and(|last| *last < window.end);
            let end = if is_within {
                docs.len()
            } else {
                docs.partition_point(|doc| *doc < window.end)
            };
            hits.extend((start..end).map(|at| self.hit(at)));
            if end < POSTINGS {
                self.next_doc = docs.get(end).copied().unwrap_or(TERMINATED);
                return Ok(());
            }
            self.postings.advance();
            start = 0;
        }
    }

    fn probe(&mut self, candidates: &Candidates, hits: &mut Hits) -> Result<()> {
        let mut pending = candidates.docs();
        let mut found = [0_u8; POSTINGS];
        while let (Some(&first), Some(&last)) = (pending.first(), pending.last()) {
            let start = self.seek(first);
            if self.next_doc > last {
                break;
            }
            let docs = self.postings.docs();
            let Some(&last_posting) = docs.last() else {
                break;
            };
            let (within, later) =
                pending.split_at(pending.partition_point(|doc| *doc <= last_posting));
            let end = if last_posting <= last {
                docs.len()
            } else {
                docs.partition_point(|doc| *doc <= last)
            };
            // Each index is written, and overwritten if its document is no hit: a branch would be
            // mispredicted.
            let mut count = 0;
            if within.len() * POSTINGS_PER_SEARCH < end - start {
                for doc in within {
                    let at = if *doc == first {
                        start
                    } else {
                        docs.partition_point(|other| other < doc)
                    };
                    found[count % POSTINGS] = at as u8;
                    count += usize::from(docs[at] == *doc);
                }
            } else {
                for (at, doc) in (start..end).zip(&docs[start..end]) {
                    found[count % POSTINGS] = at as u8;
                    count += usize::from(candidates.contains(*doc));
                }
            }
            hits.extend(found[..count].iter().map(|at| self.hit(usize::from(*at))));
            pending = later;
        }
        Ok(())
    }
}

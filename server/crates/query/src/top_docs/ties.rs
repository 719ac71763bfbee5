//! Dynamic pruning when many documents tie at the minimum competitive score.
//!
//! The oldest document wins a tie, and a merged segment is not in sequence order. A pass in document order would therefore decode every
//! block with a tie until it has passed the oldest documents. Once ties prove frequent, the pass skips them instead. They are collected
//! afterwards in sequence order, which can stop at the first document that is too new.
//!
//! This is done for single terms only. The last bit of a sum of scores depends on summation order, so two passes may disagree on a tie.

use tantivy::{DocId, Score};

/// The ties that a pass over one segment has met at the current worst score.
pub(crate) struct Ties {
    /// Ties are deferred after this many.
    frequent: u32,
    score: Score,
    count: u32,
    deferred_after: Option<DocId>,
}

impl Ties {
    pub(crate) fn new(frequent: u32) -> Self {
        Ties { frequent, score: 0.0, count: 0, deferred_after: None }
    }

    /// Records a scored document, whether or not it passed the filter. `worst` is the lowest score among the top documents.
    pub(crate) fn record(&mut self, doc: DocId, score: Score, worst: Score) {
        if worst != self.score {
            *self = Ties { score: worst, ..Ties::new(self.frequent) };
        }
        self.count += u32::from(score == worst);
        if self.count >= self.frequent {
            self.deferred_after.get_or_insert(doc);
        }
    }

    /// The document after which ties are skipped, and their score.
    pub(crate) fn deferred(&self) -> Option<(DocId, Score)> {
        self.deferred_after.map(|doc| (doc, self.score))
    }
}

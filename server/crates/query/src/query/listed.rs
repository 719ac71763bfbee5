//! A scorer over matches that are known beforehand.

use std::sync::Arc;
use tantivy::query::Scorer;
use tantivy::{DocId, DocSet, Score, TERMINATED};

/// The matches of a segment with their scores, in doc id order.
pub(super) type Listed = Arc<[(DocId, Score)]>;

pub(super) struct ListedScorer {
    matches: Listed,
    at: usize,
    boost: Score,
}

impl ListedScorer {
    pub(super) fn boxed(matches: Listed, boost: Score) -> Box<dyn Scorer> {
        Box::new(ListedScorer {
            matches,
            at: 0,
            boost,
        })
    }
}

impl DocSet for ListedScorer {
    fn advance(&mut self) -> DocId {
        self.at += 1;
        self.doc()
    }

    fn doc(&self) -> DocId {
        self.matches
            .get(self.at)
            .map_or(TERMINATED, |(doc, _)| *doc)
    }

    fn size_hint(&self) -> u32 {
        self.matches.len() as u32
    }
}

impl Scorer for ListedScorer {
    fn score(&mut self) -> Score {
        self.matches
            .get(self.at)
            .map_or(0.0, |(_, score)| score * self.boost)
    }
}

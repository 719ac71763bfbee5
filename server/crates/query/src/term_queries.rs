//! tantivy's queries for a term and for a phrase, whose scorers would verify the whole dictionary of a field to look their terms up.
//!
//! Here they get a reader in which just those terms have been verified. Filters and score plans do not use these scorers.

use crate::term_lookups::inverted_index;
use std::ops::Deref;
use tantivy::query::{self as library, EnableScoring, Explanation, Query as IndexQuery, Scorer, Weight};
use tantivy::schema::IndexRecordOption;
use tantivy::{DocId, Score, SegmentReader, Term};

pub(crate) type TermQuery = OfTerms<library::TermQuery>;
pub(crate) type PhraseQuery = OfTerms<library::PhraseQuery>;

/// A query whose scorer looks up its terms, which are of one field, and no others.
#[derive(Clone)]
pub(crate) struct OfTerms<Q>(Q);

impl TermQuery {
    pub(crate) fn new(term: Term, option: IndexRecordOption) -> Self {
        OfTerms(library::TermQuery::new(term, option))
    }
}

impl PhraseQuery {
    pub(crate) fn new_with_offset(terms: Vec<(usize, Term)>) -> Self {
        OfTerms(library::PhraseQuery::new_with_offset(terms))
    }
}

impl<Q> Deref for OfTerms<Q> {
    type Target = Q;

    fn deref(&self) -> &Q {
        &self.0
    }
}

impl<Q: std::fmt::Debug> std::fmt::Debug for OfTerms<Q> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.fmt(f)
    }
}

impl<Q: IndexQuery + Clone> IndexQuery for OfTerms<Q> {
    fn weight(&self, scoring: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        let mut terms = Vec::new();
        self.0.query_terms(&mut |term, _| terms.push(term.clone()));
        Ok(Box::new(OfTermsWeight { inner: self.0.weight(scoring)?, terms }))
    }

    fn query_terms<'a>(&'a self, visitor: &mut dyn FnMut(&'a Term, bool)) {
        self.0.query_terms(visitor);
    }
}

struct OfTermsWeight {
    inner: Box<dyn Weight>,
    terms: Vec<Term>,
}

impl OfTermsWeight {
    fn with_reader<T>(&self, segment: &SegmentReader, read: impl FnOnce(&SegmentReader) -> tantivy::Result<T>) -> tantivy::Result<T> {
        let Some(first) = self.terms.first() else { return read(segment) };
        read(inverted_index(segment, first.field())?.reader_for(segment, &self.terms)?)
    }
}

impl Weight for OfTermsWeight {
    fn scorer(&self, segment: &SegmentReader, boost: Score) -> tantivy::Result<Box<dyn Scorer>> {
        self.with_reader(segment, |reader| self.inner.scorer(reader, boost))
    }

    fn explain(&self, segment: &SegmentReader, doc: DocId) -> tantivy::Result<Explanation> {
        self.with_reader(segment, |reader| self.inner.explain(reader, doc))
    }
}

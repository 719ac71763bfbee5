//! Queries for a term, a phrase and a set of terms. tantivy's scorers would verify the whole
//! dictionary of a field to look their terms up.
//!
//! Here they get a reader in which just those terms have been verified. Filters and score plans do
//! not use these scorers.

use crate::term_lookups::inverted_index;
use std::ops::Deref;
use std::sync::Arc;
use tandem_common::budget;
use tantivy::query::{
    self as library, BitSetDocSet, ConstScorer, EnableScoring, Explanation, Query as IndexQuery,
    Scorer, Weight,
};
use tantivy::schema::IndexRecordOption;
use tantivy::{
    BitSet, DocId, DocSet as _, Score, SeekDangerResult, SegmentReader, TantivyError, Term,
};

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
        Ok(Box::new(OfTermsWeight {
            inner: self.0.weight(scoring)?,
            terms,
        }))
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
    fn with_reader<T>(
        &self,
        segment: &SegmentReader,
        read: impl FnOnce(&SegmentReader) -> tantivy::Result<T>,
    ) -> tantivy::Result<T> {
        let Some(first) = self.terms.first() else {
            return read(segment);
        };
        read(inverted_index(segment, first.field())?.reader_for(segment, &self.terms)?)
    }
}

impl Weight for OfTermsWeight {
    fn scorer(&self, segment: &SegmentReader, boost: Score) -> tantivy::Result<Box<dyn Scorer>> {
        self.with_reader(segment, |reader| self.inner.scorer(reader, boost))
    }

    fn scorer_danger(
        &self,
        segment: &SegmentReader,
        target: DocId,
        boost: Score,
    ) -> tantivy::Result<(SeekDangerResult, Box<dyn Scorer>)> {
        self.with_reader(segment, |reader| {
            self.inner.scorer_danger(reader, target, boost)
        })
    }

    fn explain(&self, segment: &SegmentReader, doc: DocId) -> tantivy::Result<Explanation> {
        self.with_reader(segment, |reader| self.inner.explain(reader, doc))
    }
}

/// The documents that have any of the terms, with a constant score.
#[derive(Clone, Debug)]
pub(crate) struct TermSetQuery(Arc<[Term]>);

impl TermSetQuery {
    pub(crate) fn new(mut terms: Vec<Term>) -> Self {
        terms.sort_unstable();
        terms.dedup();
        Self(terms.into())
    }
}

impl IndexQuery for TermSetQuery {
    fn weight(&self, scoring: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        match self
            .0
            .iter()
            .map(|term| scoring.schema().get_field_entry(term.field()))
            .find(|field| !field.is_indexed())
        {
            Some(field) => Err(TantivyError::SchemaError(format!(
                "Field {:?} is not indexed.",
                field.name()
            ))),
            None => Ok(Box::new(self.clone())),
        }
    }

    fn query_terms<'a>(&'a self, visitor: &mut dyn FnMut(&'a Term, bool)) {
        self.0.iter().for_each(|term| visitor(term, false));
    }
}

impl Weight for TermSetQuery {
    fn scorer(&self, segment: &SegmentReader, boost: Score) -> tantivy::Result<Box<dyn Scorer>> {
        let mut documents = BitSet::with_max_value(segment.max_doc());
        for terms in self.0.chunk_by(|one, next| one.field() == next.field()) {
            let index = inverted_index(segment, terms[0].field())?;
            for term in terms {
                budget::spend(16);
                let Some(mut postings) =
                    index.read_block_postings(term, IndexRecordOption::Basic)?
                else {
                    continue;
                };
                while !postings.docs().is_empty() {
                    budget::tick();
                    postings
                        .docs()
                        .iter()
                        .for_each(|doc| _ = documents.insert(*doc));
                    postings.advance();
                }
            }
        }
        Ok(Box::new(ConstScorer::new(
            BitSetDocSet::from(documents),
            boost,
        )))
    }

    fn explain(&self, segment: &SegmentReader, doc: DocId) -> tantivy::Result<Explanation> {
        let mut scorer = self.scorer(segment, 1.0)?;
        match scorer.doc() <= doc && scorer.seek(doc) == doc {
            true => Ok(Explanation::new("TermSetQuery", 1.0)),
            false => Err(TantivyError::InvalidArgument(format!(
                "document [{doc}] does not match"
            ))),
        }
    }
}

//! Matches a phrase in two phases: postings give the documents that have all its words, and positions are read only in those.

use super::matcher::Matcher;
use super::{Filter, SegmentContext};
use crate::query::positional::{ExactPhrase, PositionalQuery, Verifier};
use std::sync::Arc;
use tandem_common::Result;
use tandem_index::columns::{BLOCK, BlockBits, set_bits};
use tantivy::query::{PhraseQuery, Query as IndexQuery};
use tantivy::{DocId, Term};

pub(crate) enum Phrase {
    /// Terms at consecutive positions.
    Exact(Vec<Term>),
    /// A phrase with slop, gaps or alternatives.
    Positional(Box<PositionalQuery>),
}

impl Phrase {
    /// If `query` is a phrase, returns it with the filter for the documents that have all its words.
    pub(crate) fn with_words(query: &dyn IndexQuery) -> Option<(Phrase, Filter)> {
        let filters = |terms: &[Term]| terms.iter().cloned().map(Filter::Term).collect::<Vec<_>>();
        if let Some(exact) = query.downcast_ref::<PhraseQuery>() {
            let terms = exact.phrase_terms();
            let words = Filter::Every(filters(&terms));
            return Some((Phrase::Exact(terms), words));
        }
        let positional = query.downcast_ref::<PositionalQuery>()?;
        let (slots, _) = positional.phrase()?;
        let words = Filter::Every(slots.into_iter().map(|(_, terms)| Filter::Any(filters(terms))).collect());
        Some((Phrase::Positional(Box::new(positional.clone())), words))
    }

    fn verifier(&self, leaf: SegmentContext<'_>) -> Result<Verifier> {
        match self {
            Phrase::Exact(terms) => {
                let mut phrase = ExactPhrase::open(leaf, terms)?;
                Ok(Box::new(move |doc| (phrase.frequency(doc) > 0).then_some(1.0)))
            }
            Phrase::Positional(query) => query.verifier(leaf.segment, 1.0),
        }
    }
}

pub(super) struct VerifiedPhrase<'s> {
    phrase: Arc<Phrase>,
    words: Box<dyn Matcher + 's>,
    leaf: SegmentContext<'s>,
    /// It is opened for the first candidate, and again for one before `next_doc`.
    verifier: Option<Verifier>,
    next_doc: DocId,
}

impl<'s> VerifiedPhrase<'s> {
    pub(super) fn new(phrase: &Arc<Phrase>, words: Box<dyn Matcher + 's>, leaf: SegmentContext<'s>) -> Self {
        VerifiedPhrase { phrase: Arc::clone(phrase), words, leaf, verifier: None, next_doc: 0 }
    }
}

impl Matcher for VerifiedPhrase<'_> {
    fn keep(&mut self, block: usize, bits: &mut BlockBits) -> Result<()> {
        self.words.keep(block, bits)?;
        let candidates = std::mem::take(bits);
        for at in set_bits(&candidates) {
            let doc = (block * BLOCK + at) as DocId;
            if self.verifier.is_none() || doc < self.next_doc {
                self.verifier = Some(self.phrase.verifier(self.leaf)?);
            }
            self.next_doc = doc + 1;
            let score = self.verifier.as_mut().and_then(|verify| verify(doc));
            bits[at / 64] |= u64::from(score.is_some()) << (at % 64);
        }
        Ok(())
    }

    fn next(&mut self, block: usize) -> usize {
        self.words.next(block)
    }

    fn most(&self) -> u32 {
        self.words.most()
    }
}

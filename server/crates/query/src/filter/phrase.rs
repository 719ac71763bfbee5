//! Matches a phrase in two phases: postings give the documents that have all its words, and
//! positions are read only in those.

use super::matcher::Matcher;
use super::{Filter, SegmentContext};
use crate::query::positional::{ExactPhrase, PositionalQuery, Verifier};
use crate::term_queries::PhraseQuery;
use std::sync::Arc;
use tandem_common::Result;
use tandem_index::columns::{BLOCK, BlockBits, first_bits, set_bits};
use tantivy::query::Query as IndexQuery;
use tantivy::{DocId, Term};

/// Each request for an earlier block skips through the postings from their start. After this many,
/// the blocks are verified in order.
const REWINDS_MAX: usize = 256;

pub(crate) enum Phrase {
    /// Terms at consecutive positions.
    Exact(Vec<Term>),
    /// A phrase with slop, gaps or alternatives.
    Positional(Box<PositionalQuery>),
}

impl Phrase {
    /// If `query` is a phrase, returns it with the filter for the documents that have all its
    /// words.
    pub(crate) fn with_words(query: &dyn IndexQuery) -> Option<(Phrase, Filter)> {
        let filters = |terms: &[Term]| terms.iter().cloned().map(Filter::Term).collect::<Vec<_>>();
        if let Some(exact) = query.downcast_ref::<PhraseQuery>() {
            let terms = exact.phrase_terms();
            let words = Filter::Every(filters(&terms));
            return Some((Phrase::Exact(terms), words));
        }
        let positional = query.downcast_ref::<PositionalQuery>()?;
        let (slots, _) = positional.phrase()?;
        let words = Filter::Every(
            slots
                .into_iter()
                .map(|(_, terms)| Filter::Any(filters(terms)))
                .collect(),
        );
        Some((Phrase::Positional(Box::new(positional.clone())), words))
    }

    fn verifier(&self, leaf: SegmentContext<'_>) -> Result<Verifier> {
        match self {
            Phrase::Exact(terms) => {
                let mut phrase = ExactPhrase::open(leaf, terms)?;
                Ok(Box::new(move |doc| {
                    (phrase.frequency(doc) > 0).then_some(1.0)
                }))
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
    last_block: usize,
    rewinds: usize,
    /// The matches of the first blocks, after too many rewinds.
    verified: Vec<BlockBits>,
}

impl<'s> VerifiedPhrase<'s> {
    pub(super) fn new(
        phrase: &Arc<Phrase>,
        words: Box<dyn Matcher + 's>,
        leaf: SegmentContext<'s>,
    ) -> Self {
        VerifiedPhrase {
            phrase: Arc::clone(phrase),
            words,
            leaf,
            verifier: None,
            next_doc: 0,
            last_block: 0,
            rewinds: 0,
            verified: Vec::new(),
        }
    }

    fn verify(&mut self, block: usize, bits: &mut BlockBits) -> Result<()> {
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
}

impl Matcher for VerifiedPhrase<'_> {
    fn keep(&mut self, block: usize, bits: &mut BlockBits) -> Result<()> {
        self.rewinds += usize::from(block < self.last_block);
        self.last_block = block;
        if self.rewinds <= REWINDS_MAX {
            return self.verify(block, bits);
        }
        for next in self.verified.len()..=block {
            let mut found =
                first_bits((self.leaf.segment.max_doc() as usize).saturating_sub(next * BLOCK));
            self.verify(next, &mut found)?;
            self.verified.push(found);
        }
        bits.iter_mut()
            .zip(self.verified[block])
            .for_each(|(bits, found)| *bits &= found);
        Ok(())
    }

    fn next(&mut self, block: usize) -> usize {
        if self.rewinds <= REWINDS_MAX {
            self.words.next(block)
        } else {
            block
        }
    }

    fn is_costly(&self) -> bool {
        true
    }

    fn most(&self) -> u32 {
        self.words.most()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::filter::Order;
    use crate::tests::fast_paths::{Random, shard};

    #[test]
    fn a_phrase_has_the_same_matches_however_often_it_is_rewound() {
        let shard = shard(&mut Random(3), 4_000);
        let leaf = SegmentContext::all(&shard)
            .max_by_key(|leaf| leaf.segment.max_doc())
            .unwrap();
        let field = shard.schema.tantivy().get_field("text").unwrap();
        let query = PhraseQuery::new_with_offset(
            ["fox", "dog", "owl"]
                .map(|word| Term::from_field_text(field, word))
                .into_iter()
                .enumerate()
                .collect(),
        );
        let mut matches = Filter::of(&shard, &query)
            .unwrap()
            .open(leaf, Order::Any)
            .unwrap();
        let expected = [0, 1].map(|block| matches.block(block).unwrap());
        assert_ne!(expected, [BlockBits::default(); 2]);
        for _ in 0..REWINDS_MAX + 2 {
            assert_eq!([0, 1].map(|block| matches.block(block).unwrap()), expected);
        }
    }
}

//! Finds the top docs for a disjunction of terms.
//!
//! With frequent terms, nearly every window of documents has a competitive one, so skipping costs more than it saves. Instead, the scores
//! of a window are summed in an array, term at a time, rarest term first. Once the most frequent term alone cannot reach the minimum
//! competitive score, it only adds to documents that other terms have matched.

use super::collect::Best;
use super::filter::SegmentContext;
use super::patience::Patience;
use super::query::{Boosted, FieldScored};
use super::scored::{Admitted, Sequence};
use super::sort_keys::index_error;
use crate::shard::searcher::ShardSearcher;
use tandem_common::Result;
use tantivy::fieldnorm::FieldNormReader;
use tantivy::postings::BlockSegmentPostings;
use tantivy::query::{Bm25Weight, BooleanQuery, Occur, Query as IndexQuery, TermQuery};
use tantivy::schema::IndexRecordOption;
use tantivy::{DocId, Score, SegmentReader, Term};

/// The number of documents in a scoring window.
const STRETCH: usize = 4_096;

/// If one term is this many times rarer than another, skipping along its postings is faster.
const RARER: u32 = 64;

/// How many postings a full block has.
const POSTINGS: usize = 128;

/// A disjunction of terms on one field.
pub(super) struct Words(Vec<(Term, Bm25Weight)>);

impl Words {
    /// Returns `None` unless `query` is such a disjunction.
    ///
    /// # Errors
    /// An index that cannot be read.
    pub(super) fn of(shard: &ShardSearcher, query: &dyn IndexQuery) -> Result<Option<Words>> {
        let Some(field) = query.downcast_ref::<FieldScored>() else { return Ok(None) };
        let Some(boolean) = field.inner.downcast_ref::<BooleanQuery>() else { return Ok(None) };
        if boolean.clauses().len() < 2 || boolean.get_minimum_number_should_match() > 1 {
            return Ok(None);
        }
        let mut words = Vec::with_capacity(boolean.clauses().len());
        for (occur, clause) in boolean.clauses() {
            let boosted = clause.downcast_ref::<Boosted>().filter(|_| *occur == Occur::Should);
            let Some((term, boost)) = boosted.and_then(|word| Some((word.inner.downcast_ref::<TermQuery>()?.term(), word.boost))) else {
                return Ok(None);
            };
            let weight = Bm25Weight::for_terms(&field.statistics(&shard.searcher), std::slice::from_ref(term)).map_err(index_error)?;
            words.push((term.clone(), weight.boost_by(boost)));
        }
        Ok(Some(Words(words)))
    }

    /// Opens the postings of the terms in a segment. Returns `None` if tantivy's scorer would be faster.
    ///
    /// # Errors
    /// An index that cannot be read.
    pub(super) fn open(&self, segment: &SegmentReader) -> Result<Option<WordLists>> {
        let mut lists = Vec::with_capacity(self.0.len());
        let Some(field) = self.0.first().map(|(term, _)| term.field()) else { return Ok(None) };
        let index = segment.inverted_index(field).map_err(index_error)?;
        for (term, weight) in &self.0 {
            if let Some(info) = index.get_term_info(term)? {
                let postings = index.read_block_postings_from_terminfo(&info, IndexRecordOption::WithFreqs)?;
                lists.push(WordList {
                    postings,
                    at: 0,
                    once: std::array::from_fn(|length| weight.score(length as u8, 1)),
                    weight: weight.clone(),
                });
            }
        }
        lists.sort_by_key(|list| list.postings.doc_freq());
        let frequency = |list: Option<&WordList>| list.map_or(0, |list| list.postings.doc_freq());
        if lists.len() < 2 || frequency(lists.last()) / RARER > frequency(lists.first()) {
            return Ok(None);
        }
        let lengths = segment.fieldnorms_readers().get_field(field).map_err(index_error)?;
        Ok(Some(WordLists { lists, lengths: lengths.unwrap_or_else(|| FieldNormReader::constant(segment.max_doc(), 1)) }))
    }
}

/// The postings of several terms in one segment, rarest term first.
pub(super) struct WordLists {
    lists: Vec<WordList>,
    lengths: FieldNormReader,
}

struct WordList {
    postings: BlockSegmentPostings,
    /// The index of the next posting in the loaded block.
    at: usize,
    weight: Bm25Weight,
    /// The score for a term frequency of 1, by fieldnorm id.
    once: [Score; 256],
}

impl WordLists {
    /// # Errors
    /// An index that cannot be read.
    pub(super) fn find(
        &mut self,
        place: SegmentContext<'_>,
        best: &mut Best,
        sequence: &mut Sequence<'_>,
        admitted: &mut Admitted<'_>,
        patience: &Patience<'_>,
    ) -> Result<()> {
        let mut scores = vec![0.0; STRETCH];
        let mut wanted = best.score_wanted(sequence.lowest());
        for first in (0..place.segment.max_doc()).step_by(STRETCH) {
            if patience.ends() {
                break;
            }
            if let Some((most_frequent, others)) = self.lists.split_last_mut() {
                others.iter_mut().for_each(|list| list.add(first, &mut scores, &self.lengths, None));
                most_frequent.add(first, &mut scores, &self.lengths, Some(wanted));
            }
            for (part, some) in scores.chunks(64).enumerate() {
                // `fold` instead of `any`, because an early exit prevents vectorization.
                let least = wanted.max(0.0);
                if !some.iter().fold(false, |found, score| found | (*score > least)) {
                    continue;
                }
                for (at, score) in some.iter().enumerate().filter(|(_, score)| **score > 0.0) {
                    let doc = first + u32::try_from(part * 64 + at).unwrap_or(0);
                    if *score > wanted && admitted.has(doc)? {
                        let seq_no = sequence.seq_no(doc);
                        best.offer_scored(seq_no, (place.ord, doc, *score));
                        wanted = best.score_wanted(sequence.lowest_behind(doc, seq_no));
                    }
                }
            }
            scores.fill(0.0);
        }
        Ok(())
    }
}

impl WordList {
    /// Adds this term's scores to the window `scores`, which starts at doc id `first`. In blocks whose maximum score does not exceed
    /// `alone`, adds only to documents that already have a score.
    fn add(&mut self, first: DocId, scores: &mut [Score], lengths: &FieldNormReader, alone: Option<Score>) {
        loop {
            let only_others = alone.is_some_and(|wanted| self.postings.block_max_score(lengths, &self.weight) <= wanted);
            let docs = self.postings.docs();
            for doc in docs.get(self.at..).unwrap_or_default() {
                let Some(score) = scores.get_mut((doc - first) as usize) else { return };
                if !only_others || *score > 0.0 {
                    let length = lengths.fieldnorm_id(*doc);
                    *score += match self.postings.freq(self.at) {
                        1 => self.once.get(usize::from(length)).copied().unwrap_or(0.0),
                        frequency => self.weight.score(length, frequency),
                    };
                }
                self.at += 1;
            }
            if docs.len() < POSTINGS {
                return;
            }
            self.postings.advance();
            self.at = 0;
        }
    }
}

//! Finds the top docs for a disjunction of terms, which may span fields and contain `dis_max`.
//!
//! With frequent terms, nearly every window of documents has a competitive one, so skipping costs more than it saves. Instead, the scores
//! of a window are summed in an array, term at a time, rarest term first. Once the most frequent term alone cannot reach the minimum
//! competitive score, it only adds to documents that other terms have matched.

use super::block_maxima::{lowered, share_of_field};
use super::collect::Best;
use super::scored::{Admitted, Sequence};
use crate::deadline::Deadline;
use crate::filter::SegmentContext;
use crate::query::{Boosted, DisMax, FieldScored};
use crate::sort::keys::index_error;
use tandem_common::Result;
use tandem_index::searcher::ShardSearcher;
use tandem_mapping::FieldType;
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

/// With `dis_max`, or one term whose block maxima are inexact, windows are faster if there is at least one posting per this many documents.
const DOCUMENTS_PER_POSTING: u64 = 64;

/// A disjunction of terms with positive scores.
pub(crate) enum Words {
    /// A term, with the average length of its field.
    Word(Term, Bm25Weight, Score),
    /// Scores its best clause, plus the tie breaker times the others. A sum has the tie breaker 1.
    Group(Vec<Words>, Score),
}

impl Words {
    /// Returns `None` unless `query` is such a disjunction.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(crate) fn of(shard: &ShardSearcher, query: &dyn IndexQuery) -> Result<Option<Words>> {
        Self::within(shard, query, None, 1.0)
    }

    fn within(shard: &ShardSearcher, query: &dyn IndexQuery, field: Option<&FieldScored>, boost: Score) -> Result<Option<Words>> {
        if let Some(field) = query.downcast_ref::<FieldScored>() {
            return Self::within(shard, &*field.inner, Some(field), boost);
        }
        if let Some(boosted) = query.downcast_ref::<Boosted>().filter(|boosted| boost * boosted.boost > 0.0) {
            return Self::within(shard, &*boosted.inner, field, boost * boosted.boost);
        }
        if let (Some(word), Some(field)) = (query.downcast_ref::<TermQuery>(), field) {
            let name = shard.schema.path(word.term().field());
            // Other fields are scored without term frequencies, or have no block maxima.
            if !shard
                .schema
                .mapping()
                .field(name)
                .is_some_and(|(_, leaf)| leaf.field_type.is_text() && leaf.field_type != FieldType::MatchOnlyText)
            {
                return Ok(None);
            }
            let weight = Bm25Weight::for_terms(&field.statistics(&shard.searcher), std::slice::from_ref(word.term()))
                .map_err(index_error)?
                .boost_by(boost);
            return Ok(Some(Words::Word(word.term().clone(), weight, field.average_length())));
        }
        let is_union = |boolean: &BooleanQuery| {
            boolean.get_minimum_number_should_match() <= 1 && boolean.clauses().iter().all(|(occur, _)| *occur == Occur::Should)
        };
        let (clauses, tie_breaker): (Vec<&dyn IndexQuery>, _) = match (query.downcast_ref::<BooleanQuery>(), query.downcast_ref::<DisMax>())
        {
            (Some(boolean), _) if is_union(boolean) => (boolean.clauses().iter().map(|(_, clause)| &**clause).collect(), 1.0),
            (_, Some(best)) if best.tie_breaker >= 0.0 => (best.clauses.iter().map(|clause| &**clause).collect(), best.tie_breaker),
            _ => return Ok(None),
        };
        let clauses: Option<Vec<Words>> =
            clauses.into_iter().map(|clause| Self::within(shard, clause, field, boost)).collect::<Result<_>>()?;
        Ok(clauses.map(|clauses| Words::Group(clauses, tie_breaker)))
    }

    /// Opens the postings of the terms in a segment. Returns `None` if tantivy's scorer would be faster.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(crate) fn open(&self, segment: &SegmentReader) -> Result<Option<WordLists>> {
        let mut sum = WordLists::default();
        let postings = self.open_into(segment, &mut sum)?;
        sum.lists.sort_by_key(|list| list.postings.doc_freq());
        let pays_off = match sum.lists.as_slice() {
            _ if !sum.maxima.is_empty() => postings * DOCUMENTS_PER_POSTING >= u64::from(segment.max_doc()),
            [only] => only.share < 1.0 && postings * DOCUMENTS_PER_POSTING >= u64::from(segment.max_doc()),
            [rarest, .., most_frequent] => most_frequent.postings.doc_freq() / RARER <= rarest.postings.doc_freq(),
            [] => false,
        };
        Ok(pays_off.then_some(sum))
    }

    /// Returns the number of postings.
    fn open_into(&self, segment: &SegmentReader, sum: &mut WordLists) -> Result<u64> {
        match self {
            Words::Word(term, weight, average) => {
                let index = segment.inverted_index(term.field()).map_err(index_error)?;
                let Some(info) = index.get_term_info(term)? else { return Ok(0) };
                let lengths = segment.fieldnorms_readers().get_field(term.field()).map_err(index_error)?;
                sum.lists.push(WordList {
                    postings: index.read_block_postings_from_terminfo(&info, IndexRecordOption::WithFreqs)?,
                    at: 0,
                    share: share_of_field(segment, term.field(), *average)?,
                    lengths: lengths.unwrap_or_else(|| FieldNormReader::constant(segment.max_doc(), 1)),
                    once: std::array::from_fn(|length| weight.score(length as u8, 1)),
                    weight: weight.clone(),
                });
                Ok(info.doc_freq.into())
            }
            Words::Group(clauses, 1.0) => clauses.iter().map(|clause| clause.open_into(segment, sum)).sum(),
            Words::Group(clauses, tie_breaker) => {
                let mut opened: Vec<WordLists> = clauses.iter().map(|_| WordLists::default()).collect();
                let postings = clauses.iter().zip(&mut opened).map(|(clause, sum)| clause.open_into(segment, sum)).sum();
                opened.retain(|sum| !sum.lists.is_empty() || !sum.maxima.is_empty());
                sum.maxima.push(Maximum { clauses: opened, tie_breaker: *tie_breaker, windows: Default::default() });
                postings
            }
        }
    }
}

/// The postings of clauses whose scores add up, in one segment.
#[derive(Default)]
pub(crate) struct WordLists {
    lists: Vec<WordList>,
    maxima: Vec<Maximum>,
}

/// A `dis_max` in one segment.
struct Maximum {
    clauses: Vec<WordLists>,
    tie_breaker: Score,
    /// The scores of the current clause, their maximum and their sum. All are 0 between windows.
    windows: [Vec<Score>; 3],
}

impl Maximum {
    fn add(&mut self, first: DocId, scores: &mut [Score]) {
        self.windows.iter_mut().for_each(|window| window.resize(STRETCH, 0.0));
        let [own, best, sum] = &mut self.windows;
        for clause in &mut self.clauses {
            clause.add(first, own, None);
            for ((own, best), sum) in own.iter_mut().zip(&mut *best).zip(&mut *sum) {
                (*best, *sum, *own) = (best.max(*own), *sum + *own, 0.0);
            }
        }
        for ((score, best), sum) in scores.iter_mut().zip(best).zip(sum) {
            *score += *best + (*sum - *best) * self.tie_breaker;
            (*best, *sum) = (0.0, 0.0);
        }
    }
}

struct WordList {
    postings: BlockSegmentPostings,
    /// The index of the next posting in the loaded block.
    at: usize,
    /// See [`super::block_maxima`].
    share: Score,
    lengths: FieldNormReader,
    weight: Bm25Weight,
    /// The score for a term frequency of 1, by fieldnorm id.
    once: [Score; 256],
}

impl WordLists {
    /// As [`WordList::add`]. Only the last list can know that no other term will add to a document.
    fn add(&mut self, first: DocId, scores: &mut [Score], alone: Option<Score>) -> bool {
        self.maxima.iter_mut().for_each(|maximum| maximum.add(first, scores));
        let mut has_scores = !self.maxima.is_empty();
        if let Some((last, others)) = self.lists.split_last_mut() {
            others.iter_mut().for_each(|list| has_scores |= list.add(first, scores, None, has_scores));
            has_scores |= last.add(first, scores, alone, has_scores);
        }
        has_scores
    }

    /// # Errors
    /// The index cannot be read.
    pub(crate) fn find(
        &mut self,
        leaf: SegmentContext<'_>,
        best: &mut Best,
        sequence: &mut Sequence<'_>,
        admitted: &mut Admitted<'_>,
        deadline: &Deadline,
    ) -> Result<()> {
        let mut scores = vec![0.0; STRETCH];
        let mut wanted = best.score_wanted(sequence.lowest());
        for first in (0..leaf.segment.max_doc()).step_by(STRETCH) {
            if deadline.ends() {
                break;
            }
            if !self.add(first, &mut scores, Some(wanted)) {
                continue;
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
                        best.offer_scored(seq_no, (leaf.ord, doc, *score));
                        wanted = best.score_wanted(sequence.lowest_after(doc, seq_no));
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
    /// `alone`, adds only to documents that already have a score, of which there are none unless `has_scores`. Returns whether it may have
    /// added any.
    fn add(&mut self, first: DocId, scores: &mut [Score], alone: Option<Score>, has_scores: bool) -> bool {
        let mut has_added = false;
        loop {
            let only_others = alone.is_some_and(|wanted| self.stays_at_or_below(wanted));
            let docs = self.postings.docs();
            if only_others && !has_scores {
                self.at = docs.partition_point(|doc| *doc < first + scores.len() as DocId);
            }
            for doc in docs.get(self.at..).unwrap_or_default() {
                let Some(score) = scores.get_mut((doc - first) as usize) else { return has_added };
                if !only_others || *score > 0.0 {
                    let length = self.lengths.fieldnorm_id(*doc);
                    *score += match self.postings.freq(self.at) {
                        1 => self.once.get(usize::from(length)).copied().unwrap_or(0.0),
                        frequency => self.weight.score(length, frequency),
                    };
                    has_added = true;
                }
                self.at += 1;
            }
            if docs.len() < POSTINGS {
                return has_added;
            }
            self.postings.advance();
            self.at = 0;
        }
    }

    /// Whether no document of the loaded block scores above `wanted`.
    fn stays_at_or_below(&mut self, wanted: Score) -> bool {
        let stored = self.postings.block_max_score(&self.lengths, &self.weight);
        if self.share == 0.0 || stored > wanted {
            return false;
        }
        // Among equal frequencies the shortest document is the best, whatever the average length.
        let frequencies = self.postings.freqs();
        stored <= lowered(wanted, self.share) || frequencies.iter().fold(true, |are_equal, one| are_equal & (*one == frequencies[0]))
    }
}

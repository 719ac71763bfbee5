//! Finds the top docs by score without scoring most other matches.
//!
//! A query is split into a scoring part and filters. The more selective side leads the iteration, and the other is checked only on its
//! matches. When the scoring part leads, dynamic pruning skips documents that cannot reach the minimum competitive score.

use super::block_maxima::{lowered, share_of_query};
use super::collect::Best;
use super::ties::Ties;
use super::words::Words;
use crate::deadline::Deadline;
use crate::filter::{Filter, Matches, NO_BLOCK, Order, Segment, SegmentContext, are_rare};
use crate::query::scoring::FeatureQuery;
use crate::query::{Boosted, Constant, matching};
use crate::sort::key_reader::key_of_score;
use crate::sort::keys::index_error;
use std::sync::Arc;
use tandem_common::Result;
use tandem_index::columns::{BLOCK, BlockBits, NumberColumn, Run, seq_no_of, set_bits};
use tandem_index::searcher::ShardSearcher;
use tantivy::fastfield::AliveBitSet;
use tantivy::query::{AllQuery, BooleanQuery, EnableScoring, Occur, Query as IndexQuery, TermQuery, Weight};
use tantivy::{DocId, DocSet, Score, TERMINATED};

/// A filter leads if fewer than one in this many documents match.
const SELECTIVE: u64 = 16;

/// A query split into its scoring part and its filters.
pub(crate) struct SplitQuery {
    scored: Box<dyn IndexQuery>,
    /// The non-scoring clauses.
    filter: Option<Filter>,
    /// Whether every match of the query also matches the scoring part.
    all_scored: bool,
}

impl SplitQuery {
    /// # Errors
    /// A query that does not fit the index.
    pub(crate) fn of(shard: &ShardSearcher, query: &dyn IndexQuery) -> Result<SplitQuery> {
        let whole = |query: &dyn IndexQuery| SplitQuery { scored: query.box_clone(), filter: None, all_scored: true };
        let Some(boolean) = query.downcast_ref::<BooleanQuery>() else { return Ok(whole(query)) };
        let is_filter = |occur: Occur, clause: &dyn IndexQuery| match occur {
            Occur::MustNot => true,
            Occur::Must => clause.downcast_ref::<Constant>().is_some_and(|constant| constant.score == 0.0),
            Occur::Should => false,
        };
        let (filters, mut scored): (Vec<_>, Vec<_>) = boolean
            .clauses()
            .iter()
            .map(|(occur, clause)| (*occur, clause.box_clone()))
            .partition(|(occur, clause)| is_filter(*occur, &**clause));
        if filters.is_empty() || scored.is_empty() {
            return Ok(whole(query));
        }
        let wanted = boolean.get_minimum_number_should_match();
        let has_must = filters.iter().chain(&scored).any(|(occur, _)| *occur == Occur::Must);
        let all_scored = wanted > 0 || !has_must || scored.iter().any(|(occur, _)| *occur == Occur::Must);
        let mut required = filters;
        required.push((Occur::Must, Box::new(AllQuery)));
        let filter = Filter::of(shard, &BooleanQuery::new(required))?;
        let scored = match scored.len() {
            1 => scored.remove(0).1,
            _ => Box::new(BooleanQuery::with_minimum_required_clauses(scored, wanted)),
        };
        Ok(SplitQuery { scored, filter: Some(filter), all_scored })
    }

    /// Returns whether the filter should lead: matches are few, or the scoring part is optional and would miss some. `total` is the exact
    /// match count, if known.
    pub(crate) fn filter_should_lead(&self, segments: &mut [Segment<'_>], total: Option<u64>) -> Result<bool> {
        if self.filter.is_none() {
            return Ok(false);
        }
        Ok(!self.all_scored || are_rare(segments, total, SELECTIVE)?)
    }
}

/// Collects the top docs across segments.
pub(crate) struct Scored<'p> {
    split: &'p SplitQuery,
    weight: Box<dyn Weight>,
    words: Option<Words>,
    pub(crate) best: Best,
    deadline: &'p Deadline,
}

impl<'p> Scored<'p> {
    /// # Errors
    /// A query that does not fit the index.
    pub(crate) fn new(shard: &ShardSearcher, split: &'p SplitQuery, limit: usize, deadline: &'p Deadline) -> Result<Self> {
        let scoring = EnableScoring::enabled_from_searcher(&shard.searcher);
        let weight = split.scored.weight(scoring).map_err(index_error)?;
        Ok(Scored { split, weight, words: Words::of(shard, &*split.scored)?, best: Best::new(limit), deadline })
    }

    /// Scores every match of the segment, with the filter leading.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(crate) fn among(&mut self, segment: &mut Segment<'_>) -> Result<()> {
        let leaf = segment.leaf;
        let sequence = Sequence::open(leaf)?;
        let mut scorer = self.weight.scorer(leaf.segment, 1.0).map_err(index_error)?;
        let matches = segment.matches()?;
        let mut block = matches.next(0);
        while block != NO_BLOCK && !self.deadline.ends() {
            for at in set_bits(&matches.block(block)?) {
                let doc = u32::try_from(block * BLOCK + at).unwrap_or(TERMINATED);
                let reached = if scorer.doc() < doc { scorer.seek(doc) } else { scorer.doc() };
                let score = if reached == doc { scorer.score() } else { 0.0 };
                self.best.offer_scored(sequence.seq_no(doc), (leaf.ord, doc, score));
            }
            block = matches.next(block + 1);
        }
        Ok(())
    }

    /// Lets the scoring part lead: finds competitive documents, then checks them against the filter.
    ///
    /// # Errors
    /// The index cannot be read.
    pub(crate) fn leading(&mut self, leaf: SegmentContext<'_>) -> Result<()> {
        let mut admitted = Admitted::new(leaf, self.split.filter.as_ref())?;
        let mut sequence = Sequence::open(leaf)?;
        if let Some(words) = &self.words
            && let Some(mut lists) = words.open(leaf.segment)?
        {
            return lists.find(leaf, &mut self.best, &mut sequence, &mut admitted, self.deadline);
        }
        let floor = self.floor(leaf, &mut admitted)?;
        let (best, deadline) = (&mut self.best, self.deadline);
        let share = share_of_query(leaf.segment, &*self.split.scored)?;
        // Without exact maxima no block of ties can be skipped.
        let defers_ties = share == 1.0 && sequence.runs.is_some() && matching(&*self.split.scored).is::<TermQuery>();
        let at_first = best.score_wanted(sequence.lowest()).max(floor);
        let (mut wanted, mut failed, mut ties) = (at_first, None, Ties::new(leaf.shard.thresholds.frequent_ties));
        let mut callback = |doc: DocId, score: Score| {
            match if score > wanted { admitted.has(doc) } else { Ok(false) } {
                Ok(true) => {
                    let seq_no = sequence.seq_no(doc);
                    best.offer_scored(seq_no, (leaf.ord, doc, score));
                    wanted = best.score_wanted(sequence.lowest_after(doc, seq_no)).max(floor);
                }
                Ok(false) => {}
                Err(error) => failed = Some(error),
            }
            if defers_ties {
                ties.record(doc, score, best.score_wanted(i64::MAX));
                wanted = ties.deferred().map_or(wanted, |(_, tied)| tied);
            }
            // An infinite threshold prunes all remaining documents, which ends the pass.
            if failed.is_some() || (doc.is_multiple_of(64) && deadline.ends()) { Score::INFINITY } else { lowered(wanted, share) }
        };
        self.weight.for_each_pruning(lowered(at_first, share), leaf.segment, &mut callback).map_err(index_error)?;
        failed.map_or_else(|| self.collect_ties(leaf, &ties, &sequence, &mut admitted), Err)
    }

    /// Uses the best block of a feature query to find a score that all top docs exceed. Without this initial threshold, nothing would be
    /// pruned when scores rise with the doc id, as recency scores do.
    fn floor(&self, leaf: SegmentContext<'_>, admitted: &mut Admitted<'_>) -> Result<Score> {
        let scored = &*self.split.scored;
        let feature = scored.downcast_ref::<Boosted>().map_or(scored, |boosted| &*boosted.inner).downcast_ref::<FeatureQuery>();
        let Some(first) = feature.map(|feature| feature.best_block(leaf.segment)).transpose()?.flatten() else {
            return Ok(Score::NEG_INFINITY);
        };
        let mut sample = Best::new(self.best.limit());
        let mut scorer = self.weight.scorer(leaf.segment, 1.0).map_err(index_error)?;
        let mut doc = scorer.seek(first.max(scorer.doc()));
        while doc < first + BLOCK as DocId {
            if admitted.has(doc)? {
                sample.offer_scored(0, (leaf.ord, doc, scorer.score()));
            }
            doc = scorer.advance();
        }
        Ok(sample.score_wanted(i64::MIN))
    }

    /// Collects the ties that pruning has skipped, oldest first.
    fn collect_ties(&mut self, leaf: SegmentContext<'_>, ties: &Ties, sequence: &Sequence<'_>, admitted: &mut Admitted<'_>) -> Result<()> {
        let Some((after, tied)) = ties.deferred() else { return Ok(()) };
        let key = !key_of_score(tied);
        let mut runs: Vec<&Run> = sequence.runs.unwrap_or_default().iter().filter(|run| run.end > after).collect();
        runs.sort_by_key(|run| run.seq_no);
        for run in runs {
            if self.best.refuses_from(key, run.seq_no) {
                break;
            }
            let mut scorer = self.weight.scorer(leaf.segment, 1.0).map_err(index_error)?;
            let mut doc = scorer.seek(run.start.max(after + 1).max(scorer.doc()));
            while doc < run.end && !(doc.is_multiple_of(64) && self.deadline.ends()) {
                let score = scorer.score();
                if score == tied {
                    let seq_no = sequence.seq_no(doc);
                    if self.best.refuses_from(key, seq_no) {
                        break;
                    }
                    if admitted.has(doc)? {
                        self.best.offer_scored(seq_no, (leaf.ord, doc, score));
                    }
                }
                doc = scorer.advance();
            }
        }
        Ok(())
    }
}

/// The documents of a segment that are live and pass the filter.
pub(crate) struct Admitted<'s> {
    matches: Option<Matches<'s>>,
    alive: Option<&'s AliveBitSet>,
    block: usize,
    bits: BlockBits,
}

impl<'s> Admitted<'s> {
    fn new(leaf: SegmentContext<'s>, filter: Option<&Filter>) -> Result<Self> {
        let matches = filter.map(|filter| filter.open(leaf, Order::Any)).transpose()?;
        Ok(Admitted { matches, alive: leaf.segment.alive_bitset(), block: NO_BLOCK, bits: [0; BLOCK / 64] })
    }

    /// # Errors
    /// The index cannot be read.
    pub(crate) fn has(&mut self, doc: DocId) -> Result<bool> {
        let Some(matches) = &mut self.matches else { return Ok(self.alive.is_none_or(|alive| alive.is_alive(doc))) };
        let (block, at) = (doc as usize / BLOCK, doc as usize % BLOCK);
        if block != self.block {
            self.bits = matches.block(block)?;
            self.block = block;
        }
        Ok(self.bits.get(at / 64).is_some_and(|word| word >> (at % 64) & 1 == 1))
    }
}

/// The sequence numbers of a segment's documents.
pub(crate) struct Sequence<'s> {
    seq_nos: Option<Arc<NumberColumn>>,
    runs: Option<&'s [Run]>,
    /// For each run, the lowest sequence number of all later runs.
    behind: Vec<i64>,
    /// The index of the current run.
    at: usize,
}

impl<'s> Sequence<'s> {
    fn open(leaf: SegmentContext<'s>) -> Result<Self> {
        let runs = leaf.view.runs(leaf.segment)?;
        let mut lowest = i64::MAX;
        let mut behind = Vec::new();
        for run in runs.unwrap_or_default().iter().rev() {
            behind.push(lowest);
            lowest = run.seq_no.min(lowest);
        }
        behind.reverse();
        Ok(Sequence { seq_nos: leaf.view.numbers(leaf.segment, "_seq_no")?, runs, behind, at: 0 })
    }

    pub(crate) fn seq_no(&self, doc: DocId) -> i64 {
        seq_no_of(self.seq_nos.as_deref(), doc)
    }

    /// Returns a lower bound on the sequence numbers in the segment.
    pub(crate) fn lowest(&self) -> i64 {
        self.runs.and_then(|runs| runs.iter().map(|run| run.seq_no).min()).unwrap_or(i64::MIN)
    }

    /// Returns a lower bound on the sequence numbers of the documents after `doc`, which has `seq_no`. Call it in doc id order.
    pub(crate) fn lowest_after(&mut self, doc: DocId, seq_no: i64) -> i64 {
        let Some(runs) = self.runs else { return i64::MIN };
        while runs.get(self.at).is_some_and(|run| run.end <= doc) {
            self.at += 1;
        }
        self.behind.get(self.at).map_or(i64::MIN, |behind| seq_no.min(*behind))
    }
}

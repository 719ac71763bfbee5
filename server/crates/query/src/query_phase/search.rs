//! Chooses the cheapest strategy for finding the top docs of a shard, and runs it.

use super::ranking::Ranking;
use super::score_collector::{BySortKeys, ScoreProgress};
use super::{QueryResult, Selection, TopDoc, counted, segments};
use crate::deadline::Deadline;
use crate::filter::{Order, Segment, SegmentContext, count_matches};
use crate::query::scoring::FormulaQuery;
use crate::query::{QueryContext, matching};
use crate::sort::key_reader::KeyReader;
use crate::sort::keys::index_error;
use crate::sort::search_after::keys_after;
use crate::term_queries::PhraseQuery;
use crate::top_docs::collect::{Best, Candidate, SegmentCollector};
use crate::top_docs::constant::same_score;
use crate::top_docs::constant_clauses::ConstantClauses;
use crate::top_docs::exhaustive::score_all;
use crate::top_docs::first::{first_sequenced, sequenced_after};
use crate::top_docs::max_score::{Buffers, ScorePlan, SegmentSearch};
use crate::top_docs::scored::top_by_score;
use crate::top_docs::sorted::Sorting;
use crate::{SearchSource, SortSpec, TrackTotalHits};
use tandem_common::Result;
use tandem_index::columns::seq_no_of;
use tantivy::query::{EnableScoring, Weight};
use tantivy::{DocSet, Score, TERMINATED};

/// One in this many blocks is sampled to estimate how often a phrase matches.
const PHRASE_SAMPLE: usize = 32;

/// Why collecting ended before the last document.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Ended {
    TimedOut,
    Enough,
}

/// A search on one shard.
pub(super) struct Search<'c> {
    context: &'c QueryContext<'c>,
    source: &'c SearchSource,
    selection: &'c Selection,
    ranking: Ranking<'c>,
    needs_scores: bool,
    /// The score of every match, if they do not differ or are not needed.
    same_score: Option<Score>,
    total: u64,
    max_score: Option<Score>,
    ended: Option<Ended>,
    deadline: &'c Deadline,
}

impl<'c> Search<'c> {
    pub(super) fn new(
        context: &'c QueryContext<'c>,
        source: &'c SearchSource,
        selection: &'c Selection,
        index_sort: &'c [SortSpec],
        deadline: &'c Deadline,
    ) -> Result<Self> {
        let mut ranking = Ranking::new(context, source)?;
        let uses_scores = source.track_scores || ranking.needs_scores();
        let needs_scores =
            (source.from() + source.size() > 0 && uses_scores) || source.min_score.is_some();
        let same_score = if needs_scores {
            same_score(&*selection.unsliced)
        } else {
            Some(0.0)
        };
        // Ties follow the index sort, except where that would prevent dynamic pruning by score.
        if !index_sort.is_empty()
            && (!ranking.by_score || (same_score.is_some() && source.search_after.is_none()))
        {
            ranking.follow(context, index_sort)?;
        }
        if let Some(last) = source
            .scroll
            .as_ref()
            .and_then(|cursor| cursor.after.as_ref())
        {
            ranking.resume(context, last)?;
        }
        Ok(Search {
            context,
            source,
            selection,
            ranking,
            needs_scores,
            same_score,
            total: 0,
            max_score: None,
            ended: None,
            deadline,
        })
    }

    /// Whether matches that cannot be among the top docs need not be visited.
    fn may_skip(&self) -> bool {
        self.source.min_score.is_none() && self.source.terminate_after == 0
    }

    /// Returns the best `limit` matches, best first.
    pub(super) fn top_docs(&mut self, limit: usize) -> Result<Vec<TopDoc>> {
        let may_skip = self.may_skip();
        let is_top_by_score = self.ranking.by_score && self.source.search_after.is_none();
        let mut top_docs = match self.same_score {
            Some(score) if may_skip && (is_top_by_score || !self.ranking.needs_scores()) => {
                self.unscored(score, limit)?
            }
            Some(score) if may_skip && self.ranking.can_skip_score(score) => {
                self.unscored(score, limit)?
            }
            // All pages of a scroll use the same strategy, because another strategy may round a sum
            // of scores differently.
            None if may_skip && is_top_by_score && self.source.scroll.is_none() => {
                self.scored(limit)?
            }
            _ => self.competitive(|_| Ok(Best::new(limit)))?,
        };
        self.ranking.sort(&mut top_docs);
        top_docs.truncate(limit);
        Ok(top_docs)
    }

    /// Whether the order of the matches does not depend on scores, so that [`Search::sorted`]
    /// applies.
    pub(super) fn is_sorted_by_fields(&self) -> bool {
        self.may_skip()
            && self.same_score.is_some()
            && !self.ranking.needs_scores()
            && !self.ranking.by_score
    }

    /// As [`Search::scan`], but skips the blocks in which a collector would keep nothing.
    pub(super) fn sorted<C: SegmentCollector>(
        &mut self,
        open: impl Fn(SegmentContext<'_>) -> Result<C>,
    ) -> Result<Vec<TopDoc>> {
        let mut top_docs = self.with_same_score(
            self.same_score.unwrap_or_default(),
            Order::Any,
            |search, segments| {
                search
                    .sorting()
                    .collect_each(search.context, segments, search.deadline, open)
            },
        )?;
        self.ranking.sort(&mut top_docs);
        Ok(top_docs)
    }

    pub(super) fn finish(self, top_docs: Vec<TopDoc>) -> QueryResult {
        let (total, relation) = counted(self.source.track_total_hits(), self.total);
        QueryResult {
            total,
            relation,
            max_score: if self.source.shows_max_score() {
                self.max_score
            } else {
                None
            },
            top_docs: top_docs
                .into_iter()
                .map(|top_doc| top_doc.trimmed_for(self.source))
                .collect(),
            timed_out: self.deadline.was_over(),
            terminated_early: self.ended == Some(Ended::Enough),
            ..QueryResult::nothing()
        }
    }

    /// Returns the count beyond which the total need not be exact.
    fn count_limit(&self) -> u64 {
        match self.source.track_total_hits() {
            TrackTotalHits::Exact => u64::MAX,
            TrackTotalHits::Off => 0,
            TrackTotalHits::UpTo(limit) => limit,
        }
    }

    /// Finds the top docs when all matches have the same score, so that most can be skipped.
    fn unscored(&mut self, score: Score, limit: usize) -> Result<Vec<TopDoc>> {
        let is_first = self.ranking.by_score && self.ranking.after.is_none();
        self.with_same_score(
            score,
            if is_first {
                Order::Ascending
            } else {
                Order::Any
            },
            |search, segments| {
                let Search {
                    context,
                    source,
                    ranking,
                    deadline,
                    ..
                } = search;
                match source
                    .scroll
                    .as_ref()
                    .and_then(|cursor| cursor.after.as_ref())
                {
                    _ if limit == 0 => Ok(Vec::new()),
                    Some(last) if ranking.by_score || ranking.by_seq_no => {
                        sequenced_after(segments, last.seq_no, limit, deadline)
                    }
                    _ if is_first => first_sequenced(segments, limit, deadline),
                    _ => search.sorting().find(context, segments, limit, deadline),
                }
            },
        )
    }

    /// Returns the order of matches that all have the same score.
    fn sorting(&self) -> Sorting<'_, 'c> {
        let first = usize::from(!self.ranking.by_score && self.ranking.begins_with_score());
        Sorting {
            keys: &self.ranking.keys[first..],
            after: self.ranking.after.as_ref().map(|after| &after[first..]),
        }
    }

    /// Counts the matches, and returns the candidates of `find` as top docs with this score.
    fn with_same_score(
        &mut self,
        score: Score,
        order: Order,
        find: impl FnOnce(&Self, &mut [Segment<'_>]) -> Result<Vec<Candidate>>,
    ) -> Result<Vec<TopDoc>> {
        let filter = self.selection.filter(self.context.shard)?;
        let mut segments = segments(self.context.shard, &filter, order);
        // `max_score` is reported even past the last page, which requires knowing whether anything
        // matches.
        if self.count_limit() > 0 || (self.needs_scores && self.source.search_after.is_some()) {
            self.total = count_matches(&mut segments, self.count_limit(), self.deadline)?;
        }
        let found = if self.deadline.was_over() {
            None
        } else {
            self.deadline.attempt(|| find(self, &mut segments))?
        };
        let mut candidates = found.unwrap_or_default();
        self.max_score = (self.total > 0 || !candidates.is_empty()).then_some(score);
        candidates
            .iter_mut()
            .for_each(|candidate| candidate.score = score);
        let mut top_docs = Vec::with_capacity(candidates.len());
        for leaf in SegmentContext::all(self.context.shard) {
            let mut own = candidates
                .iter()
                .filter(|candidate| candidate.segment == leaf.ord)
                .peekable();
            if own.peek().is_some() {
                let readers = self.ranking.readers(self.context, leaf.segment)?;
                top_docs.extend(own.map(|candidate| TopDoc::of(candidate, &readers)));
            }
        }
        Ok(top_docs)
    }

    /// Finds the top docs by score.
    fn scored(&mut self, limit: usize) -> Result<Vec<TopDoc>> {
        let best = if let Some(best) = self.pruned(limit)? {
            best
        } else {
            let found = score_all(
                self.context.shard,
                self.selection.query(),
                limit,
                self.deadline,
            )?;
            self.total = found.total;
            found.best
        };
        let candidates = best.into_candidates();
        self.max_score = candidates
            .iter()
            .map(|candidate| candidate.score)
            .reduce(Score::max);
        Ok(candidates
            .iter()
            .map(|candidate| TopDoc::of(candidate, &[KeyReader::Score]))
            .collect())
    }

    /// Counts the matches first, so that scoring can skip those that are not competitive. Returns
    /// `None` if one pass for both is faster.
    fn pruned(&mut self, limit: usize) -> Result<Option<Best>> {
        let shard = self.context.shard;
        let query = self.selection.query();
        let has_two_threads =
            shard.documents() >= u64::from(shard.thresholds.parallel_documents_min);
        let is_unbounded = || {
            query
                .downcast_ref::<FormulaQuery>()
                .is_some_and(|formula| !formula.has_bounds())
        };
        // With a `sort`, later pages use the plan, and must round their scores alike.
        if !ScorePlan::pays_off(query)
            || (has_two_threads && self.source.sort.is_empty() && is_unbounded())
        {
            return Ok(None);
        }
        let filter = self.selection.filter(shard)?;
        let mut segments = segments(shard, &filter, Order::Probing);
        if has_two_threads
            && matching(query).is::<PhraseQuery>()
            && self.counts_all_matches(&mut segments)?
        {
            return Ok(None);
        }
        self.total = count_matches(&mut segments, self.count_limit(), self.deadline)?;
        if self.deadline.was_over() {
            return Ok(Some(Best::new(limit)));
        }
        if filter.is_known()
            && let Some(clauses) = ConstantClauses::of(shard, query)?
        {
            return clauses.find(&mut segments, limit, self.deadline).map(Some);
        }
        top_by_score(
            &ScorePlan::new(shard, query)?,
            &mut segments,
            limit,
            self.deadline,
        )
        .map(Some)
    }

    /// Whether the count of a phrase will probably read all its candidates anyway.
    fn counts_all_matches(&self, segments: &mut [Segment<'_>]) -> Result<bool> {
        if self.count_limit() >= self.context.shard.documents() {
            return Ok(true);
        }
        let mut estimate = 0;
        for segment in segments {
            if estimate < self.count_limit() {
                estimate += segment.matches()?.sample(PHRASE_SAMPLE)?;
            }
        }
        Ok(estimate < self.count_limit())
    }

    /// As [`Search::scan`], but skips the matches whose scores are too low for `min_score`, or for
    /// a sort that begins with the score.
    pub(super) fn competitive<C: SegmentCollector>(
        &mut self,
        open: impl Fn(SegmentContext<'_>) -> Result<C>,
    ) -> Result<Vec<TopDoc>> {
        let Search {
            context,
            source,
            selection,
            deadline,
            ..
        } = *self;
        let has_plan = self.same_score.is_some() || ScorePlan::pays_off(selection.query());
        if !self.needs_scores || !has_plan || source.terminate_after != 0 || source.profile {
            return self.scan(open);
        }
        let plan = ScorePlan::new(context.shard, selection.query())?;
        let filter = selection.filter(context.shard)?;
        let mut segments = segments(context.shard, &filter, Order::Probing);
        // The first segment sets the threshold for the others.
        segments.sort_by_key(|segment| std::cmp::Reverse(segment.leaf.segment.max_doc()));
        let counts_first = source.min_score.is_none() && self.ranking.begins_with_score();
        let counted = if counts_first {
            Some(count_matches(&mut segments, self.count_limit(), deadline)?)
        } else {
            None
        };
        let mut progress = ScoreProgress {
            match_threshold: source
                .min_score
                .filter(|min| !min.is_nan())
                .map_or(Score::NEG_INFINITY, Score::next_down),
            top_threshold: Score::NEG_INFINITY,
            collected_min: if counts_first {
                0
            } else {
                self.count_limit().saturating_add(1)
            },
            collected: 0,
            max_score: None,
        };
        let mut buffers = Buffers::new(&plan);
        let mut top_docs = Vec::new();
        for segment in segments.iter_mut().take_while(|_| !deadline.was_over()) {
            let leaf = segment.leaf;
            let readers = self.ranking.readers(context, leaf.segment)?;
            let mut collector = BySortKeys {
                ranking: &self.ranking,
                readers: &readers,
                after: keys_after(&self.ranking.keys, &readers, self.ranking.after.as_deref())?,
                segment: leaf.ord,
                seq_nos: leaf.view.numbers(leaf.segment, "_seq_no")?,
                progress: &mut progress,
                inner: open(leaf)?,
            };
            deadline.attempt(|| {
                let matches = segment.matches()?;
                SegmentSearch::open(&plan, leaf, matches)?.run(
                    0..TERMINATED,
                    matches,
                    &mut collector,
                    &mut buffers,
                    deadline,
                )
            })?;
            top_docs.extend(
                collector
                    .finish()
                    .iter()
                    .map(|candidate| TopDoc::of(candidate, &readers)),
            );
        }
        self.total = counted.unwrap_or(progress.collected);
        self.max_score = progress.max_score;
        self.ranking.sort(&mut top_docs);
        Ok(top_docs)
    }

    /// Visits every match. Returns what the collector of each segment has kept, best first.
    pub(super) fn scan<C: SegmentCollector>(
        &mut self,
        open: impl Fn(SegmentContext<'_>) -> Result<C>,
    ) -> Result<Vec<TopDoc>> {
        (self.total, self.ended) = (
            0,
            (self.source.terminate_after < 0).then_some(Ended::Enough),
        );
        let searcher = &self.context.shard.searcher;
        let scoring = match self.needs_scores {
            true => EnableScoring::enabled_from_searcher(searcher),
            false => EnableScoring::disabled_from_searcher(searcher),
        };
        let weight = self
            .selection
            .query()
            .weight(scoring)
            .map_err(index_error)?;
        let mut top_docs = Vec::new();
        for leaf in SegmentContext::all(self.context.shard) {
            if self.ended.is_some() || self.deadline.was_over() {
                break;
            }
            let readers = self.ranking.readers(self.context, leaf.segment)?;
            let mut collector = open(leaf)?;
            let deadline = self.deadline;
            self.ended = deadline
                .attempt(|| self.scan_segment(&*weight, leaf, &readers, &mut collector))?
                .unwrap_or(Some(Ended::TimedOut));
            top_docs.extend(
                collector
                    .finish()
                    .iter()
                    .map(|candidate| TopDoc::of(candidate, &readers)),
            );
        }
        self.ranking.sort(&mut top_docs);
        Ok(top_docs)
    }

    fn scan_segment(
        &mut self,
        weight: &dyn Weight,
        leaf: SegmentContext<'_>,
        readers: &[KeyReader],
        collector: &mut impl SegmentCollector,
    ) -> Result<Option<Ended>> {
        let after = keys_after(&self.ranking.keys, readers, self.ranking.after.as_deref())?;
        let seq_nos = leaf.view.numbers(leaf.segment, "_seq_no")?;
        let enough = u64::try_from(self.source.terminate_after)
            .ok()
            .filter(|count| *count > 0)
            .unwrap_or(u64::MAX);
        let mut scorer = weight.scorer(leaf.segment, 1.0).map_err(index_error)?;
        for visited in 0_usize.. {
            let doc = if visited == 0 {
                scorer.doc()
            } else {
                scorer.advance()
            };
            if doc == TERMINATED {
                break;
            }
            if self.deadline.ends_at_document() {
                return Ok(Some(Ended::TimedOut));
            }
            if leaf.segment.is_deleted(doc) {
                continue;
            }
            let score = if self.needs_scores {
                scorer.score()
            } else {
                0.0
            };
            if self.source.min_score.is_some_and(|min| score < min) {
                continue;
            }
            // Report early termination only if there is another match.
            if self.total >= enough {
                return Ok(Some(Ended::Enough));
            }
            self.total += 1;
            self.max_score = Some(self.max_score.map_or(score, |max| max.max(score)));
            let keys = self
                .ranking
                .keys_of(readers, doc, score, collector.worst_key_for(doc)?);
            // Hits up to and including the `after` values belong to earlier pages.
            if let Some(keys) = keys.filter(|keys| after.as_ref().is_none_or(|after| keys > after))
            {
                collector.collect(Candidate {
                    keys,
                    seq_no: seq_no_of(seq_nos.as_deref(), doc),
                    segment: leaf.ord,
                    doc,
                    score,
                });
            }
        }
        Ok(None)
    }
}

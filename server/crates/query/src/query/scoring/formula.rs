//! A query that applies a formula to each match of another query.

use super::guard::{nesting_level, plain, restricted, with_guards};
use crate::explain::{Explain, Explainer, Explanation, java_float};
use crate::failure::Failure;
use crate::query::{Built, QueryContext};
use crate::scripts::{Evaluate, EvaluateBatch, one_by_one};
use std::fmt::Debug;
use std::ops::Range;
use std::sync::Arc;
use tandem_common::{Result, budget};
use tandem_index::searcher::ShardSearcher;
use tantivy::fastfield::AliveBitSet;
use tantivy::query::{EmptyScorer, EnableScoring, Query as IndexQuery, Scorer, Weight};
use tantivy::{DocId, DocSet, Score, SegmentReader, TERMINATED, Term};

/// The result of a formula is at most `slope` times the score of the inner query, plus `offset`.
/// Neither is negative.
#[derive(Clone, Copy)]
pub(crate) struct LinearBound {
    pub(crate) slope: f64,
    pub(crate) offset: f64,
}

/// Returns the bound of a formula in some blocks of a segment, or `None` if it has none there, or
/// may fail.
pub(crate) type FormulaBounds = Box<dyn Fn(Range<usize>) -> Option<LinearBound>>;

/// Computes the score of a document.
pub(crate) trait Formula: Debug + Send + Sync {
    /// Whether it uses the score of the inner query.
    fn needs_score(&self) -> bool;

    /// Whether a boost multiplies the score of the inner query instead of the result.
    fn boosts_inner(&self) -> bool {
        false
    }

    /// Prepares for the documents of a segment, in ascending order. `filters` are the matches of
    /// [`FormulaQuery::filters`].
    fn open(&self, segment: &SegmentReader, filters: Vec<Box<dyn Scorer>>) -> Result<Evaluate>;

    /// As [`Self::open`], for a caller that needs the score of every match.
    fn open_batches(
        &self,
        segment: &SegmentReader,
        filters: Vec<Box<dyn Scorer>>,
    ) -> Result<EvaluateBatch> {
        self.open(segment, filters).map(one_by_one)
    }

    /// Returns `None` if its results cannot be bounded, whatever the segment.
    fn bounds(&self, _segment: &SegmentReader) -> Result<Option<FormulaBounds>> {
        Ok(None)
    }

    fn describe(&self, query: &FormulaQuery, shard: &ShardSearcher) -> String;

    /// Explains the boosted score of a document that the inner query matches. `inner` is the
    /// explanation of that match.
    fn explain(
        &self,
        query: &FormulaQuery,
        at: Explainer<'_>,
        inner: Explanation,
    ) -> Result<Explanation>;
}

#[derive(Clone, Debug)]
pub(crate) struct FormulaQuery {
    pub(crate) inner: Arc<dyn IndexQuery>,
    /// The queries whose matches the formula needs to know.
    pub(crate) filters: Vec<Arc<dyn IndexQuery>>,
    /// Documents with a lower score do not match.
    pub(crate) min_score: Option<Score>,
    /// The query's own boost. It applies before `min_score`, even if scores are not needed.
    pub(crate) boost: Score,
    /// Queries that every relevant document matches.
    pub(super) guards: Vec<Arc<dyn IndexQuery>>,
    pub(super) formula: Arc<dyn Formula>,
    pub(super) shard: Arc<ShardSearcher>,
    pub(super) failure: Failure,
}

impl FormulaQuery {
    pub(crate) fn of(
        context: &QueryContext<'_>,
        inner: Built,
        filters: Vec<Built>,
        formula: Arc<dyn Formula>,
        min_score: Option<Score>,
    ) -> Built {
        Box::new(FormulaQuery {
            inner: inner.into(),
            filters: filters.into_iter().map(Arc::from).collect(),
            min_score,
            boost: 1.0,
            guards: nesting_level(context).into_iter().map(Arc::from).collect(),
            formula,
            shard: Arc::new(context.shard.clone()),
            failure: context.failure.clone(),
        })
    }

    /// Returns a query without formulas that has the same matches, if there is one.
    pub(crate) fn plain_matches(&self) -> Option<&dyn IndexQuery> {
        plain(self)
    }

    /// Whether the formula uses the score of the inner query.
    pub(crate) fn needs_score(&self) -> bool {
        self.formula.needs_score()
    }

    /// Returns the boost of the inner query and the factor of the result, given the boost of the
    /// enclosing queries.
    pub(crate) fn split_boost(&self, outer: Score) -> (Score, Score) {
        let boost = outer * self.boost;
        if self.formula.boosts_inner() {
            (boost, 1.0)
        } else {
            (1.0, boost)
        }
    }

    pub(crate) fn filter_weights(&self) -> tantivy::Result<Vec<Box<dyn Weight>>> {
        let unscored = EnableScoring::disabled_from_searcher(&self.shard.searcher);
        self.filters
            .iter()
            .map(|filter| self.guarded(&**filter).weight(unscored))
            .collect()
    }

    /// Opens the formula in a segment. `filters` are its [`FormulaQuery::filter_weights`].
    pub(crate) fn evaluator(
        &self,
        segment: &SegmentReader,
        filters: &[Box<dyn Weight>],
    ) -> Result<Evaluate> {
        self.formula
            .open(segment, self.filter_scorers(segment, filters)?)
    }

    pub(super) fn filter_scorers(
        &self,
        segment: &SegmentReader,
        filters: &[Box<dyn Weight>],
    ) -> Result<Vec<Box<dyn Scorer>>> {
        self.failure.check()?;
        filters
            .iter()
            .map(|filter| filter.scorer(segment, 1.0).map_err(crate::index_error))
            .collect()
    }

    /// Returns the weight that computes scores.
    pub(crate) fn scoring_weight(&self) -> tantivy::Result<FormulaWeight> {
        let unscored = EnableScoring::disabled_from_searcher(&self.shard.searcher);
        let scored = EnableScoring::enabled_from_searcher(&self.shard.searcher);
        Ok(FormulaWeight {
            inner: self.guarded_inner().weight(if self.formula.needs_score() {
                scored
            } else {
                unscored
            })?,
            filters: self.filter_weights()?,
            query: self.clone(),
        })
    }

    /// See [`Formula::bounds`].
    pub(crate) fn bounds(&self, segment: &SegmentReader) -> Result<Option<FormulaBounds>> {
        self.formula.bounds(segment)
    }

    pub(crate) fn has_bounds(&self) -> bool {
        self.shard
            .searcher
            .segment_readers()
            .first()
            .is_some_and(|segment| matches!(self.bounds(segment), Ok(Some(_))))
    }

    /// Whether one of `filters` matches the document to explain.
    pub(super) fn filter_matches(&self, filter: usize, at: Explainer<'_>) -> Result<bool> {
        at.matches(&*self.guarded(&*self.filters[filter]))
    }

    pub(super) fn guarded_inner(&self) -> Built {
        restricted(with_guards(&*self.inner, self.guards.iter()), &self.guards)
    }

    fn guarded(&self, filter: &dyn IndexQuery) -> Built {
        with_guards(filter, self.guards.iter().chain([&self.inner]))
    }

    fn inner_boost(&self, boost: Score) -> Score {
        if self.formula.boosts_inner() {
            boost
        } else {
            1.0
        }
    }
}

impl IndexQuery for FormulaQuery {
    fn weight(&self, scoring: EnableScoring<'_>) -> tantivy::Result<Box<dyn Weight>> {
        budget::spend(64);
        if !scoring.is_scoring_enabled() && self.min_score.is_none() {
            return with_guards(&*self.inner, self.guards.iter()).weight(scoring);
        }
        Ok(Box::new(self.scoring_weight()?))
    }

    fn query_terms<'a>(&'a self, visitor: &mut dyn FnMut(&'a Term, bool)) {
        self.inner.query_terms(visitor);
    }
}

impl Explain for FormulaQuery {
    fn describe(&self, shard: &ShardSearcher) -> String {
        let text = self.formula.describe(self, shard);
        if self.boost == 1.0 {
            text
        } else {
            format!("({text})^{}", java_float(self.boost))
        }
    }

    fn explain(&self, at: Explainer<'_>) -> Result<Explanation> {
        let boost = at.boost * self.boost;
        let inner = Explainer {
            boost: self.inner_boost(boost),
            ..at
        }
        .explain(&*with_guards(&*self.inner, self.guards.iter()))?;
        if !inner.matched {
            return Ok(inner);
        }
        for guard in &self.guards {
            if !at.matches(&**guard)? {
                return Ok(Explanation::miss(
                    "not evaluated, because another required clause does not match",
                ));
            }
        }
        let own = self
            .formula
            .explain(self, Explainer { boost, ..at }, inner)?;
        Ok(
            match self.min_score.filter(|minimum| own.value() < *minimum) {
                Some(minimum) => {
                    let minimum = java_float(minimum);
                    let score = java_float(own.value());
                    Explanation::miss(format!(
                        "Score value is too low, expected at least {minimum} but got {score}"
                    ))
                    .with([own])
                }
                None => own,
            },
        )
    }
}

pub(crate) struct FormulaWeight {
    pub(super) query: FormulaQuery,
    pub(super) inner: Box<dyn Weight>,
    pub(super) filters: Vec<Box<dyn Weight>>,
}

impl Weight for FormulaWeight {
    fn scorer(&self, segment: &SegmentReader, boost: Score) -> tantivy::Result<Box<dyn Scorer>> {
        let query = &self.query;
        let (inner_boost, factor) = query.split_boost(boost);
        let evaluate = query.evaluator(segment, &self.filters);
        let Ok(evaluate) = evaluate.map_err(|error| query.failure.record(error)) else {
            return Ok(Box::new(EmptyScorer));
        };
        let mut scorer = FormulaScorer {
            inner: self.inner.scorer(segment, inner_boost)?,
            evaluate,
            needs_score: query.formula.needs_score(),
            factor,
            min_score: query.min_score,
            alive: segment.alive_bitset().cloned(),
            failure: query.failure.clone(),
            doc: 0,
            score: None,
        };
        scorer.settle(scorer.inner.doc());
        Ok(Box::new(scorer))
    }

    fn explain(
        &self,
        segment: &SegmentReader,
        doc: DocId,
    ) -> tantivy::Result<tantivy::query::Explanation> {
        crate::explain::score_only(self, segment, doc)
    }
}

struct FormulaScorer {
    inner: Box<dyn Scorer>,
    evaluate: Evaluate,
    needs_score: bool,
    factor: Score,
    min_score: Option<Score>,
    alive: Option<AliveBitSet>,
    failure: Failure,
    doc: DocId,
    /// The score of `doc`, once it is computed.
    score: Option<Score>,
}

impl FormulaScorer {
    /// Moves to the first match at or after `doc`, the current document of the inner scorer.
    fn settle(&mut self, mut doc: DocId) -> DocId {
        loop {
            budget::spend(4);
            (self.doc, self.score) = (
                if self.failure.is_recorded() {
                    TERMINATED
                } else {
                    doc
                },
                None,
            );
            if self.doc == TERMINATED
                || self.min_score.is_none_or(|minimum| self.score() >= minimum)
            {
                return self.doc;
            }
            doc = self.inner.advance();
        }
    }
}

impl DocSet for FormulaScorer {
    fn advance(&mut self) -> DocId {
        let doc = self.inner.advance();
        self.settle(doc)
    }

    fn seek(&mut self, target: DocId) -> DocId {
        if target <= self.doc {
            return self.doc;
        }
        let doc = self.inner.seek(target);
        self.settle(doc)
    }

    fn doc(&self) -> DocId {
        self.doc
    }

    fn size_hint(&self) -> u32 {
        self.inner.size_hint()
    }

    fn cost(&self) -> u64 {
        self.inner.cost()
    }
}

impl Scorer for FormulaScorer {
    fn score(&mut self) -> Score {
        *self.score.get_or_insert_with(|| {
            // A deleted document must not fail the search.
            if self.doc == TERMINATED
                || self
                    .alive
                    .as_ref()
                    .is_some_and(|alive| alive.is_deleted(self.doc))
            {
                return 0.0;
            }
            let inner = if self.needs_score {
                self.inner.score()
            } else {
                0.0
            };
            match (self.evaluate)(self.doc, inner) {
                Ok(value) => value as Score * self.factor,
                Err(error) => {
                    self.failure.record(error);
                    0.0
                }
            }
        })
    }
}
